package kvctl.e2e.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import kvctl.e2e.KvctlRunner;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;
import tools.jackson.dataformat.yaml.YAMLMapper;

/** Runs the kvctl commands of the CI workflow as a runner does: in {@code bash -e}, without a terminal. */
final class CiWorkflowIT {
    private static final Path WORKFLOW = Path.of("..", ".github", "workflows", "test.yml");

    @TempDir
    Path temp;

    @Test
    void kvctlCommandsOfTheWorkflowSucceed() throws Exception {
        List<String> steps = new YAMLMapper()
                .readTree(WORKFLOW.toFile()).findValues("run").stream()
                        .map(JsonNode::asString)
                        .filter(step -> step.contains("kvctl "))
                        .toList();
        assertThat(steps).isNotEmpty();
        KvctlRunner kvctl = new KvctlRunner(temp.resolve("home"));
        try {
            for (String step : steps) {
                String commands = step.lines()
                        .filter(line -> !line.startsWith("./install.sh"))
                        .collect(Collectors.joining("\n"))
                        .replace(
                                "cluster up",
                                "cluster up --wait 120s " + KvctlRunner.FAST_STARTUP_ARG + " --base-port "
                                        + kvctl.basePort());
                Path script = Files.writeString(
                        temp.resolve("step.sh"), "set -e\nkvctl() { \"$KVCTL\" \"$@\"; }\n" + commands);
                kvctl.runScript("bash", script).assertSuccess();
            }
        } finally {
            kvctl.cleanUp();
        }
    }
}
