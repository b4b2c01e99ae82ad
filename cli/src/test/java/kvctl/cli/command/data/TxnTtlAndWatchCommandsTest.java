package kvctl.cli.command.data;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import kvctl.cli.FakeNodeTestBase;
import kvctl.client.RequestId;
import kvctl.ops.syntax.Tokenizer;
import kvctl.protocol.Limits;
import org.junit.jupiter.api.Test;

/**
 * Tests the commands for TTLs, counters, transactions and watches against a fake node whose clock the test controls.
 */
final class TxnTtlAndWatchCommandsTest extends FakeNodeTestBase {

    private String runAndGetOutput(String line) {
        assertThat(kv.run(Tokenizer.tokenize(line).args()))
                .as("%s: %s", line, kv.err())
                .isZero();
        return kv.out();
    }

    private String runAndGetFirstErrorLine(int code, String line) {
        assertThat(kv.run(Tokenizer.tokenize(line).args())).as(line).isEqualTo(code);
        return kv.err().lines().findFirst().orElseThrow();
    }

    @Test
    void keyExpiresUnlessItsTtlIsExtendedOrRemoved() {
        runAndGetOutput(
                "-e 'put a 1 --ttl 30s' -e 'cas b 0 2 --ttl 30s' -e 'put c 3 --if-version 0 --ttl 30s' -e 'put d 4 --ttl 30'");
        node.advanceClock(10_500);
        assertThat(runAndGetOutput("ttl a")).isEqualTo("20\n");
        assertThat(runAndGetOutput("ttl a -o json")).contains("\"ttl_ms\":19500,");
        assertThat(runAndGetFirstErrorLine(7, "cas b 0 x --ttl 1s"))
                .startsWith("Key 'b' already exists, with version ");
        runAndGetOutput("ttl b 40d");
        assertThat(runAndGetOutput("persist c -o json")).contains("\"changed\":true");
        assertThat(runAndGetOutput("persist c -o json")).contains("\"changed\":false");
        runAndGetOutput("put d 5");
        node.advanceClock(19_500);
        assertThat(runAndGetOutput("keys")).isEqualTo("b\nc\nd\n");
        assertThat(runAndGetOutput("ttl c")).isEqualTo("none\n");
        for (String line : List.of("ttl a", "ttl a 1s", "persist a")) {
            assertThat(runAndGetFirstErrorLine(3, line)).startsWith("Key 'a' not found");
        }
        kv.simulateTerminal();
        assertThat(runAndGetOutput("ttl b")).isEqualTo("39 d 23 h\n");
    }

    @Test
    void tooLongTtlErrorNamesLimit() {
        for (String time : List.of("1000000000", "99999999999999999999d", "31536000000ms")) {
            assertThat(runAndGetFirstErrorLine(2, "put a 1 --ttl " + time)).contains("at most 9 digits");
        }
        runAndGetOutput("put a 1 --ttl 999999999d");
    }

    @Test
    void invalidTtlIsRejected() {
        for (String time : List.of("0", "0.1ms", "-5", "soon", "''")) {
            assertThat(runAndGetFirstErrorLine(2, "put a 1 --ttl " + time)).endsWith("is not a time to live.");
        }
        assertThat(runAndGetFirstErrorLine(2, "put a 1 --ttl 1s --ack leader")).contains("needs --ack quorum");
        assertThat(runAndGetOutput("keys")).isEmpty();
    }

