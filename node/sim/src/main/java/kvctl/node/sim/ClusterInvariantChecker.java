package kvctl.node.sim;

import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import kvctl.node.controller.Controller;
import kvctl.node.core.NodeCore;
import kvctl.node.kv.KvStateMachine;
import kvctl.node.kv.ShardState;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;

/**
 * Checks the safety invariants of a simulated cluster by inspecting each node after every event-loop iteration.
 *
 * <p>A group's state is defined as the furthest state that any of its replicas has ever applied, because a lagging
 * replica may report that the group serves a shard that it has already given up.
 */
final class ClusterInvariantChecker {
    /**
     * Number of log indexes between two comparisons of replica state. Comparing is expensive because the hash reads the
     * whole state.
     */
    private static final long HASH_INTERVAL = 16;

    private static final long MAX_CACHED_HASHES = 4_000;

    /** The state of the most advanced replica of a group. */
    static final class ObservedGroupState {
        final ShardState[] shards;
        long appliedIndex = -1;

        /** For each term, the last entry of that term that is known to have been applied. */
        final Map<Long, Long> appliedIndexByTerm = new HashMap<>();

        ObservedGroupState(int shardCount) {
            shards = new ShardState[shardCount];
        }

        ShardState.Status status(int shardId) {
            return shards[shardId] == null ? ShardState.Status.GONE : shards[shardId].status();
        }

        boolean servesShard(int shardId) {
            ShardState.Status status = status(shardId);
            return status == ShardState.Status.SERVING || status == ShardState.Status.COPYING;
        }
    }

    /** A node's applied log indexes and shard map version at the time of its last inspection. */
    private static final class ObservedNodeState {
        final Map<Integer, Long> applied = new HashMap<>();
        int incarnation;
        int diskLosses;
        long number;
        long revision;
    }

    private final int shardCount;
    private final boolean compareHashes;
    private final FaultCoverageTracker coverage;
    private final TreeMap<Integer, ObservedGroupState> groups = new TreeMap<>();
    private final TreeMap<Integer, ObservedNodeState> nodes = new TreeMap<>();
    private final Map<String, Integer> ownerByShardAndConfig = new HashMap<>();
    private final Map<Integer, Map<Long, Long>> hashes = new HashMap<>();
    private ShardMap latestMap;
    private long migrationNumber = 1;
    private long configurationCount;
    private long completedMigrations;
    private Runnable changeListener = () -> {};

    /**
     * Creates a checker that starts from the initial shard map.
     *
     * @param compareHashes whether to compare hashes of the replicas' full states, which is slow when the states are
     *     large
     * @param coverage is notified of the migration phase of each shard
     */
    ClusterInvariantChecker(ShardMap initialMap, boolean compareHashes, FaultCoverageTracker coverage) {
        this.coverage = coverage;
        this.shardCount = initialMap.shardGroups().length;
        this.latestMap = initialMap;
        this.compareHashes = compareHashes;
    }

    /** Sets the listener that is called whenever a group's shard states or the latest shard map change. */
    void setChangeListener(Runnable listener) {
        changeListener = listener;
    }

    ObservedGroupState observedGroupState(int groupId) {
        return groups.computeIfAbsent(groupId, id -> new ObservedGroupState(shardCount));
    }

    /** Returns the latest shard map that any controller replica has applied. */
    ShardMap latestShardMap() {
        return latestMap;
    }

    /** Returns the number of configurations created so far, excluding the initial one. */
    long configurationCount() {
        return configurationCount;
    }

    /** Returns the number of shard migrations completed so far. */
    long completedMigrationCount() {
        return completedMigrations;
    }

    /**
     * Returns whether the entry of a write that only its leader has acknowledged is known to have been applied. That is
     * always the case if the leader has not been replaced and the cluster is quiescent.
     */
    boolean wasAppliedInOwnTerm(Response.Accepted write) {
        return observedGroupState(write.groupId()).appliedIndexByTerm.getOrDefault(write.term(), 0L) >= write.index();
    }

