package kvctl.node;

import static kvctl.node.TestCluster.utf8Bytes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import kvctl.client.Credentials;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.node.auth.RequestSamples;
import kvctl.node.http.RouteSamples;
import kvctl.node.resp.command.RedisCommand;
import kvctl.node.topology.NodeFiles;
import kvctl.node.topology.Topology;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Sends every request, HTTP route and Redis command with the read token, and checks that none of them adds an entry to
 * a Raft log. Only n1 has a replica of the data group, so n2 would redirect a write that it did not refuse first.
 */
@Timeout(120)
@Tag("ci")
class ReadTokenTest {
    private static final Credentials READER = new Credentials("reader", null);

    static final List<String> ALLOWED_COMMANDS = splitCommands("""
            GET k, MGET k {k}2, STRLEN k, GETRANGE k 0 1, SUBSTR k 0 1, GETBIT k 0, EXISTS k {k}2, TOUCH k, TYPE k,
            TTL k, PTTL k, EXPIRETIME k, PEXPIRETIME k, KEYS *, SCAN 0, RANDOMKEY, DBSIZE,
            SUBSCRIBE c, PSUBSCRIBE c*, UNSUBSCRIBE, PUNSUBSCRIBE, PING, ECHO e, HELLO 3, AUTH reader, SELECT 0,
            CLIENT ID, RESET, QUIT, UNWATCH, READONLY, READWRITE, ASKING, CLUSTER SLOTS, TIME, INFO, COMMAND COUNT,
            CONFIG GET save""");

    static final List<String> REFUSED_COMMANDS = splitCommands("""
            SET k 2, SETEX k 9 2, PSETEX k 9 2, GETEX k EX 9, APPEND k 2, SETRANGE k 0 2, SETBIT k 0 1, SETNX new 2,
            GETSET k 2, GETDEL k, INCR k, DECR k, INCRBY k 2, DECRBY k 2, INCRBYFLOAT k 2, MSET k 2, MSETNX new 2,
            DELEX k, DELIFEQ k 1, DEL k, UNLINK k, RENAME k {k}3, RENAMENX k {k}3, COPY k {k}3, EXPIRE k 9,
            PEXPIRE k 9, EXPIREAT k 9, PEXPIREAT k 9, PERSIST k, FLUSHALL, FLUSHDB, PUBLISH c m,
            WATCH k, MULTI, EXEC, DISCARD, LCS k {k}2""");

    private static TestCluster cluster;

    private List<Long> lastLogIndexesBefore;

    private static List<String> splitCommands(String text) {
        return List.of(text.split(",\\s+"));
    }

    @BeforeAll
    static void startCluster(@TempDir Path directory) throws IOException {
        Files.writeString(directory.resolve(NodeFiles.ADMIN_TOKEN_FILE), "admin\n");
        Files.writeString(directory.resolve(NodeFiles.DATA_TOKEN_FILE), "writer\n");
        Files.writeString(directory.resolve(NodeFiles.READ_TOKEN_FILE), "reader\n");
        String settings = "{ faults: true }\ncontroller: [n1]\nredis: moved\ntokens: " + directory;
        cluster = new TestCluster(directory, 2, "{ g1: [n1] }", settings)
                .withClientCredentials(READER)
                .startAll();
        cluster.awaitLeader(0);
        cluster.awaitLeader(1);
        assertThat(sendCommands(cluster.node(1), "AUTH writer", "SET k 1", "SET {k}2 1"))
                .containsExactly("+OK", "+OK", "+OK");
        // The first watch of a shard makes its leader start the shard's clock with a log entry.
        assertThat(sendCommands(cluster.node(1), "AUTH writer", "SUBSCRIBE c")).contains("subscribe");
    }

    @AfterAll
    static void stopCluster() {
        cluster.close();
    }

    @BeforeEach
    void recordLogs() throws Exception {
        lastLogIndexesBefore = lastLogIndexes();
    }

    @AfterEach
    void assertNothingChanged() throws Exception {
        assertThat(lastLogIndexes()).isEqualTo(lastLogIndexesBefore);
        try (KvClient client = cluster.createClient(20_000)) {
            assertThat(client.get("k")).isEqualTo("1");
        }
    }

