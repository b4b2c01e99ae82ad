package kvctl.fuzz;

import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;
import java.util.Arrays;
import java.util.HexFormat;

/**
 * Assertions shared by the fuzz targets: memory allocation is bounded by the size of the input, and parsed input
 * survives a round trip.
 */
final class Bound {
    /**
     * The allocation allowed per input byte. A parser may create objects for the data that it has received, but must
     * not allocate memory for a length that the input only declares.
     */
    private static final long BYTES_PER_BYTE = 2048;

    private static final ThreadMXBean THREADS = (ThreadMXBean) ManagementFactory.getThreadMXBean();

    private Bound() {}

    /**
     * Runs the parser and fails if it allocates too much memory for the size of the input. If the first run exceeds the
     * limit, a second run decides, because the first may have loaded classes.
     *
     * @param baselineBytes the number of bytes that may be allocated even for an empty input
     */
    static void check(long anyBytes, int inputBytes, Runnable reading) {
        long most = anyBytes + BYTES_PER_BYTE * inputBytes;
        if (allocated(reading) > most) {
            long again = allocated(reading);
            if (again > most) {
                throw new AssertionError(again + " bytes were allocated for an input of " + inputBytes);
            }
        }
    }

    private static long allocated(Runnable reading) {
        long before = THREADS.getCurrentThreadAllocatedBytes();
        reading.run();
        return THREADS.getCurrentThreadAllocatedBytes() - before;
    }

    static void same(byte[] expected, byte[] actual) {
        if (!Arrays.equals(expected, actual)) {
            HexFormat hex = HexFormat.of();
            throw new AssertionError(hex.formatHex(expected) + " was written back as " + hex.formatHex(actual));
        }
    }

    static void same(Object expected, Object actual) {
        if (!expected.equals(actual)) {
            throw new AssertionError(expected + " came back as " + actual);
        }
    }
}
