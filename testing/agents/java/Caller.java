import java.nio.charset.StandardCharsets;
import java.time.Duration;
import seafoam.Seafoam;
import seafoam.SeafoamException;

/** The role {@code caller}. */
final class Caller {
  private static final Duration HOUR = Duration.ofHours(1);

  private Caller() {}

  static void run(String name, String call, String text) throws InterruptedException {
    var payload = text.getBytes(StandardCharsets.UTF_8);
    var cluster = Seafoam.start();
    var group = cluster.group(name);
    try {
      group.ready(2);
      switch (call) {
        case "request" -> group.request("callee", payload, HOUR);
        case "stream" -> group.stream("callee", payload, HOUR).forEach(_ -> IO.println("part"));
        default -> {
          for (var answer : group.ask(payload, HOUR).toList()) {
            if (answer.error().isPresent()) {
              throw answer.error().get();
            }
          }
        }
      }
      IO.println("end ok");
    } catch (SeafoamException failure) {
      IO.println("end " + failure.code() + (failure.isMemberGone() ? " 1" : " 0"));
    }
    cluster.abort();
  }
}
