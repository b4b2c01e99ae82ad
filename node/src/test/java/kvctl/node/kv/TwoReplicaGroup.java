package kvctl.node.kv;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.SortedSet;
import kvctl.protocol.Response;
import kvctl.raft.Entry;

/**
 * A test fixture for a group of two replicas that share one log. The leader applies each entry immediately; the other
 * replica lags behind and sometimes installs snapshots.
 */
final class TwoReplicaGroup {
    final int id;
    final KvFixture leader;
    final KvFixture lagging;
    private final List<Entry> log = new ArrayList<>();
    private final List<Object> replies = new ArrayList<>();

    TwoReplicaGroup(int id, int sessionsPerShard, SortedSet<Integer> initialShards) {
        this.id = id;
        leader = new KvFixture(id, sessionsPerShard, initialShards);
        lagging = new KvFixture(id, sessionsPerShard, initialShards);
    }

    Response propose(byte[] command) {
        return propose(List.of(command)).get(0);
    }

    /** Appends the commands to the log, applies them on the leader in one batch and returns the responses. */
    List<Response> propose(List<byte[]> commands) {
        List<Entry> entries = leader.entriesForCommands(commands);
        List<Object> responses = leader.apply(entries);
        log.addAll(entries);
        replies.addAll(responses);
        return responses.stream().map(Response.class::cast).toList();
    }

    /** Randomly restarts or crashes a replica, installs a snapshot, or lets the lagging replica catch up. */
    void injectRandomFault(Random random) {
        KvFixture replica = random.nextBoolean() ? leader : lagging;
        switch (random.nextInt(12)) {
            case 0 -> replica.restart();
            case 1 -> replica.crash(random.nextInt(3));
            case 2 -> lagging.installSnapshotFrom(leader, 1 + random.nextInt(300));
            case 3, 4, 5 -> catchUp(lagging, random.nextInt(20), random);
            default -> {}
        }
        catchUp(leader, Integer.MAX_VALUE, random);
    }

    /**
     * Applies up to {@code maxEntries} missing entries to a replica in random batches, and verifies that the responses
     * match the original ones.
     */
    void catchUp(KvFixture replica, int maxEntries, Random random) {
        int remaining = maxEntries;
        while (replica.machine().lastApplied() < log.size() && remaining > 0) {
            int from = (int) replica.machine().lastApplied();
            int to = from + Math.min(Math.min(remaining, log.size() - from), 1 + random.nextInt(9));
            List<Object> replayed = replica.apply(log.subList(from, to));
            if (!replayed.equals(replies.subList(from, to))) {
                throw new AssertionError("replicas differ: " + replayed + " for " + replies.subList(from, to));
            }
            remaining -= to - from;
        }
    }

    KvFixture randomReplica(Random random) {
        return random.nextInt(3) == 0 ? lagging : leader;
    }

    ShardState shardState(int shardId) {
        return leader.machine().shardState(shardId);
    }
}
