package kvctl.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;

/**
 * Runs the golden-file scenarios in src/test/resources/scenarios, whose syntax is described in {@link ScenarioScript}.
 * With -Dkvctl.rewrite=true, the files are overwritten with the current output, which should be reviewed before it is
 * committed.
 */
class GoldenFileScenarioTest {
    private static final Path SCENARIO_DIR = Path.of("src/test/resources/scenarios");
    private static final String TRACE_SEPARATOR = "----";

    @TestFactory
    Stream<DynamicTest> scenarioTracesMatchGoldenFiles() throws IOException {
        try (Stream<Path> files = Files.list(SCENARIO_DIR)) {
            List<Path> sorted = files.sorted().toList();
            assertThat(sorted).hasSizeGreaterThanOrEqualTo(5);
            return sorted.stream()
                    .map(file -> DynamicTest.dynamicTest(file.getFileName().toString(), () -> checkScenario(file)));
        }
    }

    private static void checkScenario(Path file) throws IOException {
        String expected = Files.readString(file);
        String actual = runScenario(expected.lines().toList());
        if (Boolean.getBoolean("kvctl.rewrite")) {
            Files.writeString(file, actual);
        } else {
            assertThat(actual).isEqualTo(expected);
        }
    }

    /**
     * Runs a scenario and returns its text with regenerated traces. Commands, comments and blank lines are preserved.
     * The text between a line of dashes and the next blank line is replaced with the actual trace.
     */
    private static String runScenario(List<String> lines) {
        ScenarioScript script = new ScenarioScript();
        StringBuilder output = new StringBuilder();
        List<String> commands = new ArrayList<>();
        boolean inTrace = false;
        for (String line : lines) {
            if (inTrace && !line.isBlank()) {
                continue;
            }
            inTrace = line.equals(TRACE_SEPARATOR);
            output.append(line).append('\n');
            if (inTrace) {
                output.append(script.runCommandBlock(commands));
                commands.clear();
            } else if (!line.isBlank() && !line.startsWith("#")) {
                commands.add(line);
            }
        }
        return output.toString();
    }
}
