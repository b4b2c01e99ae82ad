package kvctl.node.sim;

import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import kvctl.node.controller.Controller;
import kvctl.node.core.Core;
import kvctl.node.kv.KvMachine;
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
final class ClusterChecks {
    /**
     * Number of log indexes between two comparisons of replica state. Comparing is expensive because the hash reads the
     * whole state.
     */
    private static final long HASH_EVERY = 16;

    private static final long HASHES_MAX = 4_000;

    /** The state of the most advanced replica of a group. */
    static final class GroupView {
        final ShardState[] shards;
        long appliedIndex = -1;

        GroupView(int shardCount) {
            shards = new ShardState[shardCount];
        }

        ShardState.Status status(int shardId) {
            return shards[shardId] == null ? ShardState.Status.GONE : shards[shardId].status();
        }

        boolean serves(int shardId) {
            ShardState.Status status = status(shardId);
            return status == ShardState.Status.SERVING || status == ShardState.Status.COPYING;
        }
    }

    /** The progress of a node at the time of its last inspection. */
    private static final class NodeView {
        final Map<Integer, Long> applied = new HashMap<>();
        int incarnation;
        int forgot;
        long number;
        long revision;
    }

    private final int shardCount;
    private final boolean hashing;
    private final CoverageTracker underway;
    private final TreeMap<Integer, GroupView> groups = new TreeMap<>();
    private final TreeMap<Integer, NodeView> nodes = new TreeMap<>();
    private final Map<String, Integer> servedUnder = new HashMap<>();
    private final Map<Integer, Map<Long, Long>> hashes = new HashMap<>();
    private ShardMap newest;
    private long configurations;
    private long finishedMoves;
    private Runnable changed = () -> {};

    /**
     * Creates a checker that starts from the initial shard map.
     *
     * @param compareHashes whether to compare hashes of the replicas' full states, which is slow when the states are
     *     large
     * @param coverage is notified of the migration phase of each shard
     */
    ClusterChecks(ShardMap first, boolean hashing, CoverageTracker underway) {
        this.underway = underway;
        this.shardCount = first.shardGroups().length;
        this.newest = first;
        this.hashing = hashing;
    }

    /** Sets the listener that is called whenever a group's shard states or the latest shard map change. */
    void onChange(Runnable reaction) {
        changed = reaction;
    }

    GroupView group(int groupId) {
        return groups.computeIfAbsent(groupId, id -> new GroupView(shardCount));
    }

    /** Returns the latest shard map that any controller replica has applied. */
    ShardMap newest() {
        return newest;
    }

    /** Returns the number of configurations created so far, excluding the initial one. */
    long configurations() {
        return configurations;
    }

    /** Returns the number of shard migrations completed so far. */
    long finishedMoves() {
        return finishedMoves;
    }

    void stepped(SimServer server) {
        Core core = server.core();
        NodeView view = nodes.computeIfAbsent(server.nodeId(), id -> new NodeView());
        if (view.incarnation != server.incarnation()) {
            view.incarnation = server.incarnation();
            view.applied.clear();
        }
        if (view.forgot != server.forgot()) {
            // The node's disk was rolled back or replaced, so it may legitimately have an older shard map.
            view.forgot = server.forgot();
            view.number = 0;
            view.revision = 0;
        }
        boolean news = checkMap(server, view);
        for (int groupId : core.groups()) {
            if (groupId == ShardMap.CONTROLLER) {
                news |= checkController(core.controller());
                continue;
            }
            KvMachine machine = core.machine(groupId);
            long applied = machine.lastApplied();
            Long before = view.applied.put(groupId, applied);
            if (before == null || before != applied) {
                if (hashing && applied % HASH_EVERY == 0) {
                    checkHash(server, groupId, machine, applied);
                }
                news |= advance(groupId, machine, applied);
            }
        }
        if (news) {
            changed.run();
        }
    }

    private boolean checkMap(SimServer server, NodeView view) {
        ShardMap map = server.core().map();
        RuleViolation.unless(
                map.number() >= view.number && map.revision() >= view.revision,
                Rule.CONFIGURATIONS_IN_ORDER,
                "n%d goes back from configuration %d, revision %d to %d, %d",
                server.nodeId(),
                view.number,
                view.revision,
                map.number(),
                map.revision());
        boolean news = map.revision() != view.revision;
        view.number = map.number();
        view.revision = map.revision();
        return news;
    }

