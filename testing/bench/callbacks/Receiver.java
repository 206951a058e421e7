import java.io.IOException;
import seafoam.Config;
import seafoam.Seafoam;

/** The receiver in Java. */
public class Receiver {
  private static int seen;
  private static long begun;

  private static void onBroadcast(byte[] payload) throws IOException {
    if (seen == 0) {
      System.out.println("blocked");
      System.in.read();
      begun = System.nanoTime();
    } else if (payload.length == 1) {
      System.out.println("rate " + 1e9 * seen / (System.nanoTime() - begun));
      seen = -1;
    }
    seen++;
  }

  public static void main(String[] arguments) throws InterruptedException {
    var cluster = Seafoam.start(new Config());
    cluster.onStatus(event -> {});
    cluster.onBroadcast(event -> onBroadcast(event.bytes()));
    System.out.println("ready");
    Thread.currentThread().join();
  }
}