    void checkNode(SimServer server) {
        NodeCore core = server.core();
        ObservedNodeState view = nodes.computeIfAbsent(server.nodeId(), id -> new ObservedNodeState());
        if (view.incarnation != server.startCount()) {
            view.incarnation = server.startCount();
            view.applied.clear();
        }
        if (view.diskLosses != server.diskLossCount()) {
            // The node's disk was rolled back or replaced, so it may legitimately have an older shard map.
            view.diskLosses = server.diskLossCount();
            view.number = 0;
            view.revision = 0;
        }
        boolean changed = checkShardMapIsMonotonic(server, view);
        for (int groupId : core.localGroupIds()) {
            if (groupId == ShardMap.CONTROLLER) {
                changed |= checkControllerShardMap(core.controllerStateMachine());
                continue;
            }
            KvStateMachine machine = core.stateMachine(groupId);
            long applied = machine.lastApplied();
            Long before = view.applied.put(groupId, applied);
            if (before == null || before != applied) {
                if (compareHashes && applied % HASH_INTERVAL == 0) {
                    checkStateHash(server, groupId, machine, applied);
                }
                changed |= updateObservedGroupState(groupId, machine, applied);
            }
        }
        if (changed) {
            changeListener.run();
        }
    }

    private boolean checkShardMapIsMonotonic(SimServer server, ObservedNodeState view) {
        ShardMap map = server.core().shardMap();
        RuleViolationException.throwUnless(
                map.number() >= view.number && map.revision() >= view.revision,
                ClusterRule.CONFIGURATIONS_IN_ORDER,
                "n%d went back from configuration %d, revision %d to configuration %d, revision %d",
                server.nodeId(),
                view.number,
                view.revision,
                map.number(),
                map.revision());
        boolean changed = map.revision() != view.revision;
        view.number = map.number();
        view.revision = map.revision();
        return changed;
    }

    private boolean checkControllerShardMap(Controller controller) {
        ShardMap map = controller.shardMap();
        if (map.revision() <= latestMap.revision()) {
            return false;
        }
        RuleViolationException.throwUnless(
                map.number() >= latestMap.number(),
                ClusterRule.CONFIGURATIONS_IN_ORDER,
                "configuration %d comes after %d",
                map.number(),
                latestMap.number());
        if (map.number() > latestMap.number()) {
            configurationCount += map.number() - latestMap.number();
        }
        long newMigrationNumber = controller.desiredMembership().migrations().numberOr(map.number());
        if (newMigrationNumber > migrationNumber) {
            migrationNumber = newMigrationNumber;
            checkMigrationsFinished(map);
        }
        for (int shard = 0; shard < shardCount; shard++) {
            if (latestMap.movingTo()[shard] != 0
                    && map.shardGroups()[shard] == latestMap.movingTo()[shard]) {
                completedMigrations++;
            }
        }
        latestMap = map;
        groups.forEach((groupId, view) -> {
            for (int shard = 0; shard < shardCount; shard++) {
                reportMigrationPhase(groupId, view, shard);
            }
        });
        return true;
    }

    private void reportMigrationPhase(int groupId, ObservedGroupState view, int shard) {
        coverage.setMigrationPhase(
                groupId,
                shard,
                switch (view.status(shard)) {
                    case SERVING, GONE -> null;
                    case COPYING -> FaultCoverage.Operation.COPY;
                    case RECEIVING -> FaultCoverage.Operation.INSTALL;
                    case FROZEN ->
                        latestMap.shardGroups()[shard] == groupId
                                ? FaultCoverage.Operation.FREEZE
                                : FaultCoverage.Operation.CLEAR;
                });
    }

    /** Checks that all migrations of earlier configurations have ended when a new one may move shards. */
    private void checkMigrationsFinished(ShardMap map) {
        for (int shard = 0; shard < shardCount; shard++) {
            int owner = map.shardGroups()[shard];
            if (owner == ShardMap.NO_GROUP || observedGroupState(owner).appliedIndex < 0) {
                continue;
            }
            RuleViolationException.throwUnless(
                    observedGroupState(owner).servesShard(shard),
                    ClusterRule.ONE_CHANGE_AT_A_TIME,
                    "configuration %d started while shard %d is %s in its owner, group %d",
                    map.number(),
                    shard,
                    observedGroupState(owner).status(shard),
                    owner);
        }
    }

