package kvctl.fuzz;

import kvctl.node.http.HttpFuzzHarness;

/**
 * Fuzz target for the HTTP request parser. Every input must either be rejected or be parsed to the same result
 * regardless of how it is split into chunks.
 */
public final class HttpFuzzTarget {
    private HttpFuzzTarget() {}

    /**
     * Parses the input as HTTP requests and checks that memory allocation stays bounded.
     *
     * @param input the bytes received on a connection
     */
    public static void fuzzerTestOneInput(byte[] input) {
        FuzzAssertions.assertAllocationBounded(
                1 << 20, input.length, () -> HttpFuzzHarness.parseAndCheckRoundTrip(input));
    }
}
