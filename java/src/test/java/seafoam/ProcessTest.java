package seafoam;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

/** Loading the library, and the end of class loaders and virtual machines. */
// A process that starts while a node closes keeps its port open, so the node would seem to hang.
@Isolated
class ProcessTest extends Support {
  @TempDir Path home;
  private Cluster host;

  @Test
  void theSharedClusterLeavesAtExit() throws Exception {
    assertEquals(NodeStatus.LEFT, statusAfter("shared"));
  }

  @Test
  void warningsAreShownWhileTheVirtualMachineShutsDown() throws Exception {
    var said = run(0, "stubborn");
    assertTrue(said.contains("is still running"), said);
  }

  @Test
  void theSharedClusterLeavesWhenItsClassLoaderIsClosed() throws Exception {
    assertEquals(NodeStatus.LEFT, statusAfter("undeployed"));
  }

  // Safety test: never retried.
  @Test
  void theEndOfATenureNeedsNoCarrier() throws Exception {
    run(0, "busy", "-Djdk.virtualThreadScheduler.parallelism=1");
  }

  // Safety test: never retried.
  @Test
  void callbacksAndTenuresSurviveAFullHeap() throws Exception {
    run(0, "heap", "-Xmx24m");
  }

  @Test
  void aMessageThatTheHeapCannotHoldClosesTheCluster() throws Exception {
    host = start("host");
    var group = host.group("g");
    group.readyAsync(2, PATIENCE).thenRun(() -> group.post(new byte[25 << 20]));
    var said = run(1, "served", "-Xmx24m");
    assertTrue(said.contains("has no space for them, so the cluster is closed"), said);
    assertTrue(said.contains("SeafoamException: closed: events were lost"), said);
  }

  @Test
  void anOverdueRequestThatTheHeapCannotHoldFailsServe() throws Exception {
    host = start("host");
    var group = host.group("g");
    group
        .readyAsync(2, PATIENCE)
        .thenRun(() -> {
          group.post("keeps the handler busy");
          group.askAsync(new byte[25 << 20], PATIENCE);
        });
    var said = run(1, "overdue", "-Xmx24m");
    assertTrue(said.contains("SeafoamException: closed: events were lost"), said);
  }

  @Test
  void aResponseThatTheHeapCannotHoldFailsTheCall() throws Exception {
    host = start("host");
    host.group("g").serveAsync(new Handlers().onRequest(_ -> new byte[25 << 20]));
    var said = run(1, "asks", "-Xmx24m");
    assertTrue(said.contains("SeafoamException: closed: events were lost"), said);
  }

  // Safety test: never retried.
  @Test
  void aSlowMemberDelaysNeitherOthersNorTheEndOfATenure() throws Exception {
    var said = run(0, "slow");
    assertTrue(said.contains("the call to b was not sent within 10 ms"), said);
  }

  // Safety test: never retried.
  @Test
  void theLossOfALockNeedsNoMemory() throws Exception {
    var said = run(0, "lock", "-Xmx24m");
    assertTrue(said.contains(ErrorCode.NOT_LEADER + " in time"), said);
  }

  // Safety test: never retried.
  @Test
  void theFirstCallsOfAFunctionNeedNoMemory() throws Exception {
    assertEquals("0 bytes", run(0, "first calls", "-Xint").strip());
  }

  @Test
  void locksTakeNoThreads() throws Exception {
    run(0, "locks");
  }

  @Test
  void waitingCallsTakeNoThreads() throws Exception {
    run(0, "many");
  }

  @Test
  void anOpenClusterDoesNotKeepTheProcessAlive() throws Exception {
    assertEquals(NodeStatus.DEAD, statusAfter("open"));
  }

  @Test
  void classLoadersAreCollectedAndShareOneLibrary() throws Exception {
    var said = run(0, "loaders");
    assertTrue(said.contains("INFO: "), "System.Logger gets the log");
    assertTrue(said.contains("1 loaded"), said);
    assertEquals(1, files(home.resolve(".cache")).size());
  }

  @Test
  void classLoadersThatLiveAtTheSameTimeShareOneLibrary() throws Exception {
    var said = run(0, "three loaders");
    assertTrue(said.contains("1 loaded"), said);
    var library = files(home.resolve(".cache"));
    assertEquals(1, library.size());
    var chosen = "-Dseafoam.library=" + Files.move(library.get(0), home.resolve("libseafoam.so"));
    said = run(0, "three loaders", chosen);
    assertTrue(said.contains("1 loaded"), said);
    assertEquals(List.of(), files(home.resolve(".cache")));
  }

  @Test
  void aSecondClassLoaderWithoutAWritableDirectorySharesTheLibrary() throws Exception {
    run(0, "version", "-Dseafoam.cache=" + home.resolve("lib"));
    var chosen = "-Dseafoam.library=" + files(home.resolve("lib")).get(0);
    var noDirectory = "-Djava.io.tmpdir=" + Files.createFile(home.resolve(".cache"));
    var said = run(0, "three loaders", chosen, noDirectory);
    assertTrue(said.contains("1 loaded"), said);
  }

  @Test
  void aLibraryWithoutTheFunctionsIsRejected() throws Exception {
    var other = Path.of(System.getProperty("java.home"), "lib", System.mapLibraryName("syslookup"));
    var said = run(1, "version", "-Dseafoam.library=" + other);
    assertTrue(said.contains("different versions: only one has the function seafoam_"), said);
  }

