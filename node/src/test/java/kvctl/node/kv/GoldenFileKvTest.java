package kvctl.node.kv;

import java.io.IOException;
import java.util.stream.Stream;
import kvctl.GoldenFiles;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;

/** Runs the state machine's transcripts in src/test/resources/scenarios, whose commands {@link KvScript} describes. */
class GoldenFileKvTest {
    @TestFactory
    Stream<DynamicTest> responsesMatchGoldenFiles() throws IOException {
        return GoldenFiles.createTests("node", KvScript::new);
    }
}
