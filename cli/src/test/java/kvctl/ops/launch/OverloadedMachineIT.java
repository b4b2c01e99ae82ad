package kvctl.ops.launch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import kvctl.client.KvClient;
import kvctl.cluster.StarvedProcess;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.NodeRun;
import kvctl.cluster.process.DiscoveredNodeProcess;
import kvctl.cluster.process.NodeLauncher;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.KvctlRunner.RunningCommand;
import kvctl.e2e.PseudoTerminal;
import kvctl.e2e.SharedCluster;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests commands with their default timeouts on nodes that seem to be starved of CPU time. To avoid loading the machine,
 * a test suspends a node, and records a {@link StarvedProcess} as the node's process until it lets the node respond.
 */
@EnabledIf("kvctl.cluster.StarvedProcess#isDetectable")
final class OverloadedMachineIT {
    private static final String REASON = ", because the machine is overloaded.";

    private static KvctlRunner shared;

    private final KvctlRunner kvctl = shared.withHomeAndEnvironment("", List.of(), Map.of("KVCTL_TIMEOUT", ""));
    private final ClusterDir dir = shared.clusterDir("demo");
    private final Map<String, NodeRun> suspended = new HashMap<>();
    private @Nullable StarvedProcess standIn;

    @BeforeAll
    static void acquireCluster() throws Exception {
        shared = SharedCluster.acquire();
    }

    @AfterAll
    static void releaseCluster() throws Exception {
        SharedCluster.release();
    }

    @AfterEach
    void restoreNodes() throws Exception {
        resumeNodes();
        for (Map.Entry<String, NodeRun> node : suspended.entrySet()) {
            dir.write(node.getKey(), node.getValue());
        }
        if (standIn != null) {
            standIn.close();
        }
        shared.run("-e", "heal", "-e", "wait healthy").assertSuccess();
    }

    private void starve(String... nodes) throws IOException {
        standIn = new StarvedProcess();
        for (String node : nodes) {
            NodeRun run = dir.run(node).orElseThrow();
            suspended.put(node, run);
            run.process().pause();
            NodeLauncher.recordProcessStart(dir, node, standIn.pid());
        }
    }

    private void resumeNodes() throws IOException {
        for (NodeRun run : suspended.values()) {
            run.process().resume();
        }
    }

    /** Lets the nodes respond once the command has outlived its timeout, and returns its output. */
    private String runUntilExtended(String subject, String... args) throws Exception {
        RunningCommand command = kvctl.startCommand(args);
        await().atMost(Duration.ofMinutes(2))
                .until(() ->
                        !command.process().isAlive() || command.readStderr().contains(REASON));
        resumeNodes();
        String out = command.awaitExit().assertSuccess().out();
        assertThat(command.readStderr()).containsPattern("Waiting for " + subject + REASON);
        return out;
    }

    @Test
    void statusWaitsForAStarvedNode() throws Exception {
        starve("n3");

        assertThat(runUntilExtended(".*", "status")).contains("n3\tup");
    }

    @Test
    void joinWaitsForStarvedNodes() throws Exception {
        starve("n1", "n2", "n3");

        assertThat(runUntilExtended("the nodes", "join", "g2", "--plan")).contains("g2");
    }

    @Test
    void selectorWaitsForStarvedNodes() throws Exception {
        starve("n1", "n2", "n3");

        runUntilExtended("n1, n2 and n3", "resume", "leader:g1");
    }

    @Test
    void replGreetsAStarvedClusterOnceItHasResponded() throws Exception {
        starve("n1", "n2", "n3");
        try (PseudoTerminal terminal = new PseudoTerminal()) {
            RunningCommand repl = terminal.startCommand(kvctl);
            try {
                terminal.awaitOutput("Waiting for the cluster|Type \\? for help");
                resumeNodes();
                assertThat(terminal.awaitOutput("Type \\? for help")).contains("3 of 3 nodes up");
            } finally {
                repl.process().destroyForcibly();
            }
        }
    }

