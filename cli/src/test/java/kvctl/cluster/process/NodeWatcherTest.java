package kvctl.cluster.process;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.NodeRun;
import kvctl.cluster.local.NodeRun.State;
import kvctl.cluster.local.ProcessRef;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that state changes of node processes are reported to the listener. */
final class NodeWatcherTest {
    @TempDir
    Path home;

    @Test
    void reportsNodeThatDiedBeforeFirstPoll() throws Exception {
        ClusterDir dir = ClusterDir.of(home, "demo");
        Process process = new ProcessBuilder("sleep", "100").start();
        dir.write("n1", new NodeRun(ProcessRef.self(), State.RUNNING, 0));
        dir.write("n2", new NodeRun(ProcessRef.of(process.pid()).orElseThrow(), State.RUNNING, 0));
        process.destroyForcibly().waitFor();
        List<String> events = new CopyOnWriteArrayList<>();
        NodeWatcher watcher = new NodeWatcher(
                dir,
                List.of("n1", "n2"),
                (node, from, to, pid) -> events.add(node + " " + from + " " + to + " " + pid));
        try {
            await().until(() -> !events.isEmpty());
        } finally {
            watcher.close();
        }
        assertThat(events).containsExactly("n2 RUNNING DIED " + process.pid());
    }
}
