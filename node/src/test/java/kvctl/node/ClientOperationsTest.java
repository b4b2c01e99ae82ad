package kvctl.node;

import static kvctl.node.TestCluster.utf8Bytes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.KvLock;
import kvctl.client.RequestId;
import kvctl.client.Result;
import kvctl.client.Watch;
import kvctl.protocol.Ack;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Op;
import kvctl.protocol.Response;
import kvctl.protocol.Txn;
import kvctl.protocol.Txn.Condition;
import kvctl.protocol.Txn.Write;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests the string and byte array forms of the client's operations against a real node. */
@Timeout(600)
class ClientOperationsTest {
    private static final Duration HOUR = Duration.ofHours(1);

    @TempDir
    static Path directory;

    private static TestCluster cluster;
    private static KvClient client;

    @BeforeAll
    static void start() throws IOException {
        cluster = new TestCluster(directory, 1, "{ g1: [n1] }", "{ heartbeat: 50ms, election: 300ms }").startAll();
        client = cluster.createClient(20_000);
    }

    @AfterAll
    static void stop() {
        client.close();
        cluster.close();
    }

    @Test
    void stringOperations() {
        assertThat(client.getWithVersion("städte").valueAsString()).isNull();
        client.put("städte", "Köln", HOUR);
        long version = client.append("städte", ", Fürth").version();
        Result read = client.getWithVersion("städte");
        assertThat(read.valueAsString()).isEqualTo("Köln, Fürth");
        assertThat(read.version()).isEqualTo(version);
        assertThat(read.ttl().orElseThrow()).isBetween(HOUR.dividedBy(2), HOUR.multipliedBy(2));

        assertThat(client.cas("städte", 0, "x").done()).isFalse();
        assertThat(client.cas("städte", 0, "x", HOUR).version()).isEqualTo(version);
        long next = client.cas("städte", version, "Bonn").version();
        assertThat(client.getWithVersion("städte").ttl()).isEmpty();
        assertThat(client.delete("städte", version).done()).isFalse();
        assertThat(client.getAsync("städte").join()).isEqualTo("Bonn");
        assertThat(client.delete("städte", next).done()).isTrue();
        assertThat(client.incr("städte", 2)).isEqualTo(2);
        assertThat(client.delete("städte").done()).isTrue();
    }

    @Test
    void byteArrayOperations() {
        byte[] key = {-1, 0};
        long first = client.cas(key, 0, utf8Bytes("1"), HOUR).version();
        assertThat(client.incr(key, 2)).isEqualTo(3);
        assertThat(client.get(key).ttl()).isPresent();
        assertThat(client.cas(key, first, key, HOUR).done()).isFalse();
        assertThat(client.delete(key, first).done()).isFalse();
        long last = client.put(key, key, HOUR.multipliedBy(3)).version();
        assertThat(client.get(key).ttl().orElseThrow()).isGreaterThan(HOUR.multipliedBy(2));
        assertThat(client.scan(new byte[] {-1})).extracting(Response.Row::value).containsExactly(key);
        assertThat(client.delete(key, last).done()).isTrue();
    }

    @Test
    void deleteWithVersionOfMissingKeyDeletesNothing() {
        long missing = client.getWithVersion("job").version();
        long created = client.put("job", "new").version();
        byte[] key = utf8Bytes("job");

        for (KvClient view : List.of(client, client.with(Ack.LEADER))) {
            assertThat(List.of(
                            view.delete("job", missing),
                            view.delete(key, missing),
                            view.deleteAsync("job", missing).join(),
                            view.deleteAsync(key, missing).join(),
                            view.deleteAsync(key, missing, null).join()))
                    .allMatch(result -> !result.done() && result.version() == created);
        }
        assertThat(client.get("job")).isEqualTo("new");
    }

