package kvctl.client;

import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import kvctl.protocol.Hello;
import kvctl.watch.WatchBufferLimit;

/**
 * A decorator that adds a {@link TaskScheduler} to a {@link Transport} that has none, such as a simulated one. The
 * scheduler shares the transport's single timer with the client's requests.
 */
final class SchedulingTransport implements Transport, WatchBufferLimit {
    private final Transport delegate;
    private final TaskScheduler scheduler;

    /** The time for which the client has requested its timer callback. */
    private long wakeAtMs = Long.MAX_VALUE;

    /** The time for which the delegate's timer is set. */
    private long timerMs = Long.MAX_VALUE;

    private SchedulingTransport(Transport delegate) {
        this.delegate = delegate;
        this.scheduler = new TaskScheduler(delegate::nowMs, this::updateTimer);
    }

    static Transport wrapIfNeeded(Transport transport) {
        return transport instanceof SocketTransport ? transport : new SchedulingTransport(transport);
    }

    /** Returns the scheduler of a transport that {@link #wrapIfNeeded} returned. */
    static TaskScheduler schedulerOf(Transport transport) {
        return transport instanceof SocketTransport socket
                ? socket.scheduler()
                : ((SchedulingTransport) transport).scheduler;
    }

    @Override
    public void start(Runnable onTimer, Consumer<Throwable> onFailure) {
        delegate.start(() -> handleTimer(onTimer), failure -> {
            onFailure.accept(failure);
            scheduler.stop();
        });
    }

    private void handleTimer(Runnable onTimer) {
        timerMs = Long.MAX_VALUE;
        if (wakeAtMs <= nowMs()) {
            wakeAtMs = Long.MAX_VALUE;
            onTimer.run();
        }
        scheduler.runDueTasks();
        updateTimer();
    }

    @Override
    public void wakeAt(long atMs) {
        wakeAtMs = atMs;
        updateTimer();
    }

    private void updateTimer() {
        long nextMs = Math.min(wakeAtMs, scheduler.nextDueMs());
        if (nextMs < timerMs) {
            timerMs = nextMs;
            delegate.wakeAt(nextMs);
        }
    }

    @Override
    public void stop() {
        delegate.stop();
        scheduler.stop();
    }

    @Override
    public int maxWatchBufferBytes() {
        return delegate instanceof WatchBufferLimit limit ? limit.maxWatchBufferBytes() : DEFAULT_BYTES;
    }

    @Override
    public long nowMs() {
        return delegate.nowMs();
    }

    @Override
    public long epochMs() {
        return delegate.epochMs();
    }

    @Override
    public RandomGenerator random() {
        return delegate.random();
    }

    @Override
    public boolean execute(Runnable task) {
        return delegate.execute(task);
    }

    @Override
    public boolean inLoop() {
        return delegate.inLoop();
    }

    @Override
    public Link connect(String address, Supplier<Hello> hello, Listener listener) {
        return delegate.connect(address, hello, listener);
    }
}
