package kvctl.e2e.shell;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.KvctlRunner.CommandResult;
import kvctl.e2e.SharedCluster;
import kvctl.e2e.shell.EveryFileArgumentTest.Output;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Checks that every argument that names an output file keeps a file that the command has not written. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
final class ExistingFileIT {
    private static final String TOPOLOGY = "cluster: shop\nnodes: 3\n";

    private KvctlRunner kvctl;

    @BeforeAll
    void acquireCluster() throws Exception {
        kvctl = SharedCluster.acquire();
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
    void otherFileIsKept(Output output, @TempDir Path dir) throws Exception {
        Path file = Files.writeString(dir.resolve("topology.yaml"), TOPOLOGY);
        String script = "cd \"$(dirname \"$0\")\"; FILE=topology.yaml; \"$KVCTL\" " + output.line() + "\n";

        CommandResult result = kvctl.runScript(Files.writeString(dir.resolve("script"), script));

        // A scheduled backup must not fail, so it renames the file. All other commands refuse.
        boolean renames = output.argument().equals("backup FILE");
        assertThat(renames ? dir.resolve("topology-1.yaml") : file).hasContent(TOPOLOGY);
        assertThat(result.code() == 0).as(result.err()).isEqualTo(renames);
        assertThat(result.err()).contains("topology.yaml");
    }
}
