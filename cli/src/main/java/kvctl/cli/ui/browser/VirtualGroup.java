package kvctl.cli.ui.browser;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import kvctl.cli.core.monitor.ClusterSnapshot;
import kvctl.cli.core.monitor.LiveCluster.Happened;
import kvctl.cluster.SlowMotion;
import kvctl.node.core.ReplicaDiagnostics;
import kvctl.node.loop.NodeEventLog;
import kvctl.protocol.EntryText;
import kvctl.protocol.Fault;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.NodeSight;
import kvctl.protocol.ShardMap;
import kvctl.raft.RaftConfig;
import kvctl.raft.RaftStatus;
import kvctl.sim.LinkFaults;
import kvctl.sim.SimCluster;
import kvctl.sim.SimNode;
import kvctl.sim.Simulation;

/**
 * A Raft group of five simulated nodes, which reports its state to the web UI in the same form as a real cluster.
 *
 * <p>Time advances in ticks of UI time, the time that the user perceives. In slow motion, less virtual time passes per
 * tick. Injected delays take as long in UI time as they do on a real cluster.
 */
final class VirtualGroup {
    static final int TICK_MS = 100;
    static final int GROUP = SimCluster.GROUP;

    private static final int NODES = 5;
    private static final int ENTRIES = 20;

    /**
     * The UI time at which the simulation starts. It is not 0, because the web UI treats a timestamp of 0 as absent.
     */
    private static final long FIRST_MS = 1_000_000;

    private final SimCluster cluster;
    private final ShardMap map;
    private final Map<Integer, Watched> nodes = new LinkedHashMap<>();
    private final Map<String, FaultStatus> faults = new LinkedHashMap<>();
    private final List<Happened> news = new ArrayList<>();
    private int slow = 1;
    private int ticks;
    private long tickBeganUs;

    /** Tracks one simulated node and its last observed state. */
    private final class Watched {
        final SimNode node;
        final NodeEventLog diary = new NodeEventLog(VirtualGroup.this::nowMs);
        long told;
        RaftStatus status;
        NodeSight sight;
        List<EntryText> entries = List.of();
        String state = "up";

        Watched(SimNode node) {
            this.node = node;
            node.setMessageObserver(diary);
        }

        void follow() {
            RaftStatus before = status;
            status = node.isUp() ? node.status(GROUP) : null;
            if (before != null && status != null) {
                diary.recordStateChange(before, status, node.nowMs());
            }
        }

        ClusterSnapshot.Seen seen() {
            if (node.isRunning()) {
                RaftStatus now = node.status(GROUP);
                long writes = node.stateMachine(GROUP).state().commands();
                NodeSight.Replica replica =
                        ReplicaDiagnostics.of(node.replicas(), now, node.nowMs(), 0, writes, peer -> true);
                sight = new NodeSight(node.nodeId(), nowMs(), List.of(replica), List.of());
                entries = node.replicas().lastEntries(GROUP, ENTRIES).stream()
                        .map(entry -> new EntryText(GROUP, entry.index(), entry.term(), VirtualClient.text(entry)))
                        .toList();
            }
            return new ClusterSnapshot.Seen(state, sight, faults(), List.of(), entries);
        }
    }

    VirtualGroup(long seed) {
        List<Integer> ids = new ArrayList<>();
        List<ShardMap.Node> places = new ArrayList<>();
        for (int id = 1; id <= NODES; id++) {
            ids.add(id);
            places.add(new ShardMap.Node(id, "n" + id, "", 0));
        }
        ShardMap.Group group = new ShardMap.Group(GROUP, "g1", ids, 0);
        map = new ShardMap(1, 1, "", new int[] {GROUP}, new int[1], List.of(group), places, ShardMap.Steering.FREE);
        RaftConfig usual = new RaftConfig(1, ids);
        // Disable log compaction, because the client reads values directly from the log.
        RaftConfig.Limits whole = usual.limits().withSnapshotThresholds(Integer.MAX_VALUE, 1L << 40, 0);
        cluster = new SimCluster(
                new Simulation(seed),
                new SimCluster.Options(
                        NODES,
                        1,
                        usual.heartbeatMs(),
                        usual.electionTimeoutMinMs(),
                        usual.electionTimeoutMaxMs(),
                        whole,
                        0));
        cluster.nodes().forEach(node -> nodes.put(node.nodeId(), new Watched(node)));
        cluster.simulation().afterEachEvent(() -> nodes.values().forEach(Watched::follow));
        cluster.startAll();
    }

