package seafoam;

import java.util.List;
import java.util.Objects;
import java.util.OptionalInt;

/** The failure of a call. Its message begins with the code, as in {@code timeout: ...}. */
public final class SeafoamException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** The reason, for programs. */
  private final ErrorCode code;

  /** See {@link #isMemberGone}. */
  private final boolean isMemberGone;

  /** See {@link #applicationCode}; 0 for none. */
  private final int applicationCode;

  /** Creates an exception, for example in a test of code that handles it. */
  public SeafoamException(ErrorCode code, String message) {
    this(code, message, false, 0);
  }

  SeafoamException(ErrorCode code, String message, boolean isMemberGone, int applicationCode) {
    super(code + ": " + message);
    this.code = Objects.requireNonNull(code, "code");
    this.isMemberGone = isMemberGone;
    this.applicationCode = applicationCode;
  }

  /**
   * Returns the exception that the handler of a request throws to give its caller a code other than
   * 0. The caller gets {@code NOT_AVAILABLE} with that {@link #applicationCode}. Nothing is logged
   * or counted.
   */
  public static SeafoamException application(int code, String message) {
    return new SeafoamException(ErrorCode.NOT_AVAILABLE, message, false, code);
  }

  /** Returns the reason. */
  public ErrorCode code() {
    return code;
  }

  /**
   * Returns whether a {@code TIMEOUT} came early, because the member has died, has left, is
   * unreachable or has lost the request. It may have handled the message nevertheless.
   */
  public boolean isMemberGone() {
    return isMemberGone;
  }

  /** Returns the code with which the handler of a request has rejected it, if it gave one. */
  public OptionalInt applicationCode() {
    return applicationCode == 0 ? OptionalInt.empty() : OptionalInt.of(applicationCode);
  }

  /** Returns the message without the code. */
  String reason() {
    return getMessage().substring((code + ": ").length());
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
