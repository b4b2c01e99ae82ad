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
 * Clients that send requests side by side until they are stopped or all are sent: each the next one when its last is
 * answered, or if the plan has a rate, when one is due and a client is free. They have no threads: each goes on where
 * its answer arrives. Safe to use from any thread.
 */
public final class Load {
    /** Who fails at once (all nodes down) should wait a little, or the loop turns as fast as it can. */
    private static final long BACK_OFF_MS = 20;

    /** As in YCSB. */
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

    /** Clients with nothing to do, and below it what they share. */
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
     * Starts the plan's clients.
     *
     * @param connections the clients take turns in choosing one
     * @param course begins now; null: nobody wants to know it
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

    /** Sends nothing any more. What is under way is still waited for, see {@link #await}. */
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
     * Waits until everything that is to be sent is sent and answered.
     *
     * @return false if that is not so after {@code ms}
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

    /** Gives free clients what is due, and comes again when the next request is. */
    private void sendDue() {
        while (true) {
            Client client;
            long number;
            long dueNs;
            synchronized (free) {
                if (free.isEmpty()) {
                    return; // Who gets free comes here.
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

    /** A pace needs a timer finer than milliseconds, so it works on real time only. */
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

    /** @param inserted number of the new key that it brings; -1: none */
    private record Sent(Workload.Op op, byte[] key, int inserted, long dueNs) {}

    /**
     * What came back.
     *
     * @param found there was what was asked for
     * @param node that answered, for {@code groupId}; null: several
     */
    private record Answer(boolean found, String node, int groupId) {
        static final Answer NONE = new Answer(false, null, Result.NO_GROUP);

        static Answer of(Result result, boolean found) {
            return new Answer(found, result.node(), result.groupId());
        }
    }

    /** One request at a time, on any thread. */
    private final class Client {
        private final KvClient client;
        private final SplittableRandom random;

        Client(KvClient client, SplittableRandom random) {
            this.client = client;
            this.random = random;
        }

        /** @param dueNs the wait counts from here */
        void send(int number, long dueNs) {
            try {
                Workload workload = plan.workload();
                Workload.Op op = plan.fill() ? Workload.Op.WRITE : workload.next(random.nextInt(100));
                boolean inserts = op == Workload.Op.WRITE && !plan.fill() && workload.inserts();
                int key = plan.fill() ? number : inserts ? keys.insert() : keys.choose(workload.choice(), random);
                Sent request = new Sent(op, keys.get(key), inserts ? key : -1, dueNs);
                request(op, request.key()).whenComplete((answer, error) -> answered(request, answer, error));
            } catch (RuntimeException | Error e) { // Futures would swallow it, and nobody would ever be done.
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
            } catch (RuntimeException | Error e) { // As above.
                broken(e);
            }
        }
    }
}
