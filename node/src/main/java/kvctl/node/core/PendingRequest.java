package kvctl.node.core;

import kvctl.protocol.Ack;
import kvctl.protocol.Freshness;
import kvctl.protocol.Request;
import kvctl.protocol.Response;

/**
 * One request of a client: made by the door it came in by, passed once through the inbox to the loop, answered exactly once.
 *
 * @param correlationId the client's name for the request
 * @param request never a {@link Request.ReadAs}, {@link Request.AckBy} or {@link Request.Explain}, but what is in it
 * @param freshness null if the request does not say
 * @param ack null if the request does not say
 * @param wayId by which its way is to be remembered; 0: it is not
 * @param deadlineMs when the client gives up, on the clock that {@link Core#take} gets
 * @param bytes what the request counts against bounds
 * @param sinceNs when it came, as {@link System#nanoTime} told it; 0 if that is not counted
 */
public record PendingRequest(
        ResponseSink door,
        long correlationId,
        Request request,
        Freshness freshness,
        Ack ack,
        long wayId,
        long deadlineMs,
        int bytes,
        long sinceNs) {
    /** Where the answer goes: a connection, or a test. Called by the loop's thread. */
    public interface ResponseSink {
        /** Exactly once per request. */
        void answer(PendingRequest pending, Response response);

        /** True if so many answers wait to be read that large ones must be refused. */
        boolean isFull();
    }

    /** Instead of a large answer when {@link ResponseSink#isFull} (HAZARDS A1). */
    public static final Response DOOR_FULL =
            new Response.Refused(Response.Code.BUSY, "The client reads answers more slowly than it sends requests.", 0);

    /** Takes apart what is asked for beside the request; when it came is not counted. */
    public PendingRequest(ResponseSink door, long correlationId, Request asked, long deadlineMs, int bytes) {
        this(door, correlationId, asked, deadlineMs, bytes, 0);
    }

    /** As above. */
    public PendingRequest(
            ResponseSink door, long correlationId, Request asked, long deadlineMs, int bytes, long sinceNs) {
        this(
                door,
                correlationId,
                plain(asked),
                asked instanceof Request.ReadAs readAs ? readAs.freshness() : null,
                asked instanceof Request.AckBy ackBy ? ackBy.ack() : null,
                asked instanceof Request.Explain explain ? explain.wayId() : 0,
                deadlineMs,
                bytes,
                sinceNs);
    }

    private static Request plain(Request asked) {
        if (asked instanceof Request.Explain explain) {
            return explain.request();
        } else if (asked instanceof Request.ReadAs readAs) {
            return readAs.read();
        }
        return asked instanceof Request.AckBy ackBy ? ackBy.write() : asked;
    }

    /** The same, answered through another door. */
    public PendingRequest through(ResponseSink other) {
        return new PendingRequest(other, correlationId, request, freshness, ack, wayId, deadlineMs, bytes, sinceNs);
    }

    public boolean isDoorFull() {
        return door.isFull();
    }

    public void answer(Response response) {
        door.answer(this, response);
    }
}
