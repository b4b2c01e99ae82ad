package kvctl.storage;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.IntStream;
import kvctl.raft.Entry;
import kvctl.raft.HardState;
import kvctl.raft.RaftStore.LogStart;
import kvctl.raft.RaftStore.RaftStateUpdate;
import kvctl.storage.common.SalvageCursor;
import kvctl.storage.common.StorageException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that damage costs only the rows and entries that it hits, and is never mistaken for their absence. */
final class SalvagedDirectoryTest extends DiskFixture {
    private static final int ROWS = 300;
    private static final String TABLES = "env/00000000000.xd";
    private static final List<String> KEYS =
            IntStream.range(0, ROWS).mapToObj("%03d"::formatted).toList();

    private final Set<String> damage = new TreeSet<>();
    private boolean hasGap;

    private static byte[] bytes(String text) {
        return text.getBytes(ISO_8859_1);
    }

    /** Writes the rows, of which the log has no trace, and three unapplied entries. */
    private void fill(int groupCount) {
        try (Storage storage = openStorage(dir)) {
            storage.applyAtomically(() -> {
                for (String key : KEYS) {
                    byte[] row = bytes("....value-" + key + "x".repeat(1000));
                    storage.groupTables(1)
                            .table("kv")
                            .put(bytes(key), new RowChecksum().writeChecksum(bytes(key), row));
                }
                for (int groupId = 1; groupId <= groupCount; groupId++) {
                    storage.groupTables(groupId).setLastApplied(10, 1);
                    storage.groupTables(groupId).table("other").put(bytes("k"), bytes("v"));
                }
            });
        }
        try (Storage storage = openStorage(dir)) {
            for (int index = 11; index <= 13; index++) {
                Entry entry = new Entry(index, 1, Entry.EntryKind.COMMAND, bytes("entry-" + index));
                storage.save(List.of(new RaftStateUpdate(1, new HardState(1, 1), null, List.of(entry), null)));
            }
        }
    }

    private void invert(String file, String text, int... masks) throws IOException {
        byte[] content = Files.readAllBytes(dir.resolve(file));
        int offset = new String(content, ISO_8859_1).indexOf(text);
        for (int i = 0; i < masks.length; i++) {
            content[offset + i] ^= (byte) masks[i];
        }
        Files.write(dir.resolve(file), content);
    }

    private SalvagedDirectory salvage() {
        return new SalvagedDirectory(dir, 0, Set.of(), damage::add);
    }

    private static MergedLog readLog(SalvagedDirectory salvaged) {
        Map<Integer, MergedLog> logs = new HashMap<>();
        salvaged.addEntriesTo(logs);
        return logs.get(1);
    }

    private static List<Entry> findUnappliedEntries(SalvagedDirectory salvaged) {
        return readLog(salvaged).entriesAfter(salvaged.findApplied(1));
    }

    private List<String> readKeys(SalvagedDirectory salvaged, String from, String to) {
        List<String> keys = new ArrayList<>();
        SalvageCursor cursor = salvaged.openCursor(1, "kv", bytes(from), bytes(to));
        hasGap = false;
        while (cursor.advance()) {
            hasGap |= cursor.followsGap();
            keys.add(new String(cursor.key(), ISO_8859_1));
            assertThat(new String(cursor.value(), ISO_8859_1)).contains("value-" + keys.getLast());
        }
        hasGap |= cursor.followsGap();
        return keys;
    }

    @Test
    void intactDirectoryWithManyTablesIsReadWhole() {
        fill(200);
        SalvagedDirectory salvaged = salvage();

        assertThat(readKeys(salvaged, "", "z")).isEqualTo(KEYS);
        assertThat(hasGap).isFalse();
        assertThat(salvaged.groupIds()).hasSize(200);
        assertThat(findUnappliedEntries(salvaged)).hasSize(3);
        assertThat(salvaged.mayHaveLostEntries(2)).isFalse();
        assertThat(salvaged.isVerified()).isTrue();
        assertThat(damage).isEmpty();
    }

