package kvctl.node.sim;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import kvctl.client.KvClient;
import kvctl.node.migration.MigrationLimits;
import kvctl.node.placement.PlacementManager;
import kvctl.node.sim.CapacityScenario.Job;
import kvctl.protocol.Change;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;
import kvctl.raft.RaftStatus;
import kvctl.sim.Simulation;
import org.jspecify.annotations.Nullable;

/**
 * Checks that a cluster does not mistake its own work for a fault (HAZARDS A14, M18). It runs a {@link CapacityScenario}
 * on nodes with production limits and timing, and looks only at terms, at the latency of writes and at the bytes sent.
 */
final class CapacityChecker {
    private static final int STEP_MS = 250;

    /** This exceeds the time after which an optional move can follow an election or another move. */
    private static final int QUIET_MS = 16_000;

    private static final int TIMEOUT_MS = 120_000;

    /** Under a load, a group may try two other leaders, and balancing may follow each trial. */
    private static final int MAX_MOVES_UNDER_LOAD = 4;

    private static final int LOAD_MS = 80_000;
    private static final int COPY_S = 12;
    private static final int PUT_BATCH_BYTES = 32 << 10;
    private static final int MAX_COPY_BYTES = 3_000_000;

    private final CapacityScenario scenario;
    private final SimKvCluster cluster;
    private final KvClient client;
    private final Map<Integer, byte[]> keyByGroup = new TreeMap<>();

    /** The time of the fastest write in each term, by group id. */
    private final Map<Integer, TreeMap<Long, Long>> fastestWriteMs = new TreeMap<>();

    private final List<Long> writeTimesMs = new ArrayList<>();
    private final List<String> decisions = new ArrayList<>();
    private final long[] bytesByShard;

    CapacityChecker(Simulation simulation, CapacityScenario scenario) {
        this.scenario = scenario;
        this.cluster = new SimKvCluster(simulation, scenario.topology(), MigrationLimits.DEFAULT, false)
                .enableAutomaticPlacement(
                        PlacementManager.POLL_INTERVAL_MS, message -> decisions.add(nowMs() + " ms: " + message));
        this.client = cluster.withClientTimeout(TIMEOUT_MS).newClient().kv();
        this.bytesByShard = new long[cluster.shardMap().shardGroups().length];
    }

    SimKvCluster cluster() {
        return cluster;
    }

    List<String> decisions() {
        return decisions;
    }

    private long nowMs() {
        return cluster.simulation().nowUs() / 1000;
    }

    /** Runs the scenario, and throws a {@link RuleViolationException} if a property does not hold. */
    void run() {
        cluster.simulation().trace().addComment(cluster.simulation().nowUs(), scenario::toString);
        cluster.startAllNodes();
        for (int i = 0; keyByGroup.size() < scenario.groups(); i++) {
            byte[] key = SimWorkload.toLatin1Bytes("probe" + i);
            keyByGroup.put(cluster.shardMap().shardGroups()[Shards.forKey(key, bytesByShard.length)], key);
            cluster.await(client.putAsync(key, key), TIMEOUT_MS);
        }
        for (int from : cluster.nodeIds()) {
            cluster.nodeIds()
                    .forEach(to ->
                            cluster.network().setPropagationDelayUs(from, to, 500L * scenario.roundTripMs(from, to)));
        }
        switch (scenario.job()) {
            case IDLE -> {
                awaitStableLeaders();
                fastestWriteMs.forEach(this::checkNoSuccessorIsSlower);
            }
            case WRITES, READS -> checkLeadersUnderLoad();
            case SNAPSHOT, LOG_CATCH_UP, MIGRATION -> checkCopy();
        }
    }

    /** Limits the uplinks, and waits until no leader has moved for a while. */
    private void awaitStableLeaders() {
        cluster.servers().forEach(server -> server.uplink().setRate(scenario.bytesPerS()));
        long startMs = nowMs();
        for (long quietMs = 0; quietMs < QUIET_MS; ) {
            List<Long> before = terms();
            step();
            quietMs = before.equals(terms()) ? quietMs + STEP_MS : 0;
            check(
                    nowMs() - startMs < TIMEOUT_MS,
                    ClusterRule.STABLE_LEADERS,
                    "the leaders of an idle cluster keep moving");
        }
    }

