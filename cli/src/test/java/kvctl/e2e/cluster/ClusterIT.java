package kvctl.e2e.cluster;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import kvctl.cli.BuildArtifacts;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Launch;
import kvctl.cluster.local.NodeRun.State;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.process.DiscoveredNodeProcess;
import kvctl.cluster.process.NodeProcessManager;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.SharedCluster;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Starts, stops and disrupts clusters of real processes with the same commands that a user would run. */
final class ClusterIT {
    private static final List<String> NODES = List.of("n1", "n2", "n3");

    @TempDir
    Path temp;

    private KvctlRunner kvctl;
    private ClusterDir demo;
    private NodeProcessManager processes;

    @BeforeEach
    void setUp() throws IOException {
        setKvctlRunner(new KvctlRunner(temp.resolve("a home")));
    }

    private void setKvctlRunner(KvctlRunner runner) {
        kvctl = runner;
        demo = kvctl.clusterDir("demo");
        processes = new NodeProcessManager(demo);
    }

    @AfterEach
    void tearDown() throws Exception {
        kvctl.cleanUp();
        assertThat(DiscoveredNodeProcess.findAll())
                .noneMatch(found -> found.dataDir().startsWith(temp));
    }

    @Test
    void detachedClusterServesRequestsAndKeepsDataUntilPurged() throws Exception {
        KvctlRunner.CommandResult up = runClusterUp("--detach");
        up.assertSuccess();
        assertThat(up.out().lines()).hasSize(4).startsWith("node\taddr\tpid");
        assertThat(up.err()).contains("Cluster 'demo' is up: 3 nodes, 1 group,").doesNotContain("\u001b");
        kvctl.run("put", "a", "1").assertSuccess();
        kvctl.run("append", "a", "2").assertSuccess();
        assertThat(kvctl.run("get", "a").assertSuccess().out()).isEqualTo("12");

        assertThat(kvctl.run("cluster", "down").assertSuccess().out()).endsWith("demo\t3\t0\tfalse\n");
        assertThat(nodeStates()).containsOnly(State.STOPPED);
        assertThat(kvctl.run("get", "a").assertExitCode(4).err()).isNotEmpty();

        Path data = demo.dataDir("n2");
        Files.move(data, data.resolveSibling("away"));
        assertThat(kvctl.run("cluster", "up", "-d").assertExitCode(8).err())
                .contains("n2 did not start: ", "hint: kvctl start n1 n3 -c demo starts the others without it");
        kvctl.run("start", "n1", "n3").assertSuccess();
        assertThat(kvctl.run("get", "a").assertSuccess().out()).isEqualTo("12");
        assertThat(kvctl.run("wait", "healthy", "--timeout", "1h")
                        .assertExitCode(10)
                        .err())
                .startsWith("n2 has lost its data directory.");
        kvctl.run("node", "replace", "n2").assertSuccess(); // The replacement node copies all data from its peers.
        kvctl.run("stop", "n1").assertSuccess();
        assertThat(kvctl.run("get", "a").assertSuccess().out()).isEqualTo("12");
        kvctl.run("cluster", "down").assertSuccess();

        KvctlRunner.CommandResult again =
                kvctl.run("cluster", "up", "-d", "-o", "json").assertSuccess();
        assertThat(again.out())
                .startsWith("{\"schema\":\"kvctl/cluster-up/1\"")
                .contains(":" + kvctl.basePort() + "\"");
        assertThat(kvctl.run("get", "a").assertSuccess().out()).isEqualTo("12");

        assertThat(kvctl.run("cluster", "down", "--purge").assertExitCode(9).err())
                .contains("--yes");
        assertThat(nodeStates()).containsOnly(State.RUNNING);
        kvctl.run("cluster", "down", "demo", "--purge", "--yes").assertSuccess();
        assertThat(demo.root()).doesNotExist();
        assertThat(kvctl.run("-c", "demo", "get", "a").assertExitCode(4).err())
                .startsWith("No cluster 'demo' is running here.\nhint: kvctl cluster up");
    }

