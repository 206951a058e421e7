package seafoam;

import java.util.Optional;

/**
 * A line of the log.
 *
 * @param level the severity
 * @param text the message
 * @param cluster the name of the cluster, or an empty string for a line of the process
 * @param node the name of the local node, or an empty string until it has one
 * @param thrown what a handler of the program threw, if the line reports that
 */
public record LogLine(
    LogLevel level, String text, String cluster, String node, Optional<Throwable> thrown) {}
