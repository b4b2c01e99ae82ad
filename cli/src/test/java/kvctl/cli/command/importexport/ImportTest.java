package kvctl.cli.command.importexport;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PipedInputStream;
import java.io.PipedOutputStream;
import java.io.StringReader;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.zip.GZIPOutputStream;
import kvctl.cli.FakeNode;
import kvctl.cli.FakeNodeTestBase;
import kvctl.cli.Main;
import kvctl.cli.TestConsole;
import kvctl.ops.importexport.FormatDetector;
import kvctl.ops.importexport.ImportLexer;
import kvctl.ops.importexport.ImportParser;
import kvctl.ops.output.Console;
import kvctl.protocol.Limits;
import kvctl.text.UserException;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests {@code import} and {@code export} with hand-written and generated files. Either the content is stored
 * correctly, or the error gives the line and the reason.
 */
final class ImportTest extends FakeNodeTestBase {

    private void replaceFakeNodeWithEmptyOne() throws IOException {
        node.close();
        node = new FakeNode();
        configureEnvironment();
    }

    private Path writeFile(String name, String text) throws IOException {
        return Files.writeString(dir.resolve(name), text);
    }

    /** Sample import files that contain the same two entries in many different formats. */
    private static final List<String> EQUIVALENT_FILES = List.of(
            "key,value\ncity,\"Zürich, CH\"\nsize,\"5\"\" pipe\"\n",
            "\"key\",\"value\"\n\"city\",\"Zürich, CH\"\n\"size\",\"5\"\" pipe\"\n",
            "Key;Value\ncity;Zürich, CH\nsize;\"5\"\" pipe\"\n",
            "sep=;\nkey;value;\ncity;Zürich, CH;\nsize;\"5\"\" pipe\";\n;;\n",
            "VALUE\tversion\tKEY\nZürich, CH\t1\tcity\n\"5\"\" pipe\"\t2\tsize\n",
            "key|value\n\ncity|Zürich, CH\nsize|\"5\"\" pipe\"",
            "key, value\ncity , \"Zürich, CH\"\nsize, \"5\"\" pipe\"\n",
            "key\tversion\tvalue\ncity\t7\tZürich, CH\nsize\t8\t5\" pipe\n",
            "key value\n\ncity   Zürich, CH\n# a comment\n  size 5\" pipe\n",
            "{\"key\":\"city\",\"value\":\"Zürich, CH\"}\n{\"key\":\"size\",\"value\":\"5\\\" pipe\"}\n",
            "[\n  {\"Key\": \"city\", \"Value\": \"Z\\u00fcrich, CH\"},\n  {\"value\": \"5\\\" pipe\", \"key\": \"size\"}\n]",
            "{\"schema\":\"kvctl/scan/1\",\"rows\":[{\"key\":\"city\",\"version\":1,\"value\":\"Zürich, CH\"},"
                    + "{\"key\":\"size\",\"version\":2,\"value\":\"5\\\" pipe\"}],\"more\":false}\n");

    @Test
    @Tag("ci")
    void everyFormatIsImportedInEveryEncodingAndLineEnding() throws IOException {
        for (String table : EQUIVALENT_FILES) {
            for (String lines : new String[] {table, table.replace("\n", "\r\n"), table.replace("\n", "\r")}) {
                for (String content : new String[] {lines, "\ufeff" + lines}) {
                    for (Charset charset : new Charset[] {UTF_8, UTF_16LE, UTF_16BE}) {
                        Path file = dir.resolve("saved");
                        Files.write(file, content.getBytes(charset));
                        if (content.equals(lines) && !charset.equals(UTF_8)) {
                            assertThat(kv.run("import", file.toString())).isEqualTo(2);
                            assertThat(kv.err()).contains("UTF-16 without a byte order mark");
                            continue;
                        }
                        kv.run("delete", "city", "size");
                        assertThat(kv.run("import", file.toString()))
                                .as("%s: %s", table, kv.err())
                                .isZero();
                        assertThat(kv.err()).endsWith("2 keys written.\n");
                        kv.run("get", "city", "size");
                        assertThat(kv.out()).as(table).isEqualTo("Zürich, CH\n5\" pipe\n");
                    }
                }
            }
        }
    }