    SimCluster cluster() {
        return cluster;
    }

    ShardMap map() {
        return map;
    }

    // --- Time ---

    int ticks() {
        return ticks;
    }

    /** Returns the current UI time, which slow motion does not slow down. */
    long nowMs() {
        return FIRST_MS + (long) ticks * TICK_MS + (cluster.simulation().nowUs() - tickBeganUs) * slow / 1000;
    }

    void tick() {
        cluster.simulation().runFor(TICK_MS * 1000L / slow);
        ticks++;
        tickBeganUs = cluster.simulation().nowUs();
    }

    // --- State and events ---

    ClusterSnapshot look() {
        Map<Integer, ClusterSnapshot.Seen> seen = new HashMap<>();
        nodes.forEach((id, node) -> seen.put(id, node.seen()));
        return new ClusterSnapshot("simulated", map, seen, List.of());
    }

    /** Returns the events that have occurred since the previous call. */
    List<Happened> takeNews() {
        List<Happened> taken = new ArrayList<>(news);
        news.clear();
        nodes.forEach((id, node) -> node.diary.eventsAfter(node.told).forEach(event -> {
            node.told = event.number();
            taken.add(new Happened(id, event));
        }));
        return taken;
    }

    private void tell(int nodeId, String kind, String text) {
        news.add(new Happened(nodeId, new NodeSight.Event(0, nowMs(), kind, 0, 0, 0, 0, text)));
    }

    // --- Process control ---

    String state(int nodeId) {
        return nodes.get(nodeId).state;
    }

    /**
     * Starts, resumes, pauses or kills a node so that it is in the given state.
     *
     * @param state {@code up}, {@code paused} or {@code killed}
     */
    void become(int nodeId, String state) {
        Watched watched = nodes.get(nodeId);
        if (state.equals(watched.state)) {
            return;
        } else if (state.equals("killed")) {
            cluster.crash(nodeId);
            watched.status = null;
        } else if (state.equals("paused")) {
            cluster.pause(nodeId);
        } else if (watched.node.isUp()) {
            cluster.resume(nodeId);
        } else {
            cluster.start(nodeId);
        }
        watched.state = state;
        tell(nodeId, "state", state);
    }

    // --- Fault injection ---

    List<FaultStatus> faults() {
        return List.copyOf(faults.values());
    }

    /**
     * Activates a fault, replacing any active fault with the same id.
     *
     * @param rules the link cuts, link delays or slow-motion clock rules that make up the fault
     */
    void inject(String id, String text, List<Fault> rules) {
        List<FaultStatus.Rule> counted =
                rules.stream().map(rule -> new FaultStatus.Rule(rule, 0, 0)).toList();
        faults.put(id, new FaultStatus(id, text, 0, 0, 0, counted));
        tell(1, "fault", id + " " + text);
        obey();
    }

    void heal(String id) {
        FaultStatus healed = faults.remove(id);
        if (healed != null) {
            tell(1, "healed", id + " " + healed.description());
            obey();
        }
    }

    private void obey() {
        slow = SlowMotion.factor(faults.values());
        long[][] delaysUs = new long[NODES + 1][NODES + 1];
        cluster.heal();
        for (FaultStatus fault : faults.values()) {
            for (FaultStatus.Rule rule : fault.rules()) {
                if (rule.fault() instanceof Fault.Cut cut) {
                    cluster.network().cut(cut.from(), cut.to());
                } else if (rule.fault() instanceof Fault.Delay delay) {
                    delaysUs[delay.from()][delay.to()] += delay.delayMs() * 1000L / slow;
                }
            }
        }
        LinkFaults sound = LinkFaults.NONE;
        for (int from : nodes.keySet()) {
            for (int to : nodes.keySet()) {
                long delayUs = sound.delayMinUs() + delaysUs[from][to];
                cluster.network().setFaults(from, to, new LinkFaults(delayUs, sound.delayMeanUs(), 0, 0, 0, 0, 0));
            }
        }
    }
}
