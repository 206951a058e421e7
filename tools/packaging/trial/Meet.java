import java.time.Duration;
import seafoam.BroadcastEvent;
import seafoam.Config;
import seafoam.NodeStatus;
import seafoam.Seafoam;
import seafoam.StatusEvent;

/**
 * Tries the jar: `Meet one` and `Meet two` at the same time. They find each other and exchange a
 * broadcast. Then `two` halts, and `one` notices.
 */
public class Meet {
  public static void main(String[] arguments) throws InterruptedException {
    var name = arguments[0];
    var isSecond = name.equals("two");
    var config = new Config().name(name).listenPort(9101).multicastEnabled(false);
    if (isSecond) {
      config.listenPort(9102).initialHosts("127.0.0.1:9101");
    }
    try (var cluster = Seafoam.start(config);
        var events = cluster.events()) {
      cluster.ready(2, Duration.ofMinutes(5));
      if (isSecond) {
        cluster.broadcast("hello");
      }
      var heard = 0L;
      for (var event : events) {
        if (event instanceof BroadcastEvent broadcast) {
          System.out.println(name + " heard " + broadcast.text());
          if (isSecond) {
            Runtime.getRuntime().halt(1);
          }
          heard = System.nanoTime();
          cluster.broadcast("goodbye");
        } else if (event instanceof StatusEvent change && change.status() == NodeStatus.DEAD) {
          System.out.printf("noticed the kill after %.1f s%n", (System.nanoTime() - heard) / 1e9);
          return;
        }
      }
    }
  }
}
