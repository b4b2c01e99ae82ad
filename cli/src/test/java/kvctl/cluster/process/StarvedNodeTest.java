package kvctl.cluster.process;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import kvctl.cluster.StarvedProcess;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.local.StarvationDetector;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a process that waits for a CPU is distinguished from one that is paused or gone. */
@EnabledIf("kvctl.cluster.StarvedProcess#isDetectable")
@Tag("ci")
final class StarvedNodeTest {
    @TempDir
    Path home;

    private ClusterDir dir;
    private StarvedProcess process;

    @BeforeEach
    void startProcess() throws IOException {
        dir = ClusterDir.of(home, "demo");
        process = new StarvedProcess();
        NodeLauncher.recordProcessStart(dir, "n1", process.pid());
    }

    @AfterEach
    void killProcess() {
        process.close();
    }

    @Test
    void starvedNodeGetsLongerToStop() throws IOException {
        assertThat(new NodeProcessManager(dir).stop(List.of("n1"), 1_000)).isEmpty();
    }

    @Test
    void nodeIsStarvedOnlyWhileItIsRunning() throws IOException {
        StarvationDetector detector = new StarvationDetector(dir);
        ProcessRef node = NodeLauncher.toProcessRef(process.pid());

        await().pollInSameThread().until(() -> detector.isStarved(List.of("n1"), 1));
        assertThat(detector.isStarved(List.of("n1", "n2", "n3"), 2)).isFalse();
        node.pause();
        await().pollInSameThread().until(() -> !detector.isStarved(List.of("n1"), 1));
        node.resume();
        await().pollInSameThread().until(() -> detector.isStarved(List.of("n1"), 1));
        node.kill();
        await().pollInSameThread().until(() -> !detector.isStarved(List.of("n1"), 1));
    }
}
