package kvctl.cluster.view;

import static kvctl.client.StarvationMonitor.MAX_SLOWDOWN;

import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import kvctl.client.Credentials;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Endpoints;
import kvctl.cluster.local.LocalNodeVerifier;
import kvctl.cluster.local.StarvationDetector;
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
 * Queries nodes for their status by address, over dedicated connections and without a client, so that it also works
 * while a cluster starts. Nothing is retried, because the purpose is to find out whether a node responds.
 */
public final class StatusProbe {
    private static final int BUFFER_BYTES = 4096;
    private static final int MAX_THREADS = 16;

    /** A poll blocks its thread, so it is not extended as far as a request that can be cancelled. */
    private static final long MAX_EXTENDED_MS = 60_000;

    private StatusProbe() {}

    /** Polls the given nodes of a local cluster, and gives those that are starved of CPU time longer to respond. */
    public static ClusterState poll(ClusterDir dir, List<Endpoints.Node> nodes, long timeoutMs) {
        return poll(dir, nodes, timeoutMs, Time.FOREVER_MS, late -> {});
    }

    /**
     * Polls the given nodes of a local cluster, and repeats the poll with twice the timeout while one that has timed
     * out is starved of CPU time.
     *
     * @param maxMs the duration beyond which the poll is not extended
     * @param onExtended receives the names of the late nodes before each repetition
     */
    public static ClusterState poll(
            ClusterDir dir, List<Endpoints.Node> nodes, long timeoutMs, long maxMs, Consumer<List<String>> onExtended) {
        List<String> names = nodes.stream().map(Endpoints.Node::name).toList();
        StarvationDetector detector = new StarvationDetector(dir);
        detector.isStarved(names, 1); // Begins the first sample.
        long leftMs = Math.min(maxMs, Math.min(MAX_EXTENDED_MS, timeoutMs * MAX_SLOWDOWN));
        for (long attemptMs = timeoutMs; ; attemptMs = Math.min(leftMs, 2 * attemptMs)) {
            long startNs = System.nanoTime();
            ClusterState poll = pollOnce(dir, nodes, attemptMs);
            long elapsedMs = (System.nanoTime() - startNs) / 1_000_000;
            leftMs -= elapsedMs;
            List<String> late = names.stream()
                    .filter(name -> elapsedMs >= timeoutMs && !poll.answers().containsKey(name))
                    .toList();
            if (late.isEmpty() || leftMs <= 0 || !detector.isStarved(late, 1)) {
                return poll;
            }
            onExtended.accept(late);
        }
    }

    /**
     * Polls the given nodes of a local cluster for their status, using the credentials in the cluster's directory. A
     * node of another cluster at the same address counts as no response.
     */
    public static ClusterState pollOnce(ClusterDir dir, List<Endpoints.Node> nodes, long timeoutMs) {
        Endpoints endpoints = dir.endpoints();
        LocalNodeVerifier verifier = new LocalNodeVerifier(dir);
        return poll(dir.credentials(endpoints), endpoints.clusterId(), nodes, timeoutMs, verifier);
    }

    /**
     * Polls the given nodes for their status. Blocks until every node has responded or timed out.
     *
     * @param timeoutMs the timeout for each node
     */
    public static ClusterState poll(
            Credentials credentials, String clusterId, List<Endpoints.Node> nodes, long timeoutMs) {
        return poll(credentials, clusterId, nodes, timeoutMs, null);
    }

    private static ClusterState poll(
            Credentials credentials,
            String clusterId,
            List<Endpoints.Node> nodes,
            long timeoutMs,
            @Nullable LocalNodeVerifier verifier) {
        Hello hello = Hello.ofClient(clusterId, "kvctl cluster");
        Map<String, NodeStatus> answers = new LinkedHashMap<>();
        ShardMap map = null;
        if (nodes.isEmpty()) {
            return ClusterState.ofResponses(answers, null);
        }
        credentials.open(); // Fail early if the credentials are invalid.
        ExecutorService executor =
                Executors.newFixedThreadPool(Math.min(nodes.size(), MAX_THREADS), StatusProbe::newDaemonThread);
        try {
            List<Future<Result>> futures = new ArrayList<>();
            for (Endpoints.Node node : nodes) {
                futures.add(executor.submit(() ->
                        fetchStatus(hello, credentials, node, (int) Math.min(timeoutMs, Integer.MAX_VALUE), verifier)));
            }
            for (int i = 0; i < nodes.size(); i++) {
                Result result = awaitNodeStatus(futures.get(i));
                if (result != null) {
                    answers.put(nodes.get(i).name(), result.status());
                    boolean newer =
                            map == null || result.map() != null && result.map().revision() > map.revision();
                    map = newer ? result.map() : map;
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            executor.shutdownNow();
        }
        return ClusterState.ofResponses(answers, map);
    }

    private static @Nullable Result awaitNodeStatus(Future<Result> future) throws InterruptedException {
        try {
            return future.get();
        } catch (ExecutionException e) {
            if (e.getCause() instanceof IOException) {
                return null;
            }
            throw new IllegalStateException(e.getCause());
        }
    }

    private static Thread newDaemonThread(Runnable task) {
        Thread thread = new Thread(task, "kvctl-status-poll");
        thread.setDaemon(true);
        return thread;
    }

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
