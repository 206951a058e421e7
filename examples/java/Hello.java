import java.time.Duration;
import seafoam.BroadcastEvent;
import seafoam.ClosedEvent;
import seafoam.Seafoam;
import seafoam.StatusEvent;

/** Waits for another member, exchanges greetings with it, and leaves. Start it in two terminals. */
public class Hello {
  public static void main(String[] arguments) throws InterruptedException {
    try (var cluster = Seafoam.start(); // configured by SEAFOAM_...; leaves at the end
        var events = cluster.events()) {
      System.out.println(cluster.localNode().name() + " waits for another member");
      cluster.ready(2, Duration.ofMinutes(1));
      cluster.broadcast("hello");
      for (var event : events) {
        switch (event) {
          case StatusEvent change ->
              System.out.println(change.node().name() + " is " + change.status());
          case BroadcastEvent broadcast -> {
            System.out.println(broadcast.origin().name() + " says " + broadcast.text());
            return;
          }
          case ClosedEvent closed -> throw closed.error().orElseThrow();
          default -> {}
        }
      }
    }
  }
}
