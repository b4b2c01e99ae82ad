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
 * Messages and requests that wait for the loop: many threads put in, the loop takes out. Everything is bounded (HAZARDS
 * A1); what does not fit is not taken, and the caller tells the sender.
 *
 * <p>Three lanes, served in this order (HAZARDS A3). <b>Control</b>: votes, answers, whatever is small and order-free.
 * <b>Log</b>: AppendEntries with or without entries and snapshot chunks, in the order they came, because a heartbeat
 * that overtakes the entries before it looks like a gap. <b>Requests</b>: requests of clients; they never delay the others.
 */
public final class Inbox {
    /** What one turn takes at most. */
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

    /** The loop sleeps, and nothing has come that will wake it. */
    private boolean waiting;

    private boolean woken;

    /** Bounds: control messages, bytes of the log lane, waiting requests and their bytes. */
    public Inbox(int maxControl, long maxLogBytes, int maxRequests, long maxRequestBytes) {
        this.maxControl = maxControl;
        this.maxLogBytes = maxLogBytes;
        this.maxRequests = maxRequests;
        this.maxRequestBytes = maxRequestBytes;
    }

    /**
     * The loop is woken once for all that comes at a time: with the first request alone its turn would be nearly empty, and the next
     * ones had to wait for the end of it.
     *
     * @param last runs what is to be done when everything was put in that is there now; from the thread that puts in
     */
    public Inbox wokenBy(Executor last) {
        atLast = last;
        return this;
    }

    /** An inbox for an owner with no thread that waits here. @param arrived runs when a request comes into an inbox that has none */
    public Inbox telling(Runnable arrived) {
        onRequest = arrived;
        return this;
    }

    /** Takes messages of one frame; those over the bound are dropped, Raft sends again. */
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
            filled.signal(); // No turn takes more, and what is small and urgent need not wait for the rest.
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

    /** False if there is no room: the request was not taken. */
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

    /** Requests that wait. */
    public int requests() {
        lock.lock();
        try {
            return requests.size();
        } finally {
            lock.unlock();
        }
    }

    /** Loses what waits of these nodes, which by now are cut off. */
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

    /** Ends the loop's waiting, now or the next time it would begin. */
    public void wake() {
        lock.lock();
        try {
            woken = true;
            filled.signal();
        } finally {
            lock.unlock();
        }
    }

    /** Waits until there is something, {@link #wake} is called, or {@code timeoutMs} is over. */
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
            // No thread may interrupt the loop: the disk's channel would be closed under it (HAZARDS D3). Catching has
            // cleared the flag, which is what counts; the loop just comes round early.
            woken = false;
        } finally {
            lock.unlock();
        }
    }

    /**
     * Moves one turn's worth to the lists: all control messages, then log messages up to about {@code maxBytes}, then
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
