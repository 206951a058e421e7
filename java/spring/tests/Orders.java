package orders;

import java.sql.SQLException;
import java.time.Duration;
import javax.sql.DataSource;
import org.flywaydb.core.api.callback.BaseCallback;
import org.flywaydb.core.api.callback.Context;
import org.flywaydb.core.api.callback.Event;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.Profile;
import seafoam.Cluster;

/** The application of test_database.py. Spring creates its beans in the order of the imports. */
@EnableAutoConfiguration
@Import({Orders.EarlyCallback.class, Orders.Invoices.class, Orders.LateCallback.class})
public class Orders {
  static class Invoices {
    // Unlike a JdbcTemplate, a DataSource does not make a bean wait for the migrations.
    Invoices(Cluster cluster, DataSource database) throws SQLException {
      try (var connection = database.getConnection();
          var tables = connection.getMetaData().getTables(null, null, "orders", null)) {
        System.out.println("migrated before the cluster: " + tables.next());
      }
    }
  }

  @Profile("early-callback")
  static class EarlyCallback extends BaseCallback {
    EarlyCallback(Cluster cluster) {}

    @Override
    public void handle(Event event, Context context) {
      System.out.println("callback " + event.getId() + ".");
    }
  }

  @Profile("late-callback")
  static class LateCallback extends EarlyCallback {
    LateCallback(Cluster cluster) {
      super(cluster);
    }
  }

  public static void main(String[] arguments) throws Exception {
    try (var context = SpringApplication.run(Orders.class, arguments)) {
      var cluster = context.getBean(Cluster.class);
      var isWon = cluster.claim("first order", Duration.ofDays(1), Duration.ofSeconds(10));
      System.out.println("claimed: " + isWon);
    }
  }
}
