package kvctl.cli.command.launch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import kvctl.cli.TestConsole;
import kvctl.cluster.local.Launch;
import kvctl.cluster.local.StoredTopology;
import kvctl.node.topology.Topology;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests how {@code cluster up --base-port} assigns and reserves ports. */
final class BasePortTest {
    @TempDir
    Path home;

    @Test
    void optionOverridesFileUntilFileChangesItsBasePort() throws IOException {
        Path file = Files.writeString(home.resolve("t.yaml"), "nodes: [a, b]\nbase_port: 7200\n");
        ClusterStartPlan plan = plan(file, 7300);
        assertThat(ports(plan)).containsExactly(7300, 7301);
        plan.persist(Launch.PLAIN);
        StoredTopology.writeSource(plan.dir(), file);
        StoredTopology.writeBasePort(plan.dir(), plan.topology());
        assertThat(ports(plan(file, null))).containsExactly(7300, 7301);
        assertThat(ports(plan(null, 7400))).containsExactly(7400, 7401);
        Files.writeString(file, "nodes: [a, b]\nbase_port: 7500\n");
        assertThat(ports(plan(file, null))).containsExactly(7500, 7501);
    }

    @Test
    void optionIsRefusedIfFileSetsPortOfNode() throws IOException {
        Path file = Files.writeString(home.resolve("t.yaml"), "nodes: {a: {}, b: {port: 7102}}\n");
        for (int basePort : List.of(7300, BasePort.AUTO)) {
            assertThatThrownBy(() -> plan(file, basePort)).hasMessageContaining("sets the ports of single nodes");
        }
    }

    @Test
    void reservationExcludesOthersBeforeNodesListen() throws IOException {
        try (PortReservation first = new PortReservation();
                PortReservation second = new PortReservation()) {
            int base = first.reserveRange(home, Topology.defaults("a", 3, 1, 1).nodes());
            assertThat(second.tryReserve(Topology.defaults("b", 1, 1, base + 2).nodes()))
                    .isFalse();
        }
    }

    @Test
    void hintForTakenPortRepeatsCommandWithFreePorts() throws IOException {
        TestConsole kv = new TestConsole();
        kv.env.put("KVCTL_HOME", home.toString());
        try (ServerSocket taken = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
            String port = Integer.toString(taken.getLocalPort());
            assertThat(kv.run("cluster", "up", "-d", "--name", "lab", "--nodes", "1", "--base-port", port))
                    .isEqualTo(8);
            assertThat(kv.err()).contains("kvctl cluster up --name lab --detach --nodes 1 --base-port auto");
        }
    }

    private ClusterStartPlan plan(@Nullable Path file, @Nullable Integer basePort) {
        return ClusterStartPlan.fromRequest(
                home, new ClusterStartPlan.ClusterUpOptions(file, "demo", null, null, basePort, null, null));
    }

    private static List<Integer> ports(ClusterStartPlan plan) {
        return plan.topology().nodes().stream().map(Topology.Node::port).toList();
    }
}
