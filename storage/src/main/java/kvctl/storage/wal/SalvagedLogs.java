package kvctl.storage.wal;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import kvctl.raft.Entry;
import kvctl.raft.HardState;
import kvctl.raft.RaftStore.LogStart;

/**
 * All readable entries of a {@link WriteAheadLog} that may be damaged. A node discards what precedes a damaged batch,
 * because a leader sends it again. This class keeps every entry, in memory, and changes no file.
 */
public final class SalvagedLogs {
    /** Orders positions as Raft orders logs. */
    public static final Comparator<LogStart> BY_POSITION =
            Comparator.comparingLong(LogStart::term).thenComparingLong(LogStart::index);

    private final Map<Integer, GroupLog> groups = new TreeMap<>();
    private final Consumer<String> onDamage;
    private boolean isIntact;
    private boolean isCorrected;

    /** An entry with the term of the entry before it. */
    public record LinkedEntry(long prevLogTerm, Entry entry) {}

    private static final class GroupLog {
        final NavigableMap<Long, LinkedEntry> entries = new TreeMap<>();
        LogStart committed = LogStart.INITIAL;
        HardState hardState = HardState.INITIAL;
    }

    /**
     * Reads the files in a directory.
     *
     * @param salt the incarnation of the data directory
     * @param mark the position up to which the log is known to have been durable
     * @param onDamage receives a description of each damaged file
     */
    public SalvagedLogs(Path dir, int segmentBytes, long salt, long mark, Consumer<String> onDamage) {
        this.onDamage = onDamage;
        WriteAheadLog wal = new WriteAheadLog(new ReadOnlySegments(dir, segmentBytes, salt), salt, Runnable::run);
        isIntact = wal.recover(new Collector(), 0) && wal.durablePosition() >= mark && !groups.isEmpty();
    }

    /** Returns whether nothing indicates that entries are missing, given the node's record of its terms and votes. */
    public boolean isIntact(HardStateFile votes) {
        return isIntact
                && votes.replicaRecords().entrySet().stream()
                        .noneMatch(each -> HardStateFile.isNewerHardState(
                                each.getValue().hardState(), logOf(each.getKey()).hardState));
    }

    /** Returns whether a bit was corrected, which leaves the batch without a checksum that could confirm it. */
    public boolean isCorrected() {
        return isCorrected;
    }

    public Set<Integer> groupIds() {
        return groups.keySet();
    }

    /** Returns the entries that follow a position without a gap. */
    public List<Entry> entriesAfter(int groupId, LogStart position) {
        return followLinks(logOf(groupId).entries, position);
    }

    /** Returns the entries of a log, given by index, that follow a position without a gap. */
    public static List<Entry> followLinks(NavigableMap<Long, LinkedEntry> log, LogStart position) {
        List<Entry> entries = new ArrayList<>();
        LogStart last = position;
        for (LinkedEntry next : log.tailMap(position.index(), false).values()) {
            if (next.entry().index() != last.index() + 1 || next.prevLogTerm() != last.term()) {
                break;
            }
            entries.add(next.entry());
            last = new LogStart(next.entry().index(), next.entry().term());
        }
        return entries;
    }

    /** Returns all entries of a group in order. There may be gaps between them. */
    public List<LinkedEntry> allEntries(int groupId) {
        return List.copyOf(logOf(groupId).entries.values());
    }

    /** Returns the last entry that a group has compacted or replaced by a snapshot. */
    public LogStart findStart(int groupId) {
        return logOf(groupId).committed;
    }

    /** Returns the latest position that a group's log is known to have reached. */
    public LogStart findEnd(int groupId) {
        GroupLog log = logOf(groupId);
        Entry last = log.entries.isEmpty()
                ? null
                : log.entries.lastEntry().getValue().entry();
        LogStart end = last == null ? LogStart.INITIAL : new LogStart(last.index(), last.term());
        return BY_POSITION.compare(end, log.committed) < 0 ? log.committed : end;
    }

    private GroupLog logOf(int groupId) {
        return groups.computeIfAbsent(groupId, id -> new GroupLog());
    }

    private final class Collector implements WriteAheadLog.ReplayListener {
        @Override
        public void onHardState(int groupId, HardState hardState) {
            logOf(groupId).hardState = hardState;
        }

        @Override
        public void onEntry(int groupId, long prevLogTerm, Entry entry, long segment) {
            NavigableMap<Long, LinkedEntry> entries = logOf(groupId).entries;
            LinkedEntry known = entries.get(entry.index());
            if (known == null || known.entry().term() != entry.term()) {
                // A rewritten entry may precede entries that are still valid, and those never have an earlier term.
                entries.tailMap(entry.index(), true)
                        .values()
                        .removeIf(later -> known != null || later.entry().term() < entry.term());
                entries.put(entry.index(), new LinkedEntry(prevLogTerm, entry));
            }
        }

        @Override
        public void onLogStart(int groupId, LogStart start) {
            GroupLog log = logOf(groupId);
            LinkedEntry known = log.entries.get(start.index());
            if (start.index() > log.committed.index()) {
                log.committed = start;
            }
            if (known != null && known.entry().term() != start.term()) {
                log.entries.clear(); // A snapshot has replaced the log.
            }
        }

        @Override
        public void onGroupReset(int groupId) {
            groups.remove(groupId);
        }
    }

    private final class ReadOnlySegments implements WalSegments {
        private final List<Path> files = new ArrayList<>();
        private final int segmentBytes;
        private final long salt;

        ReadOnlySegments(Path dir, int segmentBytes, long salt) {
            this.segmentBytes = segmentBytes;
            this.salt = salt;
            try (Stream<Path> all = Files.list(dir)) {
                all.filter(path -> path.getFileName().toString().matches("[0-9]+"))
                        .sorted()
                        .forEach(files::add);
            } catch (IOException e) {
                onDamage.accept(dir + (Files.notExists(dir) ? " is missing" : " can't be read"));
            }
        }

        @Override
        public int segmentBytes() {
            return segmentBytes;
        }

        @Override
        public int fileCount() {
            return files.size();
        }

        @Override
        public int read(int file, byte[] target) {
            int length = 0;
            try (InputStream in = Files.newInputStream(files.get(file))) {
                // Small reads keep what precedes a bad sector.
                for (int count = 0; count >= 0 && length < target.length; ) {
                    count = in.read(target, length, Math.min(64 << 10, target.length - length));
                    length += Math.max(0, count);
                }
            } catch (IOException e) {
                onDamage.accept(files.get(file) + " can't be read");
            }
            if (new WriteAheadLog(this, salt, Runnable::run).correctBitErrors(target, length)) {
                isCorrected = true;
                onDamage.accept(files.get(file) + " is corrupt");
            }
            return length;
        }

        @Override
        public boolean isTruncated(int file) {
            return files.get(file).toFile().length() < segmentBytes;
        }

        @Override
        public void write(int file, int offset, byte[] bytes, int length) {
            throw new UnsupportedOperationException();
        }

        @Override
        public boolean hasAmpleDiskSpace() {
            return false;
        }

        /** Returns a number for the first segment of an empty log, which is never written. */
        @Override
        public int addFile() {
            return files.size();
        }

        @Override
        public boolean deleteLastFile() {
            throw new UnsupportedOperationException();
        }

        @Override
        public void deleteAllFiles() {
            throw new UnsupportedOperationException();
        }

        @Override
        public void close() {}
    }
}
