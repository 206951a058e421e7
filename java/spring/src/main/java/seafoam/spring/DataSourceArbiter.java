package seafoam.spring;

import java.sql.SQLException;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import javax.sql.DataSource;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.util.ClassUtils;
import seafoam.Cluster;
import seafoam.Config;
import seafoam.Seafoam;
import seafoam.SqlRelay;

/**
 * The meaning of {@code seafoam.arbiter=datasource}.
 *
 * @param url the value of the engine's setting
 * @param source null if no bean can be used, so that the engine's own client connects to the URL
 * @param isBorrowing whether the connection comes from the application's pool
 */
record DataSourceArbiter(String url, JdbcSession.Source source, boolean isBorrowing) {
  private static final Log LOG = LogFactory.getLog("seafoam");
  private static final int HANGING_LOGINS = 2;
  private static final String ROUTER =
      "org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource";

  private record Bean(DataSource source, Optional<Pool> hikari) {}

  static DataSourceArbiter read(Binder binder, ListableBeanFactory beans) {
    var declared = Pool.ofProperties(binder);
    var bean = findBean(beans);
    var effective = bean.flatMap(Bean::hikari).orElse(declared);
    var hasSameUrl = declared.url() != null && declared.url().equals(effective.url());
    if (declared.url() != null && !hasSameUrl) {
      LOG.warn(
          "The DataSource bean has another URL than spring.datasource.url. Seafoam uses the bean.");
    }
    // A schema that only the bean has must not move the table of running replicas.
    var keepsTable = hasSameUrl && DataSourceUrl.isPlain(declared.url());
    if (keepsTable && DataSourceUrl.ignoresSchema(declared, effective.schema())) {
      var text =
          "Only the DataSource bean has the schema %1$s, so deployments that differ in it share"
              + " their locks. Add schema=%1$s to spring.datasource.url. If replicas are running,"
              + " stop them first, or name the schema that has seafoam_records now.";
      throw new IllegalStateException(text.formatted(effective.schema()));
    }
    if (bean.isEmpty()) {
      return new DataSourceArbiter(DataSourceUrl.withLogin(declared), null, false);
    }
    var url = DataSourceUrl.location(keepsTable ? declared : effective);
    var source = bean.get().source();
    return bean.get().hikari().isPresent()
        ? new DataSourceArbiter(url, () -> Hikari.connect(source), false)
        : new DataSourceArbiter(url, source::getConnection, true);
  }

  Cluster start(Config config) {
    config.set("arbiter", url);
    if (source == null) {
      return Seafoam.start(config);
    }
    if (!isPresent("org.postgresql.PGConnection")) {
      throw new IllegalStateException("seafoam.arbiter=datasource needs org.postgresql:postgresql");
    }
    var logins = new Semaphore(HANGING_LOGINS);
    return SqlRelay.start(config, isBorrowing, () -> new JdbcSession(source, isBorrowing, logins));
  }

  /** Returns the primary data source. Warns if there are some, but none can be used. */
  private static Optional<Bean> findBean(ListableBeanFactory beans) {
    if (beans.getBeanNamesForType(DataSource.class, true, false).length == 0) {
      return Optional.empty();
    }
    try {
      var source = beans.getBean(DataSource.class);
      var hasHikari = isPresent("com.zaxxer.hikari.HikariDataSource");
      return Optional.of(new Bean(source, hasHikari ? Hikari.read(source) : Optional.empty()));
    } catch (SQLException | RuntimeException failure) {
      // It is one of several, routes by tenant, or needs the cluster itself.
      LOG.warn(
          "seafoam.arbiter=datasource cannot read the DataSource bean ("
              + failure.getClass().getSimpleName()
              + "), and uses only properties. Put its TLS settings into spring.datasource.url.");
      return Optional.empty();
    }
  }

  /** ShedLock's JDBC provider has separate locks for each target of a routing data source. */
  static void checkRouting(Binder binder, ListableBeanFactory beans) {
    if (Settings.usesDataSource(binder) && hasRouter(beans)) {
      throw new IllegalStateException(
          "All targets of a routing DataSource share the locks of seafoam. If each tenant must run"
              + " a method, put the tenant into the name of its lock. To confirm that, declare the"
              + " bean `new ClusterLockProvider(cluster)`.");
    }
  }

  private static boolean hasRouter(ListableBeanFactory beans) {
    var loader = DataSourceArbiter.class.getClassLoader();
    return isPresent(ROUTER)
        && beans.getBeanNamesForType(ClassUtils.resolveClassName(ROUTER, loader), true, false)
                .length
            > 0;
  }

  private static boolean isPresent(String className) {
    return ClassUtils.isPresent(className, DataSourceArbiter.class.getClassLoader());
  }

  /** Hides the password. */
  @Override
  public String toString() {
    return "DataSourceArbiter";
  }
}
