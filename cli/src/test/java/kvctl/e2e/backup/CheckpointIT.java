package kvctl.e2e.backup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import kvctl.client.KvClient;
import kvctl.cluster.local.Checkpoint;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Endpoints;
import kvctl.cluster.local.NodeRun.State;
import kvctl.cluster.view.ClusterState;
import kvctl.cluster.view.StatusProbe;
import kvctl.e2e.Debugger;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.SequenceAppender;
import kvctl.e2e.SharedCluster;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Saves checkpoints of a running cluster of real processes, also under load, and restores them. */
@Timeout(value = 20, unit = TimeUnit.MINUTES)
final class CheckpointIT {
    private static final String[] RESTORE_ARGS = {"checkpoint", "restore", "scene", "--yes", "--wait", "120s"};

    @TempDir
    Path home;

    private KvctlRunner privateKvctl;

    /** The kvctl command runner that the test uses: either {@code privateKvctl} or the runner of the shared cluster. */
    private KvctlRunner kvctl;

    private ClusterDir dir;

    @BeforeEach
    void setUp() throws Exception {
        privateKvctl = new KvctlRunner(home);
        kvctl = privateKvctl;
        dir = kvctl.clusterDir("demo");
    }

    @AfterEach
    void tearDown() throws Exception {
        privateKvctl.cleanUp();
        SharedCluster.release();
    }

    /**
     * Starts a cluster with a long election timeout, so that a briefly unresponsive leader is not replaced. This
     * matters because a checkpoint records the leaders.
     */
    private void startCluster(String nodes, String groups) throws Exception {
        Path file = Files.writeString(home.resolve("patient.yaml"), """
                cluster: demo
                base_port: %d
                nodes: { %s }
                groups: { %s }
                node: { faults: true, election: 3s }
                """.formatted(kvctl.basePort(), nodes, groups));
        kvctl.startCluster("-f", file.toString());
    }

    /** Polls the status of the running nodes, with a timeout that is long enough for busy nodes. */
    private ClusterState pollRunningNodeStatuses() {
        List<Endpoints.Node> running = dir.endpoints().nodes().stream()
                .filter(node -> dir.state(node.name()) == State.RUNNING)
                .toList();
        return StatusProbe.poll(dir, running, 60_000);
    }

    private String readValue(String key) throws Exception {
        return kvctl.run("get", key).assertSuccess().out();
    }

    @Test
    void restoresLeadersFaultsNodeStatesAndAcknowledgedWrites() throws Exception {
        startCluster("n1: , n2: , n3: , n4: , n5: ", "g1: [n1, n2, n3, n4, n5]");
        kvctl.run("transfer", "g1", "n2").assertSuccess();
        // Make n1 the controller's leader. The other nodes keep following n1 for a while after it is isolated.
        kvctl.run("transfer", "controller", "n1").assertSuccess();
        kvctl.run("put", "city", "Delhi").assertSuccess();
        kvctl.run("isolate", "n1", "--seed", "7").assertSuccess();
        kvctl.run("kill", "n5").assertSuccess();
        kvctl.run("put", "city", "Agra").assertSuccess();
        try (KvClient client = KvClient.builder()
                .endpoints(dir.endpoints().nodes().stream()
                        .map(node -> node.address())
                        .toList())
                .requestTimeout(Duration.ofSeconds(120))
                .build()) {
            SequenceAppender appender = SequenceAppender.start(client, "log", 5);
            await().atMost(Duration.ofMinutes(1)).until(() -> appender.acknowledgedCount() > 50);
            int acknowledged = appender.acknowledgedCount();
            saveCheckpointWithLeaders(Map.of("g1", "n2"));
            appender.stopAndVerify();
            modifyClusterAfterCheckpoint();

            kvctl.run(RESTORE_ARGS).assertSuccess();
            String log = readValue("log");
            assertMatchesCheckpoint(log, acknowledged);
            client.append("log".getBytes(UTF_8), "once;".getBytes(UTF_8));
            assertThat(readValue("log"))
                    .as("append by a client that was open across the restore")
                    .isEqualTo(log + "once;");
        }
    }

