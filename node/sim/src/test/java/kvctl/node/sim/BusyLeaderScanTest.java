package kvctl.node.sim;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import kvctl.client.KvClient;
import kvctl.node.kv.ShardState;
import kvctl.node.topology.Topology;
import kvctl.sim.Simulation;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests that a follower takes over the scans of one group while one busy node leads both groups. */
class BusyLeaderScanTest {
    private static final long TIMEOUT_MS = 20_000;

    private final SimKvCluster cluster =
            new SimKvCluster(new Simulation(1), Topology.parse("t", "nodes: 3\n"), false).startAllNodes();
    private final KvClient client = cluster.newClient().kv();
    private int keyCount;
    private int leaderId;

    @BeforeEach
    void storeKeys() {
        IntStream.range(0, 20).forEach(_ -> putAndScan());
        leaderId = cluster.leaderId(1);
        assertThat(cluster.leaderId(2)).isEqualTo(leaderId);
    }

    /** Writes a new key, and checks that the next scan returns it with all earlier ones. */
    private void putAndScan() {
        cluster.await(client.putAsync(("k" + keyCount++).getBytes(UTF_8), new byte[1]), TIMEOUT_MS);
        assertThat(cluster.await(client.scan("k").rest(), TIMEOUT_MS)).hasSize(keyCount);
    }

    private void setLeaderBusy(boolean isBusy) {
        cluster.server(leaderId).core().load().recordIteration(60_000, isBusy ? 50_000 : 0, 0);
        cluster.runFor(3_000);
        putAndScan();
    }

    private long countReads(int nodeId) {
        return Stream.of(1, 2)
                .map(cluster.server(nodeId).core()::stateMachine)
                .flatMap(machine -> machine.shardStates().stream())
                .mapToLong(ShardState::reads)
                .sum();
    }

    private List<Integer> findNodesThatServeScans() {
        List<Long> before = cluster.nodeIds().stream().map(this::countReads).toList();
        IntStream.range(0, 10).forEach(_ -> putAndScan());
        return cluster.nodeIds().stream()
                .filter(nodeId -> countReads(nodeId) > before.get(nodeId - 1))
                .toList();
    }

    @Test
    void oneFollowerHelpsOnlyWhileTheLeaderIsBusy() {
        assertThat(findNodesThatServeScans()).containsExactly(leaderId);

        setLeaderBusy(true);
        assertThat(findNodesThatServeScans()).hasSize(2).contains(leaderId);
        assertThat(List.of(cluster.leaderId(1), cluster.leaderId(2))).containsOnly(leaderId);

        setLeaderBusy(false);
        assertThat(findNodesThatServeScans()).containsExactly(leaderId);
    }

    @Test
    void followerThatLosesItsLeaderServesNoOutdatedPage() {
        setLeaderBusy(true);
        int helperId = findNodesThatServeScans().stream()
                .filter(nodeId -> nodeId != leaderId)
                .findFirst()
                .orElseThrow();

        cluster.network().cutLink(leaderId, helperId);

        assertThat(findNodesThatServeScans()).doesNotContain(helperId);
    }
}
