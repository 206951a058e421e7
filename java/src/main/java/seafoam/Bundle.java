package seafoam;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.JarURLConnection;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Locale;
import java.util.Optional;
import java.util.zip.CRC32;
import java.util.zip.CheckedInputStream;

/** The native library inside the jar. It is streamed, so it takes no space on the heap. */
record Bundle(String resource, String fingerprint) {
  /** The path of this package in the jar, which shading can change. */
  static final String DIRECTORY = Bundle.class.getPackageName().replace('.', '/');

  /** Finds the library for this platform. */
  static Bundle find() throws IOException {
    var platform = platform();
    var resource = DIRECTORY + "/native/" + platform + "/" + Library.FILE;
    var listed = listedFingerprint(resource);
    if (listed.isPresent()) {
      return new Bundle(resource, listed.get());
    }
    var in = Bundle.class.getResourceAsStream("/" + resource);
    if (in == null) {
      throw new IOException("the jar has none for " + platform);
    }
    return new Bundle(resource, fingerprint(in));
  }

  /** Takes the fingerprint from the jar's index, because inflating the library delays the start. */
  private static Optional<String> listedFingerprint(String resource) throws IOException {
    var url = Bundle.class.getResource("/" + resource);
    if (url == null || !(url.openConnection() instanceof JarURLConnection jar)) {
      return Optional.empty();
    }
    jar.setUseCaches(false); // a cached jar would stay open, and be outdated after a redeployment
    try (var _ = jar.getInputStream()) { // closing the stream closes the jar
      var entry = jar.getJarEntry();
      return entry == null || entry.getCrc() < 0 || entry.getSize() < 0
          ? Optional.empty()
          : Optional.of(fingerprint(entry.getCrc(), entry.getSize()));
    }
  }

  /** Returns the name of this platform, as in tools/packaging/builder/platforms.py. */
  private static String platform() throws IOException {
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

  /** Returns the checksum and length of a stream, and closes it. They reveal accidental damage. */
  private static String fingerprint(InputStream content) throws IOException {
    try (var in = new CheckedInputStream(content, new CRC32())) {
      var length = in.transferTo(OutputStream.nullOutputStream());
      return fingerprint(in.getChecksum().getValue(), length);
    }
  }

  private static String fingerprint(long checksum, long length) {
    return Long.toHexString(checksum) + "-" + length;
  }

  /** Writes the library into a directory, unless it is there, and returns its path. */
  Path unpack(Path directory) throws IOException {
    var path = directory.resolve(Library.FILE);
    if (isAt(path)) {
      return path;
    }
    var draft = Files.createTempFile(Files.createDirectories(directory), Library.FILE, null);
    try {
      try (var in = Bundle.class.getResourceAsStream("/" + resource);
          var out = Files.newOutputStream(draft)) {
        in.transferTo(out);
      }
      Files.move(draft, path, StandardCopyOption.ATOMIC_MOVE);
    } catch (IOException failure) {
      // Another process can be faster, and Windows does not replace a loaded library.
      if (!isAt(path)) {
        throw failure;
      }
    } finally {
      Files.deleteIfExists(draft);
    }
    return path;
  }

  /** Returns whether a file is a copy of the library. */
  boolean isAt(Path path) throws IOException {
    return Files.isRegularFile(path) && fingerprint.equals(fingerprint(Files.newInputStream(path)));
  }
}
