package kvctl.node;

import static kvctl.node.TestCluster.utf8Bytes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import kvctl.client.AdminClient;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.KvLock;
import kvctl.client.Reads;
import kvctl.client.Result;
import kvctl.client.Watch;
import kvctl.protocol.Ack;
import kvctl.protocol.Change;
import kvctl.protocol.Fault;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Txn;
import org.awaitility.core.ConditionFactory;

/** The reversible operations that {@link AgeingTest} repeats, all through one long-lived client, watch and lock. */
final class AgeingWorkload {
    static final Duration TIMEOUT = Duration.ofSeconds(60);

    private static final Duration SHORT = Duration.ofMillis(1);
    private static final Duration LOCK_TTL = Duration.ofMinutes(30);
    private static final byte[] EMPTY = new byte[0];

    private final TestCluster cluster;
    private final KvClient client;
    private final AdminClient admin;
    private final Watch longWatch;
    private final Watch silentWatch;
    private final KvLock heldLock;
    private final KvLock waitingLock;

    /** Is renewed several times in each cycle. A busy machine may lose it, which no operation depends on. */
    private final KvLock renewedLock;

    AgeingWorkload(TestCluster cluster, KvClient client) {
        this.cluster = cluster;
        this.client = client;
        admin = client.admin();
        longWatch = client.watchPrefix("watched/");
        silentWatch = client.watch("silent");
        heldLock = client.lock("held", LOCK_TTL, TIMEOUT);
        waitingLock = client.requestLock(utf8Bytes("held"), LOCK_TTL, LOCK_TTL);
        renewedLock = client.requestLock(utf8Bytes("renewed"), Duration.ofSeconds(3), LOCK_TTL);
        client.await(longWatch.begun());
    }

    static ConditionFactory eventually() {
        return await().atMost(TIMEOUT)
                .pollDelay(Duration.ZERO)
                .pollInterval(Duration.ofMillis(10))
                .pollInSameThread();
    }

    /** Runs a request until it succeeds. A node may refuse it while a leader changes or a shard migrates. */
    <T> T retry(Supplier<CompletableFuture<T>> request) {
        return eventually().ignoreException(KvException.class).until(() -> client.await(request.get()), result -> true);
    }

    void sendRequests(int round) {
        String key = "key" + round;
        long version = client.put(key, "1").version();
        client.cas(key, version, "2");
        client.cas(key, version, "refused");
        client.incr(key, 1);
        client.append(key, "x");
        client.with(Ack.LEADER).put(key, "x".repeat(round % 10 == 0 ? 200_000 : 10));
        List.of(Reads.LINEARIZABLE, Reads.LEASE, Reads.STALE)
                .forEach(reads -> client.with(reads).get(key));
        client.txn(Txn.when(Txn.Condition.exists(key)).then(Txn.Write.expire(key, LOCK_TTL)));
        client.scan("key").forEach(row -> {});
        client.await(client.scan("key").count());
        client.await(client.scan("").next()); // This scan is abandoned.
        client.getAsync(key).cancel(false);
        client.delete(key);
        client.put("expiring" + round, "", SHORT);
        assertThatThrownBy(() -> client.put("k".repeat(2000), "")).isInstanceOf(RuntimeException.class);
    }

    /** Fills the watch history with the events of one shard, which differs from cycle to cycle. */
    void sendBurst(int cycle) {
        Txn.Write[] messages = new Txn.Write[1000];
        Arrays.fill(messages, Txn.Write.publish("busy" + cycle, ""));
        List<CompletableFuture<?>> calls = new ArrayList<>();
        for (int i = 0; i < 500; i++) {
            calls.add(i < 30 ? client.txnAsync(Txn.of(messages)) : client.putAsync("busy" + cycle, ""));
            calls.add(client.getAsync("busy" + cycle));
        }
        calls.forEach(client::await);
        client.delete("busy" + cycle);
    }

    void useWatches(int round) {
        String key = "watched/" + round;
        try (Watch ofKey = client.watch(key);
                Watch ofPrefix = client.watchPrefix(key)) {
            client.await(ofKey.begun());
            client.await(ofPrefix.begun());
            client.put(key, "");
            client.delete(key);
            assertThat(ofKey.iterator().next()).isNotNull();
            assertThat(ofPrefix.next()).isNotEmpty();
            var unused = ofPrefix.nextAsync();
        }
        client.watchPrefix("closed" + round).close();
        assertThat(longWatch.poll(TIMEOUT)).isNotEmpty();
        for (Watch watch : List.of(longWatch, silentWatch)) {
            watch.poll(SHORT);
            watch.nextAsync().cancel(false);
            client.await(watch.begun().thenRun(watch::position));
            var unused = watch.currentOutageError();
        }
    }

