package seafoam;

import java.util.List;
import java.util.Optional;

/**
 * What a node knows about a map that it has opened.
 *
 * @param name the name of the map
 * @param entries the number of entries
 * @param bytes what the entries count against the capacity
 * @param maxBytes the capacity that the primary enforces
 * @param copies the members that have every acknowledged write: the primary, and then its backups
 * @param hasCopy whether this node has a complete copy, listed or not
 * @param resets how often this node has seen the map start empty because all copies were lost
 * @param problem why calls do not complete, if they do not
 */
public record MapInfo(
    String name,
    long entries,
    long bytes,
    long maxBytes,
    List<String> copies,
    boolean hasCopy,
    long resets,
    Optional<String> problem) {}