    private static List<Long> lastLogIndexes() throws Exception {
        return List.of(
                cluster.replicaStatus(1, 0).lastLogIndex(),
                cluster.replicaStatus(1, 1).lastLogIndex());
    }

    private static List<String> sendCommands(Topology.Node node, String... commands) throws IOException {
        try (RawClient client = new RawClient(node)) {
            return client.sendAndReadToEnd(String.join("\r\n", commands) + "\r\n")
                    .lines()
                    .toList();
        }
    }

    @Test
    void onlyReadRequestsAreServed() throws Exception {
        try (RawClient client = RawClient.connect(cluster.node(1), READER)) {
            for (Request request : RequestSamples.READ) {
                assertThat(client.call(request) instanceof Response.Refused refused ? refused.code() : null)
                        .as("%s", request)
                        .isNotEqualTo(Response.Code.FORBIDDEN);
            }
            for (Request request : RequestSamples.DATA) {
                assertForbidden(client, request, "The token is read-only, and n1 requires the data token for this.");
            }
            for (Request request : RequestSamples.ADMIN) {
                assertForbidden(client, request, "Only the administrator's token allows this on n1.");
            }
        }
    }

    private static void assertForbidden(RawClient client, Request request, String message) throws Exception {
        assertThat(client.call(request))
                .as("%s", request)
                .isEqualTo(new Response.Refused(Response.Code.FORBIDDEN, message, 0));
    }

    @Test
    void javaClientReportsThatWriteWasNotApplied() {
        try (KvClient client = cluster.createClient(20_000)) {
            KvException error = catchThrowableOfType(KvException.class, () -> client.put(utf8Bytes("k"), new byte[1]));
            assertThat(error.code()).isEqualTo(KvException.Code.FORBIDDEN);
            assertThat(error.outcome()).isEqualTo(KvException.Outcome.NOT_APPLIED);
            assertThat(error).hasMessageStartingWith("The token is read-only");
            assertThat(client.get("k")).as("the client remains usable").isEqualTo("1");
        }
    }

    @Test
    void everyRedisCommandIsClassified() {
        assertThat(Stream.concat(ALLOWED_COMMANDS.stream(), REFUSED_COMMANDS.stream()))
                .map(line -> RedisCommand.valueOf(line.split(" ", -1)[0]))
                .containsExactlyInAnyOrder(RedisCommand.values());
    }

    @Test
    void redisReadsAreServed() throws IOException {
        for (String command : ALLOWED_COMMANDS) {
            assertThat(sendCommands(cluster.node(1), "AUTH reader", command))
                    .as(command)
                    .hasSizeGreaterThan(1)
                    .noneMatch(line -> line.matches("-[A-Z].*"));
        }
    }

    @Test
    void otherRedisCommandsAreRefusedBeforeAnyRedirect() throws IOException {
        List<String> commands = new ArrayList<>(List.of("AUTH writer", "AUTH reader"));
        commands.addAll(REFUSED_COMMANDS);
        for (Topology.Node node : cluster.topology.nodes()) {
            assertThat(sendCommands(node, commands.toArray(String[]::new)).stream()
                            .skip(2))
                    .hasSameSizeAs(REFUSED_COMMANDS)
                    .allMatch(reply -> reply.startsWith("-NOPERM ") && reply.contains("the token is read-only"));
        }
    }

    @Test
    void httpReadsAreServed() throws IOException {
        for (String request : RouteSamples.READS) {
            try (RawClient client = new RawClient(cluster.node(1))) {
                client.sendBytes(utf8Bytes(formatHttpRequest(request)));
                assertThat(client.readLine()).as(request).isEqualTo("HTTP/1.1 200 OK");
            }
        }
    }

    @Test
    void httpWritesAreRefusedBeforeAnyRedirect() throws IOException {
        for (Topology.Node node : cluster.topology.nodes()) {
            for (String request : RouteSamples.WRITES) {
                try (RawClient client = new RawClient(node)) {
                    assertThat(client.sendAndReadToEnd(formatHttpRequest(request)))
                            .as(request)
                            .startsWith("HTTP/1.1 403 ")
                            .contains("The token is read-only");
                }
            }
        }
    }

    private static String formatHttpRequest(String methodAndUri) {
        return methodAndUri + " HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer reader\r\n\r\n";
    }
}