    @Test
    void flippedBitsAreCorrectedWithoutChangingTheFiles() throws IOException {
        fill(1);
        invert(TABLES, "value-100", 4);
        invert("journal/0", "entry-12", 4);
        byte[] before = Files.readAllBytes(dir.resolve(TABLES));
        SalvagedDirectory salvaged = salvage();

        assertThat(readKeys(salvaged, "", "z")).isEqualTo(KEYS);
        assertThat(hasGap).isFalse();
        assertThat(findUnappliedEntries(salvaged).get(1).command()).isEqualTo(bytes("entry-12"));
        MergedLog log = readLog(salvaged);
        assertThat(log.entries()).noneMatch(log::isVerified);
        assertThat(damage).hasSize(2);
        assertThat(dir.resolve(TABLES)).hasBinaryContent(before);
    }

    @Test
    void corruptRowCostsOnlyItself() throws IOException {
        fill(1);
        invert(TABLES, "value-100", 1, 1);
        SalvagedDirectory salvaged = salvage();

        assertThat(readKeys(salvaged, "", "z")).hasSize(ROWS - 1).doesNotContain("100");
        assertThat(hasGap).isTrue();
        assertThatThrownBy(() -> salvaged.storage().groupTables(1).table("kv").get(bytes("100")))
                .isInstanceOf(StorageException.class);
        assertThat(salvaged.storage().groupTables(1).table("kv").get(bytes("101")))
                .isNotNull();
        assertThat(readKeys(salvaged, "2", "3")).hasSize(100);
        assertThat(hasGap).isFalse();
    }

    @Test
    void entriesAfterACorruptBatchAreKeptButNotApplied() throws IOException {
        fill(1);
        invert("journal/0", "entry-12", 1, 1);
        SalvagedDirectory salvaged = salvage();

        assertThat(readLog(salvaged).entries()).extracting(Entry::index).containsExactly(11L, 13L);
        assertThat(findUnappliedEntries(salvaged)).hasSize(1);
        assertThat(salvaged.logExtent(1))
                .isEqualTo(new SalvagedDirectory.LogExtent(new LogStart(11, 1), new LogStart(13, 1)));
        assertThat(salvaged.mayHaveLostEntries(1)).isTrue();
    }

    @ParameterizedTest
    @ValueSource(strings = {"promises", "mark", "journal/0"})
    void lostFileCostsNoRowButWithdrawsTheProof(String file) throws IOException {
        fill(2);
        Files.delete(dir.resolve(file));
        SalvagedDirectory salvaged = salvage();

        assertThat(readKeys(salvaged, "", "z")).isEqualTo(KEYS);
        assertThat(salvaged.mayHaveLostEntries(2)).isTrue();
        assertThat(damage).isNotEmpty();
        assertThat(dir.resolve(file)).doesNotExist();
    }

    @Test
    void logAloneIsReadOnlyWithItsOwnIncarnation() throws IOException {
        fill(1);
        long incarnation = salvage().incarnation();
        Files.delete(dir.resolve("promises"));
        Files.delete(dir.resolve(TABLES));
        SalvagedDirectory salvaged = new SalvagedDirectory(dir, incarnation, Set.of(), damage::add);

        assertThat(readLog(salvaged).entries()).extracting(Entry::index).containsExactly(11L, 12L, 13L);
        assertThat(salvaged.incarnation()).isEqualTo(incarnation);
        assertThat(new SalvagedDirectory(dir, incarnation + 1, Set.of(), damage::add).incarnation())
                .isZero();
    }

    @Test
    void tablesWithoutTheirChecksumTrailerAreConfirmedByTheRowCount() throws IOException {
        fill(1);
        Path tables = dir.resolve(TABLES);
        Files.write(tables, Arrays.copyOf(Files.readAllBytes(tables), 1 << 20));
        SalvagedDirectory salvaged = salvage();

        assertThat(readKeys(salvaged, "", "z")).isEqualTo(KEYS);
        assertThat(hasGap).isFalse();
        assertThat(damage).containsExactly(tables + " is truncated");
    }
}
