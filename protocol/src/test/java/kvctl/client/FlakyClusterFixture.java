package kvctl.client;

import java.util.List;
import java.util.SplittableRandom;

/**
 * A fixture for tests in other packages: three fake nodes in virtual time, with randomly dropped connections and lost
 * responses.
 */
public final class FlakyClusterFixture {
    private final FakeCluster cluster = new FakeCluster(2, 1, 2, 3);
    private final VirtualTransport net;
    private final SplittableRandom random;

    /**
     * Creates a cluster whose faults are determined by the seed.
     *
     * @param deduplicationDisabled whether the nodes apply a retried write again instead of recognizing it as a
     *     duplicate
     */
    public FlakyClusterFixture(long seed, boolean deduplicationDisabled) {
        net = new VirtualTransport(cluster, seed);
        random = new SplittableRandom(seed ^ 0x7095);
        cluster.deduplicationDisabled = deduplicationDisabled;
    }

    public KvClient newClient() {
        return KvClient.builder().endpoints(List.of("127.0.0.1:1001")).build(net);
    }

    public long nowNs() {
        return net.nowMs * 1_000_000;
    }

    public void runFor(long ms) {
        net.runUntil(() -> false, ms);
    }

    public void injectRandomFault() {
        switch (random.nextInt(20)) {
            case 0, 1 -> cluster.leaderId = 1 + random.nextInt(3);
            case 2, 3 -> net.dropConnections(net.nodeState(cluster.leaderId));
            case 4 -> cluster.dropResponses = true;
            case 5, 6, 7 -> cluster.dropResponses = false;
            default -> {}
        }
    }
}
