package kvctl.fuzz;

import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;
import java.util.Arrays;
import java.util.HexFormat;

/**
 * Assertions shared by the fuzz targets: memory allocation is bounded by the size of the input, and parsed input
 * survives a round trip.
 */
final class FuzzAssertions {
    /**
     * The allocation allowed per input byte. A parser may create objects for the data that it has received, but must
     * not allocate memory for a length that the input only declares.
     */
    private static final long MAX_ALLOCATION_PER_INPUT_BYTE = 2048;

    private static final ThreadMXBean THREADS = (ThreadMXBean) ManagementFactory.getThreadMXBean();

    private FuzzAssertions() {}

    /**
     * Runs the parser and fails if it allocates too much memory for the size of the input. If the first run exceeds the
     * limit, a second run decides, because the first may have loaded classes.
     *
     * @param baselineBytes the number of bytes that may be allocated even for an empty input
     */
    static void assertAllocationBounded(long baselineBytes, int inputBytes, Runnable parser) {
        long limit = baselineBytes + MAX_ALLOCATION_PER_INPUT_BYTE * inputBytes;
        if (measureAllocatedBytes(parser) > limit) {
            long secondRunBytes = measureAllocatedBytes(parser);
            if (secondRunBytes > limit) {
                throw new AssertionError(secondRunBytes + " bytes were allocated for an input of " + inputBytes);
            }
        }
    }

    private static long measureAllocatedBytes(Runnable parser) {
        long before = THREADS.getCurrentThreadAllocatedBytes();
        parser.run();
        return THREADS.getCurrentThreadAllocatedBytes() - before;
    }

    static void assertRoundTrip(byte[] expected, byte[] actual) {
        if (!Arrays.equals(expected, actual)) {
            HexFormat hex = HexFormat.of();
            throw new AssertionError(hex.formatHex(expected) + " was re-encoded as " + hex.formatHex(actual));
        }
    }

    static void assertRoundTrip(Object expected, Object actual) {
        if (!expected.equals(actual)) {
            throw new AssertionError(expected + " changed in a round trip to " + actual);
        }
    }
}
