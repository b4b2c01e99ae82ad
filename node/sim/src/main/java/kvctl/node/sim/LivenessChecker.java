package kvctl.node.sim;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import kvctl.client.KvClient;
import kvctl.client.Watch;
import kvctl.protocol.Change;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;
import kvctl.raft.RaftStatus;

/**
 * Checks that a healthy majority makes progress, whatever faults the other nodes have (HAZARDS M17). The phase begins
 * with the requests and changes that the random faults have left in flight, and with a {@link FaultyMinority}. Its only
 * oracle is what a user sees: requests that succeed in time, events that arrive, and changes that finish.
 */
final class LivenessChecker {
    /** The 20 s of the README, scaled like the election timeout, which is 500 ms on real nodes. */
    private static final int PROMISED_MS = 20_000 * ClusterRunParameters.ELECTION_TIMEOUT_MS / 500;

    /**
     * The most that the promise is postponed while a faulty node's copies fill a link. The manual exempts such a node,
     * and the time for which it stays exempt is not scaled.
     */
    private static final int MAX_BUSY_MS = 6_000;

    /** The limit for changes and watches, for which no time is promised. */
    private static final int LIMIT_MS = 20_000;

    /** The number of consecutive rounds of requests that must succeed at normal speed. They span several elections. */
    private static final int STEADY_ROUNDS = 20;

    /** The number of those rounds in which a request may be slow. Rarer faults are too weak to move a leader. */
    private static final int MAX_SLOW_ROUNDS = 2;

    /** The factor by which a clock may be slow before it noticeably delays the retries of a migration. */
    private static final int MAX_CLOCK_SLOWDOWN = 10;

    private static final int PAUSE_MS = 60;
    private static final int CLIENT_TIMEOUT_MS = 2_000;

    /** The number of steps of a flush for which a request on healthy nodes may have to wait. */
    private static final int MAX_FLUSH_STEPS = 14;

    /** A client, and the groups that must serve it at normal speed. */
    private record Probe(String name, SimKvCluster.Client client, Predicate<ShardMap.Group> groups) {}

    private final SimKvCluster cluster;
    private final RandomGenerator random;
    private final long normalUs;
    private final List<byte[]> keysByShard = new ArrayList<>();
    private FaultyMinority minority;
    private String lastProblem = "";
    private boolean hasFinished;

    /** The time that the latest rounds at normal speed have taken. It only confirms that speed, so no limit counts it. */
    private long confirmationUs;

    LivenessChecker(SimKvCluster cluster, SimLimits limits) {
        this.cluster = cluster;
        this.random = cluster.simulation().newRandom("liveness");
        // The clients evict each other from a small session table, after which a write passes through the log twice.
        int flushSteps = MAX_FLUSH_STEPS * (limits.hasSmallSessionTables() ? 2 : 1);
        this.normalUs = 1000L * (ClusterRunParameters.ELECTION_TIMEOUT_MS + flushSteps * limits.flushStepMs());
    }

    /** Returns the kinds of the faults under which the cluster has passed all checks. */
    Set<Object> survivedFaults() {
        return hasFinished && !minority.nodeIds().isEmpty() ? minority.kinds() : Set.of();
    }

    /**
     * Runs the phase on a cluster whose random faults have been healed at this instant, and heals it again.
     *
     * @param oldClient a client that has lived through the random faults
     */
    void run(SimKvCluster.Client oldClient) {
        for (SimServer server : cluster.servers()) {
            server.disk().cancelPendingFailures();
        }
        minority = new FaultyMinority(cluster, random, chooseFaultyNodes());
        cluster.simulation().trace().addComment(nowUs(), minority::toString);
        minority.start();
        oldClient.transport().partitionFromNodes(minority.hiddenNodeIds());
        cluster.withClientTimeout(CLIENT_TIMEOUT_MS);
        int nodeId = pick(healthyNodeIds());
        SimKvCluster.Client tunneled = newClientThatReachesOnly(nodeId);
        SimKvCluster.Client gateway = cluster.newColocatedClient(nodeId);
        // A group does not notice a fault on the link between its leader and a node that is not one of its members.
        Predicate<ShardMap.Group> hasHealthyLeader = group -> !isLedByFaultyNode(group.groupId());
        // The old client is a forwarded client too if it cannot reach a group's leader.
        Predicate<ShardMap.Group> isTimed = group ->
                !minority.hasWeakDrop() || !minority.hiddenNodeIds().contains(cluster.leaderId(group.groupId()));
        List<Probe> probes = List.of(
                new Probe("an old client", oldClient, isTimed),
                new Probe(
                        "a client that reaches only n" + nodeId,
                        tunneled,
                        hasReplicaOn(nodeId).or(hasHealthyLeader)),
                new Probe("the gateway of n" + nodeId, gateway, hasReplicaOn(nodeId)));
        // An injected drop loses whole requests between two nodes, and the manual says that a weak one moves no leader.
        hasFinished = awaitNormalSpeed(minority.hasWeakDrop() ? probes.subList(0, 1) : probes)
                && awaitMigrations()
                && checkNewClientAndWatch(nodeId, tunneled.kv())
                && moveShard(oldClient.kv())
                && moveReplica(oldClient.kv());
        minority.heal();
        cluster.healLinks();
    }

