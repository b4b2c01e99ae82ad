package kvctl.storage;

import static kvctl.storage.StorageContract.DELHI_IDENTITY;
import static kvctl.storage.StorageContract.bytes;
import static kvctl.storage.StorageContract.updateWithEntries;
import static kvctl.storage.StorageContract.updateWithHardState;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import kvctl.raft.Entry;
import kvctl.raft.HardState;
import kvctl.raft.RaftStore.RestoredState;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.common.StorageException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests every kind of damage to every file that the storage creates, after a kill and after a power failure. The replica
 * must then have all acknowledged entries, or be unable to vote (HAZARDS D4, D5, D10).
 */
@Tag("ci")
class FileDamageTest extends DiskFixture {
    private static final StorageConfig SMALL_SEGMENTS = new StorageConfig(1 << 20, 0, 1_000, 64 << 10);

    /** Three entries of this size fit in a segment. */
    private static final int COMMAND_BYTES = 20_000;

    private enum Damage {
        DELETED,
        EMPTIED,
        TRUNCATED_IN_MIDDLE,
        TRUNCATED_AT_END,
        ZEROED,
        ZEROED_AT_START,
        ZEROED_FROM_MIDDLE,
        FLIPPED_AT_START,
        FLIPPED_IN_MIDDLE,
        FLIPPED_AT_END
    }

    private enum Outcome {
        COMPLETE,
        RECOVERING,
        REFUSED,
        UNDETECTED_LOSS
    }

    /** The content of {@code mark} at its last sync, which is the oldest that a power failure can leave. */
    private byte[] syncedMark = new byte[0];

    private int lastIndex;

    /** The log ends in its first segment, in the first batch of a new segment, or in a recycled segment. */
    @ParameterizedTest
    @ValueSource(ints = {3, 4, 18})
    void D4_D5_damagedFileLosesNothingOrPreventsVoting(int entryCount) throws IOException {
        writeEntries(entryCount);
        List<String> losses = new ArrayList<>();
        for (boolean isMarkStale : List.of(false, true)) {
            assertThat(restart(copyAfterCrash(isMarkStale))).isEqualTo(Outcome.COMPLETE);
            for (Path file : listFiles()) {
                for (Damage damage : Damage.values()) {
                    Path copy = copyAfterCrash(isMarkStale);
                    applyDamage(copy.resolve(file), damage);
                    if (restart(copy) == Outcome.UNDETECTED_LOSS) {
                        losses.add(file + " " + damage + (isMarkStale ? ", stale mark" : ""));
                    }
                    deleteRecursively(copy);
                }
            }
        }
        // The guide names these cases: they look like a write that the power failure tore or prevented.
        List<String> undetectable = List.of(
                lastSegment() + " ZEROED_FROM_MIDDLE, stale mark", lastSegment() + " FLIPPED_AT_END, stale mark");
        assertThat(losses).isEqualTo(entryCount == 4 ? List.of() : undetectable);
    }

    @Test
    void D4_truncationAtOrInBatchHeaderIsDetected() throws IOException {
        writeEntries(3);
        int batchStart = readText(lastSegment()).lastIndexOf("<02>") + 4;
        for (int keptBytes : new int[] {0, 1, 15, 16, 31, 32, 33}) {
            Path copy = copyAfterCrash(true);
            truncate(copy.resolve(lastSegment()), batchStart + keptBytes);
            assertThat(restart(copy)).as("%d bytes", keptBytes).isEqualTo(Outcome.RECOVERING);
        }
    }

    @Test
    void D4_truncationSurvivesFailedStartButNotRecovery() throws IOException {
        writeEntries(3);
        Path copy = copyAfterCrash(true);
        applyDamage(copy.resolve(lastSegment()), Damage.TRUNCATED_AT_END);
        assertThatThrownBy(() -> opened.add(Storage.open(copy, DELHI_IDENTITY, SMALL_SEGMENTS, call -> {
                    if (call.equals("writePromises")) {
                        throw new IOException("injected EIO");
                    }
                })))
                .hasMessageContaining("injected EIO");
        try (Storage storage = Storage.open(copy, DELHI_IDENTITY, SMALL_SEGMENTS)) {
            assertThat(storage.loadRaftState(1).recovering()).isTrue();
            storage.markReplicaRecovered(1);
            saveEntry(storage, 3);
        }
        assertThat(restart(copy)).isEqualTo(Outcome.COMPLETE);
    }

    /** A group's only replica could never recover, so harmless damage must not count as a loss. */
    @Test
    void truncationOfUnusedSpaceNeedsNoRecovery() throws IOException {
        writeEntries(1);
        truncate(dir.resolve("journal/0"), COMMAND_BYTES + 1_000);
        truncate(dir.resolve("journal/1"), 0);
        while (lastIndex < 5) {
            try (Storage storage = Storage.open(dir, DELHI_IDENTITY, SMALL_SEGMENTS)) {
                saveEntry(storage, ++lastIndex);
            }
            assertThat(restart(dir)).isEqualTo(Outcome.COMPLETE);
        }
    }

