package kvctl.cli.ui.browser;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import kvctl.cli.core.monitor.ClusterPoller.NodeEvent;
import kvctl.cli.core.monitor.ClusterSnapshot;
import kvctl.cli.core.monitor.NodeState;
import kvctl.cluster.SlowMotion;
import kvctl.node.core.ReplicaDiagnostics;
import kvctl.node.loop.NodeEventLog;
import kvctl.protocol.EntryText;
import kvctl.protocol.Fault;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.NodeSight;
import kvctl.protocol.ShardMap;
import kvctl.raft.Message;
import kvctl.raft.RaftConfig;
import kvctl.raft.RaftStatus;
import kvctl.sim.SimCluster;
import kvctl.sim.SimNode;
import kvctl.sim.Simulation;
import org.jspecify.annotations.Nullable;

/**
 * A Raft group of five simulated nodes, which reports its state to the web UI in the same form as a real cluster.
 *
 * <p>Time advances in ticks of UI time, the time that the user perceives. In slow motion, less virtual time passes per
 * tick. Injected delays take as long in UI time as they do on a real cluster. In slow motion, messages take longer
 * than they do there, so that the user can follow them.
 */
final class SimulatedRaftGroup {
    static final int TICK_MS = 100;
    static final int GROUP_ID = SimCluster.GROUP;

    private static final int NODE_COUNT = 5;
    private static final int REPORTED_ENTRY_COUNT = 20;

    /** The travel time of a message in slow motion, in UI time. */
    private static final int SLOW_MESSAGE_MS = 500;

    /** Limits that travel time in virtual time, where it must stay far below the election timeout. */
    private static final int MAX_VIRTUAL_MESSAGE_MS = 50;

    /**
     * The initial value of the web UI's clock, which slow motion does not affect. It is not 0, because the web UI
     * treats a timestamp of 0 as absent.
     */
    private static final long START_TIME_MS = 1_000_000;

    private final SimCluster cluster;
    private final ShardMap map;
    private final Map<Integer, NodeTracker> nodes = new LinkedHashMap<>();
    private final Map<String, FaultStatus> faults = new LinkedHashMap<>();
    private final List<NodeEvent> pendingEvents = new ArrayList<>();
    private final SimulatedMessages messages;

    /** The injected delay of each link in UI time, indexed by the ids of the sender and the receiver. */
    private long[][] delaysMs = new long[NODE_COUNT + 1][NODE_COUNT + 1];

    private int slowFactor = 1;
    private int ticks;
    private long tickStartUs;

    /** Tracks one simulated node and its last observed state. */
    private final class NodeTracker {
        final SimNode node;
        final NodeEventLog eventLog = new NodeEventLog(SimulatedRaftGroup.this::nowMs);
        long lastEventNumber;

        @Nullable
        RaftStatus status;

        NodeSight diagnostics;
        List<EntryText> entries = List.of();
        NodeState state = NodeState.UP;

        NodeTracker(SimNode node) {
            this.node = node;
            node.setMessageObserver((groupId, to, message) -> {
                eventLog.send(groupId, to, message);
                interceptIfDelayed(node.nodeId(), to, message);
            });
        }

        void recordStatusChange() {
            RaftStatus before = status;
            status = node.isUp() ? node.status(GROUP_ID) : null;
            if (before != null && status != null) {
                eventLog.recordElectionEvents(before, status, node.nowMs());
            }
        }

        ClusterSnapshot.ObservedNode captureState() {
            if (node.isUpAndNotPaused()) {
                RaftStatus current = node.status(GROUP_ID);
                long writes = node.stateMachine(GROUP_ID).state().commands();
                NodeSight.Replica replica =
                        ReplicaDiagnostics.forReplica(node.replicas(), current, node.nowMs(), 0, writes, peer -> true);
                diagnostics = new NodeSight(node.nodeId(), nowMs(), List.of(replica), List.of());
                entries = node.replicas().logTail(GROUP_ID, REPORTED_ENTRY_COUNT).stream()
                        .map(entry -> new EntryText(
                                GROUP_ID, entry.index(), entry.term(), SimulatedGroupClient.describeLogEntry(entry)))
                        .toList();
            }
            return new ClusterSnapshot.ObservedNode(state, diagnostics, faults(), List.of(), entries);
        }
    }

    SimulatedRaftGroup(long seed) {
        List<Integer> ids = new ArrayList<>();
        List<ShardMap.Node> mapNodes = new ArrayList<>();
        for (int id = 1; id <= NODE_COUNT; id++) {
            ids.add(id);
            mapNodes.add(new ShardMap.Node(id, "n" + id, "", 0));
        }
        ShardMap.Group group = new ShardMap.Group(GROUP_ID, "g1", ids, 0);
        map = new ShardMap(
                1, 1, "", new int[] {GROUP_ID}, new int[1], List.of(group), mapNodes, ShardMap.Steering.FREE);
        RaftConfig defaults = new RaftConfig(1, ids);
        // Disable log compaction, because the client reads values directly from the log.
        RaftConfig.Limits noCompaction = defaults.limits().withSnapshotThresholds(Integer.MAX_VALUE, 1L << 40, 0);
        cluster = new SimCluster(
                new Simulation(seed),
                new SimCluster.ClusterOptions(
                        NODE_COUNT,
                        1,
                        defaults.heartbeatMs(),
                        defaults.electionTimeoutMinMs(),
                        defaults.electionTimeoutMaxMs(),
                        noCompaction,
                        0));
        messages = new SimulatedMessages(cluster);
        cluster.nodes().forEach(node -> nodes.put(node.nodeId(), new NodeTracker(node)));
        cluster.simulation().setAfterEventHook(() -> nodes.values().forEach(NodeTracker::recordStatusChange));
        cluster.startAll();
    }