    /**
     * An exported TSV file is still recognized after conversion to CRLF. It is assumed to have been saved by a
     * spreadsheet only if it has a quoted cell.
     */
    @Test
    void exportedTsvIsImportedAfterConversionToCrlf() throws IOException {
        assertThat(kv.run(
                        "import",
                        writeFile("all.tsv", "key\tversion\tvalue\r\nlines\t1\tone\\ntwo\r\n")
                                .toString()))
                .as(kv.err())
                .isZero();
        kv.run("get", "lines");
        assertThat(kv.out()).isEqualTo("one\ntwo");
        kv.run(
                "import",
                writeFile("saved.txt", "key\tversion\tvalue\r\ncity\t1\t\"Z\u00fcrich, CH\"\r\n")
                        .toString());
        kv.run("get", "city");
        assertThat(kv.out())
                .as("the import may be rejected as ambiguous, but must never store the quotes")
                .doesNotContain("\"");
    }

    @Test
    void fileWithoutHeaderNeedsUnambiguousSeparator() throws IOException {
        for (String text : List.of("a,1\nb,2 3\n", "a;1\nb;2 3\n", "a\t1\nb\t2 3\n", "a 1\nb 2 3\n", "a|1\nb|2 3\n")) {
            assertThat(kv.run("import", writeFile("x", text).toString()))
                    .as(kv.err())
                    .isZero();
            kv.run("get", "a", "b");
            assertThat(kv.out()).as(text).isEqualTo("1\n2 3\n");
        }
        assertThat(kv.run("import", writeFile("x.csv", "a,New Delhi\n").toString()))
                .isZero();
        assertThat(kv.err())
                .isEqualTo("The first line was read as data. If it is a header, add --header yes.\n1 key written.\n");
        assertRejected("a,New Delhi\n", "1:1: Where does the key end: at a comma or a space?");
        assertRejected("a;1,5\n", "1:1: Where does the key end: at a comma or a semicolon?");
        assertRejected("a\n", "1:1: Nothing separates the key from its value here.");
        assertRejected("1,Alice,Delhi\n", "1:1: The line has 3 cells. Which ones are the key and its value?");
        assertRejected("key,city\na,Delhi\n", "1:1: Is this a header? It has no column 'value'.");
        assertThat(kv.run("import", writeFile("x", "a;1,5\n").toString(), "--separator", ";"))
                .isZero();
        kv.run("get", "a");
        assertThat(kv.out()).isEqualTo("1,5");
    }

    @Test
    void commandsOfOtherToolsAreRejectedButRepeatedKeysAreNotMistakenForThem() throws IOException {
        assertRejected("HSET \"town:1\" name \"Town 1\"\n", "1:1: Is 'HSET' a command or a key?");
        assertRejected("SELECT 0\nHSET town:1 size 1\nSADD all:towns 1\n", "1:1: Is 'HSET' a command or a key?");
        assertRejected("# towns\nhset a f 1\nrpush l a\n\nhset b f 2\n", "2:1: Is 'hset' a command or a key?");
        assertRejected("./zk.sh create /a 1\n./zk.sh create /b 2\n", "1:1: Is './zk.sh' a command or a key?");
        assertRejected("consul kv put a 1\n", "1:1: Is this a command of consul?");
        assertRejected("keydb-cli set a 1\n", "1:1: Is this a command of keydb-cli?");
        for (String data :
                List.of("a 1\na 2\n", "motto set it free\n", "START 10:30 am\n", "a x y\nb x y\nc x y\na y z\n")) {
            assertThat(kv.run("import", writeFile("x", data).toString(), "--keep-last"))
                    .as(data)
                    .isZero();
        }
        for (String key : List.of("city", "CITY", "/config/city", "app.city")) {
            for (String first : List.of("New Delhi", "name:New Delhi")) {
                String text = key + " " + first + "\n" + key + " Old Delhi\nx 1\n";
                assertThat(kv.run("import", writeFile("x", text).toString(), "--keep-last"))
                        .as(text)
                        .isZero();
                kv.run("get", key);
                assertThat(kv.out()).isEqualTo("Old Delhi");
            }
        }
        assertThat(kv.run(
                        "import",
                        writeFile("x", "HSET a 1\nHSET b 2\n").toString(),
                        "--format",
                        "lines",
                        "--keep-last"))
                .isZero();
        kv.run("get", "HSET");
        assertThat(kv.out()).isEqualTo("b 2");
    }

