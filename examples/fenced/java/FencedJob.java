import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandleProxies;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.OptionalLong;
import java.util.Properties;
import java.util.function.IntUnaryOperator;
import seafoam.Seafoam;
import seafoam.Tenure;

/**
 * A job that runs in one process of many, and whose late writes a database refuses.
 *
 * <p>Configuration: SEAFOAM_* for the cluster, PG* for the database, JOB for the row. ../README.md
 * says what it prints, and what PAUSE_BEFORE is for.
 */
public class FencedJob {
  static final String JOB = System.getenv("JOB");
  static final int PAUSE_BEFORE = Integer.parseInt(variable("PAUSE_BEFORE", "0"));

  public static void main(String[] arguments) throws SQLException, InterruptedException {
    try (var database = connect();
        var cluster = Seafoam.start()) {
      while (true) {
        try (var tenure = cluster.leadership()) { // until this node leads
          lead(tenure, database); // until tenure.awaitEnd(timeout) or !tenure.isHeld()
        }
      }
    }
  }

  /** Counts turns in the row for as long as this process leads. */
  static void lead(Tenure tenure, Connection database) throws SQLException, InterruptedException {
    say("leads", tenure.term());
    var runs = begin(tenure.term(), database);
    var isTaken = runs.isPresent();
    // This wait stands for the work of one turn.
    for (var writes = 1; isTaken && !tenure.awaitEnd(Duration.ofMillis(50)); writes++) {
      if (writes == PAUSE_BEFORE) {
        stopProcess(); // a garbage collection or a busy host can do so at any moment, also here
      }
      isTaken = write(tenure.term(), runs.getAsLong() + writes, database);
      say(isTaken ? "wrote" : "refused", tenure.term());
    }
    say("ends", tenure.term());
  }

  /**
   * Writes the term into the row, and then returns what the row holds, or nothing if it has a later
   * term. From here on the database refuses writes of earlier terms. A row that was read before
   * could still be changed by the last leader.
   */
  static OptionalLong begin(long term, Connection database) throws SQLException {
    var sql = "UPDATE job SET fence = ? WHERE name = ? AND fence <= ? RETURNING runs";
    try (var statement = database.prepareStatement(sql)) {
      statement.setLong(1, term);
      statement.setString(2, JOB);
      statement.setLong(3, term);
      var row = statement.executeQuery();
      return row.next() ? OptionalLong.of(row.getLong(1)) : OptionalLong.empty();
    }
  }

  /** Writes the result of one turn, and returns whether the row still has this term. */
  static boolean write(long term, long runs, Connection database) throws SQLException {
    var sql = "UPDATE job SET runs = ? WHERE name = ? AND fence = ?";
    try (var statement = database.prepareStatement(sql)) {
      statement.setLong(1, runs);
      statement.setString(2, JOB);
      statement.setLong(3, term);
      return statement.executeUpdate() == 1;
    }
  }

  static Connection connect() throws SQLException {
    var host = variable("PGHOST", "localhost");
    var port = variable("PGPORT", "5432");
    var options = new Properties();
    options.setProperty("user", variable("PGUSER", System.getProperty("user.name")));
    options.setProperty("password", variable("PGPASSWORD", ""));
    if (host.startsWith("/")) { // the folder of a Unix socket, which the driver alone cannot use
      options.setProperty("socketFactory", "org.newsclub.net.unix.AFUNIXSocketFactory$FactoryArg");
      options.setProperty("socketFactoryArg", host + "/.s.PGSQL." + port);
      host = "localhost";
    }
    var url = "jdbc:postgresql://" + host + ":" + port + "/" + variable("PGDATABASE", "");
    return DriverManager.getConnection(url, options);
  }

  /** Raises SIGSTOP on this thread. A signal from outside could stop it only after its write. */
  @SuppressWarnings("restricted")
  static void stopProcess() {
    var linker = Linker.nativeLinker();
    var type = FunctionDescriptor.of(ValueLayout.JAVA_INT, ValueLayout.JAVA_INT);
    var raise = linker.downcallHandle(linker.defaultLookup().find("raise").orElseThrow(), type);
    var signal = System.getProperty("os.name").equals("Linux") ? 19 : 17;
    MethodHandleProxies.asInterfaceInstance(IntUnaryOperator.class, raise).applyAsInt(signal);
  }

  static void say(String event, long term) {
    System.out.println("{\"event\":\"" + event + "\",\"term\":" + term + "}");
  }

  static String variable(String name, String fallback) {
    return System.getenv().getOrDefault(name, fallback);
  }
}
