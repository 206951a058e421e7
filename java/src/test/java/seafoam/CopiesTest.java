package seafoam;

import static org.junit.jupiter.api.Assertions.assertTrue;

import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;
import org.junit.jupiter.api.Test;

class CopiesTest extends Support {
  @Test
  void aBlockingSendCopiesNothingOnTheHeap() throws Exception {
    var group = start("a").group("shop");
    var payload = new byte[1 << 20];
    var threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    group.publish(payload); // loads classes
    var before = threads.getCurrentThreadAllocatedBytes();
    group.publish(payload);
    assertTrue(threads.getCurrentThreadAllocatedBytes() - before < payload.length);
  }
}
