package kvctl.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import kvctl.raft.Entry;
import kvctl.raft.HardState;
import kvctl.raft.Members;
import kvctl.raft.RaftStore.LogStart;
import kvctl.raft.RaftStore.RaftStateUpdate;
import kvctl.raft.RaftStore.RestoredState;
import kvctl.raft.StateMachine;
import kvctl.storage.common.StorageException;
import kvctl.storage.common.StorageIdentity;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The contract tests that {@link Storage} must pass both on a real disk and on a simulated disk. */
abstract class StorageContract {
    static final StorageIdentity DELHI_IDENTITY = new StorageIdentity("c-1", "delhi", 1);
    static final byte[] EMPTY = new byte[0];

    Storage storage;

    /** Opens the storage, or reopens the data that {@link #shutDownStorage} left behind. */
    abstract Storage open();

    /** Closes the storage cleanly. */
    void shutDownStorage() {
        storage.close();
    }

    void reopen() {
        shutDownStorage();
        storage = open();
    }

    @AfterEach
    void closeStorage() {
        if (storage != null) {
            storage.close();
        }
    }

    static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    static String decodeUtf8(byte[] bytes) {
        return bytes == null ? null : new String(bytes, StandardCharsets.UTF_8);
    }

    static Entry entry(long index, long term) {
        return Entry.ofCommand(index, term, bytes("command " + index + " of " + term));
    }

    /** Creates log entries with the indexes {@code from} to {@code to} (inclusive), all in the same term. */
    static List<Entry> entries(long from, long to, long term) {
        List<Entry> entries = new ArrayList<>();
        for (long index = from; index <= to; index++) {
            entries.add(entry(index, term));
        }
        return entries;
    }

    static List<RaftStateUpdate> updateWithEntries(int group, List<Entry> entries) {
        return List.of(new RaftStateUpdate(group, null, null, entries, null));
    }

    static List<RaftStateUpdate> updateWithHardState(int group, long term, int vote) {
        return List.of(new RaftStateUpdate(group, new HardState(term, vote), null, List.of(), null));
    }

    static List<RaftStateUpdate> updateWithLogStart(int group, long index, long term) {
        return List.of(new RaftStateUpdate(group, null, new LogStart(index, term), List.of(), null));
    }

    static List<String> describeLog(RestoredState restored) {
        return restored.entries().stream()
                .map(e -> e.index() + ":" + e.term() + ":" + e.kind() + ":" + decodeUtf8(e.command()))
                .toList();
    }

    static List<String> describeLog(List<Entry> entries) {
        return describeLog(new RestoredState(HardState.INITIAL, LogStart.INITIAL, entries, false));
    }

    /** Marks the log as applied up to {@code index}, and writes one row in the same transaction. */
    void applyUpTo(int group, long index, long term, String key, String value) {
        storage.applyAtomically(() -> {
            storage.groupTables(group).table("rows").put(bytes(key), bytes(value));
            storage.groupTables(group).setLastApplied(index, term);
        });
    }

    String readRowValue(int group, String key) {
        return decodeUtf8(storage.groupTables(group).table("rows").get(bytes(key)));
    }

    List<String> scanRows(int group, String from, int limit) {
        List<String> rows = new ArrayList<>();
        storage.groupTables(group)
                .table("rows")
                .scan(bytes(from), limit, (key, value) -> rows.add(decodeUtf8(key) + "=" + decodeUtf8(value)));
        return rows;
    }

    static List<byte[]> readSnapshotChunks(StateMachine.SnapshotSource source, int maxBytes) {
        List<byte[]> chunks = new ArrayList<>();
        for (byte[] chunk = source.read(maxBytes); chunk.length > 0; chunk = source.read(maxBytes)) {
            chunks.add(chunk);
        }
        return chunks;
    }

    @Test
    void newGroupIsEmpty() {
        storage = open();
        assertThat(storage.loadRaftState(1)).isEqualTo(RestoredState.EMPTY);
        assertThat(storage.groupTables(1).lastApplied()).isZero();
        assertThat(readRowValue(1, "a")).isNull();
    }

