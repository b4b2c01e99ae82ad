package kvctl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import kvctl.client.KvClient;
import kvctl.cluster.view.ClusterState;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.SharedCluster;
import kvctl.protocol.ShardMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Adds, removes and replaces local nodes while a client writes. */
@Timeout(value = 20, unit = TimeUnit.MINUTES)
final class MembershipIT {
    @TempDir
    private Path home;

    private KvctlRunner kvctl;

    @BeforeEach
    void setUp() throws Exception {
        kvctl = new KvctlRunner(home);
    }

    @AfterEach
    void tearDown() throws Exception {
        kvctl.cleanUp();
    }

    @Test
    @Tag("soak")
    void clusterGrowsOntoOtherAddressesAndZonesByThePrintedCommands() throws Exception {
        Path file = Files.writeString(
                home.resolve("t.yaml"),
                "cluster: demo\nbase_port: " + kvctl.basePort()
                        + "\nnodes: { n1: { zone: a }, n2: { zone: b }, n3: { zone: c } }\n");
        assertThat(kvctl.run("cluster", "up", "-f", file.toString(), "-d")
                        .assertSuccess()
                        .err())
                .doesNotContain("no data");
        String advice = kvctl.run("node", "add", "n4", "--host", "127.0.0.14", "--zone", "d", "--empty")
                .assertSuccess()
                .err();
        assertThat(advice).contains("n4 stores no data.").doesNotContain("no zone");
        assertThat(kvctl.clusterDir("demo").topologyFile()).content().contains("host: 127.0.0.14", "zone: d");
        for (String line :
                advice.lines().filter(each -> each.startsWith("  kvctl ")).toList()) {
            kvctl.run(line.substring("  kvctl ".length()).split(" ")).assertSuccess();
        }
        try (KvClient client = KvctlRunner.newClient(kvctl.basePort())) {
            ClusterState view = client.await(ClusterState.fetch(client, null));
            assertThat(view.map().nodes()).extracting(ShardMap.Node::zone).containsExactly("a", "b", "c", "d");
            assertThat(view.map().dataGroups())
                    .extracting(group -> view.leaderId(group.groupId()))
                    .containsExactlyInAnyOrder(1, 2, 3, 4);
        }
        assertThat(kvctl.run("node", "add", "n5", "--empty").assertSuccess().err())
                .contains("n5 has no zone");
    }

    @Test
    @Tag("soak")
    void M5_D11_noWriteIsLostOrRejectedWhileAllNodesAreReplaced() throws Exception {
        kvctl.startCluster();
        AtomicBoolean stopped = new AtomicBoolean();
        AtomicLong longestMs = new AtomicLong();
        TreeMap<String, String> written = new TreeMap<>();
        try (KvClient client = KvctlRunner.newClient(kvctl.basePort())) {
            CompletableFuture<Void> writer = CompletableFuture.runAsync(() -> {
                for (int i = 0; !stopped.get(); i++) {
                    LockSupport.parkNanos(30_000_000); // Leave CPU time for the nodes.
                    long startNs = System.nanoTime();
                    client.put("k" + i % 500, "v" + i);
                    longestMs.accumulateAndGet((System.nanoTime() - startNs) / 1_000_000, Math::max);
                    written.put("k" + i % 500, "v" + i);
                }
            });
            assertThat(kvctl.run("node", "add", "n4", "n5").assertSuccess().out())
                    .contains("\nn4\t", "\nn5\t");
            // A node with a slow disk is unresponsive for a while, but must not be treated as failed.
            kvctl.run("-e", "disk all slow 2s --for 6s", "-e", "node replace n4")
                    .assertSuccess();
            kvctl.run("node", "remove", "n1").assertSuccess();
            assertThat(kvctl.run("node", "remove", "n2").assertSuccess().out()).isEqualTo("node\nn2\n");
            kvctl.run("node", "add", "n6").assertSuccess();
            kvctl.run("cluster", "up", "-f", writeReplacementNodesTopology().toString(), "--apply")
                    .assertSuccess();
            stopped.set(true);
            writer.join(); // Rethrows the writer thread's exception if it failed.
        }
        System.out.println("members: longest put " + longestMs + " ms, " + written.size() + " keys");
        assertThat(written).hasSizeGreaterThan(100);

        kvctl.run("cluster", "down").assertSuccess();
        Path file = writeReplacementNodesTopology();
        // Changing the read consistency setting requires a restart.
        Files.writeString(file, "read: stale\n", StandardOpenOption.APPEND);
        kvctl.run("cluster", "up", "-f", file.toString(), "-d").assertSuccess();
        assertThat(kvctl.run("cluster", "up", "-f", file.toString(), "--apply")
                        .assertSuccess()
                        .err())
                .contains("now matches " + file);
        assertThat(kvctl.run("status").assertSuccess().out().lines().map(line -> line.split("\t")[0]))
                .containsExactly("node", "n4", "n5", "n6");
        try (KvClient client = KvctlRunner.newClient(kvctl.basePort() + 3)) {
            written.forEach((key, value) -> assertThat(client.get(key)).isEqualTo(value));
        }
        assertClusterSelectableByAddress("localhost:" + (kvctl.basePort() + 3));
    }

