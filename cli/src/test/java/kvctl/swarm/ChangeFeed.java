package kvctl.swarm;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Result;
import kvctl.client.Watch;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Txn;

/**
 * The only writer of the keys and channels that the fleet watches. It makes one change at a time and repeats it until
 * it succeeds, so the events that each watch must deliver are known exactly. Every change is conditional on the key's
 * version, and fails if an earlier one was lost or applied twice. One thread at a time makes changes.
 */
final class ChangeFeed implements AutoCloseable {
    static final String PREFIX = "fleet:";

    /** Outlasts a restart of all nodes, so that the client resolves every write that is in doubt. */
    private static final Duration WRITE_TIMEOUT = Duration.ofMinutes(2);

    private static final int MAX_RESUMED_KEYS = 16;

    private final RunContext context;
    private final KvClient client;
    private final SplittableRandom random;
    private final List<Event> log = new CopyOnWriteArrayList<>();

    /** The version of each key that has been changed, or 0 if the key has been deleted. */
    private final Map<String, Long> versions = new HashMap<>();

    private int changeCount;
    private volatile boolean isClosed;

    ChangeFeed(RunContext context, SplittableRandom random) {
        this.context = context;
        this.client = context.cluster().newClient(WRITE_TIMEOUT);
        this.random = random;
    }

    /** Returns the name of a key, which is also the name of a channel. No name is a prefix of another. */
    static String key(int index) {
        return PREFIX + "{" + index + "}";
    }

    KvClient client() {
        return client;
    }

    /** Returns a checker for the events of all later changes. */
    EventChecker newChecker(KeyEvent.Scope scope, String watched) {
        return new EventChecker(log, context.scenario().layout().shards(), scope, watched);
    }

    /** Makes the next change: in turn a transaction that also publishes a message, a compare-and-set, and a delete. */
    void makeChange() {
        String key = key(
                random.nextBoolean()
                        ? 0
                        : random.nextInt(context.scenario().fleet().keys()));
        long version = versions.getOrDefault(key, 0L);
        int step = changeCount++ % 3;
        String value = Integer.toString(changeCount);
        if (step == 2 && version != 0) {
            log.add(new Event(KeyEvent.Kind.DELETE, key, ""));
            write(key, () -> client.delete(key, version));
            versions.put(key, 0L);
        } else if (step == 1) {
            log.add(new Event(KeyEvent.Kind.PUT, key, value));
            versions.put(key, write(key, () -> client.cas(key, version, value)));
        } else {
            String copy = key + ":copy";
            log.add(new Event(KeyEvent.Kind.PUT, key, value));
            log.add(new Event(KeyEvent.Kind.PUT, copy, value));
            log.add(new Event(KeyEvent.Kind.MESSAGE, key, value));
            Txn txn = Txn.when(Txn.Condition.version(key, version))
                    .then(Txn.Write.put(key, value), Txn.Write.put(copy, value), Txn.Write.publish(key, value));
            versions.put(key, write(key, () -> client.txn(txn)));
        }
    }

    /** Repeats a write while it is refused, and returns the new version. */
    private long write(String key, Supplier<Result> request) {
        long startNs = System.nanoTime();
        while (!isClosed && !context.isAborted()) {
            try {
                Result result = request.get();
                context.model().countUncoveredWrites(2);
                if (!result.done()) {
                    context.violations()
                            .add(Property.MODEL, "the only writer of " + key + " found version " + result.version());
                }
                return result.version();
            } catch (KvException e) {
                boolean mayRetry = e.outcome() == KvException.Outcome.NOT_APPLIED
                        && context.faults().uptimeSince(startNs).compareTo(Connection.CLIENT_TIMEOUT) < 0;
                if (!mayRetry && !isClosed) {
                    context.violations().add(Property.PROGRESS, "a change of " + key + " failed: " + e.getMessage());
                }
                Workers.pause();
            }
        }
        return 0;
    }

    /**
     * Checks that a watch can start from the current version of a key, even if the node has discarded the events since
     * then. For a key that has never existed, that version is 0.
     */
    void checkWatchesResume() {
        versions.entrySet().stream().limit(MAX_RESUMED_KEYS).forEach(entry -> {
            checkWatchResumes(entry.getKey() + ":missing", 0);
            if (entry.getValue() != 0) {
                checkWatchResumes(entry.getKey(), entry.getValue());
            }
        });
    }

    private void checkWatchResumes(String key, long version) {
        try (Watch watch = client.watch(KeyEvent.Scope.KEY, key, Long.toString(version))) {
            client.await(watch.begun());
        } catch (KvException e) {
            if (!FleetClient.namesLimit(e) || context.scenario().layout().hasDefaultCapacity()) {
                context.violations()
                        .add(Property.WATCH, "a watch of " + key + " from " + version + " failed: " + e.getMessage());
            }
        }
    }

    @Override
    public void close() {
        isClosed = true;
        client.close();
    }
}