    /**
     * Saves a checkpoint, and retries until it records the given leaders. On a busy machine, other nodes may have been
     * elected since leadership was transferred.
     */
    private void saveCheckpointWithLeaders(Map<String, String> leaders) throws Exception {
        kvctl.run("checkpoint", "save", "scene").assertSuccess();
        while (!Checkpoint.requireExisting(dir, "scene")
                .manifest()
                .leaders()
                .entrySet()
                .containsAll(leaders.entrySet())) {
            kvctl.run("checkpoint", "delete", "scene", "--yes").assertSuccess();
            for (Map.Entry<String, String> each : leaders.entrySet()) {
                kvctl.run("transfer", each.getKey(), each.getValue()).assertSuccess();
            }
            kvctl.run("checkpoint", "save", "scene").assertSuccess();
        }
    }

    private void modifyClusterAfterCheckpoint() throws Exception {
        kvctl.run("heal").assertSuccess();
        kvctl.run("start", "n5", "--wait", "120s").assertSuccess();
        kvctl.run("put", "city", "Rome").assertSuccess();
        kvctl.run("stop", "n2").assertSuccess();
        kvctl.run("put", "other", "Pune").assertSuccess();
    }

    private void assertMatchesCheckpoint(String log, int acknowledged) throws Exception {
        int last = log.split(";").length;
        assertThat(last).isGreaterThanOrEqualTo(acknowledged);
        assertThat(log)
                .isEqualTo(IntStream.rangeClosed(1, last)
                        .mapToObj(number -> number + ";")
                        .collect(Collectors.joining()));
        assertThat(readValue("log")).isEqualTo(log);
        assertThat(readValue("city")).isEqualTo("Agra");
        kvctl.run("get", "other").assertExitCode(3);
        assertThat(kvctl.run("faults", "--as-script").assertSuccess().out()).isEqualTo("isolate n1 --seed 7\n");
        assertThat(dir.state("n5")).isEqualTo(State.KILLED);
        assertWasLeaderSinceRestore("g1", "n2");
        ClusterState poll = pollRunningNodeStatuses();
        assertThat(poll.replica("n1", "g1").lastLogIndex())
                .as("the isolated node is still missing the same log entries")
                .isLessThan(poll.replica("n2", "g1").commitIndex() - acknowledged);
    }

    /**
     * Asserts that the node has led the group at some time since the restore, which restarted all nodes. Another node
     * may be the leader by now if the machine stalled for longer than an election timeout.
     */
    private void assertWasLeaderSinceRestore(String group, String node) throws Exception {
        // Retry, because the output of "kvctl timeline" omits a node that responds late.
        await().atMost(Duration.ofMinutes(1))
                .untilAsserted(() -> assertThat(
                                kvctl.run("timeline", group).assertSuccess().out())
                        .containsPattern("(?m)\\t%s\\t%s\\tleads\\t".formatted(node, group)));
    }

    @Test
    @Tag("soak")
    void restoresMembershipAndShardMapAndClientsFollow() throws Exception {
        startCluster("n1: , n2: , n3: ", "g1: [n1, n2, n3], g2: [n1, n2, n3]");
        kvctl.run("transfer", "g1", "n1").assertSuccess();
        kvctl.run("transfer", "g2", "n2").assertSuccess();
        kvctl.run("transfer", "controller", "n1").assertSuccess();
        kvctl.run("pause", "n3").assertSuccess();
        kvctl.run("put", "city", "Delhi").assertSuccess();
        saveCheckpointWithLeaders(Map.of("g1", "n1", "g2", "n2", "controller", "n1"));
        String shards = kvctl.run("query").assertSuccess().out();
        kvctl.run("resume", "n3").assertSuccess();
        try (KvClient client = KvctlRunner.newClient(kvctl.basePort())) {
            kvctl.run("node", "add", "n4", "--wait", "120s").assertSuccess();
            kvctl.run("leave", "g2", "--wait", "--timeout", "120s").assertSuccess();
            awaitNodeCount(client, 4);

            String restore = String.join(" ", RESTORE_ARGS);
            KvctlRunner.CommandResult session =
                    kvctl.run("-e", "put city Rome", "-e", restore, "-e", "get city --read stale --from n2");
            assertThat(session.assertSuccess().out())
                    .as("a session that saw later writes does not wait for them")
                    .endsWith("Delhi");
            awaitNodeCount(client, 3);
            for (int i = 0; i < 20; i++) {
                client.put(("key" + i).getBytes(UTF_8), "v".getBytes(UTF_8));
            }
        }
        assertWasLeaderSinceRestore("g1", "n1");
        assertWasLeaderSinceRestore("g2", "n2");
        assertWasLeaderSinceRestore("controller", "n1");
        assertThat(kvctl.run("query").assertSuccess().out()).isEqualTo(shards);
        assertThat(readValue("city")).isEqualTo("Delhi");
        assertThat(dir.state("n3")).isEqualTo(State.PAUSED);
        assertThat(dir.state("n4")).isEqualTo(State.NEW);
        kvctl.run("resume", "n3").assertSuccess();
        kvctl.run("wait", "healthy", "--timeout", "120s").assertSuccess();
    }

