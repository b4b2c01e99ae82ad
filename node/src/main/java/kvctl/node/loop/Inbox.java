package kvctl.node.loop;

import java.util.ArrayDeque;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.IntPredicate;
import kvctl.node.core.PendingRequest;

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
    static final int TURN_REQUESTS = 1024;

    static final long TURN_BYTES = 4 << 20;

    private final int maxControl;
    private final long maxLogBytes;
    private final int maxRequests;
    private final long maxRequestBytes;

    private final ReentrantLock lock = new ReentrantLock();
    private final Condition filled = lock.newCondition();
    private final ArrayDeque<InboundMessage> control = new ArrayDeque<>();
    private final ArrayDeque<InboundMessage> log = new ArrayDeque<>();
    private final ArrayDeque<PendingRequest> requests = new ArrayDeque<>();
    private long logBytes;
    private long requestBytes;
    private Executor atLast = Runnable::run;
    private Runnable onRequest = () -> {};

    /** True while the event loop is sleeping and no input has scheduled a wake-up yet. */
    private boolean waiting;

    private boolean woken;

    /**
     * Creates an inbox with limits on the number of control messages, the bytes in the log queue, and the number and
     * total bytes of queued requests.
     */
    public Inbox(int maxControl, long maxLogBytes, int maxRequests, long maxRequestBytes) {
        this.maxControl = maxControl;
        this.maxLogBytes = maxLogBytes;
        this.maxRequests = maxRequests;
        this.maxRequestBytes = maxRequestBytes;
    }

    /**
     * Defers waking the event loop until a whole burst of input has been queued. If the first request woke the loop,
     * that iteration would be nearly empty and the following requests would have to wait for it to finish.
     *
     * @param executor runs the wake-up task after all currently available input has been queued; it is called on the
     *     producer's thread
     */
    public Inbox wokenBy(Executor last) {
        atLast = last;
        return this;
    }

    /**
     * Sets a listener for new requests, for an owner that has no thread waiting on this inbox.
     *
     * @param listener runs when a request is added while no other request is queued
     */
    public Inbox telling(Runnable arrived) {
        onRequest = arrived;
        return this;
    }

    /** Queues the messages of one frame. Messages over the limit are dropped, and Raft retransmits them. */
    public void offer(List<InboundMessage> mails) {
        lock.lock();
        try {
            for (InboundMessage mail : mails) {
                if (!mail.isBulk()) {
                    if (control.size() < maxControl) {
                        control.add(mail);
                    }
                } else if (logBytes < maxLogBytes) {
                    log.add(mail);
                    logBytes += mail.bytes();
                }
            }
            announce();
        } finally {
            lock.unlock();
        }
    }

    private void announce() {
        if (waiting) {
            waiting = false;
            atLast.execute(this::signal);
        } else if (requests.size() >= TURN_REQUESTS || logBytes + requestBytes >= TURN_BYTES) {
            // The batch is full, so wake the loop now: small urgent messages need not wait for the rest of the burst.
            filled.signal();
        }
    }

    private void signal() {
        lock.lock();
        try {
            filled.signal();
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
            announce();
            return true;
        } finally {
            lock.unlock();
        }
    }

    /** Returns the number of queued client requests. */
    public int requests() {
        lock.lock();
        try {
            return requests.size();
        } finally {
            lock.unlock();
        }
    }

    /** Discards the queued messages from the given nodes, which have since been partitioned from this node. */
    public void forget(IntPredicate nodes) {
        lock.lock();
        try {
            control.removeIf(mail -> nodes.test(mail.from()));
            log.removeIf(mail -> nodes.test(mail.from()));
            logBytes = log.stream().mapToLong(InboundMessage::bytes).sum();
        } finally {
            lock.unlock();
        }
    }

    /** Wakes the event loop. If the loop is not waiting, its next wait returns immediately. */
    public void wake() {
        lock.lock();
        try {
            woken = true;
            filled.signal();
        } finally {
            lock.unlock();
        }
    }

    /** Blocks until input is available, {@link #wake} is called, or {@code timeoutMs} has elapsed. */
    void await(long timeoutMs) {
        lock.lock();
        try {
            long leftNanos = TimeUnit.MILLISECONDS.toNanos(timeoutMs);
            waiting = control.isEmpty() && log.isEmpty() && requests.isEmpty();
            while (waiting && !woken && leftNanos > 0) {
                leftNanos = filled.awaitNanos(leftNanos);
            }
            woken = false;
        } catch (InterruptedException e) {
            // The loop must not run with its interrupt flag set, because that would close the storage's file channel
            // (HAZARDS D3). The exception has cleared the flag, so the only effect is an early iteration.
            woken = false;
        } finally {
            lock.unlock();
        }
    }

    /**
     * Moves one batch to the given lists: all control messages, then log messages up to about {@code maxBytes}, then
     * requests up to {@code maxCount} and about {@code maxBytes}.
     */
    public void drain(List<InboundMessage> mails, List<PendingRequest> taken, int maxCount, long maxBytes) {
        lock.lock();
        try {
            mails.addAll(control);
            control.clear();
            long left = maxBytes;
            while (left > 0 && !log.isEmpty()) {
                InboundMessage mail = log.poll();
                logBytes -= mail.bytes();
                left -= mail.bytes();
                mails.add(mail);
            }
            left = maxBytes;
            while (left > 0 && taken.size() < maxCount && !requests.isEmpty()) {
                PendingRequest pending = requests.poll();
                requestBytes -= pending.bytes();
                left -= pending.bytes();
                taken.add(pending);
            }
        } finally {
            lock.unlock();
        }
    }
}
