package seafoam;

import java.io.Serial;
import java.io.Serializable;
import java.util.AbstractMap;
import java.util.Collections;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/** An immutable map, sorted by key. Unlike an unmodifiable view, it needs no defensive copy. */
final class SortedCopy<K, V> extends AbstractMap<K, V> implements Serializable {
  @Serial private static final long serialVersionUID = 1;

  private final TreeMap<K, V> entries;

  /** The tags of a node carry its identity, because a further component would break patterns. */
  private final String tlsIdentity;

  private SortedCopy(Map<K, V> entries, String tlsIdentity) {
    this.entries = new TreeMap<>(entries);
    this.tlsIdentity = tlsIdentity;
  }

  static Map<String, String> ofTags(Map<String, String> tags, String tlsIdentity) {
    return new SortedCopy<>(tags, tlsIdentity);
  }

  static Optional<String> tlsIdentityOf(Map<String, String> tags) {
    return Optional.ofNullable(tags instanceof SortedCopy<?, ?> copy ? copy.tlsIdentity : null);
  }

  static <K, V> Map<K, V> of(Map<K, V> entries) {
    if (entries instanceof SortedCopy) {
      return entries;
    }
    // Most messages have no headers.
    return entries.isEmpty() ? Collections.emptyMap() : new SortedCopy<>(entries, null);
  }

  @Override
  public Set<Entry<K, V>> entrySet() {
    return Collections.unmodifiableMap(entries).entrySet();
  }

  @Override
  public V get(Object key) {
    return entries.get(key);
  }

  @Override
  public boolean containsKey(Object key) {
    return entries.containsKey(key);
  }
}