    /**
     * Waits until the client's shard map contains {@code count} nodes. The node that the client queries may receive the
     * latest map with a delay.
     */
    private static void awaitNodeCount(KvClient client, int count) {
        await().atMost(Duration.ofMinutes(1))
                .until(() ->
                        client.await(client.admin().shardMapAsync()).nodes().size() == count);
    }

    @Test
    @Tag("soak")
    void killedRestoreIsCompletedByNextRestore() throws Exception {
        kvctl = SharedCluster.acquire();
        dir = kvctl.clusterDir("demo");
        kvctl.run("put", "city", "Delhi").assertSuccess();
        kvctl.run("checkpoint", "save", "scene").assertSuccess();
        kvctl.run("put", "city", "Agra").assertSuccess();
        List<Long> before = runningPids();
        killRestoreAt("CheckpointStagingDir", "sync");
        assertThat(Checkpoint.stagingPath(dir)).exists();
        assertThat(runningPids()).isEqualTo(before);
        assertThat(readValue("city"))
                .as("the restore had not been committed yet")
                .isEqualTo("Agra");
        long lostVersion = readKeyVersion("city");
        killRestoreAt("CheckpointRestore", "installFiles");
        assertThat(dir.root().resolve("restoring")).exists();
        killRestoreAt("NodeStartupCoordinator", "awaitAllNodesResponding");
        assertThat(dir.state("n1")).isEqualTo(State.RUNNING);
        kvctl.run(RESTORE_ARGS).assertSuccess();
        assertThat(readKeyVersion("city")).isGreaterThan(lostVersion);
        kvctl.run("watch", "city", "--from", "" + lostVersion, "--for", "1s").assertExitCode(7);
        assertThat(readValue("city")).isEqualTo("Delhi");
        kvctl.run("checkpoint", "delete", "scene", "--yes").assertSuccess();
    }

    @Test
    @Tag("soak")
    void slowCopyIsAnnounced() throws Exception {
        startCluster("n1: ", "g1: [n1]");
        assertCopyIsAnnounced("checkpoint", "save", "scene");
        assertCopyIsAnnounced(RESTORE_ARGS);
    }

    private void assertCopyIsAnnounced(String... args) throws Exception {
        try (Debugger command = Debugger.launch(kvctl, args)) {
            command.runTo("CheckpointStagingDir", "copyFile");
            await().atMost(30, TimeUnit.SECONDS)
                    .until(() -> command.readStderr().contains("Waiting for the nodes' files to be copied."));
            command.resumeAndAwaitExit().assertSuccess();
        }
    }

    private long readKeyVersion(String key) throws Exception {
        String json = kvctl.run("get", key, "-o", "json").assertSuccess().out();
        return Long.parseLong(json.replaceFirst("(?s).*\"version\":(\\d+).*", "$1"));
    }

    /** Returns the process ids of the nodes that are running and have not been asked to stop. */
    private List<Long> runningPids() {
        return Stream.of("n1", "n2", "n3")
                .map(node -> dir.run(node).orElseThrow())
                .filter(run -> run.state() == State.RUNNING)
                .map(run -> run.process().pid())
                .toList();
    }

    private void killRestoreAt(String className, String method) throws Exception {
        try (Debugger restore = Debugger.launch(kvctl, RESTORE_ARGS)) {
            restore.runTo(className, method);
        }
    }
}
