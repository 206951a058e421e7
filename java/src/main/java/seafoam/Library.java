package seafoam;

import java.io.File;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.SymbolLookup;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.StringJoiner;

/** Finds and loads the native library. It stays loaded until the process exits. */
final class Library {
  /** Computed, because shading also rewrites the strings that begin with a package's name. */
  static final String NAME = "SEAFOAM".toLowerCase(Locale.ROOT);

  static final String FILE = System.mapLibraryName(NAME);

  private Library() {}

  static SymbolLookup load() {
    var chosen = setting("seafoam.library", "SEAFOAM_LIBRARY");
    try {
      return chosen.isPresent() ? open(Path.of(chosen.get())) : openBundled(Bundle.find());
    } catch (IOException | IllegalArgumentException | UnsatisfiedLinkError failure) {
      var what = chosen.orElse("the native library in seafoam's jar");
      var cure = ". Set the property seafoam.library or SEAFOAM_LIBRARY to the path of " + FILE;
      var error = new UnsatisfiedLinkError("cannot load " + what + ": " + failure + cure);
      error.initCause(failure);
      throw error;
    }
  }

  /** Returns the error for something that only the library or only the jar knows. */
  static LinkageError mismatch(String what) {
    return new UnsatisfiedLinkError(
        "seafoam's jar and its native library have different versions: only one has " + what);
  }

  private static Optional<String> setting(String property, String variable) {
    return Optional.ofNullable(System.getProperty(property, System.getenv(variable)))
        .filter(it -> !it.isEmpty());
  }

  @SuppressWarnings("restricted")
  private static SymbolLookup open(Path path) {
    try {
      // Never unloaded, because the engine's threads outlive a class loader.
      return SymbolLookup.libraryLookup(path, Arena.global());
    } catch (IllegalArgumentException withoutReason) {
      System.load(path.toAbsolutePath().toString()); // fails too, but with the system's reason
      throw withoutReason;
    }
  }

  /** Prefers a cache, where all class loaders of a process find the same file. */
  private static SymbolLookup openBundled(Bundle bundle) throws IOException {
    var failures = new StringJoiner("; ");
    for (var cache : caches()) {
      try {
        return open(bundle.unpack(cache.resolve(bundle.fingerprint())));
      } catch (IOException | UnsatisfiedLinkError failure) {
        failures.add(explain(cache, failure));
      }
    }
    try {
      return openTemporary(bundle);
    } catch (IOException | UnsatisfiedLinkError failure) {
      failures.add(explain(temporaryDirectory(), failure));
    }
    for (var directory : System.getProperty("java.library.path", "").split(File.pathSeparator)) {
      if (!directory.isEmpty() && bundle.isAt(Path.of(directory, FILE))) {
        return open(Path.of(directory, FILE));
      }
    }
    throw new IOException(
        failures
            + ". Name a writable directory without noexec in the property seafoam.cache, or extract"
            + " "
            + bundle.resource()
            + " from the jar into a directory of java.library.path");
  }

  private static Path temporaryDirectory() {
    return Path.of(System.getProperty("java.io.tmpdir"));
  }

  private static List<Path> caches() {
    var caches = new ArrayList<Path>();
    var chosen = System.getProperty("seafoam.cache", "");
    if (!chosen.isEmpty()) {
      caches.add(Path.of(chosen));
    }
    // The XDG specification says to ignore a relative path.
    var ofUser = Path.of(Objects.requireNonNullElse(System.getenv("XDG_CACHE_HOME"), ""));
    var home = Path.of(System.getProperty("user.home"));
    if (ofUser.isAbsolute()) {
      caches.add(ofUser.resolve("seafoam"));
    } else if (home.isAbsolute() && Files.isDirectory(home)) {
      caches.add(home.resolve(".cache/seafoam"));
    }
    return caches;
  }

  private static SymbolLookup openTemporary(Bundle bundle) throws IOException {
    var directory = Files.createTempDirectory(temporaryDirectory(), "seafoam-");
    try {
      return open(bundle.unpack(directory));
    } finally {
      // Windows does not delete a loaded library.
      directory.resolve(FILE).toFile().delete();
      directory.toFile().delete();
    }
  }

  private static String explain(Path directory, Throwable failure) {
    return failure instanceof IOException
        ? "cannot write to " + directory + " (" + failure + ")"
        : "cannot load it from %s, which may be mounted with noexec (%s)"
            .formatted(directory, failure.getMessage());
  }
}