    /** Each of these inputs has two plausible interpretations, and either one would surprise some users. */
    @Test
    void ambiguousInputIsRejectedUnlessAnOptionResolvesIt() throws IOException {
        assertRejected("etcdctl put a 1\netcdctl put b 2\n", "1:1: Is this a command of etcdctl?");
        assertRejected("redis-cli -p 6379 SET a 1\n", "1:1: Is this a command of redis-cli?");
        assertRejected("a 1\nput b 2\n", "2:1: Is 'put' a command or a key?");
        assertRejected("a 1\nPORT=8080 now\n", "2:1: Does the key end at the = or at the space?");
        assertRejected("city: Delhi\n", "1:1: Is the colon part of the key?");
        assertRejected("city 'New Delhi'\n", "1:1: Are the quotes part of the value?");
        assertRejected("key,value\na,'x'\n", "2:3: Does ' belong to the text?");
        assertRejected("key,value\na,\u201cx\u201d\n", "2:3: Does \u201c (U+201C) belong to the text?");
        assertRejected("key,value\n# a note,x\n", "2:1: Is this a comment?");
        assertRejected("key\tvalue\npath\tC:\\new\n", "2:6: Is this backslash a plain character");
        assertRejected("key\tvalue\na\t\"x\"\n", "2:3: Are the quotes part of the text?");

        assertThat(kv.run("import", writeFile("x", "PORT=8080\nHOST=a b\n").toString(), "--separator", "="))
                .isZero();
        assertThat(kv.run(
                        "import", writeFile("x", "key\tvalue\npath\tC:\\new\n").toString(), "--separator", "tab"))
                .isZero();
        assertThat(kv.run("import", writeFile("x", "set 'x'\n").toString(), "--format", "lines"))
                .isZero();
        kv.run("get", "PORT", "HOST", "path", "set");
        assertThat(kv.out()).isEqualTo("8080\na b\nC:\\new\n'x'\n");
    }

    /** Text that is copied from slides, emails or terminals often includes bullets, quote markers or prompts. */
    @Test
    void pastedPromptsBulletsAndInvisibleCharactersAreRejected() throws IOException {
        assertRejected("$ kvctl put a Delhi\n", "1:1: Is '$' a shell prompt or a key?");
        assertRejected("a 1\nann@home:~$ kvctl put b 2\n", "2:1: Is 'ann@home:~$' a shell prompt");
        assertRejected("1. a Delhi\n2. b Agra\n", "1:1: Is '1.' a key, or a marker such as a list bullet");
        assertRejected("\u2022 a Delhi\n", "1:1: Is '\u2022' a key");
        assertRejected("> a Delhi\n", "1:1: Is '>' a key");
        assertRejected("# Cities\n\n| city | color |\n|---|---|\n", "3:1: Is this a row of a table?");
        assertRejected("> key,value\n> a,Delhi\n", "1:1: Is '>' a key");
        assertRejected("\u200ba Delhi\n", "1:1: Does U+200B (zero width space) belong to the key? It is invisible.");
        assertRejected("a 1\nb Delhi\u00a0\n", "2:8: Does U+00A0 (no-break space) belong to the value?");
        assertRejected("a 1\nb 2 \n", "2:5: Does the space at the end of the line belong to the value?");
        assertRejected("a Delhi\u000bb Agra\n", "1:8: Does U+000B (line tabulation) belong to the value?");
        assertRejected("key,value\na\u00a0,Delhi\n", "2:2: Does U+00A0 (no-break space) belong to the key?");
        assertRejected("a \u201cNew Delhi\u201d\n", "1:1: Are the quotes part of the value?");
        assertRejected("\u2018a\u2019 Delhi\n", "1:1: Are the quotes part of the key?");
        assertRejected("KEY   VERSION  VALUE\na     1        Delhi\n", "1:1: Are these column names?");
        kv.run("keys");
        assertThat(kv.out()).isEmpty();
        assertThat(kv.run("import", writeFile("x", "1. \u201cx\u201d\u00a0\n").toString(), "--format", "lines"))
                .isZero();
        kv.run("get", "1.");
        assertThat(kv.out()).isEqualTo("\u201cx\u201d\u00a0");
    }

    @Test
    void markdownAndAsciiTablesAreImported() throws IOException {
        for (String text : List.of(
                "| key | value |\n|---|---|\n| a | 5\" \\| x |\n| b | |\n",
                "|key|value|\n|:-|-:|\n| a | 5\" \\| x |\n| b |  |\n",
                "```\n key | value\n-----+------\n a   | 5\" \\| x\n b   |\n```\n",
                "+-----+--------+\n| key | value  |\n+-----+--------+\n| a   | 5\" \\| x |\n| b   |        |\n+-----+--------+\n")) {
            kv.run("delete", "a", "b");
            assertThat(kv.run("import", writeFile("x", text).toString()))
                    .as("%s: %s", text, kv.err())
                    .isZero();
            assertThat(kv.err()).isEqualTo("2 keys written.\n");
            kv.run("get", "a", "b");
            assertThat(kv.out()).as(text).isEqualTo("5\" | x\n\n");
        }
        assertRejected(
                "| city | color |\n|---|---|\n| a | b |\n",
                "1:1: The line has 2 cells. Which ones are the key and its value?");
        assertRejected("| key | value |\n|---|---|\n| a | `b` |\n", "3:7: Does ` belong to the text?");
    }

