package kvctl.node.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.IntStream;
import kvctl.client.KvClient;
import kvctl.node.topology.Topology;
import kvctl.protocol.Hello;
import kvctl.protocol.MigrationPhase;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.sim.Simulation;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests what a cluster can do while a node is down, and the other nodes have restarted without meeting it. */
@Tag("ci")
class ClusterVersionScenarioTest {
    private static final long TIMEOUT_MS = 20_000;
    private static final int UNKNOWN_VERSION = 0;
    private static final int NEXT_VERSION = Hello.VERSION + 1;
    private static final byte[] KEY = {1};

    private SimKvCluster cluster;
    private KvClient client;

    /** Creates a cluster, and upgrades it to the next protocol version. Its node n4 has no replica of the controller. */
    private void createCluster() {
        String yaml = "nodes: 4\nshards: 1\ncontroller: [n1, n2, n3]\ngroups: {g1: [n2, n3, n4]}\n";
        cluster = new SimKvCluster(new Simulation(1), Topology.parse("sim", yaml), false);
        client = cluster.startAllNodes()
                .withClientTimeout(TIMEOUT_MS)
                .newClient()
                .kv();
        cluster.await(client.putAsync(KEY, KEY), TIMEOUT_MS);
        cluster.nodeIds().forEach(id -> setVersion(id, NEXT_VERSION));
    }

    private void setVersion(int nodeId, int version) {
        cluster.servers().forEach(server -> server.setPeerVersion(nodeId, version));
    }

    private void restartAllButN3() {
        cluster.nodeIds().forEach(cluster::crashNode);
        setVersion(3, UNKNOWN_VERSION);
        List.of(1, 2, 4).forEach(cluster::startNode);
        cluster.await(client.getAsync(KEY), TIMEOUT_MS);
    }

    /** Returns the answer of the leader's gate to a write that needs the next version. */
    private Response.@Nullable Refused checkGate() {
        return cluster.server(cluster.leaderId(1)).core().checkVersion(NEXT_VERSION);
    }

    private void openGate() {
        assertThat(checkGate().code()).isEqualTo(Response.Code.BUSY);
        cluster.await("the open gate", () -> checkGate() == null, TIMEOUT_MS);
        assertThat(dataVersions()).containsOnly(NEXT_VERSION);
    }

    private long lastLogIndex() {
        return cluster.server(cluster.leaderId(1)).core().raftStatus(1).lastLogIndex();
    }

    private List<Integer> dataVersions() {
        cluster.runFor(3_000);
        return cluster.servers().stream()
                .map(server -> server.core().dataVersion())
                .toList();
    }

    @Test
    void putsAreBatchedWhileANodeIsDown() {
        createCluster();
        restartAllButN3();
        long before = lastLogIndex();

        IntStream.range(0, 300)
                .mapToObj(i -> client.putAsync(SimWorkload.toLatin1Bytes("key" + i), KEY))
                .toList()
                .forEach(put -> cluster.await(put, TIMEOUT_MS));

        assertThat(lastLogIndex() - before).isLessThan(150);
    }

    @Test
    void migrationsPauseAtAPhaseWhileANodeIsDown() {
        createCluster();
        restartAllButN3();

        Request.SetMigrationSettings pause = new Request.SetMigrationSettings(false, -1, MigrationPhase.COPY, -1);
        cluster.await(client.admin().updateMigrationSettingsAsync(pause), TIMEOUT_MS);

        assertThat(cluster.shardMap().migrationSettings().pauseAt()).isEqualTo(MigrationPhase.COPY);
    }

    @Test
    void gateOfANewClusterIsOpenFromTheStart() {
        createCluster();
        assertThat(dataVersions()).containsOnly(Hello.VERSION);
        restartAllButN3();

        assertThat(cluster.server(cluster.leaderId(1)).core().checkVersion(Hello.VERSION))
                .isNull();
    }

    @Test
    void gateOfAnUpgradedClusterOpensOnFirstUseAndStaysOpen() {
        createCluster();
        assertThat(dataVersions()).as("a rollback is possible").containsOnly(Hello.VERSION);

        openGate();
        restartAllButN3();

        assertThat(checkGate()).isNull();
    }

    @Test
    void gateOfAnUpgradedClusterStaysClosedWhileANodeMayBeOlder() {
        createCluster();
        restartAllButN3();
        assertThat(checkGate().message()).contains("n3 is unreachable");

        setVersion(3, Hello.VERSION);
        cluster.startNode(3);
        assertThat(checkGate().message()).contains("n3 runs an older release");
        assertThat(dataVersions()).containsOnly(Hello.VERSION);
    }

    @Test
    void nodeWithANewDiskLearnsThatTheGateIsOpen() {
        createCluster();
        openGate();
        cluster.server(4).crashAndWipeDisk();
        cluster.startNode(4);

        cluster.await("the version", () -> cluster.server(4).core().dataVersion() == NEXT_VERSION, TIMEOUT_MS);
    }
}
