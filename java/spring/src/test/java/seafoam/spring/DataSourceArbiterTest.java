package seafoam.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.zaxxer.hikari.HikariDataSource;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.jdbc.datasource.lookup.IsolationLevelDataSourceRouter;
import org.springframework.mock.env.MockEnvironment;

@ExtendWith(OutputCaptureExtension.class)
class DataSourceArbiterTest {
  private static final String URL = "jdbc:postgresql://db.invalid/shop";
  private static final String BY_JDBC = "jdbc:postgresql://db.invalid/datasource";

  private final MockEnvironment properties = new MockEnvironment();
  private final DefaultListableBeanFactory beans = new DefaultListableBeanFactory();
  private final HikariDataSource pool = new HikariDataSource();

  @BeforeEach
  void declareThePool() {
    properties.setProperty("spring.datasource.url", URL);
    pool.setJdbcUrl(URL);
    beans.registerSingleton("pool", pool);
  }

  private String read() {
    return DataSourceArbiter.read(Binder.get(properties), beans).url();
  }

  @Test
  void theProtectionsOfTheBeanStayWithItsDriver(CapturedOutput log) {
    pool.addDataSourceProperty("ssl", true);
    pool.addDataSourceProperty("sslpassword", "hunter2");
    assertThat(read()).isEqualTo(BY_JDBC);
    assertThat(log).doesNotContain("hunter2");
  }

  @Test
  void aParameterOfTheUrlTakesPrecedence() {
    beans.destroySingleton("pool");
    properties.setProperty("spring.datasource.url", URL + "?sslmode=verify-full");
    properties.setProperty("spring.datasource.password", "a+b &c");
    properties.setProperty("spring.datasource.hikari.data-source-properties.sslmode", "disable");
    assertThat(read()).isEqualTo(URL + "?sslmode=verify-full&password=a%2Bb%20%26c");
  }

  @Test
  void theSchemaOfTheBeanDoesNotMoveTheTable() {
    pool.setSchema("billing");
    assertThatThrownBy(() -> read()).hasMessageContaining("Add schema=billing");
    pool.setJdbcUrl(URL + "?schema=public");
    properties.setProperty("spring.datasource.url", pool.getJdbcUrl());
    assertThat(read()).isEqualTo(BY_JDBC + "?schema=public");
  }

  @Test
  void tenantsShareNoLocksByAccident() {
    beans.registerSingleton("router", new IsolationLevelDataSourceRouter());
    properties.setProperty("seafoam.arbiter", "datasource");
    assertThatThrownBy(() -> DataSourceArbiter.checkRouting(Binder.get(properties), beans))
        .hasMessageContaining("routing DataSource");
  }

  @Test
  void anotherUrlOfTheBeanTakesPrecedence(CapturedOutput log) {
    pool.setJdbcUrl(URL + "_test?password=hunter2&currentSchema=app");
    assertThat(read()).isEqualTo(BY_JDBC + "?currentSchema=app");
    assertThat(log).contains("another URL").doesNotContain("hunter2");
  }

  @Test
  void withoutAPlainUrlTheBeanConnects() {
    pool.setJdbcUrl("jdbc:aws-wrapper:postgresql://db.invalid/shop?wrapperPlugins=iam");
    properties.setProperty("spring.datasource.url", pool.getJdbcUrl());
    assertThat(read()).isEqualTo(BY_JDBC);
    pool.setSchema("billing");
    assertThat(read()).isEqualTo(BY_JDBC + "?schema=billing");
    pool.setSchema(null);
    properties.setProperty("spring.datasource.url", "");
    assertThat(read()).isEqualTo(BY_JDBC);
    pool.setJdbcUrl("jdbc:h2:a");
    assertThatThrownBy(() -> read()).hasMessageContaining("for PostgreSQL");
  }

  @Test
  void withSeveralPoolsThePropertiesCount(CapturedOutput log) {
    beans.registerSingleton("second", new HikariDataSource());
    properties.setProperty(
        "spring.datasource.hikari.data-source-properties.channelBinding", "require");
    assertThat(read()).isEqualTo(URL + "?channelBinding=require");
    assertThat(log).contains("cannot read the DataSource bean");
  }
}
