package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.regex.Matcher;
import kvctl.ReleasedNames;

/**
 * Runs command lines and records the field names in the output of each, for comparison with the field names of earlier
 * releases. In a command line, {@code DIR} is replaced by a temporary directory.
 */
public final class JsonOutputRecorder {
    /** Runs one command line. */
    public interface CommandLineRunner {
        SimulatedShell.CommandResult run(String line) throws Exception;
    }

    private final ReleasedNames names;
    private final Path directory;
    private final CommandLineRunner runner;

    public JsonOutputRecorder(String fileName, Path directory, CommandLineRunner runner) throws IOException {
        this.names = new ReleasedNames(fileName);
        this.directory = directory;
        this.runner = runner;
    }

    /** Runs setup commands without recording their output. */
    public void runWithoutRecording(String... lines) throws Exception {
        for (String line : lines) {
            run(line).assertSuccess();
        }
    }

    /** Runs each command line with {@code -o json} and records the fields of its output. */
    public void recordJson(String... lines) throws Exception {
        for (String line : lines) {
            addJsonFields(line, run(line + " -o json").assertSuccess().out());
        }
    }

    /**
     * Runs a command line with {@code -o ndjson} and records its fields. Use this for commands whose NDJSON schema
     * differs from their JSON schema.
     */
    public void recordNdjson(String line) throws Exception {
        addJsonFields(line, run(line + " -o ndjson").assertSuccess().out());
    }

    /**
     * Records the JSON fields of a command without checking its exit code, for commands whose exit code is a verdict
     * that may depend on the machine's load.
     */
    public void recordJsonIgnoringExitCode(String line) throws Exception {
        SimulatedShell.CommandResult result = run(line + " -o json");
        assertThat(result.out()).as("%s%n%s", line, result.err()).isNotEmpty();
        addJsonFields(line, result.out());
    }

    /**
     * Runs a command line that must fail with {@code exitCode}, and records the fields of the JSON error on standard
     * error.
     */
    public void recordJsonErrorFields(String line, int exitCode) throws Exception {
        addJsonFields(line, run("-o json " + line).assertExitCode(exitCode).err());
    }

    /**
     * Records the CSV header of each command line. This covers columns that the JSON output does not have, as well as
     * the fields of rows that appear only in rare states, because both formats take their names from the same columns.
     */
    public void recordCsvColumns(String... lines) throws Exception {
        for (String line : lines) {
            String header = run(line + " -o csv")
                    .assertSuccess()
                    .out()
                    .lines()
                    .findFirst()
                    .orElse("");
            names.recordNamesInCurrentBuild(
                    line,
                    Arrays.stream(header.split(","))
                            .map(column -> "column " + column)
                            .toList());
        }
    }

    /**
     * Records the field names in the JSON output of a command that the caller has already run, for comparison with
     * earlier releases.
     */
    public void addJsonFields(String line, String json) {
        names.addJsonFields(line, json);
    }

    public void assertNoReleasedFieldRemoved() throws IOException {
        names.assertNoneRemoved();
    }

    private SimulatedShell.CommandResult run(String line) throws Exception {
        return runner.run(line.replaceAll("DIR(\\S*)", "'" + Matcher.quoteReplacement(directory.toString()) + "$1'"));
    }
}