    /** A character that looks like a separator on screen must either act as one or be named in the error. */
    @Test
    void lookalikeSeparatorsAreAcceptedOrNamedInTheError() throws IOException {
        for (String text : List.of(
                "a\u00a0New Delhi\n",
                "a\u2003New Delhi\n",
                "a \u00a0New Delhi\n",
                "key\u00a0value\na New Delhi\n",
                "key,\u00a0value\na,\u00a0New Delhi\n",
                "```\na New Delhi\n```\n",
                "\n```csv\nkey,value\na,New Delhi\n```\n",
                "```json\n{\n\u00a0\"key\": \"a\", \"value\": \"New Delhi\"}\n```\n")) {
            kv.run("delete", "a");
            assertThat(kv.run("import", writeFile("x", text).toString()))
                    .as("%s: %s", text, kv.err())
                    .isZero();
            assertThat(kv.err()).endsWith("1 key written.\n");
            kv.run("get", "a");
            assertThat(kv.out()).as(text).isEqualTo("New Delhi");
        }
        assertRejected("a\uff0cDelhi\n", "1:2: \uff0c (U+FF0C) has no meaning here: type , instead.");
        assertRejected("a\uff0cNew Delhi\n", "1:2: \uff0c (U+FF0C) has no meaning here");
        assertRejected("key\uff0cvalue\na\uff0cDelhi\n", "1:4: \uff0c (U+FF0C) has no meaning here");
        assertRejected("key,value\na\uff0cDelhi\n", "2:2: \uff0c (U+FF0C) has no meaning here");
        assertThat(kv.run("import", writeFile("x", "a 5\u00a0km\nb 6\u00a0km\n").toString()))
                .isZero();
        assertThat(kv.err())
                .isEqualTo("The value in line 1 contains U+00A0 (no-break space), which was kept.\n2 keys written.\n");
        assertRejected(
                "key,value\na,\"x\u201d\n",
                "2:3: The quote that begins here is never closed. \u201d (U+201D) does not close it.");
        assertRejected("{\"key\u201d: 1}\n", "1:11: This is not valid JSON: a quote is not closed on its line.");
        assertRejected("a 1\nb\uff1a2\n", "2:2: \uff1a (U+FF1A) has no meaning here: type : instead.");
    }

    @Test
    void syntaxErrorReportsItsLineAndNothingIsWritten() throws IOException {
        assertRejected("key,value\na,1\nb\n", "3:1: The line has no value: the key is not followed by a comma.");
        assertRejected("key,value\na,1\nb,2,3\n", "3:1: The line has 3 cells where 2 are expected.");
        assertRejected("key,value\na,1\n,2\n", "3:1: A key cannot be empty.");
        assertRejected("key,value\na,\"1\nb,2\n", "2:3: The quote that begins here is never closed.");
        assertRejected("key,value\na,\"1\nb,\"2\"\n", "3:4: The quote that closes the one in line 2 is followed by 2.");
        assertRejected("key,value\na, \"1\"\n", "2:3: A quote must follow the separator directly.");
        assertRejected("key,value,key\n", "1:1: The header has two columns 'key'.");
        assertRejected("key,value\n" + "k".repeat(1025) + ",2\n", "2:1: Key has 1025 bytes; limit is 1024.");
        assertRejected(
                "key,version,value\na,1,base64:?\n", "2:1: This is marked as base64, but it is not valid base64.");
        assertRejected("key\tversion\tvalue\na\t1\t\\d\n", "2:5: A backslash before d has no meaning");
        assertRejected("a 1\nb\n", "2:1: There is no value after the key.");
        assertRejected("{\"key\":\"a\",\"value\":\"1\"}\n{\"key\":\"b\"}\n", "2:1: The object has no field 'value'.");
        assertRejected("{\"city\":\"Delhi\"}", "1:1: The object has no field 'key', only city.");
        assertThat(kv.err()).contains("jq -c '{key: (first(.[]) | tostring), value: tojson}'", "to_entries");
        assertRejected("[{\"id\":1}]", "1:2: The object has no field 'key', only id.");
        assertThat(kv.err()).contains("jq -c '.[] | {key: (first").doesNotContain("to_entries");
        assertRejected("{\"key\":\"a\",\"value\":null}", "1:12: The value is null, which can't be stored.");
        assertRejected("{\"key\":\"a\",\"value\":x}", "1:20: This is not valid JSON: unrecognized token 'x'");
        assertRejected("{'key':'a'}", "1:2: This is not valid JSON: unexpected character");
        assertRejected("{\"key\":\"a\",\"value\":\"\\ud800\"}", "1:12: The text has an unpaired surrogate");
        assertRejected("[{\"key\":\"a\",\"value\":\"1\"},", "1:26: This is not valid JSON: it ends within");
        assertRejected("{\"key\":\"a\",\"value\":\"1", "1:22: This is not valid JSON: it ends within");
        Path latin = dir.resolve("latin.csv");
        Files.write(latin, "key,value\ncity,Zürich\n".getBytes(ISO_8859_1));
        assertRejected(latin, "2:7: This character is not UTF-8: save the text as UTF-8.");
        ByteArrayOutputStream compressed = new ByteArrayOutputStream();
        try (GZIPOutputStream out = new GZIPOutputStream(compressed)) {
            out.write("a 1\n".getBytes(UTF_8));
        }
        Path gzip = dir.resolve("x.gz");
        Files.write(gzip, compressed.toByteArray());
        assertRejected(gzip, "1:1: This file is compressed: unpack it first, with gunzip.");
        assertThat(kv.run("import", dir.resolve("none").toString())).isEqualTo(2);
        assertThat(kv.err()).isEqualTo("Cannot read " + dir.resolve("none") + ": no such file or directory.\n");
        assertThat(kv.run("import", dir.toString())).isEqualTo(2);
        assertThat(kv.err()).isEqualTo("Cannot read " + dir + ": it is a directory.\n");
        kv.run("keys");
        assertThat(kv.out()).isEmpty();
    }

