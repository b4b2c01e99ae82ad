package kvctl.node.net;

import io.netty.channel.Channel;
import io.netty.channel.EventLoop;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Runs the cryptography of TLS handshakes on a thread of its own, and starts handshakes only as fast as that thread
 * completes them. In a burst of connections, the others wait with little memory. If all of them started at once, they
 * would evict each other from the {@link UnauthenticatedConnections}. This class is confined to the event loop.
 */
public final class TlsHandshakeQueue {
    private static final int MAX_PENDING_TASKS = 16;

    /** The thread is not started until the first handshake (HAZARDS A3). */
    private final ExecutorService executor;

    private final Map<Channel, Runnable> waiting = new LinkedHashMap<>();

    /** Atomic because a peer's connection may still submit tasks after it has moved to another event loop. */
    private final AtomicInteger pendingTasks = new AtomicInteger();

    public TlsHandshakeQueue(String nodeName) {
        this.executor = Executors.newSingleThreadExecutor(new DefaultThreadFactory(nodeName + "-tls", true));
    }

    boolean isBusy() {
        return pendingTasks.get() >= MAX_PENDING_TASKS;
    }

    /** Queues the start of a handshake until the thread is no longer {@linkplain #isBusy busy}. */
    void enqueue(Channel channel, Runnable startHandshake) {
        waiting.putIfAbsent(channel, startHandshake);
    }

    /** Removes a connection from the queue if it is waiting there. */
    void remove(Channel channel) {
        waiting.remove(channel);
    }

    /** Returns the executor for a connection's handshake tasks, which skips them once the connection is closed. */
    Executor executorFor(Channel channel) {
        EventLoop eventLoop = channel.eventLoop();
        return task -> submitTask(channel, eventLoop, task);
    }

    private void submitTask(Channel channel, EventLoop eventLoop, Runnable task) {
        executor.execute(() -> {
            try {
                if (channel.isOpen()) {
                    task.run();
                }
            } finally {
                notifyTaskDone(eventLoop);
            }
        });
        pendingTasks.incrementAndGet();
    }

    private void notifyTaskDone(EventLoop eventLoop) {
        try {
            eventLoop.execute(this::onTaskDone);
        } catch (RejectedExecutionException nodeIsStopping) {
            // No further handshake needs to start.
        }
    }

    private void onTaskDone() {
        pendingTasks.decrementAndGet();
        while (!isBusy() && !waiting.isEmpty()) {
            waiting.remove(waiting.keySet().iterator().next()).run();
        }
    }

    /** Stops the thread after its pending tasks. Any thread may call this. */
    public void close() {
        executor.shutdown();
    }
}
