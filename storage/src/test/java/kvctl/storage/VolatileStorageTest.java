package kvctl.storage;

import static kvctl.storage.StorageContract.DELHI_IDENTITY;
import static kvctl.storage.StorageContract.bytes;
import static kvctl.storage.StorageContract.entries;
import static kvctl.storage.StorageContract.saveEntries;
import static kvctl.storage.StorageContract.text;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import kvctl.raft.HardState;
import kvctl.raft.Store.RestoredState;
import kvctl.raft.Store.StateUpdate;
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

    private Storage open() {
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
        long incarnation = open().incarnation();
        assertThat(storage.restore(1)).as("a new replica votes").isEqualTo(RestoredState.EMPTY);
        storage.save(List.of(
                new StateUpdate(1, new HardState(3, 2), null, entries(1, 5, 3), null),
                new StateUpdate(2, new HardState(1, 1), null, List.of(), null)));
        put("a", "1");
        storage.metadata().put("map", bytes("news"));
        for (int start = 1; start <= 3; start++) {
            open();
            assertThat(storage.incarnation()).isEqualTo(incarnation);
            assertThat(text(storage.metadata().get("map"))).isEqualTo("news");
            assertThat(storage.groupIds()).containsExactly(1, 2);
            RestoredState restored = storage.restore(1);
            assertThat(restored.hardState()).isEqualTo(new HardState(3, 2));
            assertThat(restored.entries()).isEmpty();
            assertThat(restored.recovering()).isTrue();
            assertThat(storage.restore(2).recovering()).isTrue();
            assertThat(storage.restore(3).recovering()).as("never promised").isFalse();
            assertThat(storage.tables(1).table("rows").get(bytes("a"))).isNull();
            storage.markRecovered(1);
            storage.save(saveEntries(1, entries(1, 5, 3)));
            assertThat(storage.isRecovering(1)).as("until the next start").isFalse();
        }
    }

    /**
     * In-memory storage has no write-ahead log with a second copy of the vote, so both slots of the hard state file
     * must contain the vote.
     */
    @Test
    void D4_voteSurvivesOneCorruptHardStateSlot() throws IOException {
        open();
        for (int term = 1; term <= 4; term++) {
            HardState vote = new HardState(term, term % 3 + 1);
            storage.save(List.of(new StateUpdate(1, vote, null, List.of(), null)));
            storage.close();
            DiskFixture.flipBit(dir.resolve("promises"), term % 2 * FileMetadataStore.SLOT_BYTES + 20);
            assertThat(open().restore(1).hardState()).isEqualTo(vote);
        }
    }

    @Test
    void D12_freeBytesTracksMemoryUsedAndReleased() {
        open();
        long before = storage.freeBytes();
        assertThat(before).isBetween(MAX_BYTES - 1000, MAX_BYTES);
        put("a", "x".repeat(1 << 19));
        assertThat(storage.freeBytes()).isBetween((MAX_BYTES >> 1) - 2000, MAX_BYTES >> 1);
        put("b", "x".repeat(1 << 20));
        assertThat(storage.freeBytes())
                .as("the storage itself does not enforce the limit")
                .isZero();
        put("a", "");
        put("b", "");
        assertThat(storage.freeBytes()).isBetween(before - 1000, before);
    }

    /** Raft already holds the log in memory, so the storage does not store another copy. */
    @Test
    void savedLogEntriesDoNotUseTheMemoryBudget() {
        open();
        storage.save(saveEntries(1, List.of(kvctl.raft.Entry.command(1, 1, new byte[1 << 19]))));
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
        storage.save(saveEntries(1, entries(1, 1, 1)));
        broken[0] = true;
        storage.save(saveEntries(1, entries(2, 2, 1)));
        assertThatThrownBy(() -> storage.save(List.of(new StateUpdate(1, new HardState(7, 1), null, List.of(), null))))
                .isInstanceOf(StorageException.class)
                .hasMessageContaining("injected EIO");
    }

    @Test
    void tablesAreNotWrittenToDisk() {
        open();
        put("a", "1");
        assertThat(Files.exists(dir.resolve("env"))).isFalse();
        assertThat(storage.usage())
                .isEqualTo(new DiskUsage(false, storage.usage().bytes(), 100, 0));
    }

    private void put(String key, String value) {
        storage.applyAtomically(() -> storage.tables(1).table("rows").put(bytes(key), bytes(value)));
        storage.save(List.of());
    }
}
