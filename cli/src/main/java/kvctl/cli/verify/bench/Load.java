package kvctl.cli.verify.bench;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import kvctl.client.KvClient;
import kvctl.client.Result;
import kvctl.cluster.view.Time;

/**
 * Generates benchmark load from concurrent clients until it is stopped or all requests have been sent. In a closed-loop
 * run, each client sends its next request when the previous one completes. In an open-loop run, a request is sent when
 * it is due and a client is idle. Clients have no threads of their own and continue on the thread that delivers their
 * response. This class is thread-safe.
 */
public final class Load {
    /**
     * How long a client waits after a failure. Without this delay, immediate failures (when all nodes are down) would
     * cause a busy loop.
     */
    private static final long BACK_OFF_MS = 20;

    /** The maximum number of rows per scan, as in YCSB. */
    private static final int SCAN_ROWS_MAX = 100;

    private final Plan plan;
    private final KeySpace keys;
    private final Values values;
    private final Time time;
    private final long beginNs;
    private final Statistics statistics;
    private final TimeSeries course;
    private final AtomicInteger running;
    private final CompletableFuture<Void> done = new CompletableFuture<>();
    private final AtomicReference<Throwable> bug = new AtomicReference<>();

    /** The clients that have no request in flight. This queue's monitor also guards the three fields below. */
    private final Deque<Client> free = new ArrayDeque<>();

    private long sent;
    private long requests;
    private boolean waits;

    private Load(Plan plan, KeySpace keys, Time time, TimeSeries course) {
        this.plan = plan;
        this.keys = keys;
        this.values = new Values(plan.data().seed(), plan.data().valueBytes());
        this.time = time;
        this.beginNs = course == null ? time.nowNs() : course.beginNs();
        this.course = course;
        this.statistics = new Statistics(beginNs);
        this.running = new AtomicInteger(plan.clients());
        this.requests = plan.isOpen() ? plan.due() : plan.requests() == 0 ? Long.MAX_VALUE : plan.requests();
    }

    /**
     * Creates a load generator and starts the plan's clients.
     *
     * @param connections the connections, which are assigned to the clients round-robin
     * @param timeSeries a time series that starts now and receives every completed request, or null if none is needed
     */
    static Load start(Plan plan, KeySpace keys, List<KvClient> connections, Time time, TimeSeries course) {
        Load load = new Load(plan, keys, time, course);
        SplittableRandom random = new SplittableRandom(plan.data().seed());
        for (int i = 0; i < plan.clients(); i++) {
            load.isFree(load.new Client(connections.get(i % connections.size()), random.split()));
        }
        return load;
    }

    Statistics statistics() {
        return statistics;
    }

    /** Stops sending new requests. Use {@link #await} to wait for those that are still in flight. */
    void stop() {
        long nowNs = time.nowNs();
        synchronized (free) {
            long due = plan.isOpen() ? (long) Math.ceil((nowNs - beginNs) / 1e9 * plan.rate()) : 0;
            statistics.end(nowNs, Math.max(0, Math.min(requests, due) - sent));
            requests = sent;
        }
        sendDue();
    }

    /**
     * Waits until all requests have been sent and have completed.
     *
     * @return false if that has not happened within {@code timeoutMs}
     */
    boolean await(long ms) throws InterruptedException {
        boolean isDone = time.await(done, ms);
        if (bug.get() != null) {
            throw new IllegalStateException("a client broke", bug.get());
        }
        return isDone;
    }

    private void isFree(Client client) {
        synchronized (free) {
            free.add(client);
        }
        sendDue();
    }

    /**
     * Dispatches the requests that are due to idle clients, and schedules itself to run again when the next request is
     * due.
     */
    private void sendDue() {
        while (true) {
            Client client;
            long number;
            long dueNs;
            synchronized (free) {
                if (free.isEmpty()) {
                    return; // This method runs again when a client becomes idle.
                }
                long nowNs = time.nowNs();
                dueNs = plan.isOpen() ? beginNs + (long) (sent * 1e9 / plan.rate()) : nowNs;
                if (sent < requests && dueNs - nowNs > 0) {
                    comeAgainIn(dueNs - nowNs);
                    return;
                }
                client = free.poll();
                number = sent < requests ? sent++ : -1;
            }
            if (number < 0) {
                end();
            } else {
                client.send((int) number, dueNs);
            }
        }
    }

