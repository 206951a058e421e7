package seafoam;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;

/** Calls a function for each run that this process gets, on the calling thread. */
final class Runner implements AutoCloseable {
  private final Handle runs;
  private final boolean isLeader;
  private final RunningWork work;
  private volatile LossWatch watch;
  private volatile boolean isStopped;
  private boolean hasRun;
  private Exception thrown;

  Runner(long pointer, boolean isLeader, RunningWork work) {
    runs = handle(pointer);
    this.isLeader = isLeader;
    this.work = work;
  }

  static Handle handle(long pointer) {
    return new Handle(pointer, "the run", C::runFree);
  }

  /** Returns whether the function was called. */
  boolean drive(Handler<Run> function) throws InterruptedException {
    while (Call.of(() -> C.runNextAsync(runs), C::callFinishBool).get()) {
      hasRun = true;
      thrown = call(function);
      if (thrown instanceof InterruptedException interrupted) {
        throw interrupted;
      }
    }
    return hasRun;
  }

  /** Returns the exception of the last run, or null. */
  Exception thrown() {
    return thrown;
  }

  private Exception call(Handler<Run> function) {
    var run = new Run(runs);
    watch = new LossWatch(runs);
    Throwable failure = null;
    work.beginFunction(runs);
    try {
      if (!isStopped) {
        function.handle(run);
      }
    } catch (Throwable caught) {
      failure = caught;
    }
    work.endFunction(runs);
    if (Thread.currentThread().isInterrupted()) {
      C.flatRunNoteStop(runs); // the application's own interrupt stops a function too
    }
    if (watch.detach() && failure instanceof InterruptedException) {
      var lost = "the run with the token " + run.token() + " has lost its lease";
      failure = isLeader ? null : new SeafoamException(ErrorCode.NOT_LEADER, lost);
    }
    var text = failure == null ? "" : describe(failure);
    Call.of(() -> C.runEndAsync(runs, text)).getUninterruptibly();
    watch.join();
    if (isLeader) {
      Thread
          .interrupted(); // this thread is the library's, and would otherwise end the job for good
    }
    if (failure instanceof Error error && !isLeader) {
      throw error;
    }
    return failure instanceof Exception exception && !isLeader ? exception : null;
  }

  /** Starts no further run, and interrupts the present one. */
  void stop() {
    isStopped = true;
    SeafoamException.ignoring(() -> C.runCancel(runs), ErrorCode.CLOSED);
    var present = watch;
    if (present != null && !present.watchesCurrentThread()) {
      present.interrupt();
    }
  }

  @Override
  public void close() {
    stop();
    runs.close();
  }

  private static String describe(Throwable thrown) {
    var text = new StringWriter();
    thrown.printStackTrace(new PrintWriter(text));
    // The library takes neither NUL nor unpaired surrogates.
    var bytes = text.toString().strip().replace('\0', ' ').getBytes(StandardCharsets.UTF_8);
    return new String(bytes, StandardCharsets.UTF_8);
  }
}
