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
    private final Set<Long> rejectedIds = new HashSet<>();
    /** Maps a virtual time in microseconds to the highest log index that had been acknowledged to a client by then. */
    private final TreeMap<Long, Long> acknowledgedAt = new TreeMap<>();
    /**
     * Maps a node id to its applied index when the node last reported that its state was fully restored and could serve
     * local reads.
     */
    private final Map<Integer, Long> lastReadableIndex = new HashMap<>();

    private long lastId;
    private long acknowledgedIndex;
    private long successfulProposals;
    private long grantedReads;

    /** Creates a command with a new unique id. The command has {@code size} bytes, but at least 8. */
    byte[] newCommand(int size) {
        return ByteBuffer.allocate(Math.max(size, Long.BYTES))
                .putLong(0, ++lastId)
                .array();
    }

    private static long commandId(byte[] command) {
        return ByteBuffer.wrap(command).getLong();
    }

    /** Returns the highest log index of any proposal that was acknowledged to a client. */
    long highestAcknowledgedIndex() {
        return acknowledgedIndex;
    }

    /** Returns the number of proposals that completed successfully. */
    long successfulProposalCount() {
        return successfulProposals;
    }

    /** Returns the number of linearizable reads that were granted. */
    long grantedReadCount() {
        return grantedReads;
    }

    /**
     * Records that an entry was applied for the first time on any replica. Checks that its command was neither applied
     * before nor reported as definitely failed.
     */
    void onEntryFirstApplied(Entry entry) {
        if (entry.kind() != Entry.EntryKind.COMMAND || entry.command().length < Long.BYTES) {
            return;
        }
        long id = commandId(entry.command());
        Long previousIndex = appliedAt.put(id, entry.index());
        InvariantChecker.require(
                previousIndex == null,
                RaftProperty.ANSWER_IS_TRUE,
                "command %d was applied at both index %d and index %d",
                id,
                previousIndex,
                entry.index());
        InvariantChecker.require(
                !rejectedIds.contains(id),
                RaftProperty.ANSWER_IS_TRUE,
                "command %d was applied at index %d, but had been reported as definitely failed",
                id,
                entry.index());
    }

    /** Checks that a proposal reported as successful was applied at the reported index and received its own reply. */
    void onProposalSucceeded(byte[] command, long index, Object reply, long nowUs) {
        successfulProposals++;
        if (index > acknowledgedIndex) {
            acknowledgedIndex = index;
            acknowledgedAt.put(nowUs, index);
        }
        Long appliedIndex = appliedAt.get(commandId(command));
        InvariantChecker.require(
                appliedIndex != null
                        && appliedIndex == index
                        && SimStateMachine.replyFor(command).equals(reply),
                RaftProperty.ANSWER_IS_TRUE,
                "command %d was acknowledged at index %d with reply %s, but was applied at %s",
                commandId(command),
                index,
                reply,
                appliedIndex);
    }

    void onProposalFailed(byte[] command, CompletionCallback.Failure reason) {
        if (!reason.isDefinitelyNotApplied()) {
            return;
        }
        InvariantChecker.require(
                !appliedAt.containsKey(commandId(command)),
                RaftProperty.ANSWER_IS_TRUE,
                "command %d failed with %s, but was applied",
                commandId(command),
                reason);
        rejectedIds.add(commandId(command));
    }

    /**
     * Checks that a granted read is linearizable: its read index must already be applied and must be at least the
     * highest index that was acknowledged when the read started.
     */
    void onReadGranted(long acknowledgedAtStart, long index, long lastApplied) {
        grantedReads++;
        InvariantChecker.require(
                index >= acknowledgedAtStart && lastApplied >= index,
                RaftProperty.LINEARIZABLE_READ,
                "read granted at index %d with applied index %d, but index %d was acknowledged before it" + " started",
                index,
                lastApplied,
                acknowledgedAtStart);
    }

    /**
     * Checks the freshness that a replica reports for local reads. Its readable state must never move backwards, and
     * must include every write acknowledged before the reported age (HAZARDS C4, C10).
     */
    void checkFreshness(int nodeId, ReadFreshness freshness, long lastApplied, long nowUs) {
        if (freshness.isFullyRestored()) {
            Long previousIndex = lastReadableIndex.put(nodeId, lastApplied);
            InvariantChecker.require(
                    previousIndex == null || previousIndex <= lastApplied,
                    RaftProperty.AS_OLD_AS_SAID,
                    "the readable state of S%d went back from index %d to index %d",
                    nodeId,
                    previousIndex,
                    lastApplied);
        }
        if (freshness.ageMs() < nowUs / 1000) {
            Map.Entry<Long, Long> required = acknowledgedAt.floorEntry(nowUs - freshness.ageMs() * 1000);
            InvariantChecker.require(
                    required == null || required.getValue() <= lastApplied,
                    RaftProperty.AS_OLD_AS_SAID,
                    "S%d has applied index %d and reports an age of at most %d ms, but index %d was"
                            + " acknowledged by then",
                    nodeId,
                    lastApplied,
                    freshness.ageMs(),
                    required == null ? 0 : required.getValue());
        }
    }
}
