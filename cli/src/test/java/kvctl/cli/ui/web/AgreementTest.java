package kvctl.cli.ui.web;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.ObjIntConsumer;
import kvctl.Chromium;
import kvctl.cli.TestConsole;
import kvctl.cli.command.status.Status;
import kvctl.cli.core.monitor.ClusterSnapshot;
import kvctl.cli.core.monitor.NodePollResult;
import kvctl.cli.core.monitor.Viewers;
import kvctl.cli.core.output.Format;
import kvctl.cli.core.shell.Settings;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.shell.Target;
import kvctl.cli.ui.top.TopDrawing;
import kvctl.cli.ui.top.WriteRates;
import kvctl.cli.verify.workload.SystemUnderTest;
import kvctl.client.Credentials;
import kvctl.client.KvClient;
import kvctl.cluster.view.ClusterView;
import kvctl.e2e.LivePage;
import kvctl.node.sim.KvCluster;
import kvctl.node.topology.Topology;
import kvctl.protocol.Fault;
import kvctl.protocol.FaultStatus;
import kvctl.sim.Simulation;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Verifies that {@code status}, {@code top}, the web UI, {@code wait healthy} and {@code check} report each cluster
 * state consistently, both after the nodes have detected the state and, in slow motion, long before they do.
 */
final class AgreementTest {
    private static final int NODE_MS = 1_000;
    private static final long SETTLED_MS = 4_000;

    /** A failure scenario for a single group of three nodes, with the output that every view is expected to show. */
    enum State {
        HEALTHY((cluster, node) -> {}, 1, "Each group can lose 1 more node.", "survives 1 more failure"),
        KILLED(KvCluster::crash, 0, "No group can lose another node", "can't lose another node"),
        PAUSED(
                (cluster, node) -> cluster.server(node).pause(),
                0,
                "No group can lose another node",
                "can't lose another node"),
        CUT_OFF(
                (cluster, node) -> cluster.network().isolate(node),
                0,
                "No group can lose another node",
                "can't lose another node"),
        ALL_LINKS_CUT(
                (cluster, node) -> cluster.nodeIds().forEach(cluster.network()::isolate),
                -1,
                "g1 has no majority, so writes wait; active fault: f1",
                "no majority: writes wait"),
        DISK_LOST(
                (cluster, node) -> {
                    cluster.server(node).crashAndWipeDisk();
                    // Isolate the wiped node; otherwise the others would readmit it immediately.
                    cluster.network().isolate(node);
                    cluster.start(node);
                },
                0,
                "No group can lose another node",
                "can't lose another node"),
        MAJORITY_LOST(
                (cluster, node) -> {
                    cluster.crash(node % 3 + 1);
                    cluster.crash(node);
                },
                -1,
                "g1 has lost its majority: only 1 of 3 nodes is available",
                "no majority: writes wait");

        private final ObjIntConsumer<KvCluster> cause;
        private final int spare;
        private final String status;
        private final String top;

        State(ObjIntConsumer<KvCluster> cause, int spare, String status, String top) {
            this.cause = cause;
            this.spare = spare;
            this.status = status;
            this.top = top;
        }
    }

    private static final Viewers VIEWERS = new Viewers();
    private static PageServer server;

    /** The web UI in a browser, or null if no browser is installed. */
    private static LivePage page;

    private final TestConsole kv = new TestConsole();
    private KvCluster cluster;

    @BeforeAll
    static void openThePage(@TempDir Path temp) throws Exception {
        server = new PageServer(new InetSocketAddress("127.0.0.1", 0), VIEWERS, Map.of(), List::of);
        if (Chromium.isInstalled()) {
            page = LivePage.open(Files.createDirectory(temp.resolve("profile")), server.address());
        }
    }

    @AfterAll
    static void closeThePage() {
        if (page != null) {
            page.close();
        }
        server.close();
    }

    @ParameterizedTest
    @EnumSource
    void allSayTheSameOnceTheNodesHaveNoticed(State state) {
        allSayTheSame(state, "{ heartbeat: 100ms, election: 500ms }", SETTLED_MS);
    }

    @ParameterizedTest
    @EnumSource
    void allSayTheSameAtOnceInSlowMotion(State state) {
        allSayTheSame(state, "{ heartbeat: 1s, election: 5s }", 100);
    }

