package kvctl.node.gateway;

import io.netty.channel.EventLoop;
import java.util.SplittableRandom;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import kvctl.client.Transport;
import kvctl.net.ScanBufferLimit;
import kvctl.node.auth.NodeIdentity;
import kvctl.node.loop.MonotonicClock;
import kvctl.node.server.Server;
import kvctl.platform.SystemRandom;
import kvctl.protocol.Hello;
import kvctl.protocol.Tls;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The {@link Transport} of the client that is embedded in a node. It runs on the node's Netty event loop, as do its
 * connections. Requests for the local node go directly into its inbox, without a socket; other nodes are reached over
 * ordinary client connections.
 */
final class EmbeddedClientTransport implements Transport, ScanBufferLimit {
    private static final Logger LOG = LoggerFactory.getLogger(EmbeddedClientTransport.class);

    private final EventLoop eventLoop;
    private final Server server;
    private final Supplier<@Nullable Tls> tls;
    private final String localAddress;
    private final long maxLocalResponseBytes;
    private final long requestTimeoutMs;
    private final RandomGenerator random = new SplittableRandom(SystemRandom.nextLong());
    private Runnable wakeUpTask;
    private Consumer<Throwable> failureHandler;
    private long wakeAtMs = Long.MAX_VALUE;
    private long timerDueMs = Long.MAX_VALUE;
    private @Nullable ScheduledFuture<?> timer;
    private volatile boolean stopped;

    /**
     * Creates a transport that runs on the given event loop.
     *
     * @param self the local node, with its address and its TLS configuration
     * @param maxLocalResponseBytes the limit on responses from the local node that are waiting for the event loop;
     *     beyond it, reads are rejected with BUSY
     * @param requestTimeoutMs the client's request timeout
     */
    EmbeddedClientTransport(
            EventLoop eventLoop, Server server, NodeIdentity self, long maxLocalResponseBytes, long requestTimeoutMs) {
        this.eventLoop = eventLoop;
        this.server = server;
        this.tls = self::tls;
        this.localAddress = self.node().host() + ":" + self.node().port();
        this.requestTimeoutMs = requestTimeoutMs;
        this.maxLocalResponseBytes = maxLocalResponseBytes;
    }

    @Override
    public long nowMs() {
        return MonotonicClock.nowMs();
    }

    @Override
    public long epochMs() {
        return System.currentTimeMillis();
    }

    @Override
    public RandomGenerator random() {
        return random;
    }

    @Override
    public void start(Runnable wakeUp, Consumer<Throwable> onFailure) {
        wakeUpTask = wakeUp;
        failureHandler = onFailure;
    }

    @Override
    public boolean execute(Runnable task) {
        if (stopped) {
            return false;
        }
        try {
            eventLoop.execute(() -> runCallback(task));
            return true;
        } catch (RejectedExecutionException e) {
            return false;
        }
    }

    /**
     * Runs a client callback. The first callback that throws stops the transport, and its exception is passed to the
     * failure handler.
     */
    void runCallback(Runnable callback) {
        try {
            callback.run();
        } catch (RuntimeException | Error e) {
            if (!stopped) {
                stopped = true;
                LOG.error("the node's embedded client failed", e);
                failureHandler.accept(e);
            }
        }
    }

    /** Returns whether the node has memory for a response of this size from another node. */
    boolean canBufferResponse(int bytes) {
        return server.canBufferResponse(bytes);
    }

    @Override
    public int maxScanBufferBytes() {
        return EmbeddedClients.MAX_SCAN_BUFFER_BYTES;
    }

    String localAddress() {
        return localAddress;
    }

    long requestTimeoutMs() {
        return requestTimeoutMs;
    }

    /** Returns whether the embedded client has been closed or has failed. */
    boolean isStopped() {
        return stopped;
    }

    @Override
    public boolean inLoop() {
        return eventLoop.inEventLoop();
    }

    /**
     * Schedules the client's next wake-up. The single timer is rescheduled only for an earlier time, because every
     * request moves the wake-up time slightly later.
     */
    @Override
    public void wakeAt(long atMs) {
        wakeAtMs = atMs;
        if (atMs < timerDueMs) {
            if (timer != null) {
                timer.cancel(false);
            }
            timerDueMs = atMs;
            timer = eventLoop.schedule(this::onTimer, Math.max(0, atMs - nowMs()), TimeUnit.MILLISECONDS);
        }
    }

    private void onTimer() {
        timerDueMs = Long.MAX_VALUE;
        long dueMs = wakeAtMs;
        if (stopped || dueMs == Long.MAX_VALUE) {
            return;
        }
        if (dueMs > nowMs()) {
            wakeAt(dueMs);
        } else {
            wakeAtMs = Long.MAX_VALUE;
            runCallback(wakeUpTask);
        }
    }

    @Override
    public Link connect(String address, Supplier<Hello> hello, Listener listener) {
        return address.equals(localAddress)
                ? new LoopbackLink(this, server, hello, listener, maxLocalResponseBytes)
                : new RemoteNodeLinkPair(
                        listener,
                        each -> new RemoteNodeLink(this, hello, each).startConnecting(address, tls.get(), eventLoop));
    }

    @Override
    public void stop() {
        stopped = true;
    }
}
