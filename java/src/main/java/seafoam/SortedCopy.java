package seafoam;

import java.io.Serial;
import java.io.Serializable;
import java.util.AbstractMap;
import java.util.Collections;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/** An immutable map, sorted by key. Unlike an unmodifiable view, it needs no defensive copy. */
final class SortedCopy<K, V> extends AbstractMap<K, V> implements Serializable {
  @Serial private static final long serialVersionUID = 1;

  private final TreeMap<K, V> entries;

  private SortedCopy(Map<K, V> entries) {
    this.entries = new TreeMap<>(entries);
  }

  static <K, V> Map<K, V> of(Map<K, V> entries) {
    if (entries.isEmpty()) {
      return Collections.emptyMap(); // most messages have no headers
    }
    return entries instanceof SortedCopy ? entries : new SortedCopy<>(entries);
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