    private void allSayTheSame(State state, String timers, long afterMs) {
        Topology topology = Topology.parse("demo.yaml", """
                cluster: demo
                nodes: { n1: , n2: , n3: }
                groups: { g1: [n1, n2, n3] }
                node: %s
                """.formatted(timers));
        cluster = new KvCluster(new Simulation(1), topology, false).startAll();
        KvClient client = cluster.newClient().kv();
        cluster.await("leaders", () -> cluster.leader(0) != 0 && cluster.leader(1) != 0, 10 * SETTLED_MS);
        cluster.runFor(SETTLED_MS);
        state.cause.accept(cluster, afterMs == SETTLED_MS ? cluster.leader(1) : cluster.leader(1) % 3 + 1);
        cluster.runFor(afterMs);
        List<FaultStatus> faults = faults();
        ClusterView asked = cluster.await(ClusterView.ask(client, topology.shardMap(), NODE_MS), 10 * NODE_MS);
        ClusterView view = new ClusterView(asked.map(), asked.nodes(), faults);
        ClusterSnapshot moment = moment(view);

        assertThat(view.quorum(view.map().group("g1")))
                .isEqualTo(moment.quorum(view.map().group("g1")))
                .extracting("spare")
                .isEqualTo(state.spare);
        assertThat(status(view)).contains(state.status);
        assertThat(top(moment)).contains(state.top);
        String leader = SystemUnderTest.leaders(view).get("g1").node();
        assertThat(leader).as("check").isEqualTo(moment.leader(1) == 0 ? null : "n" + moment.leader(1));
        assertThat(leader != null).as("it leads until it notices").isEqualTo(state.spare >= 0 || afterMs < SETTLED_MS);
        assertThat(view.isHealthy()).as("wait healthy: %s", view.unhealthy()).isEqualTo(state == State.HEALTHY);
        assumeTrue(page != null, Chromium.NOT_INSTALLED_MESSAGE);
        await().atMost(Duration.ofMinutes(1)).untilAsserted(() -> {
            VIEWERS.show(moment, List.of());
            assertThat(page.ask("document.getElementById('state')?.textContent"))
                    .endsWith(state.top);
            String figures =
                    page.ask("[...document.querySelectorAll('.figure')].map(each => each.ariaLabel).join(';')");
            assertThat(figures.split(";")).hasSize(3).allSatisfy(figure -> isDrawnAsItIs(figure, view));
        });
    }

    /**
     * Asserts that the web UI's label for a node matches the node's actual state.
     *
     * @param label a label such as {@code n1: leader, 2 followers}
     */
    private static void isDrawnAsItIs(String figure, ClusterView view) {
        ClusterView.Node node = view.node(figure.charAt(1) - '0');
        int followers = view.quorum(view.map().group("g1")).connectedVoters() - 1;
        if (!node.isUp()) {
            assertThat(figure).endsWith(": down, not running");
        } else if (node.equals(view.leader(1))) {
            assertThat(figure).contains(": leader, " + (followers == 0 ? "no" : followers) + " follower");
        } else {
            assertThat(figure).contains(": " + node.replica(1).role() + ", ");
        }
    }

    /** Returns the cut links as a fault, in the form that nodes report after a fault command. */
    private List<FaultStatus> faults() {
        List<FaultStatus.Rule> cuts = cluster.nodeIds().stream()
                .flatMap(one -> cluster.nodeIds().stream()
                        .filter(other -> one < other && cluster.network().isCut(one, other))
                        .map(other -> new FaultStatus.Rule(new Fault.Cut(one, other), 0, 0)))
                .toList();
        return cuts.isEmpty() ? List.of() : List.of(new FaultStatus("f1", "isolate", 0, 0, 0, cuts));
    }

    /**
     * Converts a cluster view to the snapshot that the web UI and {@code top} would build from the same node responses.
     */
    private ClusterSnapshot moment(ClusterView view) {
        Map<Integer, ClusterSnapshot.Seen> seen = new HashMap<>();
        for (ClusterView.Node node : view.nodes()) {
            int id = node.place().nodeId();
            NodePollResult look = NodePollResult.of(node.status(), node.problem());
            seen.put(id, new ClusterSnapshot.Seen(node.isUp() ? "up" : "down", look.sight(), view.inForce()));
        }
        return new ClusterSnapshot("demo", view.map(), seen, List.of());
    }

    private String top(ClusterSnapshot moment) {
        TopDrawing.Look look = new TopDrawing.Look(1, 0, List.of(), false);
        return String.join("\n", TopDrawing.draw(kv.console(), moment, new WriteRates(), look, 100, 24));
    }

    private String status(ClusterView view) {
        Target target = new Target("demo", "id", List.of("127.0.0.1:7101"), null, Credentials.NONE);
        try (Shell shell = new Shell(kv.console(), Settings.of(Map.of()).withFormat(Format.TABLE))) {
            new Status(shell).show(view, Map.of(), target);
        }
        return kv.out();
    }
}
