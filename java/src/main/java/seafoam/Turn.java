package seafoam;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/**
 * The permission to block a platform thread in C. Calls to one member have a limit of their own, so
 * that a slow member does not delay the calls to others.
 */
final class Turn {
  /** Stands for the member in calls that address none, or several. */
  static final String ANY_MEMBER = "";

  private static final int PER_MEMBER = 1024;
  private static final Semaphore ALL = new Semaphore(4 * PER_MEMBER, true);
  private static final Map<String, Line> LINES = new ConcurrentHashMap<>();

  /** The calls to one member. It exists while there are any. */
  private static final class Line {
    private final Semaphore turns = new Semaphore(PER_MEMBER, true);
    private int calls;
  }

  private final String member;
  private Line line;
  private boolean isOfLine;
  private boolean isOfAll;

  private Turn(String member) {
    this.member = member;
  }

  /** Waits for a turn, and fails with TIMEOUT if there is none in time. */
  static Turn take(String member, long millis) throws InterruptedException {
    var deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(millis);
    var turn = new Turn(member);
    turn.line = LINES.compute(member, (name, line) -> enter(line == null ? new Line() : line));
    try {
      turn.isOfLine = acquire(turn.line.turns, deadline);
      turn.isOfAll = turn.isOfLine && acquire(ALL, deadline);
    } finally {
      if (!turn.isOfAll) {
        turn.release();
      }
    }
    if (!turn.isOfAll) {
      var text = "the call to %s was not sent within %d ms, because too many others are waiting";
      throw new SeafoamException(ErrorCode.TIMEOUT, text.formatted(member, millis));
    }
    return turn;
  }

  private static Line enter(Line line) {
    line.calls++;
    return line;
  }

  private static boolean acquire(Semaphore turns, long deadline) throws InterruptedException {
    return turns.tryAcquire(deadline - System.nanoTime(), TimeUnit.NANOSECONDS);
  }

  void release() {
    if (isOfAll) {
      ALL.release();
    }
    if (isOfLine) {
      line.turns.release();
    }
    LINES.computeIfPresent(member, (name, line) -> --line.calls == 0 ? null : line);
  }
}
