package kvctl.raft;

import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Tracks a group's membership configuration at each log index. The configuration at an index is the one in the latest
 * configuration entry up to that index, whether or not it is committed (paper §6, HAZARDS M3). A change whose entry is
 * truncated from the log is rolled back (M8).
 */
final class MembershipHistory {
    /** The configurations, keyed by the log index at which each takes effect. The first one is always committed. */
    private final TreeMap<Long, Members> byIndex = new TreeMap<>();

    private final Members initialMembers;

    // The latest configuration is cached because every message and every event-loop iteration reads it.
    private Members latest;
    private long latestIndex;

    /**
     * Creates a history that contains only the initial configuration.
     *
     * @param initialMembers the configuration to use while neither the log nor the applied state contains one
     */
    MembershipHistory(Members initialMembers) {
        this.initialMembers = initialMembers;
        putConfiguration(0, initialMembers);
    }

    /** Returns the current membership configuration, which may be uncommitted. */
    Members latest() {
        return latest;
    }

    /** Returns the log index at which the {@link #latest} configuration took effect. */
    long latestIndex() {
        return latestIndex;
    }

    /**
     * Returns the membership configuration in effect at a log index.
     *
     * @param index must not be below the last applied index, because earlier configurations are discarded
     */
    Members configurationAt(long index) {
        return index >= latestIndex ? latest : byIndex.floorEntry(index).getValue();
    }

    /** Returns true if the configuration in effect at {@code index}, or any later one, matches the predicate. */
    boolean anyConfigurationMatchesSince(long index, Predicate<Members> predicate) {
        return byIndex.tailMap(byIndex.floorKey(index)).values().stream().anyMatch(predicate);
    }

    void recordIfMembershipEntry(Entry entry) {
        if (entry.kind() == Entry.EntryKind.MEMBERS) {
            putConfiguration(entry.index(), Members.fromBytes(entry.command()));
        }
    }

    void truncateFrom(long index) {
        if (index <= latestIndex) {
            byIndex.tailMap(index, true).clear();
            refreshLatest();
        }
    }

    /** Discards the configurations older than the one in effect at {@code index}, which must be committed. */
    void dropBefore(long index) {
        byIndex.headMap(byIndex.floorKey(index)).clear();
    }

    /**
     * Replaces the history up to {@code index} with the configuration stored in the applied state.
     *
     * @param members the configuration as of {@code index}, or null to use the initial configuration
     */
    void replaceHistoryUpTo(long index, @Nullable Members members) {
        byIndex.headMap(index, true).clear();
        byIndex.put(index, members == null ? initialMembers : members);
        refreshLatest();
    }

    private void putConfiguration(long index, Members members) {
        byIndex.put(index, members);
        refreshLatest();
    }

    private void refreshLatest() {
        Map.Entry<Long, Members> last = byIndex.lastEntry();
        latestIndex = last.getKey();
        latest = last.getValue();
    }
}