    @Test
    @Tag("soak")
    void inMemoryDataSurvivesRollingRestartButNotFullShutdown() throws Exception {
        Path file = temp.resolve("memory.yaml");
        Files.writeString(file, """
                cluster: demo
                base_port: %d
                nodes: { n1: , n2: , n3: }
                groups: { g1: [n1, n2, n3] }
                storage: memory
                """.formatted(kvctl.basePort()));
        kvctl.startCluster("-f", file.toString());
        kvctl.run("put", "a", "1").assertSuccess();
        List<Long> before = nodePids();
        kvctl.run("restart", "all").assertSuccess();
        assertThat(nodePids()).doesNotContainAnyElementsOf(before);
        assertThat(kvctl.run("get", "a").assertSuccess().out()).isEqualTo("1");
        assertThat(kvctl.run("status").assertSuccess().err()).contains("All data is in memory");

        kvctl.run("kill", "n3").assertSuccess();
        assertThat(kvctl.run("restart", "n2").assertExitCode(9).err())
                .startsWith("n3 is not running: if n2 stops too, no majority holds the data that ")
                .endsWith(" keeps in memory. n2 was not restarted.\nhint: kvctl start n3\n");
        kvctl.run("-e", "start n3 --wait 0", "-e", "restart n2").assertSuccess();
        assertThat(kvctl.run("get", "a").assertSuccess().out()).isEqualTo("1");

        assertThat(kvctl.run("kill", "n1", "n2").assertSuccess().err())
                .contains("Their data was in memory and is lost");
        kvctl.run("start", "n1", "n2", "--wait", "0").assertSuccess();
        await().atMost(60, SECONDS)
                .untilAsserted(
                        () -> assertThat(kvctl.run("status").assertSuccess().err())
                                .contains("controller, g1 have lost most of their disks. n3 still has a copy"));
        kvctl.run("cluster", "recover", "--yes").assertSuccess();
        assertThat(kvctl.run("get", "a").assertSuccess().out()).isEqualTo("1");
        kvctl.run("cluster", "down").assertSuccess();
        assertThat(kvctl.run("cluster", "up", "-d").assertSuccess().err()).contains("starts again empty");
        kvctl.run("get", "a").assertExitCode(3);
    }

    @Test
    void secondClusterUpDetectsRunningCluster() throws Exception {
        runClusterUp("-d", "--nodes", "1").assertSuccess();
        List<Long> pids = nodePids();
        assertThat(kvctl.run("cluster", "up", "-d").assertSuccess().err()).contains("already running");
        assertThat(kvctl.run("cluster", "up").assertExitCode(8).err())
                .startsWith("Cluster 'demo' is already running (1 of 1 nodes).");
        assertThat(runClusterUp("-d", "--name", "other").assertExitCode(8).err())
                .startsWith("Port " + kvctl.basePort() + " for n1 is in use by pid " + pids.get(0) + " (java).");
        assertThat(kvctl.clusterDir("other").exists()).isFalse();
        assertThat(nodePids()).isEqualTo(pids);
    }

    /** Simulates two CI jobs that both begin with {@code cluster up}, or one job that was started twice. */
    @Test
    void concurrentClusterUpCommandsCreateOneCluster() throws Exception {
        KvctlRunner.RunningCommand first = kvctl.startCommand(clusterUpArgs("-d", "--nodes", "1"));
        KvctlRunner.RunningCommand second = kvctl.startCommand(clusterUpArgs("-d", "--nodes", "1"));
        String output = first.awaitExit().assertSuccess().err()
                + second.awaitExit().assertSuccess().err();
        assertThat(output)
                .containsOnlyOnce("Cluster 'demo' is up: ")
                .containsOnlyOnce("Cluster 'demo' is already running.");
        kvctl.run("put", "a", "1").assertSuccess();
    }

