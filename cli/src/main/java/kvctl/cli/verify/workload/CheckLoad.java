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
 * Clients that get, put, append, delete and compare-and-set a few keys, each sending its next request when the last one
 * is answered, and write down what they see. They have no threads. Safe to use from any thread.
 *
 * <p>After an unknown outcome a client goes on as another process, and a key with {@value #UNKNOWN_WRITES} unknown writes is
 * left alone for a new one: each of them can double the work of the search.
 *
 * <p>The clients of the first connection only read, if there are others. Whoever writes to a leader that was cut off
 * waits there until it is none any more; only who never writes goes on reading there, and sees what it should not serve
 * (C2).
 */
public final class CheckLoad {
    private static final int UNKNOWN_WRITES = 8;

    /** Of a hundred requests of a client that writes, too. */
    private static final int READS = 45;

    private static final long BACK_OFF_MS = 20;

    /** Versions to choose from when it is guessed; guesses must hit now and then. */
    private static final int GUESSES = 4;

    private final Recorder recorder;

    /** Draws and records the requests in place of this class; null: it does so itself. */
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
     * What the load is.
     *
     * @param thinkMs that each client rests between two requests, on average; 0: none
     * @param prefix of all keys; another one for each run, because a history begins with keys that are not there
     * @param isPlain for somebody's own program: get, put and cas by value only, and as in Maelstrom's lin-kv keys and values are
     *     numbers. The prefix is the first key then
     */
    public record Options(int clients, int keys, long seed, long thinkMs, String prefix, boolean isPlain) {
        public Options(int clients, int keys, long seed, long thinkMs, String prefix) {
            this(clients, keys, seed, thinkMs, prefix, false);
        }
    }

    /** Starts the clients. */
    public static CheckLoad start(Recorder recorder, List<KvClient> connections, Options options) {
        return start(recorder, connections, options, Time.REAL);
    }

    /** As above, with another time than that of this machine. */
    public static CheckLoad start(Recorder recorder, List<KvClient> connections, Options options, Time time) {
        return start(new CheckLoad(recorder, null, options, time), connections, options);
    }

    /** Starts clients that make transactions. */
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

    /** Requests so far that were answered. */
    public long answered() {
        return answered.get();
    }

    public long failed() {
        return failed.get();
    }

    public long unknown() {
        return unknown.get();
    }

    /** Why a request last had no result; null: all had one. */
    public String lastFailure() {
        return lastFailure;
    }

    /** Sends nothing any more. */
    public void stop() {
        stopped = true;
    }

    /** Waits until all is answered. @return false if that is not so after {@code ms} */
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
            } catch (RuntimeException | Error e) { // Futures would swallow it.
                broken(e);
            }
        }

        private String key(int number, int life) {
            return isPlain
                    ? Long.toString(Long.parseLong(prefix) + (long) life * lives.length() + number)
                    : prefix + number + (life == 0 ? "" : "-" + life);
        }

        /** A cas expects what was last read or written; a program that refuses the first one gets no more. */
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

        /** Values are unique, so that a read names its write. */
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

        /** @param result null for a transaction, whose keys are not kept here */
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
            } catch (RuntimeException | Error e) { // As above.
                broken(e);
            }
        }

        /** Of a write to this key nobody knows whether it happens. */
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
