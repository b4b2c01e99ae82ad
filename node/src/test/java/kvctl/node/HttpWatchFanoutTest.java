package kvctl.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import kvctl.client.KvClient;
import kvctl.protocol.MemoryUsage;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests HTTP watches of the same prefix, which share one watch and its encoded events. */
@Timeout(120)
@Tag("ci")
class HttpWatchFanoutTest {
    private static final int STREAM_COUNT = 20;
    private static final int WRITES_PER_ROUND = 50;

    @TempDir
    Path directory;

    private final List<RawClient> streams = new ArrayList<>();
    private TestCluster cluster;
    private KvClient client;

    @BeforeEach
    void startNode() throws IOException {
        cluster = new TestCluster(directory, 1, "{ g1: [n1] }", TestCluster.STABLE_LEADER_SETTINGS).startAll();
        cluster.awaitLeader(1);
        client = cluster.createClient(30_000);
    }

    @AfterEach
    void stopNode() throws IOException {
        closeStreams();
        client.close();
        cluster.close();
        assertThat(cluster.fatalErrors).isEmpty();
    }

    /** Each stream resumes from the same position during a burst of writes, so each joins the others at a different point. */
    @Test
    void T5_streamsThatResumeReceiveEveryEventOnceAndThenShareOneWatch() throws IOException, ProtocolException {
        String position = openStream("");
        long bytesOfOneWatch = usedBytes("subscriptions");
        for (int round = 0; round < STREAM_COUNT; round++) {
            CompletableFuture<?>[] writes = IntStream.range(round * WRITES_PER_ROUND, (round + 1) * WRITES_PER_ROUND)
                    .mapToObj(i -> client.putAsync("w" + i, "v".repeat(i % 100 == 0 ? 10_000 : 10)))
                    .toArray(CompletableFuture<?>[]::new);
            openStream("&after=" + position);
            CompletableFuture.allOf(writes).join();
        }
        List<String> keys = IntStream.range(0, STREAM_COUNT * WRITES_PER_ROUND)
                .mapToObj(i -> "w" + i)
                .sorted()
                .toList();
        for (RawClient stream : streams) {
            assertThat(readKeys(stream, keys.size()).stream().sorted().toList()).isEqualTo(keys);
        }

        await().atMost(Duration.ofSeconds(60)).until(() -> usedBytes("subscriptions") == bytesOfOneWatch);
        client.put("wlast", "v");
        for (RawClient stream : streams) {
            assertThat(readKeys(stream, 1)).containsExactly("wlast");
        }

        closeStreams();
        await().atMost(Duration.ofSeconds(60))
                .until(() -> usedBytes("subscriptions") + usedBytes("watches") + usedBytes("responses") == 0);
    }

    /** Opens a stream and returns the id of its first event. */
    private String openStream(String parameters) throws IOException {
        RawClient stream = new RawClient(cluster.node(1));
        streams.add(stream);
        stream.sendBytes(
                ("GET /v1/watch?prefix=w" + parameters + " HTTP/1.0\r\n\r\n").getBytes(StandardCharsets.ISO_8859_1));
        return readField(stream, "id: ");
    }

    private static List<String> readKeys(RawClient stream, int count) throws IOException {
        List<String> keys = new ArrayList<>();
        while (keys.size() < count) {
            String rest = readField(stream, "data: {\"key\":\"");
            keys.add(rest.substring(0, rest.indexOf('"')));
        }
        return keys;
    }

    private static String readField(RawClient stream, String start) throws IOException {
        String line = stream.readLine();
        while (!line.startsWith(start)) {
            line = stream.readLine();
        }
        return line.substring(start.length());
    }

    private long usedBytes(String share) throws IOException, ProtocolException {
        try (RawClient admin = RawClient.connect(cluster.node(1))) {
            return ((Response.MemoryUsageReply) admin.call(new Request.GetMemoryUsage()))
                    .shares().stream()
                            .filter(each -> each.share().equals(share))
                            .mapToLong(MemoryUsage::usedBytes)
                            .sum();
        }
    }

    private void closeStreams() throws IOException {
        for (RawClient stream : streams) {
            stream.close();
        }
    }
}
