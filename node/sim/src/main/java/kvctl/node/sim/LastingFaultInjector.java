package kvctl.node.sim;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import kvctl.node.kv.KvStateMachine;
import kvctl.node.sim.LastingFault.Kind;
import kvctl.node.sim.LastingFault.Onset;
import kvctl.node.topology.FailureDomains;
import kvctl.node.topology.NodeFiles;
import kvctl.protocol.ShardMap;
import kvctl.sim.LinkFaults;
import org.jspecify.annotations.Nullable;

/** Injects up to two {@linkplain LastingFault lasting faults}, and knows which nodes and links really work. */
final class LastingFaultInjector {
    static final int SLOW_SYNC_MS = 55;

    /** The memory that {@code storage: memory} needs for a row in addition to its key and value. */
    private static final int ROW_OVERHEAD_BYTES = 88;

    private static final int CLOCK_STEP_MS = 20;
    private static final LinkFaults LOSSY = new LinkFaults(200, 300, 0.8, 0, 0, 0, 0);
    private static final LinkFaults DELAYED = new LinkFaults(600_000, 300, 0, 0, 0, 0, 0);
    private static final LinkFaults UNORDERED = new LinkFaults(200, 2_000, 0, 0.3, 1, 0, 0);

    private final SimKvCluster cluster;
    private final RandomGenerator random;
    private final List<LastingFault> faults = new ArrayList<>();

    /** The space that each small disk had for new replicas when its fault began, by node id. */
    private final Map<Integer, Long> spareBytes = new TreeMap<>();

    private ShardMap mapBeforeFaults;
    private @Nullable Kind kindDuringAction;
    private boolean isRecurringFaultActive;
    private long lastChangeUs;

    LastingFaultInjector(SimKvCluster cluster, RandomGenerator random) {
        this.cluster = cluster;
        this.random = random;
    }

    /** Chooses and starts the faults. Most seeds lose a node, so that the other fault meets a repair. */
    void start() {
        mapBeforeFaults = cluster.shardMap();
        Onset onset = pick(List.of(Onset.values()));
        Kind kind = pick(List.of(Kind.values()));
        if (onset == Onset.DURING_ACTION || random.nextInt(onset == Onset.AT_ONCE ? 4 : 2) > 0) {
            Kind first = switch (random.nextInt(3)) {
                case 0 -> pick(List.of(Kind.values()));
                case 1 -> Kind.LOST_DOMAIN;
                default -> Kind.CRASH;
            };
            addAtRandomNodes(first, Onset.AT_ONCE);
        }
        if (onset == Onset.DURING_ACTION && kind != Kind.SMALL_DISKS) {
            kindDuringAction = kind;
        } else {
            addAtRandomNodes(kind, kind == Kind.SMALL_DISKS ? Onset.AT_ONCE : onset);
        }
        apply();
    }

