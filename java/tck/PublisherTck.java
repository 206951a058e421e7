import java.nio.file.Path;
import java.util.UUID;
import java.util.concurrent.Flow;
import org.reactivestreams.tck.TestEnvironment;
import org.reactivestreams.tck.flow.FlowPublisherVerification;
import org.testng.TestListenerAdapter;
import org.testng.TestNG;
import seafoam.Cluster;
import seafoam.Config;
import seafoam.Event;
import seafoam.EventKind;
import seafoam.EventOptions;
import seafoam.Seafoam;

/** Runs the TCK of Reactive Streams for {@link Cluster#publisher}. The argument is a store. */
public final class PublisherTck extends FlowPublisherVerification<Event> {
  /**
   * The TCK skips a rule that the publisher cannot be tested for, and an optional one it breaks.
   */
  private static final int RULES_THAT_APPLY = 27;

  private static final EventOptions MESSAGES = EventOptions.of(EventKind.MESSAGE);
  private static Path store;

  public PublisherTck() {
    // A cancelled subscriber is dropped at the reader's next check, within a second.
    super(new TestEnvironment(5000, 200, 20), 3000);
  }

  public static void main(String[] arguments) {
    store = Path.of(arguments[0]);
    Seafoam.setLogger(_ -> {});
    var results = new TestListenerAdapter();
    var runner = new TestNG(false);
    runner.setTestClasses(new Class<?>[] {PublisherTck.class});
    runner.setVerbose(0);
    runner.addListener(results);
    runner.run();
    var failed = results.getFailedTests();
    failed.forEach(it -> System.out.println("FAILED " + it.getName() + ": " + it.getThrowable()));
    var passed = results.getPassedTests().size();
    System.out.println(passed + " passed, " + failed.size() + " failed");
    System.exit(failed.isEmpty() && passed >= RULES_THAT_APPLY ? 0 : 1);
  }

  private static Cluster start() {
    return Seafoam.start(
        new Config()
            .withoutEnvironment()
            .clusterName(UUID.randomUUID().toString())
            .name("a")
            .arbiter("none")
            .storeDir(store)
            .listenIp("127.0.0.1")
            .listenPort(0)
            .multicastEnabled(false));
  }

  /**
   * Each subscriber gets a node that sends itself messages. Its ClosedEvent is the last element.
   */
  @Override
  public Flow.Publisher<Event> createFlowPublisher(long elements) {
    return subscriber -> {
      try (var cluster = start()) {
        cluster.publisher(MESSAGES).subscribe(subscriber);
        for (var sent = 1; sent < elements; sent++) {
          cluster.send("a", new byte[1]);
        }
      } catch (InterruptedException failure) {
        throw new IllegalStateException(failure);
      }
    };
  }

  @Override
  public Flow.Publisher<Event> createFailedFlowPublisher() {
    try (var cluster = start()) {
      return cluster.publisher(MESSAGES);
    }
  }

  /** A subscription drops events beyond its capacity. */
  @Override
  public long maxElementsFromPublisher() {
    return 1000;
  }
}