    /** Saves entries in one batch each, and applies all but the last five. */
    private void writeEntries(int count) {
        lastIndex = count;
        try (Storage storage = Storage.open(dir, DELHI_IDENTITY, SMALL_SEGMENTS, call -> {
            if (call.equals("syncMark")) {
                syncedMark = Files.readAllBytes(dir.resolve("mark"));
            }
        })) {
            storage.nodeMetadata().put("map", bytes("shards"));
            storage.save(updateWithHardState(1, 2, 3));
            for (int i = 1; i <= count; i++) {
                long index = i;
                saveEntry(storage, index);
                if (index <= count - 5) {
                    storage.applyAtomically(() -> {
                        storage.groupTables(1).table("rows").put(bytes("key" + index), command(index));
                        storage.groupTables(1).setLastApplied(index, 2);
                    });
                    storage.flushTables();
                }
            }
        }
    }

    private static void saveEntry(Storage storage, long index) {
        storage.save(updateWithEntries(1, List.of(Entry.ofCommand(index, 2, command(index)))));
    }

    private static byte[] command(long index) {
        return bytes("<%02d>".formatted(index).repeat(COMMAND_BYTES / 4));
    }

    private Outcome restart(Path dataDir) {
        try (Storage storage = Storage.open(dataDir, DELHI_IDENTITY, SMALL_SEGMENTS)) {
            RestoredState restored = storage.loadRaftState(1);
            assertThat(restored.hardState()).isEqualTo(new HardState(2, 3));
            assertThat(storage.nodeMetadata().get("map")).isEqualTo(bytes("shards"));
            if (restored.recovering()) {
                return Outcome.RECOVERING;
            }
            return LongStream.rangeClosed(1, lastIndex).allMatch(index -> hasEntry(storage, restored, index))
                    ? Outcome.COMPLETE
                    : Outcome.UNDETECTED_LOSS;
        } catch (StorageException e) {
            assertThat(e.getMessage()).containsPattern("'kvctl (cluster repair|node replace) delhi'");
            return Outcome.REFUSED;
        }
    }

    private static boolean hasEntry(Storage storage, RestoredState restored, long index) {
        GroupTables tables = storage.groupTables(1);
        return index <= tables.lastApplied()
                ? Arrays.equals(tables.table("rows").get(bytes("key" + index)), command(index))
                : restored.entries().stream()
                        .anyMatch(entry -> entry.index() == index && Arrays.equals(entry.command(), command(index)));
    }

    private Path copyAfterCrash(boolean isMarkStale) throws IOException {
        Path copy = copyAsIfKilled();
        if (isMarkStale) {
            Files.write(copy.resolve("mark"), syncedMark);
            Files.write(copy.resolve("lock"), new byte[0]);
        }
        return copy;
    }

    private List<Path> listFiles() throws IOException {
        try (Stream<Path> all = Files.walk(dir)) {
            return all.filter(Files::isRegularFile)
                    .map(dir::relativize)
                    // One spare file represents all of them, because they are interchangeable.
                    .filter(file -> !file.toString().matches("reserve-[1-9]"))
                    .sorted()
                    .toList();
        }
    }

    private Path lastSegment() throws IOException {
        for (Path file : listFiles()) {
            if (file.startsWith("journal") && readText(file).contains("<%02d>".formatted(lastIndex))) {
                return file;
            }
        }
        throw new AssertionError("no segment has the last entry");
    }

    private String readText(Path file) throws IOException {
        return Files.readString(dir.resolve(file), StandardCharsets.ISO_8859_1);
    }

    private static void applyDamage(Path file, Damage damage) throws IOException {
        int length = findWalEnd(file);
        // A recycled segment can end with a few bytes from its previous use.
        int nearEnd = Math.max(0, length - 1 - length / 20);
        switch (damage) {
            case DELETED -> Files.delete(file);
            case EMPTIED -> truncate(file, 0);
            case TRUNCATED_IN_MIDDLE -> truncate(file, length / 2);
            case TRUNCATED_AT_END -> truncate(file, nearEnd);
            case ZEROED -> zero(file, 0, length);
            case ZEROED_AT_START -> zero(file, 0, Math.min(length, 512));
            case ZEROED_FROM_MIDDLE -> zero(file, length / 2, length);
            case FLIPPED_AT_START -> flipBit(file, 0);
            case FLIPPED_IN_MIDDLE -> flipBit(file, length / 2);
            case FLIPPED_AT_END -> flipBit(file, nearEnd);
        }
    }

    private static void truncate(Path path, int length) throws IOException {
        try (RandomAccessFile file = new RandomAccessFile(path.toFile(), "rw")) {
            file.setLength(length);
        }
    }

    private static void zero(Path path, int from, int to) throws IOException {
        try (RandomAccessFile file = new RandomAccessFile(path.toFile(), "rw")) {
            file.seek(from);
            file.write(new byte[to - from]);
        }
    }

    private static void deleteRecursively(Path directory) throws IOException {
        try (Stream<Path> all = Files.walk(directory)) {
            for (Path each : all.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(each);
            }
        }
    }
}
