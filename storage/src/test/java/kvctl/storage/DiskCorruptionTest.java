package kvctl.storage;

import static kvctl.storage.StorageContract.DELHI_IDENTITY;
import static kvctl.storage.StorageContract.bytes;
import static kvctl.storage.StorageContract.describeLog;
import static kvctl.storage.StorageContract.entries;
import static kvctl.storage.StorageContract.updateWithEntries;
import static kvctl.storage.StorageContract.updateWithHardState;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import kvctl.raft.Entry;
import kvctl.raft.HardState;
import kvctl.raft.RaftStore.LogStart;
import kvctl.raft.RaftStore.RaftStateUpdate;
import kvctl.raft.RaftStore.RestoredState;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.common.StorageException;
import kvctl.storage.wal.FileMetadataStore;
import kvctl.storage.xodus.CachePageChecksums;
import kvctl.storage.xodus.ChecksumTrailer;
import kvctl.storage.xodus.XodusLogFiles;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests recovery from files that were truncated, corrupted, replaced or rolled back (HAZARDS D4, D5, D10). */
@Tag("ci")
class DiskCorruptionTest extends DiskFixture {
    private static final int ENTRIES = 20;
    private static final int ROWS = 2_000;

    // ---- lost or corrupt WAL and hard state (HAZARDS D4, D10)

    /** Writes thirty batches for group 1 and the hard state of group 2, then closes the storage. */
    private void writeWalBatches() {
        Storage storage = openStorage(dir);
        for (int i = 0; i < 30; i++) {
            storage.save(List.of(
                    new RaftStateUpdate(1, new HardState(i + 1, 2), null, entries(i * 9 + 1, i * 9 + 9, 1), null)));
        }
        storage.save(updateWithHardState(2, 9, 3));
        storage.close();
    }

    private Path firstWalSegment(Path dataDir) {
        return dataDir.resolve("journal/0");
    }

    @Test
    void D4_zeroedWalTailMarksReplicasAsRecovering() throws IOException {
        writeWalBatches();
        for (int bytes : new int[] {1, 7, 100, 1_000, 4_096, 8_000}) {
            Path copy = copyAsIfKilled();
            int end = findWalEnd(firstWalSegment(copy));
            try (RandomAccessFile file =
                    new RandomAccessFile(firstWalSegment(copy).toFile(), "rw")) {
                file.seek(end - bytes);
                file.write(new byte[bytes]);
            }
            Storage reopened = openStorage(copy);
            RestoredState restored = reopened.loadRaftState(1);
            assertThat(restored.recovering()).isTrue();
            assertThat(reopened.loadRaftState(2).recovering()).isTrue();
            assertThat(restored.hardState()).isEqualTo(new HardState(30, 2));
            assertThat(reopened.loadRaftState(2).hardState()).isEqualTo(new HardState(9, 3));
            assertThat(describeLog(restored))
                    .isEqualTo(describeLog(entries(1, restored.entries().size(), 1)));
            reopened.close();
            reopened = openStorage(copy);
            assertThat(reopened.loadRaftState(1).recovering())
                    .as("until it has caught up")
                    .isTrue();
            reopened.markReplicaRecovered(1);
            reopened.save(List.of());
            reopened.close();
            reopened = openStorage(copy);
            assertThat(reopened.loadRaftState(1).recovering()).isFalse();
            assertThat(reopened.loadRaftState(2).recovering()).isTrue();
            reopened.close();
        }
    }

    @Test
    void D4_truncatedWalMarksReplicaAsRecovering() throws IOException {
        writeWalBatches();
        try (RandomAccessFile file = new RandomAccessFile(firstWalSegment(dir).toFile(), "rw")) {
            file.setLength(1_000);
        }
        Storage reopened = openStorage(dir);
        assertThat(reopened.loadRaftState(1).recovering()).isTrue();
        assertThat(reopened.loadRaftState(1).hardState()).isEqualTo(new HardState(30, 2));
        reopened.save(updateWithEntries(
                1, List.of(Entry.ofCommand(reopened.loadRaftState(1).entries().size() + 1, 31, new byte[1 << 20]))));
    }

