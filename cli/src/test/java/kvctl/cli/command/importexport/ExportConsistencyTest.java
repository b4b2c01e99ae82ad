package kvctl.cli.command.importexport;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import kvctl.cli.SimulatedShell;
import kvctl.client.AdminClient;
import kvctl.protocol.AbsoluteExpiry;
import kvctl.protocol.Limits;
import kvctl.protocol.Response;
import kvctl.protocol.Shards;
import kvctl.protocol.Txn;
import kvctl.text.Bytes;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that an export has all writes of a transaction or none, although its shard is read in several pages. */
final class ExportConsistencyTest {
    private static final int ACCOUNTS = Limits.MAX_PAGE_ROWS + 200;
    private static final int BALANCE = 100;

    /** These rows fill more than a page of a snapshot, both before and after the accounts. */
    private static final int LARGE_ROWS = 70;

    private SimulatedShell kvctl;
    private boolean isFinished;
    private int transfers;

    @BeforeEach
    void startTransfers(@TempDir Path home) throws IOException {
        kvctl = new SimulatedShell(1, 3, home);
        String large = "0".repeat(Limits.TARGET_PAGE_BYTES / 64);
        Stream<String> others = IntStream.range(0, LARGE_ROWS)
                .boxed()
                .flatMap(i -> Stream.of("{bank}a" + i + " " + large, "{bank}z" + i + " " + large, "other" + i + " 0"));
        Stream<String> accounts = IntStream.range(0, ACCOUNTS).mapToObj(i -> account(i) + " " + BALANCE);
        Path file = Files.write(
                home.resolve("accounts"), Stream.concat(others, accounts).toList());
        kvctl.run("import " + file).assertSuccess();
        kvctl.run("delay all 20ms").assertSuccess();
        transferRepeatedly();
    }

    @AfterEach
    void stopCluster() {
        isFinished = true;
        kvctl.close();
    }

    private static String account(int number) {
        return "{bank}m" + (10_000 + number);
    }

    private void transferRepeatedly() {
        if (!isFinished) {
            kvctl.client()
                    .txnAsync(Txn.of(Txn.Write.incr(account(0), -1), Txn.Write.incr(account(ACCOUNTS - 1), 1)))
                    .thenRun(() -> transfers++);
            kvctl.cluster().later(10, this::transferRepeatedly);
        }
    }

    @Test
    void exportNeverSplitsTransaction() {
        assertExportIsConsistent("", ACCOUNTS + 3 * LARGE_ROWS);
        assertExportIsConsistent("--read stale --from-node n2", ACCOUNTS + 3 * LARGE_ROWS);
        // A node has room for eight snapshots, so this fails if an export that ends at its prefix leaves one open.
        for (int i = 0; i < 9; i++) {
            assertExportIsConsistent("{bank}m", ACCOUNTS);
        }
    }

    @Test
    void shardIsReadAgainIfNodeOfItsSnapshotStops() {
        long startNs = kvctl.cluster().nowNs();
        assertExportIsConsistent("{bank}", ACCOUNTS + 2 * LARGE_ROWS);
        long durationMs = (kvctl.cluster().nowNs() - startNs) / 1_000_000;
        List<String> nodes = List.of("n1", "n2", "n3");
        kvctl.cluster().later(durationMs - 60, () -> {
            kvctl.cluster().kill(nodes);
            kvctl.cluster().start(nodes);
        });

        assertExportIsConsistent("{bank} --timeout 20s", ACCOUNTS + 2 * LARGE_ROWS);
    }

    @Test
    void absoluteExpiryTimeInSnapshotIsExportedWithItsTtl() {
        byte[] key = Bytes.fromText("{bank}m");
        var row = new Response.Row(key, key, 1, AbsoluteExpiry.encode(Limits.MAX_TTL_MS));
        AdminClient admin = kvctl.client().admin();
        var write = admin.shardMapAsync()
                .thenCompose(
                        map -> admin.restoreAsync(Shards.forKey(key, map.shardGroups().length), 1, List.of(row), null));
        kvctl.run("sleep 1s").assertSuccess();
        assertThat(write).isCompleted();

        String export = kvctl.run("export {bank}m").assertSuccess().out();

        String[] cells = export.lines().toList().get(1).split("\t", -1);
        assertThat(Long.parseLong(cells[3])).isBetween(1L, Limits.MAX_TTL_MS);
        assertThat(Long.parseLong(cells[4])).isEqualTo(Limits.MAX_TTL_MS);
    }

    private void assertExportIsConsistent(String arguments, int keys) {
        int transfersBefore = transfers;
        List<String[]> rows = kvctl.run("export --no-header " + arguments)
                .assertSuccess()
                .out()
                .lines()
                .map(line -> line.split("\t"))
                .toList();

        assertThat(rows.stream().map(row -> row[0]).toList())
                .hasSize(keys)
                .isSorted()
                .doesNotHaveDuplicates();
        assertThat(rows.stream().mapToLong(row -> Long.parseLong(row[2])).sum()).isEqualTo(ACCOUNTS * BALANCE);
        assertThat(transfers).isGreaterThan(transfersBefore);
    }
}
