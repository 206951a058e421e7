package seafoam;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;

/** The stories that every language plays: testing/scenarios/README.md. */
class ScenarioTest extends Support {
  @TempDir static Path disks;

  private final Story.Book book;

  ScenarioTest() throws IOException {
    book = Story.read();
    assertEquals(2, book.format());
  }

  @TestFactory
  Stream<DynamicTest> storiesPass() {
    return each(book.scenarios(), story -> dynamicTest(story.name(), () -> play(story)));
  }

  @TestFactory
  Stream<DynamicTest> controlsFail() {
    return each(
        book.controls(),
        it -> dynamicTest(it.name(), () -> assertThrows(AssertionError.class, () -> play(it))));
  }

  @TestFactory
  Stream<DynamicTest> linesAreNormalised() {
    return each(
        book.normalisation(),
        it ->
            dynamicTest(
                it.what(), () -> assertEquals(it.gives(), Transcript.normalised(it.lines()))));
  }

  private static <T> Stream<DynamicTest> each(List<T> cases, Function<T, DynamicTest> test) {
    assertFalse(cases.isEmpty());
    return cases.stream().map(test);
  }

  private void play(Story story) throws Exception {
    new Play(story, Duration.ofMillis(book.deadlineMillis()), disks.resolve(story.name())).run();
  }
}