    @Test
    void ttlHasAColumnInTablesAndJsonButNotInCsvOrTsv() {
        runAndGetOutput("-e 'put {t}a 1 --ttl 30s' -e 'put {t}b 2'");
        assertThat(runAndGetOutput("scan")).isEqualTo("key\tversion\tvalue\n{t}a\t1\t1\n{t}b\t2\t2\n");
        assertThat(runAndGetOutput("scan -o csv")).isEqualTo("key,version,value\n{t}a,1,1\n{t}b,2,2\n");
        assertThat(runAndGetOutput("get {t}a -o csv")).startsWith("key,value,version,shard,group,index\n");
        assertThat(runAndGetOutput("scan -o json")).containsOnlyOnce("ttl_ms").contains("\"ttl_ms\":30000");
        assertThat(runAndGetOutput("get {t}b {t}a -o ndjson"))
                .containsOnlyOnce("ttl_ms")
                .contains("\"ttl_ms\":30000");
        kv.simulateTerminal();
        assertThat(runAndGetOutput("scan")).contains("TTL", "30.0 s");
        assertThat(runAndGetOutput("scan {t}b")).doesNotContain("TTL");
        assertThat(runAndGetOutput("get {t}a") + kv.err()).isEqualTo("1\nexpires in 30.0 s\n");
    }

    @Test
    void incrPrintsSumAndAppliesOncePerRequestId() {
        assertThat(runAndGetOutput("incr n")).isEqualTo("1\n");
        assertThat(runAndGetOutput("-e 'incr n -5' -e 'incr n'")).isEqualTo("-4\n-3\n");
        String retriedCommand = "incr n 10 -o json --request-id " + new RequestId(System.currentTimeMillis(), 7, 1);
        assertThat(runAndGetOutput(retriedCommand)).contains("\"sum\":7,");
        assertThat(runAndGetOutput(retriedCommand)).contains("\"sum\":7,");
        runAndGetOutput("put word x");
        assertThat(runAndGetFirstErrorLine(2, "incr word")).contains("not an integer");
        assertThat(runAndGetFirstErrorLine(2, "incr n " + Long.MAX_VALUE)).contains("does not fit");
        assertThat(runAndGetOutput("get n")).isEqualTo("7");
    }

    @Test
    void txnKeywordsCanBeUsedAsValues() {
        runAndGetOutput(
                "-e 'txn put {t}a then --ttl 5s put {t}b put incr {t}n incr {t}n -3 append {t}b -1' -e 'txn put {t}c if'");
        runAndGetOutput(
                "txn -- if {t}a is then and {t}x absent if {t}c version 2 put {t}d -x --ttl 7s ttl {t}c 9s persist {t}a");
        assertThat(runAndGetOutput("export --no-header").lines())
                .containsExactly(
                        "{t}a\t3\tthen",
                        "{t}b\t1\tput-1",
                        "{t}c\t3\tif\tttl_ms=9000",
                        "{t}d\t3\t-x\tttl_ms=7000",
                        "{t}n\t1\t-2");
        assertThat(runAndGetOutput("txn delete {t}a incr {t}n 4 -o json")).contains("\"version\":4,\"sum\":2,");
    }

    @Test
    void failedConditionIsReportedAndNothingIsWritten() {
        runAndGetOutput("put {t}a 1");
        for (String[] each : new String[][] {
            {"{t}a version 9", "Key '{t}a' has version 1, not 9"},
            {"{t}a absent", "Key '{t}a' already exists, with version 1"},
            {"{t}a is 2", "Key '{t}a' does not hold '2'"},
            {"{t}a is-not 1", "Key '{t}a' holds '1'"},
            {"{t}a exists and {t}b exists", "Key '{t}b' does not exist"}
        }) {
            assertThat(runAndGetFirstErrorLine(7, "txn if " + each[0] + " then put {t}c 3"))
                    .isEqualTo(each[1] + "; nothing was changed.");
        }
        assertThat(runAndGetOutput("keys")).isEqualTo("{t}a\n");
    }

