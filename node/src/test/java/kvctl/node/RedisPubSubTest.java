package kvctl.node;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.protocol.ProtocolVersion;
import io.lettuce.core.pubsub.RedisPubSubAdapter;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import kvctl.client.KvClient;
import kvctl.protocol.Txn;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import redis.clients.jedis.Jedis;

/** Tests Redis pub/sub with publishers and subscribers on different nodes of a cluster. */
final class RedisPubSubTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    @TempDir
    static Path directory;

    private static TestCluster cluster;

    @BeforeAll
    static void start() throws IOException {
        String settings = "{ heartbeat: 50ms, election: 500ms, heap: 32m }\nanswer_within: 60s";
        cluster = new TestCluster(directory, 3, "{ g1: [n1, n2, n3] }", settings).startAll();
        cluster.awaitLeader(1);
    }

    @AfterAll
    static void stop() {
        cluster.close();
    }

    private static Jedis connectJedis(int nodeId) {
        return new Jedis(cluster.node(nodeId).host(), cluster.node(nodeId).port(), (int) TIMEOUT.toMillis());
    }

    /**
     * Sends commands and asserts that the given lines are received next. In {@code lines}, a space stands for a line
     * break.
     */
    private static void sendAndExpect(RawClient client, String commands, String lines) throws IOException {
        client.sendBytes(commands.getBytes(ISO_8859_1));
        List<String> received = new ArrayList<>();
        for (String line : lines.split(" ", -1)) {
            received.add(client.readLine());
            assertThat(received).last().as("the last of %s", received).isEqualTo(line);
        }
    }

    @Test
    void keyspaceSubscriptionsAreRefused() throws IOException {
        try (RawClient client = new RawClient(cluster.node(1))) {
            for (String command :
                    List.of("subscribe a __keyevent@0__:set", "psubscribe __keyspace@0__:*", "psubscribe __key*")) {
                client.sendBytes((command + "\r\n").getBytes(UTF_8));
                assertThat(client.readLine()).startsWith("-ERR kvctl sends no keyspace notifications");
            }
            sendAndExpect(client, "subscribe __keys\r\n", "*3 $9 subscribe $6 __keys :1");
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"RESP2", "RESP3"})
    void lettuceReceivesMessagesPublishedOnAnotherNode(ProtocolVersion version) {
        RedisClient client = RedisClient.create(
                RedisURI.create(cluster.node(1).host(), cluster.node(1).port()));
        client.setOptions(ClientOptions.builder().protocolVersion(version).build());
        List<String> received = new CopyOnWriteArrayList<>();
        String news = version + ".news";
        try (client;
                StatefulRedisPubSubConnection<String, String> subscriber = client.connectPubSub();
                Jedis sameNode = connectJedis(1);
                Jedis otherNode = connectJedis(2)) {
            subscriber.addListener(new RedisPubSubAdapter<>() {
                @Override
                public void message(String channel, String message) {
                    received.add(message);
                }

                @Override
                public void message(String pattern, String channel, String message) {
                    received.add(pattern + " " + message);
                }
            });
            subscriber.sync().subscribe(news);
            subscriber.sync().psubscribe(version + ".n*");
            assertThat(otherNode.publish(version + ".other", "none")).isZero();
            assertThat(otherNode.publish(news, "one"))
                    .as("subscribers at that node")
                    .isZero();
            assertThat(sameNode.publish(news, "two")).isEqualTo(2);
            await().atMost(TIMEOUT).until(() -> received.size() == 4);
            assertThat(received).containsExactly("one", version + ".n* one", "two", version + ".n* two");
            assertThat(sameNode.exists(news)).isFalse();
        }
    }

    @Test
    void resp2SubscriberHasRestrictedCommandsUntilItUnsubscribes() throws IOException {
        try (RawClient client = new RawClient(cluster.node(1))) {
            sendAndExpect(
                    client,
                    "subscribe a b\r\nping\r\n",
                    "*3 $9 subscribe $1 a :1 *3 $9 subscribe $1 b :2 *2 $4 pong $0 ");
            client.sendBytes("get a\r\n".getBytes(ISO_8859_1));
            assertThat(client.readLine()).startsWith("-ERR Can't execute 'get'");
            sendAndExpect(client, "punsubscribe\r\n", "*3 $12 punsubscribe $-1 :2");
            sendAndExpect(
                    client, "unsubscribe\r\nping\r\n", "*3 $11 unsubscribe $1 a :1 *3 $11 unsubscribe $1 b :0 +PONG");
            sendAndExpect(client, "subscribe c\r\nreset\r\npublish c x\r\n", "*3 $9 subscribe $1 c :1 +RESET :0");
        }
    }

    @Test
    void resp3SubscriberCanRunOtherCommands() throws IOException {
        try (RawClient client = new RawClient(cluster.node(1));
                Jedis other = connectJedis(3)) {
            client.sendBytes("hello 3\r\n".getBytes(ISO_8859_1));
            await().atMost(TIMEOUT)
                    .pollInterval(Duration.ofMillis(1))
                    .until(() -> client.readLine().equals("*0"));
            sendAndExpect(client, "subscribe three\r\nget three\r\nping\r\n", ">3 $9 subscribe $5 three :1 _ +PONG");
            other.publish("three", "x");
            sendAndExpect(client, "", ">3 $7 message $5 three $1 x");
        }
    }

    @Test
    void messagesArriveOnceAndInOrderAcrossLeaderChange() throws IOException {
        int leader = cluster.awaitLeader(1);
        try (RawClient subscriber = new RawClient(cluster.node(leader % 3 + 1));
                Jedis publisher = connectJedis((leader + 1) % 3 + 1)) {
            sendAndExpect(subscriber, "subscribe order\r\n", "*3 $9 subscribe $5 order :1");
            for (int i = 0; i < 10; i++) {
                publisher.publish("order", Integer.toString(i));
                if (i == 4) {
                    cluster.stop(leader, 0);
                }
            }
            for (int i = 0; i < 10; i++) {
                sendAndExpect(subscriber, "", "*3 $7 message $5 order $1 " + i);
            }
            sendAndExpect(subscriber, "ping x\r\n", "*2 $4 pong $1 x");
        } finally {
            cluster.start(leader);
            cluster.awaitLeader(1);
        }
    }

    @Test
    void A2_stalledSubscriberIsDisconnectedWithoutAffectingOthers() throws IOException {
        String message = "x".repeat(1 << 20);
        try (RawClient stalled = new RawClient(cluster.node(1));
                RawClient reader = new RawClient(cluster.node(1));
                Jedis publisher = connectJedis(1)) {
            sendAndExpect(stalled, "subscribe big\r\n", "*3 $9 subscribe $3 big :1");
            sendAndExpect(reader, "subscribe big\r\n", "*3 $9 subscribe $3 big :1");
            long receivers = 2;
            for (int i = 0; i < 60 && receivers == 2; i++) {
                receivers = publisher.publish("big", message);
                sendAndExpect(reader, "", "*3 $7 message $3 big $1048576");
                reader.skipBytes(message.length() + 2);
                assertThat(cluster.queuedResponseBytes(1)).isLessThan(20 << 20);
            }
            assertThat(receivers).isOne();
        }
    }

    @Test
    void subscriberThatWouldMissMessagesIsDisconnected() throws IOException {
        try (RawClient subscriber = new RawClient(cluster.node(3));
                KvClient client = cluster.createClient(TIMEOUT.toMillis())) {
            List<byte[]> keys =
                    Stream.of("{gap}1", "{gap}2").map(TestCluster::utf8Bytes).toList();
            keys.forEach(key -> client.txn(Txn.of(Txn.Write.put(key, new byte[2_700_000]))));
            sendAndExpect(subscriber, "subscribe gap\r\n", "*3 $9 subscribe $3 gap :1");
            // The event for an append contains the complete value, so these two events exceed the node's event
            // buffer, which then loses the message too.
            client.txn(Txn.of(
                    Txn.Write.publish(TestCluster.utf8Bytes("gap"), keys.get(0)),
                    Txn.Write.append(keys.get(0), keys.get(0)),
                    Txn.Write.append(keys.get(1), keys.get(1))));
            assertThat(subscriber.readToEnd()).isEmpty();
        }
        try (RawClient again = new RawClient(cluster.node(3));
                Jedis publisher = connectJedis(1)) {
            sendAndExpect(again, "subscribe gap\r\n", "*3 $9 subscribe $3 gap :1");
            publisher.publish("gap", "x");
            sendAndExpect(again, "", "*3 $7 message $3 gap $1 x");
        }
    }

    @Test
    void scriptsAreRejectedWithErrorThatClientsPropagate() throws IOException {
        try (RawClient client = new RawClient(cluster.node(1))) {
            assertThat(client.sendAndReadToEnd("eval return 0\r\nEVALSHA 0 0\r\nscript load return\r\n")
                            .lines())
                    .hasSize(3)
                    .allMatch(line ->
                            line.startsWith("-NOAUTH kvctl does not support scripts") && line.contains("DELEX"));
        }
    }

    @Test
    void A1_subscribeCommandOverLimitIsRejectedEntirely() throws IOException {
        String patterns = IntStream.range(0, 300).mapToObj(i -> "p" + i).collect(Collectors.joining(" "));
        try (RawClient client = new RawClient(cluster.node(2))) {
            String commands = "psubscribe " + patterns + "\r\nsubscribe fits " + "x".repeat(1025) + "\r\nping\r\n";
            assertThat(client.sendAndReadToEnd(commands).lines())
                    .containsExactly(
                            "-ERR a node allows at most 256 different patterns: use fewer, or another node",
                            "-ERR a channel has at most 1024 bytes",
                            "+PONG");
        }
    }
}
