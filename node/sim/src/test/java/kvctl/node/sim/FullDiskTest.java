package kvctl.node.sim;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.stream.IntStream;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Result;
import kvctl.node.topology.NodeFiles;
import kvctl.node.topology.Topology;
import kvctl.protocol.Change;
import kvctl.protocol.Txn;
import kvctl.sim.Simulation;
import org.junit.jupiter.api.Test;

/** Tests that full disks cause no data loss, crash no node and need no restart to recover from (HAZARDS D12). */
class FullDiskTest {
    private static final long SHORT_TIMEOUT_MS = 3_000;
    private static final long LOW_SPACE_BYTES = NodeFiles.DISK_LOW_WATERMARK_BYTES - 1;
    private static final byte[] KEY = "a".getBytes(UTF_8);

    private final SimKvCluster cluster = new SimKvCluster(
                    new Simulation(12),
                    ClusterRunParameters.topology(
                            1,
                            6,
                            5_000,
                            16 << 20,
                            List.of(
                                    new Topology.Group(1, "g1", List.of(1, 2, 3)),
                                    new Topology.Group(2, "g2", List.of(4, 5, 6)))),
                    false)
            .startAllNodes();
    private final KvClient client = cluster.newClient().kv();

    private void setFreeDiskSpace(long bytes, int... nodeIds) {
        IntStream.of(nodeIds).forEach(id -> cluster.server(id).disk().setFreeBytes(bytes));
        // Nodes check their free disk space once per event-loop iteration and then report it to their peers.
        cluster.runFor(100);
    }

    private void put(String value) {
        cluster.await(client.putAsync(KEY, value.getBytes(UTF_8)), SHORT_TIMEOUT_MS);
    }

    private String get() {
        return new String(cluster.await(client.getAsync(KEY), SHORT_TIMEOUT_MS).value(), UTF_8);
    }

    private void assertRejectedAsDiskFull(CompletableFuture<Result> write) {
        cluster.runUntil(write::isDone, 60_000);
        assertThat(write).isCompletedExceptionally();
        KvException failure =
                (KvException) write.handle((done, e) -> e instanceof CompletionException ? e.getCause() : e)
                        .join();
        assertThat(failure.code()).isEqualTo(KvException.Code.BUSY);
        assertThat(failure.outcome()).isEqualTo(KvException.Outcome.NOT_APPLIED);
        assertThat(failure.getMessage()).contains("is nearly full");
    }

    @Test
    void D12_leaderWithFullDiskTransfersLeadershipAndWritesContinue() {
        put("0");
        int leader = cluster.leaderId(1);
        setFreeDiskSpace(0, leader);
        put("1");
        assertThat(cluster.leaderId(1)).isNotEqualTo(leader);
        setFreeDiskSpace(Long.MAX_VALUE, leader);
        cluster.await(
                "caught up",
                () -> cluster.server(leader).core().raftStatus(1).lastApplied()
                        == cluster.server(cluster.leaderId(1))
                                .core()
                                .raftStatus(1)
                                .lastApplied(),
                SHORT_TIMEOUT_MS);
        assertThat(get()).isEqualTo("1");
        cluster.awaitQuiescenceAndVerify(60_000);
    }

    @Test
    void D12_majorityWithFullDisksIsReadOnlyAndRecoversWithoutRestart() {
        put("0");
        for (long freeBytes : new long[] {LOW_SPACE_BYTES, 0}) {
            for (int[] full : new int[][] {{1, 2}, {2, 3}, {1, 2, 3}}) {
                setFreeDiskSpace(freeBytes, full);
                assertRejectedAsDiskFull(client.appendAsync(KEY, new byte[] {'x'}));
                assertThat(get()).isEqualTo("0");
                setFreeDiskSpace(Long.MAX_VALUE, 1, 2, 3);
                put("1");
                put("0");
            }
        }
        cluster.awaitQuiescenceAndVerify(60_000);
    }

    @Test
    void D12_nodeWithoutAnyFreeSpacePostponesFlushesAndTheDeletionOfItsReplica() {
        put("0");
        cluster.runFor(40_000);
        cluster.server(3).disk().exhaustSpace();
        put("1");
        cluster.runFor(5_000);
        Change replacement = new Change.Place(List.of(new Change.Placed("g1", List.of(1, 2, 4))));
        SimAdmin.reconfigure(cluster, replacement, 60_000);
        cluster.runFor(30_000);
        assertThat(get()).isEqualTo("1");
        assertThat(cluster.server(3).storage().groupIds()).contains(1);

        setFreeDiskSpace(Long.MAX_VALUE, 3);
        cluster.await("deleted", () -> !cluster.server(3).storage().groupIds().contains(1), 60_000);
        cluster.awaitQuiescenceAndVerify(60_000);
    }

    @Test
    void D12_deletesAreAcceptedWhileDiskSpaceIsLow() {
        put("0");
        setFreeDiskSpace(LOW_SPACE_BYTES, 1, 2, 3);
        cluster.await(client.deleteAsync(KEY), SHORT_TIMEOUT_MS);
        setFreeDiskSpace(0, 1, 2, 3);
        assertRejectedAsDiskFull(client.deleteAsync(KEY));
        setFreeDiskSpace(Long.MAX_VALUE, 1, 2, 3);
        put("1");
        cluster.awaitQuiescenceAndVerify(60_000);
    }

    @Test
    void D12_expiredKeyIsNotReturnedWhenFullDisksPreventItsDeletion() {
        cluster.await(client.txnAsync(Txn.of(Txn.Write.put(KEY, KEY, 2_000)), null), SHORT_TIMEOUT_MS);
        setFreeDiskSpace(0, 1, 2, 3);
        assertThat(get()).isEqualTo("a");
        cluster.runFor(2_000);
        assertRejectedAsDiskFull(client.getAsync(KEY));
        setFreeDiskSpace(Long.MAX_VALUE, 1, 2, 3);
        assertThat(cluster.await(client.getAsync(KEY), SHORT_TIMEOUT_MS).done()).isFalse();
    }

    @Test
    void D12_leaderElectedWhileDisksAreFullServesReads() {
        put("0");
        cluster.runFor(500);
        setFreeDiskSpace(0, 1, 2, 3);
        int leader = cluster.leaderId(1);
        cluster.crashNode(leader);
        cluster.await(
                "new leader", () -> cluster.leaderId(1) != 0 && cluster.leaderId(1) != leader, 2 * SHORT_TIMEOUT_MS);
        assertThat(get()).isEqualTo("0");
        assertRejectedAsDiskFull(client.appendAsync(KEY, new byte[] {'x'}));
        setFreeDiskSpace(Long.MAX_VALUE, 1, 2, 3);
        cluster.startNode(leader);
        put("1");
        cluster.awaitQuiescenceAndVerify(60_000);
    }

    @Test
    void D12_migrationWaitsUntilTargetHasFreeDiskSpace() {
        put("0");
        setFreeDiskSpace(LOW_SPACE_BYTES, 5, 6);
        SimAdmin.reconfigure(cluster, new Change.Move(0, "g2"), SHORT_TIMEOUT_MS);
        cluster.runFor(5_000);
        assertThat(cluster.shardMap().moves()).isEqualTo(1);
        put("1");
        setFreeDiskSpace(Long.MAX_VALUE, 5, 6);
        SimAdmin.awaitMigrations(cluster, SHORT_TIMEOUT_MS);
        assertThat(get()).isEqualTo("1");
        cluster.awaitQuiescenceAndVerify(60_000);
    }
}
