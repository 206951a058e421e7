import java.time.Duration;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import seafoam.BroadcastEvent;
import seafoam.Cluster;

/** Exchanges greetings with another copy, through the cluster that the starter provides. */
@EnableAutoConfiguration
public class SpringHello {
  public static void main(String[] arguments) throws InterruptedException {
    try (var context = SpringApplication.run(SpringHello.class, arguments);
        var events = context.getBean(Cluster.class).events()) {
      var cluster = context.getBean(Cluster.class);
      cluster.ready(2, Duration.ofMinutes(1));
      cluster.broadcast("hello");
      for (var event : events) {
        if (event instanceof BroadcastEvent broadcast) {
          System.out.println(broadcast.origin().name() + " says " + broadcast.text());
          // The other copy may have subscribed after the first greeting.
          cluster.broadcast("hello");
          return;
        }
      }
    }
  }
}
