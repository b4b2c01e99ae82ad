package kvctl.client;

import java.util.function.Function;
import kvctl.protocol.Frame;
import kvctl.protocol.HelloReply;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import org.jspecify.annotations.Nullable;

// See HAZARDS A12.
/**
 * A liveness probe that distinguishes a failed connection from a slow or paused node. It requests the shard map on the
 * silent connection, and if no response arrives, on a second connection. The first connection has failed only if the
 * node responds on the second one alone. A timeout could not decide this, and closing the connection to a slow node
 * would discard the responses that it is working on.
 *
 * <p>The owner closes the probe as soon as anything arrives on the first connection. The probe is confined to the
 * transport's event loop.
 */
final class ConnectionProbe implements Transport.Listener {
    /** The correlation id of the probe's requests, which no call uses. */
    static final long CORRELATION_ID = 0;

    /** How long a probe waits for the node, as a multiple of the failover timeout. */
    private static final int TIMEOUT_FACTOR = 8;

    /** The state of a probe. */
    enum Outcome {
        PENDING,
        /** The node responds, but not on the first connection. */
        CONNECTION_FAILED,
        /** The node has responded on neither connection. */
        NODE_SILENT
    }

    private final Transport transport;
    private final TaskScheduler scheduler;
    private final Function<Transport.Listener, Transport.Link> connect;

    /** The time that the first connection gets to respond, both before the second one opens and after it responds. */
    private final long graceMs;

    private final long deadlineMs;
    private long nextCheckMs;
    private Transport.@Nullable Link secondLink;
    private boolean hasNodeResponded;

    /**
     * Creates a probe that sends nothing until {@link #start} is called.
     *
     * @param connect opens another connection to the silent node
     */
    ConnectionProbe(
            Transport transport,
            long failoverTimeoutMs,
            TaskScheduler scheduler,
            Function<Transport.Listener, Transport.Link> connect) {
        this.transport = transport;
        this.scheduler = scheduler;
        this.connect = connect;
        this.graceMs = Math.max(1, failoverTimeoutMs / 2);
        this.deadlineMs = transport.nowMs() + TIMEOUT_FACTOR * failoverTimeoutMs;
    }

    /** Sends the request on the silent connection. Returns false if the connection has too much pending output. */
    boolean start(Transport.Link silentLink) {
        checkAt(transport.nowMs() + graceMs);
        return sendRequest(silentLink);
    }

    /** Takes the next step if it is due, and returns the state of the probe. */
    Outcome check(long nowMs) {
        if (nowMs < nextCheckMs) {
            checkAt(nextCheckMs);
        } else if (secondLink == null) {
            secondLink = connect.apply(this);
            checkAt(deadlineMs);
        } else {
            return hasNodeResponded ? Outcome.CONNECTION_FAILED : Outcome.NODE_SILENT;
        }
        return Outcome.PENDING;
    }

    boolean hasOpenedSecondConnection() {
        return secondLink != null;
    }

    void close() {
        if (secondLink != null) {
            secondLink.close();
        }
    }

    @Override
    public void opened(HelloReply.Accepted hello) {
        sendRequest(secondLink);
    }

    @Override
    public void answered(long correlationId, Response response) {
        // A rejection does not count, because an overloaded node sends it ahead of the requests that it has queued.
        if (response instanceof Response.MapReply) {
            hasNodeResponded = true;
            checkAt(transport.nowMs() + graceMs);
        }
    }

    @Override
    public void closed(Transport.Closed kind, String reason) {
        // The probe still lasts until its deadline, which limits the rate of connection attempts.
    }

    private boolean sendRequest(Transport.Link link) {
        long timeLeftMs = Math.max(0, deadlineMs - transport.nowMs());
        return link.send(new Frame.Ask(CORRELATION_ID, timeLeftMs, new Request.GetMap()));
    }

    private void checkAt(long atMs) {
        nextCheckMs = atMs;
        scheduler.checkNoLaterThan(atMs);
    }
}
