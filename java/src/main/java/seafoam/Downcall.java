package seafoam;

import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SymbolLookup;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.util.Arrays;

/**
 * Calls the functions of the C library. Loads the library.
 *
 * <p>All functions share one method handle, which takes nine 64-bit words and returns one. Linking
 * a handle for each signature would cost milliseconds at its first call, and would fail while the
 * heap is full, when the end of a hold must still be reported.
 *
 * <p>The 64-bit calling conventions allow that: an integer or pointer takes a whole register or
 * stack slot, and a function ignores further arguments. Apple's arm64 packs the arguments on the
 * stack, but has only the ninth there. The generator rejects a function that does not fit, extends
 * narrow arguments, and truncates narrow results.
 */
final class Downcall {
  private static final int WORDS = 9;

  /** The JDK specializes a method handle at its 128th call at the latest, which allocates. */
  private static final int WARM_UP_CALLS = 130;

  private static final SymbolLookup LIBRARY = Library.load();
  private static final MethodHandle HANDLE = link();

  static {
    var version = find("version");
    for (var count = 0; count < WARM_UP_CALLS; count++) {
      call(version, 0, 0, 0, 0, 0, 0, 0, 0, 0);
    }
  }

  private Downcall() {}

  @SuppressWarnings("restricted")
  private static MethodHandle link() {
    if (ValueLayout.ADDRESS.byteSize() != Long.BYTES) {
      throw new UnsatisfiedLinkError("cannot call the native library: it needs a 64-bit Java");
    }
    var words = new MemoryLayout[WORDS];
    Arrays.fill(words, ValueLayout.JAVA_LONG);
    var signature = FunctionDescriptor.of(ValueLayout.JAVA_LONG, words);
    return Linker.nativeLinker().downcallHandle(signature);
  }

  /** Returns the address of a function. The name lacks the prefix that all functions have. */
  static MemorySegment find(String name) {
    var symbol = Library.NAME.concat("_").concat(name);
    var function = LIBRARY.find(symbol);
    if (function.isEmpty()) {
      throw Library.mismatch("the function " + symbol);
    }
    return function.get();
  }

  /** Calls a function, without allocating. Pass 0 for the arguments that it does not have. */
  static long call(
      MemorySegment function,
      long a,
      long b,
      long c,
      long d,
      long e,
      long f,
      long g,
      long h,
      long i) {
    try {
      return (long) HANDLE.invokeExact(function, a, b, c, d, e, f, g, h, i);
    } catch (RuntimeException | Error thrown) {
      throw thrown;
    } catch (Throwable checked) {
      throw new AssertionError("a downcall throws no checked exception", checked);
    }
  }
}
