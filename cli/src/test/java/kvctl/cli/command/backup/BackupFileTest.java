package kvctl.cli.command.backup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import kvctl.protocol.Response;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the backup file format: written rows are read back, and corruption at any offset is detected and located. */
final class BackupFileTest {
    private static final List<BackupBlock> PARTS = List.of(
            new BackupBlock.Head("demo", "0.2.0", 1_798_000_000_000L, 2),
            new BackupBlock.Shard(0, 7),
            rows("lost", 3),
            new BackupBlock.Shard(0, 9), // Simulates a node failure, after which the backup of shard 0 restarts.
            rows("a", 4),
            rows("b", 9),
            new BackupBlock.Shard(1, 2),
            rows("c", 1));

    @TempDir
    Path temp;

    private static BackupBlock.Rows rows(String key, long version) {
        return new BackupBlock.Rows(
                List.of(new Response.Row(key.getBytes(UTF_8), ("value of " + key).getBytes(UTF_8), version)));
    }

    private static byte[] whole() throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        BackupWriter writer = new BackupWriter(out);
        for (BackupBlock part : PARTS) {
            writer.write(part);
        }
        writer.end();
        return out.toByteArray();
    }

    private Path file(byte[] bytes) throws IOException {
        return Files.write(temp.resolve("x.backup"), bytes);
    }

    private BackupSummary check(byte[] bytes) throws IOException {
        return BackupSummary.check(file(bytes), "x.backup");
    }

    @Test
    void whatCountsComesOut() throws IOException {
        BackupSummary content = check(whole());
        assertThat(content.keys()).isEqualTo(3);
        assertThat(content.version()).isEqualTo(9);
        List<String> found = new ArrayList<>();
        content.read(file(whole()), "x.backup", row -> found.add(new String(row.key(), UTF_8) + row.version()));
        assertThat(found).containsExactly("a4", "b9", "c1");
    }

    @Test
    void onlyRowsWithAnEndNeedANewRelease() throws Exception {
        byte[] key = {'k'};
        byte[] plain = new BackupBlock.Rows(List.of(new Response.Row(key, key, 7))).toBytes(0);
        assertThat(Arrays.copyOfRange(plain, BackupBlock.HEADER_BYTES, plain.length))
                .containsExactly(3, 1, 'k', 1, 'k', 7);
        byte[] ending = new BackupBlock.Rows(
                        List.of(new Response.Row(key, key, 7), new Response.Row(key, key, 8, 30_000)))
                .toBytes(0);
        BackupBlock.Rows read = (BackupBlock.Rows)
                BackupBlock.read(Arrays.copyOfRange(ending, BackupBlock.HEADER_BYTES, ending.length));
        assertThat(read.rows()).extracting(Response.Row::ttlMs).containsExactly(0L, 30_000L);
    }

    @Test
    void anyFlippedBitIsFoundAndItsPartNamed() throws IOException {
        byte[] whole = whole();
        long[] ends = ends();
        for (int at = 0; at < whole.length; at++) {
            byte[] damaged = whole.clone();
            damaged[at] ^= (byte) (1 << at % 8);
            int part = part(ends, at);
            String named = part < 0 ? "x.backup is not a backup made by kvctl" : "in part " + part;
            assertThatThrownBy(() -> check(damaged))
                    .as("byte %d", at)
                    .isInstanceOfSatisfying(
                            UserException.class, e -> assertThat(e.code()).isEqualTo(ExitCode.CONFIG))
                    .hasMessageContaining(named)
                    .hasMessageEndingWith("Nothing was restored.");
        }
    }

    @Test
    void wherevertItIsCutOffThatIsNoticed() throws IOException {
        byte[] whole = whole();
        for (int length = 0; length < whole.length; length++) {
            byte[] cut = Arrays.copyOf(whole, length);
            assertThatThrownBy(() -> check(cut)).as("%d bytes", length).isInstanceOf(UserException.class);
        }
        assertThatThrownBy(() -> check(Arrays.copyOf(whole, whole.length + 1)))
                .hasMessageContaining("has extra data after its end");
    }

    @Test
    void partsInAnotherOrderAreDamage() throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        out.write(BackupBlock.MAGIC);
        out.write(PARTS.get(0).toBytes(0));
        out.write(PARTS.get(2).toBytes(2));
        assertThatThrownBy(() -> check(out.toByteArray())).hasMessageContaining("damaged in part 1");
    }

    @Test
    void anOlderFileStaysUntilTheNewOneIsWhole() throws IOException {
        Path file = Files.writeString(temp.resolve("old"), "old");
        try (BackupWriter writer = BackupWriter.to(file)) {
            writer.write(PARTS.get(0));
        }
        assertThat(file).hasContent("old");
        try (BackupWriter writer = BackupWriter.to(file)) {
            writer.end();
        }
        assertThat(BackupSummary.check(file, "old").keys()).isZero();
        try (Stream<Path> files = Files.list(temp)) {
            assertThat(files).containsExactly(file);
        }
    }

    /** Returns the end offset of each block of the sample backup, including the end marker. */
    private static long[] ends() {
        List<BackupBlock> all = new ArrayList<>(PARTS);
        all.add(new BackupBlock.End());
        long[] ends = new long[all.size()];
        long at = BackupBlock.MAGIC.length;
        for (int i = 0; i < ends.length; i++) {
            at += all.get(i).toBytes(i).length;
            ends[i] = at;
        }
        return ends;
    }

    private static int part(long[] ends, int at) {
        int part = 0;
        while (at >= ends[part]) {
            part++;
        }
        return at < BackupBlock.MAGIC.length ? -1 : part;
    }
}