    /**
     * Schedules the next dispatch of requests. Pacing needs a timer with sub-millisecond resolution, so it always uses
     * real time rather than the simulated clock.
     */
    private void comeAgainIn(long ns) {
        if (!waits) {
            waits = true;
            CompletableFuture.delayedExecutor(ns, TimeUnit.NANOSECONDS, Runnable::run)
                    .execute(() -> {
                        synchronized (free) {
                            waits = false;
                        }
                        sendDue();
                    });
        }
    }

    private void end() {
        if (running.decrementAndGet() == 0) {
            statistics.end(time.nowNs(), 0);
            done.complete(null);
        }
    }

    private void broken(Throwable cause) {
        bug.compareAndSet(null, cause);
        synchronized (free) {
            requests = sent;
        }
        done.complete(null);
    }

    /**
     * A request that is in flight.
     *
     * @param insertedIndex the index of the new key that the request inserts, or -1 if it is not an insert
     */
    private record Sent(Workload.Op op, byte[] key, int inserted, long dueNs) {}

    /**
     * The result of a successful benchmark request.
     *
     * @param found whether the requested data existed
     * @param node the node that served the request for group {@code groupId}, or null if several nodes were involved
     */
    private record Answer(boolean found, String node, int groupId) {
        static final Answer NONE = new Answer(false, null, Result.NO_GROUP);

        static Answer of(Result result, boolean found) {
            return new Answer(found, result.node(), result.groupId());
        }
    }

    /** A logical client, which has at most one request in flight and may run on any thread. */
    private final class Client {
        private final KvClient client;
        private final SplittableRandom random;

        Client(KvClient client, SplittableRandom random) {
            this.client = client;
            this.random = random;
        }

        /**
         * Chooses an operation and a key, and sends the request.
         *
         * @param dueNs the time from which the request's latency is measured
         */
        void send(int number, long dueNs) {
            try {
                Workload workload = plan.workload();
                Workload.Op op = plan.fill() ? Workload.Op.WRITE : workload.next(random.nextInt(100));
                boolean inserts = op == Workload.Op.WRITE && !plan.fill() && workload.inserts();
                int key = plan.fill() ? number : inserts ? keys.insert() : keys.choose(workload.choice(), random);
                Sent request = new Sent(op, keys.get(key), inserts ? key : -1, dueNs);
                request(op, request.key()).whenComplete((answer, error) -> answered(request, answer, error));
            } catch (RuntimeException | Error e) {
                // The future would swallow the exception, and the run would never finish.
                broken(e);
            }
        }

        private CompletableFuture<Answer> request(Workload.Op op, byte[] key) {
            return switch (op) {
                case READ -> client.getAsync(key).thenApply(result -> Answer.of(result, result.done()));
                case WRITE -> client.putAsync(key, values.next(random)).thenApply(result -> Answer.of(result, true));
                case RMW ->
                    client.getAsync(key)
                            .thenCompose(read -> client.putAsync(key, values.next(random))
                                    .thenApply(result -> Answer.of(result, read.done())));
                case SCAN ->
                    client.scan(plan.data().prefixBytes(), key, 1 + random.nextInt(SCAN_ROWS_MAX))
                            .rest()
                            .thenApply(rows -> new Answer(!rows.isEmpty(), null, Result.NO_GROUP));
            };
        }

        private void answered(Sent request, Answer answer, Throwable error) {
            try {
                long nowNs = time.nowNs();
                if (request.inserted() >= 0) {
                    keys.inserted(request.inserted());
                }
                if (course != null) {
                    boolean writes = request.op() == Workload.Op.WRITE || request.op() == Workload.Op.RMW;
                    Answer by = error == null ? answer : Answer.NONE;
                    TimeSeries.Wait wait = new TimeSeries.Wait(request.dueNs(), nowNs, by.node(), by.groupId());
                    course.ended(writes ? keys.shard(request.key()) : -1, wait, error == null);
                }
                if (error == null) {
                    statistics.answered(request.op(), answer.found(), request.dueNs(), nowNs);
                    isFree(this);
                } else {
                    statistics.failed(KvClient.failure(error));
                    time.later(BACK_OFF_MS, () -> isFree(this));
                }
            } catch (RuntimeException | Error e) {
                // The future would swallow the exception, and the run would never finish.
                broken(e);
            }
        }
    }
}