    @Test
    void savedEntriesAndHardStateAreRestored() {
        storage = open();
        List<Entry> entries = new ArrayList<>(entries(1, 300, 2));
        entries.add(Entry.noop(301, 3));
        storage.save(List.of(
                new RaftStateUpdate(1, new HardState(3, 2), null, entries, null),
                new RaftStateUpdate(2, new HardState(7, 0), null, entries(1, 2, 7), null)));
        reopen();
        assertThat(describeLog(storage.loadRaftState(1))).isEqualTo(describeLog(entries));
        assertThat(storage.loadRaftState(1).hardState()).isEqualTo(new HardState(3, 2));
        assertThat(describeLog(storage.loadRaftState(2))).isEqualTo(describeLog(entries(1, 2, 7)));
        assertThat(storage.loadRaftState(2).hardState()).isEqualTo(new HardState(7, 0));
        assertThat(storage.loadRaftState(2).recovering()).isFalse();
        assertThat(storage.groupIds()).containsExactly(1, 2);
    }

    @Test
    void entriesReplaceTheConflictingTail() {
        storage = open();
        storage.save(updateWithEntries(1, entries(1, 10, 1)));
        storage.save(updateWithEntries(1, entries(4, 5, 2)));
        storage.save(updateWithEntries(1, entries(6, 6, 2)));
        reopen();
        List<Entry> expected = new ArrayList<>(entries(1, 3, 1));
        expected.addAll(entries(4, 6, 2));
        assertThat(describeLog(storage.loadRaftState(1))).isEqualTo(describeLog(expected));
    }

    @Test
    void gapInTheLogIsRejected() {
        storage = open();
        storage.save(updateWithEntries(1, entries(1, 3, 1)));
        assertThatThrownBy(() -> storage.save(updateWithEntries(1, entries(5, 5, 1))))
                .isInstanceOf(StorageException.class);
    }

    /**
     * The storage may retain any part of a compacted log prefix, but it must never drop the entries after that prefix.
     */
    @Test
    void entriesAfterCompactedPrefixSurviveRestart() {
        storage = open();
        storage.save(updateWithEntries(1, entries(1, 1000, 1)));
        applyUpTo(1, 990, 1, "a", "1");
        storage.save(updateWithLogStart(1, 990, 1));
        storage.save(updateWithEntries(1, entries(1001, 1002, 1)));
        for (long last = 1002; last < 1010; last++) {
            reopen();
            RestoredState restored = storage.loadRaftState(1);
            assertThat(restored.logStart().index()).isLessThanOrEqualTo(990);
            assertThat(describeLog(restored))
                    .isEqualTo(describeLog(entries(restored.logStart().index() + 1, last, 1)));
            storage.save(updateWithEntries(1, entries(last + 1, last + 1, 1)));
        }
    }

    @Test
    void S3_logThatConflictsWithNewLogStartIsDiscarded() {
        storage = open();
        storage.save(updateWithEntries(1, entries(1, 20, 1)));
        applyUpTo(1, 10, 3, "a", "1");
        storage.save(updateWithLogStart(1, 10, 3));
        reopen();
        assertThat(storage.loadRaftState(1).logStart()).isEqualTo(new LogStart(10, 3));
        assertThat(storage.loadRaftState(1).entries()).isEmpty();
        storage.save(updateWithEntries(1, entries(11, 12, 4)));
        reopen();
        assertThat(describeLog(storage.loadRaftState(1))).isEqualTo(describeLog(entries(11, 12, 4)));
    }

