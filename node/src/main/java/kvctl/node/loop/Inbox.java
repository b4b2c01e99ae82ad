package kvctl.node.loop;

import java.util.ArrayDeque;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.IntPredicate;
import kvctl.node.flow.PendingRequest;
import kvctl.node.memory.MemoryReservation;
import kvctl.protocol.Request;

/**
 * The bounded input queue of the event loop. Many threads add messages and requests, and the loop drains them. Input
 * that exceeds a limit is not accepted (HAZARDS A1): a message is dropped, and for a request the caller notifies the
 * client.
 *
 * <p>There are three queues, which are served in this order (HAZARDS A3):
 * <ol>
 * <li><b>Control</b>: votes, replies and all other small messages whose order does not matter.
 * <li><b>Log</b>: AppendEntries, with or without entries, and snapshot chunks. They stay in arrival order, because a
 *     heartbeat that overtook earlier entries would look like a gap in the log.
 * <li><b>Requests</b>: client requests, which never delay the other two queues.
 * </ol>
 */
public final class Inbox {
    /** The maximum number of client requests that one event-loop iteration processes. */
    static final int MAX_BATCH_REQUESTS = 1024;

    static final long MAX_BATCH_BYTES = 4 << 20;

    private final int maxControlMessages;
    private final long maxLogBytes;
    private final int maxRequests;
    private final long maxRequestBytes;

    private final ReentrantLock lock = new ReentrantLock();
    private final Condition notEmpty = lock.newCondition();
    private final ArrayDeque<InboundMessage> controlQueue = new ArrayDeque<>();
    private final ArrayDeque<QueuedMessage> logQueue = new ArrayDeque<>();
    private final ArrayDeque<PendingRequest> requests = new ArrayDeque<>();
    private long logBytes;
    private long requestBytes;
    private Executor wakeUpExecutor = Runnable::run;
    private Runnable onRequest = () -> {};

    /** True while the event loop is sleeping and no input has scheduled a wake-up yet. */
    private boolean isLoopWaiting;

    private boolean isWakeRequested;

    /** Accessed only by the event loop. */
    private boolean isLogQueuePaused;

    /** A message in the log queue, with the memory to release when it leaves the queue. */
    private record QueuedMessage(InboundMessage message, MemoryReservation reservation) {}

    /**
     * Creates an inbox with limits on the number of control messages, the bytes in the log queue, and the number and
     * total bytes of queued requests.
     */
    public Inbox(int maxControlMessages, long maxLogBytes, int maxRequests, long maxRequestBytes) {
        this.maxControlMessages = maxControlMessages;
        this.maxLogBytes = maxLogBytes;
        this.maxRequests = maxRequests;
        this.maxRequestBytes = maxRequestBytes;
    }

    /**
     * Defers waking the event loop until a whole burst of requests has been queued. If the first request woke the loop,
     * that iteration would be nearly empty and the following requests would have to wait for it to finish. Messages
     * always wake the loop at once, because the executor may be busy with clients for a long time.
     *
     * @param executor runs the wake-up task after all currently available input has been queued; it is called on the
     *     producer's thread
     */
    public Inbox withWakeUpExecutor(Executor executor) {
        wakeUpExecutor = executor;
        return this;
    }

    /**
     * Sets a listener for new requests, for an owner that has no thread waiting on this inbox.
     *
     * @param listener runs when a request is added while no other request is queued
     */
    public Inbox withRequestListener(Runnable listener) {
        onRequest = listener;
        return this;
    }

    /** Queues messages. Messages over the limit are dropped, and Raft retransmits them. */
    public void offer(List<InboundMessage> messages) {
        offer(messages, MemoryReservation.EMPTY);
    }

    /**
     * Queues the messages of one frame like {@link #offer(List)}.
     *
     * @param reservation the frame's memory; any thread may release it once none of the messages is in the log queue
     */
    public void offer(List<InboundMessage> messages, MemoryReservation reservation) {
        lock.lock();
        try {
            int sizeBefore = logQueue.size();
            for (InboundMessage message : messages) {
                if (!message.belongsInLogQueue()) {
                    if (controlQueue.size() < maxControlMessages) {
                        controlQueue.add(message);
                    }
                } else if (logBytes < maxLogBytes) {
                    logQueue.add(new QueuedMessage(message, MemoryReservation.EMPTY));
                    logBytes += message.bytes();
                }
            }
            if (logQueue.size() > sizeBefore) {
                logQueue.add(new QueuedMessage(logQueue.removeLast().message, reservation));
            } else {
                reservation.release();
            }
            isLoopWaiting = false;
            notEmpty.signal();
        } finally {
            lock.unlock();
        }
    }

    private void scheduleWakeUp() {
        if (isLoopWaiting) {
            isLoopWaiting = false;
            wakeUpExecutor.execute(this::signalNotEmpty);
        } else if (requests.size() >= MAX_BATCH_REQUESTS || requestBytes >= MAX_BATCH_BYTES) {
            // A full batch is queued, so the loop need not wait for the rest of the burst.
            notEmpty.signal();
        }
    }

