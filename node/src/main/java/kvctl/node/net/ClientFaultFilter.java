package kvctl.node.net;

import io.netty.channel.Channel;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import kvctl.node.fault.DelayedMessageQueue;
import kvctl.node.fault.Faults;
import kvctl.node.fault.LinkRules;
import kvctl.node.loop.RealClock;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Frame;

/**
 * Applies injected network faults to a client that is treated as co-located with another node. Whatever faults affect
 * the links between that node and this one also affect the client's requests and responses.
 *
 * <p>There is one filter per connection, confined to the connection's event loop. Only {@link #sendResponse} and
 * {@link #pendingResponseBytes} may be called from other threads.
 */
final class ClientFaultFilter {
    /**
     * A request as it was received. Its deadline is absolute, so the time for which a fault delays the request counts
     * against it.
     */
    record Asked(Frame.Ask ask, long deadlineMs, int bytes) {}

    private final Faults faults;
    private final int at;
    private final Channel channel;
    private final OutQueue out;
    private final Consumer<Asked> taker;
    private final DelayedMessageQueue<Asked> requests;
    private final DelayedMessageQueue<byte[]> answers;
    private final AtomicLong waitingBytes = new AtomicLong();
    private long wokenForMs;
    private boolean closed;

    /**
     * Creates the filter for one client connection.
     *
     * @param clientNodeId the id of the node with which the client is co-located
     * @param requestHandler receives the requests that get past the faults
     */
    ClientFaultFilter(Faults faults, int at, Channel channel, OutQueue out, Consumer<Asked> taker) {
        this.faults = faults;
        this.at = at;
        this.channel = channel;
        this.out = out;
        this.taker = taker;
        this.requests = new DelayedMessageQueue<>(faults);
        this.answers = new DelayedMessageQueue<>(faults);
    }

    void ask(Asked asked) {
        LinkRules rules = faults.fromClientsAt(at);
        if (rules == null) {
            pump(); // Deliver previously delayed requests first.
            taker.accept(asked);
        } else {
            requests.take(rules, asked, asked.bytes(), RealClock.nowMs());
            pump();
        }
    }

    /** Sends a complete, encoded response frame to the client, subject to the active faults. */
    void answer(byte[] frame) {
        waitingBytes.addAndGet(frame.length);
        channel.eventLoop().execute(() -> {
            waitingBytes.addAndGet(-frame.length);
            LinkRules rules = faults.toClientsAt(at);
            if (closed) {
                return;
            }
            if (rules == null) {
                pump();
                write(frame);
            } else {
                answers.take(rules, frame, frame.length, RealClock.nowMs());
                pump();
            }
        });
    }

    /**
     * Returns the size of the responses that were passed to {@link #sendResponse} but have not reached the event loop
     * yet.
     */
    long waitingBytes() {
        return waitingBytes.get();
    }

    /**
     * Delivers the delayed requests and responses that are due. It must also be called when the active faults change.
     */
    void pump() {
        if (closed) {
            return;
        }
        long nowMs = RealClock.nowMs();
        LinkRules in = faults.fromClientsAt(at);
        LinkRules back = faults.toClientsAt(at);
        requests.release(in, nowMs, taker);
        answers.release(back, nowMs, this::write);
        long dueMs = Math.min(requests.nextDueMs(in), answers.nextDueMs(back));
        if (dueMs != Long.MAX_VALUE && dueMs != wokenForMs) {
            // Schedule only one timer per due time, because under load some message is always delayed.
            wokenForMs = dueMs;
            channel.eventLoop().schedule(this::pump, Math.max(1, dueMs - nowMs), TimeUnit.MILLISECONDS);
        }
    }

    private void write(byte[] frame) {
        BytesWriter bytes = new BytesWriter(frame.length);
        bytes.raw(frame, 0, frame.length);
        out.write(channel, bytes);
    }

    /** Discards all delayed messages after the connection has closed. */
    void close() {
        closed = true;
        requests.clear();
        answers.clear();
    }
}