    /** Sends a small write to each group, and advances the time. */
    private void step() {
        long startMs = nowMs();
        keyByGroup.forEach((groupId, key) -> {
            long term = termOf(groupId);
            boolean hasLeader = cluster.leaderId(groupId) != 0;
            client.putAsync(key, key).thenRun(() -> {
                writeTimesMs.add(nowMs() - startMs);
                if (hasLeader && term == termOf(groupId)) {
                    fastestWriteMs
                            .computeIfAbsent(groupId, id -> new TreeMap<>())
                            .merge(term, nowMs() - startMs, Math::min);
                }
            });
        });
        cluster.runFor(STEP_MS);
    }

    private long termOf(int groupId) {
        return cluster.server(1).core().raftStatus(groupId).currentTerm();
    }

    private List<Long> terms() {
        return IntStream.rangeClosed(0, scenario.groups())
                .mapToObj(this::termOf)
                .toList();
    }

    private void checkNoSuccessorIsSlower(int groupId, TreeMap<Long, Long> msByTerm) {
        List<Long> times = List.copyOf(msByTerm.values());
        for (int i = 1; i < times.size(); i++) {
            check(
                    times.get(i) <= 2 * times.get(i - 1) + 25,
                    ClusterRule.NO_SLOWER_LEADER,
                    "the writes of g" + groupId + " took these milliseconds, by term: " + msByTerm);
        }
    }

    private void checkLeadersUnderLoad() {
        byte[] value = new byte
                [scenario.job() == Job.READS
                        ? scenario.valueBytes() * (scenario.replicas() - 1)
                        : scenario.valueBytes()];
        awaitStableLeaders();
        List<Long> before = terms();
        long startBytes = sentBytes();
        for (int i = 0; i < scenario.clients(); i++) {
            byte[] key = keyByGroup.get(1 + i % scenario.groups());
            client.putAsync(key, value).thenRun(() -> repeatRequest(key, value));
        }
        cluster.runFor(LOAD_MS);
        check(
                sentBytes() - startBytes > LOAD_MS / 10_000L * scenario.bytesPerS(),
                ClusterRule.LIVENESS,
                "the load has stalled");
        for (int groupId : keyByGroup.keySet()) {
            long moves = termOf(groupId) - before.get(groupId);
            check(
                    moves <= MAX_MOVES_UNDER_LOAD,
                    ClusterRule.STABLE_LEADERS,
                    "g" + groupId + " has changed its leader " + moves + " times");
        }
    }

    private void repeatRequest(byte[] key, byte[] value) {
        (scenario.job() == Job.READS ? client.getAsync(key) : client.putAsync(key, value))
                .thenRun(() -> repeatRequest(key, value));
    }

    private long sentBytes() {
        return cluster.servers().stream()
                .mapToLong(server -> server.uplink().sentBytes())
                .sum();
    }

    /** Writes the data, and waits until all replicas have it, so that only the job's copy is measured. */
    private void fill() {
        List<Long> before = terms();
        List<CompletableFuture<?>> puts = new ArrayList<>();
        int count = Math.min(MAX_COPY_BYTES, COPY_S * scenario.bytesPerS()) / scenario.valueBytes();
        for (int i = 0; i < count; i++) {
            byte[] key = SimWorkload.toLatin1Bytes("row" + i);
            bytesByShard[Shards.forKey(key, bytesByShard.length)] += scenario.valueBytes();
            puts.add(client.putAsync(key, new byte[scenario.valueBytes()]));
            if (puts.size() == 64 || i == count - 1) {
                puts.forEach(put -> cluster.await(put, TIMEOUT_MS));
                puts.clear();
                checkNoFollowerNeedsSnapshot(before);
            }
        }
        long startMs = nowMs();
        while (!keyByGroup.keySet().stream().allMatch(this::hasReplicatedAllEntries)) {
            check(nowMs() - startMs < TIMEOUT_MS, ClusterRule.LIVENESS, "a follower does not catch up");
            cluster.runFor(STEP_MS);
            checkNoFollowerNeedsSnapshot(before);
        }
    }

    private @Nullable RaftStatus findLeaderStatus(int groupId) {
        int leaderId = cluster.leaderId(groupId);
        return leaderId == 0 ? null : cluster.server(leaderId).core().raftStatus(groupId);
    }

