package seafoam;

/**
 * A function of the program. If it throws, seafoam logs the exception and calls it again for the
 * next value.
 *
 * @param <T> what the function receives
 */
@FunctionalInterface
public interface Handler<T> {
  /** Handles one value. */
  void handle(T value) throws Exception;
}
