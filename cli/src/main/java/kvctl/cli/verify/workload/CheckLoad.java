package kvctl.cli.verify.workload;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.atomic.AtomicReferenceArray;
import kvctl.check.Recorder;
import kvctl.check.TxnWorkload;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Result;
import kvctl.cluster.view.Time;

/**
 * A closed-loop workload for linearizability checks. Its clients get, put, append, delete and compare-and-set a small
 * set of keys, and record every operation. They have no threads of their own. This class is thread-safe.
 *
 * <p>After an operation with an unknown outcome, the client continues under a new process ID. A key that has
 * accumulated {@value #UNKNOWN_WRITES} writes with unknown outcomes is replaced by a new key, because each such write
 * can double the checker's search effort.
 *
 * <p>If there are several connections, the clients of the first one only read. A client that writes to a partitioned
 * leader blocks until that leader steps down, so only a client that never writes keeps reading from it and can observe
 * stale values (C2).
 */
public final class CheckLoad {
    private static final int UNKNOWN_WRITES = 8;

    /** The percentage of requests that are reads, for a client that also writes. */
    private static final int READS = 45;

    private static final long BACK_OFF_MS = 20;

    /**
     * The range of the random number that makes a CAS expect the last seen version or the one before it. It is small so
     * that some CAS operations succeed.
     */
    private static final int GUESSES = 4;

    private final Recorder recorder;

    /**
     * The transactional workload that generates and records the requests, or null if this class generates single-key
     * requests itself.
     */
    private final TxnWorkload txns;

    private final Time time;
    private final long thinkMs;
    private final AtomicIntegerArray lives;
    private final AtomicIntegerArray unknownWrites;
    private final AtomicLongArray lastVersions;
    private final String prefix;
    private final AtomicInteger processes = new AtomicInteger();
    private final AtomicInteger running;
    private final CountDownLatch done = new CountDownLatch(1);
    private final AtomicReference<Throwable> bug = new AtomicReference<>();
    private final AtomicLong answered = new AtomicLong();
    private final AtomicLong failed = new AtomicLong();
    private final AtomicLong unknown = new AtomicLong();
    private final boolean isPlain;
    private final AtomicReferenceArray<byte[]> lastValues;
    private final AtomicInteger values = new AtomicInteger();
    private volatile boolean lacksCas;
    private volatile String lastFailure;
    private volatile boolean stopped;

    private CheckLoad(Recorder recorder, TxnWorkload txns, Options options, Time time) {
        this.txns = txns;
        this.time = time;
        this.recorder = recorder;
        this.thinkMs = options.thinkMs();
        this.prefix = options.prefix();
        this.isPlain = options.isPlain();
        this.lastValues = new AtomicReferenceArray<>(options.keys());
        this.lives = new AtomicIntegerArray(options.keys());
        this.unknownWrites = new AtomicIntegerArray(options.keys());
        this.lastVersions = new AtomicLongArray(options.keys());
        this.running = new AtomicInteger(options.clients());
    }

    /**
     * The configuration of a check workload.
     *
     * @param thinkMs the average time that a client waits between two requests, or 0 for no wait
     * @param prefix the prefix of all keys; it must be unique to the run, because the checker assumes that no key
     *     exists initially
     * @param isLinKv whether to use Maelstrom's lin-kv workload for an external program: only get, put and CAS by
     *     value, with numbers as keys and values. The prefix is then the first key
     */
    public record Options(int clients, int keys, long seed, long thinkMs, String prefix, boolean isPlain) {
        public Options(int clients, int keys, long seed, long thinkMs, String prefix) {
            this(clients, keys, seed, thinkMs, prefix, false);
        }
    }

    /** Starts a single-key workload that runs in real time. */
    public static CheckLoad start(Recorder recorder, List<KvClient> connections, Options options) {
        return start(recorder, connections, options, Time.REAL);
    }

    /** Starts a single-key workload that uses the given time source, such as a simulated clock. */
    public static CheckLoad start(Recorder recorder, List<KvClient> connections, Options options, Time time) {
        return start(new CheckLoad(recorder, null, options, time), connections, options);
    }

    /** Starts a workload whose clients run transactions. */
    public static CheckLoad start(TxnWorkload txns, List<KvClient> connections, Options options) {
        return start(new CheckLoad(null, txns, options, Time.REAL), connections, options);
    }

    private static CheckLoad start(CheckLoad load, List<KvClient> connections, Options options) {
        SplittableRandom random = new SplittableRandom(options.seed());
        for (int i = 0; i < options.clients(); i++) {
            int connection = i % connections.size();
            boolean readsOnly = connection == 0 && connections.size() > 1;
            load.new Loop(connections.get(connection), readsOnly, random.split()).next();
        }
        return load;
    }

    /** Returns the number of requests that have succeeded so far. */
    public long answered() {
        return answered.get();
    }

    public long failed() {
        return failed.get();
    }

    public long unknown() {
        return unknown.get();
    }

    /** Returns the error message of the most recent failed request, or null if no request failed. */
    public String lastFailure() {
        return lastFailure;
    }

    /** Stops sending new requests. */
    public void stop() {
        stopped = true;
    }

