package kvctl.protocol;

/**
 * The contents of a log entry in a few words. All replicas of a group that have an entry of this index and term have the same one
 * (paper §5.3).
 *
 * @param text safe to print, and cut where it is long: {@code city=Delhi}, {@code delete city}, {@code no-op}
 */
public record EntryText(int groupId, long index, long term, String text) {}