    private void checkStateHash(SimServer server, int groupId, KvStateMachine machine, long applied) {
        Map<Long, Long> known = hashes.computeIfAbsent(groupId, id -> new HashMap<>());
        if (known.size() > MAX_CACHED_HASHES) {
            known.clear();
        }
        long hash = machine.stateHash();
        Long other = known.putIfAbsent(applied, hash);
        RuleViolationException.throwUnless(
                other == null || other == hash,
                ClusterRule.EQUAL_REPLICAS,
                "the state of n%d for group %d at index %d differs from that of another replica",
                server.nodeId(),
                groupId,
                applied);
    }

    /** Checks that a replica in a settled cluster has no recorded changes, and no rows of a shard that it does not serve. */
    static void checkNoRowsAreLeftOver(SimServer server, int groupId) {
        List<String> dataTables = List.of("kv", "sessions", "ends");
        for (String name : Stream.concat(dataTables.stream(), Stream.of("changes", "touched"))
                .toList()) {
            Set<Integer> shardIds = new TreeSet<>();
            server.storage().groupTables(groupId).table(name).scan(new byte[0], Integer.MAX_VALUE, (key, row) -> {
                shardIds.add((key[0] & 0xff) << 8 | key[1] & 0xff);
                return true;
            });
            shardIds.removeIf(id -> dataTables.contains(name)
                    && server.core().stateMachine(groupId).servesShard(id));
            RuleViolationException.throwUnless(
                    shardIds.isEmpty(),
                    ClusterRule.NO_LEFTOVERS,
                    "group %d has rows of shards %s in the table %s",
                    groupId,
                    shardIds,
                    name);
        }
    }

    /** Counts the rows of a shard by scanning the given replica. Returns 0 if the replica does not serve the shard. */
    static long countRows(KvStateMachine machine, int shardId) {
        long rows = 0;
        byte[] from = new byte[0];
        while (machine.reader().scan(new Request.Scan(shardId, new byte[0], from, Limits.MAX_PAGE_ROWS))
                instanceof Response.Page page) {
            rows += page.rows().size();
            if (!page.more()) {
                break;
            }
            byte[] last = page.rows().getLast().key();
            from = Arrays.copyOf(last, last.length + 1);
        }
        return rows;
    }

    private boolean updateObservedGroupState(int groupId, KvStateMachine machine, long applied) {
        ObservedGroupState view = observedGroupState(groupId);
        if (applied <= view.appliedIndex) {
            return false;
        }
        view.appliedIndex = applied;
        view.appliedIndexByTerm.put(machine.lastAppliedTerm(), applied);
        boolean changed = false;
        for (int shard = 0; shard < shardCount; shard++) {
            ShardState before = view.shards[shard];
            ShardState now = machine.shardState(shard);
            view.shards[shard] = now;
            boolean same = before != null
                    && before.status() == now.status()
                    && before.configNumber() == now.configNumber()
                    && Arrays.equals(before.cursor(), now.cursor());
            if (!same) {
                changed = true;
                checkSingleOwner(groupId, view, shard, now);
                reportMigrationPhase(groupId, view, shard);
            }
        }
        return changed;
    }

    private void checkSingleOwner(int groupId, ObservedGroupState view, int shard, ShardState now) {
        if (now.status() == ShardState.Status.SERVING) {
            Integer other = ownerByShardAndConfig.putIfAbsent(shard + "/" + now.configNumber(), groupId);
            RuleViolationException.throwUnless(
                    other == null || other == groupId,
                    ClusterRule.ONE_OWNER,
                    "groups %d and %d both served shard %d under configuration %d",
                    other,
                    groupId,
                    shard,
                    now.configNumber());
        }
        if (!view.servesShard(shard)) {
            return;
        }
        groups.forEach((otherId, other) -> RuleViolationException.throwUnless(
                otherId == groupId || !other.servesShard(shard),
                ClusterRule.ONE_OWNER,
                "groups %d (index %d) and %d (index %d) serve shard %d: %s, %s",
                groupId,
                view.appliedIndex,
                otherId,
                other.appliedIndex,
                shard,
                now,
                other.shards[shard]));
    }
}
