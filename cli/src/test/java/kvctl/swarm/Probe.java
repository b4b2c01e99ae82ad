package kvctl.swarm;

import java.time.Duration;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** A client that sends one small put and get at a time, over each protocol in turn, throughout the load. */
final class Probe implements AutoCloseable {
    /** This limit detects starvation. It is far above the latency of a loaded machine, and of an election. */
    static final Duration MAX_WAIT = Duration.ofSeconds(10);

    private static final String KEY = "probe";

    private final RunContext context;
    private final ConnectionFactory factory;
    private final Workers workers;
    private volatile boolean isClosed;
    private volatile long longestWaitMs;

    Probe(RunContext context) {
        this.context = context;
        this.factory = context.newConnectionFactory();
        this.workers = new Workers(context.violations());
    }

    void start() {
        List<Connection> connections =
                Stream.of(Protocol.values()).map(factory::open).toList();
        workers.start("probe", () -> {
            for (int round = 0; !isClosed; round++) {
                Protocol protocol = Protocol.values()[round % connections.size()];
                Connection connection = connections.get(protocol.ordinal());
                retryUntilServed(protocol, connection, () -> Request.smallPut(context.model(), KEY));
                retryUntilServed(protocol, connection, () -> Request.read(context.model(), Operation.GET, KEY));
            }
        });
    }

    private void retryUntilServed(Protocol protocol, Connection connection, Supplier<Request> requests) {
        long startNs = System.nanoTime();
        Request request;
        long waitedMs;
        do {
            request = requests.get();
            connection.execute(List.of(request));
            context.checkOutcome(request, false);
            waitedMs = context.faults().uptimeSince(startNs).toMillis();
            Workers.pause();
        } while (request.outcome() != Outcome.OK && waitedMs <= MAX_WAIT.toMillis() && !isClosed);
        longestWaitMs = Math.max(longestWaitMs, waitedMs);
        if (waitedMs > MAX_WAIT.toMillis()) {
            context.violations()
                    .add(Property.PROBE, "waited " + waitedMs + " ms over " + protocol + "; last attempt: " + request);
        }
    }

    long longestWaitMs() {
        return longestWaitMs;
    }

    @Override
    public void close() {
        isClosed = true;
        factory.close();
        workers.join();
    }
}