    private void assertRejected(String text, String message) throws IOException {
        assertRejected(writeFile("bad", text), message);
    }

    private void assertRejected(Path file, String message) {
        assertThat(kv.run("import", file.toString())).as(message).isEqualTo(2);
        assertThat(kv.err()).startsWith(file + ":" + message);
    }

    @Test
    void spacesAroundKeysAreKeptAndEmptyFileIsAccepted() throws IOException {
        assertThat(kv.run("import", writeFile("x", "key,value\nc ,1\n d,2\n").toString()))
                .isZero();
        assertThat(kv.err()).isEqualTo("The spaces around the key in line 2 are part of it.\n2 keys written.\n");
        assertThat(kv.run("import", writeFile("x", "").toString())).isZero();
        assertThat(kv.err()).isEqualTo("0 keys written.\n");
    }

    /** Sample output of {@code consul kv export}, Consul's HTTP API and {@code etcdctl get --prefix / -w json}. */
    private static final List<String> CONSUL_AND_ETCD_EXPORTS = List.of(
            "[\n\t{\n\t\t\"key\": \"/city\",\n\t\t\"flags\": 0,\n\t\t\"value\": \"QWdyYQ==\"\n\t},\n"
                    + "\t{\"key\": \"/none\", \"flags\": 0, \"value\": \"\"}]",
            "[{\"LockIndex\":0,\"Key\":\"/none\",\"Flags\":0,\"Value\":null,\"CreateIndex\":9},"
                    + "{\"LockIndex\":0,\"Key\":\"/city\",\"Flags\":0,\"Value\":\"QWdyYQ==\",\"CreateIndex\":7}]",
            "{\"header\":{\"revision\":5},\"kvs\":[{\"key\":\"L2NpdHk=\",\"version\":1,\"value\":\"QWdyYQ==\"},"
                    + "{\"key\":\"L25vbmU=\",\"mod_revision\":3,\"value\":\"\"}],\"count\":2}");

    @Test
    void consulAndEtcdExportsAreDecodedFromBase64() throws IOException {
        for (String export : CONSUL_AND_ETCD_EXPORTS) {
            replaceFakeNodeWithEmptyOne();
            assertThat(kv.run("import", writeFile("export.json", export).toString()))
                    .as(kv.err())
                    .isZero();
            assertThat(kv.err())
                    .contains(" decoded from base64, as ")
                    .doesNotContain("Only")
                    .endsWith("2 keys written.\n");
            kv.run("get", "/city", "/none");
            assertThat(kv.out()).as(export).isEqualTo("Agra\n\n");
        }
        String text = "{\"key\":\"a\",\"flags\":0,\"value\":\"Delhi\"}\n{\"key\":\"b\",\"flags\":0,\"value\":\"Agra\"}";
        assertThat(kv.run("import", writeFile("texts.json", text).toString())).isZero();
        kv.run("get", "a", "b");
        assertThat(kv.out())
                .as("values that do not come from Consul are not decoded")
                .isEqualTo("Delhi\nAgra\n");
        for (String json : List.of(
                "{\"key\":\"a\",\"flags\":1,\"value\":\"Pune\"}",
                "[{\"key\":\"a\",\"flags\":1,\"country\":\"in\",\"value\":\"Pune\"}]")) {
            assertThat(kv.run(
                            "import",
                            writeFile("word.json", json).toString(),
                            "--ignore",
                            "flags",
                            "--ignore",
                            "country"))
                    .isZero();
            kv.run("get", "a");
            assertThat(kv.out()).as("could be base64: %s", json).isEqualTo("Pune");
        }
    }