    @Test
    void txnSyntaxErrorNamesTheInvalidArgument() {
        assertThat(runAndGetFirstErrorLine(2, "txn put a")).isEqualTo("After 'a', 'txn' needs a VALUE.");
        assertThat(runAndGetFirstErrorLine(2, "txn put a two words")).startsWith("'words' after 'two' is not a write");
        assertThat(runAndGetFirstErrorLine(2, "txn if a = 1")).startsWith("'=' after 'a' is not a test");
        assertThat(runAndGetFirstErrorLine(2, "txn if a exists then")).startsWith("After 'then', 'txn' needs a write");
        assertThat(runAndGetFirstErrorLine(2, "txn incr a 1.5")).startsWith("'1.5' after 'a' is not an integer");
        assertThat(runAndGetFirstErrorLine(2, "txn put a 1 if a absent")).contains("must come before all its writes");
        assertThat(runAndGetFirstErrorLine(2, "txn --ttl 1s put a 1")).contains("directly after the put");
        assertThat(runAndGetFirstErrorLine(2, "txn put a 1 delete a --ttl 1s")).contains("directly after the put");
        assertThat(runAndGetOutput("keys")).isEmpty();
    }

    @Test
    void watchResumesAtPrintedPositionAndNeverSplitsTransaction() {
        runAndGetOutput("-e 'txn put {t}a 1 put {t}b 2 --ttl 1s' -e 'delete {t}a'");
        node.advanceClock(1_000);
        assertThat(runAndGetOutput("watch --prefix {t} --from 0 --count 1 --no-header"))
                .isEqualTo("1\tput\t{t}a\t1\t\n1\tput\t{t}b\t2\t1\n");
        assertThat(kv.err()).endsWith(" watch --from 1 --prefix '{t}'\n");
        assertThat(runAndGetOutput("watch {t}b --from 1 --count 1 -o json"))
                .contains("\"event\":\"expire\",\"key\":\"{t}b\",\"value\":null")
                .endsWith("],\"position\":\"3\"}\n");
        assertThat(runAndGetOutput("watch --prefix '' --for 50ms -o ndjson")).isEmpty();
        assertThat(runAndGetFirstErrorLine(2, "watch a -o json")).contains("never stops");
        assertThat(runAndGetFirstErrorLine(2, "watch a --from soon")).contains("is not a valid position");
        kv.simulateTerminal();
        assertThat(runAndGetOutput("watch --from 1 --prefix '{t}' --count 2"))
                .isEqualTo("version 2  delete  {t}a\nversion 3  expire  {t}b\n");
    }

    @Test
    void everyExportFormatPreservesRemainingTtl() throws IOException {
        for (String format : List.of("tsv", "csv", "json", "ndjson")) {
            for (String exportOptions : List.of("", " --no-header", " --out FILE")) {
                Path file = dir.resolve("keys");
                Files.deleteIfExists(file);
                runAndGetOutput("txn put {t}a 'x,\\y' put {t}b ttl_ms=5 --ttl 30s");
                node.advanceClock(10_000);
                String printed =
                        runAndGetOutput("export -o " + format + exportOptions.replace("FILE", file.toString()));
                if (!printed.isEmpty()) {
                    Files.writeString(file, printed);
                }
                runAndGetOutput("txn delete {t}a delete {t}b");
                node.advanceClock(60_000);
                runAndGetOutput("import " + file + (exportOptions.contains("header") ? " --format " + format : ""));
                assertThat(kv.err()).isEqualTo("2 keys written.\n");
                assertThat(runAndGetOutput("-e 'get {t}a {t}b' -e 'ttl {t}a' -e 'ttl {t}b'"))
                        .as(format + exportOptions)
                        .isEqualTo("x,\\y\nttl_ms=5\nnone\n20\n");
            }
        }
    }

