package kvctl.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.OutputStream;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import kvctl.protocol.Limits;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests maximum-size values and script lines in a real kvctl process, with the heap size that the launcher uses for
 * scripts.
 */
@Timeout(600)
class LargeValuesIT extends FakeNodeTestBase {
    private static final int MAX_VALUE_BYTES = Limits.MAX_VALUE_BYTES;

    private record ProcessResult(int exitCode, long outputBytes, String errors) {}

    /**
     * The test value ends with a euro sign, which makes Java store any string that contains the value with two bytes
     * per character.
     */
    @Test
    void controlCharactersArePrintedInEveryFormat() throws Exception {
        assertPrintedInEveryFormat(("\0".repeat(MAX_VALUE_BYTES - 3) + "€").getBytes(UTF_8));
    }

    @Test
    @Tag("soak")
    void quotesArePrintedInEveryFormat() throws Exception {
        assertPrintedInEveryFormat(("\"".repeat(MAX_VALUE_BYTES - 3) + "€").getBytes(UTF_8));
    }

    /** With the full heap, copies of the quoted value would cause a failure only for some timings of the collector. */
    @Test
    void quotesArePrintedAsCsvWithHalfTheHeap() throws Exception {
        kv.setInput("\"".repeat(MAX_VALUE_BYTES - 3) + "€");
        assertThat(kv.run("put", "big", "-")).isZero();
        kv.env.put("KVCTL_JAVA_OPTS", "-Xmx64m");
        ProcessResult result = runScript(Files.writeString(dir.resolve("script"), "scan -o csv\n"));
        assertThat(result.errors).isEmpty();
        assertThat(result.exitCode).isZero();
        assertThat(result.outputBytes).isGreaterThan(2L * MAX_VALUE_BYTES);
    }

    @Test
    @Tag("soak")
    void invalidUtf8IsPrintedInEveryFormat() throws Exception {
        byte[] value = new byte[MAX_VALUE_BYTES];
        Arrays.fill(value, (byte) 0xc2);
        assertPrintedInEveryFormat(value);
    }

    private void assertPrintedInEveryFormat(byte[] value) throws Exception {
        kv.in = value;
        assertThat(kv.run("put", "big", "-")).isZero();
        List<String> lines = List.of(
                "get big -o raw",
                "get big -o json",
                "get big -o table",
                "scan -o ndjson",
                "scan -o csv",
                "scan -o tsv",
                "watch big --from 0 --count 1 -o ndjson -q");
        ProcessResult result = runScript(Files.write(dir.resolve("script"), lines));
        assertThat(result.errors).isEmpty();
        assertThat(result.exitCode).isZero();
        assertThat(result.outputBytes).isGreaterThan((long) lines.size() * MAX_VALUE_BYTES);
    }

    @Test
    void fullyEscapedValueOfTheMaximumSizeFitsInAScriptLine() throws Exception {
        assertThat(runScript(writeScript("put big \"", "\\u0000", MAX_VALUE_BYTES, "\"\n")))
                .isEqualTo(new ProcessResult(0, 0, ""));
        assertThat(kv.run("get", "big")).isZero();
        assertThat(Arrays.equals(kv.outBytes.toByteArray(), new byte[MAX_VALUE_BYTES]))
                .isTrue();
    }

    @Test
    void overlongLineIsAUsageError() throws Exception {
        Path script = writeScript("# comment\n", "x".repeat(1 << 10), 64 << 10, "\n");
        String error = ":2:1: The line is too long: the limit for one command is 25 MiB. Is this file a script?\n";
        assertThat(runScript(script)).isEqualTo(new ProcessResult(2, 0, script + error));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            put k "  | €€€€€\\n | 2000000 | The line is too long
            put k €  | xxxxxxxx | 3000000 | This argument is too long
            x        | xxxxxxxx |  500000 | xxx...xxx
            delete k | ' k k k' | 4000000 | a command can have at most 250000 arguments
            """)
    @Tag("soak")
    void overlongCommandsAreUsageErrors(String start, String repeated, int count, String error) throws Exception {
        ProcessResult result = runScript(writeScript(start, repeated.translateEscapes(), count, "\n"));
        assertThat(result.errors).contains(error).hasSizeLessThan(1000);
        assertThat(result.exitCode).isEqualTo(2);
    }

    private Path writeScript(String start, String repeated, int count, String end) throws IOException {
        Path script = dir.resolve("script");
        try (Writer out = Files.newBufferedWriter(script)) {
            out.write(start);
            for (int i = 0; i < count; i++) {
                out.write(repeated);
            }
            out.write(end);
        }
        return script;
    }

    private ProcessResult runScript(Path script) throws Exception {
        Path errors = dir.resolve("errors");
        ProcessBuilder builder = new ProcessBuilder(BuildArtifacts.COMMAND.toString(), "-f", script.toString())
                .redirectError(errors.toFile());
        builder.environment().keySet().removeIf(name -> name.startsWith("KVCTL_"));
        builder.environment().putAll(kv.env);
        builder.environment()
                .put(
                        "KVCTL_JAVA",
                        Path.of(System.getProperty("java.home"), "bin", "java").toString());
        Process process = builder.start();
        try {
            long outputBytes = process.getInputStream().transferTo(OutputStream.nullOutputStream());
            return new ProcessResult(process.waitFor(), outputBytes, Files.readString(errors));
        } finally {
            process.destroyForcibly();
        }
    }
}
