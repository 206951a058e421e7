package seafoam;

import java.nio.charset.StandardCharsets;
import java.util.Optional;

/** A request that {@link Handlers#onAnyRequest} receives. */
public final class Request {
  private final Handle group;
  private final long id;
  private final Node sender;
  private final String subject;
  private final byte[] bytes;

  Request(Handle group, long id, Node sender, String subject, byte[] bytes) {
    this.group = group;
    this.id = id;
    this.sender = sender;
    this.subject = subject;
    this.bytes = bytes;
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

  /** Returns the payload as UTF-8 text. */
  public String text() {
    return new String(bytes, StandardCharsets.UTF_8);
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
