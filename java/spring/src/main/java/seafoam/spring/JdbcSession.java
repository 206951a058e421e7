package seafoam.spring;

import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Types;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Semaphore;
import java.util.concurrent.locks.ReentrantLock;
import java.util.regex.Pattern;
import org.apache.commons.logging.LogFactory;
import org.postgresql.PGConnection;
import org.postgresql.PGStatement;
import org.postgresql.jdbc.PreferQueryMode;
import org.postgresql.util.PSQLException;
import seafoam.SqlRelay;

/** One JDBC connection, which runs the statements of the engine. */
final class JdbcSession implements SqlRelay.Session {
  /** Some errors quote the URL, which can have a password. */
  private static final Pattern URL = Pattern.compile("jdbc:\\S.*");

  /** Opens or borrows a connection. */
  interface Source {
    Connection connect() throws SQLException;
  }

  private final Source source;
  private final boolean isBorrowed;

  /** Limits the logins of a node that hang, because JDBC cannot cancel them. */
  private final Semaphore logins;

  /** Held during each call of the driver, except for an abort. */
  private final ReentrantLock inUse = new ReentrantLock();

  private volatile Connection connection;
  private long queries;
  private boolean hadAutoCommit = true;
  private boolean isClosed;

  JdbcSession(Source source, boolean isBorrowed, Semaphore logins) {
    this.source = source;
    this.isBorrowed = isBorrowed;
    this.logins = logins;
  }

  @Override
  public int open() throws SqlRelay.Failure {
    if (!logins.tryAcquire()) {
      throw new SqlRelay.Failure("", "earlier logins of the data source are still running");
    }
    inUse.lock();
    try {
      checkNotClosed();
      connection = source.connect();
      hadAutoCommit = connection.getAutoCommit();
      connection.setAutoCommit(true);
      var driver = connection.unwrap(PGConnection.class);
      if (driver.getPreferQueryMode() == PreferQueryMode.SIMPLE
          || driver.getPrepareThreshold() < 0) {
        throw new SQLException(
            "with preferQueryMode=simple or prepareThreshold=-1, pgjdbc splits the transactions of"
                + " seafoam. Set seafoam.arbiter to the database's URL");
      }
      return isBorrowed ? 0 : driver.getBackendPID();
    } catch (SQLException | RuntimeException failure) {
      throw describe(failure);
    } finally {
      inUse.unlock();
      logins.release();
    }
  }

  @Override
  public List<List<String>> query(String sql, List<String> values) throws SqlRelay.Failure {
    inUse.lock();
    try {
      checkNotClosed();
      queries++;
      return execute(sql, values);
    } catch (SQLException failure) {
      throw describe(failure);
    } finally {
      inUse.unlock();
    }
  }

  private void checkNotClosed() throws SQLException {
    if (isClosed) {
      throw new SQLException("the connection is closed");
    }
  }

  private List<List<String>> execute(String sql, List<String> values) throws SQLException {
    try (var statement = connection.prepareStatement(sql)) {
      // Before a named statement that returns text, pgjdbc sends Sync. That would end the
      // transaction, and with it the timeouts.
      statement.unwrap(PGStatement.class).setPrepareThreshold(0);
      for (var index = 0; index < values.size(); index++) {
        statement.setObject(index + 1, values.get(index), Types.OTHER);
      }
      List<List<String>> rows = List.of();
      var hasRows = statement.execute();
      while (hasRows || statement.getUpdateCount() != -1) {
        rows = hasRows ? read(statement.getResultSet()) : List.of();
        hasRows = statement.getMoreResults();
      }
      return rows;
    }
  }

  private static List<List<String>> read(ResultSet result) throws SQLException {
    var rows = new ArrayList<List<String>>();
    var columns = result.getMetaData().getColumnCount();
    while (result.next()) {
      var row = new ArrayList<String>(columns);
      for (var column = 1; column <= columns; column++) {
        row.add(Objects.requireNonNullElse(result.getString(column), ""));
      }
      rows.add(row);
    }
    return rows;
  }

  @Override
  public void close() {
    if (!inUse.tryLock()) {
      abort();
      inUse.lock();
    }
    isClosed = true;
    // The pool could not replace it while the node kept it, so it may lead to a former database.
    if (isBorrowed && queries > 1) {
      abort();
    }
    try (var closing = connection) {
      if (closing != null) {
        closing.setAutoCommit(hadAutoCommit);
      }
    } catch (SQLException broken) {
      LogFactory.getLog("seafoam").debug("Closed a broken connection.", broken);
    } finally {
      inUse.unlock();
    }
  }

  private void abort() {
    try {
      if (connection != null) {
        connection.abort(Runnable::run);
      }
    } catch (SQLException failure) {
      LogFactory.getLog("seafoam").warn("Cannot abort a connection of the data source.", failure);
    }
  }

  /** Only an error of the server proves that a transaction has ended without effect. */
  private static SqlRelay.Failure describe(Exception failure) {
    if (failure instanceof PSQLException known && known.getServerErrorMessage() != null) {
      var error = known.getServerErrorMessage();
      return new SqlRelay.Failure(Objects.toString(error.getSQLState(), ""), error.getMessage());
    }
    var text = failure.getMessage() + (failure.getCause() == null ? "" : " " + failure.getCause());
    return new SqlRelay.Failure("", URL.matcher(text).replaceAll("jdbc:..."));
  }
}
