package kvctl.e2e.cluster;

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
import kvctl.e2e.SequenceAppender;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Performs a rolling restart of all nodes while clients write continuously. */
@Timeout(value = 20, unit = TimeUnit.MINUTES)
@Tag("soak")
final class RollingRestartIT {
    private static final int WRITER_COUNT = 8;
    private static final long PAUSE_MS = 20;

    /**
     * The client timeout is far longer than a leadership transfer takes on a busy machine, but shorter than the
     * election timeout.
     */
    private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(15);

    @TempDir
    Path temp;

    private KvctlRunner kvctl;

    /**
     * Starts a cluster whose election timeout exceeds the client timeout, so that any unplanned election causes a
     * client error.
     */
    @BeforeEach
    void startCluster() throws Exception {
        kvctl = new KvctlRunner(temp.resolve("home"));
        Path file = Files.writeString(temp.resolve("patient.yaml"), """
                cluster: patient
                base_port: %d
                nodes: { n1: , n2: , n3: }
                groups: { g1: [n1, n2, n3], g2: [n1, n2, n3] }
                node: { election: 20s }
                """.formatted(kvctl.basePort()));
        kvctl.startCluster("-f", file.toString());
    }

    @AfterEach
    void tearDown() throws Exception {
        kvctl.cleanUp();
    }

    @Test
    void rollingRestartCausesNoWriteErrorOrElectionTimeout() throws Exception {
        List<String> before = nodePids();
        try (KvClient client = KvClient.builder()
                .endpoints(List.of("127.0.0.1:" + kvctl.basePort()))
                .requestTimeout(REQUEST_TIMEOUT)
                .build()) {
            List<SequenceAppender> writers = IntStream.range(0, WRITER_COUNT)
                    .mapToObj(i -> SequenceAppender.start(client, "log" + i, PAUSE_MS))
                    .toList();
            kvctl.run("cluster", "restart", "--rolling").assertSuccess();
            writers.forEach(SequenceAppender::stopAndVerify);
        }
        assertThat(nodePids()).hasSize(3).doesNotContainAnyElementsOf(before);
        await().atMost(Duration.ofMinutes(1))
                .untilAsserted(() -> assertThat(kvctl.run("status", "-o", "json")
                                .assertSuccess()
                                .out()
                                .split("\"version\":\"0."))
                        .hasSize(4));
    }

    private List<String> nodePids() throws Exception {
        return kvctl.run("cluster", "status", "--no-header")
                .assertSuccess()
                .out()
                .lines()
                .map(line -> line.split("\t")[3])
                .toList();
    }
}
