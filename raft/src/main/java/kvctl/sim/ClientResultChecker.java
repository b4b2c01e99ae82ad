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
 * What the clients of one group were told, against what is applied. Commands begin with an id of eight bytes that is
 * used once.
 */
final class ClientResultChecker {
    private final Map<Long, Long> appliedAt = new HashMap<>();
    private final Set<Long> neverToBeApplied = new HashSet<>();
    /** By time in us: highest index that was acknowledged by then. */
    private final TreeMap<Long, Long> acknowledgedAt = new TreeMap<>();
    /** By node: how much was applied where it said that its state may be read. */
    private final Map<Integer, Long> shown = new HashMap<>();

    private long lastId;
    private long acknowledged;
    private long proposals;
    private long reads;
    private long unknown;
    private long refused;

    /** A new command of {@code size} bytes, eight at least. */
    byte[] command(int size) {
        return ByteBuffer.allocate(Math.max(size, Long.BYTES))
                .putLong(0, ++lastId)
                .array();
    }

    private static long id(byte[] command) {
        return ByteBuffer.wrap(command).getLong();
    }

    /** Highest index of a proposal that was answered. */
    long acknowledged() {
        return acknowledged;
    }

    /** Proposals answered as done. */
    long proposals() {
        return proposals;
    }

    /** Reads granted. */
    long reads() {
        return reads;
    }

    /** Proposals with unknown outcome, those of crashed nodes not included. */
    long unknown() {
        return unknown;
    }

    /** Proposals and reads that definitely failed. */
    long refused() {
        return refused;
    }

    /** An entry is applied for the first time anywhere. */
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

    /** A proposal is answered as done. */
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

    /** A read that began when {@code before} was acknowledged is granted at {@code index}. */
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

    /** What a replica says of its state, which may be read as it is (HAZARDS C4, C10). */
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
