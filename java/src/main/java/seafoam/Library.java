package seafoam;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.SymbolLookup;
import java.lang.invoke.MethodHandle;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Arrays;
import java.util.Locale;
import java.util.zip.CRC32C;

/**
 * Finds and loads the native library.
 *
 * <p>The library is never unloaded and never calls Java, so its threads are safe when a class
 * loader is dropped or the virtual machine ends.
 */
@SuppressWarnings("restricted")
final class Library {
  private static final String FILE = System.mapLibraryName("seafoam");
  private static final SymbolLookup SYMBOLS = load();

  private Library() {}

  static MethodHandle function(String name, FunctionDescriptor descriptor) {
    var address = SYMBOLS.find(name).orElseThrow(() -> mismatch("the function " + name));
    return Linker.nativeLinker().downcallHandle(address, descriptor);
  }

  /** Returns the error for something that only the library or only the jar knows. */
  static LinkageError mismatch(String what) {
    return new UnsatisfiedLinkError(
        "seafoam's jar and its native library have different versions: only one has " + what);
  }

  private static SymbolLookup load() {
    var chosen = System.getProperty("seafoam.library", System.getenv("SEAFOAM_LIBRARY"));
    var isChosen = chosen != null && !chosen.isEmpty();
    try {
      return isChosen ? open(Path.of(chosen)) : openBundled();
    } catch (IOException | IllegalArgumentException failure) {
      var what = isChosen ? chosen : "the native library in seafoam's jar";
      var cure = ". Set the property seafoam.library or SEAFOAM_LIBRARY to the path of " + FILE;
      var error = new UnsatisfiedLinkError("cannot load " + what + ": " + failure + cure);
      error.initCause(failure);
      throw error;
    }
  }

  private static SymbolLookup open(Path path) {
    return SymbolLookup.libraryLookup(path.toAbsolutePath(), Arena.global());
  }

  /** Prefers the user's cache, where all class loaders of a process find the same file. */
  private static SymbolLookup openBundled() throws IOException {
    var content = bundled();
    try {
      return open(store(content, cacheFolder(content)));
    } catch (IOException | IllegalArgumentException readOnlyOrNoExec) {
      var folder = Files.createTempDirectory("seafoam-");
      try {
        return open(store(content, folder));
      } finally {
        // Windows refuses to delete a loaded library.
        folder.resolve(FILE).toFile().delete();
        folder.toFile().delete();
      }
    }
  }

  private static byte[] bundled() throws IOException {
    var platform = platform();
    try (var in = Library.class.getResourceAsStream("/seafoam/native/" + platform + "/" + FILE)) {
      if (in == null) {
        throw new IOException("the jar has none for " + platform);
      }
      return in.readAllBytes();
    }
  }

  /** Returns the name of this platform, as in tools/packaging/builder/platforms.py. */
  static String platform() throws IOException {
    var system = System.getProperty("os.name").toLowerCase(Locale.ROOT);
    var processor = System.getProperty("os.arch");
    var ending =
        switch (processor) {
          case "amd64", "x86_64" -> "-x64";
          case "aarch64" -> "-arm64";
          default -> "-" + processor;
        };
    if (system.startsWith("windows")) {
      return "windows" + ending;
    }
    if (system.startsWith("mac")) {
      return "macos" + ending;
    }
    var maps = Path.of("/proc/self/maps");
    var isMusl =
        Files.isReadable(maps)
            && Files.readString(maps, StandardCharsets.ISO_8859_1).contains("/ld-musl-");
    return system + ending + (isMusl ? "-musl" : "");
  }

  private static Path cacheFolder(byte[] content) throws IOException {
    var home = Path.of(System.getProperty("user.home"));
    if (!home.isAbsolute() || !Files.isDirectory(home)) {
      throw new IOException("the user has no home folder");
    }
    var checksum = new CRC32C();
    checksum.update(content);
    var name = Long.toHexString(checksum.getValue()) + "-" + content.length;
    return Files.createDirectories(home.resolve(".cache/seafoam").resolve(name));
  }

  private static Path store(byte[] content, Path folder) throws IOException {
    var path = folder.resolve(FILE);
    if (contains(path, content)) {
      return path;
    }
    var draft = Files.createTempFile(folder, FILE, null);
    try {
      Files.write(draft, content);
      Files.move(draft, path, StandardCopyOption.ATOMIC_MOVE);
    } catch (IOException failure) {
      // Another process can be faster, and Windows does not replace a loaded library.
      if (!contains(path, content)) {
        throw failure;
      }
    } finally {
      Files.deleteIfExists(draft);
    }
    return path;
  }

  private static boolean contains(Path path, byte[] content) throws IOException {
    return Files.isRegularFile(path) && Arrays.equals(Files.readAllBytes(path), content);
  }
}
