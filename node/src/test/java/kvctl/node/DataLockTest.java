package kvctl.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import kvctl.node.auth.RequestSamples;
import kvctl.node.http.RouteSamples;
import kvctl.node.topology.Topology;
import kvctl.protocol.Request;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that no request makes a node in another process release the lock on its data directory (HAZARDS D15). */
@Tag("ci")
final class DataLockTest {
    /** The byte that all releases lock. It is never renewed, so a renewal cannot hide its loss. */
    private static final long LOCKED_BYTE = 1 << 30;

    private Path data;
    private Topology.Node node;

    @Test
    void D15_lockSurvivesEveryRequestRouteAndRedisCommand(@TempDir Path directory) throws Exception {
        Topology topology = new TestCluster(directory, 1, "{ g1: [n1] }", "{ faults: true }").topology;
        node = topology.node(1);
        data = directory.resolve("data");
        NodeProcess process =
                NodeProcess.start(Files.writeString(directory.resolve("test.yaml"), topology.toYaml()), "n1", data);
        try {
            await().atMost(Duration.ofSeconds(60))
                    .ignoreExceptionsInstanceOf(IOException.class)
                    .until(() -> sendHttp("GET /set?key=k&value=1").endsWith("200 OK"));
            for (String route : concat(Stream.of(RouteSamples.READS, RouteSamples.WRITES))) {
                assertThat(sendHttp(route)).as(route).matches("HTTP/1.1 (2..|400|404) .*");
                assertThat(isLocked()).as("locked after %s", route).isTrue();
            }
            for (String command : concat(Stream.of(ReadTokenTest.ALLOWED_COMMANDS, ReadTokenTest.REFUSED_COMMANDS))) {
                assertThat(sendLine(command)).as(command).matches("[-+:$*%].*");
                assertThat(isLocked()).as("locked after %s", command).isTrue();
            }
            for (Request request : concat(Stream.of(RequestSamples.READ, RequestSamples.DATA, RequestSamples.ADMIN))) {
                try (RawClient client = RawClient.connect(node)) {
                    client.call(request);
                }
                assertThat(isLocked()).as("locked after %s", request).isTrue();
            }
        } finally {
            process.kill();
        }
        await().until(() -> !isLocked());
    }

    private static <T> List<T> concat(Stream<List<T>> lists) {
        return lists.flatMap(List::stream).toList();
    }

    private String sendHttp(String methodAndUri) throws IOException {
        return sendLine(methodAndUri + " HTTP/1.1\r\nHost: localhost\r\n");
    }

    /** Sends the text on a new connection, and returns the first line of the response. */
    private String sendLine(String text) throws IOException {
        try (RawClient client = new RawClient(node)) {
            client.sendBytes(TestCluster.utf8Bytes(text + "\r\n"));
            return client.readLine();
        }
    }

    private boolean isLocked() throws IOException {
        try (FileChannel channel = FileChannel.open(data.resolve("lock"))) {
            return channel.tryLock(LOCKED_BYTE, 1, true) == null;
        }
    }
}
