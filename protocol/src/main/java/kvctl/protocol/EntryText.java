package kvctl.protocol;

/**
 * A short human-readable summary of a Raft log entry. All replicas of a group that have an entry with this index and
 * term have the same entry (Raft paper §5.3).
 *
 * @param text the summary, which is safe to print and is truncated if long, such as {@code city=Delhi},
 *     {@code delete city} or {@code no-op}. It may end with remarks in parentheses, such as the request id of
 *     an append or the refusal of a write.
 */
public record EntryText(int groupId, long index, long term, String text) {}