    /** Detached nodes must survive this, because build servers and {@code timeout} terminate entire process groups. */
    @Test
    void detachedNodesSurviveTerminationOfLaunchingProcessGroup() throws Exception {
        String up = "\"$KVCTL\" " + String.join(" ", clusterUpArgs("-d", "--nodes", "1"));
        Path job = Files.writeString(temp.resolve("job.sh"), "setsid -w sh -c '" + up + " && kill -TERM 0'\n");
        assertThat(kvctl.runScript(job).code()).as("the job was terminated").isEqualTo(143);
        kvctl.run("put", "a", "1", "--timeout", "20s").assertSuccess();
        assertThat(nodeStates()).containsOnly(State.RUNNING);
    }

    @Test
    @Tag("soak")
    void automaticPortsChangeOnlyIfTheyAreTaken() throws Exception {
        Path file = Files.writeString(temp.resolve("t.yaml"), "nodes: [a]\n");
        String port = Integer.toString(kvctl.basePort());
        kvctl.startCluster("-f", file.toString(), "--base-port", port);
        String[] up = {"cluster", "up", "-d", "-f", file.toString(), "--base-port", "auto"};
        assertThat(kvctl.run(up).assertSuccess().err())
                .contains("already running")
                .doesNotContain("not in effect");
        kvctl.run("cluster", "down").assertSuccess();

        String[] dryRun = prependArgs(new String[] {"--dry-run"}, up);
        assertThat(kvctl.run(dryRun).assertSuccess().out()).contains("127.0.0.1:" + port);
        try (ServerSocket taken = new ServerSocket(kvctl.basePort(), 1, InetAddress.getByName("127.0.0.1"))) {
            assertThat(kvctl.run(dryRun).assertSuccess().out())
                    .contains("127.0.0.1:")
                    .doesNotContain("127.0.0.1:" + taken.getLocalPort());
        }
    }

    /** Without a notice that the default cluster has changed, the user would write to the wrong cluster. */
    @Test
    @Tag("soak")
    void startingSecondClusterReportsChangeOfDefaultCluster() throws Exception {
        String[] second = {"--name", "two", "--nodes", "1", "--base-port", Integer.toString(kvctl.basePort() + 5)};
        kvctl.startCluster("--nodes", "1", "--groups", "1");
        kvctl.run("put", "a", "first").assertSuccess();
        assertThat(kvctl.run(prependArgs(second, "cluster", "up", "-d", "--wait", "1ms"))
                        .err())
                .contains("Cluster 'two' is not ready after 1 ms: ", " All its nodes were stopped.\nhint: ");
        assertThat(kvctl.run("get", "a").assertSuccess().out()).isEqualTo("first");

        assertThat(kvctl.run("cluster", "up", "two", "-d", KvctlRunner.FAST_STARTUP_ARG)
                        .assertSuccess()
                        .err())
                .contains("Commands without -c now go to 'two', no longer to 'demo'; kvctl cluster use " + "demo ");
        kvctl.run("get", "a").assertExitCode(3);
        kvctl.run("cluster", "use", "demo").assertSuccess();
        assertThat(kvctl.run("get", "a").assertSuccess().out()).isEqualTo("first");
        kvctl.run("cluster", "use", "two").assertSuccess();
        kvctl.run("cluster", "down").assertSuccess();
        assertThat(kvctl.run("get", "a").assertExitCode(4).err())
                .startsWith(
                        "No cluster 'two' is running here.\nhint: kvctl cluster up two; other clusters here: demo\n");
    }

    @Test
    @Tag("soak")
    void everySuccessfulClusterUpSelectsItsCluster() throws Exception {
        String file = Files.writeString(temp.resolve("scratch.yaml"), "nodes: 1\nbase_port: " + (kvctl.basePort() + 5))
                .toString();
        kvctl.startCluster("-f", file);
        kvctl.run("put", "owner", "scratch").assertSuccess();
        kvctl.startCluster("--nodes", "1");
        for (String form :
                List.of("scratch -d", "--name scratch -d", "-d -f '" + file + "'", "--apply -f '" + file + "'")) {
            kvctl.run("cluster", "use", "demo").assertSuccess();
            kvctl.run("-e", "put owner demo", "-e", "cluster up " + form, "-e", "expect get owner scratch")
                    .assertSuccess();
            assertThat(kvctl.run("get", "owner").assertSuccess().out()).as(form).isEqualTo("scratch");
        }
        kvctl.run("cluster", "down").assertSuccess();
        kvctl.run("-c", "demo", "expect", "get", "owner", "demo").assertSuccess();
    }