    private void signalNotEmpty() {
        lock.lock();
        try {
            notEmpty.signal();
        } finally {
            lock.unlock();
        }
    }

    /** Queues a client request. Returns false, without queuing it, if the request queue is full. */
    public boolean offer(PendingRequest pending) {
        lock.lock();
        try {
            if (requests.size() >= maxRequests || requestBytes >= maxRequestBytes) {
                return false;
            }
            requests.add(pending);
            requestBytes += pending.bytes();
            if (requests.size() == 1) {
                onRequest.run();
            }
            scheduleWakeUp();
            return true;
        } finally {
            lock.unlock();
        }
    }

    /** Returns the number of queued client requests. */
    public int queuedRequestCount() {
        lock.lock();
        try {
            return requests.size();
        } finally {
            lock.unlock();
        }
    }

    /** Discards the queued messages from the given nodes, which have since been partitioned from this node. */
    public void discardMessagesFrom(IntPredicate nodes) {
        lock.lock();
        try {
            controlQueue.removeIf(message -> nodes.test(message.from()));
            logQueue.stream()
                    .filter(queued -> nodes.test(queued.message.from()))
                    .forEach(this::onRemoved);
            logQueue.removeIf(queued -> nodes.test(queued.message.from()));
        } finally {
            lock.unlock();
        }
    }

    private void onRemoved(QueuedMessage queued) {
        logBytes -= queued.message.bytes();
        queued.reservation.release();
    }

    /** Wakes the event loop. If the loop is not waiting, its next wait returns immediately. */
    public void wake() {
        lock.lock();
        try {
            isWakeRequested = true;
            notEmpty.signal();
        } finally {
            lock.unlock();
        }
    }

    /** Leaves the log queue alone until this is called with false: it is neither drained nor a reason to stay awake. */
    void setLogQueuePaused(boolean isPaused) {
        isLogQueuePaused = isPaused;
    }

    /** Returns whether {@link #drain} would return anything. */
    public boolean hasInput() {
        lock.lock();
        try {
            return !controlQueue.isEmpty() || !logQueue.isEmpty() && !isLogQueuePaused || !requests.isEmpty();
        } finally {
            lock.unlock();
        }
    }

    /** Blocks until input is available, {@link #wake} is called, or {@code timeoutMs} has elapsed. */
    void await(long timeoutMs) {
        lock.lock();
        try {
            long remainingNanos = TimeUnit.MILLISECONDS.toNanos(timeoutMs);
            isLoopWaiting = !hasInput();
            while (isLoopWaiting && !isWakeRequested && remainingNanos > 0) {
                remainingNanos = notEmpty.awaitNanos(remainingNanos);
            }
            isWakeRequested = false;
        } catch (InterruptedException e) {
            // The loop must not run with its interrupt flag set, because that would close the storage's file channel
            // (HAZARDS D3). The exception has cleared the flag, so the only effect is an early iteration.
            isWakeRequested = false;
        } finally {
            lock.unlock();
        }
    }

    /**
     * Moves one batch to the given lists: all control messages, then log messages up to about {@code maxBytes}, then
     * requests up to {@code maxCount} and about {@code maxBytes}, including those that {@code batch} already contains.
     */
    public void drain(List<InboundMessage> messages, List<PendingRequest> batch, int maxCount, long maxBytes) {
        lock.lock();
        try {
            while (!controlQueue.isEmpty()) {
                messages.add(controlQueue.remove());
            }
            long remainingBytes = maxBytes;
            while (remainingBytes > 0 && !logQueue.isEmpty() && !isLogQueuePaused) {
                QueuedMessage queued = logQueue.poll();
                onRemoved(queued);
                remainingBytes -= queued.message.bytes();
                messages.add(queued.message);
            }
            remainingBytes = maxBytes;
            int remainingCount = maxCount;
            for (PendingRequest deferred : batch) {
                remainingCount -= countKeys(deferred);
                remainingBytes -= deferred.bytes();
            }
            while (remainingBytes > 0 && remainingCount > 0 && !requests.isEmpty()) {
                PendingRequest pending = requests.poll();
                requestBytes -= pending.bytes();
                remainingBytes -= pending.bytes();
                remainingCount -= countKeys(pending);
                batch.add(pending);
            }
        } finally {
            lock.unlock();
        }
    }

    /** Returns the number of requests that a request counts as. Admitting a transaction may look up each of its keys. */
    private static int countKeys(PendingRequest pending) {
        if (pending.request() instanceof Request.PutMany puts) {
            return puts.keys().size();
        }
        return pending.request() instanceof Request.Transact transact
                ? Math.max(
                        1,
                        transact.txn().conditions().size()
                                + transact.txn().writes().size())
                : 1;
    }
}
