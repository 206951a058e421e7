package seafoam;

import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;

/**
 * Starts the calls with the same key in order, as many at a time as the engine accepts, so that a
 * burst waits instead of failing with {@code BUSY}. Each member has its own key, so a slow one does
 * not delay the calls to others.
 */
final class Window {
  /** The key of calls that address no member, or several. */
  static final String ANY_MEMBER = "";

  private static final int CAPACITY = 1024;
  private static final int MOST_QUEUED = 1 << 20;

  /** The windows that have calls. It also guards {@code users}. */
  private static final Map<Object, Window> OPEN = new HashMap<>();

  private final Object key;
  private final Set<Call<?>> queued = new LinkedHashSet<>();
  private int used;
  private int users;

  private Window(Object key) {
    this.key = key;
  }

  /** Returns the window of a key, which the caller must {@link #leave}. */
  static Window of(Object key) {
    synchronized (OPEN) {
      var window = OPEN.computeIfAbsent(key, Window::new);
      window.users++;
      return window;
    }
  }

  synchronized void enter(Call<?> call) {
    if (queued.size() >= MOST_QUEUED) {
      throw new SeafoamException(ErrorCode.BUSY, MOST_QUEUED + " calls wait, which is the limit");
    }
    queued.add(call);
    admit();
  }

  void leave(Call<?> call) {
    synchronized (this) {
      if (!queued.remove(call) && call.hasStarted()) {
        used -= call.weight();
      }
      admit();
    }
    synchronized (OPEN) {
      if (--users == 0) {
        OPEN.remove(key);
      }
    }
  }

  private void admit() {
    for (var calls = queued.iterator(); used < CAPACITY && calls.hasNext(); ) {
      var call = calls.next();
      calls.remove();
      used += call.weight();
      call.start();
    }
  }
}