    @Test
    void tablesReadTheirOwnWritesInsideApply() {
        storage = open();
        storage.save(updateWithEntries(1, entries(1, 2, 1)));
        storage.applyAtomically(() -> {
            GroupTables.Table rows = storage.groupTables(1).table("rows");
            rows.put(bytes("b"), bytes("1"));
            rows.put(bytes("a"), bytes("2"));
            rows.put(bytes("c"), bytes(""));
            assertThat(readRowValue(1, "b")).isEqualTo("1");
            assertThat(rows.delete(bytes("b"))).isTrue();
            assertThat(rows.delete(bytes("x"))).isFalse();
            assertThat(scanRows(1, "", 10)).containsExactly("a=2", "c=");
            storage.groupTables(1).setLastApplied(2, 1);
        });
        assertThat(readRowValue(1, "a")).isEqualTo("2");
        assertThat(readRowValue(1, "b")).isNull();
        assertThat(readRowValue(1, "c")).isEmpty();
        assertThat(storage.groupTables(1).lastApplied()).isEqualTo(2);
        assertThat(storage.groupTables(1).lastAppliedTerm()).isEqualTo(1);
    }

    /**
     * Checks the value length of rows in the memtable, of rows in the storage engine, and of a row in the engine whose
     * deletion has not been flushed yet.
     */
    @Test
    void valueLengthReflectsLatestWrite() {
        storage = open();
        storage.save(updateWithEntries(1, entries(1, 3, 1)));
        applyUpTo(1, 1, 1, "a", "12345");
        applyUpTo(1, 2, 1, "b", "");
        reopen();
        storage.applyAtomically(() -> {
            GroupTables.Table rows = storage.groupTables(1).table("rows");
            assertThat(rows.valueLength(bytes("a"))).isEqualTo(5);
            assertThat(rows.valueLength(bytes("b"))).isZero();
            assertThat(rows.valueLength(bytes("c"))).isEqualTo(-1);
            rows.put(bytes("b"), bytes("12"));
            rows.delete(bytes("a"));
            assertThat(rows.valueLength(bytes("b"))).isEqualTo(2);
            assertThat(rows.valueLength(bytes("a"))).isEqualTo(-1);
        });
    }

    @Test
    void scanUsesUnsignedOrderAndRespectsStartKeyAndLimit() {
        storage = open();
        storage.applyAtomically(() -> {
            GroupTables.Table rows = storage.groupTables(1).table("rows");
            for (int i = 255; i >= 0; i--) {
                rows.put(new byte[] {(byte) i}, new byte[] {(byte) i});
            }
        });
        List<Integer> seen = new ArrayList<>();
        storage.groupTables(1).table("rows").scan(new byte[] {126}, 4, (key, value) -> seen.add(key[0] & 0xff));
        assertThat(seen).containsExactly(126, 127, 128, 129);
        seen.clear();
        storage.groupTables(1).table("rows").scan(EMPTY, (key, value) -> seen.add(key[0] & 0xff) && seen.size() < 2);
        assertThat(seen).containsExactly(0, 1);
    }

    @Test
    void tablesOfDifferentGroupsAreIsolated() {
        storage = open();
        storage.applyAtomically(() -> {
            storage.groupTables(1).table("rows").put(bytes("a"), bytes("1"));
            storage.groupTables(12).table("rows").put(bytes("a"), bytes("12"));
            storage.groupTables(1).table("other").put(bytes("a"), bytes("other"));
        });
        assertThat(readRowValue(1, "a")).isEqualTo("1");
        assertThat(readRowValue(12, "a")).isEqualTo("12");
        assertThat(scanRows(2, "", 10)).isEmpty();
    }

    @Test
    void D1_tableWritesAndAppliedIndexAreRestoredTogether() {
        storage = open();
        storage.save(updateWithEntries(1, entries(1, 3, 1)));
        applyUpTo(1, 3, 1, "a", "3");
        storage.save(List.of());
        reopen();
        storage.loadRaftState(1);
        assertThat(storage.groupTables(1).lastApplied()).isEqualTo(3);
        assertThat(readRowValue(1, "a")).isEqualTo("3");
    }

