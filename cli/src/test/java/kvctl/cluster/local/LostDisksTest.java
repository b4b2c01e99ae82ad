package kvctl.cluster.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import kvctl.node.topology.Topology;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests which starts are refused because the nodes would form a new, empty cluster. */
final class LostDisksTest {
    private final Topology topology = Topology.defaults("lab", 2, 1, 7101).adding(3, "n3", "127.0.0.1", 7103);
    private ClusterDir dir;

    @BeforeEach
    void locateCluster(@TempDir Path home) {
        dir = ClusterDir.of(home, "lab");
    }

    private ThrowingCallable start(String... nodes) {
        return () -> LostDisks.requireSurvivor(
                dir, topology, List.of(nodes).stream().map(topology::node).toList());
    }

    private void writeData(String node) throws IOException {
        Files.createFile(Files.createDirectories(dir.dataDir(node)).resolve("promises"));
    }

    @Test
    void onlyAnInitialNodeKeepsTheOthersFromStartingEmpty() throws IOException {
        writeData("n3");
        assertThatThrownBy(start("n1")).hasMessageStartingWith("n1, n2 have lost their data directories");
        assertThatCode(start("n3")).doesNotThrowAnyException();

        writeData("n2");
        assertThatCode(start("n1")).doesNotThrowAnyException();
    }

    @Test
    void failedFirstStartCanBeRepeated() throws IOException {
        LostDisks.recordStart(dir, "n1");
        Files.createDirectories(dir.logDir("n1"));
        assertThatCode(start("n1", "n2")).doesNotThrowAnyException();
        assertThat(LostDisks.hasLostData(dir, "n1")).isFalse();

        // The failed start of one node does not hide that the other one had data.
        Files.createDirectories(dir.logDir("n2"));
        assertThatThrownBy(start("n1", "n2")).hasMessageContaining("would start empty");
    }

    @Test
    void noSubsetOfTheOtherFilesOfANodeAllowsAnEmptyStart(@TempDir Path homes) throws IOException {
        List<String> files =
                List.of("log/node.log", "origin", "origin.copy", "origin.disk", "data/lock", "../../run/n1.properties");
        for (int subset = 0; subset < 1 << files.size(); subset++) {
            dir = ClusterDir.of(homes.resolve("home" + subset), "lab");
            Files.createDirectories(dir.nodeDir("n1"));
            for (int i = 0; i < files.size(); i++) {
                if ((subset >> i & 1) == 1) {
                    Path file = dir.nodeDir("n1").resolve(files.get(i)).normalize();
                    Files.createDirectories(file.getParent());
                    Files.createFile(file);
                }
            }
            assertThatThrownBy(start("n1", "n2"), "subset %d", subset).hasMessageContaining("would start empty");
        }
    }

    @Test
    void runningNodeSurvivesTheDeletionOfItsFilesUntilItIsRestarted() throws IOException {
        dir.write("n2", new NodeRun(ProcessRef.self(), NodeRun.State.RUNNING, 0));
        assertThatCode(start("n1")).doesNotThrowAnyException();
        assertThatThrownBy(start("n1", "n2")).hasMessageContaining("would start empty");
    }
}