    private <T> T pick(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    private void addAtRandomNodes(Kind kind, Onset onset) {
        // An idle disk is not measured.
        int nodeId = pick(kind == Kind.SLOW_DISK ? mapBeforeFaults.owner(0).nodeIds() : cluster.nodeIds());
        add(
                kind,
                onset,
                nodeId,
                pick(cluster.nodeIds().stream().filter(id -> id != nodeId).toList()));
    }

    private void add(Kind kind, Onset onset, int nodeId, int peerId) {
        FailureDomains domains = FailureDomains.of(mapBeforeFaults.nodes());
        List<Integer> nodeIds = switch (kind) {
            case LOST_DOMAIN -> domains.nodeIdsIn(domains.domainOf(nodeId));
            case ALL_DISKS_SLOW -> cluster.nodeIds();
            case SMALL_DISKS ->
                cluster.nodeIds().stream().filter(id -> id != nodeId).toList();
            default -> kind.isOnLink() ? List.of(nodeId, peerId) : List.of(nodeId);
        };
        faults.add(new LastingFault(kind, onset, nodeIds));
        for (int id : kind == Kind.SMALL_DISKS ? nodeIds : List.<Integer>of()) {
            ShardMap.Group group = pick(mapBeforeFaults.dataGroups());
            long bytes = measureReplica(group.nodeIds().get(0), group.groupId());
            spareBytes.put(id, bytes * pick(List.of(0, 7, 9, 40)) / 10);
        }
    }

    /** Starts the fault that has been waiting for an action, usually at the action's target. */
    void onAction(int leaderId, int targetId) {
        if (kindDuringAction != null && leaderId != 0 && leaderId != targetId) {
            boolean hitsTarget = random.nextInt(4) > 0;
            add(
                    kindDuringAction,
                    Onset.DURING_ACTION,
                    hitsTarget ? targetId : leaderId,
                    hitsTarget ? leaderId : targetId);
            kindDuringAction = null;
            apply();
        }
    }

    void setRecurringFaultActive(boolean isActive) {
        isRecurringFaultActive = isActive;
        apply();
    }

    void removeAll() {
        faults.clear();
        spareBytes.clear();
        kindDuringAction = null;
        apply();
    }

    private void apply() {
        lastChangeUs = cluster.simulation().nowUs();
        cluster.simulation().trace().addComment(lastChangeUs, () -> "lasting faults: " + active());
        for (SimServer server : cluster.servers()) {
            int id = server.nodeId();
            if (has(id, Kind.CRASH) || has(id, Kind.LOST_DOMAIN)) {
                cluster.crashNode(id);
            } else {
                cluster.startNode(id);
            }
            if (server.isUpAndNotPaused() && has(id, Kind.PAUSE)) {
                server.pause();
            } else if (server.isPaused() && !has(id, Kind.PAUSE)) {
                server.resume();
            }
            server.setMinSyncMs(has(id, Kind.SLOW_DISK) || has(id, Kind.ALL_DISKS_SLOW) ? SLOW_SYNC_MS : 0);
        }
        cluster.network().healAll();
        cluster.network().setFaults(LinkFaults.NONE);
        active().forEach(this::applyToNetwork);
        tick();
    }

    private void applyToNetwork(LastingFault fault) {
        int from = fault.nodeIds().get(0);
        int to = fault.nodeIds().getLast();
        switch (fault.kind()) {
            case ISOLATION -> cluster.network().isolate(from);
            case ONE_WAY_CUT -> cluster.network().cutLink(from, to);
            case CUT_LINK -> {
                cluster.network().cutLink(from, to);
                cluster.network().cutLink(to, from);
            }
            case LOSSY_LINK -> {
                cluster.network().setFaults(from, to, LOSSY);
                cluster.network().setFaults(to, from, LOSSY);
            }
            case DELAYED_LINK -> cluster.network().setFaults(from, to, DELAYED);
            case UNORDERED_LINK -> cluster.network().setFaults(from, to, UNORDERED);
            default -> {}
        }
    }

    /** Advances the fast clocks, and lets new replicas use up space. Must be called once per poll interval. */
    void tick() {
        for (SimServer server : cluster.servers()) {
            int id = server.nodeId();
            long freeBytes = spareBytes.containsKey(id)
                    ? 2 * NodeFiles.DISK_LOW_WATERMARK_BYTES + remainingSpareBytes(id)
                    : Long.MAX_VALUE;
            server.disk().setFreeBytes(has(id, Kind.FULL_DISK) ? 0 : freeBytes);
            if (has(id, Kind.FAST_CLOCK) && server.isUpAndNotPaused()) {
                server.advanceClock(CLOCK_STEP_MS);
            }
        }
    }

    /** Returns the space that a node still has for new replicas, which is negative if they have used its reserve. */
    long remainingSpareBytes(int nodeId) {
        return !spareBytes.containsKey(nodeId)
                ? Long.MAX_VALUE
                : spareBytes.get(nodeId)
                        - mapBeforeFaults.dataGroups().stream()
                                .filter(group -> !group.nodeIds().contains(nodeId))
                                .mapToLong(group -> measureReplica(nodeId, group.groupId()))
                                .sum();
    }

    private long measureReplica(int nodeId, int groupId) {
        SimServer server = cluster.server(nodeId);
        KvStateMachine machine = server.isUp() ? server.core().stateMachine(groupId) : null;
        long bytes = 0;
        for (int shard = 0; machine != null && shard < mapBeforeFaults.shardGroups().length; shard++) {
            if (mapBeforeFaults.shardGroups()[shard] == groupId) {
                bytes += machine.shardSizeBytes(shard) + ROW_OVERHEAD_BYTES * machine.keyCount(shard);
            }
        }
        return bytes;
    }

    // --- The truth about the cluster ---

    /** Returns the faults that have begun, including a recurring one between its occurrences. */
    List<LastingFault> all() {
        return faults;
    }

    private List<LastingFault> active() {
        return faults.stream()
                .filter(fault -> fault.onset() != Onset.RECURRING || isRecurringFaultActive)
                .toList();
    }

    /** Returns the time at which a fault last began or ended. */
    long lastChangeUs() {
        return lastChangeUs;
    }

    boolean has(int nodeId, Kind kind) {
        return has(nodeId, each -> each == kind);
    }

    boolean has(int nodeId, Predicate<Kind> filter) {
        return active().stream()
                .anyMatch(fault -> filter.test(fault.kind()) && fault.nodeIds().contains(nodeId));
    }

    boolean hasAny(Kind... kinds) {
        return faults.stream().anyMatch(fault -> List.of(kinds).contains(fault.kind()));
    }

    boolean isLost(int nodeId) {
        return has(nodeId, Kind::silencesNodes);
    }

    /** Returns whether two nodes run and exchange messages reliably and in time. */
    boolean areLinked(int a, int b) {
        return !isLost(a)
                && !isLost(b)
                && (a == b
                        || active().stream()
                                .noneMatch(fault -> fault.kind().isOnLink()
                                        && fault.kind() != Kind.UNORDERED_LINK
                                        && fault.nodeIds().containsAll(List.of(a, b))));
    }

    /** Returns the nodes that are linked to a node, including that node unless it is lost. */
    List<Integer> linkedTo(int nodeId) {
        return cluster.nodeIds().stream().filter(id -> areLinked(nodeId, id)).toList();
    }
}
