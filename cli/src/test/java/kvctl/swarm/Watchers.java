package kvctl.swarm;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Watch;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Shards;

/**
 * The watchers of a phase that includes {@link Operation#WATCH}. They use server-sent events in an HTTP phase and the
 * native protocol otherwise, because RESP has no watches. In a phase with slow readers, half of them are slow.
 */
final class Watchers implements AutoCloseable {
    private static final int COUNT = 4;

    /** A native watch of a prefix buffers one response for each shard in the test's heap. */
    private static final long MAX_BUFFERED_BYTES = 16L << 20;

    private final RunContext context;
    private final Phase phase;
    private final Workers workers;
    private final List<Runnable> closeActions = new ArrayList<>();
    private volatile boolean isClosed;

    Watchers(RunContext context, Phase phase) {
        this.context = context;
        this.phase = phase;
        this.workers = new Workers(context.violations());
    }

    void start(RequestGenerator generator, SplittableRandom random) {
        boolean watchesPrefix =
                (long) context.scenario().layout().shards() * phase.maxValueBytes() <= MAX_BUFFERED_BYTES;
        for (int i = 0; i < COUNT && phase.operations().contains(Operation.WATCH); i++) {
            boolean isSlow = phase.clients().slowReaders() > 0 && i % 2 == 0;
            if (phase.clients().protocol() == Protocol.HTTP) {
                HttpConnection connection = new HttpConnection(context.cluster(), i, isSlow);
                closeActions.add(connection::close);
                repeatUntilClosed(connection::watchUntilClosed);
            } else {
                KvClient client = context.cluster().newClient();
                String key = generator.randomKey(random);
                Supplier<Watch> watch =
                        watchesPrefix && i < 2 ? () -> client.watchPrefix(KeySpace.PREFIX) : () -> client.watch(key);
                closeActions.add(client::close);
                repeatUntilClosed(() -> consume(watch, isSlow));
            }
        }
    }

    private void repeatUntilClosed(Runnable watch) {
        workers.start("watcher", () -> {
            while (!isClosed) {
                watch.run();
                Workers.pause();
            }
        });
    }

    /** Checks that the events of each shard have increasing versions and intact values. */
    private void consume(Supplier<Watch> opener, boolean isSlow) {
        Map<Integer, Long> versions = new HashMap<>();
        try (Watch watch = opener.get()) {
            while (!isClosed) {
                List<KeyEvent> events = watch.next();
                long version = events.get(0).version();
                int shard = Shards.forKey(
                        events.get(0).key(), context.scenario().layout().shards());
                Long previous = versions.put(shard, version);
                if (previous != null && previous >= version) {
                    context.violations()
                            .add(Property.WATCH, "a watch reported version " + version + " after " + previous);
                }
                for (KeyEvent event : events) {
                    if (event.kind() == KeyEvent.Kind.PUT && Values.parse(event.value()) == null) {
                        context.violations().add(Property.WATCH, "a watch reported a corrupt value");
                    }
                }
                LockSupport.parkNanos(isSlow ? Connection.SLOW_READ_PAUSE.toNanos() : 0);
            }
        } catch (KvException e) {
            // A watch fails if it falls too far behind, and when its client is closed.
        }
    }

    @Override
    public void close() {
        isClosed = true;
        closeActions.forEach(Runnable::run);
        workers.join();
    }
}