  @Test
  void theSystemsReasonForRejectingALibraryIsShown() throws Exception {
    var other = Files.writeString(home.resolve("libseafoam.so"), "no library");
    var said = run(1, "version", "-Dseafoam.library=" + other);
    assertTrue(said.contains("file too short"), said);
  }

  @Test
  void aDamagedCopyOfTheLibraryIsReplaced() throws Exception {
    run(0, "version");
    Files.writeString(files(home.resolve(".cache")).get(0), "damaged");
    assertEquals("version " + Seafoam.version(), run(0, "version").strip());
  }

  @Test
  void withoutACacheTheLibraryLeavesNoFile() throws Exception {
    Files.createFile(home.resolve(".cache"));
    var temporary = Files.createDirectory(home.resolve("tmp"));
    run(0, "version", "-Djava.io.tmpdir=" + temporary);
    assertEquals(List.of(), files(temporary));
  }

  @Test
  void aPropertyNamesTheCache() throws Exception {
    run(0, "version", "-Dseafoam.cache=" + home.resolve("chosen"));
    assertEquals(1, files(home.resolve("chosen")).size());
    assertFalse(Files.exists(home.resolve(".cache")));
  }

  @Test
  void withoutAWritableDirectoryTheLibraryPathIsSearched() throws Exception {
    run(0, "version", "-Dseafoam.cache=" + home.resolve("lib"));
    var extracted = files(home.resolve("lib")).get(0);
    var noDirectory = "-Djava.io.tmpdir=" + Files.createFile(home.resolve(".cache"));
    var said = run(1, "version", noDirectory);
    assertTrue(said.contains("cannot write to " + home.resolve(".cache/seafoam")), said);
    assertTrue(said.contains("extract seafoam/native/"), said);
    run(0, "version", noDirectory, "-Djava.library.path=" + extracted.getParent());
    Files.writeString(extracted, "another version");
    run(1, "version", noDirectory, "-Djava.library.path=" + extracted.getParent());
  }

  @Test
  void aMissingLibraryIsNamed() throws Exception {
    var said = run(1, "version", "-Dseafoam.library=" + home.resolve("none.so"));
    assertTrue(said.contains("UnsatisfiedLinkError: cannot load " + home.resolve("none.so")), said);
    said = run(1, "version", "-Dos.arch=riscv64");
    assertTrue(said.contains("the jar has none for") && said.contains("SEAFOAM_LIBRARY"), said);
  }

  @Test
  void theLoggerOfTheProcessGetsLinesAboveTheThreshold() throws Exception {
    var before = Seafoam.logLevel();
    var lines = new CopyOnWriteArrayList<String>();
    try {
      Seafoam.setLogLevel(LogLevel.INFO);
      Seafoam.setLogger(line -> lines.add(line.level() + " " + line.text()));
      Seafoam.log(LogLevel.DEBUG, "hidden");
      Seafoam.log(LogLevel.WARN, "shown");
      start("logged");
      Seafoam.flushLog(PATIENCE);
    } finally {
      Seafoam.setLogger(_ -> {});
      Seafoam.setLogLevel(before);
    }
    assertTrue(lines.contains("warn shown") && !lines.contains("debug hidden"), lines::toString);
    assertTrue(lines.stream().anyMatch(it -> it.startsWith("info logged: ")), lines::toString);
  }

  private NodeStatus statusAfter(String program) throws Exception {
    host = start("host");
    var events = host.events();
    run(0, program);
    return next(events, StatusEvent.class, it -> !it.node().isHealthy()).status();
  }

  private String run(int exitCode, String program, String... options) throws Exception {
    var command = new ArrayList<>(List.of(System.getProperty("java.home") + "/bin/java"));
    command.addAll(List.of(options));
    command.addAll(List.of("-XX:TieredStopAtLevel=1", "--enable-native-access=ALL-UNNAMED"));
    command.addAll(List.of("-Duser.home=" + home, "-Duser.language=en"));
    command.addAll(List.of("-cp", System.getProperty("java.class.path"), "seafoam.Guest", program));
    var output = home.resolve("output").toFile();
    var builder = new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(output);
    var environment = builder.environment();
    environment.keySet().removeIf(name -> name.startsWith("SEAFOAM_"));
    environment.remove("XDG_CACHE_HOME");
    environment.put("SEAFOAM_CLUSTER_NAME", UUID.randomUUID().toString());
    environment.put("SEAFOAM_LISTEN_PORT", "0");
    environment.put("SEAFOAM_MULTICAST_ENABLED", "false");
    environment.put("SEAFOAM_ARBITER", "none");
    environment.put("SEAFOAM_STORE_DIR", STORE.toString());
    if (host != null) {
      environment.put("SEAFOAM_CLUSTER_NAME", host.get("cluster_name"));
      environment.put("SEAFOAM_INITIAL_HOSTS", host.localNode().address());
    }
    var process = builder.start();
    try {
      var hasEnded = process.waitFor(2 * PATIENCE.toSeconds(), TimeUnit.SECONDS);
      var said = Files.readString(output.toPath());
      assertTrue(hasEnded, said);
      assertEquals(exitCode, process.exitValue(), said);
      return said;
    } finally {
      process.destroyForcibly();
    }
  }

  private static List<Path> files(Path folder) throws Exception {
    try (var all = Files.walk(folder)) {
      return all.filter(Files::isRegularFile).toList();
    }
  }
}