    @Test
    void writingTablesOutsideApplyIsRejected() {
        storage = open();
        assertThatThrownBy(() -> storage.groupTables(1).table("rows").put(bytes("a"), bytes("1")))
                .isInstanceOf(IllegalStateException.class);
        assertThatThrownBy(() -> storage.groupTables(1).setLastApplied(1, 1)).isInstanceOf(IllegalStateException.class);
        applyUpTo(1, 0, 0, "a", "2");
        assertThat(readRowValue(1, "a")).isEqualTo("2");
    }

    @Test
    void D8_failureInsideApplyIsFatal() {
        storage = open();
        assertThatThrownBy(() -> storage.applyAtomically(() -> {
                    throw new IllegalArgumentException("effects");
                }))
                .isInstanceOf(StorageException.class)
                .hasRootCauseMessage("effects");
        assertThatThrownBy(() -> storage.save(List.of())).isInstanceOf(StorageException.class);
        assertThatThrownBy(() -> storage.groupTables(1)).isInstanceOf(StorageException.class);
    }

    @Test
    void snapshotIsImmutableAndReplacesStateWhenInstalled() {
        storage = open();
        storage.save(updateWithEntries(1, entries(1, 50, 4)));
        storage.applyAtomically(() -> {
            for (int i = 0; i < 500; i++) {
                storage.groupTables(1).table("rows").put(bytes("key" + i), bytes("value" + i));
            }
            storage.groupTables(1).table("sessions").put(bytes("s"), bytes("7"));
            storage.groupTables(1).setLastApplied(50, 4);
        });
        StateMachine.SnapshotSource source = storage.groupTables(1).openSnapshot();
        applyUpTo(1, 50, 4, "key1", "changed");
        assertThat(source.lastIncludedIndex()).isEqualTo(50);
        assertThat(source.lastIncludedTerm()).isEqualTo(4);
        List<byte[]> chunks = readSnapshotChunks(source, 1000);
        source.close();
        assertThat(chunks)
                .hasSizeGreaterThan(8)
                .allSatisfy(chunk -> assertThat(chunk).hasSizeLessThan(1100));

        storage.save(updateWithEntries(2, entries(1, 60, 1)));
        applyUpTo(2, 10, 1, "old", "gone");
        StateMachine.SnapshotSink sink = storage.groupTables(2).startReceivingSnapshot(50, 4);
        chunks.forEach(sink::write);
        sink.write(new byte[0]);
        assertThat(readRowValue(2, "old"))
                .as("the old state is served until the snapshot is installed")
                .isEqualTo("gone");
        assertThat(storage.groupTables(2).lastApplied()).isEqualTo(10);
        storage.save(List.of(new RaftStateUpdate(2, new HardState(4, 0), new LogStart(50, 4), List.of(), sink)));
        for (int pass = 0; pass < 2; pass++) {
            assertThat(readRowValue(2, "old")).isNull();
            assertThat(readRowValue(2, "key1")).isEqualTo("value1");
            assertThat(scanRows(2, "", 1000)).hasSize(500);
            assertThat(decodeUtf8(storage.groupTables(2).table("sessions").get(bytes("s"))))
                    .isEqualTo("7");
            assertThat(storage.groupTables(2).lastApplied()).isEqualTo(50);
            assertThat(storage.groupTables(2).lastAppliedTerm()).isEqualTo(4);
            reopen();
            assertThat(storage.loadRaftState(2).logStart()).isEqualTo(new LogStart(50, 4));
            assertThat(storage.loadRaftState(2).entries()).isEmpty();
        }
    }

