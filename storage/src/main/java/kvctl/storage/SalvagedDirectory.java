package kvctl.storage;

import static kvctl.storage.wal.RecordCodec.APPLIED_ROW;
import static kvctl.storage.wal.RecordCodec.GROUP_ROW;

import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import kvctl.platform.HardStateSlots;
import kvctl.raft.Entry;
import kvctl.raft.RaftStore.LogStart;
import kvctl.storage.common.SalvageCursor;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.common.StorageException;
import kvctl.storage.common.StorageIdentity;
import kvctl.storage.engine.StorageEngine;
import kvctl.storage.engine.Tombstone;
import kvctl.storage.upgrade.FromFormat3Upgrader;
import kvctl.storage.wal.HardStateFile;
import kvctl.storage.wal.RecordCodec;
import kvctl.storage.wal.SalvagedLogs;
import kvctl.storage.wal.SalvagedMetadata;
import kvctl.storage.xodus.SalvagedTables;
import org.jspecify.annotations.Nullable;

/**
 * Reads what is left of a data directory, in which any file may be damaged or missing. The rules that keep a node from
 * serving or voting do not apply. It changes no file: applied entries stay in memory, so the memory that it needs is
 * bounded by the size of the write-ahead log and of the node's memtables.
 */
public final class SalvagedDirectory {
    private final Path dir;
    private final SalvagedMetadata metadata;
    private final RecordCodec codec = new RecordCodec();
    private final RowChecksum checksum = new RowChecksum();
    private final Consumer<String> onDamage;
    private final Set<String> essentialTables;
    private final @Nullable HardStateFile votes;
    private final @Nullable StorageIdentity identity;
    private final long incarnation;
    private final boolean isIncarnationConfirmed;
    private final SortedMap<Integer, LogExtent> extents = new TreeMap<>();
    private final SalvagedTables tables;
    private final SalvageEngine engine;
    private final boolean hasAllEntries;
    private Storage storage;

    /**
     * How far a group gets in this directory alone.
     *
     * @param reach the last entry that follows the tables without a gap
     * @param end the latest position that the group is known to have reached
     */
    public record LogExtent(LogStart reach, LogStart end) {}

    /**
     * Opens a directory that is not {@linkplain #needsUpgrade in an old format}.
     *
     * @param expectedIncarnation the incarnation with which the log is read if no file in the directory has it, or 0
     * @param essentialTables the names of the small tables without which a group's other rows are useless
     * @param onDamage receives a description of each damaged file, also during later reads
     * @throws StorageException if a newer release has written the directory
     */
    public SalvagedDirectory(
            Path dir, long expectedIncarnation, Set<String> essentialTables, Consumer<String> onDamage) {
        this.dir = dir;
        this.onDamage = onDamage;
        this.essentialTables = essentialTables;
        metadata = new SalvagedMetadata(dir);
        votes = HardStateFile.read(metadata);
        List<SalvagedTables> commits =
                SalvagedTables.findCommits(dir.resolve("env"), this::isIntactRow, this::isUsable, onDamage);
        byte[] row = commits.getLast().metaRows().get(RecordCodec.IDENTITY_KEY);
        if (row != null) {
            codec.checkIdentityRecordFormat(row, dir.toString(), "");
            identity = codec.decodeIdentity(row);
            incarnation = codec.decodeIncarnation(row);
        } else {
            identity = votes == null ? null : votes.identity();
            incarnation = votes == null ? expectedIncarnation : votes.dataDirectoryIncarnation();
        }
        long mark = metadata.readSyncedWalPosition();
        SalvagedLogs logs = readLogs(mark);
        isIncarnationConfirmed = identity != null || !logs.groupIds().isEmpty();
        hasAllEntries = checkLogs(logs, mark);
        tables = logsReach(logs, commits.getFirst(), commits.getLast()) ? commits.getFirst() : commits.getLast();
        if (tables.metaRows().isEmpty()) {
            onDamage.accept(dir.resolve("env") + " has no readable tables");
        }
        engine = new SalvageEngine(tables);
        listGroups(logs, tables).forEach(groupId -> extents.put(groupId, measureLog(logs, groupId)));
        storage = Storage.openSalvaged(dir, engine, metadata);
    }

