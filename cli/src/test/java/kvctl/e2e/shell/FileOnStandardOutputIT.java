package kvctl.e2e.shell;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.KvctlRunner.CommandResult;
import kvctl.e2e.SharedCluster;
import kvctl.e2e.shell.EveryFileArgumentTest.Output;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that a command keeps its result out of a file that it writes to standard output. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
final class FileOnStandardOutputIT {
    private KvctlRunner kvctl;
    private Path dir;

    @BeforeAll
    void acquireCluster(@TempDir Path workDir) throws Exception {
        dir = workDir;
        kvctl = SharedCluster.acquire();
        kvctl.run("put", "city", "Delhi").assertSuccess();
        Files.createSymbolicLink(dir.resolve("link"), Path.of("/dev/stdout"));
        kvctl.run("check", "run", "--for=100ms", "--clients=1", "--history=" + dir.resolve("history.json"));
    }

    @AfterAll
    void releaseCluster() throws Exception {
        SharedCluster.release();
    }

    static List<Output> outputs() {
        return EveryFileArgumentTest.OUTPUTS;
    }

    @ParameterizedTest
    @MethodSource("outputs")
    void pipeReceivesOnlyTheFile(Output output) throws Exception {
        CommandResult result = run("FILE=/dev/stdout; \"$KVCTL\" " + output.line() + " | cat >out");

        assertThat(readOut().matches(output.content())).as(result.err()).isTrue();
    }

    @ParameterizedTest
    @CsvSource({"/dev/fd/1, >out", "/proc/self/fd/1, | cat >out", "link, | cat >out", "out, >out"})
    @Tag("soak")
    void everyNameOfStandardOutputIsRecognized(String file, String redirection) throws Exception {
        CommandResult result = run("\"$KVCTL\" check history.json --report " + file + " " + redirection);

        assertThat(readOut().strip()).startsWithIgnoringCase("<!doctype html>").endsWith("</html>");
        assertThat(result.err()).contains("verdict\t");
    }

    @Test
    void otherResultsStayOnStandardOutput() throws Exception {
        CommandResult result =
                run("\"$KVCTL\" -e 'export none --out /dev/stdout --no-header' -e 'backup all.backup' | cat");
        assertThat(result.out()).contains("file_bytes");

        assertThat(run("\"$KVCTL\" backup /dev/null >/dev/null").err()).isEmpty();
    }

    /** The staged file is renamed, so it has the permissions of the result. */
    @ParameterizedTest
    @ValueSource(strings = {"backup", "export --out"})
    void stagedDataIsPrivate(String command) throws Exception {
        run("rm -f data; umask 0; \"$KVCTL\" " + command + " data").assertSuccess();

        assertThat(Files.getPosixFilePermissions(dir.resolve("data")))
                .isEqualTo(PosixFilePermissions.fromString("rw-------"));
    }

    private CommandResult run(String line) throws Exception {
        return kvctl.runScript(Files.writeString(dir.resolve("script"), "cd \"$(dirname \"$0\")\"; " + line + "\n"));
    }

    private String readOut() throws Exception {
        return Files.readString(dir.resolve("out"), ISO_8859_1);
    }
}
