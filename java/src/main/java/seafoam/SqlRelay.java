package seafoam;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Supplier;

/**
 * Runs the statements of the arbiter with the application's PostgreSQL driver. It exists for the
 * Spring Boot starter of the same version: <b>any release can change or remove it.</b>
 *
 * @hidden
 */
public final class SqlRelay {
  /** One connection. See {@code DriverAction} in the core for the contracts. */
  public interface Session {
    /** Logs in, and returns the process id that the server has stated, or 0. */
    int open() throws Failure;

    /** Runs one transaction, and returns the rows of its last statement. */
    List<List<String>> query(String sql, List<String> values) throws Failure;

    /** Is called once, and possibly while another thread runs one of the other methods. */
    void close();
  }

  /** An error of the driver or the server. */
  public static final class Failure extends Exception {
    private static final long serialVersionUID = 1;

    /** The server's SQLSTATE, or empty. */
    private final String state;

    /** The message is logged, so it must have no credentials. */
    public Failure(String state, String message) {
      super(message);
      this.state = state;
    }
  }

  private final Supplier<Session> factory;
  private final Map<String, Session> sessions = new HashMap<>();

  /** The core limits the number of connections, and each has at most two running commands. */
  private final ExecutorService workers =
      Executors.newCachedThreadPool(Threads.platform("seafoam-sql"));

  private SqlRelay(Supplier<Session> factory) {
    this.factory = factory;
  }

  /**
   * Starts a node whose connections are these sessions. If they are borrowed from the application's
   * pool, the node uses only one.
   */
  public static Cluster start(Config config, boolean isBorrowing, Supplier<Session> factory) {
    var relay = new SqlRelay(factory);
    return Seafoam.started(
        Seafoam.prepare(config, raw -> relay.prepare(raw, isBorrowing)), _ -> {});
  }

  private long prepare(long config, boolean isBorrowing) {
    var prepared = C.flatDriverPrepare(config, isBorrowing);
    Threads.start(Threads.platform("seafoam-sql-relay"), () -> read(prepared.driver()));
    return prepared.cluster();
  }

  private void read(long driver) {
    try {
      for (long command; !Native.isNull(command = C.flatDriverNext(driver)); ) {
        while (!dispatch(command)) {
          Recovery.pause();
        }
      }
    } finally {
      C.flatDriverFree(driver);
      workers.shutdown();
    }
  }

  /** Returns false if there was no memory for it. */
  private boolean dispatch(long command) {
    try {
      var words = List.of(new String(C.flatCommandWords(command), UTF_8).split("\0", -1));
      var session = sessions.computeIfAbsent(words.get(0), number -> factory.get());
      var isLast = words.get(1).equals("close");
      workers.execute(() -> respond(command, () -> run(session, words)));
      if (isLast) {
        sessions.remove(words.get(0));
      }
      return true;
    } catch (OutOfMemoryError full) {
      return false;
    }
  }

  private static List<List<String>> run(Session session, List<String> words) throws Failure {
    return switch (words.get(1)) {
      case "open" -> List.of(List.of(Integer.toString(session.open())));
      case "query" -> session.query(words.get(2), words.subList(3, words.size()));
      default -> {
        session.close();
        yield List.of();
      }
    };
  }

  private static void respond(long command, Callable<List<List<String>>> action) {
    List<List<String>> rows;
    try {
      rows = action.call();
    } catch (Failure failure) {
      C.flatCommandFail(command, failure.state, failure.getMessage());
      return;
    } catch (Throwable thrown) {
      C.flatCommandFail(command, "", "the driver has thrown " + thrown.getClass().getName());
      return;
    }
    var columns = rows.isEmpty() ? 0 : rows.get(0).size();
    C.flatCommandSucceed(command, columns, rows.stream().flatMap(List::stream).toList());
  }
}