    void useLocks(int round) {
        String name = "lock" + round;
        KvLock next;
        try (KvLock first = client.lock(name, LOCK_TTL, TIMEOUT)) {
            assertThat(first.token()).isPositive();
            assertThatThrownBy(() -> client.lock(name, LOCK_TTL, Duration.ZERO)).isInstanceOf(KvException.class);
            client.requestLock(utf8Bytes(name), LOCK_TTL, TIMEOUT).close();
            next = client.requestLock(utf8Bytes(name), LOCK_TTL, TIMEOUT);
        }
        client.await(next.acquired());
        next.close();
        for (KvLock lock : List.of(heldLock, waitingLock, renewedLock)) { // An application may poll these.
            for (int i = 0; i < 10; i++) {
                var unused = List.of(lock.acquired().isDone(), lock.lost().isDone(), lock.remainingTime());
            }
            lock.lost().cancel(false);
        }
    }

    void useConnections(int round) throws IOException {
        int nodeId = 1 + round % 3;
        for (String request : List.of(
                "PUT /v1/kv/http HTTP/1.0\r\nContent-Length: 1\r\n\r\nx",
                "GET /v1/kv/missing" + round + " HTTP/1.0\r\n\r\n",
                "GET /v1/status HTTP/1.0\r\n\r\n",
                "GET /unknown" + round + " HTTP/1.0\r\n\r\n",
                "SET r@ 1\r\nWATCH r@\r\nMULTI\r\nINCR r@\r\nEXEC\r\nSCAN 0\r\nDEL r@\r\nQUIT\r\n"
                        .replace("@", "" + round))) {
            try (RawClient connection = new RawClient(cluster.node(nodeId))) {
                assertThat(connection.sendAndReadToEnd(request)).isNotEmpty();
            }
        }
        for (String abandoned : List.of(
                "GET /v1/watch?prefix=p" + round + " HTTP/1.1\r\nHost: localhost\r\n\r\n",
                "GET /v1/events HTTP/1.1\r\nHost: localhost\r\n\r\n",
                "SUBSCRIBE c" + round + "\r\n",
                "PSUBSCRIBE c" + round + "*\r\n",
                "MULTI\r\nSET r")) {
            try (RawClient connection = new RawClient(cluster.node(nodeId))) {
                connection.sendBytes(utf8Bytes(abandoned));
                assertThat(connection.readLine()).isNotEmpty();
            }
        }
        try (KvClient shortLived = cluster.createClient(TIMEOUT.toMillis())) {
            shortLived.get("key");
            shortLived.await(shortLived.watch("abandoned" + round).begun());
        }
    }

    void inspectAndBackUp(int round) {
        int nodeId = 1 + round % 3;
        retry(() -> admin.statusAsync(nodeId));
        retry(() -> admin.shardsAsync(nodeId));
        retry(() -> admin.diagnosticsAsync(nodeId, 0, TIMEOUT));
        retry(() -> admin.memoryUsageAsync(nodeId, TIMEOUT));
        retry(() -> admin.logEntriesAsync(nodeId, 10, TIMEOUT));
        retry(() -> admin.migrationsAsync(nodeId, TIMEOUT));
        Result page = retry(() -> admin.snapshotPageAsync(round % 8, 0, 0, EMPTY));
        assertThat(page.response()).isInstanceOf(Response.ViewPage.class);
    }

    void injectAndHealFaults(int round) {
        List<Fault> rules = List.of(new Fault.Delay(1, 2, 1, 1), new Fault.Clog(1, 3));
        retry(() -> admin.faultsAsync(1, new Request.InjectFault("f" + round, "", rules, 0, 1), TIMEOUT));
        retry(() -> admin.faultsAsync(1, new Request.SendProbe(2, round), TIMEOUT));
        retry(() -> admin.faultsAsync(1, new Request.HealFaults("f" + round), TIMEOUT));
    }

    /** Lets a group join and serve its shards, moves one more shard to it, and lets it leave. */
    void joinAndLeave(int cycle) {
        String name = "joined" + cycle;
        reconfigure(new Change.Join(List.of(new Change.NewGroup(name, List.of(1, 2, 3), 1))));
        reconfigure(new Change.Move(cycle % 8, name));
        for (int i = 0; i < 8; i++) {
            client.put("expiring" + i, "", SHORT);
        }
        int groupId = retry(admin::shardMapAsync).groups().stream()
                .mapToInt(group -> group.groupId())
                .max()
                .orElseThrow();
        retry(() -> admin.transferLeadershipAsync(groupId, 1 + cycle % 3));
        client.await(client.scan("").count());
        reconfigure(new Change.Leave(List.of(name)));
        retry(() -> admin.transferLeadershipAsync(1, 1 + cycle % 3));
    }

    /** Makes a change, and waits until its shards and replicas have moved. */
    void reconfigure(Change change) {
        client.await(admin.reconfigureAsync(change, 0, false));
        eventually().until(() -> retry(() -> admin.configurationAsync(0)).movesLeft() == 0);
    }
}
