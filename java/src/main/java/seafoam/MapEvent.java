package seafoam;

import java.util.Optional;

/** An event of a {@link MapWatch}. The kinds {@code SET} and {@code REMOVED} have an entry. */
public record MapEvent(MapEventKind kind, Optional<MapEntry> entry) {}
