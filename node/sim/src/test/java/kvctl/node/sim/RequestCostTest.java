package kvctl.node.sim;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import kvctl.client.KvClient;
import kvctl.client.Result;
import kvctl.node.topology.Topology;
import kvctl.sim.Simulation;
import org.junit.jupiter.api.Test;

/**
 * Guards the cost of a get and a put by counting the bytes that the client, three nodes and the simulator allocate for
 * them. Unlike a time, that count does not depend on the machine's load. A deliberate change updates the limits.
 */
class RequestCostTest {
    // Each limit is so close to the actual cost that one more copy of the value exceeds it.
    private static final long MAX_PUT_BYTES = 36_600;
    private static final long MAX_GET_BYTES = 7_900;

    private static final int VALUE_BYTES = 1000;
    private static final int BURST_SIZE = 16;
    private static final int BURSTS = 50;
    private static final long TIMEOUT_MS = 10_000;

    private final ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    private final byte[] value = new byte[VALUE_BYTES];
    private final SimKvCluster cluster = startCluster();
    private final KvClient client = cluster.newClient().kv();

    private static SimKvCluster startCluster() {
        List<Topology.Group> groups = List.of(new Topology.Group(1, "g1", List.of(1, 2, 3)));
        Topology topology = ClusterRunParameters.topology(4, 3, Topology.Settings.DEFAULT, groups, true);
        return new SimKvCluster(new Simulation(1), topology, false).startAllNodes();
    }

    @Test
    void putAllocatesNoMoreThanExpected() {
        assertThat(allocatedBytesPerRequest(key -> client.putAsync(key, value)))
                .as("bytes allocated per put")
                .isLessThan(MAX_PUT_BYTES);
    }

    @Test
    void getAllocatesNoMoreThanExpected() {
        runBursts(key -> client.putAsync(key, value));

        assertThat(allocatedBytesPerRequest(client::getAsync))
                .as("bytes allocated per get")
                .isLessThan(MAX_GET_BYTES);
    }

    private long allocatedBytesPerRequest(Function<byte[], CompletableFuture<Result>> request) {
        runBursts(request); // Loads the classes, and lets the buffers grow.
        long bytesBefore = threads.getCurrentThreadAllocatedBytes();
        runBursts(request);
        return (threads.getCurrentThreadAllocatedBytes() - bytesBefore) / (BURSTS * BURST_SIZE);
    }

    private void runBursts(Function<byte[], CompletableFuture<Result>> request) {
        for (int burst = 0; burst < BURSTS; burst++) {
            CompletableFuture<?>[] results = new CompletableFuture<?>[BURST_SIZE];
            for (int i = 0; i < BURST_SIZE; i++) {
                results[i] = request.apply(("key" + i).getBytes(UTF_8));
            }
            cluster.await(CompletableFuture.allOf(results), TIMEOUT_MS);
        }
    }
}
