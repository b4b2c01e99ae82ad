package kvctl.sim;

import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import kvctl.raft.CompletionCallback;
import kvctl.raft.Entry;
import kvctl.raft.ReadFreshness;

/**
 * Checks the results that clients of one Raft group received against the entries that were actually applied. Every
 * command starts with a unique 8-byte id.
 */
final class ClientResultChecker {
    private final Map<Long, Long> appliedAt = new HashMap<>();
    private final Set<Long> neverToBeApplied = new HashSet<>();
    /** Maps a virtual time in microseconds to the highest log index that had been acknowledged to a client by then. */
    private final TreeMap<Long, Long> acknowledgedAt = new TreeMap<>();
    /** Maps a node id to its applied index at the last time the node reported its state as readable. */
    private final Map<Integer, Long> shown = new HashMap<>();

    private long lastId;
    private long acknowledged;
    private long proposals;
    private long reads;
    private long unknown;
    private long refused;

    /** Creates a command with a new unique id. The command has {@code size} bytes, but at least 8. */
    byte[] command(int size) {
        return ByteBuffer.allocate(Math.max(size, Long.BYTES))
                .putLong(0, ++lastId)
                .array();
    }

    private static long id(byte[] command) {
        return ByteBuffer.wrap(command).getLong();
    }

    /** Returns the highest log index of any proposal that was acknowledged to a client. */
    long acknowledged() {
        return acknowledged;
    }

    /** Returns the number of proposals that completed successfully. */
    long proposals() {
        return proposals;
    }

    /** Returns the number of linearizable reads that were granted. */
    long reads() {
        return reads;
    }

    /**
     * Returns the number of proposals that failed with an unknown outcome, excluding those pending on nodes that
     * crashed.
     */
    long unknown() {
        return unknown;
    }

    /** Returns the number of proposals that definitely failed. */
    long refused() {
        return refused;
    }

    /**
     * Records that an entry was applied for the first time on any replica. Checks that its command was neither applied
     * before nor reported as definitely failed.
     */
    void applied(Entry entry) {
        if (entry.kind() != Entry.Kind.COMMAND || entry.command().length < Long.BYTES) {
            return;
        }
        long id = id(entry.command());
        Long before = appliedAt.put(id, entry.index());
        InvariantChecker.require(
                before == null, Property.ANSWER_IS_TRUE, "command %d is at %d and at %d", id, before, entry.index());
        InvariantChecker.require(
                !neverToBeApplied.contains(id),
                Property.ANSWER_IS_TRUE,
                "command %d at %d was said never to be applied",
                id,
                entry.index());
    }

    /** Checks that a proposal reported as successful was applied at the reported index and received its own reply. */
    void done(byte[] command, long index, Object reply, long nowUs) {
        proposals++;
        if (index > acknowledged) {
            acknowledged = index;
            acknowledgedAt.put(nowUs, index);
        }
        Long at = appliedAt.get(id(command));
        InvariantChecker.require(
                at != null && at == index && SimMachine.reply(command).equals(reply),
                Property.ANSWER_IS_TRUE,
                "command %d is answered for index %d with %s, but was applied at %s",
                id(command),
                index,
                reply,
                at);
    }

    void failed(byte[] command, CompletionCallback.Failure why) {
        if (!why.definite()) {
            unknown++;
            return;
        }
        refused++;
        InvariantChecker.require(
                !appliedAt.containsKey(id(command)),
                Property.ANSWER_IS_TRUE,
                "command %d failed with %s, but was applied",
                id(command),
                why);
        neverToBeApplied.add(id(command));
    }

    /**
     * Checks that a granted read is linearizable: its read index must already be applied and must be at least the
     * highest index that was acknowledged when the read started.
     */
    void read(long before, long index, long lastApplied) {
        reads++;
        InvariantChecker.require(
                index >= before && lastApplied >= index,
                Property.LINEARIZABLE_READ,
                "read at index %d, applied %d, began when %d was acknowledged",
                index,
                lastApplied,
                before);
    }

    /**
     * Checks the freshness that a replica reports for local reads. Its readable state must never move backwards, and
     * must include every write acknowledged before the reported age (HAZARDS C4, C10).
     */
    void looked(int nodeId, ReadFreshness recency, long lastApplied, long nowUs) {
        if (recency.isWhole()) {
            Long before = shown.put(nodeId, lastApplied);
            InvariantChecker.require(
                    before == null || before <= lastApplied,
                    Property.AS_OLD_AS_SAID,
                    "S%d showed what it had applied up to %d, and now up to %d",
                    nodeId,
                    before,
                    lastApplied);
        }
        if (recency.ageMs() < nowUs / 1000) {
            Map.Entry<Long, Long> then = acknowledgedAt.floorEntry(nowUs - recency.ageMs() * 1000);
            InvariantChecker.require(
                    then == null || then.getValue() <= lastApplied,
                    Property.AS_OLD_AS_SAID,
                    "S%d has applied %d and says that this is no older than %d ms, when %d was acknowledged",
                    nodeId,
                    lastApplied,
                    recency.ageMs(),
                    then == null ? 0 : then.getValue());
        }
    }
}