    @Test
    void ambiguousConsulAndEtcdExportsAreRejected() throws IOException {
        String mixed = CONSUL_AND_ETCD_EXPORTS.get(0).replace("\"value\": \"\"", "\"value\": \"Delhi\"");
        assertThat(kv.run("import", writeFile("mixed.json", mixed).toString())).isEqualTo(2);
        assertThat(kv.err())
                .contains("mixed.json:7:2: The value is not valid base64", "jq -c '.[] | {key: .key, value: .value}'");
        mixed = CONSUL_AND_ETCD_EXPORTS
                .get(1)
                .replace("\"Value\":null", "\"Value\":\"QWdyYQ==\"")
                .replace("QWdyYQ==\",\"CreateIndex\":7", "Delhi\",\"CreateIndex\":7");
        assertThat(kv.run("import", writeFile("mixed.json", mixed).toString())).isEqualTo(2);
        assertThat(kv.err()).contains("jq -c '.[] | {key: .Key, value: .Value}'");
        String keysOnly = CONSUL_AND_ETCD_EXPORTS.get(2).replace(",\"value\":\"\"", "");
        assertThat(kv.run("import", writeFile("keys.json", keysOnly).toString()))
                .isEqualTo(2);
        assertThat(kv.err()).contains("no field 'value'", "jq -c '.kvs[] | {key_base64: .key");
        assertThat(kv.run(
                        "import",
                        writeFile("empty.json", "{\"header\":{\"revision\":5}}").toString()))
                .isEqualTo(2);
        assertThat(kv.err()).doesNotContain("jq");
    }

    @Test
    void nonStringJsonValuesAreStoredVerbatim() throws IOException {
        String text = "{\"key\":\"a\",\"value\":12345678901234567890.10}{\"key\":\"b\",\"value\":{\"x\": [1, \"}\"]}}";
        assertThat(kv.run("import", writeFile("x", text).toString()))
                .as(kv.err())
                .isZero();
        kv.run("get", "a", "b");
        assertThat(kv.out()).isEqualTo("12345678901234567890.10\n{\"x\": [1, \"}\"]}\n");
    }

    @Test
    void pastedJsonKeepsTheSpacesInItsValuesAndTheLinesInItsErrors() throws IOException {
        String text = "\n```json\r\n{\"key\":\u00a0\"a\",\"value\":\"\u00a0,\"},\r\n"
                + "{\"key\":\"b\",\"value\":[\"\u00a0\", 1.0],}\r\n```\r\n";
        assertThat(kv.run("import", writeFile("x", text).toString()))
                .as(kv.err())
                .isZero();
        kv.run("get", "a", "b");
        assertThat(kv.out()).isEqualTo("\u00a0,\n[\"\u00a0\", 1.0]\n");
        assertRejected(text + " {\"key\":\"c\", \"value\":null}", "6:14: The value is null");
    }

    @Test
    void invalidOrOversizedJsonIsRejectedWithoutNamingTheParser() throws IOException {
        String huge = "1".repeat(ImportLexer.MAX_CELL_CHARS + 100_000);
        for (String value : List.of("007", "NaN", "+1", ".5", "[1}", "[".repeat(2000), '"' + huge, "[\"" + huge)) {
            assertRejected("{\"key\":\"a\",\"value\":" + value + "}", "1:");
            assertThat(kv.err()).doesNotContain("`", "Feature", "Source");
        }
    }

    @Test
    void batchThatReplacesTooManyLargeValuesIsSplit() throws IOException {
        kv.in = new byte[Limits.MAX_TXN_ACCESSED_BYTES / 4];
        for (int i = 1_000; i < 1_004; i++) {
            assertThat(kv.run("put", "{k}" + i, "-")).as(kv.err()).isZero();
        }
        Path file = Files.write(
                dir.resolve("keys"),
                IntStream.range(0, 1_010).mapToObj(i -> "{k}" + i + " new").toList());

        assertThat(kv.run("import", file.toString(), "--format", "lines"))
                .as(kv.err())
                .isZero();
        kv.run("get", "{k}1000", "{k}1003", "{k}1009");
        assertThat(kv.out()).isEqualTo("new\nnew\nnew\n");
    }