    private long nowUs() {
        return cluster.simulation().nowUs();
    }

    private <T> T pick(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    private List<Integer> healthyNodeIds() {
        return cluster.nodeIds().stream()
                .filter(id -> !minority.nodeIds().contains(id))
                .toList();
    }

    /** Returns whether a faulty node leads a group. A starved leader keeps its followers even while it is paused. */
    private boolean isLedByFaultyNode(int groupId) {
        int leaderId = cluster.leaderId(groupId);
        return leaderId != 0
                ? minority.nodeIds().contains(leaderId)
                : findStatuses(healthyNodeIds(), groupId).stream()
                        .anyMatch(status -> minority.nodeIds().contains(status.leaderId()));
    }

    private SimKvCluster.Client newClientThatReachesOnly(int nodeId) {
        SimKvCluster.Client client = cluster.newClient();
        Set<Integer> others = new TreeSet<>(cluster.nodeIds());
        others.remove(nodeId);
        client.transport().partitionFromNodes(others);
        return client;
    }

    // --- The premise ---

    /** Chooses as many nodes as leave a majority in each group, and tries a leader first. */
    private List<Integer> chooseFaultyNodes() {
        List<Integer> remaining = new ArrayList<>(cluster.nodeIds());
        List<Integer> faultyIds = new ArrayList<>();
        int leaderId = cluster.leaderId(pick(cluster.shardMap().groups()).groupId());
        while (!remaining.isEmpty()) {
            Integer id = remaining.contains(leaderId) ? leaderId : pick(remaining);
            remaining.remove(id);
            faultyIds.add(id);
            if (!hasHealthyMajorities(faultyIds)) {
                faultyIds.remove(id);
            }
        }
        return faultyIds;
    }

    /** Returns whether each group has a majority without these nodes, both of its present and of its desired voters. */
    private boolean hasHealthyMajorities(List<Integer> faultyIds) {
        for (ShardMap.Group group : cluster.shardMap().groups()) {
            List<Integer> healthyIds = cluster.nodeIds().stream()
                    .filter(id -> !faultyIds.contains(id) && !isRecovering(id, group.groupId()))
                    .toList();
            if (group.nodeIds().stream().filter(healthyIds::contains).count() < group.majority()) {
                return false;
            }
            List<RaftStatus> replicas = findStatuses(healthyIds, group.groupId());
            long newestIndex =
                    replicas.stream().mapToLong(RaftStatus::membersIndex).max().orElse(0);
            boolean hasVoter = false;
            for (RaftStatus status : replicas) {
                boolean isVoter = status.members().hasVoterOnNode(status.nodeId());
                // The only healthy replica that knows the present voters may be one that they have replaced.
                boolean isNewest = newestIndex > 0 && status.membersIndex() == newestIndex;
                if ((isVoter || isNewest) && !status.members().isQuorum(healthyIds::contains)) {
                    return false;
                }
                hasVoter |= isVoter;
            }
            // A group that is growing may have only learners on the healthy nodes.
            if (!replicas.isEmpty() && !hasVoter) {
                return false;
            }
        }
        return true;
    }

    private boolean isRecovering(int nodeId, int groupId) {
        SimServer server = cluster.server(nodeId);
        return !server.isUp() || server.storage().isReplicaRecovering(groupId);
    }

    private boolean isBusy(int nodeId) {
        SimServer server = cluster.server(nodeId);
        return server.isUp() && server.core().load().isBusy();
    }

    private List<RaftStatus> findStatuses(List<Integer> nodeIds, int groupId) {
        return nodeIds.stream()
                .map(cluster::server)
                .filter(server -> server.isUp() && server.core().localGroupIds().contains(groupId))
                .map(server -> server.core().raftStatus(groupId))
                .toList();
    }

    private boolean retry(String goal, long limitMs, BooleanSupplier attempt) {
        return retry(goal, limitMs, () -> false, attempt);
    }

    /**
     * Repeats an attempt until it succeeds, and fails the run if that takes too long. Returns false if a change that was
     * in flight has taken the healthy majority from a group, or if the goal is exempt when its time has run out.
     */
    private boolean retry(String goal, long limitMs, BooleanSupplier isExempt, BooleanSupplier attempt) {
        long deadlineUs = nowUs() + 1000 * limitMs;
        long busyUs = 0;
        for (long startUs = nowUs(); !attempt.getAsBoolean(); cluster.runFor(PAUSE_MS)) {
            busyUs += minority.nodeIds().stream().anyMatch(this::isBusy) ? nowUs() - startUs : 0;
            startUs = nowUs();
            if (!minority.nodeIds().isEmpty() && !hasHealthyMajorities(minority.nodeIds())) {
                return false;
            }
            boolean isInTime = nowUs() < deadlineUs + Math.min(busyUs, 1000L * MAX_BUSY_MS) + confirmationUs;
            if (!isInTime && isExempt.getAsBoolean()) {
                return false;
            }
            RuleViolationException.throwUnless(
                    isInTime,
                    ClusterRule.LIVENESS,
                    "no %s within %d ms; %s; %s; %s",
                    goal,
                    limitMs,
                    lastProblem,
                    minority,
                    cluster);
        }
        confirmationUs = 0;
        return true;
    }

    /** Returns whether the shard moves to a group whose leader's clock is too slow for any time limit to apply. */
    private boolean isMovingToSlowClock(int shard) {
        int groupId = cluster.shardMap().movingTo()[shard];
        int leaderId = groupId == ShardMap.NO_GROUP ? 0 : cluster.leaderId(groupId);
        return leaderId != 0
                && cluster.server(leaderId).faultInjector().toSkewedDurationMs(MAX_CLOCK_SLOWDOWN * 1000L) < 1000;
    }

    private boolean isAnyShardMovingToSlowClock() {
        return IntStream.range(0, cluster.shardMap().movingTo().length).anyMatch(this::isMovingToSlowClock);
    }

    // --- What users see ---

    private boolean awaitNormalSpeed(List<Probe> probes) {
        long rampEndUs = nowUs() + 1000L * minority.rampMs();
        List<Set<String>> slowByRound = new ArrayList<>();
        return retry("normal speed", minority.rampMs() + PROMISED_MS + STEADY_ROUNDS * PAUSE_MS, () -> {
            Map<String, CompletableFuture<?>> requests = new TreeMap<>();
            for (Probe probe : probes) {
                probe.client().transport().closeIdleConnections(CLIENT_TIMEOUT_MS);
                findKeys(probe.groups()).forEach((group, key) -> {
                    requests.put(
                            "a write to " + group + " by " + probe.name(),
                            probe.client().kv().putAsync(key, key));
                    requests.put(
                            "a read of " + group + " by " + probe.name(),
                            probe.client().kv().getAsync(key));
                });
            }
            long startUs = nowUs();
            Set<String> slow = findFailures(requests, normalUs);
            confirmationUs = slow.isEmpty() && nowUs() >= rampEndUs ? confirmationUs + nowUs() - startUs : 0;
            slowByRound.add(slow);
            while (!slowByRound.isEmpty() && (nowUs() < rampEndUs || isAnyTooOftenSlow(slow, slowByRound))) {
                slowByRound.remove(0);
            }
            return slowByRound.size() >= STEADY_ROUNDS;
        });
    }

    private static boolean isAnyTooOftenSlow(Set<String> names, List<Set<String>> slowByRound) {
        return names.stream()
                .anyMatch(name -> slowByRound.stream()
                                .filter(round -> round.contains(name))
                                .count()
                        > MAX_SLOW_ROUNDS);
    }

    private static Predicate<ShardMap.Group> hasReplicaOn(int nodeId) {
        return group -> group.nodeIds().contains(nodeId);
    }

    /** Returns a key for each of these groups, by group name. Omits the shards that a slow clock can keep frozen. */
    private Map<String, byte[]> findKeys(Predicate<ShardMap.Group> groups) {
        ShardMap map = cluster.shardMap();
        int shards = map.shardGroups().length;
        for (int i = 0; keysByShard.size() < shards; i++) {
            byte[] key = SimWorkload.toLatin1Bytes("live" + i);
            if (Shards.forKey(key, shards) == keysByShard.size()) {
                keysByShard.add(key);
            }
        }
        Map<String, byte[]> keys = new TreeMap<>();
        for (int shard = 0; shard < shards; shard++) {
            if (groups.test(map.owner(shard)) && !isMovingToSlowClock(shard)) {
                keys.put(map.owner(shard).name(), keysByShard.get(shard));
            }
        }
        return keys;
    }

    /** Waits for the requests, and returns the names of those that have not succeeded in time. */
    private Set<String> findFailures(Map<String, CompletableFuture<?>> requests, long limitUs) {
        cluster.simulation().runUntil(() -> requests.values().stream().allMatch(CompletableFuture::isDone), limitUs);
        Set<String> names = new TreeSet<>();
        requests.forEach((name, request) -> {
            String problem = request.handle((result, failure) ->
                            failure == null ? "" : KvClient.failure(failure).getMessage())
                    .getNow("it was too slow");
            if (!problem.isEmpty()) {
                lastProblem = "the last problem was " + name + ": " + problem;
                names.add(name);
            }
        });
        return names;
    }

    private boolean succeeds(String name, CompletableFuture<?> request) {
        return findFailures(Map.of(name, request), 1000L * LIMIT_MS).isEmpty();
    }

    private boolean checkNewClientAndWatch(int nodeId, KvClient watcher) {
        byte[] key =
                findKeys(hasReplicaOn(nodeId)).values().stream().findFirst().orElse(null);
        return key == null
                || retry("event for a write by a new client", LIMIT_MS, () -> {
                    try (Watch watch = watcher.watch(KeyEvent.Scope.KEY, key, null)) {
                        KvClient writer = newClientThatReachesOnly(nodeId).kv();
                        return succeeds("the watch", watch.begun())
                                && succeeds("the write", writer.putAsync(key, key))
                                && succeeds("the event", watch.nextAsync());
                    }
                });
    }

    private boolean awaitMigrations() {
        return retry(
                "end of the migrations",
                LIMIT_MS,
                this::isAnyShardMovingToSlowClock,
                () -> cluster.shardMap().moves() == 0);
    }

    private boolean moveShard(KvClient client) {
        ShardMap map = cluster.shardMap();
        int shard = random.nextInt(map.shardGroups().length);
        ShardMap.Group target = pick(map.dataGroups());
        BooleanSupplier isSettled = () -> cluster.shardMap().group(target.groupId()) == null
                || cluster.shardMap().shardGroups()[shard] == target.groupId();
        return retry("move of a shard", LIMIT_MS, this::isAnyShardMovingToSlowClock, () -> {
            if (!isSettled.getAsBoolean() && cluster.shardMap().moves() == 0) {
                Change move = new Change.Move(shard, target.name());
                succeeds("the move", client.admin().reconfigureAsync(move, 0, false));
            }
            return isSettled.getAsBoolean();
        });
    }

    /** Ignores the other groups, whose replicas may have been sent to a faulty node before the phase began. */
    private boolean hasDesiredMembers(ShardMap.Group group) {
        int leaderId = cluster.leaderId(ShardMap.CONTROLLER);
        return leaderId != 0
                && cluster.server(leaderId)
                        .core()
                        .controllerStateMachine()
                        .desiredMembership()
                        .assignmentOf(group)
                        .isComplete();
    }

    /** Replaces a faulty member of a group, unless no node is free or the cluster does that by itself. */
    private boolean moveReplica(KvClient client) {
        ShardMap.Group group = pick(cluster.shardMap().dataGroups());
        List<Integer> memberIds = new ArrayList<>(group.nodeIds());
        List<Integer> freeIds =
                healthyNodeIds().stream().filter(id -> !memberIds.contains(id)).toList();
        if (cluster.topology().service().replaceAfterMs() != 0
                || freeIds.isEmpty()
                || !memberIds.removeAll(minority.nodeIds())) {
            return true;
        }
        memberIds.add(pick(freeIds));
        memberIds.sort(null);
        Change place = new Change.Place(List.of(new Change.Placed(group.name(), memberIds)));
        return retry("move of a replica", LIMIT_MS, () -> {
            ShardMap.Group current = cluster.shardMap().group(group.groupId());
            if (current != null && !current.nodeIds().equals(memberIds)) {
                succeeds("the change", client.admin().reconfigureAsync(place, 0, false));
                return false;
            }
            return hasDesiredMembers(group);
        });
    }
}
