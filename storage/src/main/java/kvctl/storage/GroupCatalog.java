package kvctl.storage;

import static kvctl.storage.engine.StorageEngine.META_TABLE;
import static kvctl.storage.wal.RecordCodec.APPLIED_ROW;
import static kvctl.storage.wal.RecordCodec.GROUP_ROW;

import java.util.Collection;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import kvctl.raft.Invariant;
import kvctl.storage.memtable.StateStore;
import kvctl.storage.wal.RecordCodec;
import org.jspecify.annotations.Nullable;

/**
 * The groups of a {@link Storage}, and their rows in the meta table: the generation of each group's tables, and the last
 * entry that has been applied to them.
 */
final class GroupCatalog {
    private final Storage storage;
    private final StateStore state;
    private final RecordCodec codec;
    private final TreeMap<Integer, StoredGroup> groups = new TreeMap<>();

    /** The number of the flush that deletes the tables of each recently removed group. */
    private final Map<Integer, Long> removalFlushes = new TreeMap<>();

    private long nextGeneration = 1;

    GroupCatalog(Storage storage, StateStore state, RecordCodec codec) {
        this.storage = storage;
        this.state = state;
        this.codec = codec;
    }

    @Nullable
    StoredGroup find(int groupId) {
        return groups.get(groupId);
    }

    SortedSet<Integer> ids() {
        return new TreeSet<>(groups.keySet());
    }

    /** Returns a live view of the groups, in the order of their ids. */
    Collection<StoredGroup> all() {
        return groups.values();
    }

    /** Returns a generation that no table has. */
    long allocateGeneration() {
        return nextGeneration++;
    }

    /** Reads the groups from the meta table, and drops the tables that belong to none of them. */
    void load() {
        state.scan(META_TABLE, new byte[] {GROUP_ROW}, (key, value) -> {
            if (key[0] == GROUP_ROW) {
                StoredGroup group = getOrCreate(RecordCodec.decodeGroupId(key));
                group.stateGeneration = requireIntactGroupRecord(codec.decodeLongs(group.id, 1, value), group.id)[0];
                group.dirty = false;
                nextGeneration = Math.max(nextGeneration, group.stateGeneration + 1);
            }
            return key[0] == GROUP_ROW;
        });
        for (StoredGroup group : groups.values()) {
            byte[] applied = state.get(META_TABLE, RecordCodec.encodeGroupKey(APPLIED_ROW, group.id));
            if (applied != null) {
                long[] numbers = requireIntactGroupRecord(codec.decodeLongs(group.id, 2, applied), group.id);
                group.lastApplied = numbers[0];
                group.lastAppliedTerm = numbers[1];
            }
        }
        for (String name : state.tableNames()) {
            if (StoredGroup.parseTableGeneration(name) >= 0) {
                nextGeneration = Math.max(nextGeneration, StoredGroup.parseTableGeneration(name) + 1);
                if (!StoredGroup.isLiveTable(name, groups.get(StoredGroup.parseGroupId(name)))) {
                    state.dropTable(name);
                }
            }
        }
    }

    private long[] requireIntactGroupRecord(long[] numbers, int groupId) {
        if (numbers == null) {
            throw storage.newCorruptionException("a record of group " + groupId, "is");
        }
        return numbers;
    }

    StoredGroup getOrCreate(int groupId) {
        StoredGroup group = groups.get(groupId);
        if (group == null) {
            group = new StoredGroup(groupId);
            group.stateGeneration = nextGeneration++;
            group.dirty = true;
            group.tables = new GroupTables(storage, group);
            groups.put(groupId, group);
        }
        return group;
    }

    /** Makes the group's rows describe its current state, which also undoes {@link #prepareSwitch}. */
    void saveRow(StoredGroup group) {
        putGroupRow(group.id, group.stateGeneration);
        group.dirty = false;
        if (group.preparedGeneration != 0) {
            group.preparedGeneration = 0;
            putAppliedRow(group.id, group.lastApplied, group.lastAppliedTerm);
        }
    }

    void saveLastApplied(StoredGroup group, long index, long term) {
        putAppliedRow(group.id, index, term);
        group.lastApplied = index;
        group.lastAppliedTerm = term;
    }

    private void putGroupRow(int groupId, long generation) {
        state.put(META_TABLE, RecordCodec.encodeGroupKey(GROUP_ROW, groupId), codec.encodeLongs(groupId, generation));
    }

    private void putAppliedRow(int groupId, long index, long term) {
        state.put(
                META_TABLE, RecordCodec.encodeGroupKey(APPLIED_ROW, groupId), codec.encodeLongs(groupId, index, term));
    }

    /**
     * Writes the rows of a later {@link #switchGeneration}, so that a background flush can make them durable. The group
     * keeps its current tables, and its next write restores the rows. A restart therefore finds one complete generation
     * or the other, and the log still has the entries after the older one.
     */
    void prepareSwitch(StoredGroup group, long generation, long index, long term) {
        Invariant.check(
                index >= group.lastApplied, "a snapshot is older than the applied state", index, group.lastApplied);
        putGroupRow(group.id, generation);
        putAppliedRow(group.id, index, term);
        group.preparedGeneration = generation;
        group.dirty = true;
    }

    /** Replaces a group's tables by those of another generation, to which the given entry has been applied. */
    void switchGeneration(StoredGroup group, long generation, long index, long term) {
        dropTables(group);
        group.stateGeneration = generation;
        saveRow(group);
        saveLastApplied(group, index, term);
    }

    /** Deletes a group's tables and rows, and starts the flush that makes the deletion durable. */
    void remove(int groupId) {
        StoredGroup group = groups.remove(groupId);
        if (group != null) {
            dropTables(group);
            state.delete(META_TABLE, RecordCodec.encodeGroupKey(GROUP_ROW, groupId));
            state.delete(META_TABLE, RecordCodec.encodeGroupKey(APPLIED_ROW, groupId));
            group.preparedGeneration = 0;
            removalFlushes.put(groupId, state.nextFlushNumber());
            isRemovalDurable(groupId);
        }
    }

    /** Returns whether a restart would find no tables of a removed group, and keeps the flushes running until then. */
    boolean isRemovalDurable(int groupId) {
        removalFlushes.values().removeIf(state::advanceToFlush);
        return !removalFlushes.containsKey(groupId);
    }

    private void dropTables(StoredGroup group) {
        state.tableNames().stream()
                .filter(name -> StoredGroup.isLiveTable(name, group))
                .forEach(state::dropTable);
    }
}
