package kvctl.cli;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import kvctl.GoldenFiles;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs the CLI's transcripts in src/test/resources/scenarios on a simulated cluster of five nodes, in which the group g1
 * on n1, n2 and n3 owns all 12 shards. Each command is a kvctl command line. The transcript shows what a script relies
 * on: the piped standard output, and the exit code unless it is 0.
 *
 * <p>A transcript must not depend on timing or on which node is the leader, so it must pass with any -Dkvctl.seed.
 */
final class GoldenFileCliTest {
    private static final int NODES = 5;

    @TempDir
    Path home;

    @TestFactory
    Stream<DynamicTest> outputMatchesGoldenFiles() throws IOException {
        return GoldenFiles.createTests(
                "cli", () -> new CliScript(new SimulatedShell(Long.getLong("kvctl.seed", 1), NODES, home)));
    }

    private record CliScript(SimulatedShell kvctl) implements GoldenFiles.Interpreter {
        @Override
        public String runCommandBlock(List<String> commands) {
            StringBuilder output = new StringBuilder();
            for (String command : commands) {
                SimulatedShell.CommandResult result = kvctl.run(command);
                output.append(result.out());
                if (!result.out().isEmpty() && !result.out().endsWith("\n")) {
                    output.append(" (no line feed)\n");
                }
                if (result.code() != 0) {
                    output.append("(exit code ").append(result.code()).append(")\n");
                }
            }
            return output.toString();
        }

        @Override
        public void close() {
            kvctl.close();
        }
    }
}
