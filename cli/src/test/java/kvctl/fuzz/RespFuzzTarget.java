package kvctl.fuzz;

import kvctl.node.resp.RespFuzzHarness;

/**
 * Fuzz target for the RESP (Redis protocol) command parser. Every input must either be rejected or be parsed to the
 * same result regardless of how it is split into chunks.
 */
public final class RespFuzzTarget {
    private RespFuzzTarget() {}

    /**
     * Parses the input as RESP commands and checks that memory allocation stays bounded.
     *
     * @param input the bytes received on a connection
     */
    public static void fuzzerTestOneInput(byte[] input) {
        FuzzAssertions.assertAllocationBounded(1 << 20, input.length, () -> RespFuzzHarness.checkRoundTrip(input));
    }
}
