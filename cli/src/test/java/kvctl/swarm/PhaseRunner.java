package kvctl.swarm;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;

/** Runs the clients of one phase, each on its own thread, and checks that all of them make progress. */
final class PhaseRunner {
    private static final int SLOW_READER_PIPELINE_DEPTH = 16;

    private final RunContext context;
    private final Phase phase;
    private final RequestGenerator generator;
    private final SplittableRandom random;
    private final CompletableFuture<Void> started = new CompletableFuture<>();
    private final Map<Outcome, Integer> outcomeCounts = new ConcurrentHashMap<>();
    private volatile String lastFailure = "none";
    private volatile boolean hasExecutedWrite;
    private volatile boolean isEnding;
    private volatile boolean isStopped;

    PhaseRunner(RunContext context, Phase phase, SplittableRandom random) {
        this.context = context;
        this.phase = phase;
        this.generator = new RequestGenerator(context.scenario(), phase, context.model());
        this.random = random;
    }

    /** Runs the phase for the given time, waits for its clients, and returns a summary of the outcomes. */
    String run(Duration duration) {
        long startNs = System.nanoTime();
        Workers clients = new Workers(context.violations());
        Workers slowReaders = new Workers(context.violations());
        Watchers watchers = new Watchers(context, phase);
        try (watchers;
                ConnectionFactory connections = context.newConnectionFactory();
                ConnectionFactory slowConnections = context.newConnectionFactory()) {
            try {
                watchers.start(generator, random);
                startClients(clients, connections);
                startSlowReaders(slowReaders, slowConnections);
                started.complete(null);
                Workers.awaitCondition(duration, () -> context.isAborted() || isPreloadComplete());
                finish(clients, connections);
            } finally {
                isStopped = true;
                started.complete(null);
            }
        }
        clients.join();
        slowReaders.join();
        return new TreeMap<>(outcomeCounts) + " in " + TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNs)
                + " ms; last failure: " + lastFailure;
    }

    private boolean isPreloadComplete() {
        return phase.isPreload()
                && outcomeCounts.getOrDefault(Outcome.OK, 0) >= phase.keys().count();
    }

    private void finish(Workers clients, ConnectionFactory connections) {
        if (phase.storesValues() && !awaitUnlessAborted(() -> hasExecutedWrite)) {
            context.violations().add(Property.PROGRESS, "no write was executed; last failure: " + lastFailure);
            return;
        }
        isEnding = true;
        if (phase.clients().isOversubscribed()) {
            connections.cancelRequests();
        }
        if (!awaitUnlessAborted(() -> clients.runningCount() == 0)) {
            context.violations()
                    .add(
                            Property.PROGRESS,
                            clients.runningCount() + " clients were not served; last failure: " + lastFailure);
        }
    }

    private boolean awaitUnlessAborted(BooleanSupplier condition) {
        long startNs = System.nanoTime();
        while (!context.isAborted() && !condition.getAsBoolean()) {
            if (context.faults().uptimeSince(startNs).compareTo(Connection.CLIENT_TIMEOUT) > 0) {
                return false;
            }
            Workers.pause();
        }
        return true;
    }

    private void startClients(Workers clients, ConnectionFactory connections) {
        for (int i = 0; i < phase.clients().count(); i++) {
            Connection connection = connections.open(phase.clients().protocol());
            SplittableRandom clientRandom = random.split();
            String ownKey = "client:" + i;
            clients.start("client", () -> runClient(connection, clientRandom, ownKey));
        }
    }

    /**
     * Sends requests until the phase ends and the client has been served at least once. After the end of an
     * oversubscribed phase, a small put is sufficient.
     */
    private void runClient(Connection connection, SplittableRandom clientRandom, String ownKey) {
        started.join();
        boolean wasServed = false;
        while (!isStopped && !(isEnding && wasServed)) {
            List<Request> batch = isEnding && phase.clients().isOversubscribed()
                    ? List.of(Request.smallPut(context.model(), ownKey))
                    : generator.nextBatch(clientRandom);
            connection.execute(batch);
            batch.forEach(generator::onCompleted);
            batch.forEach(this::record);
            if (batch.stream().anyMatch(request -> request.outcome().wasServed())) {
                wasServed = true;
            } else {
                Workers.pause();
            }
        }
        connection.close(); // A node at its connection limit can now accept a client that is still waiting.
    }

    private void record(Request request) {
        Outcome outcome = request.outcome();
        outcomeCounts.merge(outcome, 1, Integer::sum);
        context.checkOutcome(request, phase.clients().isOversubscribed());
        if (request.operation.storesValue() && (outcome.wasServed() || outcome == Outcome.INVALID)) {
            hasExecutedWrite = true;
        }
        if (!outcome.wasServed() && outcome != Outcome.CANCELLED && outcome != Outcome.UNSENT) {
            lastFailure = request.toString();
        }
    }

    /** Starts the slow readers. A node may disconnect them, so their results are checked but their progress is not. */
    private void startSlowReaders(Workers slowReaders, ConnectionFactory connections) {
        for (int i = 0; i < phase.clients().slowReaders(); i++) {
            Connection connection = connections.openSlowReader(phase.clients().protocol());
            SplittableRandom readerRandom = random.split();
            slowReaders.start("slow-reader", () -> {
                while (!isStopped) {
                    connection.execute(Stream.generate(() -> generator.randomKey(readerRandom))
                            .limit(SLOW_READER_PIPELINE_DEPTH)
                            .map(key -> Request.read(context.model(), Operation.GET, key))
                            .toList());
                    Workers.pause();
                }
            });
        }
    }
}