    SimCluster cluster() {
        return cluster;
    }

    ShardMap shardMap() {
        return map;
    }

    // --- Messages ---

    SimulatedMessages messages() {
        return messages;
    }

    private void interceptIfDelayed(int from, int to, Message message) {
        if (delaysMs[from][to] > 0) {
            messages.intercept(from, to, message, nowMs(), delaysMs[from][to]);
            scheduleArrivals();
        }
    }

    private void scheduleArrivals() {
        messages.scheduleArrivals(nowMs(), START_TIME_MS + (ticks + 1L) * TICK_MS, slowFactor);
    }

    // --- Time ---

    int tickCount() {
        return ticks;
    }

    /**
     * Returns the current time on the web UI's clock, which, unlike the simulator's virtual time, is not affected by
     * slow motion.
     */
    long nowMs() {
        return START_TIME_MS
                + (long) ticks * TICK_MS
                + (cluster.simulation().nowUs() - tickStartUs) * slowFactor / 1000;
    }

    void tick() {
        scheduleArrivals();
        cluster.simulation().runFor(TICK_MS * 1000L / slowFactor);
        ticks++;
        tickStartUs = cluster.simulation().nowUs();
    }

    // --- State and events ---

    ClusterSnapshot captureState() {
        Map<Integer, ClusterSnapshot.ObservedNode> nodeStates = new HashMap<>();
        nodes.forEach((id, node) -> nodeStates.put(id, node.captureState()));
        return new ClusterSnapshot("simulated", map, nodeStates, List.of());
    }

    /** Returns the events that have occurred since the previous call. */
    List<NodeEvent> drainEvents() {
        List<NodeEvent> events = new ArrayList<>(pendingEvents);
        pendingEvents.clear();
        nodes.forEach((id, node) -> node.eventLog
                .eventsAfter(node.lastEventNumber)
                .forEach(event -> {
                    node.lastEventNumber = event.number();
                    events.add(new NodeEvent(id, event));
                }));
        return events;
    }

    private void recordEvent(int nodeId, String kind, String text) {
        pendingEvents.add(new NodeEvent(nodeId, new NodeSight.Event(0, nowMs(), kind, 0, 0, 0, 0, text)));
    }

    // --- Process control ---

    NodeState processState(int nodeId) {
        return nodes.get(nodeId).state;
    }

    /**
     * Starts, resumes, pauses or kills a node so that it is in the given state.
     *
     * @param state {@code UP}, {@code PAUSED} or {@code KILLED}
     */
    void setProcessState(int nodeId, NodeState state) {
        NodeTracker tracker = nodes.get(nodeId);
        if (state == tracker.state) {
            return;
        } else if (state == NodeState.KILLED) {
            cluster.crash(nodeId);
            tracker.status = null;
        } else if (state == NodeState.PAUSED) {
            cluster.pause(nodeId);
        } else if (tracker.node.isUp()) {
            cluster.resume(nodeId);
        } else {
            cluster.start(nodeId);
        }
        tracker.state = state;
        recordEvent(nodeId, "state", state.text());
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
    void injectFault(String id, String text, List<Fault> rules) {
        List<FaultStatus.Rule> statusRules =
                rules.stream().map(rule -> new FaultStatus.Rule(rule, 0, 0)).toList();
        faults.put(id, new FaultStatus(id, text, 0, 0, 0, statusRules));
        recordEvent(1, "fault", id + " " + text);
        applyFaultsToNetwork();
    }

    void healFault(String id) {
        FaultStatus healed = faults.remove(id);
        if (healed != null) {
            recordEvent(1, "healed", id + " " + healed.description());
            applyFaultsToNetwork();
        }
    }

    private void applyFaultsToNetwork() {
        slowFactor = SlowMotion.factor(faults.values());
        long slowMessageMs = Math.min(SLOW_MESSAGE_MS, MAX_VIRTUAL_MESSAGE_MS * slowFactor);
        delaysMs = new long[NODE_COUNT + 1][NODE_COUNT + 1];
        cluster.healAllLinks();
        for (FaultStatus fault : faults.values()) {
            for (FaultStatus.Rule rule : fault.rules()) {
                if (rule.fault() instanceof Fault.Cut cut) {
                    cluster.network().cutLink(cut.from(), cut.to());
                } else if (rule.fault() instanceof Fault.Delay delay) {
                    delaysMs[delay.from()][delay.to()] +=
                            fault.id().equals(SlowMotion.ID) ? slowMessageMs : delay.delayMs();
                }
            }
        }
    }
}
