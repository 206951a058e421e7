package seafoam;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/**
 * Removes entries from a cache of which each process has its own copy. Invalidators with the same
 * name work together, in all languages.
 */
public final class Invalidator implements AutoCloseable {
  private final String name;
  private final Consumer<String> evict;
  private final Runnable clear;
  private final Recovery recovery;
  private final Handle handle;
  private final Thread reader;
  private final AtomicLong version = new AtomicLong();
  private volatile boolean hasSent;
  private volatile boolean isClosed;

  /**
   * Joins the other processes. The name has up to 58 letters, digits and {@code ._:/@-}.
   *
   * <p>{@code evict} removes an entry from the cache of this process, and {@code clear} all of
   * them. They run on a thread of the invalidator, and on those that invalidate. {@code clear} is
   * also called whenever entries may be stale: after this process has missed messages or was cut
   * off, when a process that has made invalidations dies, after a failure of {@code evict}, and
   * when the invalidator or the cluster closes.
   *
   * @throws SeafoamException {@code INVALID_CONFIG} for a name that is not accepted; {@code BUSY}
   *     if this node is in too many groups; {@code CLOSED}.
   */
  public Invalidator(Cluster cluster, String name, Consumer<String> evict, Runnable clear) {
    this.name = name;
    this.evict = Objects.requireNonNull(evict, "evict");
    this.clear = Objects.requireNonNull(clear, "clear");
    recovery = new Recovery(cluster.log(), cluster::closeUnattended);
    handle =
        new Handle(C.flatCacheOpen(cluster.handle(), name), "the invalidator", C::flatCacheFree);
    reader = Threads.start(Threads.platform("seafoam-cache"), this::serve);
  }

  /**
   * Removes an entry in this process immediately, and then in the others, without waiting for them.
   * Processes that are found later get the message too.
   *
   * @throws SeafoamException {@code INVALID_CONFIG} if the key has a lone surrogate; {@code
   *     CLOSED}.
   */
  public void invalidate(String key) {
    apply(Objects.requireNonNull(key, "key"));
    invalidateOthers(key);
  }

  /** Like {@link #invalidate}, but keeps the entry of this cache, which has the new value. */
  public void invalidateOthers(String key) {
    Arguments.text("key", key.replace('\0', ' ')); // a key can contain NUL
    C.flatCacheSend(handle, true, Arguments.utf8(key));
    hasSent = true;
  }

  /** Empties the cache in all processes. Otherwise like {@link #invalidate}. */
  public void invalidateAll() {
    apply(null);
    C.flatCacheSend(handle, false, new byte[0]);
    hasSent = true;
  }

  /**
   * Waits until the others are found and have all earlier invalidations, or are too slow: at most 1
   * s, or until 5 s after the first invalidator was created.
   *
   * @throws SeafoamException {@code TIMEOUT} if the node has not found its cluster by then; {@code
   *     BUSY} if too many messages are queued; {@code CLOSED}.
   */
  public void flush() throws InterruptedException {
    flushing().get();
  }

  /**
   * Returns a number that changes before each call of {@code evict} or {@code clear}. A value can
   * be stale if the number changed while it was loaded, so remove it again in that case. Once no
   * more invalidations arrive, it changes at each call.
   */
  public long version() {
    return isClosed ? version.incrementAndGet() : version.get();
  }

  /** Returns whether no more invalidations arrive. It is true before the last {@code clear}. */
  public boolean isClosed() {
    return isClosed;
  }

  /** Waits as {@link #flush} does, and ends the invalidator. It is safe to call it again. */
  @Override
  public void close() {
    try {
      if (hasSent) {
        flushing().getUninterruptibly();
      }
    } catch (SeafoamException failure) {
      if (failure.code() != ErrorCode.CLOSED) {
        throw failure;
      }
    } finally {
      handle.close();
      Threads.join(reader, Duration.ofMillis(Limits.CALLBACK_WAIT_MILLIS));
    }
  }

  private Call<Void> flushing() {
    return Call.of(() -> C.flatCacheFlushAsync(handle));
  }

  private void serve() {
    try {
      var mayHaveMissed = false;
      while (true) {
        try {
          if (mayHaveMissed) {
            apply(null);
            mayHaveMissed = false;
          }
          applyNext();
        } catch (OutOfMemoryError full) {
          mayHaveMissed = true;
          Recovery.pause();
        }
      }
    } catch (RuntimeException | Error thrown) {
      if (!(thrown instanceof SeafoamException failure && failure.code() == ErrorCode.CLOSED)) {
        recovery.close("cache " + name + " gets no more invalidations", thrown);
      }
    } finally {
      isClosed = true;
      handle.close();
      apply(null);
    }
  }

  /** Applies one invalidation, or waits for one. */
  private void applyNext() {
    var next = C.flatCacheTake(handle);
    if (next.found()) {
      apply(next.hasKey() ? new String(C.flatCacheKey(handle), StandardCharsets.UTF_8) : null);
    } else {
      Call.of(() -> C.flatCacheReadableAsync(handle)).getUninterruptibly();
    }
  }

  private void apply(String key) {
    version.incrementAndGet();
    try {
      if (key == null) {
        clear.run();
      } else {
        evict.accept(key);
      }
    } catch (OutOfMemoryError full) {
      throw full; // the reader retries with a clear
    } catch (Throwable failure) {
      recovery.log().error("cache " + name + ": an invalidation failed", failure);
      if (key != null) {
        apply(null);
      }
    }
  }
}
