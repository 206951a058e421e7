package seafoam;

import static org.junit.jupiter.api.Assertions.assertFalse;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

/** The native threads leave signals to the virtual machine. */
@EnabledOnOs(OS.LINUX)
class SignalsTest extends Support {
  private static final long SIGTERM = 1 << 14;

  @Test
  void theEngineBlocksSignalsAndItsCallerDoesNot() throws Exception {
    start(config("a").adminAddress("127.0.0.1:0"));
    assertFalse(blocksSigterm(status(Path.of("/proc/thread-self"))));
    for (var name : List.of("seafoam", "seafoam-admin")) {
      eventually(() ->
          Stream.of(new File("/proc/self/task").listFiles())
              .map(thread -> status(thread.toPath()))
              .anyMatch(it -> it.startsWith("Name:\t" + name + "\n") && blocksSigterm(it)));
    }
  }

  private static String status(Path thread) {
    try {
      return Files.readString(thread.resolve("status"));
    } catch (IOException ended) {
      return "";
    }
  }

  private static boolean blocksSigterm(String status) {
    var digits = status.split("SigBlk:\t")[1].substring(0, 16);
    return (Long.parseUnsignedLong(digits, 16) & SIGTERM) != 0;
  }
}
