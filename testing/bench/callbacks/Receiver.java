import java.io.IOException;
import seafoam.Config;
import seafoam.Seafoam;

/** The receiver in Java. The argument is the number of events. */
public class Receiver {
  private static int seen;
  private static long begun;

  private static void onBroadcast(int count) throws IOException {
    if (seen == 0) {
      System.out.println("blocked");
      System.in.read();
      begun = System.nanoTime();
    } else if (seen == count) {
      System.out.println("seconds " + (System.nanoTime() - begun) / 1e9);
      seen = -1;
    }
    seen++;
  }

  public static void main(String[] arguments) throws InterruptedException {
    var count = Integer.parseInt(arguments[0]);
    var cluster = Seafoam.start(new Config());
    cluster.onStatus(event -> {});
    cluster.onBroadcast(event -> onBroadcast(count));
    System.out.println("ready");
    Thread.currentThread().join();
  }
}