    private static String[] prependArgs(String[] last, String... first) {
        return Stream.concat(Stream.of(first), Stream.of(last)).toArray(String[]::new);
    }

    @Test
    @Tag("soak")
    void nodesCanBeKilledPausedAndStartedIndividually() throws Exception {
        setKvctlRunner(SharedCluster.acquire());
        kvctl.run("put", "k", "v").assertSuccess();
        List<Long> pids = nodePids();

        assertThat(kvctl.run("pause", "n2").assertSuccess().out())
                .contains("n2\tpaused\t" + pids.get(1) + "\t" + pids.get(1));
        assertThat(demo.state("n2")).isEqualTo(State.PAUSED);
        assertThat(kvctl.run("pause", "n2").assertSuccess().err()).isEqualTo("Nothing to pause: n2 is paused.\n");
        assertThat(kvctl.run("start", "n1", "n2").assertExitCode(7).err())
                .startsWith("n2 is paused (pid " + pids.get(1) + ")");
        assertThat(kvctl.run("cluster", "status").assertSuccess().out()).contains("n2\tpaused");
        kvctl.run("resume", "n2").assertSuccess();
        assertThat(demo.state("n2")).isEqualTo(State.RUNNING);

        KvctlRunner.CommandResult kill =
                kvctl.run("kill", "leader(g1)", "-o", "json").assertSuccess();
        assertThat(kill.out())
                .startsWith("{\"schema\":\"kvctl/node-kill/1\"")
                .containsPattern("\"leaders_lost\":\\[[^]]*\"g1\"");
        // Waits for the new leader to be elected.
        kvctl.run("cluster", "logs", "leader-of:k", "--timeout", "20s").assertSuccess();
        assertThat(nodeStates()).containsExactlyInAnyOrder(State.RUNNING, State.RUNNING, State.KILLED);
        assertThat(kvctl.run("get", "k", "--timeout", "20s").assertSuccess().out())
                .isEqualTo("v");

        String killed = NODES.get(nodeStates().indexOf(State.KILLED));
        assertThat(kvctl.run("stop", killed).assertSuccess().err())
                .isEqualTo("Nothing to stop: " + killed + " is killed.\n");
        assertThat(kvctl.run("pause", killed).assertExitCode(7).err())
                .startsWith(killed + " is killed: nothing to pause.");
        assertThat(kvctl.run("start", "all").assertSuccess().out()).contains(killed + "\tstarted\t\t");
        assertThat(kvctl.run("start", "all").assertSuccess().err())
                .isEqualTo("Nothing to start: all nodes are running.\n");
        assertThat(kvctl.run("resume", "all").assertSuccess().out())
                .isEqualTo("node\tstate\told_pid\tnew_pid\tleaders_lost\twithout_quorum\n");

        long before = processes.pid("n3");
        kvctl.run("restart", "n3").assertSuccess();
        assertThat(processes.pid("n3")).isNotEqualTo(before).isPositive();
        assertThat(kvctl.run("stop", "n1,n2").assertSuccess().out()).contains("g1\n");
        assertThat(kvctl.run("kill", "n9").assertExitCode(2).err()).contains("no node 'n9'");
        SharedCluster.release();
        setUp();
    }

