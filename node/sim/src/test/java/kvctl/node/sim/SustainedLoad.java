package kvctl.node.sim;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;
import kvctl.client.KvClient;
import kvctl.client.Reads;
import kvctl.protocol.Txn;

/** A closed-loop load that saturates a simulated cluster, and continues for as long as the simulation runs. */
final class SustainedLoad {
    static final int VALUE_BYTES = 2_000;
    static final int PRELOADED_KEYS = 1_000;

    private static final int CLIENTS = 256;
    private static final int APPENDS_PER_KEY = 4;
    private static final int SCAN_ROWS = 4;

    /** The request that the clients repeat. */
    enum Kind {
        OVERWRITES,
        RANDOM_INSERTS,
        ASCENDING_INSERTS,
        APPENDS,
        EXPIRING_INSERTS,
        TRANSACTIONS,
        SCANS,
        LINEARIZABLE_READS,
        LEASE_READS,
        STALE_READS
    }

    private final KvClient client;
    private final Kind kind;
    private final String prefix;
    private final RandomGenerator random;
    private final byte[] value = new byte[VALUE_BYTES];
    private final List<Throwable> failures = new ArrayList<>();
    private long sent;
    private long completed;

    /**
     * Creates a load that has not started.
     *
     * @param prefix the prefix of all keys, which puts them into one shard if it is a hash tag
     */
    SustainedLoad(SimKvCluster cluster, Kind kind, String prefix) {
        this.client = cluster.newClient().kv();
        this.kind = kind;
        this.prefix = prefix;
        this.random = cluster.simulation().newRandom("sustained load");
    }

    /** Returns a key. The preloaded keys have the lowest numbers. */
    byte[] key(long number) {
        return String.format(Locale.ROOT, "%s%012d", prefix, number).getBytes(US_ASCII);
    }

    void start() {
        for (int i = 0; i < CLIENTS; i++) {
            sendNext();
        }
    }

    private void sendNext() {
        send().whenComplete((result, failure) -> {
            if (failure == null) {
                completed++;
                sendNext();
            } else {
                failures.add(failure);
            }
        });
    }

    private CompletableFuture<?> send() {
        byte[] existing = key(random.nextInt(PRELOADED_KEYS));
        long next = PRELOADED_KEYS + sent++;
        return switch (kind) {
            case OVERWRITES -> client.putAsync(existing, value);
            case RANDOM_INSERTS -> client.putAsync(key(PRELOADED_KEYS + random.nextLong(1L << 36)), value);
            case ASCENDING_INSERTS -> client.putAsync(key(next), value);
            case APPENDS -> client.appendAsync(key(PRELOADED_KEYS + next / APPENDS_PER_KEY), value);
            case EXPIRING_INSERTS -> client.putAsync(key(next), value, Duration.ofSeconds(1));
            case TRANSACTIONS -> client.txnAsync(Txn.of(Txn.Write.put(existing, value)));
            case SCANS ->
                client.scan(prefix.getBytes(US_ASCII), existing, SCAN_ROWS).rest();
            case LINEARIZABLE_READS -> client.with(Reads.LINEARIZABLE).getAsync(existing);
            case LEASE_READS -> client.with(Reads.LEASE).getAsync(existing);
            case STALE_READS -> client.with(Reads.STALE).getAsync(existing);
        };
    }

    long completedRequests() {
        return completed;
    }

    /** Returns an upper bound on the data that the load has added for good. */
    long insertedBytes() {
        boolean grows = List.of(Kind.RANDOM_INSERTS, Kind.ASCENDING_INSERTS, Kind.APPENDS)
                .contains(kind);
        return grows ? sent * (VALUE_BYTES + 100) : 0;
    }

    List<Throwable> failures() {
        return failures;
    }
}
