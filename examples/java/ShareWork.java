import java.time.Duration;
import java.util.Map;
import seafoam.Config;
import seafoam.ErrorCode;
import seafoam.Seafoam;
import seafoam.SeafoamException;

/** Workers that share feeds: each feed is polled by one of them. Start it in three terminals. */
public class ShareWork {
  static final int FEEDS = 24;
  static final int WORKERS = 3;
  static final Map<String, String> TAGS = Map.of("role", "worker");

  public static void main(String[] arguments) throws InterruptedException {
    try (var cluster = Seafoam.start(new Config().tags(TAGS))) {
      var name = cluster.localNode().name();
      try {
        // A node that has just started would take the feeds of members that start later.
        cluster.ready(WORKERS, Duration.ofSeconds(10));
      } catch (SeafoamException failure) {
        if (failure.code() != ErrorCode.TIMEOUT) {
          throw failure;
        }
      }
      while (true) {
        for (var number = 0; number < FEEDS; number++) {
          var feed = "feed-" + number;
          if (cluster.owner(feed, TAGS).filter(owner -> owner.name().equals(name)).isPresent()) {
            // Two workers may poll a feed at once for a moment, which must do no harm.
            System.out.println(name + " polls " + feed);
          }
        }
        Thread.sleep(1000);
      }
    }
  }
}
