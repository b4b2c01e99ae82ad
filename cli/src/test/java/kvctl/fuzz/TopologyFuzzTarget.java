package kvctl.fuzz;

import java.nio.charset.StandardCharsets;
import kvctl.node.topology.Topology;
import kvctl.node.topology.TopologyException;

/**
 * Fuzz target for the topology parser. Every input must either be rejected with at least one reported problem, or
 * survive a round trip through YAML unchanged.
 */
public final class TopologyFuzzTarget {
    private TopologyFuzzTarget() {}

    /**
     * Parses the input as a topology and checks the round trip and the memory allocation.
     *
     * @param input the contents of a topology file in UTF-8
     */
    public static void fuzzerTestOneInput(byte[] input) {
        String yaml = new String(input, StandardCharsets.UTF_8);
        // With the fuzzer's instrumentation, the YAML library allocates about 100 times more memory than usual.
        FuzzAssertions.assertAllocationBounded(64 << 20, input.length, () -> checkRoundTrip(yaml));
    }

    private static void checkRoundTrip(String yaml) {
        Topology topology;
        try {
            topology = Topology.parse("fuzz.yaml", yaml);
        } catch (TopologyException e) {
            if (e.problems().isEmpty() || e.getMessage().isBlank()) {
                throw new AssertionError("rejected without a reason", e);
            }
            return;
        }
        FuzzAssertions.assertRoundTrip(topology, Topology.parse("again.yaml", topology.toYaml()));
        FuzzAssertions.assertRoundTrip(topology.shards(), topology.shardMap().shardGroups().length);
        topology.warnings();
    }
}