    @Test
    void timeoutOfTheUserIsNotExtended() throws Exception {
        starve("n1", "n2", "n3");

        RunningCommand query = kvctl.startCommand("query", "--timeout", "1s");

        query.awaitExit().assertExitCode(4);
        assertThat(query.readStderr()).doesNotContain(REASON);
    }

    @Test
    void controllerThatFaultsHaveSplitIsNotWaitedFor() throws Exception {
        shared.run("-e", "isolate n1", "-e", "isolate n2").assertSuccess();
        starve("n1", "n2", "n3");
        resumeNodes();

        assertThat(kvctl.startCommand("query").process().onExit())
                .as("a fully extended request takes 40 seconds")
                .succeedsWithin(Duration.ofSeconds(35))
                .returns(5, Process::exitValue);
    }

    @Test
    void clusterUpOutlivesItsDefaultLimitAndThenWaitsForPromptWrites(@TempDir Path temp) throws Exception {
        KvctlRunner own = new KvctlRunner(temp).withHomeAndEnvironment("", List.of(), Map.of("KVCTL_TIMEOUT", ""));
        Path pauseFile = temp.resolve("paused"); // The JVM creates this file, and waits until it has been deleted.
        RunningCommand up = own.startCommand(
                "cluster",
                "up",
                "--detach",
                "--nodes=1",
                "--base-port=" + own.basePort(),
                "--jvm-arg=-XX:+UnlockDiagnosticVMOptions",
                "--jvm-arg=-XX:+PauseAtStartup",
                "--jvm-arg=-XX:PauseAtStartupFile=" + pauseFile);
        try {
            await().atMost(Duration.ofMinutes(2))
                    .until(() -> Files.exists(pauseFile) && up.readStderr().contains("started"));
            ClusterDir ownDir = own.clusterDir("demo");
            NodeRun node = ownDir.run("n1").orElseThrow();
            standIn = new StarvedProcess();
            NodeLauncher.recordProcessStart(ownDir, "n1", standIn.pid());
            await().atMost(Duration.ofMinutes(2))
                    .until(() -> !up.process().isAlive() || up.readStderr().contains("the nodes get more time"));
            Files.delete(pauseFile);

            int exitCode = up.awaitExit().code();
            ownDir.write("n1", node);

            assertThat(exitCode).as(up.readStderr()).isZero();
            assertThat(up.readStderr()).contains("waiting for prompt writes");
        } finally {
            own.cleanUp();
        }
    }

    @Test
    void artifactsOfAFailedStartShowTheNodesThatRan(@TempDir Path temp) throws Exception {
        Path runs = Files.createDirectory(temp.resolve("runs")).toRealPath();
        RunningCommand run = shared.withHomeAndEnvironment(
                        "", List.of(), Map.of("TMPDIR", runs.toString(), "KVCTL_TIMEOUT", ""))
                .startCommand("cluster", "run", "--artifacts", temp.toString(), "--", "false");
        List<DiscoveredNodeProcess> nodes = await().atMost(Duration.ofMinutes(2))
                .until(
                        () -> DiscoveredNodeProcess.findAll().stream()
                                .filter(node -> node.dataDir().startsWith(runs))
                                .toList(),
                        found -> !found.isEmpty());

        ProcessHandle.of(nodes.getFirst().pid()).ifPresent(ProcessHandle::destroyForcibly);

        assertThat(run.awaitExit().code()).isNotZero();
        assertThat(temp.resolve("run-1/status.txt")).content().doesNotContain("No cluster");
        assertThat(runs).isEmptyDirectory();
    }

    @Test
    void warmUpEndsOnlyWhenWritesAreServedAndStoresNothing() throws Exception {
        try (KvClient client = KvctlRunner.newClient(shared.basePort())) {
            ShardMap map = client.await(client.admin().shardMapAsync());
            shared.run("drop", "all", "replies", "--for", "3s").assertSuccess();

            new WriteWarmUp(client, map).await(120_000, () -> false);

            assertThat(shared.run("-e", "faults", "-e", "scan").assertSuccess().out())
                    .doesNotContain("drop", "warm-up");
        }
    }
}