    private boolean hasReplicatedAllEntries(int groupId) {
        RaftStatus leader = findLeaderStatus(groupId);
        return leader != null && leader.peers().stream().allMatch(peer -> peer.matchIndex() == leader.lastLogIndex());
    }

    /** Checks the leaders of these terms. A later one may have discarded entries while it was a follower. */
    private void checkNoFollowerNeedsSnapshot(List<Long> terms) {
        for (int groupId : keyByGroup.keySet()) {
            RaftStatus leader = findLeaderStatus(groupId);
            check(
                    leader == null
                            || leader.currentTerm() != terms.get(groupId)
                            || leader.peers().stream().allMatch(peer -> peer.nextIndex() >= leader.firstLogIndex()),
                    ClusterRule.EFFICIENT_COPY,
                    "a follower that was never absent needs a snapshot");
        }
    }

    private void checkCopy() {
        fill();
        awaitStableLeaders();
        List<Long> before = terms();
        long startMs = nowMs();
        long startBytes = sentBytes();
        writeTimesMs.clear();
        long bytes = startCopy();
        // Each piece waits for its acknowledgement, which leaves a distant link idle for part of the time.
        long limitMs =
                (scenario.farMs() == 0 ? 2_000 : 4_000) * bytes / scenario.bytesPerS() + 2_000 + 60L * scenario.farMs();
        while (!isCopyComplete()) {
            check(before.equals(terms()), ClusterRule.STABLE_LEADERS, "a copy has moved a leader");
            check(
                    nowMs() - startMs < limitMs,
                    ClusterRule.EFFICIENT_COPY,
                    bytes + " bytes were not copied in " + limitMs + " ms");
            step();
        }
        // Heartbeats, probes and the small writes need up to five bytes per millisecond on each link.
        long sent = sentBytes()
                - startBytes
                - 5
                        * (nowMs() - startMs)
                        * scenario.replicas()
                        * cluster.nodeIds().size();
        check(sent <= bytes * 5 / 4, ClusterRule.EFFICIENT_COPY, sent + " bytes were sent to copy " + bytes);
        writeTimesMs.sort(null);
        long medianMs = writeTimesMs.isEmpty() ? 0 : writeTimesMs.get(writeTimesMs.size() / 2);
        // Neither a value nor an entry with several puts is ever split.
        long atomicBytes = Math.max(
                scenario.valueBytes() * scenario.replicas(), scenario.job() == Job.LOG_CATCH_UP ? PUT_BATCH_BYTES : 0);
        long valueMs = 1000 * atomicBytes / scenario.bytesPerS();
        check(
                medianMs <= 100 + 3 * (scenario.farMs() + valueMs),
                ClusterRule.EFFICIENT_COPY,
                "small writes took " + medianMs + " ms");
    }

    /** Joins a group, or adds a replica to each group. Returns the bytes that must cross the links. */
    private long startCopy() {
        List<Integer> nodeIds = cluster.nodeIds();
        if (scenario.job() != Job.MIGRATION) {
            List<Change.Placed> groups = keyByGroup.keySet().stream()
                    .map(id -> new Change.Placed("g" + id, nodeIds))
                    .toList();
            cluster.await(cluster.submitConfigChange(new Change.Place(groups)), TIMEOUT_MS);
            return Arrays.stream(bytesByShard).sum();
        }
        Change.NewGroup group = new Change.NewGroup("joined", nodeIds.subList(1, nodeIds.size()), 1);
        cluster.await(cluster.submitConfigChange(new Change.Join(List.of(group))), TIMEOUT_MS);
        return scenario.replicas()
                * IntStream.range(0, bytesByShard.length)
                        .filter(shard -> cluster.shardMap().movingTo()[shard] != ShardMap.NO_GROUP)
                        .mapToLong(shard -> bytesByShard[shard])
                        .sum();
    }

    private boolean isCopyComplete() {
        return cluster.shardMap().moves() == 0
                && keyByGroup.keySet().stream()
                        .allMatch(id -> cluster.server(1)
                                .core()
                                .raftStatus(id)
                                .members()
                                .voterNodeIds()
                                .equals(cluster.shardMap().group(id).nodeIds()));
    }

    private void check(boolean condition, ClusterRule rule, String problem) {
        RuleViolationException.throwUnless(
                condition, rule, "%s; %s; decisions %s; %s", problem, scenario, decisions, cluster);
    }
}
