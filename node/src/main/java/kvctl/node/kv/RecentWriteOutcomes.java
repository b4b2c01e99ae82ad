package kvctl.node.kv;

import kvctl.node.kv.command.DeduplicatedCommand;
import kvctl.node.kv.command.WriteCommand;
import kvctl.protocol.Limits;
import kvctl.protocol.Op;

/**
 * Remembers which recent log entries had no effect, so that the display of the log can mark them. It is not part of the
 * replicated state, and knows only the entries that this process has applied.
 */
public final class RecentWriteOutcomes {
    /** The log indexes of writes whose condition failed, each stored at its value modulo the array's length. */
    private final long[] failedConditionIndexes = new long[Limits.MAX_ENTRY_SUMMARIES];

    /** The log indexes of appends that were duplicates, stored like {@link #failedConditionIndexes}. */
    private final long[] duplicateAppendIndexes = new long[Limits.MAX_ENTRY_SUMMARIES];

    RecentWriteOutcomes() {}

    void recordResult(long index, DeduplicatedCommand command, CachedWriteResult result) {
        boolean isUnchanged = result.kind() == CachedWriteResult.UNCHANGED;
        if (result.kind() == CachedWriteResult.CONDITION_FAILED || (isUnchanged && isConditional(command))) {
            failedConditionIndexes[slotOf(index)] = index;
        }
    }

    void recordDuplicate(long index, DeduplicatedCommand command) {
        if (command instanceof WriteCommand write && write.write().op().extendsValue()) {
            duplicateAppendIndexes[slotOf(index)] = index;
        }
    }

    /** Returns whether the entry at the index is known to be a write whose condition failed. */
    public boolean hasConditionFailed(long index) {
        return failedConditionIndexes[slotOf(index)] == index;
    }

    /** Returns whether the entry at the index is known to have been skipped as the retry of an append. */
    public boolean isDuplicateAppend(long index) {
        return duplicateAppendIndexes[slotOf(index)] == index;
    }

    private static boolean isConditional(DeduplicatedCommand command) {
        return command instanceof WriteCommand write
                && (write.write().op() == Op.CAS || write.write().expectedVersion() != 0);
    }

    private static int slotOf(long index) {
        return (int) (index % Limits.MAX_ENTRY_SUMMARIES);
    }
}