    @Test
    void sigkillOfLauncherLeavesNoOrphanProcesses() throws Exception {
        KvctlRunner.RunningCommand launcher = startInForeground("--nodes", "1");
        List<Long> pids = nodePids();
        launcher.process().destroyForcibly();
        await().atMost(30, SECONDS).until(() -> pids.stream().allMatch(ClusterIT::hasExited));
        assertThat(nodeStates()).containsOnly(State.DIED);
        assertThat(kvctl.run("cluster", "up", "-d").assertSuccess().code()).isZero();
    }

    @Test
    void sigtermOfLauncherStopsNodesGracefully() throws Exception {
        KvctlRunner.RunningCommand launcher = startInForeground("--nodes", "1");
        kvctl.run("put", "k", "v").assertSuccess();
        launcher.process().destroy();
        KvctlRunner.CommandResult result = launcher.awaitExit().assertExitCode(143);
        assertThat(result.err()).contains("Data is kept in " + demo.root());
        assertThat(nodeStates()).containsOnly(State.STOPPED);
    }

    @Test
    @Tag("soak")
    void repeatedSighupOfLauncherStopsNodesGracefully() throws Exception {
        KvctlRunner.RunningCommand launcher = startInForeground("--nodes", "1");
        String hangUps =
                "for i in $(seq 1000); do kill -HUP " + launcher.process().pid() + " || exit; sleep 0.01; done";
        new ProcessBuilder("sh", "-c", hangUps).start().waitFor();
        assertThat(launcher.awaitExit().assertExitCode(129).err()).contains("Data is kept in " + demo.root());
        assertThat(nodeStates()).containsOnly(State.STOPPED);
    }

    @Tag("short")
    @Test
    void nodeCrashIsReportedAndRemainingNodesKeepServing() throws Exception {
        KvctlRunner.RunningCommand launcher = startInForeground();
        long pid = processes.pid("n2");
        ProcessHandle.of(pid).orElseThrow().destroyForcibly();
        await().atMost(20, SECONDS)
                .until(() -> launcher.readStderr().contains("n2 died (pid " + pid + ", exit code 137)"));
        kvctl.run("put", "k", "v", "--timeout", "20s").assertSuccess();
        kvctl.run("start", "n2").assertSuccess();
        await().atMost(20, SECONDS)
                .until(() -> launcher.readStderr().contains("n2 is running again (pid " + processes.pid("n2") + ")"));

        // A node that was started by another command also stops when the original foreground "cluster up" process does.
        long second = processes.pid("n2");
        kvctl.run("cluster", "down").assertSuccess();
        assertThat(launcher.awaitExit().assertSuccess().err()).contains("was stopped by another command");
        assertThat(hasExited(second)).isTrue();
    }

    @Test
    void D15_lockedDataDirectoryErrorNamesOwningProcess() throws Exception {
        Path data = demo.dataDir("n1");
        ClusterDir.createDirectories(data);
        long self = ProcessHandle.current().pid();
        Files.writeString(data.resolve("lock"), Long.toString(self));
        try (FileChannel channel = FileChannel.open(data.resolve("lock"), StandardOpenOption.WRITE)) {
            assertThat(channel.tryLock()).isNotNull();
            assertThat(runClusterUp("-d", "--nodes", "1").assertExitCode(8).err())
                    .contains(data + " is in use by process " + self);
            assertThat(nodeStates()).noneMatch(State::alive);
        }
        runClusterUp("-d", "--nodes", "1").assertSuccess();
    }

    @Test
    void orphanNodeProcessIsDetectedAndCleanedUp() throws Exception {
        runClusterUp("-d", "--nodes", "1").assertSuccess();
        long pid = processes.pid("n1");
        demo.forgetRun("n1");
        assertThat(kvctl.run("start", "n1").assertExitCode(8).err())
                .startsWith(demo.dataDir("n1") + " is in use by process " + pid + ".\nhint: kvctl cluster clean");
        kvctl.run("cluster", "clean").assertExitCode(9);
        assertThat(hasExited(pid)).isFalse();
        assertThat(kvctl.run("cluster", "clean", "--yes").assertSuccess().out()).contains("process " + pid);
        assertThat(hasExited(pid)).isTrue();
        kvctl.run("start", "n1").assertSuccess();
    }