    @Test
    void batchedEntriesAreWrittenWhileTheStreamIsIdle() throws Exception {
        PipedOutputStream writer = new PipedOutputStream();
        Console console =
                new Console(new PipedInputStream(writer, 1 << 16), kv.outBytes, kv.errBytes, kv.terminals, kv.env);
        FutureTask<Integer> command = new FutureTask<>(() -> Main.run(console, "import", "-", "--format", "lines"));
        try (writer) {
            for (int i = 0; i < 1_010; i++) {
                writer.write(("k" + i + " v\n").getBytes(UTF_8));
            }
            Thread.ofPlatform().start(command);
            Awaitility.await().atMost(Duration.ofMinutes(1)).until(() -> {
                TestConsole reader = new TestConsole();
                reader.env.putAll(kv.env);
                return reader.run("get", "k1009") == 0;
            });
        }
        assertThat(command.get()).as(kv.err()).isZero();
    }

    @Test
    void standardInputIsImportedAsAStream() throws IOException {
        kv.setInput("a 1\nb 2\n");
        assertThat(kv.run("import", "-")).isZero();
        assertThat(kv.err()).isEqualTo("2 keys written.\n");
        assertThat(kv.run("import", "--dry-run")).isZero();
        assertThat(kv.err()).isEqualTo("2 keys can be written.\n");
        assertThat(kv.run("import", "-", "-o", "json")).isZero();
        assertThat(kv.out()).isEqualTo("{\"schema\":\"kvctl/import/1\",\"keys\":2,\"written\":true}\n");
        kv.setInput("a 3\nb\n");
        assertThat(kv.run("import")).isEqualTo(2);
        assertThat(kv.err())
                .startsWith("stdin:2:1: There is no value after the key.")
                .contains("everything before that line was written");
        kv.run("get", "a");
        assertThat(kv.out()).isEqualTo("3");
        kv.setInput("import\n");
        assertThat(kv.run()).isEqualTo(2);
        kv.simulateTerminal();
        assertThat(kv.run("import")).isEqualTo(2);
        assertThat(kv.err()).startsWith("'import' needs FILE; - is standard input.\n");
    }

    @Test
    void leaderlessClusterFailsImportWithShardError() throws IOException {
        node.setResponseMode(FakeNode.ResponseMode.LEADERLESS);
        String commandLine = "import '" + writeFile("x", "a 1\nb 2\n") + "' --timeout 300ms";
        Awaitility.await() // Repeat the import, because the exit code differs if the timeout interrupts a retry.
                .untilAsserted(() -> assertThat(kv.connectAndRun(commandLine)).isEqualTo(5));
        assertThat(kv.err()).contains(": Shard ").doesNotContain("written");
    }

    /** Export and import must round-trip every byte value, in keys and in values. */
    @Test
    void exportAndImportRoundTripArbitraryBytes() throws IOException {
        StringBuilder rows = new StringBuilder();
        byte[] all = new byte[256];
        for (int i = 0; i < 256; i++) {
            all[i] = (byte) i;
            // Test each byte both alone and next to other bytes.
            rows.append(toBase64JsonLine(new byte[] {'k', (byte) i}, new byte[] {(byte) i}));
            rows.append(toBase64JsonLine(new byte[] {(byte) i}, new byte[] {'a', (byte) i, 'b'}));
        }
        rows.append(toBase64JsonLine("all".getBytes(UTF_8), all));
        for (String tricky : List.of(
                "",
                "base64:YQ==",
                "base64:",
                "\"x\"",
                "\"\"",
                "'x'",
                "# x",
                "\\t",
                "a,b",
                " x ",
                "\u2028",
                "é\u0085",
                "\ufeff",
                "\u201cx\u201d",
                "x\u00a0",
                "\u200bx",
                "```",
                "|--|--|",
                "1. x")) {
            rows.append(toBase64JsonLine(("odd " + tricky).getBytes(UTF_8), tricky.getBytes(UTF_8)));
        }
        kv.setInput(rows.toString());
        assertThat(kv.run("import", "-")).as(kv.err()).isZero();
        String before = exportWithoutVersionFields();
        assertThat(before.lines()).hasSize(532);
        for (List<String> format :
                List.of(List.<String>of(), List.of("-o", "csv"), List.of("-o", "ndjson"), List.of("-o", "json"))) {
            String[] args = new String[format.size() + 1];
            args[0] = "export";
            System.arraycopy(format.toArray(), 0, args, 1, format.size());
            assertThat(kv.run(args)).isZero();
            Path file = dir.resolve("export");
            Files.write(file, kv.outBytes.toByteArray());
            replaceFakeNodeWithEmptyOne();
            assertThat(kv.run("import", file.toString()))
                    .as("%s: %s", format, kv.err())
                    .isZero();
            assertThat(kv.err()).endsWith("532 keys written.\n");
            assertThat(exportWithoutVersionFields()).as(format.toString()).isEqualTo(before);
        }
        assertThat(kv.run("export", "-o", "table")).isEqualTo(2);
    }