    /** Returns whether a directory has a format that only {@link Storage#open} can read, by upgrading it. */
    public static boolean needsUpgrade(Path dir) {
        HardStateFile votes = HardStateFile.read(new SalvagedMetadata(dir));
        return votes != null && votes.formatVersion() <= FromFormat3Upgrader.FORMAT;
    }

    private SalvagedLogs readLogs(long mark) {
        return new SalvagedLogs(
                dir.resolve("journal"), StorageConfig.DEFAULT.segmentBytes(), incarnation, mark, onDamage);
    }

    private boolean checkLogs(SalvagedLogs logs, long mark) {
        if (votes == null || votes.dataDirectoryIncarnation() != incarnation) {
            onDamage.accept(dir.resolve(HardStateSlots.FILE_NAME) + " is corrupt or missing");
        } else if (votes.replicaRecords().isEmpty()) {
            return true;
        } else if (!logs.isIntact(votes)) {
            onDamage.accept(dir.resolve("journal") + " is incomplete");
        } else if (mark == 0) {
            onDamage.accept(dir.resolve("mark") + " is corrupt or missing");
        } else {
            return true;
        }
        return false;
    }

    private boolean isIntactRow(byte[] key, byte[] row) {
        return checksum.isValid(key, row) || codec.decodeBytes(row) != null;
    }

    private boolean isUsable(SalvagedTables commit) {
        for (Map.Entry<byte[], byte[]> row : commit.metaRows().entrySet()) {
            byte[] key = row.getKey();
            long owner = key.length == 5 ? RecordCodec.decodeGroupId(key) : 0;
            int count = row.getValue().length / Long.BYTES;
            boolean isGroupRow = key.length == 5 && (key[0] == GROUP_ROW || key[0] == APPLIED_ROW);
            if (isGroupRow && codec.decodeLongs(owner, count, row.getValue()) == null) {
                return false;
            }
        }
        byte[] owner = commit.metaRows().get(RecordCodec.IDENTITY_KEY);
        return owner != null
                && codec.decodeBytes(owner) != null
                && commit.tableNames().stream()
                        .filter(table -> essentialTables.contains(table.substring(table.lastIndexOf('/') + 1)))
                        .allMatch(commit::hasAllRows);
    }

    private LogStart findApplied(SalvagedTables commit, int groupId) {
        byte[] row = commit.metaRows().get(RecordCodec.encodeGroupKey(APPLIED_ROW, groupId));
        long[] numbers = row == null ? null : codec.decodeLongs(groupId, 2, row);
        return numbers == null ? LogStart.INITIAL : new LogStart(numbers[0], numbers[1]);
    }

    /** Returns whether the logs have all entries between two commits. */
    private boolean logsReach(SalvagedLogs logs, SalvagedTables from, SalvagedTables to) {
        return listGroups(logs, to).stream().allMatch(groupId -> {
            LogStart start = findApplied(from, groupId);
            return start.index() + logs.entriesAfter(groupId, start).size()
                    >= findApplied(to, groupId).index();
        });
    }

    private LogExtent measureLog(SalvagedLogs logs, int groupId) {
        LogStart applied = findApplied(tables, groupId);
        List<Entry> entries = logs.entriesAfter(groupId, applied);
        LogStart reach = entries.isEmpty()
                ? applied
                : new LogStart(entries.getLast().index(), entries.getLast().term());
        return new LogExtent(reach, Collections.max(List.of(reach, logs.findEnd(groupId)), SalvagedLogs.BY_POSITION));
    }

