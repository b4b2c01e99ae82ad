package kvctl.node.kv;

import java.util.Arrays;
import java.util.List;
import kvctl.node.kv.command.DeduplicatedCommand;
import kvctl.node.kv.command.EntryOutcome;
import kvctl.node.kv.command.WriteCommand;
import kvctl.protocol.Limits;
import kvctl.protocol.Op;
import kvctl.protocol.Response;

/**
 * Remembers which recent log entries had no effect, so that the display of the log can mark them. It is not part of the
 * replicated state, and knows only the entries that this process has applied.
 */
public final class RecentWriteOutcomes {
    /** The log indexes of the latest writes, each stored at its value modulo the array's length. */
    private final long[] indexes = new long[Limits.MAX_ENTRY_SUMMARIES];

    private final EntryOutcome[] outcomes = new EntryOutcome[Limits.MAX_ENTRY_SUMMARIES];

    RecentWriteOutcomes() {
        Arrays.fill(outcomes, EntryOutcome.CHANGED);
    }

    void recordResult(long index, DeduplicatedCommand command, CachedWriteResult result) {
        boolean isUnchanged = result.kind() == CachedWriteResult.UNCHANGED;
        if (result.kind() == CachedWriteResult.CONDITION_FAILED || (isUnchanged && isConditional(command))) {
            record(index, EntryOutcome.CONDITION_FAILED);
        } else if (isUnchanged) {
            record(index, command instanceof WriteCommand ? EntryOutcome.NO_SUCH_KEY : EntryOutcome.REFUSED);
        } else {
            record(index, result.tookEffect() ? EntryOutcome.CHANGED : EntryOutcome.REFUSED);
        }
    }

    void recordDuplicate(long index, DeduplicatedCommand command) {
        boolean isAppend =
                command instanceof WriteCommand write && write.write().op().extendsValue();
        record(index, isAppend ? EntryOutcome.DUPLICATE_APPEND : EntryOutcome.DUPLICATE);
    }

    /** Records an entry that was rejected before its execution, given its response or, for a batch, their list. */
    void recordIfRefused(long index, Object reply) {
        Object first = reply instanceof List<?> batch && !batch.isEmpty() ? batch.get(0) : reply;
        if (first instanceof Response.Refused) {
            record(index, EntryOutcome.REFUSED);
        }
    }

    /** Records the outcome of a write. A batch has changed something if any of its writes has. */
    private void record(long index, EntryOutcome outcome) {
        int slot = slotOf(index);
        if (indexes[slot] != index || outcomes[slot] != EntryOutcome.CHANGED) {
            indexes[slot] = index;
            outcomes[slot] = outcome;
        }
    }

    /** Returns the text that marks the entry at the index as having changed nothing, or else an empty string. */
    public String markOf(long index) {
        return outcomeOf(index).mark();
    }

    /** Returns whether the entry at the index is known to have been skipped as a retry. */
    public boolean isDuplicate(long index) {
        return outcomeOf(index) == EntryOutcome.DUPLICATE || outcomeOf(index) == EntryOutcome.DUPLICATE_APPEND;
    }

    private EntryOutcome outcomeOf(long index) {
        return indexes[slotOf(index)] == index ? outcomes[slotOf(index)] : EntryOutcome.CHANGED;
    }

    private static boolean isConditional(DeduplicatedCommand command) {
        return command instanceof WriteCommand write
                && (write.write().op() == Op.CAS || write.write().expectedVersion() != 0);
    }

    private static int slotOf(long index) {
        return (int) (index % Limits.MAX_ENTRY_SUMMARIES);
    }
}