    /**
     * The number of log entries retained for an open snapshot is unlimited, because they are stored in a table rather
     * than in memory. They are deleted when the snapshot is closed.
     */
    @Test
    void S6_entriesAfterSnapshotAreRetainedWhileItIsOpen() {
        storage = open();
        applyUpTo(1, 10, 2, "key", "value");
        StateMachine.SnapshotSource source = storage.groupTables(1).openSnapshot();
        StateMachine.SnapshotSource other = storage.groupTables(1).openSnapshot();
        source.retainEntries(entries(11, 15, 2));
        source.retainEntries(entries(16, 20, 3));
        long bytes = 2L * entries(16, 16, 3).get(0).sizeBytes() + 1;
        assertThat(describeLog(source.readRetainedEntries(11, 1 << 20)))
                .isEqualTo(describeLog(Stream.concat(entries(11, 15, 2).stream(), entries(16, 20, 3).stream())
                        .toList()));
        assertThat(describeLog(source.readRetainedEntries(15, 0))).isEqualTo(describeLog(entries(15, 15, 2)));
        assertThat(describeLog(source.readRetainedEntries(16, bytes)))
                .as("limited by maxBytes")
                .isEqualTo(describeLog(entries(16, 17, 3)));
        assertThat(source.readRetainedEntries(21, 70)).isEmpty();
        assertThat(other.readRetainedEntries(11, 70)).isEmpty();
        assertThat(readSnapshotChunks(source, 100))
                .as("the snapshot is unchanged")
                .hasSameSizeAs(readSnapshotChunks(other, 100));
        other.close();
        assertThat(source.readRetainedEntries(11, 0)).hasSize(1);
        source.close();
        assertThat(source.readRetainedEntries(11, 0)).isEmpty();
        storage.runMaintenance(1);
        assertThat(storage.stateStore().tableNames()).noneMatch(name -> name.endsWith("/behind"));
        storage.flushTables();
        assertThat(storage.stateStore().tableNames()).noneMatch(name -> name.endsWith("/behind"));
        assertThat(readRowValue(1, "key")).isEqualTo("value");
    }

    @Test
    void snapshotIsUnaffectedByLaterInsertsAndDeletes() {
        storage = open();
        storage.applyAtomically(() -> {
            for (int i = 10; i < 20; i++) {
                storage.groupTables(1).table("rows").put(bytes("k" + i), bytes("old"));
            }
            storage.groupTables(1).table("other").put(bytes("gone"), bytes("1"));
            storage.groupTables(1).setLastApplied(1, 1);
        });
        StateMachine.SnapshotSource source = storage.groupTables(1).openSnapshot();
        for (int round = 0; round < 2; round++) {
            String value = "new" + round;
            storage.applyAtomically(() -> {
                GroupTables.Table rows = storage.groupTables(1).table("rows");
                rows.delete(bytes("k10"));
                rows.put(bytes("k1"), bytes(value));
                rows.put(bytes("k15"), bytes(value));
                rows.put(bytes("k155"), bytes(value));
                rows.delete(bytes("k19"));
                rows.put(bytes("k2"), bytes(value));
                storage.groupTables(1).table("other").delete(bytes("gone"));
                storage.groupTables(1).table("later").put(bytes("a"), bytes("1"));
            });
        }
        StateMachine.SnapshotSink sink = storage.groupTables(2).startReceivingSnapshot(1, 1);
        readSnapshotChunks(source, 30).forEach(sink::write);
        source.close();
        storage.save(List.of(new RaftStateUpdate(2, new HardState(1, 0), new LogStart(1, 1), List.of(), sink)));
        assertThat(scanRows(2, "", 100)).hasSize(10).allMatch(row -> row.matches("k1.=old"));
        assertThat(decodeUtf8(storage.groupTables(2).table("other").get(bytes("gone"))))
                .isEqualTo("1");
        assertThat(storage.groupTables(2).table("later").get(bytes("a"))).isNull();
        assertThat(scanRows(1, "", 100))
                .contains("k15=new1", "k1=new1", "k2=new1")
                .hasSize(11);
    }