    /**
     * Waits until all clients have stopped and their requests have completed.
     *
     * @return false if that has not happened within {@code timeoutMs}
     */
    public boolean await(long ms) throws InterruptedException {
        boolean isDone = done.await(ms, TimeUnit.MILLISECONDS);
        if (bug.get() != null) {
            throw new IllegalStateException("a client broke", bug.get());
        }
        return isDone;
    }

    private final class Loop {
        private final KvClient client;
        private final boolean readsOnly;
        private final SplittableRandom random;
        private int process = processes.getAndIncrement();
        private int sent;

        Loop(KvClient client, boolean readsOnly, SplittableRandom random) {
            this.client = client;
            this.readsOnly = readsOnly;
            this.random = random;
        }

        void next() {
            try {
                if (stopped) {
                    if (running.decrementAndGet() == 0) {
                        done.countDown();
                    }
                    return;
                }
                if (txns != null) {
                    boolean reads = readsOnly || random.nextInt(100) < READS;
                    (reads ? txns.get(client, process, txns.anyKey(random)) : txns.write(client, process, random))
                            .whenComplete((operation, error) -> answered(0, false, null, error));
                    return;
                }
                int number = random.nextInt(lives.length());
                byte[] key = bytes(key(number, lives.get(number)));
                int dice = readsOnly ? 0 : random.nextInt(100);
                boolean write = dice >= READS;
                (isPlain ? sendPlain(number, key, dice) : send(number, key, dice))
                        .whenComplete((result, error) -> answered(number, write, result, error));
            } catch (RuntimeException | Error e) { // The future would swallow the exception.
                broken(e);
            }
        }

        private String key(int number, int life) {
            return isPlain
                    ? Long.toString(Long.parseLong(prefix) + (long) life * lives.length() + number)
                    : prefix + number + (life == 0 ? "" : "-" + life);
        }

        /**
         * Sends a random lin-kv request. A CAS expects the value that was last read or written. Once the program
         * rejects a CAS as a bad request, the workload sends puts instead.
         */
        private CompletableFuture<Result> sendPlain(int number, byte[] key, int dice) {
            if (dice < READS) {
                return recorder.get(client, process, key).thenApply(result -> seen(number, result.value(), result));
            }
            byte[] value = bytes(Integer.toString(values.incrementAndGet()));
            byte[] expected = lastValues.get(number);
            if (dice < 75 || expected == null || lacksCas) {
                return recorder.put(client, process, key, value).thenApply(result -> seen(number, value, result));
            }
            return recorder.casValue(client, process, key, expected, value)
                    .whenComplete((result, error) -> {
                        if (error != null && KvClient.failure(error).code() == KvException.Code.BAD_REQUEST) {
                            lacksCas = true;
                        }
                    })
                    .thenApply(result -> seen(number, value, result));
        }

        private Result seen(int number, byte[] value, Result result) {
            if (result.done()) {
                lastValues.set(number, value);
            }
            return result;
        }

        /**
         * Sends a random single-key request. Written values are unique, so that each read identifies the write that it
         * observed.
         */
        private CompletableFuture<Result> send(int number, byte[] key, int dice) {
            String value = process + "." + sent++ + ";";
            if (dice < READS) {
                return recorder.get(client, process, key);
            } else if (dice < 65) {
                return recorder.put(client, process, key, bytes(value));
            } else if (dice < 82) {
                return recorder.append(client, process, key, bytes(value));
            } else if (dice < 95) {
                long expected = Math.max(0, lastVersions.get(number) - random.nextInt(GUESSES) / 2);
                return recorder.cas(client, process, key, expected, bytes(value));
            }
            return recorder.delete(client, process, key);
        }

        /**
         * Updates the counters for a completed request and schedules the client's next request.
         *
         * @param result the request's result, or null for a transaction, whose keys this class does not track
         */
        private void answered(int number, boolean write, Result result, Throwable error) {
            try {
                if (error == null) {
                    answered.incrementAndGet();
                    if (result != null && result.mayBeLost()) {
                        unsettled(number);
                    } else if (result != null) {
                        lastVersions.set(number, result.version());
                    }
                    later(rest());
                    return;
                }
                lastFailure = KvClient.failure(error).getMessage();
                if (KvClient.failure(error).outcome() == KvException.Outcome.UNKNOWN) {
                    unknown.incrementAndGet();
                    if (write) {
                        unsettled(number);
                    } else {
                        process = processes.getAndIncrement();
                    }
                } else {
                    failed.incrementAndGet();
                }
                later(BACK_OFF_MS);
            } catch (RuntimeException | Error e) { // The future would swallow the exception.
                broken(e);
            }
        }

        /**
         * Handles a write that may or may not take effect: switches to a new process ID, and replaces the key if it has
         * too many such writes.
         */
        private void unsettled(int number) {
            process = processes.getAndIncrement();
            if (unknownWrites.incrementAndGet(number) >= UNKNOWN_WRITES) {
                unknownWrites.set(number, 0);
                lastVersions.set(number, 0);
                lives.incrementAndGet(number);
            }
        }

        private long rest() {
            return thinkMs == 0 ? 0 : random.nextLong(2 * thinkMs + 1);
        }

        private void later(long ms) {
            if (ms == 0) {
                next();
            } else {
                time.later(ms, this::next);
            }
        }

        private void broken(Throwable cause) {
            bug.compareAndSet(null, cause);
            stopped = true;
            done.countDown();
        }
    }

    private static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }
}