    @Test
    void exportPrefixThatLooksLikeFileNameGetsHint() {
        kv.run("put", "a.b", "1");
        assertThat(kv.run("export", "all.tsv")).isZero();
        assertThat(kv.out()).isEqualTo("key\tversion\tvalue\n");
        assertThat(kv.err())
                .startsWith("No key begins with 'all.tsv'. To write a file: kvctl")
                .endsWith(" export --out all.tsv\n");
        for (String prefix : List.of("a.b", "user:", "")) {
            assertThat(kv.run("export", prefix)).isZero();
            assertThat(kv.err()).isEmpty();
        }
    }

    @Tag("ci")
    @Test
    void exportWritesFileAtomically() throws IOException {
        kv.run("put", "a", "x,y");
        Path file = dir.resolve("all.csv");
        assertThat(kv.run("export", "--out", file.toString())).as(kv.err()).isZero();
        assertThat(kv.out()).isEmpty();
        assertThat(kv.err()).isEqualTo("1 key written to " + file + ".\n");
        String original = Files.readString(file);
        assertThat(original).startsWith("key,version,value\na,").endsWith(",\"x,y\"\n");
        node.setResponseMode(FakeNode.ResponseMode.LEADERLESS);
        assertThat(kv.run("export", "--out", file.toString(), "--timeout", "3s"))
                .isEqualTo(5);
        assertThat(file).hasContent(original);
        assertThat(dir.toFile().list()).containsExactly("all.csv");
        for (String format : List.of("tsv", "json")) {
            assertThat(kv.run("export", "-o", format, "--timeout", "3s")).isEqualTo(5);
            assertThat(kv.out()).isEmpty();
        }
        assertThat(kv.run("export", "--out", dir.resolve("none/x").toString())).isEqualTo(13);
        assertThat(kv.err()).startsWith("Cannot write " + dir.resolve("none/x") + ": ");
    }

    private static String toBase64JsonLine(byte[] key, byte[] value) {
        Base64.Encoder base64 = Base64.getEncoder();
        return "{\"key_base64\":\"" + base64.encodeToString(key) + "\",\"value_base64\":\""
                + base64.encodeToString(value) + "\"}\n";
    }

    private String exportWithoutVersionFields() {
        assertThat(kv.run("export", "-o", "ndjson")).isZero();
        return kv.out().replaceAll("\"version\":\\d+,", "");
    }

    /** Fuzzes the readers: any input must be either parsed or rejected with a line and column. */
    @Test
    @Tag("ci")
    void randomInputIsParsedOrRejectedWithPosition() throws IOException {
        String[] fragments = {
            "key",
            "value",
            "version",
            "a",
            "1",
            ",",
            ";",
            "\t",
            " ",
            "|",
            "\n",
            "\r\n",
            "\"",
            "'",
            "\\",
            "\\x",
            "{",
            "}",
            "[",
            "]",
            ":",
            "#",
            "=",
            "\"key\":",
            "\"value\":",
            "\"rows\":",
            "base64:",
            "null",
            "\u0000",
            "é"
        };
        AtomicInteger read = new AtomicInteger();
        for (long seed = 0; seed < 50_000; seed++) {
            SplittableRandom random = new SplittableRandom(seed);
            StringBuilder text = new StringBuilder();
            for (int i = random.nextInt(20); i >= 0; i--) {
                text.append(fragments[random.nextInt(fragments.length)]);
            }
            String format = random.nextInt(3) > 0
                    ? null
                    : FormatDetector.FORMATS.get(random.nextInt(FormatDetector.FORMATS.size()));
            FormatDetector.FormatOptions options = FormatDetector.FormatOptions.parse(format, null, "x");
            try {
                new ImportParser(true)
                        .parse(() -> new StringReader(text.toString()), options, entry -> read.incrementAndGet() > 0);
            } catch (UserException e) {
                assertThat(e.getMessage()).as("seed %d: %s", seed, text).matches("(?s)x:\\d+:\\d+: .*[.?]");
            }
        }
        assertThat(read).hasValueGreaterThan(1_000);
    }
}
