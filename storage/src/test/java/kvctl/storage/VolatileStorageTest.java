package kvctl.storage;

import static kvctl.storage.StorageContract.DELHI_IDENTITY;
import static kvctl.storage.StorageContract.bytes;
import static kvctl.storage.StorageContract.decodeUtf8;
import static kvctl.storage.StorageContract.entries;
import static kvctl.storage.StorageContract.updateWithEntries;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import kvctl.raft.HardState;
import kvctl.raft.RaftStore.RaftStateUpdate;
import kvctl.raft.RaftStore.RestoredState;
import kvctl.storage.common.DiskFaultHook;
import kvctl.storage.common.DiskUsage;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.common.StorageException;
import kvctl.storage.wal.FileMetadataStore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests storage that has its logs and tables in memory and only its hard state and metadata on disk: what survives a
 * restart, and how free memory is reported.
 */
class VolatileStorageTest {
    private static final long MAX_BYTES = 1 << 20;

    @TempDir
    Path dir;

    private Storage storage;

    private Storage openStorage() {
        if (storage != null) {
            storage.close();
        }
        storage = Storage.openVolatile(dir, DELHI_IDENTITY, StorageConfig.DEFAULT, MAX_BYTES, DiskFaultHook.NONE);
        return storage;
    }

    @AfterEach
    void close() {
        storage.close();
    }

    @Test
    void D4_onlyHardStateAndMetadataSurviveRestart() {
        long incarnation = openStorage().incarnation();
        assertThat(storage.loadRaftState(1)).as("a new replica votes").isEqualTo(RestoredState.EMPTY);
        storage.save(List.of(
                new RaftStateUpdate(1, new HardState(3, 2), null, entries(1, 5, 3), null),
                new RaftStateUpdate(2, new HardState(1, 1), null, List.of(), null)));
        putRow("a", "1");
        storage.nodeMetadata().put("map", bytes("news"));
        for (int start = 1; start <= 3; start++) {
            openStorage();
            assertThat(storage.incarnation()).isEqualTo(incarnation);
            assertThat(decodeUtf8(storage.nodeMetadata().get("map"))).isEqualTo("news");
            assertThat(storage.groupIds()).containsExactly(1, 2);
            RestoredState restored = storage.loadRaftState(1);
            assertThat(restored.hardState()).isEqualTo(new HardState(3, 2));
            assertThat(restored.entries()).isEmpty();
            assertThat(restored.recovering()).isTrue();
            assertThat(storage.loadRaftState(2).recovering()).isTrue();
            assertThat(storage.loadRaftState(3).recovering())
                    .as("never promised")
                    .isFalse();
            assertThat(storage.groupTables(1).table("rows").get(bytes("a"))).isNull();
            storage.markReplicaRecovered(1);
            storage.save(updateWithEntries(1, entries(1, 5, 3)));
            assertThat(storage.isReplicaRecovering(1))
                    .as("until the next start")
                    .isFalse();
        }
    }

    /**
     * In-memory storage has no write-ahead log with a second copy of the vote, so both slots of the hard state file
     * must contain the vote.
     */
    @Test
    void D4_voteSurvivesOneCorruptHardStateSlot() throws IOException {
        openStorage();
        for (int term = 1; term <= 4; term++) {
            HardState vote = new HardState(term, term % 3 + 1);
            storage.save(List.of(new RaftStateUpdate(1, vote, null, List.of(), null)));
            storage.close();
            DiskFixture.flipBit(dir.resolve("promises"), term % 2 * FileMetadataStore.SLOT_BYTES + 20);
            assertThat(openStorage().loadRaftState(1).hardState()).isEqualTo(vote);
        }
    }

    @Test
    void D12_freeBytesTracksMemoryUsedAndReleased() {
        openStorage();
        long before = storage.freeBytes();
        assertThat(before).isBetween(MAX_BYTES - 1000, MAX_BYTES);
        putRow("a", "x".repeat(1 << 19));
        assertThat(storage.freeBytes()).isBetween((MAX_BYTES >> 1) - 2000, MAX_BYTES >> 1);
        putRow("b", "x".repeat(1 << 20));
        assertThat(storage.freeBytes())
                .as("the storage itself does not enforce the limit")
                .isZero();
        putRow("a", "");
        putRow("b", "");
        assertThat(storage.freeBytes()).isBetween(before - 1000, before);
    }

    /** Raft already holds the log in memory, so the storage does not store another copy. */
    @Test
    void savedLogEntriesDoNotUseTheMemoryBudget() {
        openStorage();
        storage.save(updateWithEntries(1, List.of(kvctl.raft.Entry.ofCommand(1, 1, new byte[1 << 19]))));
        assertThat(storage.freeBytes()).isGreaterThan(MAX_BYTES - 1000);
    }

    @Test
    void D8_saveFailsIfHardStateCannotBeWritten() {
        boolean[] broken = new boolean[1];
        storage = Storage.openVolatile(dir, DELHI_IDENTITY, StorageConfig.DEFAULT, MAX_BYTES, call -> {
            if (broken[0]) {
                throw new IOException("injected EIO");
            }
        });
        storage.save(updateWithEntries(1, entries(1, 1, 1)));
        broken[0] = true;
        storage.save(updateWithEntries(1, entries(2, 2, 1)));
        assertThatThrownBy(
                        () -> storage.save(List.of(new RaftStateUpdate(1, new HardState(7, 1), null, List.of(), null))))
                .isInstanceOf(StorageException.class)
                .hasMessageContaining("injected EIO");
    }

    @Test
    void tablesAreNotWrittenToDisk() {
        openStorage();
        putRow("a", "1");
        assertThat(Files.exists(dir.resolve("env"))).isFalse();
        assertThat(storage.diskUsage())
                .isEqualTo(new DiskUsage(false, storage.diskUsage().bytes(), 100, 0));
    }

    private void putRow(String key, String value) {
        storage.applyAtomically(() -> storage.groupTables(1).table("rows").put(bytes(key), bytes(value)));
        storage.save(List.of());
    }
}
