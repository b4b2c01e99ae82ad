package kvctl.protocol;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A short human-readable summary of a Raft log entry. All replicas of a group that have an entry with this index and
 * term have the same entry (Raft paper §5.3).
 *
 * @param text the summary, which is safe to print and is truncated if long, such as {@code city=Delhi},
 *     {@code delete city} or {@code no-op}. It may end with remarks in parentheses, such as the request id of
 *     an append or the refusal of a write.
 * @param keys the keys and channels that the summary names, in the same truncated form, or null if they are unknown
 *     because the node runs an external program
 */
public record EntryText(
        int groupId,
        long index,
        long term,
        String text,
        @Nullable List<String> keys) {
    /** Creates a summary whose keys are unknown. */
    public EntryText(int groupId, long index, long term, String text) {
        this(groupId, index, term, text, null);
    }
}
