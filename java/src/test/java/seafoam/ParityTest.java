package seafoam;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.io.IOException;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Compares the written classes with the manifest, from which the others are generated. */
class ParityTest extends Support {
  private final JsonObject manifest;

  ParityTest() throws IOException {
    var text = Files.readString(TOP.resolve("include/seafoam-api.json"));
    manifest = JsonParser.parseString(text).getAsJsonObject();
  }

  @Test
  void cluster() {
    var own =
        "closeAtExit groupForSending groupWithState onEventWith onLeadership publisher"
            + " readyValid";
    assertCalls(Cluster.class, own, "cluster_calls", "setters");
  }

  @Test
  void group() {
    assertCalls(
        Group.class,
        "askSubject close events name postSubject postTo publishSubject publishTo requestEvent"
            + " requestSubjectEvent serve withHeaders",
        "group_calls");
  }

  @Test
  void job() {
    assertCalls(Job.class, "name onLeadership", "job_calls");
  }

  @Test
  void map() {
    assertCalls(SharedMap.class, "name watch", "map_calls");
  }

  @Test
  void keyring() {
    assertCalls(Keyring.class, "", "keyring_calls");
  }

  @Test
  void process() {
    assertCalls(Seafoam.class, "flushLog prepare shared start", "process_calls");
  }

  @Test
  void config() {
    assertCalls(Config.class, "listenPorts set withoutEnvironment", "config_keys");
  }

  @Test
  void theLibraryHasEveryStatistic() throws Exception {
    var names = rows("stats").map(row -> row.get("name").getAsString()).toList();
    assertEquals(names, List.copyOf(start("a").stats().asMap().keySet()));
  }

  /** The class must have the calls of the tables and its own, and a future for each that waits. */
  private void assertCalls(Class<?> type, String own, String... tables) {
    var methods =
        Arrays.stream(type.getMethods())
            .filter(it -> it.getDeclaringClass() != Object.class)
            .toList();
    var expected = new TreeSet<>(Arrays.asList(own.split(" ")));
    expected.remove("");
    rows(tables).map(ParityTest::javaName).forEach(expected::add);
    var names = methods.stream().map(method -> method.getName().replaceFirst("Async$", ""));
    assertEquals(expected, names.collect(Collectors.toCollection(TreeSet::new)));

    Set<String> futures =
        Stream.concat(methods.stream(), Arrays.stream(Seafoam.class.getMethods()))
            .filter(method -> method.getReturnType() == CompletableFuture.class)
            .map(Method::getName)
            .collect(Collectors.toSet());
    rows(tables)
        .filter(row -> row.has("waits") && row.get("waits").getAsBoolean())
        .forEach(row -> assertTrue(futures.contains(javaName(row) + "Async"), javaName(row)));
  }

  private Stream<JsonObject> rows(String... tables) {
    return Arrays.stream(tables)
        .flatMap(table -> manifest.getAsJsonArray(table).asList().stream())
        .map(JsonElement::getAsJsonObject);
  }

  private static String javaName(JsonObject row) {
    var letters = Pattern.compile("_(.)").matcher(row.get("name").getAsString());
    return letters.replaceAll(
        it -> Character.toString(Character.toUpperCase(it.group(1).charAt(0))));
  }
}
