package seafoam;

import java.util.List;
import java.util.Optional;

/**
 * A map from text to bytes in the memory of the members, for caches, rate limits and one-time
 * tokens. Calls that wait are linearizable. Any thread can use the map, and it needs no closing.
 *
 * <p>A {@code ttl} of null stands for no expiry. A value that is a string is stored as UTF-8.
 */
public final class SharedMap extends MapCalls {
  /** {@code SEAFOAM_ANY_VERSION}. */
  static final long ANY_VERSION = -1;

  private final String name;
  private final Handle handle;

  SharedMap(Handle cluster, String name, MapOptions options) {
    this.name = name;
    var pointer =
        C.clusterMap(
            cluster,
            name,
            options.maxBytes,
            options.evict,
            options.copy,
            options.leaseMillis,
            options.timeoutMillis);
    handle = new Handle(pointer, "the cluster", C::mapFree);
  }

  @Override
  Handle handle() {
    return handle;
  }

  /** Returns the name of the map. */
  public String name() {
    return name;
  }

  /**
   * Returns the entry of a key from this process's copy.
   *
   * <p>The copy is usually some milliseconds behind the writes of other processes. While this
   * process cannot reach the others, the copy stays out of date.
   *
   * <p>The result is empty if the key has no entry.
   *
   * @throws SeafoamException {@code INVALID_CONFIG} for a key that is not accepted; {@code
   *     NOT_AVAILABLE} if this process keeps no copy of the map, or has not loaded its copy yet.
   */
  public Optional<MapEntry> peek(String key) {
    return MapResults.entry(C.mapPeek(handle, key));
  }

  /**
   * Returns the entries of this process's copy whose keys begin with a prefix.
   *
   * <p>The entries are sorted by key. A long result is not an atomic snapshot: it can include
   * writes that happen during the call.
   *
   * @throws SeafoamException the same as {@link SharedMap#peek}.
   */
  public List<MapEntry> entries(String prefix) {
    return MapResults.entries(C.mapEntries(handle, prefix));
  }

  /**
   * Reports the entries whose keys begin with a prefix, and then each change, in order.
   *
   * <p>The watch begins when the application first reads from it. While the application does not
   * read, the watch keeps at most 1024 events. If the watch falls too far behind, it starts over
   * and reports the existing entries again. Reading fails with {@code NOT_AVAILABLE} if this
   * process keeps no copy of the map.
   */
  public MapWatch watch(String prefix) {
    return new MapWatch(handle, Arguments.text("prefix", prefix));
  }
}
