package kvctl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.util.List;
import kvctl.client.KvClient;
import kvctl.cluster.Cluster;
import kvctl.cluster.LocalCluster;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.local.ProcessRef.Life;
import kvctl.cluster.process.DiscoveredNodeProcess;
import kvctl.text.UserException;

/**
 * A test program that takes a node of a {@link LocalCluster} through all lifecycle states, then leaves the node paused
 * and waits to be killed.
 */
final class NodeLifecycleTestProgram {
    private NodeLifecycleTestProgram() {}

    public static void main(String[] args) throws IOException {
        try (LocalCluster cluster = Cluster.start(1);
                KvClient client = cluster.client()) {
            client.put("city", "Delhi");
            ProcessRef first = requireSingleNodeProcess();
            cluster.restart("n1", "n1");
            assertThat(first.life()).isEqualTo(Life.GONE);

            cluster.resume("n1");
            cluster.pause("n1");
            cluster.pause("n1");
            assertThat(requireSingleNodeProcess().life()).isEqualTo(Life.PAUSED);
            cluster.resume("n1");
            assertThat(client.get("city")).isEqualTo("Delhi");

            cluster.pause("n1");
            Thread.currentThread().interrupt();
            cluster.kill("n1");
            assertThat(Thread.interrupted()).isTrue();
            cluster.kill("n1");
            assertThat(findNodeProcesses()).isEmpty();
            assertThatThrownBy(() -> cluster.pause("n1")).isInstanceOf(UserException.class);
            assertThatThrownBy(() -> cluster.resume("n1")).isInstanceOf(UserException.class);

            cluster.restart("n1");
            cluster.pause("n1");
            cluster.restart("n1");
            assertThat(client.get("city")).isEqualTo("Delhi");

            cluster.pause("n1");
            System.out.println("paused");
            System.in.readAllBytes();
        }
    }

    private static ProcessRef requireSingleNodeProcess() {
        List<ProcessRef> nodes = findNodeProcesses();
        assertThat(nodes).hasSize(1);
        return nodes.get(0);
    }

    private static List<ProcessRef> findNodeProcesses() {
        return ProcessHandle.current()
                .children()
                .filter(child -> ProcessRef.commandLine(child.pid())
                        .flatMap(DiscoveredNodeProcess::parseDataDirArgument)
                        .isPresent())
                .flatMap(child -> ProcessRef.of(child.pid()).stream())
                .toList();
    }
}
