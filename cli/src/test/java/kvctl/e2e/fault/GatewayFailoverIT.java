package kvctl.e2e.fault;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import kvctl.client.KvClient;
import kvctl.e2e.KvctlRunner;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Increments counters through HTTP and RESP clients while nodes are restarted or killed and shards migrate, then
 * compares the acknowledged increments with the stored values.
 */
@Timeout(value = 20, unit = TimeUnit.MINUTES)
@Tag("soak")
final class GatewayFailoverIT {
    private static final int NODE_COUNT = 3;

    @TempDir
    Path temp;

    private KvctlRunner kvctl;
    private List<CounterWorkload> workloads;

    @BeforeEach
    void startCluster() throws Exception {
        kvctl = new KvctlRunner(temp.resolve("home"));
        Path file = Files.writeString(temp.resolve("guests.yaml"), """
                cluster: guests
                base_port: %d
                nodes: { n1: , n2: , n3: }
                groups: { g1: [n1, n2, n3], g2: [n1, n2, n3] }
                """.formatted(kvctl.basePort()));
        kvctl.startCluster("-f", file.toString());
        int port = kvctl.basePort();
        workloads = List.of(
                new CounterWorkload("jedis", CounterWorkload::connectJedis, port, NODE_COUNT),
                new CounterWorkload("lettuce", CounterWorkload::connectLettuce, port, NODE_COUNT),
                new CounterWorkload("http", CounterWorkload::connectHttp, port, NODE_COUNT));
    }

    @AfterEach
    void tearDown() throws Exception {
        kvctl.cleanUp();
    }

    @Test
    void acknowledgedIncrementsSurviveRestartsAndMigration() throws Exception {
        runUnderLoad(() -> {
            kvctl.run("cluster", "restart").assertSuccess();
        });
        workloads.forEach(workload -> assertThat(sumStoredCounters(workload))
                .as("%s, with a response to every request and %s unknown outcomes", workload.name, workload.unknown)
                .isBetween(workload.acknowledged.get(), workload.acknowledged.get() + workload.unknown.get()));
        runUnderLoad(() -> {
            kvctl.run("kill", "leader:g1").assertSuccess();
            awaitMoreIncrements();
            kvctl.run("start", "all").assertSuccess();
            kvctl.run("move", "0", "g2").assertSuccess();
            kvctl.run("wait", "migrated").assertSuccess();
            awaitMoreIncrements();
            kvctl.run("kill", "leader:g2").assertSuccess();
            awaitMoreIncrements();
        });
        workloads.forEach(workload -> assertThat(sumStoredCounters(workload))
                .as(
                        "%s, with %s unknown outcomes and %s unanswered requests",
                        workload.name, workload.unknown, workload.unanswered)
                .isBetween(
                        workload.acknowledged.get(),
                        workload.acknowledged.get() + workload.unknown.get() + workload.unanswered.get()));
    }

    private interface ThrowingAction {
        void run() throws Exception;
    }

    /** Runs {@code step} while all workloads are incrementing their counters. */
    private void runUnderLoad(ThrowingAction step) throws Exception {
        workloads.forEach(CounterWorkload::start);
        try {
            awaitMoreIncrements();
            step.run();
            awaitMoreIncrements();
        } finally {
            workloads.forEach(CounterWorkload::stop);
        }
    }

    private void awaitMoreIncrements() {
        for (CounterWorkload workload : workloads) {
            int before = workload.acknowledged.get();
            await().atMost(Duration.ofMinutes(2)).until(() -> workload.acknowledged.get() > before + 20);
        }
    }

    private int sumStoredCounters(CounterWorkload workload) {
        int port = kvctl.basePort();
        try (KvClient client = KvctlRunner.newClient(port, port + 1, port + 2)) {
            // The client is given the ports of all nodes, because any of them may have been killed.
            return IntStream.range(0, CounterWorkload.KEY_COUNT)
                    .mapToObj(i -> client.get(workload.counterKey(i)))
                    .mapToInt(value ->
                            value == null ? 0 : value.startsWith(".") ? value.length() : Integer.parseInt(value))
                    .sum();
        }
    }
}
