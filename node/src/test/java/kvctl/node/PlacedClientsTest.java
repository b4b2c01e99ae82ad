package kvctl.node;

import static kvctl.node.TestCluster.bytes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.net.SocketException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import kvctl.client.KvClient;
import kvctl.protocol.HelloReply;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests a client that connects to n1 but is treated as co-located with n2, so that network faults between those two
 * nodes also apply to the client. The group's only member is n1, which is therefore always the leader.
 */
@Timeout(600)
class PlacedClientsTest {
    @TempDir
    Path directory;

    private TestCluster cluster;
    private Breaker breaker;
    private KvClient client;

    @BeforeEach
    void start() throws IOException {
        cluster = new TestCluster(directory, 2, "{ g1: [n1] }", "{ faults: true }").startAll();
        breaker = new Breaker(cluster);
        client = cluster.client(20_000);
        client.put("a", "0");
    }

    @AfterEach
    void stop() throws IOException {
        client.close();
        breaker.close();
        cluster.close();
        assertThat(cluster.fatal).isEmpty();
    }

    private void awaitValue(String value) {
        await().atMost(Duration.ofSeconds(30)).until(() -> client.get("a").equals(value));
    }

    private static Request.Put put(long seq, String value) {
        return new Request.Put(new Request.Tag(1, 1, seq, 0), bytes("a"), bytes(value));
    }

    private RawClient placed() throws IOException {
        return RawClient.placed(cluster.node(1), 2);
    }

    @Test
    void A10_requestsBehindACutAreNeitherAnsweredNorDone() throws Exception {
        try (RawClient placed = placed();
                RawClient sound = RawClient.to(cluster.node(1))) {
            assertThat(placed.receive()).isInstanceOf(HelloReply.Accepted.class);
            assertThat(placed.call(put(1, "1"))).isInstanceOf(Response.Written.class);
            breaker.inject("f1", "cut n2>n1");
            placed.ask(put(2, "2"), 30_000);
            assertThat(sound.call(new Request.Get(
                            bytes("a")))) // The node reads this request after the write from the co-located client.
                    .isInstanceOfSatisfying(
                            Response.Value.class,
                            value -> assertThat(value.value()).isEqualTo(bytes("1")));
            assertThat(breaker.hits(1, "f1")).isPositive();
            breaker.heal("f1");
            assertThat(placed.readToEnd())
                    .as("closed when healed: what was lost breaks the stream")
                    .isEmpty();
        } catch (SocketException reset) {
            assertThat(reset).hasMessageContaining("reset");
        }
        assertThat(client.get("a")).isEqualTo("1");
    }

    @Test
    void A10_answersBehindACutAreLostAndTheWriteIsDone() throws Exception {
        try (RawClient placed = placed()) {
            assertThat(placed.receive()).isInstanceOf(HelloReply.Accepted.class);
            breaker.inject("f1", "cut n1>n2");
            placed.ask(put(1, "1"), 30_000);
            awaitValue("1");
            assertThat(placed.nothingComes()).isTrue();
            try (RawClient late = placed()) {
                assertThat(late.nothingComes())
                        .as("not even an answer to a hello")
                        .isTrue();
            }
            breaker.heal("f1");
        }
        try (RawClient again = placed()) {
            assertThat(again.receive()).isInstanceOf(HelloReply.Accepted.class);
        }
    }

    @Test
    void aDelayHoldsUpRequestsAndAnswersInTheirOrder() throws Exception {
        try (RawClient placed = placed()) {
            assertThat(placed.receive()).isInstanceOf(HelloReply.Accepted.class);
            breaker.injectAt(1, 0, "f1", "delay n2>n1 200ms", "clog n1>n2");
            long startNanos = System.nanoTime();
            long first = placed.ask(put(1, "1"), 30_000);
            long second = placed.ask(put(2, "2"), 30_000);
            awaitValue("2");
            assertThat(TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos))
                    .isGreaterThanOrEqualTo(200);
            assertThat(placed.nothingComes()).isTrue();
            breaker.heal("f1");
            assertThat(placed.answer(first)).isInstanceOf(Response.Written.class);
            assertThat(placed.answer(second)).isInstanceOf(Response.Written.class);
            assertThat(placed.call(put(3, "3"))).isInstanceOf(Response.Written.class);
        }
    }
}