    private boolean checkController(Controller controller) {
        ShardMap map = controller.map();
        if (map.revision() <= newest.revision()) {
            return false;
        }
        RuleViolation.unless(
                map.number() >= newest.number(),
                Rule.CONFIGURATIONS_IN_ORDER,
                "configuration %d comes after %d",
                map.number(),
                newest.number());
        if (map.number() > newest.number()) {
            configurations += map.number() - newest.number();
            checkAllInPlace(map);
        }
        for (int shard = 0; shard < shardCount; shard++) {
            if (newest.movingTo()[shard] != 0 && map.shardGroups()[shard] == newest.movingTo()[shard]) {
                finishedMoves++;
            }
        }
        newest = map;
        groups.forEach((groupId, view) -> {
            for (int shard = 0; shard < shardCount; shard++) {
                tell(groupId, view, shard);
            }
        });
        return true;
    }

    private void tell(int groupId, GroupView view, int shard) {
        underway.shard(
                groupId,
                shard,
                switch (view.status(shard)) {
                    case SERVING, GONE -> null;
                    case COPYING -> Coverage.Operation.COPY;
                    case RECEIVING -> Coverage.Operation.INSTALL;
                    case FROZEN ->
                        newest.shardGroups()[shard] == groupId ? Coverage.Operation.FREEZE : Coverage.Operation.CLEAR;
                });
    }

    /** Checks that all migrations of earlier configurations have finished when a new configuration starts. */
    private void checkAllInPlace(ShardMap map) {
        for (int shard = 0; shard < shardCount; shard++) {
            int owner = map.shardGroups()[shard];
            if (owner == ShardMap.NO_GROUP || group(owner).appliedIndex < 0) {
                continue;
            }
            RuleViolation.unless(
                    group(owner).serves(shard),
                    Rule.ONE_CHANGE_AT_A_TIME,
                    "configuration %d begins, and shard %d is %s in its owner, group %d",
                    map.number(),
                    shard,
                    group(owner).status(shard),
                    owner);
        }
    }

    private void checkHash(SimServer server, int groupId, KvMachine machine, long applied) {
        Map<Long, Long> known = hashes.computeIfAbsent(groupId, id -> new HashMap<>());
        if (known.size() > HASHES_MAX) {
            known.clear();
        }
        long hash = machine.stateHash();
        Long other = known.putIfAbsent(applied, hash);
        RuleViolation.unless(
                other == null || other == hash,
                Rule.EQUAL_REPLICAS,
                "n%d has another state of group %d at index %d than a replica before it",
                server.nodeId(),
                groupId,
                applied);
    }

    /** Counts the rows of a shard by scanning the given replica. Returns 0 if the replica does not serve the shard. */
    static long rows(KvMachine machine, int shardId) {
        long rows = 0;
        byte[] from = new byte[0];
        while (machine.scan(new Request.Scan(shardId, new byte[0], from, Limits.MAX_PAGE_ROWS))
                instanceof Response.Page page) {
            rows += page.rows().size();
            if (!page.more()) {
                break;
            }
            byte[] last = page.rows().get(page.rows().size() - 1).key();
            from = Arrays.copyOf(last, last.length + 1);
        }
        return rows;
    }

    private boolean advance(int groupId, KvMachine machine, long applied) {
        GroupView view = group(groupId);
        if (applied <= view.appliedIndex) {
            return false;
        }
        view.appliedIndex = applied;
        boolean news = false;
        for (int shard = 0; shard < shardCount; shard++) {
            ShardState before = view.shards[shard];
            ShardState now = machine.shard(shard);
            view.shards[shard] = now;
            boolean same = before != null
                    && before.status() == now.status()
                    && before.number() == now.number()
                    && Arrays.equals(before.cursor(), now.cursor());
            if (!same) {
                news = true;
                checkOwner(groupId, view, shard, now);
                tell(groupId, view, shard);
            }
        }
        return news;
    }

    private void checkOwner(int groupId, GroupView view, int shard, ShardState now) {
        if (now.status() == ShardState.Status.SERVING) {
            Integer other = servedUnder.putIfAbsent(shard + "/" + now.number(), groupId);
            RuleViolation.unless(
                    other == null || other == groupId,
                    Rule.ONE_OWNER,
                    "groups %d and %d both served shard %d under configuration %d",
                    other,
                    groupId,
                    shard,
                    now.number());
        }
        if (!view.serves(shard)) {
            return;
        }
        groups.forEach((otherId, other) -> RuleViolation.unless(
                otherId == groupId || !other.serves(shard),
                Rule.ONE_OWNER,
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
