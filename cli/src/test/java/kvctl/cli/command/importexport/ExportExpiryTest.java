package kvctl.cli.command.importexport;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import kvctl.cli.SimulatedShell;
import kvctl.protocol.AbsoluteExpiry;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Txn;
import kvctl.text.Bytes;
import kvctl.text.ExitCode;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests that an absolute expiry time stays absolute through {@code export} and {@code import}. */
final class ExportExpiryTest {
    /** A time in the year 2100. */
    private static final long EXPIRES_AT_MS = 4_102_444_800_000L;

    private static final long EXPIRY = AbsoluteExpiry.encode(EXPIRES_AT_MS);

    private SimulatedShell kvctl;
    private Path file;

    @BeforeEach
    void startCluster(@TempDir Path home) {
        kvctl = new SimulatedShell(1, 3, home);
        file = home.resolve("keys");
    }

    @AfterEach
    void stopCluster() {
        kvctl.close();
    }

    private <T> T await(CompletableFuture<T> future) {
        assertThat(kvctl.cluster().await(future, 10_000)).isTrue();
        return future.join();
    }

    private long storedExpiry(String key) {
        var get = new Request.GetMany(List.of(Bytes.fromText(key)), false);
        var page =
                (Response.Page) await(kvctl.client().admin().getManyAsync(get)).response();
        return page.rows().getFirst().ttlMs();
    }

    private static Txn putWithAbsoluteExpiry(String key) {
        return Txn.of(Txn.Write.put(Bytes.fromText(key), Bytes.fromText("v"), EXPIRY));
    }

    @ParameterizedTest
    @CsvSource({
        "-o tsv,''",
        "-o csv,''",
        "-o json,''",
        "-o ndjson,''",
        "-o tsv --no-header,--format tsv",
        "-o csv --no-header,--format csv"
    })
    void everyFormatPreservesEachKindOfExpiry(String exportOptions, String importOptions) throws IOException {
        await(kvctl.client().txnAsync(putWithAbsoluteExpiry("absolute")));
        kvctl.run("put relative v --ttl 1h").assertSuccess();
        kvctl.run("put permanent v").assertSuccess();
        Files.writeString(
                file, kvctl.run("export " + exportOptions).assertSuccess().out());
        kvctl.run("delete absolute relative permanent").assertSuccess();

        kvctl.run("import '" + file + "' " + importOptions).assertSuccess();

        assertThat(storedExpiry("absolute")).isEqualTo(EXPIRY);
        assertThat(storedExpiry("relative")).isBetween(3_500_000L, 3_600_000L);
        assertThat(storedExpiry("permanent")).isZero();
    }

    @Test
    void exportHasTheExpiryOfTheVersionThatItExports() {
        kvctl.run("delay all 20ms").assertSuccess();
        for (int delayMs = 0; delayMs < 200; delayMs += 20) {
            kvctl.run("put {t}a old --ttl 1h").assertSuccess();
            kvctl.cluster()
                    .later(
                            delayMs,
                            () -> kvctl.client()
                                    .txnAsync(putWithAbsoluteExpiry("{t}a"))
                                    .isDone());

            String export = kvctl.run("export {t}").assertSuccess().out();

            assertThat(export.contains("expires_at_ms")).as(export).isEqualTo(!export.contains("old"));
            kvctl.cluster().runFor(1_000);
        }
    }

    @Test
    void batchedImportKeepsAbsoluteTimes() throws IOException {
        List<String> rows = IntStream.range(0, 1_100)
                .mapToObj(i -> i == 0 ? "key,value,expires_at_ms" : "{t}" + i + ",v," + EXPIRES_AT_MS)
                .toList();
        kvctl.run("import '" + Files.write(file, rows) + "'").assertSuccess();

        assertThat(storedExpiry("{t}1099")).isEqualTo(EXPIRY);
    }

    @Test
    void ignoringTheTimeLeavesTheTtlAndIgnoringTheTtlLeavesNoExpiry() throws IOException {
        Files.writeString(file, "key,value,ttl_ms,expires_at_ms\na,v,60000," + EXPIRES_AT_MS + "\n");

        kvctl.run("import '" + file + "' --ignore expires_at_ms").assertSuccess();
        assertThat(storedExpiry("a")).isBetween(50_000L, 60_000L);
        kvctl.run("import '" + file + "' --ignore ttl_ms").assertSuccess();
        assertThat(storedExpiry("a")).isZero();
    }

    @Test
    void timeInSecondsIsRefusedAndAPastTimeIsReported() throws IOException {
        Files.writeString(file, "key,value,expires_at_ms\na,v," + EXPIRES_AT_MS / 1000 + "\n");
        assertThat(kvctl.run("import '" + file + "'")
                        .assertExitCode(ExitCode.USAGE.code())
                        .err())
                .contains("multiply seconds by 1000");

        Files.writeString(file, "key,value,expires_at_ms\na,v,1000000000000\n");
        assertThat(kvctl.run("import '" + file + "'").assertSuccess().err()).contains("expire at once, as in line 2");
    }

    @Test
    void extraTtlCellBelowAHeaderIsImportedAsRelease12WroteIt() throws IOException {
        Files.writeString(file, "key\tversion\tvalue\na\t1\tv\tttl_ms=60000\nb\t1\tv\n");

        kvctl.run("import '" + file + "'").assertSuccess();

        assertThat(storedExpiry("a")).isBetween(50_000L, 60_000L);
        assertThat(storedExpiry("b")).isZero();
    }
}
