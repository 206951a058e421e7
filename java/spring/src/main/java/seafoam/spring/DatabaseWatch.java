package seafoam.spring;

import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import org.apache.commons.logging.LogFactory;

/**
 * Notices that new connections lead to another database, as after a change of DNS. Replicas that
 * start from then on use that one, so a node must not keep its connections to the old one.
 */
final class DatabaseWatch {
  private static final Duration INTERVAL = Duration.ofSeconds(30);
  private static final String IDENTITY =
      "SELECT extract(epoch FROM pg_postmaster_start_time()) || '/' || current_database()"
          + " WHERE NOT pg_is_in_recovery()";

  private final JdbcSession.Source source;
  private String latest;
  private long checkedNanos = System.nanoTime();
  private Thread check;

  DatabaseWatch(JdbcSession.Source source) {
    this.source = source;
  }

  /** Returns the identity of the database of a new connection, or null for a standby. */
  String identify(Connection connection) throws SQLException {
    try (var statement = connection.createStatement();
        var result = statement.executeQuery(IDENTITY)) {
      return result.next() ? store(result.getString(1)) : null;
    }
  }

  private synchronized String store(String identity) {
    if (latest != null && !latest.equals(identity)) {
      LogFactory.getLog("seafoam")
          .warn("The database of the DataSource has restarted or changed. Seafoam follows it.");
    }
    latest = identity;
    checkedNanos = System.nanoTime();
    return identity;
  }

  /** Returns whether the last login has reached another database. Starts a check if one is due. */
  synchronized boolean isOutdated(String identity) {
    var isDue = System.nanoTime() - checkedNanos > INTERVAL.toNanos();
    if (isDue && (check == null || !check.isAlive())) {
      checkedNanos = System.nanoTime();
      check = new Thread(this::logIn, "seafoam-sql-check");
      check.setDaemon(true);
      check.start();
    }
    return identity != null && !identity.equals(latest);
  }

  private void logIn() {
    try (var connection = source.connect()) {
      identify(connection);
      if (!connection.getAutoCommit()) {
        connection.rollback();
      }
    } catch (SQLException | RuntimeException failure) {
      // The open connections may still work. The message can have a password.
      LogFactory.getLog("seafoam").debug("Cannot check the database: " + failure.getClass());
    }
  }
}
