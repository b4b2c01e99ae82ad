package kvctl.protocol;

/** The decoded content of one frame of the wire protocol. {@link FrameCodec} defines the binary encoding. */
public sealed interface Frame permits Hello, HelloReply, Frame.Ask, Frame.Answer, Frame.Peer, Frame.Failure {
    // See HAZARDS A4.
    /**
     * A request frame, sent by a client.
     *
     * @param correlationId an id chosen by the client and echoed in the response; unique among the requests in flight
     *     on the connection
     * @param timeLeftMs the client's remaining timeout when it sent the frame; if it elapses before the request is
     *     proposed, the node drops the request
     */
    record Ask(long correlationId, long timeLeftMs, Request request) implements Frame {}

    /** A response frame, matched to its request by the correlation id. Responses may arrive in any order. */
    record Answer(long correlationId, Response response) implements Frame {}

    /** A node-to-node frame. The {@code body} reader is positioned just after the frame's type byte. */
    record Peer(BytesReader body) implements Frame {}

    /**
     * An error frame, sent just before a connection is closed because of invalid input. The message is a single
     * human-readable line.
     */
    record Failure(String message) implements Frame {}
}