    @Test
    void nodeStartFailureReportsCauseAndStopsAllNodes() throws Exception {
        KvctlRunner.CommandResult result =
                runClusterUp("-d", "--nodes", "1", "--jvm-arg=-XX:NoSuchFlag").assertExitCode(8);
        assertThat(result.err()).contains("Java rejects the nodes' options: Unrecognized VM option 'NoSuchFlag'");
        result = runClusterUp("-d", "--nodes", "1", "--jvm-arg=-Xmx1k").assertExitCode(8);
        assertThat(result.err()).contains("Too small maximum heap", "stopped with exit code 1 while starting");
        assertThat(nodeStates()).noneMatch(State::alive);
        assertThat(demo.launch()).isEmpty();
    }

    @Test
    void restartLeavesTheNodeRunningIfNoJvmCanStart() throws Exception {
        runClusterUp("-d", "--nodes", "1").assertSuccess();
        demo.write(new Launch(Optional.empty(), List.of("-XX:NoSuchFlag"), false));
        assertThat(kvctl.run("restart", "n1").assertExitCode(8).err()).contains("NoSuchFlag");
        assertThat(nodeStates()).containsExactly(State.RUNNING);
    }

    @Test
    void dryRunChangesNothing() throws Exception {
        KvctlRunner.CommandResult plan = runClusterUp("--dry-run").assertSuccess();
        assertThat(plan.out().lines()).hasSize(4);
        assertThat(plan.out()).contains("node run --topology '" + demo.topologyFile() + "'");
        assertThat(demo.root()).doesNotExist();
    }

    @Test
    void nodesUseClassDataSharingArchiveAfterSetup() throws Exception {
        KvctlRunner withoutArchive =
                new KvctlRunner(temp.resolve("a home"), BuildArtifacts.COMMAND, temp.resolve("cache"));
        assertThat(withoutArchive
                        .run("cluster", "up", "--dry-run")
                        .assertSuccess()
                        .out())
                .doesNotContain("SharedArchiveFile");
        Matcher archive = Pattern.compile("-XX:SharedArchiveFile=(\\S+)")
                .matcher(runClusterUp("--dry-run").assertSuccess().out());
        assertThat(archive.find())
                .as("the archive that the test setup created is used")
                .isTrue();
        runClusterUp("-d", "--nodes", "1").assertSuccess();
        assertThat(Files.readString(Path.of("/proc", Long.toString(processes.pid("n1")), "maps")))
                .contains(archive.group(1));
    }

    private KvctlRunner.CommandResult runClusterUp(String... args) throws Exception {
        return kvctl.run(clusterUpArgs(args));
    }

    private String[] clusterUpArgs(String... args) {
        List<String> all = new java.util.ArrayList<>(List.of(
                "cluster",
                "up",
                "--groups",
                "1",
                "--base-port",
                Integer.toString(kvctl.basePort()),
                "--wait",
                "90s",
                KvctlRunner.FAST_STARTUP_ARG));
        all.addAll(List.of(args));
        return all.toArray(String[]::new);
    }

    private KvctlRunner.RunningCommand startInForeground(String... args) throws Exception {
        KvctlRunner.RunningCommand launcher = kvctl.startCommand(clusterUpArgs(args));
        await().atMost(100, SECONDS).until(() -> launcher.readStderr().contains("Ctrl-C stops the nodes."));
        return launcher;
    }

    private List<State> nodeStates() {
        return startedNodes().map(demo::state).toList();
    }

    private List<Long> nodePids() {
        return startedNodes().map(processes::pid).toList();
    }

    /** Returns the names of the nodes that have been started at least once. */
    private Stream<String> startedNodes() {
        return NODES.stream().filter(node -> demo.state(node) != State.NEW);
    }

    private static boolean hasExited(long pid) {
        return ProcessRef.of(pid).map(ref -> ref.life() == ProcessRef.Life.GONE).orElse(true);
    }
}
