package kvctl.raft;

import java.util.function.LongSupplier;

/** Decides how much of a replica's log to discard, from the log's size and its number of applied commands. */
final class LogCompactionPolicy {
    /**
     * A bulk copy gets this fraction of the log. At its rate, the whole log would cover only a second of a follower's absence,
     * but would keep its entries alive long enough to cause full garbage collections.
     */
    private static final int BULK_COPY_DIVISOR = 8;

    private final RaftLog log;
    private final StateMachine machine;
    private final RaftConfig.Limits limits;

    /** The number of commands in the entries after {@link #countedAfter} up to {@link #countedTo}. */
    private long appliedCommands;

    private long bulkCopyBytes;
    private long countedAfter = -1;
    private long countedTo;

    LogCompactionPolicy(RaftLog log, StateMachine machine, RaftConfig.Limits limits) {
        this.log = log;
        this.machine = machine;
        this.limits = limits;
    }

    /** Returns true if no entry needs to be discarded. This is the cheap check that every iteration makes. */
    boolean isWithinLimits(long targetBytes) {
        countAppliedCommands(log.logStart().index(), Math.min(machine.lastApplied(), log.lastIndex()));
        return appliedCommands <= limits.snapshotEntries() && log.sizeBytes() <= Math.min(targetBytes, maxBytes());
    }

    private long maxBytes() {
        long maxCopyBytes = limits.snapshotBytes() / BULK_COPY_DIVISOR;
        return bulkCopyBytes > maxCopyBytes ? maxCopyBytes : limits.snapshotBytes();
    }

    /**
     * Returns the last index that compaction may discard now, or the index of the log start while the log is within its
     * limits. The most recent applied entries are retained for slightly lagging followers.
     *
     * @param targetBytes the size to which the log must shrink because the node's logs use too much memory
     * @param lastUnneededIndex supplies the index after which entries are not discarded because of their size alone
     * @param lastSentIndex supplies the index after which entries are not discarded because of their number alone
     */
    long lastCompactableIndex(long targetBytes, LongSupplier lastUnneededIndex, LongSupplier lastSentIndex) {
        long start = log.logStart().index();
        long lastApplied = machine.lastApplied();
        countAppliedCommands(start, Math.min(lastApplied, log.lastIndex()));
        if (appliedCommands > limits.snapshotEntries()) {
            long wantedUpTo = lastIndexBeforeRetained(start, lastApplied, limits.snapshotBytes());
            long sentUpTo = lastSentIndex.getAsLong();
            return wantedUpTo <= sentUpTo
                    ? wantedUpTo
                    : Math.max(
                            sentUpTo, lastIndexCompactableBySize(start, lastApplied, targetBytes, lastUnneededIndex));
        }
        return lastIndexCompactableBySize(start, lastApplied, targetBytes, lastUnneededIndex);
    }

    private long lastIndexCompactableBySize(
            long start, long lastApplied, long targetBytes, LongSupplier lastUnneededIndex) {
        long maxBytes = maxBytes();
        long upTo = log.sizeBytes() > maxBytes ? lastIndexBeforeRetained(start, lastApplied, maxBytes) : start;
        long shrunkUpTo = start;
        for (long bytes = log.sizeBytes(); bytes > targetBytes && shrunkUpTo < lastApplied; ) {
            bytes -= log.get(++shrunkUpTo).sizeBytes();
        }
        upTo = Math.max(upTo, shrunkUpTo);
        return upTo == start ? start : Math.min(upTo, lastUnneededIndex.getAsLong());
    }

    private long lastIndexBeforeRetained(long start, long lastApplied, long maxBytes) {
        long upTo = lastApplied;
        long retainedCommands = 0;
        long retainedBytes = 0;
        while (upTo > start && retainedCommands < limits.retainedEntries()) {
            retainedCommands += countCommands(upTo);
            retainedBytes += log.get(upTo).sizeBytes();
            if (retainedBytes > maxBytes / 2) {
                break;
            }
            upTo--;
        }
        return upTo;
    }

    private void countAppliedCommands(long start, long lastApplied) {
        if (countedAfter != start) {
            countedAfter = start;
            countedTo = start;
            appliedCommands = 0;
            bulkCopyBytes = 0;
        }
        while (countedTo < lastApplied) {
            appliedCommands += countCommands(++countedTo);
            Entry entry = log.get(countedTo);
            if (entry.kind() == Entry.EntryKind.COMMAND && machine.isBulkCopy(entry.command())) {
                bulkCopyBytes += entry.sizeBytes();
            }
        }
    }

    private int countCommands(long index) {
        Entry entry = log.get(index);
        return entry.kind() == Entry.EntryKind.COMMAND ? machine.countCommands(entry.command()) : 1;
    }
}