    /** Makes a group start from its first entry, if it has unreadable rows and the log has all of its entries. */
    public void discardDamagedTablesIfLogged(int groupId, MergedLog log) {
        String prefix = StorageEngine.STATE_TABLE_PREFIX + groupId + "/";
        if (log.entriesAfter(LogStart.INITIAL).size()
                        >= findApplied(tables, groupId).index()
                && !tables.tableNames().stream()
                        .filter(table -> table.startsWith(prefix))
                        .allMatch(tables::hasAllRows)) {
            engine.write(batch -> {
                StorageEngine.TableWriter meta = batch.openTable(StorageEngine.META_TABLE);
                meta.write(RecordCodec.encodeGroupKey(GROUP_ROW, groupId), Tombstone.VALUE);
                meta.write(RecordCodec.encodeGroupKey(APPLIED_ROW, groupId), Tombstone.VALUE);
            });
            storage = Storage.openSalvaged(dir, engine, metadata);
        }
    }

    private SortedSet<Integer> listGroups(SalvagedLogs logs, SalvagedTables commit) {
        SortedSet<Integer> ids = new TreeSet<>(logs.groupIds());
        commit.metaRows().keySet().stream()
                .filter(key -> key.length == 5 && key[0] == GROUP_ROW)
                .forEach(key -> ids.add(RecordCodec.decodeGroupId(key)));
        return ids;
    }

    /** Returns the ids of the groups in ascending order. */
    public Set<Integer> groupIds() {
        return extents.keySet();
    }

    /** Returns the owner of the directory, or null if neither the votes nor the tables can be read. */
    public @Nullable StorageIdentity identity() {
        return identity;
    }

    /** Returns the incarnation, or 0 if nothing in the directory confirms one. */
    public long incarnation() {
        return isIncarnationConfirmed ? incarnation : 0;
    }

    /** Returns the storage of the tables and node metadata. It has no logs, and is replaced after a failure. */
    public Storage storage() {
        if (storage.hasFailed()) {
            storage = Storage.openSalvaged(dir, engine, metadata);
        }
        return storage;
    }

    /** Returns the last entry that has been applied to a group's tables. */
    public LogStart findApplied(int groupId) {
        GroupTables group = storage().groupTables(groupId);
        return new LogStart(group.lastApplied(), group.lastAppliedTerm());
    }

    public LogExtent logExtent(int groupId) {
        return extents.get(groupId);
    }

    /**
     * Adds the readable entries to the logs of their groups. It reads the files again, so that a directory takes no memory
     * for entries until it is known to belong to the cluster.
     */
    public void addEntriesTo(Map<Integer, MergedLog> logsByGroup) {
        SalvagedLogs logs = readLogs(0);
        for (int groupId : groupIds()) {
            MergedLog log = logsByGroup.computeIfAbsent(groupId, _ -> new MergedLog());
            log.addCommitted(findApplied(tables, groupId));
            log.addCommitted(logs.findStart(groupId));
            logs.allEntries(groupId).forEach(entry -> log.add(entry, !logs.isCorrected()));
        }
    }

    /** Returns whether a replica may have acknowledged entries after the {@linkplain LogExtent#end end} of its log. */
    public boolean mayHaveLostEntries(int groupId) {
        HardStateFile.ReplicaRecord stored = votes == null ? null : votes.replicaRecord(groupId);
        return !hasAllEntries || (stored != null && stored.recovering());
    }

    /** Returns whether checksums confirm that the tables are those that the node has written. */
    public boolean isVerified() {
        return tables.isVerified();
    }

    public long replicaId(int groupId) {
        return votes == null ? 0 : votes.replicaId(groupId);
    }

    /** Opens a cursor over the readable rows of a group's table, from one key up to another (exclusive). */
    public SalvageCursor openCursor(int groupId, String table, byte[] from, byte[] to) {
        return engine.openSalvageCursor(
                storage().groupTables(groupId).table(table).resolveQualifiedName(), from, to);
    }
}
