package kvctl.swarm;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.protocol.KeyEvent;

/**
 * Runs the scenario's short jobs during the load. Each job is a new client, so anything that a node keeps for a client
 * that has left accumulates.
 */
final class ShortJobs implements AutoCloseable {
    /** The prefix of the native jobs' keys, whose writes are too many for the model. Its hash tag selects one shard. */
    static final String PREFIX = "job:{job}";

    static final int LARGE_BURST = 1_000;

    private static final int THREADS = 2;

    /** The time for which jobs with large bursts go on after the last phase, so that enough of them complete. */
    private static final Duration EXTRA_TIME = Duration.ofSeconds(10);

    private final RunContext context;
    private final Scenario.Jobs jobs;
    private final Workers workers;
    private final AtomicInteger startedCount = new AtomicInteger();
    private final AtomicInteger completedCount = new AtomicInteger();
    private volatile boolean isStopped;

    ShortJobs(RunContext context) {
        this.context = context;
        this.jobs = context.scenario().jobs();
        this.workers = new Workers(context.violations());
    }

    void start() {
        for (int i = 0; i < THREADS; i++) {
            String prefix = PREFIX + i + ":";
            workers.start("job", () -> {
                while (!isStopped && !context.isAborted() && startedCount.incrementAndGet() <= jobs.count()) {
                    if (jobs.protocol() == Protocol.NATIVE ? runNativeJob(prefix) : runGatewayJob()) {
                        completedCount.incrementAndGet();
                    } else {
                        Workers.pause();
                    }
                }
            });
        }
    }

    /** Runs a job that also leaves a watch open when it disconnects. Returns whether the job completed. */
    private boolean runNativeJob(String prefix) {
        String markerKey = prefix + "done";
        String marker = Integer.toString(startedCount.get());
        try (KvClient client = context.cluster().newClient()) {
            client.watch(KeyEvent.Scope.KEY, prefix + "cancel", null);
            context.model().countUncoveredWrites(jobs.burst() + 1);
            client.await(CompletableFuture.allOf(IntStream.range(0, jobs.burst())
                    .mapToObj(index -> client.putAsync(prefix + index, "x"))
                    .toArray(CompletableFuture<?>[]::new)));
            client.put(markerKey, marker);
            String found = client.get(markerKey);
            // After a fault, the marker of an earlier job may be in doubt and take effect late.
            if (!marker.equals(found) && (found == null || !context.faults().hasFaultBegun())) {
                context.violations().add(Property.MODEL, "a job wrote the marker " + marker + " and read " + found);
            }
            return true;
        } catch (KvException e) {
            context.checkFailure("a job", e);
            return false;
        }
    }

    private boolean runGatewayJob() {
        try (ConnectionFactory factory = context.newConnectionFactory()) {
            List<Request> burst = IntStream.range(0, jobs.burst())
                    .mapToObj(index -> Request.smallPut(context.model(), "burst:" + index))
                    .toList();
            factory.open(jobs.protocol()).execute(burst);
            burst.forEach(request -> context.checkOutcome(request, false));
            return burst.stream().allMatch(request -> request.outcome() == Outcome.OK);
        }
    }

    /** Stops the jobs once the phases have ended, and returns a summary. */
    String finish() {
        Workers.awaitCondition(
                jobs.burst() == LARGE_BURST ? EXTRA_TIME : Duration.ZERO, () -> workers.runningCount() == 0);
        // The load or an outage may have left no time for a job to complete.
        Workers.awaitCondition(
                Connection.CLIENT_TIMEOUT, () -> completedCount.get() > 0 || workers.runningCount() == 0);
        close();
        if (completedCount.get() == 0 && !context.isAborted()) {
            context.violations().add(Property.PROGRESS, "no job completed");
        }
        return completedCount + " completed";
    }

    @Override
    public void close() {
        isStopped = true;
        workers.join();
    }
}
