package kvctl.e2e;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import kvctl.cli.Shipped;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.NodeRun.State;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.process.OrphanProcess;
import kvctl.cluster.process.ProcessManager;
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

    private Kvctl kvctl;
    private ClusterDir demo;
    private ProcessManager fleet;

    @BeforeEach
    void takeAHome() throws IOException {
        take(new Kvctl(temp.resolve("a home")));
    }

    private void take(Kvctl user) {
        kvctl = user;
        demo = kvctl.cluster("demo");
        fleet = new ProcessManager(demo);
    }

    @AfterEach
    void leaveNothing() throws Exception {
        kvctl.cleanUp();
        assertThat(OrphanProcess.all()).noneMatch(found -> found.dataDir().startsWith(temp));
    }

    @Test
    void aDetachedClusterServesAndKeepsItsDataUntilItIsPurged() throws Exception {
        Kvctl.Ran up = up("--detach");
        up.succeeds();
        assertThat(up.out().lines()).hasSize(4).startsWith("node\taddr\tpid");
        assertThat(up.err()).contains("Cluster 'demo' is up: 3 nodes, 1 group,").doesNotContain("\u001b");
        kvctl.run("put", "a", "1").succeeds();
        kvctl.run("append", "a", "2").succeeds();
        assertThat(kvctl.run("get", "a").succeeds().out()).isEqualTo("12");

        assertThat(kvctl.run("cluster", "down").succeeds().out()).endsWith("demo\t3\t0\tfalse\n");
        assertThat(states()).containsOnly(State.STOPPED);
        assertThat(kvctl.run("get", "a").fails(4).err()).isNotEmpty();

        Path data = demo.dataDir("n2");
        Files.move(data, data.resolveSibling("away"));
        assertThat(kvctl.run("cluster", "up", "-d").fails(8).err())
                .contains("n2 did not start: ", "hint: kvctl start n1 n3 -c demo starts the others without it");
        kvctl.run("start", "n1", "n3").succeeds();
        assertThat(kvctl.run("get", "a").succeeds().out()).isEqualTo("12");
        assertThat(kvctl.run("wait", "healthy", "--timeout", "1h").fails(10).err())
                .startsWith("n2 has lost its data directory.");
        kvctl.run("node", "replace", "n2").succeeds(); // The replacement copies all data from its peers.
        kvctl.run("stop", "n1").succeeds();
        assertThat(kvctl.run("get", "a").succeeds().out()).isEqualTo("12");
        kvctl.run("cluster", "down").succeeds();

        Kvctl.Ran again = kvctl.run("cluster", "up", "-d", "-o", "json").succeeds();
        assertThat(again.out())
                .startsWith("{\"schema\":\"kvctl/cluster-up/1\"")
                .contains(":" + kvctl.basePort() + "\"");
        assertThat(kvctl.run("get", "a").succeeds().out()).isEqualTo("12");

        assertThat(kvctl.run("cluster", "down", "--purge").fails(9).err()).contains("--yes");
        assertThat(states()).containsOnly(State.RUNNING);
        kvctl.run("cluster", "down", "demo", "--purge", "--yes").succeeds();
        assertThat(demo.root()).doesNotExist();
        assertThat(kvctl.run("-c", "demo", "get", "a").fails(4).err())
                .startsWith("No cluster 'demo' is running here.\nhint: kvctl cluster up");
    }

    @Tag("long")
    @Test
    void aClusterInMemoryOutlivesItsNodesOneByOneAndBeginsAnewWhenAllWereDown() throws Exception {
        Path file = temp.resolve("memory.yaml");
        Files.writeString(file, """
                cluster: demo
                base_port: %d
                nodes: { n1: , n2: , n3: }
                groups: { g1: [n1, n2, n3] }
                storage: memory
                """.formatted(kvctl.basePort()));
        kvctl.up("-f", file.toString());
        kvctl.run("put", "a", "1").succeeds();
        List<Long> before = pids();
        kvctl.run("restart", "all").succeeds();
        assertThat(pids()).doesNotContainAnyElementsOf(before);
        assertThat(kvctl.run("get", "a").succeeds().out()).isEqualTo("1");
        assertThat(kvctl.run("status").succeeds().err()).contains("All data is in memory");

        kvctl.run("kill", "n3").succeeds();
        assertThat(kvctl.run("restart", "n2").fails(9).err())
                .startsWith("n3 is not running: without n2 as well, no majority has what ")
                .endsWith(" keeps in memory. n2 was not restarted.\nhint: kvctl start n3\n");
        kvctl.run("-e", "start n3 --wait 0", "-e", "restart n2").succeeds();
        assertThat(kvctl.run("get", "a").succeeds().out()).isEqualTo("1");

        assertThat(kvctl.run("kill", "n1", "n2").succeeds().err()).contains("Their data was in memory and is lost");
        kvctl.run("start", "n1", "n2", "--wait", "0").succeeds();
        await().atMost(60, SECONDS)
                .untilAsserted(() -> assertThat(kvctl.run("status").succeeds().err())
                        .contains("controller, g1 have lost most of their disks. n3 still has a copy"));
        kvctl.run("cluster", "down").succeeds();
        assertThat(kvctl.run("cluster", "up", "-d").succeeds().err()).contains("starts again empty");
        kvctl.run("get", "a").fails(3);
    }

    @Test
    void aSecondUpFindsTheFirst() throws Exception {
        up("-d", "--nodes", "1").succeeds();
        List<Long> pids = pids();
        assertThat(kvctl.run("cluster", "up", "-d").succeeds().err()).contains("already running");
        assertThat(kvctl.run("cluster", "up").fails(8).err())
                .startsWith("Cluster 'demo' is already running (1 of 1 nodes).");
        assertThat(up("-d", "--name", "other").fails(8).err())
                .startsWith("Port " + kvctl.basePort() + " for n1 is in use by pid " + pids.get(0) + " (java).");
        assertThat(kvctl.cluster("other").exists()).isFalse();
        assertThat(pids()).isEqualTo(pids);
    }

    /** Simulates two jobs that both begin with {@code cluster up}, or one job that was started twice. */
    @Test
    void twoUpsAtTheSameMomentMakeOneCluster() throws Exception {
        Kvctl.Running first = kvctl.start(upWords("-d", "--nodes", "1"));
        Kvctl.Running second = kvctl.start(upWords("-d", "--nodes", "1"));
        String said = first.end().succeeds().err() + second.end().succeeds().err();
        assertThat(said)
                .containsOnlyOnce("Cluster 'demo' is up: ")
                .containsOnlyOnce("Cluster 'demo' is already running.");
        kvctl.run("put", "a", "1").succeeds();
    }

    /** Detached nodes must survive this, because build servers and {@code timeout} terminate entire process groups. */
    @Test
    void theEndOfTheScriptThatStartedThemIsNotThatOfTheNodes() throws Exception {
        String up = "$KVCTL " + String.join(" ", upWords("-d", "--nodes", "1"));
        Path job = Files.writeString(temp.resolve("job.sh"), "setsid -w sh -c '" + up + " && kill -TERM 0'\n");
        assertThat(kvctl.script(job).code()).as("the job was ended").isEqualTo(143);
        kvctl.run("put", "a", "1", "--timeout", "20s").succeeds();
        assertThat(states()).containsOnly(State.RUNNING);
    }

    /** Without this notice, the user would write to the wrong cluster. */
    @Test
    void aSecondClusterTellsThatCommandsGoThereNow() throws Exception {
        String[] second = {"--name", "two", "--nodes", "1", "--base-port", Integer.toString(kvctl.basePort() + 5)};
        kvctl.up("--nodes", "1", "--groups", "1");
        kvctl.run("put", "a", "first").succeeds();
        assertThat(kvctl.run(join(second, "cluster", "up", "-d", "--wait", "1ms"))
                        .err())
                .contains("Cluster 'two' is not ready after 1 ms: ", " All its nodes were stopped again.\nhint: ");
        assertThat(kvctl.run("get", "a").succeeds().out()).isEqualTo("first");

        assertThat(kvctl.run("cluster", "up", "two", "-d", Kvctl.QUICK_NODES)
                        .succeeds()
                        .err())
                .contains("Commands without -c now go to 'two', no longer to 'demo'; kvctl cluster use " + "demo ");
        kvctl.run("get", "a").fails(3);
        kvctl.run("cluster", "use", "demo").succeeds();
        assertThat(kvctl.run("get", "a").succeeds().out()).isEqualTo("first");
        kvctl.run("cluster", "use", "two").succeeds();
        kvctl.run("cluster", "down").succeeds();
        assertThat(kvctl.run("get", "a").fails(4).err())
                .isEqualTo(
                        "No cluster 'two' is running here.\nhint: kvctl cluster up two; other clusters here: demo\n");
    }

    private static String[] join(String[] last, String... first) {
        return Stream.concat(Stream.of(first), Stream.of(last)).toArray(String[]::new);
    }

    @Test
    void nodesCanBeKilledPausedAndStartedOneByOne() throws Exception {
        take(SharedCluster.take());
        kvctl.run("put", "k", "v").succeeds();
        List<Long> pids = pids();

        assertThat(kvctl.run("pause", "n2").succeeds().out())
                .contains("n2\tpaused\t" + pids.get(1) + "\t" + pids.get(1));
        assertThat(demo.state("n2")).isEqualTo(State.PAUSED);
        assertThat(kvctl.run("pause", "n2").succeeds().err()).isEqualTo("Nothing to pause: n2 is paused.\n");
        assertThat(kvctl.run("start", "n1", "n2").fails(7).err()).startsWith("n2 is paused (pid " + pids.get(1) + ")");
        assertThat(kvctl.run("cluster", "status").succeeds().out()).contains("n2\tpaused");
        kvctl.run("resume", "n2").succeeds();
        assertThat(demo.state("n2")).isEqualTo(State.RUNNING);

        Kvctl.Ran kill = kvctl.run("kill", "leader(g1)", "-o", "json").succeeds();
        assertThat(kill.out())
                .startsWith("{\"schema\":\"kvctl/node-kill/1\"")
                .containsPattern("\"leaders_lost\":\\[[^]]*\"g1\"");
        // Waits for the new leader to be elected.
        kvctl.run("cluster", "logs", "leader-of:k", "--timeout", "20s").succeeds();
        assertThat(states()).containsExactlyInAnyOrder(State.RUNNING, State.RUNNING, State.KILLED);
        assertThat(kvctl.run("get", "k", "--timeout", "20s").succeeds().out()).isEqualTo("v");

        String killed = NODES.get(states().indexOf(State.KILLED));
        assertThat(kvctl.run("stop", killed).succeeds().err())
                .isEqualTo("Nothing to stop: " + killed + " is killed.\n");
        assertThat(kvctl.run("pause", killed).fails(7).err()).startsWith(killed + " is killed: nothing to pause.");
        assertThat(kvctl.run("start", "all").succeeds().out()).contains(killed + "\tstarted\t\t");
        assertThat(kvctl.run("start", "all").succeeds().err()).isEqualTo("Nothing to start: all nodes are running.\n");
        assertThat(kvctl.run("resume", "all").succeeds().out())
                .isEqualTo("node\tstate\told_pid\tnew_pid\tleaders_lost\twithout_quorum\n");

        long before = fleet.pid("n3");
        kvctl.run("restart", "n3").succeeds();
        assertThat(fleet.pid("n3")).isNotEqualTo(before).isPositive();
        assertThat(kvctl.run("stop", "n1,n2").succeeds().out()).contains("g1\n");
        assertThat(kvctl.run("kill", "n9").fails(2).err()).contains("no node 'n9'");
        SharedCluster.giveBack();
        takeAHome();
    }

    @Test
    void aLauncherKilledOutrightLeavesNoOrphans() throws Exception {
        Kvctl.Running launcher = foreground("--nodes", "1");
        List<Long> pids = pids();
        launcher.process().destroyForcibly();
        await().atMost(30, SECONDS).until(() -> pids.stream().allMatch(ClusterIT::isGone));
        assertThat(states()).containsOnly(State.DIED);
        assertThat(kvctl.run("cluster", "up", "-d").succeeds().code()).isZero();
    }

    @Test
    void aTerminatedLauncherStopsItsNodesInOrder() throws Exception {
        Kvctl.Running launcher = foreground("--nodes", "1");
        kvctl.run("put", "k", "v").succeeds();
        launcher.process().destroy();
        Kvctl.Ran ran = launcher.end().fails(143);
        assertThat(ran.err()).contains("Data is kept in " + demo.root());
        assertThat(states()).containsOnly(State.STOPPED);
    }

    @Tag("long")
    @Test
    void aNodeThatDiesIsAnEventAndTheRestServes() throws Exception {
        Kvctl.Running launcher = foreground();
        long pid = fleet.pid("n2");
        ProcessHandle.of(pid).orElseThrow().destroyForcibly();
        await().atMost(20, SECONDS).until(() -> launcher.said().contains("n2 died (pid " + pid + ", exit code 137)"));
        kvctl.run("put", "k", "v", "--timeout", "20s").succeeds();
        kvctl.run("start", "n2").succeeds();
        await().atMost(20, SECONDS)
                .until(() -> launcher.said().contains("n2 runs again (pid " + fleet.pid("n2") + ")"));

        // A node that was started by another command also stops with the original launcher.
        long second = fleet.pid("n2");
        kvctl.run("cluster", "down").succeeds();
        assertThat(launcher.end().succeeds().err()).contains("was stopped by another command");
        assertThat(isGone(second)).isTrue();
    }

    @Test
    void D15_aLockedDataDirectoryNamesItsOwner() throws Exception {
        Path data = demo.dataDir("n1");
        ClusterDir.createDirectories(data);
        long self = ProcessHandle.current().pid();
        Files.writeString(data.resolve("lock"), Long.toString(self));
        try (FileChannel channel = FileChannel.open(data.resolve("lock"), StandardOpenOption.WRITE)) {
            assertThat(channel.tryLock()).isNotNull();
            assertThat(up("-d", "--nodes", "1").fails(8).err()).contains(data + " is in use by process " + self);
            assertThat(states()).noneMatch(State::alive);
        }
        up("-d", "--nodes", "1").succeeds();
    }

    @Test
    void aNodeThatNoClusterKnowsIsFoundAndCleaned() throws Exception {
        up("-d", "--nodes", "1").succeeds();
        long pid = fleet.pid("n1");
        demo.forgetRun("n1");
        assertThat(kvctl.run("start", "n1").fails(8).err())
                .startsWith(demo.dataDir("n1") + " is in use by process " + pid + ".\nhint: kvctl cluster clean");
        kvctl.run("cluster", "clean").fails(9);
        assertThat(isGone(pid)).isFalse();
        assertThat(kvctl.run("cluster", "clean", "--yes").succeeds().out()).contains("process " + pid);
        assertThat(isGone(pid)).isTrue();
        kvctl.run("start", "n1").succeeds();
    }

    @Test
    void aNodeThatCannotStartShowsWhyAndStopsTheRest() throws Exception {
        Kvctl.Ran ran = up("-d", "--nodes", "1", "--jvm-arg=-XX:NoSuchFlag").fails(8);
        assertThat(ran.err()).contains("NoSuchFlag").contains("stopped with exit code 1 while starting");
        assertThat(states()).noneMatch(State::alive);
        assertThat(demo.launch()).isEmpty();
    }

    @Test
    void aDryRunChangesNothing() throws Exception {
        Kvctl.Ran plan = up("--dry-run").succeeds();
        assertThat(plan.out().lines()).hasSize(4);
        assertThat(plan.out()).contains("node run --topology '" + demo.topologyFile() + "'");
        assertThat(demo.root()).doesNotExist();
    }

    @Test
    void afterSetupNodesStartFromAnArchiveOfTheirClasses() throws Exception {
        Kvctl without = new Kvctl(temp.resolve("a home"), Shipped.COMMAND, temp.resolve("cache"));
        assertThat(without.run("cluster", "up", "--dry-run").succeeds().out()).doesNotContain("SharedArchiveFile");
        Matcher archive = Pattern.compile("-XX:SharedArchiveFile=(\\S+)")
                .matcher(up("--dry-run").succeeds().out());
        assertThat(archive.find()).as("as the tests' setup has made it").isTrue();
        up("-d", "--nodes", "1").succeeds();
        assertThat(Files.readString(Path.of("/proc", Long.toString(fleet.pid("n1")), "maps")))
                .contains(archive.group(1));
    }

    private Kvctl.Ran up(String... words) throws Exception {
        return kvctl.run(upWords(words));
    }

    private String[] upWords(String... words) {
        List<String> all = new java.util.ArrayList<>(List.of(
                "cluster",
                "up",
                "--groups",
                "1",
                "--base-port",
                Integer.toString(kvctl.basePort()),
                "--wait",
                "90s",
                Kvctl.QUICK_NODES));
        all.addAll(List.of(words));
        return all.toArray(String[]::new);
    }

    private Kvctl.Running foreground(String... words) throws Exception {
        Kvctl.Running launcher = kvctl.start(upWords(words));
        await().atMost(100, SECONDS).until(() -> launcher.said().contains("Ctrl-C stops the nodes."));
        return launcher;
    }

    private List<State> states() {
        return nodes().map(demo::state).toList();
    }

    private List<Long> pids() {
        return nodes().map(fleet::pid).toList();
    }

    /** Returns the names of the nodes that have been started at least once. */
    private Stream<String> nodes() {
        return NODES.stream().filter(node -> demo.state(node) != State.NEW);
    }

    private static boolean isGone(long pid) {
        return ProcessRef.of(pid).map(ref -> ref.life() == ProcessRef.Life.GONE).orElse(true);
    }
}