    /**
     * Asserts the behavior of commands that select the cluster by address, run both from the cluster's kvctl home
     * directory and from another one.
     *
     * @param address the address of node n4
     */
    private void assertClusterSelectableByAddress(String address) throws Exception {
        kvctl.run("-c", address, "kill", "n5").assertSuccess();
        String tokens = kvctl.clusterDir("demo").tokensDir().toString();
        KvctlRunner elsewhere = kvctl.withHomeAndEnvironment(
                "elsewhere", List.of(), Map.of("KVCTL_HOME", home + "/elsewhere", "KVCTL_TOKENS", tokens));
        assertThat(elsewhere.run("-c", address, "start", "n5").assertExitCode(2).err())
                .contains("None of your nodes on this machine runs at localhost:");
        assertThat(elsewhere
                        .run("-c", address, "node", "remove", "n5", "--yes")
                        .assertSuccess()
                        .err())
                .contains("Add 'removed: true' to that entry, and change nothing else in it.");
        assertThat(kvctl.run("status", "--no-header").assertSuccess().out().lines())
                .hasSize(2);
    }

    /** Writes a topology file that lists only the replacement nodes n4 to n6, and returns its path. */
    private Path writeReplacementNodesTopology() throws IOException {
        int port = kvctl.basePort();
        String nodes = "n4: {port: %d}, n5: {port: %d}, n6: {port: %d}".formatted(port + 3, port + 4, port + 5);
        return Files.writeString(
                home.resolve("edited.yaml"),
                "cluster: demo\nnodes: {" + nodes + "}\ngroups: {g1: [n4, n5, n6], g2: [n4, n5, n6]}\n");
    }

    @Test
    void unsafeOrInvalidMembershipChangesAreRejected() throws Exception {
        KvctlRunner shared = SharedCluster.acquire();
        assertThat(shared.run("node", "remove", "n1").assertExitCode(9).err()).contains("Only 2 nodes would remain");
        shared.run("kill", "n2").assertSuccess();
        assertThat(shared.run("node", "replace", "n1").assertExitCode(9).err()).contains("no majority without n1");
        assertThat(shared.run("replica", "remove", "g1", "n1").assertExitCode(9).err())
                .contains("2 replicas");
        assertThat(shared.run("node", "add", "n3").assertSuccess().err()).contains("already exists", "Already done");
        assertThat(shared.run("node", "add", "n2").assertExitCode(7).err())
                .as("killed")
                .contains("already exists");
        assertThat(shared.run("node", "add", "n7", "--host", "10.0.0.7")
                        .assertExitCode(7)
                        .err())
                .contains("topology export");
        assertThat(shared.run("node", "remove", "n9").assertExitCode(2).err()).contains("There is no node 'n9'");
        SharedCluster.release();
    }

    @Test
    @Tag("soak")
    void D11_secondReplacementIsRejectedUntilFirstHasCaughtUp() throws Exception {
        KvctlRunner shared = SharedCluster.acquire();
        shared.run("put", "city", "Delhi").assertSuccess();
        shared.run("isolate", "n1").assertSuccess();
        assertThat(shared.run("node", "replace", "n1").assertExitCode(9).err()).contains("n1 is cut off");
        // The data of n1 is deleted and its peers cannot reach it, as if the user had aborted the replacement during
        // the copy.
        shared.run("stop", "n1").assertSuccess();
        shared.clusterDir("demo").forgetNode("n1");
        shared.run("start", "n1", "--wait", "0").assertSuccess();
        assertThat(shared.run("--timeout", "10s", "node", "replace", "n2")
                        .assertExitCode(9)
                        .err())
                .contains("no majority without n2", "n1 is not ready yet: ", "hint: kvctl mend");
        shared.run("mend").assertSuccess();
        shared.run("node", "replace", "n2").assertSuccess();
        shared.run("stop", "n3").assertSuccess();
        assertThat(shared.run("get", "city").assertSuccess().out()).isEqualTo("Delhi");
        SharedCluster.release();
    }
}