    @Test
    void longestTtlSurvivesExportAndImport() throws IOException {
        Path file = dir.resolve("keys");
        Files.writeString(file, "key,value,ttl_ms\na,1," + Limits.MAX_TTL_MS + "\n");
        runAndGetOutput("import " + file);
        String exported = runAndGetOutput("export -o csv");
        assertThat(exported).endsWith(Limits.MAX_TTL_MS + "\n");
        for (String format : List.of("tsv", "csv", "json", "ndjson")) {
            Files.writeString(file, runAndGetOutput("export -o " + format));
            runAndGetOutput("delete a");
            runAndGetOutput("import " + file);
            assertThat(kv.err()).isEqualTo("1 key written.\n");
            assertThat(runAndGetOutput("export")).as(format).endsWith(Limits.MAX_TTL_MS + "\n");
        }
        for (String tooLong : List.of(Long.toString(Limits.MAX_TTL_MS + 1), "9".repeat(30))) {
            Files.writeString(file, "key,value,ttl_ms\na,1," + tooLong + "\n");
            assertThat(runAndGetFirstErrorLine(2, "import " + file)).contains(":2:1: ttl_ms is ", "the limit is");
        }
    }

    @Test
    void exportedFileHasTtlColumnOnlyIfSomeKeyHasTtl() throws IOException {
        Path file = dir.resolve("keys.csv");
        runAndGetOutput("-e 'put {t}a 1' -e 'export --out " + file + "'");
        assertThat(file).hasContent("key,version,value\n{t}a,1,1\n");
        runAndGetOutput("-e 'put {t}b 2 --ttl 1s' -e 'export --out " + file + "'");
        assertThat(file).hasContent("key,version,value,ttl_ms\n{t}a,1,1,\n{t}b,2,2,1000\n");
        assertThat(file).hasContent(runAndGetOutput("export -o csv"));
        Files.writeString(file, "ttl_ms,key,value\n5,c,3\n-1,d,4\n");
        assertThat(runAndGetFirstErrorLine(2, "import " + file))
                .contains(":3:1: ttl_ms is '-1', which is not a number of milliseconds.");
        assertThat(dir).isDirectoryNotContaining("glob:**.part");
    }

    @Test
    void dashMeansStandardInputInEveryValueOfTransaction() {
        kv.setInput("piped");
        runAndGetOutput("txn put k -");
        runAndGetOutput("txn if k is - then append k !");
        runAndGetOutput("txn append k -");
        assertThat(runAndGetOutput("get k")).isEqualTo("piped!piped");
        assertThat(runAndGetFirstErrorLine(2, "txn put k - append k -")).contains("only one value");
        kv.setInput("txn put k -\n");
        assertThat(runAndGetFirstErrorLine(2, "-f -")).contains("Standard input is already used");
        assertThat(runAndGetOutput("get k")).isEqualTo("piped!piped");
    }

    @Test
    void dashInTransactionIsLiteralAsKeyOrAfterEndOfOptions() {
        kv.setInput("piped");
        runAndGetOutput("txn -- put k - --ttl 1h append k -");
        assertThat(runAndGetOutput("get k")).isEqualTo("--");
        runAndGetOutput("txn put k -- -");
        assertThat(runAndGetOutput("get k")).isEqualTo("-");
        runAndGetOutput("txn put - v");
        assertThat(runAndGetOutput("get -")).isEqualTo("v");
    }

    @Test
    void incrementNamesTrailingNewlineAndSuggestsHowToRemoveIt() {
        for (int number : List.of(5, -5)) {
            kv.setInput(number + "\n");
            runAndGetOutput("put n - --ttl 1h");
            for (String line : List.of("txn incr n", "incr n")) {
                assertThat(runAndGetFirstErrorLine(2, line)).contains("not an integer");
                assertThat(kv.err()).contains("the value of 'n' ends in a newline");
            }
            runAndGetOutput(kv.err().substring(kv.err().indexOf("kvctl ") + "kvctl ".length()));
            assertThat(runAndGetOutput("incr n")).isEqualTo((number + 1) + "\n");
            assertThat(runAndGetOutput("ttl n")).startsWith("36");
        }
        runAndGetOutput("put n \"five\\n\"");
        runAndGetFirstErrorLine(2, "incr n");
        assertThat(kv.err()).doesNotContain("newline");
    }
}
