package kvctl.node.server;

import io.netty.channel.Channel;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import kvctl.node.fault.DelayedMessageQueue;
import kvctl.node.fault.FaultRegistry;
import kvctl.node.fault.LinkFaultRules;
import kvctl.node.loop.MonotonicClock;
import kvctl.node.net.OutboundQueue;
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
    record ReceivedRequest(Frame.Ask frame, long deadlineMs, int bytes) {}

    private final Server server;
    private final FaultRegistry faults;
    private final int clientNodeId;
    private final Channel channel;
    private final OutboundQueue out;
    private final Consumer<ReceivedRequest> requestHandler;
    private final DelayedMessageQueue<ReceivedRequest> delayedRequests;
    private final DelayedMessageQueue<byte[]> delayedResponses;
    private final AtomicLong pendingResponseBytes = new AtomicLong();
    private long timerDueMs;
    private boolean closed;

    /**
     * Creates the filter for one client connection.
     *
     * @param clientNodeId the id of the node with which the client is co-located
     * @param requestHandler receives the requests that get past the faults
     */
    ClientFaultFilter(
            Server server,
            int clientNodeId,
            Channel channel,
            OutboundQueue out,
            Consumer<ReceivedRequest> requestHandler) {
        this.server = server;
        this.faults = server.faults();
        this.clientNodeId = clientNodeId;
        this.channel = channel;
        this.out = out;
        this.requestHandler = requestHandler;
        this.delayedRequests = new DelayedMessageQueue<>(faults);
        this.delayedResponses = new DelayedMessageQueue<>(faults);
    }

    void receiveRequest(ReceivedRequest request) {
        LinkFaultRules rules = faults.inboundRulesFrom(clientNodeId);
        if (rules == null) {
            deliverDueMessages(); // Deliver previously delayed requests first.
            requestHandler.accept(request);
        } else {
            delayedRequests.enqueue(rules, request, request.bytes(), MonotonicClock.nowMs());
            deliverDueMessages();
        }
    }

    /**
     * Sends a complete, encoded response frame to the client, subject to the active faults. The frame counts against
     * the memory budget at once, or the main loop would keep producing responses while the event loop is busy.
     */
    void sendResponse(byte[] frame) {
        pendingResponseBytes.addAndGet(frame.length);
        server.unreadResponses().add(frame.length);
        channel.eventLoop().execute(() -> server.handOverResponse(frame.length, () -> writeOrDelay(frame)));
    }

    private void writeOrDelay(byte[] frame) {
        pendingResponseBytes.addAndGet(-frame.length);
        LinkFaultRules rules = faults.outboundRulesTo(clientNodeId);
        if (closed) {
            return;
        }
        if (rules == null) {
            deliverDueMessages();
            writeToChannel(frame);
        } else {
            delayedResponses.enqueue(rules, frame, frame.length, MonotonicClock.nowMs());
            deliverDueMessages();
        }
    }

    /**
     * Returns the size of the responses that were passed to {@link #sendResponse} but have not reached the event loop
     * yet.
     */
    long pendingResponseBytes() {
        return pendingResponseBytes.get();
    }

    /**
     * Delivers the delayed requests and responses that are due. It must also be called when the active faults change.
     */
    void deliverDueMessages() {
        if (closed) {
            return;
        }
        long nowMs = MonotonicClock.nowMs();
        LinkFaultRules requestRules = faults.inboundRulesFrom(clientNodeId);
        LinkFaultRules responseRules = faults.outboundRulesTo(clientNodeId);
        delayedRequests.deliverDue(requestRules, nowMs, requestHandler);
        delayedResponses.deliverDue(responseRules, nowMs, this::writeToChannel);
        long dueMs = Math.min(delayedRequests.nextDueMs(requestRules), delayedResponses.nextDueMs(responseRules));
        if (dueMs != Long.MAX_VALUE && dueMs != timerDueMs) {
            // Schedule only one timer per due time, because under load some message is always delayed.
            timerDueMs = dueMs;
            channel.eventLoop().schedule(this::deliverDueMessages, Math.max(1, dueMs - nowMs), TimeUnit.MILLISECONDS);
        }
    }

    private void writeToChannel(byte[] frame) {
        BytesWriter bytes = new BytesWriter(frame.length);
        bytes.raw(frame, 0, frame.length);
        out.write(channel, bytes);
    }

    /** Discards all delayed messages after the connection has closed. */
    void close() {
        closed = true;
        delayedRequests.clear();
        delayedResponses.clear();
    }
}