    /**
     * Corruption of any byte of the write-ahead log is detected, even if a power failure lost the durability mark. The
     * exception is the last batch, which without the mark is indistinguishable from a torn write.
     */
    @Test
    void D4_D10_corruptByteAnywhereInWalIsDetected() throws IOException {
        writeWalBatches();
        int end = findWalEnd(firstWalSegment(dir));
        int lastBatch = 32 + 17;
        for (int i = 0; i <= 30; i++) {
            int at = (end - 1) / 30 * i; // The last offset tested falls in the last batch of the WAL.
            Path copy = copyAsIfKilled();
            flipBit(firstWalSegment(copy), at);
            boolean keepsMark = i % 2 == 0 || at >= end - lastBatch;
            if (!keepsMark) {
                Files.delete(copy.resolve("mark"));
            }
            Storage reopened = openStorage(copy);
            RestoredState restored = reopened.loadRaftState(1);
            assertThat(restored.recovering()).as("byte " + at).isTrue();
            assertThat(restored.hardState()).as("byte " + at).isEqualTo(new HardState(30, 2));
            reopened.close();
        }
    }

    @Test
    void D4_dataLossIsRecordedBeforeWalIsWrittenAgain() throws IOException {
        writeWalBatches();
        flipBit(firstWalSegment(dir), findWalEnd(firstWalSegment(dir)) / 2);
        XodusLogFiles failing = new XodusLogFiles(dir.resolve("env"), call -> {
            if (call.equals("writePromises")) {
                throw new IOException("injected EIO");
            }
        });
        assertThatThrownBy(() -> Storage.open(dir, StorageContract.DELHI_IDENTITY, CONFIG, failing))
                .isInstanceOf(StorageException.class);
        for (int start = 0; start < 2; start++) {
            Storage reopened = openStorage(dir);
            assertThat(reopened.loadRaftState(1).recovering()).isTrue();
            reopened.close();
        }
    }

    @Test
    void D4_rolledBackWalMarksReplicaAsRecovering() throws IOException {
        Storage storage = openStorage(dir);
        storage.save(updateWithEntries(1, entries(1, 10, 1)));
        Path old = copyAsIfKilled();
        storage.save(List.of(new RaftStateUpdate(1, new HardState(2, 3), null, entries(11, 12, 2), null)));
        storage.close();
        Files.copy(dir.resolve("promises"), old.resolve("promises"), StandardCopyOption.REPLACE_EXISTING);
        Files.delete(old.resolve("mark"));
        RestoredState restored = openStorage(old).loadRaftState(1);
        assertThat(restored.recovering())
                .as("detected by the hard state file alone")
                .isTrue();
        assertThat(restored.hardState()).as("the vote is remembered").isEqualTo(new HardState(2, 3));
        assertThat(restored.entries()).hasSize(10);
    }

    @Test
    void D4_recordedWalPositionRevealsLostEntriesIfHardStateIsUnchanged() throws IOException {
        Storage storage = openStorage(dir);
        storage.save(updateWithEntries(1, entries(1, 10, 1)));
        Path old = copyAsIfKilled();
        storage.save(updateWithEntries(1, entries(11, 12, 1)));
        storage.close();
        Files.copy(dir.resolve("mark"), old.resolve("mark"), StandardCopyOption.REPLACE_EXISTING);
        assertThat(openStorage(old).loadRaftState(1).recovering()).isTrue();
    }

