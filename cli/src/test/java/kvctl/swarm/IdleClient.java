package kvctl.swarm;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.time.Duration;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Frame;
import kvctl.protocol.FrameCodec;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import kvctl.protocol.Limits;
import kvctl.protocol.ProtocolException;

/** A connection that completes one handshake or request, and then stays silent. */
final class IdleClient extends SocketClient {
    /** The time after which a node closes an idle HTTP connection. */
    private static final Duration HTTP_IDLE_TIMEOUT = Duration.ofSeconds(60);

    private static final int UPLOAD_BYTES = 1 << 20;
    private static final String UPLOAD_START = "x".repeat(60 << 10);

    private final Protocol protocol;
    private long startNs;

    IdleClient(FleetContext context, int nodeIndex, Protocol protocol) {
        super(context, "idle " + protocol + " connection", nodeIndex);
        this.protocol = protocol;
    }

    @Override
    String beginConnection() {
        startNs = System.nanoTime();
        return switch (protocol) {
            case NATIVE -> {
                BytesWriter frame = new BytesWriter();
                FrameCodec.write(frame, Hello.ofClient("", "idle"));
                yield new String(frame.toBytes(), ISO_8859_1);
            }
            case HTTP -> "GET /v1/kv/idle?route=proxy HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n";
            case RESP -> "PING\r\n";
        };
    }

    @Override
    void parseInput() {
        if (!isConnecting()) {
            input.setLength(0);
            input.trimToSize();
            return;
        }
        String response = input.toString();
        if (protocol == Protocol.NATIVE) {
            parseHelloReply(response.getBytes(ISO_8859_1));
        } else if (response.startsWith("+PONG") || response.startsWith("HTTP/1.1 404 ")) {
            onEstablished();
        } else {
            int bodyStart = protocol == Protocol.HTTP ? response.indexOf("\r\n\r\n") : 0;
            if (bodyStart >= 0
                    && response.endsWith("\n")
                    && !response.substring(bodyStart).isBlank()) {
                reject(response.substring(bodyStart).strip());
            }
        }
    }

    private void parseHelloReply(byte[] bytes) {
        try {
            if (bytes.length < FrameCodec.HEADER_BYTES) {
                return;
            }
            int length = FrameCodec.readBodyLength(bytes, 0, Limits.MAX_FRAME_BYTES);
            if (bytes.length < FrameCodec.HEADER_BYTES + length) {
                return;
            }
            Frame frame = FrameCodec.read(bytes, FrameCodec.HEADER_BYTES, length);
            if (frame instanceof HelloReply.Accepted) {
                onEstablished();
            } else {
                reject(frame instanceof HelloReply.Refused refused ? refused.message() : String.valueOf(frame));
            }
        } catch (ProtocolException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Sends the beginning of a large write and never the rest. The node may then close the connection. */
    void startUpload() {
        if (state() == State.ESTABLISHED) {
            end();
            send(uploadHeader() + UPLOAD_START);
        }
    }

    private String uploadHeader() {
        return switch (protocol) {
            case NATIVE -> {
                BytesWriter header = new BytesWriter();
                header.u32(UPLOAD_BYTES);
                header.u32(0); // The checksum is never verified.
                header.u8(FrameCodec.KIND_REQUEST);
                header.varint(1); // The correlation id.
                header.varint(Connection.CLIENT_TIMEOUT.toMillis());
                yield new String(header.toBytes(), ISO_8859_1);
            }
            case HTTP -> "PUT /v1/kv/idle HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: " + UPLOAD_BYTES + "\r\n\r\n";
            case RESP -> "*3\r\n$3\r\nSET\r\n$4\r\nidle\r\n$" + UPLOAD_BYTES + "\r\n";
        };
    }

    @Override
    void onDisconnected(String reason) {
        boolean mayHaveTimedOut =
                protocol == Protocol.HTTP && System.nanoTime() - startNs >= HTTP_IDLE_TIMEOUT.toNanos();
        if (mayHaveTimedOut || context.run().faults().hasFaultBegun()) {
            end();
        } else {
            fail(Property.CAPACITY, "was dropped: " + reason);
        }
    }
}
