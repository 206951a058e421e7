package seafoam;

import java.util.List;
import java.util.Objects;

/** The failure of a call. Its message begins with the code, as in {@code timeout: ...}. */
public final class SeafoamException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** The reason, for programs. */
  private final ErrorCode code;

  /** Creates an exception, for example in a test of code that handles it. */
  public SeafoamException(ErrorCode code, String message) {
    super(code + ": " + message);
    this.code = Objects.requireNonNull(code, "code");
  }

  /** Returns the reason. */
  public ErrorCode code() {
    return code;
  }

  /** Runs an action that has nothing left to do if it fails with one of these codes. */
  static void ignoring(Runnable action, ErrorCode... codes) {
    try {
      action.run();
    } catch (SeafoamException failure) {
      if (!List.of(codes).contains(failure.code)) {
        throw failure;
      }
    }
  }
}
