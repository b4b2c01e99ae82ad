package kvctl.node.sim;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import kvctl.client.KvClient;
import kvctl.client.Reads;
import kvctl.protocol.Txn;

/**
 * A closed-loop load on a simulated or real cluster, which continues until its client is closed. It uses only released
 * API, so it also runs with the client of an earlier release. This class is thread-safe.
 */
public final class SustainedLoad {
    /** The number of preloaded keys that are overwritten, or read from the cache. */
    public static final int HOT_KEYS = 1_000;

    private static final Duration TTL = Duration.ofSeconds(1);
    private static final int APPENDS_PER_KEY = 4;
    private static final int SCAN_ROWS = 4;
    private static final int ROW_OVERHEAD_BYTES = 100;

    /** The request that the clients repeat. */
    public enum Kind {
        OVERWRITES,
        INSERTS,
        APPENDS,
        EXPIRING_INSERTS,
        TRANSACTIONS,
        SCANS,
        CACHED_READS,
        UNCACHED_READS;

        public boolean isWrite() {
            return compareTo(SCANS) < 0;
        }
    }

    /** The order in which the clients choose their keys. */
    public enum Order {
        RANDOM,
        ASCENDING
    }

    /** The consistency level of the reads. */
    public enum ReadLevel {
        LINEARIZABLE(Reads.LINEARIZABLE),
        LEASE(Reads.LEASE),
        STALE(Reads.STALE);

        private final Reads reads;

        ReadLevel(Reads reads) {
            this.reads = reads;
        }

        public KvClient applyTo(KvClient client) {
            return client.with(reads);
        }
    }

    /**
     * The keys of a load.
     *
     * @param prefixes the prefixes that the keys use in turn; a hash tag selects a shard
     * @param preloaded the number of keys that exist before the load starts, which have the lowest numbers
     */
    public record Keys(List<String> prefixes, int preloaded, Order order) {
        public byte[] prefix(long number) {
            return prefixes.get((int) (number % prefixes.size())).getBytes(US_ASCII);
        }

        public byte[] key(long number) {
            String prefix = prefixes.get((int) (number % prefixes.size()));
            return String.format(Locale.ROOT, "%s%012d", prefix, number).getBytes(US_ASCII);
        }

        /** Returns the number of the key for a request, which is less than {@code bound}. */
        long choose(long request, long bound) {
            return order == Order.ASCENDING ? request % bound : new SplittableRandom(request).nextLong(bound);
        }
    }

    private final KvClient client;
    private final Kind kind;
    private final Keys keys;
    private final byte[] value;
    private final List<Throwable> failures = new CopyOnWriteArrayList<>();
    private final AtomicLong sent = new AtomicLong();
    private final AtomicLong completed = new AtomicLong();

    /** Creates a load that has not started. Its reads have the client's consistency level. */
    public SustainedLoad(KvClient client, Kind kind, Keys keys, int valueBytes) {
        this.client = client;
        this.kind = kind;
        this.keys = keys;
        this.value = new byte[valueBytes];
    }

    /**
     * Starts the clients. A client stops at its first failure.
     *
     * @param thinkTime runs a client's next request, at once or after a delay
     */
    public void start(int clients, Executor thinkTime) {
        for (int i = 0; i < clients; i++) {
            sendNext(thinkTime);
        }
    }

    private void sendNext(Executor thinkTime) {
        send(sent.getAndIncrement()).whenComplete((result, failure) -> {
            if (failure == null) {
                completed.incrementAndGet();
                thinkTime.execute(() -> sendNext(thinkTime));
            } else {
                failures.add(failure);
            }
        });
    }

    private CompletableFuture<?> send(long request) {
        return switch (kind) {
            case OVERWRITES -> client.putAsync(hotKey(request), value);
            case INSERTS -> client.putAsync(newKey(request), value);
            case APPENDS -> client.appendAsync(newKey(request / APPENDS_PER_KEY), value);
            case EXPIRING_INSERTS -> client.putAsync(newKey(request), value, TTL);
            case TRANSACTIONS -> client.txnAsync(Txn.of(Txn.Write.put(hotKey(request), value)));
            case SCANS -> {
                long from = keys.choose(request, keys.preloaded());
                yield client.scan(keys.prefix(from), keys.key(from), SCAN_ROWS).rest();
            }
            case CACHED_READS -> client.getAsync(hotKey(request));
            case UNCACHED_READS -> client.getAsync(keys.key(keys.choose(request, keys.preloaded())));
        };
    }

    private byte[] hotKey(long request) {
        return keys.key(keys.choose(request, Math.min(HOT_KEYS, keys.preloaded())));
    }

    private byte[] newKey(long request) {
        return keys.key(keys.preloaded() + keys.choose(request, 1L << 36));
    }

    public long completedRequests() {
        return completed.get();
    }

    /** Returns the average size of the rows that have not expired yet, given the time for which the load has run. */
    public long unexpiredBytes(long elapsedMs) {
        long rows =
                kind == Kind.EXPIRING_INSERTS ? sent.get() * TTL.toMillis() / Math.max(TTL.toMillis(), elapsedMs) : 0;
        return rows * (value.length + ROW_OVERHEAD_BYTES);
    }

    /** Returns an upper bound on the data that the load has added for good. */
    public long insertedBytes() {
        long rows = switch (kind) {
            case INSERTS, APPENDS -> sent.get();
            case OVERWRITES, TRANSACTIONS -> Math.min(sent.get(), HOT_KEYS);
            default -> 0;
        };
        return rows * (value.length + ROW_OVERHEAD_BYTES);
    }

    public List<Throwable> failures() {
        return failures;
    }
}
