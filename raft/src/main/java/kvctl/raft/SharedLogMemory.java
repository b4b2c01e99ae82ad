package kvctl.raft;

import java.util.Collection;
import java.util.List;
import java.util.function.IntPredicate;

/**
 * The memory that the logs of all replicas on a node share (HAZARDS A1). Applied entries are discarded once half of it
 * is in use. The other entries cannot be discarded, so they limit what leaders propose and what followers accept.
 */
final class SharedLogMemory {
    static final long UNLIMITED = Long.MAX_VALUE;

    /** Larger entries leave an eighth of the memory free, so that small ones need not wait for them. */
    private static final int MAX_SMALL_ENTRY_BYTES = 128 << 10;

    /**
     * Commands up to this size always fit, so that a full log cannot starve the clock ticks and the steps of migrations.
     * Only a few of those are in flight, and the command of a client's write is longer.
     */
    private static final int MAX_CONTROL_COMMAND_BYTES = 12;

    private final long maxBytes;
    private final Collection<Replica> replicas;

    /** Tests whether a leader may keep entries for the follower on a node. */
    private final IntPredicate mayWaitFor;

    private final IntPredicate canStoreEntries;

    /** The size of all logs. Within an iteration, it includes received entries that turn out to be duplicates. */
    private long usedBytes;

    private long nowMs;

    /**
     * Creates the account for a node's logs.
     *
     * @param maxBytes the limit, which one entry may exceed
     * @param replicas a live view of the node's replicas
     */
    SharedLogMemory(long maxBytes, Collection<Replica> replicas, Outbox outbox) {
        this.maxBytes = maxBytes;
        this.replicas = replicas;
        this.mayWaitFor = maxBytes == UNLIMITED ? nodeId -> false : outbox::isWorthWaitingFor;
        this.canStoreEntries = outbox::canStoreEntries;
    }

    long usedBytes() {
        return usedBytes;
    }

    /**
     * Returns whether an entry of this size may be proposed. The node may always have one in flight, because the
     * memory could be held by groups whose majority is down or has full disks.
     */
    boolean canPropose(long bytes) {
        long limitBytes = bytes <= MAX_SMALL_ENTRY_BYTES ? maxBytes : maxBytes - maxBytes / 8;
        return usedBytes <= limitBytes - bytes
                || bytes <= MAX_CONTROL_COMMAND_BYTES
                || replicas.stream().noneMatch(replica -> replica.isReplicating(mayWaitFor, canStoreEntries, nowMs));
    }

    void onProposed(long bytes) {
        usedBytes += bytes;
    }

    /** Returns whether the logs are full of committed entries, which applying them will free. */
    boolean isBacklogged() {
        return usedBytes >= maxBytes && replicas.stream().anyMatch(Replica::hasEntriesToApply);
    }

    /**
     * Accounts for a received message and returns it. While the logs are backlogged, it returns a heartbeat in place of
     * new entries, which the leader will send again.
     */
    Message admit(Message message) {
        if (!(message instanceof Message.AppendEntries append)
                || append.entries().isEmpty()) {
            return message;
        }
        if (isBacklogged()) {
            return new Message.AppendEntries(
                    append.term(),
                    append.leaderId(),
                    append.prevLogIndex(),
                    append.prevLogTerm(),
                    List.of(),
                    append.leaderCommit(),
                    append.leaderLastIndex(),
                    append.round());
        }
        for (Entry entry : append.entries()) {
            usedBytes += entry.sizeBytes();
        }
        return message;
    }

    /**
     * Compacts the logs that exceed their own limits, and all logs in proportion if they use too much memory together.
     */
    void compactLogs(long currentMs) {
        nowMs = currentMs;
        recount();
        double retainedShare = usedBytes > maxBytes / 2 ? 0.375 * maxBytes / usedBytes : 1;
        for (Replica replica : replicas) {
            replica.maybeCompactLog((long) (retainedShare * replica.raft.log.sizeBytes()), mayWaitFor, nowMs);
        }
        recount();
    }

    private void recount() {
        usedBytes = 0;
        for (Replica replica : replicas) {
            usedBytes += replica.raft.log.sizeBytes();
        }
    }
}
