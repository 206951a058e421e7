package seafoam;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;

/** Calls a function for each run that this process gets, on the calling thread. */
final class Runner implements AutoCloseable {
  private final Handle cluster;
  private final Handle runs;

  /** Null for a task. */
  private final Role role;

  private volatile Work present;
  private volatile boolean isStopped;
  private boolean hasRun;
  private Throwable thrown;

  Runner(Handle cluster, Role role, long pointer) {
    this.cluster = cluster;
    this.role = role;
    runs = handle(pointer);
  }

  static Handle handle(long pointer) {
    return new Handle(pointer, "the run", C::runFree);
  }

  /** Runs the function of a task, and returns whether it was called. */
  boolean runTask(Handler<Run> function) throws InterruptedException {
    while (next()) {
      hasRun = true;
      Work.beginTask();
      try {
        thrown = call(function);
      } finally {
        Work.endTask();
      }
      end(thrown);
      if (thrown instanceof InterruptedException interrupted) {
        throw interrupted;
      } else if (thrown instanceof Error error) {
        throw error;
      } else if (thrown == null && Thread.currentThread().isInterrupted()) {
        // The interrupt must not hide the result, which fails if the run was stopped early.
        C.runCancel(runs);
        Call.of(() -> C.runNextAsync(runs), C::callFinishBool).getUninterruptibly();
        break;
      }
    }
    return hasRun;
  }

  /** Returns the exception of the last run of a task, or null. */
  Throwable thrown() {
    return thrown;
  }

  /** Runs the function of a leader until {@link #stop} or the end of the cluster. */
  void lead(Handler<Run> function) {
    try (this) {
      while (true) {
        try {
          if (!next()) {
            return;
          }
          end(call(function));
        } catch (InterruptedException leftByTheFunction) {
          // This thread is the library's, so an interrupt must not end the job for good.
        } catch (OutOfMemoryError full) {
          Recovery.pause();
          end(full); // a run may have started
        }
      }
    } catch (SeafoamException ended) {
      // The library has logged an error that ends the function for good.
    }
  }

  private boolean next() throws InterruptedException {
    return Call.of(() -> C.runNextAsync(runs), C::callFinishBool).get();
  }

  /** Returns the failure of the function, or null. */
  private Throwable call(Handler<Run> function) {
    var run = new Run(runs);
    var work = Work.of(cluster, role, runs);
    present = work;
    Throwable failure = null;
    try {
      var watch = run.watch(work);
      try (watch) {
        if (!isStopped) {
          function.handle(run);
        }
      }
    } catch (Throwable caught) {
      failure = caught;
    }
    var wasTold = work.end();
    if (wasTold || work.hasSeenEnd() || Thread.currentThread().isInterrupted()) {
      C.flatRunNoteStop(runs); // the application's own interrupt stops a function too
    }
    if (wasTold && failure instanceof InterruptedException) {
      var lost = "the run with the token " + run.token() + " has lost its lease";
      return role != null ? null : new SeafoamException(ErrorCode.NOT_LEADER, lost);
    }
    return failure;
  }

  /** A run that is not ended would keep its hold, so this waits for memory if necessary. */
  private void end(Throwable failure) {
    while (true) {
      try {
        var text = failure == null ? "" : describe(failure);
        Call.of(() -> C.runEndAsync(runs, text)).getUninterruptibly();
        return;
      } catch (OutOfMemoryError full) {
        Recovery.pause();
      }
    }
  }

  /** Starts no further run, and interrupts the present one. */
  void stop() {
    isStopped = true;
    SeafoamException.ignoring(() -> C.flatRunStop(runs), ErrorCode.CLOSED);
    var work = present;
    if (work != null) {
      work.stop();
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
