package kvctl.node.gateway;

import java.util.function.Function;
import kvctl.client.Transport;
import kvctl.node.memory.MemoryBudget;
import kvctl.protocol.Frame;
import kvctl.protocol.HelloReply;
import kvctl.protocol.Response;

/**
 * Two connections from a node's embedded client to another node, one for small requests and one for large ones. A node
 * does not read from a connection whose next request waits for memory. With one connection, a large request would
 * therefore hold up the small ones of all HTTP and RESP clients (HAZARDS A1). It is confined to the event loop.
 */
final class RemoteNodeLinkPair implements Transport.Link, Transport.Listener {
    /** Leaves space for the rest of the frame, even in a transaction with the maximum number of steps. */
    private static final int MAX_SMALL_PAYLOAD_BYTES = MemoryBudget.MAX_SMALL_BYTES * 3 / 4;

    private final Transport.Listener listener;
    private final Transport.Link small;
    private final Transport.Link large;
    private boolean hasOpenLink;

    /**
     * Starts both connections. The pair is open once both are, and closes as soon as one of them does.
     *
     * @param connect starts a connection, whose listener it must not call before it returns
     */
    RemoteNodeLinkPair(Transport.Listener listener, Function<Transport.Listener, Transport.Link> connect) {
        this.listener = listener;
        this.small = connect.apply(this);
        this.large = connect.apply(this);
    }

    @Override
    public boolean send(Frame.Ask frame) {
        return (frame.request().payloadBytes() <= MAX_SMALL_PAYLOAD_BYTES ? small : large).send(frame);
    }

    @Override
    public void close() {
        small.close();
        large.close();
    }

    @Override
    public void opened(HelloReply.Accepted reply) {
        if (hasOpenLink) {
            listener.opened(reply);
        }
        hasOpenLink = true;
    }

    @Override
    public void answered(long correlationId, Response response) {
        listener.answered(correlationId, response);
    }

    @Override
    public void closed(Transport.Closed kind, String reason) {
        close();
        listener.closed(kind, reason);
    }
}