    @Test
    void M8_membershipIsStoredInLogAndTablesAndSnapshots() {
        Members first = Members.ofInitialVoters(List.of(1, 2, 3));
        Members next = first.withLearner(4, Long.MIN_VALUE);
        storage = open();
        storage.save(updateWithEntries(1, List.of(Entry.noop(1, 1), Entry.ofMembership(2, 1, next), entry(3, 1))));
        assertThat(storage.loadMembers(1)).isNull();
        storage.applyAtomically(() -> {
            storage.saveMembers(1, first);
            storage.groupTables(1).setLastApplied(1, 1);
        });
        reopen();
        assertThat(storage.loadMembers(1)).isEqualTo(first);
        Entry membersEntry = storage.loadRaftState(1).entries().stream()
                .filter(entry -> entry.index() == 2)
                .findFirst()
                .orElseThrow();
        assertThat(membersEntry.kind()).isEqualTo(Entry.EntryKind.MEMBERS);
        assertThat(Members.fromBytes(membersEntry.command())).isEqualTo(next);
        storage.applyAtomically(() -> {
            storage.saveMembers(1, next);
            storage.groupTables(1).setLastApplied(3, 1);
        });
        StateMachine.SnapshotSource source = storage.groupTables(1).openSnapshot();
        StateMachine.SnapshotSink sink = storage.groupTables(2).startReceivingSnapshot(3, 1);
        readSnapshotChunks(source, 1000).forEach(sink::write);
        source.close();
        assertThat(storage.loadMembers(2)).isNull();
        storage.save(List.of(new RaftStateUpdate(2, new HardState(1, 0), new LogStart(3, 1), List.of(), sink)));
        assertThat(storage.loadMembers(2)).isEqualTo(next);
        reopen();
        assertThat(storage.loadMembers(1)).isEqualTo(next);
        assertThat(storage.loadMembers(2)).isEqualTo(next);
    }

    /** The replica id is stored with the hard state and is removed with it. */
    @Test
    void M6_joiningReplicaRetainsItsIdUntilRemoved() {
        storage = open();
        storage.createJoiningReplica(1, 77);
        reopen();
        assertThat(storage.loadRaftState(1))
                .isEqualTo(new RestoredState(HardState.INITIAL, LogStart.INITIAL, List.of(), false, 77, 0));
        storage.save(List.of(new RaftStateUpdate(1, new HardState(5, 2), null, entries(1, 10, 5), null)));
        reopen();
        assertThat(storage.loadRaftState(1).hardState()).isEqualTo(new HardState(5, 2));
        assertThat(storage.loadRaftState(1).replicaId()).isEqualTo(77);
        storage.removeGroup(1);
        reopen();
        assertThat(storage.loadRaftState(1)).isEqualTo(RestoredState.EMPTY);
        storage.createJoiningReplica(1, 78);
        assertThat(storage.loadRaftState(1).replicaId()).isEqualTo(78);
    }

    @Test
    void nodeMetadataIsOverwrittenAndSurvivesRestart() {
        storage = open();
        assertThat(storage.nodeMetadata().get("map")).isNull();
        storage.nodeMetadata().put("map", bytes("a longer one"));
        storage.nodeMetadata().put("map", bytes("2"));
        storage.nodeMetadata().put("empty", EMPTY);
        reopen();
        assertThat(decodeUtf8(storage.nodeMetadata().get("map"))).isEqualTo("2");
        assertThat(storage.nodeMetadata().get("empty")).isEmpty();
    }

    @Test
    void removedGroupIsDeletedAndCanBeRecreatedEmpty() {
        storage = open();
        storage.save(List.of(new RaftStateUpdate(1, new HardState(5, 1), null, entries(1, 10, 5), null)));
        applyUpTo(1, 10, 5, "a", "1");
        storage.removeGroup(1);
        assertThat(storage.loadRaftState(1)).isEqualTo(RestoredState.EMPTY);
        assertThat(readRowValue(1, "a")).isNull();
        storage.applyAtomically(() -> {});
        reopen();
        assertThat(storage.loadRaftState(1)).isEqualTo(RestoredState.EMPTY);
        assertThat(readRowValue(1, "a")).isNull();
        storage.save(updateWithEntries(1, entries(1, 1, 1)));
        reopen();
        assertThat(describeLog(storage.loadRaftState(1))).isEqualTo(describeLog(entries(1, 1, 1)));
    }
}
