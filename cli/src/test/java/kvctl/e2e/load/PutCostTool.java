package kvctl.e2e.load;

import java.io.IOException;
import java.nio.file.Path;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Endpoints;
import kvctl.cluster.process.NodeProcessManager;
import kvctl.e2e.KvctlRunner;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Measures the CPU time per put on Linux. Unlike throughput, it stays about the same on a busy machine. */
final class PutCostTool {
    private static final int PUT_COUNT = 150_000;

    @Test
    void measureCpuTimePerPut(@TempDir Path temp) throws Exception {
        KvctlRunner kvctl = new KvctlRunner(temp);
        try {
            kvctl.startCluster();
            String[] bench = ("bench --clients 64 --mix 0/100 --keys 100000 --warmup 0 --ops " + PUT_COUNT).split(" ");
            kvctl.run(bench).assertSuccess();
            double before = cpuSeconds(kvctl.clusterDir("demo"));
            kvctl.run(bench).assertSuccess();
            double perPutUs = (cpuSeconds(kvctl.clusterDir("demo")) - before) * 1e6 / PUT_COUNT;
            System.out.printf("a put costs three nodes %.0f µs of CPU time%n", perPutUs);
        } finally {
            kvctl.cleanUp();
        }
    }

    private static double cpuSeconds(ClusterDir cluster) throws IOException {
        double sum = 0;
        for (Endpoints.Node node : cluster.endpoints().nodes()) {
            sum += NodeFootprintIT.cpuSeconds(new NodeProcessManager(cluster).pid(node.name()));
        }
        return sum;
    }
}
