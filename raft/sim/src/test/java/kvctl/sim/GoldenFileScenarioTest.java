package kvctl.sim;

import java.io.IOException;
import java.util.stream.Stream;
import kvctl.GoldenFiles;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;

/** Runs the Raft transcripts in src/test/resources/scenarios, whose commands {@link ScenarioScript} describes. */
class GoldenFileScenarioTest {
    @TestFactory
    Stream<DynamicTest> scenarioTracesMatchGoldenFiles() throws IOException {
        return GoldenFiles.createTests("raft/sim", ScenarioScript::new);
    }
}
