package kvctl.cli.verify.bench;

import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import kvctl.cli.Main;
import kvctl.cli.core.output.Console;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code kvctl bench compare}: the metrics, their ratios, and the list of settings that differ between runs. */
final class CompareCommandTest {
    /** A result as written by release 0.1.0, without the fields that were added later. */
    private static final String OLD = "{\"schema\":\"kvctl/bench/1\",\"ops\":400,\"ops_per_s\":200,\"errors\":0,"
            + "\"p99_us\":1000,\"clients\":16,\"keys\":1000,\"prefix\":\"a\\\"\\u0041\",\"shards\":null,\"fill\":false,"
            + "\"read\":null}";

    private static final String NEW = """
            {
              "schema": "kvctl/bench/1", "ops": 500, "ops_per_s": 250, "errors": 0, "p99_us": 4250, "clients": 64,
              "keys": "random", "prefix": "a\\"A", "shards": null, "fill": false, "read": null,
              "scans": 0, "rate": null, "ycsb": null, "dist": "uniform", "nodes": 3, "storage": "disk"
            }
            """;

    @TempDir
    Path dir;

    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private final ByteArrayOutputStream err = new ByteArrayOutputStream();

    @BeforeEach
    void write() throws IOException {
        Files.writeString(dir.resolve("old.json"), OLD);
        Files.writeString(dir.resolve("new.json"), NEW);
    }

    @Test
    void figuresStandBesideEachOtherAndSettingsThatDifferBelow() {
        assertThat(compare("-o", "table", "old.json", "new.json"))
                .as(err.toString(UTF_8))
                .isZero();
        assertThat(out.toString(UTF_8)).isEqualTo("""
                FIGURE     old.json  new.json  RATIO
                ops             400       500   1.25
                ops_per_s       200       250   1.25
                errors            0         0
                p99_us         1000      4250   4.25

                Their settings differ:
                SETTING  old.json  new.json
                clients        16        64
                keys         1000    random
                """);
    }

    @Test
    void scriptsGetNumbersUnderNamesThatDoNotDependOnFiles() {
        assertThat(compare("-o", "json", "old.json", "new.json", "old.json")).isZero();
        assertThat(out.toString(UTF_8))
                .startsWith("{\"schema\":\"kvctl/bench-compare/1\",\"rows\":[{\"kind\":\"file\"")
                .contains("{\"kind\":\"figure\",\"name\":\"p99_us\",\"run_1\":1000,\"run_2\":4250,\"ratio_2\":4.25,"
                        + "\"run_3\":1000,\"ratio_3\":1.0}")
                .contains(
                        "{\"kind\":\"setting\",\"name\":\"keys\",\"run_1\":1000,\"run_2\":\"random\",\"ratio_2\":null,");
    }

    @Test
    void whatIsTheSameIsSaid() throws IOException {
        Files.write(dir.resolve("windows.json"), ("\ufeff" + OLD + "\r\n").getBytes(UTF_16LE));
        assertThat(compare("-o", "table", "old.json", "windows.json"))
                .as(err.toString(UTF_8))
                .isZero();
        assertThat(out.toString(UTF_8)).endsWith("\nTheir settings are the same.\n");
    }

    @Test
    void whatIsNoResultIsNamed() throws IOException {
        Files.writeString(dir.resolve("empty"), "\n");
        Files.writeString(dir.resolve("table"), "OP  OPS\nall   3\n");
        Files.writeString(dir.resolve("half"), OLD.substring(0, 90));
        Files.writeString(dir.resolve("check"), "{\"schema\":\"kvctl/check/1\",\"rows\":[{}]}");
        Files.writeString(dir.resolve("error"), "{\"schema\":\"kvctl/error/1\",\"message\":\"No cluster.\"}");
        Files.writeString(dir.resolve("two"), OLD + "\n" + OLD);
        assertRefused("There is no file %s.", "missing");
        assertRefused("Cannot read %s: it is a folder.", "");
        assertRefused("%s is empty.", "empty");
        assertRefused("%s is not a JSON result of 'bench'.", "table");
        assertRefused("%s is not a JSON result of 'bench'.", "half");
        assertRefused("%s is not a result of 'bench': it says 'kvctl/check/1'.", "check");
        assertRefused("%s contains no result, but an error: No cluster.", "error");
        assertRefused("%s contains more than one result.", "two");
        err.reset();
        assertThat(compare("old.json")).isEqualTo(2);
        assertThat(err.toString(UTF_8)).startsWith("'bench compare' needs two or more results.");
    }

    private void assertRefused(String message, String file) {
        err.reset();
        assertThat(compare("old.json", file)).isEqualTo(2);
        assertThat(err.toString(UTF_8).lines().findFirst()).contains(message.formatted(dir.resolve(file)));
        assertThat(out.size()).isZero();
    }

    private int compare(String... words) {
        String[] all = new String[words.length + 2];
        all[0] = "bench";
        all[1] = "compare";
        for (int i = 0; i < words.length; i++) {
            boolean isFile = i > 1 || !words[0].equals("-o");
            all[i + 2] = isFile ? dir.resolve(words[i]).toString() : words[i];
        }
        Console console = new Console(
                new ByteArrayInputStream(new byte[0]),
                out,
                err,
                Console.Terminals.NONE,
                Map.of("KVCTL_HOME", dir.toString()));
        return Main.run(console, all);
    }
}
