package kvctl.node;

import static java.nio.charset.StandardCharsets.UTF_8;
import static kvctl.node.TestCluster.utf8Bytes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import kvctl.client.KvClient;
import kvctl.client.Result;
import kvctl.client.Watch;
import kvctl.protocol.KeyEvent;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests pipelined {@code SET}s that share a log entry. The keys {2} and {3} are in two shards of g1, and {0} is in g2.
 * Each shard has one key, so its version counts the writes that have taken effect.
 */
@Tag("ci")
final class RedisPipelinedSetsTest {
    private static final String OK = "+OK";
    private static final String BATCH = "set {2} a, set {3} b, set {2} c, set {3} d";

    @TempDir
    Path directory;

    private TestCluster cluster;
    private KvClient client;
    private RawClient redis;
    private int leader;

    /** Starts a cluster, connects to a node that does not lead g1, and writes version 1 of each key. */
    private void start(int nodes, String groups, String answerWithin) throws IOException {
        String settings = "{ heartbeat: 50ms, election: 500ms, faults: true }\nanswer_within: " + answerWithin;
        cluster = new TestCluster(directory, nodes, groups, settings).startAll();
        client = cluster.createClient(60_000);
        List.of("{0}", "{2}", "{3}").forEach(key -> client.put(key, "first"));
        leader = cluster.awaitLeader(1);
        redis = new RawClient(cluster.node(leader % nodes + 1));
    }

    @AfterEach
    void stop() throws IOException {
        redis.close();
        client.close();
        cluster.close();
    }

    @Test
    void repeatedKeysOfOneGroupShareEntriesAndAreAllWatched() throws Exception {
        start(2, "{ g1: [n1], g2: [n2] }", "60s");
        List<String> values = IntStream.range(0, 600).mapToObj(i -> "v" + i).toList();
        long firstIndex = client.getWithVersion("{2}").index();
        try (Watch watch = client.watch(KeyEvent.Scope.KEY, utf8Bytes("{2}"), null)) {
            client.await(watch.begun());
            send(String.join(
                    ", ",
                    values.stream()
                            .map(each -> "set {2} " + each + ", set {3} x")
                            .toList()));
            assertThat(readReplies(2 * values.size())).containsOnly(OK);

            List<String> seen = new ArrayList<>();
            while (seen.size() < values.size()) {
                watch.next().forEach(event -> seen.add(new String(event.value(), UTF_8)));
            }
            assertThat(seen).isEqualTo(values);
        }
        assertThat(client.getWithVersion("{2}").index() - firstIndex).isLessThan(100);

        send("set {2} a, set {3} b, set {3} c ex 0, set {0} d, set {3} e, nonsense, set {2} f, set {3} g, incr {3}");
        assertThat(readReplies(9).stream().map(reply -> reply.split(" ")[0]))
                .containsExactly(OK, OK, "-ERR", OK, OK, "-ERR", OK, OK, "-ERR");
        assertKey("{3}", "g", 1 + values.size() + 3);
    }

    @Test
    void E13_batchWhoseResponseIsLostInAFailoverTakesEffectOnce() throws Exception {
        start(3, "{ g1: [n1, n2, n3], g2: [n1, n2, n3] }", "60s");
        try (TestFaultInjector injector = new TestFaultInjector(cluster)) {
            injector.injectOnNode(leader, 0, "f1", "drop n" + leader + " replies");
            send(BATCH + ", set {3} e");
            await().atMost(Duration.ofSeconds(60))
                    .until(() -> injector.faultHitCount(leader, "f1") > 0 || leader != cluster.awaitLeader(1));
        }
        cluster.stop(leader);

        assertThat(readReplies(5)).containsOnly(OK);
        assertKey("{2}", "c", 3);
        assertKey("{3}", "e", 4);
    }

    @Test
    void E13_batchInDoubtIsResolvedBeforeTheNextCommand() throws Exception {
        start(2, "{ g1: [n1], g2: [n2] }", "2s");
        await().atMost(Duration.ofSeconds(60)).until(() -> run("exists {2}").equals(":1"));
        try (TestFaultInjector injector = new TestFaultInjector(cluster)) {
            injector.injectOnNode(leader, 0, "f1", "drop n" + leader + " replies");
            send(BATCH);
            assertThat(readReplies(4)).doesNotContain(OK);
        }
        cluster.stop(leader);
        assertThat(run("set {0} late")).startsWith("-CLUSTERDOWN the outcome of an earlier write");
        cluster.start(leader);
        await().atMost(Duration.ofSeconds(60)).until(() -> run("exists {2}").equals(":1"));

        assertKey("{0}", "first", 1);
        assertKey("{2}", "c", 3);
        assertKey("{3}", "d", 3);
    }

    private void assertKey(String key, String value, long version) {
        Result found = client.getWithVersion(key);
        assertThat(found.valueAsString()).isEqualTo(value);
        assertThat(found.version()).isEqualTo(version);
    }

    private String run(String command) throws IOException {
        send(command);
        return redis.readLine();
    }

    private void send(String commands) throws IOException {
        redis.sendBytes(utf8Bytes(commands.replace(", ", "\r\n") + "\r\n"));
    }

    private List<String> readReplies(int count) throws IOException {
        List<String> replies = new ArrayList<>();
        while (replies.size() < count) {
            replies.add(redis.readLine());
        }
        return replies;
    }
}
