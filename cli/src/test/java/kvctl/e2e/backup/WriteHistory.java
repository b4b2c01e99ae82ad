package kvctl.e2e.backup;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import kvctl.client.KvClient;
import kvctl.client.RequestId;
import kvctl.protocol.Shards;
import kvctl.protocol.Txn;
import org.jspecify.annotations.Nullable;

/**
 * Writes to a cluster, and remembers each acknowledged write. Every value is unique and contains the number of its
 * write, so that it can be found in the nodes' files without kvctl's code.
 */
final class WriteHistory {
    static final int VALUE_BYTES = 4_000;

    private static final int KEYS_PER_SHARD = 18;
    private static final String MARKER = "<write ";

    private final List<Write> writes = new ArrayList<>();
    private final List<Append> appends = new ArrayList<>();
    private final List<RepeatedId> repeatedIds = new ArrayList<>();
    private final RandomGenerator random;
    private long maxVersion;

    /**
     * The change of one key.
     *
     * @param value the new value, or null for a deletion, which is in one transaction with the preceding write
     */
    record Write(String key, @Nullable String value) {}

    /** An append of {@link #SUFFIX} to a key of its own, which a client can retry. */
    record Append(String key, RequestId id) {
        static final String SUFFIX = "paid";

        void send(KvClient client) {
            client.await(client.appendAsync(key, SUFFIX, id));
        }
    }

    /**
     * A write whose request id is used again after its keys have been overwritten: for a retry, or for another write, which
     * is refused.
     *
     * @param write the number of the first attempt, which puts a value
     * @param keys the key of that put, followed by a key that is deleted if the write is a transaction
     */
    record RepeatedId(int write, List<String> keys, RequestId id) {
        static final String REFUSED_VALUE = "refused";

        void send(KvClient client, String value) {
            Txn txn = new Txn(
                    List.of(), List.of(Txn.Write.put(keys.getFirst(), value), Txn.Write.delete(keys.getLast())));
            client.await(keys.size() == 1 ? client.putAsync(keys.getFirst(), value, id) : client.txnAsync(txn, id));
        }
    }

    /** An occurrence of the value of a write in a file. */
    record StoredValue(int write, Path file, int start) {
        boolean contains(int position) {
            return position >= start && position < start + VALUE_BYTES;
        }
    }

    WriteHistory(RandomGenerator random) {
        this.random = random;
    }

    static int shardOf(String key) {
        return Shards.forKey(key.getBytes(UTF_8), Workload.SHARDS);
    }

    /** Returns a key of a shard. All of them have the same hash tag, so that a transaction can have any of them. */
    static String keyOf(int shard, Object name) {
        String tag = IntStream.iterate(0, i -> i + 1)
                .mapToObj(i -> "{" + i + "}")
                .filter(each -> shardOf(each) == shard)
                .findFirst()
                .orElseThrow();
        return tag + name;
    }

    /**
     * Writes a round to a shard. The first round writes all keys, and each later one leaves another third of them
     * unchanged. A round has puts, a retry or a refused write, a transaction with a deletion, and appends with a request
     * id and an idempotency key.
     */
    void writeRound(KvClient client, int shard, int round) {
        int keys = KEYS_PER_SHARD - round * KEYS_PER_SHARD / 3;
        for (int i = 0; i < keys - 3; i++) {
            put(client, keyOf(shard, i));
        }
        writeWithRepeatedId(client, keyOf(shard, "repeated" + round));
        List<Txn.Write> steps = new ArrayList<>();
        for (String key : List.of(keyOf(shard, keys - 3), keyOf(shard, keys - 2))) {
            steps.add(Txn.Write.put(key, recordPut(key)));
        }
        writes.add(new Write(keyOf(shard, keys - 1), null));
        steps.add(Txn.Write.delete(writes.getLast().key()));
        maxVersion = Math.max(maxVersion, client.txn(new Txn(List.of(), steps)).version());

        long nowMs = System.currentTimeMillis();
        for (RequestId id :
                List.of(new RequestId(nowMs, writes.size(), 1), RequestId.named(-writes.size(), 1, nowMs))) {
            appends.add(new Append(keyOf(shard, "append" + appends.size()), id));
            appends.getLast().send(client);
        }
    }

    private void put(KvClient client, String key) {
        maxVersion = Math.max(maxVersion, client.put(key, recordPut(key)).version());
    }

    private void writeWithRepeatedId(KvClient client, String key) {
        long nowMs = System.currentTimeMillis();
        RepeatedId repeated = new RepeatedId(
                writes.size(),
                random.nextBoolean() ? List.of(key) : List.of(key, key + "-deleted"),
                random.nextBoolean()
                        ? new RequestId(nowMs, writes.size(), 1)
                        : RequestId.named(-writes.size(), 1, nowMs));
        repeatedIds.add(repeated);
        String value = recordPut(key);
        repeated.keys().stream().skip(1).forEach(deleted -> writes.add(new Write(deleted, null)));
        repeated.send(client, value);
        repeated.keys().forEach(each -> put(client, each));
        if (random.nextBoolean()) {
            repeated.send(client, value);
        } else {
            assertThatThrownBy(() -> repeated.send(client, RepeatedId.REFUSED_VALUE))
                    .hasMessageContaining("already used");
        }
    }

    private String recordPut(String key) {
        String label = MARKER + "%04d>".formatted(writes.size());
        writes.add(new Write(key, label + "x".repeat(VALUE_BYTES - label.length())));
        return writes.getLast().value();
    }

    /** Returns the writes in their order. */
    List<Write> writes() {
        return writes;
    }

    List<Append> appends() {
        return appends;
    }

    List<RepeatedId> repeatedIds() {
        return repeatedIds;
    }

    SortedSet<String> keys() {
        return new TreeSet<>(writes.stream().map(Write::key).toList());
    }

    long maxVersion() {
        return maxVersion;
    }

    /** Returns the complete values in a file, by position. */
    List<StoredValue> findValues(Path file) throws IOException {
        String content = Files.readString(file, ISO_8859_1);
        List<StoredValue> found = new ArrayList<>();
        for (int at = content.indexOf(MARKER); at >= 0; at = content.indexOf(MARKER, at + 1)) {
            for (int write = 0; write < writes.size(); write++) {
                String value = writes.get(write).value();
                if (value != null && content.startsWith(value, at)) {
                    found.add(new StoredValue(write, file, at));
                }
            }
        }
        return found;
    }
}
