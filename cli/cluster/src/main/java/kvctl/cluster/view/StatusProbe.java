package kvctl.cluster.view;

import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.Arrays;
import kvctl.client.Credentials;
import kvctl.cluster.local.Endpoints;
import kvctl.cluster.local.LocalNodeVerifier;
import kvctl.net.HostResolver;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Frame;
import kvctl.protocol.FrameCodec;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import kvctl.protocol.Limits;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Tls;
import org.jspecify.annotations.Nullable;

/**
 * Queries one node's status over a dedicated connection. Nothing is retried, because the purpose is to find out whether
 * the node responds.
 */
public final class StatusProbe {
    private static final int BUFFER_BYTES = 4096;

    private StatusProbe() {}

    /**
     * The status and shard map that a node returned.
     *
     * @param map the node's shard map, or null if it has none yet
     */
    public record Result(NodeStatus status, @Nullable ShardMap map) {}

    /**
     * Connects to the node, performs the handshake and requests its status. Blocks until the node responds or a timeout
     * elapses. If the node's host name has several addresses, the first one at which the node responds is used.
     *
     * @param hello the handshake message, which names the cluster that the node must belong to
     * @param credentials the credentials; the token is sent only if the port belongs to the node
     * @param timeoutMs the timeout for each step: resolving the name, connecting, and each of the two responses
     * @throws IOException if the node does not respond in time or sends an unexpected response; the message is a single
     *     line
     */
    public static Result fetchStatus(Hello hello, Credentials credentials, Endpoints.Node node, int timeoutMs)
            throws IOException {
        return fetchStatus(hello, credentials, node, timeoutMs, null);
    }

    static Result fetchStatus(
            Hello hello,
            Credentials credentials,
            Endpoints.Node node,
            int timeoutMs,
            @Nullable LocalNodeVerifier verifier)
            throws IOException {
        return BlockingConnectionRace.run(HostResolver.SYSTEM, node.host(), timeoutMs, (socket, address) -> {
            socket.setTcpNoDelay(true);
            socket.setSoTimeout(timeoutMs);
            socket.connect(new InetSocketAddress(address, node.port()), timeoutMs);
            Hello withToken = hello.withToken(credentials.tokenFor(address.getHostAddress(), node.port()));
            return fetchStatusOver(socket, withToken, credentials, node, timeoutMs, verifier);
        });
    }

    private static Result fetchStatusOver(
            Socket tcpSocket,
            Hello hello,
            Credentials credentials,
            Endpoints.Node node,
            int timeoutMs,
            @Nullable LocalNodeVerifier verifier)
            throws IOException {
        try {
            Tls tls = credentials.open();
            Socket socket = tls == null ? tcpSocket : tls.over(tcpSocket, node.host(), node.port());
            DataInputStream in =
                    new DataInputStream(new java.io.BufferedInputStream(socket.getInputStream(), BUFFER_BYTES));
            send(socket, hello);
            Frame reply = receive(in);
            if (reply instanceof HelloReply.Refused refused) {
                throw new IOException(node.name() + " at " + node.address() + " refused: " + refused.message());
            }
            if (!(reply instanceof HelloReply.Accepted accepted)) {
                throw new IOException(node.name() + " at " + node.address() + " did not respond to the handshake.");
            }
            if (verifier != null && !verifier.isOwnNode(node, accepted.incarnation())) {
                throw new IOException(node.address() + " belongs to another cluster with the same name.");
            }
            send(socket, new Frame.Ask(1, timeoutMs, new Request.GetStatus()));
            if (receive(in) instanceof Frame.Answer answer
                    && answer.response() instanceof Response.StatusReply status) {
                if (!status.status().name().equals(node.name())) {
                    throw new IOException("Node " + status.status().name() + " responds at " + node.address()
                            + ", where " + node.name() + " was expected.");
                }
                return new Result(status.status(), accepted.map());
            }
            throw new IOException(node.name() + " at " + node.address() + " did not respond with its status.");
        } catch (ProtocolException e) {
            throw new IOException("The program at " + node.address() + " is not a kvctl node: " + e.getMessage(), e);
        }
    }

    private static void send(Socket socket, Frame frame) throws IOException {
        BytesWriter bytes = new BytesWriter();
        FrameCodec.write(bytes, frame);
        socket.getOutputStream().write(bytes.array(), 0, bytes.size());
    }

    private static Frame receive(DataInputStream in) throws IOException, ProtocolException {
        byte[] bytes = new byte[FrameCodec.HEADER_BYTES];
        in.readFully(bytes);
        int length = FrameCodec.readBodyLength(bytes, 0, Limits.MAX_FRAME_BYTES);
        bytes = Arrays.copyOf(bytes, FrameCodec.HEADER_BYTES + length);
        in.readFully(bytes, FrameCodec.HEADER_BYTES, length);
        return FrameCodec.read(bytes, FrameCodec.HEADER_BYTES, length);
    }
}