    @Test
    void genericWriteRefusesVersionThatWouldNotBeChecked() {
        client.put("generic", "old");
        byte[] key = utf8Bytes("generic");

        for (Op op : List.of(Op.PUT, Op.APPEND, Op.DELETE)) {
            assertThatThrownBy(() -> client.writeAsync(op, key, op == Op.DELETE ? 0 : 7, key, null))
                    .isInstanceOf(IllegalArgumentException.class);
        }
        assertThat(client.get("generic")).isEqualTo("old");
    }

    @Test
    void closingLostLockThrowsOnceAndKeepsTheNextHolder() {
        KvLock lost = client.lock("lost", HOUR, HOUR);
        client.delete("lost");
        try (KvLock next = client.lock("lost", HOUR, HOUR)) {
            // Only the release finds this loss, so the future could not have reported it.
            assertThat(lost.lost()).isNotDone();

            assertThatThrownBy(lost::close)
                    .isInstanceOfSatisfying(
                            KvException.class, e -> assertThat(e.code()).isEqualTo(KvException.Code.UNKNOWN))
                    .hasMessageContaining("'lost' was lost");

            lost.close();
            assertThat(client.get("lost")).isEqualTo(next.holder());
        }
    }

    @Test
    void closingLostLockDoesNotThrowIfAFutureReportsTheLoss() {
        KvLock first = client.lock("reported", HOUR, HOUR);
        var released = first.released();
        client.delete("reported");
        first.close();
        assertThat(released).isCompletedWithValue(false);

        try (KvLock second = client.lock("reported", Duration.ofSeconds(2), HOUR)) {
            client.delete("reported");
            assertThat(second.lost()).succeedsWithin(Duration.ofMinutes(1));
        }
    }

    @Test
    void writeWithRequestIdIsAppliedOnce() {
        RequestId incrId = RequestId.named(1, 1, System.currentTimeMillis());
        assertThat(client.incrAsync("once", 1, incrId).join()).isEqualTo(1);
        assertThat(client.incrAsync("once", 1, incrId).join()).isEqualTo(1);

        RequestId putId = RequestId.named(2, 1, System.currentTimeMillis());
        long version = client.putAsync("once", "a", HOUR, putId).join().version();
        assertThat(client.putAsync("once", "a", HOUR, putId).join().version()).isEqualTo(version);
    }

    @Test
    void transactionWithStringsAndDurations() {
        client.txn(Txn.when(Condition.absent("{t}a")).then(Write.put("{t}a", "1", HOUR), Write.put("{t}b", "x")));
        Txn txn = Txn.when(
                        Condition.value("{t}a", "1"),
                        Condition.hasTtl("{t}a"),
                        Condition.ttlAbove("{t}a", HOUR.dividedBy(2)),
                        Condition.ttlBelow("{t}a", HOUR.multipliedBy(2)),
                        Condition.exists("{t}b"),
                        Condition.valueIsNot("{t}b", "y"),
                        Condition.hasNoTtl("{t}b"))
                .then(
                        Write.incr("{t}a", 1),
                        Write.persist("{t}a"),
                        Write.append("{t}b", "y"),
                        Write.expire("{t}b", HOUR));
        assertThat(client.txnAsync(txn).join().done()).isTrue();
        assertThat(client.scan("{t}")).extracting(Response.Row::valueAsString).containsExactly("2", "xy");
        assertThat(client.scan("{t}", "{t}b", 1))
                .extracting(row -> row.ttlMs() > 0)
                .containsExactly(true);
        assertThat(client.getWithVersion("{t}a").ttl()).isEmpty();
    }

    @Test
    void watchReportsWriteMadeRightAfterTheCall() {
        try (Watch prefix = client.watchPrefix("w:");
                Watch key = client.watch("w:2")) {
            assertThat(key.begun()).isCompleted();
            client.put("w:2", "b");
            for (Watch watch : List.of(key, prefix)) {
                assertThat(watch.next()).extracting(KeyEvent::valueAsString).containsExactly("b");
            }
        }
        assertThatThrownBy(() -> client.watch("")).isInstanceOf(KvException.class);
    }
}
