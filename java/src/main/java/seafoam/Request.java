package seafoam;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;

/** A request that {@link Handlers#onAnyRequest} receives. */
public final class Request {
  /** The time for which a handler sends parts before others can use its carrier. */
  private static final long SLICE_NANOS = 1_000_000;

  private final Handle group;
  private final long id;
  private final Node sender;
  private final String subject;
  private final byte[] bytes;
  private final Map<String, String> headers;
  private volatile long yieldedAt = System.nanoTime();

  Request(
      Handle group,
      long id,
      Node sender,
      String subject,
      byte[] bytes,
      Map<String, String> headers) {
    this.group = group;
    this.id = id;
    this.sender = sender;
    this.subject = subject;
    this.bytes = bytes;
    this.headers = headers;
  }

  /** Returns the member that sent the request. */
  public Node sender() {
    return sender;
  }

  /** Returns the subject of the request, or nothing if it was sent to this member. */
  public Optional<String> subject() {
    return Optional.ofNullable(subject);
  }

  /** Returns the payload. */
  public byte[] bytes() {
    return bytes;
  }

  /** Returns the headers. */
  public Map<String, String> headers() {
    return headers;
  }

  /**
   * Sets the headers of the response. Errors and streams have none.
   *
   * @throws SeafoamException {@code INVALID_CONFIG} for a header that is not accepted; {@code
   *     PAYLOAD_TOO_LARGE}
   */
  public void setResponseHeaders(Map<String, String> headers) {
    C.flatServeHeaders(group, id, new Frame.Message(new byte[0], SortedCopy.of(headers)));
  }

  /** Returns the payload as UTF-8 text. */
  public String text() {
    return new String(bytes, StandardCharsets.UTF_8);
  }

  /**
   * Returns the time until the caller's timeout, or nothing if it has none. It is zero once the
   * caller has given up. Pass it on as the timeout of further calls.
   */
  public Optional<Duration> remaining() {
    var millis = C.flatServeRemaining(group, id);
    return millis < 0 ? Optional.empty() : Optional.of(Duration.ofNanos((long) (millis * 1e6)));
  }

  /**
   * Sends a part of the response to a caller of {@link Group#stream}. Waits while the caller is 1
   * MiB behind.
   *
   * @throws SeafoamException {@code CLOSED} if the request was cancelled, has expired or has ended;
   *     {@code CONFLICT} if the caller expects a single response; {@code PAYLOAD_TOO_LARGE}
   */
  public void sendPart(byte[] part) throws InterruptedException {
    while (true) {
      try {
        if (!C.flatServePart(group, id, part)) {
          awaitRoom();
        } else if (Thread.currentThread().isVirtual()
            && System.nanoTime() - yieldedAt > SLICE_NANOS) {
          Thread.yield(); // a virtual thread that computes is never preempted
          yieldedAt = System.nanoTime();
        }
        return;
      } catch (SeafoamException failure) {
        if (failure.code() != ErrorCode.BUSY) {
          throw failure;
        }
        awaitRoom(); // another thread has filled the stream
      }
    }
  }

  /** See {@link #sendPart(byte[])}. */
  public void sendPart(String text) throws InterruptedException {
    sendPart(Arguments.utf8(text));
  }

  private void awaitRoom() throws InterruptedException {
    Call.of(() -> C.flatServeRoomAsync(group, id)).get();
  }
}
