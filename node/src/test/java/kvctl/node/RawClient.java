package kvctl.node;

import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import kvctl.client.Credentials;
import kvctl.node.topology.Topology;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Frame;
import kvctl.protocol.FrameCodec;
import kvctl.protocol.Hello;
import kvctl.protocol.Limits;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Tls;

/** A blocking, low-level connection to a node that lets a test send arbitrary bytes or frames. */
final class RawClient implements AutoCloseable {
    private static final int TIMEOUT_MS = 30_000;

    private final Socket socket;
    private final DataInputStream in;
    private final Map<Long, Response> bufferedResponses = new HashMap<>();
    private long lastCorrelationId;

    RawClient(Topology.Node node) throws IOException {
        this(node, null);
    }

    /**
     * Connects to the node without sending a hello.
     *
     * @param tls the TLS configuration, or null for an unencrypted connection
     */
    RawClient(Topology.Node node, Tls tls) throws IOException {
        Socket plain = new Socket();
        plain.connect(new InetSocketAddress(node.host(), node.port()), TIMEOUT_MS);
        plain.setSoTimeout(TIMEOUT_MS);
        plain.setTcpNoDelay(true);
        socket = tls == null ? plain : tls.over(plain, node.host(), node.port());
        in = new DataInputStream(socket.getInputStream());
    }

    /** Connects to the node and completes the hello handshake. */
    static RawClient connect(Topology.Node node) throws IOException, ProtocolException {
        return connect(node, Credentials.NONE);
    }

    static RawClient connect(Topology.Node node, Credentials credentials) throws IOException, ProtocolException {
        RawClient client = new RawClient(node, credentials.open());
        client.sendFrame(Hello.ofClient("", "test").withToken(credentials.token()));
        client.receiveFrame();
        return client;
    }

    /**
     * Connects as a client that is treated as co-located with the given node id. Sends the hello, but does not wait for
     * the response.
     */
    static RawClient connectColocated(Topology.Node node, int colocatedNodeId) throws IOException {
        RawClient client = new RawClient(node);
        client.sendFrame(Hello.ofClient("", "test").placedAt(colocatedNodeId));
        return client;
    }

    void sendBytes(byte[] bytes) throws IOException {
        socket.getOutputStream().write(bytes);
        socket.getOutputStream().flush();
    }

    /**
     * Sends the text, half-closes the connection, and returns everything received until the node closes its side. This
     * is what {@code nc -N} does at the end of its input.
     */
    String sendAndReadToEnd(String text) throws IOException {
        sendBytes(text.getBytes(StandardCharsets.ISO_8859_1));
        socket.shutdownOutput();
        return readToEnd();
    }

    void sendFrame(Frame frame) throws IOException {
        BytesWriter out = new BytesWriter();
        FrameCodec.write(out, frame);
        sendBytes(out.toBytes());
    }

    /** Sends a request without waiting for the response, and returns the request's correlation id. */
    long sendRequest(Request request, long timeLeftMs) throws IOException {
        lastCorrelationId++;
        sendFrame(new Frame.Ask(lastCorrelationId, timeLeftMs, request));
        return lastCorrelationId;
    }

    Response call(Request request) throws IOException, ProtocolException {
        return awaitResponse(sendRequest(request, TIMEOUT_MS));
    }

    Response awaitResponse(long id) throws IOException, ProtocolException {
        while (!bufferedResponses.containsKey(id)) {
            Frame.Answer frame = (Frame.Answer) receiveFrame();
            bufferedResponses.put(frame.correlationId(), frame.response());
        }
        return bufferedResponses.remove(id);
    }

    /** Reads the next frame. Throws an exception at the end of the stream. */
    Frame receiveFrame() throws IOException, ProtocolException {
        byte[] header = new byte[FrameCodec.HEADER_BYTES];
        in.readFully(header);
        int length = FrameCodec.readBodyLength(header, 0, Limits.MAX_FRAME_BYTES);
        byte[] frameBytes = new byte[FrameCodec.HEADER_BYTES + length];
        System.arraycopy(header, 0, frameBytes, 0, header.length);
        in.readFully(frameBytes, header.length, length);
        return FrameCodec.read(frameBytes, header.length, length);
    }

    /** Returns true if no byte arrives within 300 ms and the connection stays open. */
    boolean receivesNothing() throws IOException {
        socket.setSoTimeout(300);
        try {
            return in.read() < -1;
        } catch (SocketTimeoutException expected) {
            return true;
        } finally {
            socket.setSoTimeout(TIMEOUT_MS);
        }
    }

    void skipBytes(int bytes) throws IOException {
        in.skipNBytes(bytes);
    }

    /** Reads the next line and returns it without the line terminator and trailing whitespace. */
    String readLine() throws IOException {
        StringBuilder line = new StringBuilder();
        for (int next = in.readUnsignedByte(); next != '\n'; next = in.readUnsignedByte()) {
            line.append((char) next);
        }
        return line.toString().stripTrailing();
    }

    /** Reads until the node closes the connection and returns the received bytes as text. */
    String readToEnd() throws IOException {
        return new String(in.readAllBytes(), StandardCharsets.ISO_8859_1);
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
