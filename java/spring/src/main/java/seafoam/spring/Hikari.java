package seafoam.spring;

import com.zaxxer.hikari.HikariDataSource;
import com.zaxxer.hikari.util.Credentials;
import com.zaxxer.hikari.util.DriverDataSource;
import com.zaxxer.hikari.util.PropertyElf;
import com.zaxxer.hikari.util.UtilityElf;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Optional;
import java.util.Properties;
import java.util.TreeMap;
import javax.sql.DataSource;
import org.springframework.util.ReflectionUtils;

/** The only class that needs HikariCP. */
final class Hikari {
  /** Ends a login to a server that has vanished. The engine gives up its statements sooner. */
  private static final Duration SOCKET_TIMEOUT = Duration.ofSeconds(30);

  private record Login(String user, String password) {}

  private Hikari() {}

  /** Reads the settings without connecting. Returns nothing for another kind of data source. */
  static Optional<Pool> read(DataSource source) throws SQLException {
    if (!source.isWrapperFor(HikariDataSource.class)) {
      return Optional.empty();
    }
    var pool = source.unwrap(HikariDataSource.class);
    if (pool.getDataSourceJNDI() != null) {
      return Optional.empty();
    }
    var properties = new TreeMap<String, String>();
    pool.getDataSourceProperties()
        .forEach((name, value) -> properties.put(name.toString(), value.toString()));
    return Optional.of(
        new Pool(
            pool.getJdbcUrl(),
            pool.getUsername(),
            pool.getPassword(),
            pool.getSchema(),
            properties));
  }

  /** Logs in as the pool would now. The connection does not count towards the pool's size. */
  static Connection connect(DataSource source) throws SQLException {
    var pool = source.unwrap(HikariDataSource.class);
    var login = credentials(pool);
    var unpooled = unpooled(pool, login);
    var connection =
        login.user() == null
            ? unpooled.getConnection()
            : unpooled.getConnection(login.user(), login.password());
    if (pool.getConnectionInitSql() != null) {
      try (var statement = connection.createStatement()) {
        statement.execute(pool.getConnectionInitSql());
      } catch (SQLException failure) {
        connection.close();
        throw failure;
      }
    }
    return connection;
  }

  private static DataSource unpooled(HikariDataSource pool, Login login) {
    if (pool.getDataSource() != null) {
      return pool.getDataSource();
    }
    if (pool.getDataSourceClassName() != null) {
      var source = UtilityElf.createInstance(pool.getDataSourceClassName(), DataSource.class);
      PropertyElf.setTargetFromProperties(source, pool.getDataSourceProperties());
      return source;
    }
    var properties = new Properties();
    properties.put("socketTimeout", Long.toString(SOCKET_TIMEOUT.toSeconds()));
    properties.putAll(pool.getDataSourceProperties());
    properties.put("ApplicationName", "seafoam");
    return new DriverDataSource(
        pool.getJdbcUrl(), pool.getDriverClassName(), properties, login.user(), login.password());
  }

  private static Login credentials(HikariDataSource pool) {
    // HikariCP 7 has added providers.
    var getter = ReflectionUtils.findMethod(HikariDataSource.class, "getCredentialsProvider");
    var provider = getter == null ? null : ReflectionUtils.invokeMethod(getter, pool);
    if (provider != null) {
      var method = ReflectionUtils.findMethod(getter.getReturnType(), "getCredentials");
      return loginOf((Credentials) ReflectionUtils.invokeMethod(method, provider));
    }
    // HikariCP 6 has added credentials.
    return ReflectionUtils.findMethod(HikariDataSource.class, "getCredentials") == null
            || Boolean.getBoolean("com.zaxxer.hikari.legacy.supportUserPassDataSourceOverride")
        ? new Login(pool.getUsername(), pool.getPassword())
        : loginOf(pool.getCredentials());
  }

  private static Login loginOf(Credentials credentials) {
    return new Login(credentials.getUsername(), credentials.getPassword());
  }
}