    private static void deleteFilesIn(Path directory) throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            for (Path file : files.toList()) {
                Files.delete(file);
            }
        }
    }

    @Test
    void D4_deletedWalOrTablesMarkReplicaAsRecovering() throws IOException {
        Storage storage = openStorage(dir);
        long incarnation = storage.incarnation();
        storage.save(updateWithHardState(1, 2, 3));
        storage.save(updateWithEntries(1, entries(1, 10, 2)));
        applyUpTo(storage, 1, 7, 2);
        storage.close();
        Path copy = copyAsIfKilled();
        deleteFilesIn(copy.resolve("journal"));
        Storage reopened = openStorage(copy);
        assertThat(reopened.loadRaftState(1))
                .isEqualTo(new RestoredState(new HardState(2, 3), new LogStart(7, 2), List.of(), true));
        reopened.close();
        deleteFilesIn(copy.resolve("journal"));
        deleteFilesIn(copy.resolve("env"));
        reopened = openStorage(copy);
        assertThat(reopened.loadRaftState(1))
                .isEqualTo(new RestoredState(new HardState(2, 3), LogStart.INITIAL, List.of(), true));
        assertThat(reopened.incarnation()).isEqualTo(incarnation);
    }

    @Test
    void D4_lostTablesAreRestoredFromCompleteWal() throws IOException {
        Storage storage = openStorage(dir);
        storage.save(updateWithHardState(1, 2, 3));
        storage.save(updateWithEntries(1, entries(1, 10, 2)));
        applyUpTo(storage, 1, 7, 2);
        storage.close();
        deleteFilesIn(dir.resolve("env"));
        RestoredState restored = openStorage(dir).loadRaftState(1);
        assertThat(restored.recovering()).isFalse();
        assertThat(describeLog(restored)).isEqualTo(describeLog(entries(1, 10, 2)));
    }

    /**
     * Deletes the tables, as users are advised to do after page corruption, once another group has recycled the WAL
     * segments that held this group's entries.
     */
    @Test
    void D4_lostTablesAreDetectedWhenWalHasNoEntriesOfTheGroup() throws IOException {
        Storage quiet = openStorage(dir);
        quiet.save(List.of(new RaftStateUpdate(2, new HardState(4, 1), null, entries(1, 60, 4), null)));
        applyUpTo(quiet, 2, 60, 4);
        flushTables(quiet);
        quiet.close();
        writeLargeEntries(1);
        writeLargeEntries(ENTRIES);
        Storage intact = openStorage(dir);
        assertThat(intact.loadRaftState(2))
                .isEqualTo(new RestoredState(new HardState(4, 1), new LogStart(60, 4), List.of(), false, 0, 60));
        intact.close();
        deleteFilesIn(dir.resolve("env"));
        assertThat(openStorage(dir).loadRaftState(2).recovering()).isTrue();
    }

    @Test
    void D4_D10_repairedCorruptionIsNotDetectedAgainOnRestart() throws IOException {
        writeWalBatches();
        flipBit(firstWalSegment(dir), findWalEnd(firstWalSegment(dir)) / 2);
        Storage storage = openStorage(dir);
        assertThat(storage.loadRaftState(1).recovering()).isTrue();
        storage.markReplicaRecovered(1);
        storage.markReplicaRecovered(2);
        storage.save(updateWithEntries(1, entries(1, 9, 31)));
        storage.close();
        Storage reopened = openStorage(dir);
        assertThat(reopened.loadRaftState(1).recovering()).isFalse();
        assertThat(reopened.loadRaftState(2).recovering()).isFalse();
        assertThat(describeLog(reopened.loadRaftState(1))).isEqualTo(describeLog(entries(1, 9, 31)));
    }

    @Test
    void D4_crashBetweenWalAndHardStateFileWritesLosesNothing() throws IOException {
        Storage storage = openStorage(dir);
        storage.save(updateWithHardState(1, 1, 1));
        byte[] oldHardState = Files.readAllBytes(dir.resolve("promises"));
        storage.save(updateWithHardState(1, 2, 3));
        storage.close();
        Files.write(dir.resolve("promises"), oldHardState);
        for (int pass = 0; pass < 2; pass++) {
            Storage reopened = openStorage(dir);
            assertThat(reopened.loadRaftState(1).hardState()).isEqualTo(new HardState(2, 3));
            assertThat(reopened.loadRaftState(1).recovering()).isFalse();
            reopened.close();
        }
    }

    @Test
    void D4_hardStateSurvivesOneCorruptSlot() throws IOException {
        for (int slot = 0; slot < 2; slot++) {
            Path at = temp.resolve("slot" + slot);
            Storage storage = openStorage(at);
            storage.save(updateWithHardState(1, 1, 1));
            storage.save(updateWithHardState(1, 2, 3));
            storage.close();
            flipBit(at.resolve("promises"), (long) slot * FileMetadataStore.SLOT_BYTES + 20);
            RestoredState restored = openStorage(at).loadRaftState(1);
            assertThat(restored.hardState()).isEqualTo(new HardState(2, 3));
            assertThat(restored.recovering()).isFalse();
        }
    }

    @Test
    void D4_unreadableHardStateFilePreventsStartup() throws IOException {
        Storage storage = openStorage(dir);
        storage.save(updateWithHardState(1, 2, 3));
        storage.close();
        Path copy = copyAsIfKilled();
        flipBit(dir.resolve("promises"), 20);
        flipBit(dir.resolve("promises"), FileMetadataStore.SLOT_BYTES + 20);
        assertThatThrownBy(() -> openStorage(dir))
                .isInstanceOf(StorageException.class)
                .hasMessageContaining("promises is corrupt or missing")
                .hasMessageContaining("'kvctl node replace delhi'")
                .hasMessageNotContaining("\n");
        Files.delete(copy.resolve("promises"));
        assertThatThrownBy(() -> openStorage(copy)).hasMessageContaining("promises is corrupt or missing");
    }

    /**
     * Entries that stay uncommitted while several WAL segments fill up are read back and rewritten at runtime, which is
     * when the corruption is found.
     */
    @Test
    void D4_corruptionAtRuntimeIsNotMistakenForEndOfWal() throws IOException {
        StorageConfig small = new StorageConfig(8 << 20, 0, 1_000, 256 << 10);
        Storage storage = Storage.open(dir, StorageContract.DELHI_IDENTITY, small);
        opened.add(storage);
        storage.save(updateWithHardState(1, 1, 1));
        byte[] command = new byte[50_000];
        Arrays.fill(command, (byte) 7);
        storage.save(updateWithEntries(1, List.of(Entry.ofCommand(1, 1, command))));
        flipBit(firstWalSegment(dir), 1_000);
        assertThatThrownBy(() -> {
                    for (long index = 2; index < 100; index++) {
                        storage.save(updateWithEntries(1, List.of(Entry.ofCommand(index, 1, command))));
                        applyUpTo(storage, 2, index, 1);
                    }
                })
                .isInstanceOf(StorageException.class)
                .hasMessageContaining(dir.resolve("journal") + " is corrupt; restart the node");
        storage.close();
        try (Storage reopened = Storage.open(dir, StorageContract.DELHI_IDENTITY, small)) {
            assertThat(reopened.loadRaftState(1).recovering()).isTrue();
        }
    }

    /**
     * The node metadata lists the node's replicas. A node that lost it would recreate them from scratch and could vote
     * twice.
     */
    @Test
    void D11_corruptOrMissingMetadataIsRestoredFromItsCopy() throws IOException {
        Storage storage = openStorage(dir);
        storage.nodeMetadata().put("map", bytes("news"));
        for (String file : List.of("map", "map.copy")) {
            for (int corruption = 0; corruption < 3; corruption++) {
                Path path = dir.resolve(file);
                switch (corruption) {
                    case 0 -> flipBit(path, 5);
                    case 1 -> Files.write(path, new byte[0]);
                    default -> Files.delete(path);
                }
                assertThat(storage.nodeMetadata().get("map")).as(file).isEqualTo(bytes("news"));
                assertThat(path).hasSameBinaryContentAs(dir.resolve(file.equals("map") ? "map.copy" : "map"));
            }
        }
        flipBit(dir.resolve("map"), 5);
        Files.delete(dir.resolve("map.copy"));
        assertThatThrownBy(() -> storage.nodeMetadata().get("map"))
                .isInstanceOf(StorageException.class)
                .hasMessageContaining(dir.resolve("map") + " is corrupt or missing")
                .hasMessageContaining("'kvctl node replace delhi'");
    }

    // ---- corrupt tables (HAZARDS D5)

    /**
     * Saves 1 MiB entries and applies all but the last, so that the write-ahead log no longer contains the first
     * entries.
     */
    private void writeLargeEntries() {
        writeLargeEntries(1);
    }

    private void writeLargeEntries(long first) {
        Storage storage = openStorage(dir);
        storage.loadRaftState(1);
        storage.loadRaftState(2);
        storage.save(updateWithHardState(1, 4, 1));
        for (long index = first; index < first + ENTRIES; index++) {
            storage.save(updateWithEntries(1, List.of(Entry.ofCommand(index, 4, new byte[1 << 20]))));
            if (index < first + ENTRIES - 1) {
                long applied = index;
                storage.applyAtomically(() -> {
                    for (int i = 0; i < ROWS / ENTRIES; i++) {
                        storage.groupTables(1).table("rows").put(bytes("key" + applied + "." + i), new byte[1000]);
                    }
                    storage.groupTables(1).setLastApplied(applied, 4);
                });
                flushTables(storage);
            }
        }
        storage.close();
    }

    @Test
    void D5_corruptPageReadFailsAndRepairMarksReplicaAsRecovering() throws IOException {
        writeLargeEntries();
        flipBit(lastXodusFile(dir), 30_000);
        assertThatThrownBy(() -> {
                    Storage storage = openStorage(dir);
                    storage.groupTables(1).table("rows").scan(new byte[0], (key, value) -> true);
                })
                .isInstanceOf(StorageException.class)
                .hasMessageContaining("is corrupt near byte 0; 'kvctl cluster repair delhi' makes the node copy")
                .hasMessageContaining("move " + dir.resolve("env") + " away (keep it)")
                .hasMessageNotContaining("\n");
        opened.forEach(Storage::close);
        Files.move(dir.resolve("env"), temp.resolve("damaged"));
        RestoredState restored = openStorage(dir).loadRaftState(1);
        assertThat(restored.recovering()).isTrue();
        assertThat(restored.entries()).as("the earlier entries are missing").isEmpty();
        assertThat(restored.hardState()).isEqualTo(new HardState(4, 1));
    }

    @Test
    void D5_corruptTableIsNeverServed() throws IOException {
        Storage storage = openStorage(dir);
        storage.save(updateWithEntries(1, entries(1, 1, 3)));
        storage.applyAtomically(() -> {
            for (int i = 0; i < 100_000; i++) {
                storage.groupTables(1).table("rows").put(bytes("key" + i), new byte[100]);
            }
            storage.groupTables(1).setLastApplied(1, 3);
        });
        storage.close();
        Path first = dir.resolve("env/00000000000.xd");
        flipBit(first, 3 << 20);
        Storage reopened = openStorage(dir);
        assertThat(reopened.loadRaftState(1).entries()).hasSize(1);
        int[] rows = {0};
        assertThatThrownBy(() -> reopened.groupTables(1).table("rows").scan(new byte[0], (key, value) -> ++rows[0] > 0))
                .isInstanceOf(StorageException.class)
                .hasMessageContaining(first + " is corrupt near byte " + (3 << 20));
        assertThat(rows[0]).isLessThan(100_000);
        assertThatThrownBy(() -> reopened.groupTables(1)).isInstanceOf(StorageException.class);
        reopened.close();
        assertThatThrownBy(() -> openStorage(dir))
                .as("the node does not start until the page reads correctly")
                .hasMessageContaining(first + " is corrupt near byte " + (3 << 20));
        flipBit(first, 3 << 20);
        assertThat(openStorage(dir).loadRaftState(1).recovering()).isFalse();
    }

    @Test
    void D5_cachePageThatBecomesCorruptAfterItWasWrittenIsDetected() throws IOException {
        try (Storage storage = Storage.open(dir, DELHI_IDENTITY, new StorageConfig(1 << 20, 0, 1_000, 6 << 20))) {
            GroupTables.Table rows = storage.groupTables(1).table("rows");
            storage.applyAtomically(() -> {
                for (int i = 0; i < 4_000; i++) {
                    rows.put(bytes("key" + i), new byte[1000]);
                }
            });
            storage.flushTables();
            Path first = dir.resolve("env/00000000000.xd");
            flipBit(first, (1 << 20) + 5 * CachePageChecksums.CACHE_PAGE_BYTES);
            assertThatThrownBy(() -> rows.scan(new byte[0], (key, value) -> true))
                    .isInstanceOf(StorageException.class)
                    .hasMessageContaining(first + " is corrupt near byte " + (1 << 20));
        }
    }

    /**
     * Asserts that the data is complete, or the replica is marked as recovering, or the storage fails with a one-line
     * message.
     */
    private void assertIntactOrLossDetected(Path dataDir, String description) {
        try {
            Storage storage = openStorage(dataDir);
            RestoredState restored = storage.loadRaftState(1);
            int[] rows = {0};
            storage.groupTables(1).table("rows").scan(new byte[0], (key, value) -> ++rows[0] > 0);
            long last = restored.logStart().index() + restored.entries().size();
            long applied = storage.groupTables(1).lastApplied();
            boolean intact =
                    last == ENTRIES && restored.logStart().index() <= applied && rows[0] == applied * (ROWS / ENTRIES);
            assertThat(intact || restored.recovering()).as(description).isTrue();
            assertThat(restored.hardState()).as(description).isEqualTo(new HardState(4, 1));
            storage.close();
        } catch (StorageException e) {
            assertThat(e.getMessage()).as(description).doesNotContain("\n");
        }
    }

    @Test
    void D5_S8_missingFileNeverCausesUndetectedDataLoss() throws IOException {
        writeLargeEntries();
        List<Path> files;
        try (Stream<Path> all = Files.walk(dir)) {
            files = all.filter(Files::isRegularFile)
                    .map(dir::relativize)
                    .sorted()
                    .toList();
        }
        assertThat(files).hasSizeGreaterThanOrEqualTo(5);
        for (Path file : files) {
            Path copy = copyAsIfKilled();
            Files.delete(copy.resolve(file));
            assertIntactOrLossDetected(copy, "without " + file);
        }
    }

    @Test
    void D5_misplacedBlockOrFileNeverCausesUndetectedDataLoss() throws IOException {
        writeLargeEntries();
        List<Path> files = new ArrayList<>(xodusFileSizes(dir).keySet());
        files.add(Path.of("journal/0"));
        files.add(Path.of("journal/1"));
        for (int i = 1; i < files.size(); i++) {
            Path copy = copyAsIfKilled();
            Files.copy(copy.resolve(files.get(i - 1)), copy.resolve(files.get(i)), StandardCopyOption.REPLACE_EXISTING);
            assertIntactOrLossDetected(copy, files.get(i - 1) + " copied over " + files.get(i));
        }
        for (Path file : files) {
            for (int from : new int[] {0, 4_096, 70_000}) {
                Path copy = copyAsIfKilled();
                copyBlock(copy.resolve(file), from, from + 2 * ChecksumTrailer.PAGE_BYTES);
                assertIntactOrLossDetected(copy, "block of " + file + " at " + from + " copied to another offset");
            }
        }
    }

    private static void copyBlock(Path file, long from, long to) throws IOException {
        try (RandomAccessFile each = new RandomAccessFile(file.toFile(), "rw")) {
            byte[] block = new byte[4_096];
            each.seek(from);
            each.readFully(block);
            if (to + block.length <= each.length()) {
                each.seek(to);
                each.write(block);
            }
        }
    }
}
