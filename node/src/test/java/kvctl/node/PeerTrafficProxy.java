package kvctl.node;

import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import kvctl.node.topology.Topology;

/**
 * A TCP proxy between all nodes of a test cluster that observes their traffic independently of the nodes' own code. It
 * counts the bytes that peers send in each direction, regardless of which node opened the connection. Client traffic is
 * forwarded without being counted.
 */
final class PeerTrafficProxy implements AutoCloseable {
    // The role byte of a hello follows the frame header, the frame kind and the magic number.
    private static final int ROLE_OFFSET = 13;
    private static final byte PEER_ROLE = 0;

    private record Link(int from, int to) {}

    private final Map<Link, ServerSocket> serverSockets = new ConcurrentHashMap<>();
    private final Map<Link, AtomicLong> bytesSent = new ConcurrentHashMap<>();
    private final Map<Link, Set<Socket>> openConnections = new ConcurrentHashMap<>();
    private final Map<Link, AtomicLong> connectCounts = new ConcurrentHashMap<>();
    private final Set<Link> pendingBitFlips = ConcurrentHashMap.newKeySet();

    /** The sockets whose input is discarded, including the end of the stream. */
    private final Set<Socket> silenced = ConcurrentHashMap.newKeySet();

    private final Set<Link> silencedLinks = ConcurrentHashMap.newKeySet();
    private final Set<Connection> connections = ConcurrentHashMap.newKeySet();
    private final Map<Socket, Long> bytesRead = new ConcurrentHashMap<>();

    private record Connection(Link link, boolean isPeer, Socket inbound, Socket outbound) {}

    /** Binds the proxy's ports. Create the proxy before the cluster, so that the nodes cannot choose the same ports. */
    PeerTrafficProxy(int nodes) throws IOException {
        for (int from = 1; from <= nodes; from++) {
            for (int to = 1; to <= nodes; to++) {
                Link link = new Link(from, to);
                ServerSocket serverSocket = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"));
                serverSockets.put(link, serverSocket);
                bytesSent.put(link, new AtomicLong());
                openConnections.put(link, ConcurrentHashMap.newKeySet());
                connectCounts.put(link, new AtomicLong());
            }
        }
    }

    PeerTrafficProxy start(Topology topology) {
        serverSockets.forEach((link, serverSocket) -> startDaemonThread(() ->
                acceptConnections(serverSocket, link, topology.node(link.to).port())));
        return this;
    }

    /** Returns the topology for the given node, in which the addresses of all other nodes point to this proxy. */
    Topology topologyFor(int nodeId, Topology topology) {
        List<Topology.Node> nodes = topology.nodes().stream()
                .map(node -> node.id() == nodeId
                        ? node
                        : withProxyPort(
                                node,
                                serverSockets.get(new Link(nodeId, node.id())).getLocalPort()))
                .toList();
        return new Topology(
                topology.cluster(),
                topology.shards(),
                nodes,
                topology.controller(),
                topology.groups(),
                topology.service());
    }

    private static Topology.Node withProxyPort(Topology.Node node, int port) {
        return new Topology.Node(node.id(), node.name(), node.host(), port, node.settings());
    }

    /**
     * Waits until all peer connections opened by {@code from} are closed and none of its bytes are still passing
     * through the proxy, and then returns the result of {@link #bytesSent}.
     */
    long awaitIdleAndGetBytesSent(int from, int to) {
        long[] last = {-1};
        await().atMost(Duration.ofSeconds(20)).during(Duration.ofMillis(300)).until(() -> {
            boolean quiet = openConnectionCount(from, to) == 0 && last[0] == bytesSent(from, to);
            last[0] = bytesSent(from, to);
            return quiet;
        });
        return last[0];
    }

    /**
     * Returns the number of bytes that one peer has sent to another so far, over connections opened by either of them.
     */
    long bytesSent(int from, int to) {
        return bytesSent.get(new Link(from, to)).get();
    }

    /** Returns the number of currently open peer connections that {@code from} initiated to {@code to}. */
    int openConnectionCount(int from, int to) {
        return openConnections.get(new Link(from, to)).size();
    }

    /** Returns the total number of peer connections that {@code from} has ever opened to {@code to}. */
    long totalConnectionsOpened(int from, int to) {
        return connectCounts.get(new Link(from, to)).get();
    }

    /**
     * Flips one bit in the next chunk of bytes that one peer sends to another. The bit is in the chunk's last byte,
     * which is not part of a frame's length field. A corrupt length would be detected only after that many bytes had
     * arrived, which could take a long time.
     */
    void flipBitInNextChunk(int from, int to) {
        pendingBitFlips.add(new Link(from, to));
    }

    /** Returns true if a bit flip requested by {@link #flipBitInNextChunk} has not been applied yet. */
    boolean isBitFlipPending(int from, int to) {
        return pendingBitFlips.contains(new Link(from, to));
    }

    /** Closes the peer connections that {@code from} opened to {@code to}. */
    void closeConnections(int from, int to) {
        openConnections.get(new Link(from, to)).forEach(PeerTrafficProxy::closeQuietly);
    }

    /**
     * Silently drops all further traffic of the open peer connections from one node to another, like a firewall that
     * has lost its state. New connections work.
     */
    void silencePeerConnections(int from, int to) {
        silence(from, to, Connection::isPeer);
    }

    /** Does the same for the client connections on which {@code from} has sent at least {@code minBytes}. */
    void silenceClientConnections(int from, int to, long minBytes) {
        silence(from, to, each -> !each.isPeer && bytesRead.getOrDefault(each.inbound, 0L) >= minBytes);
    }

    /** Sets whether new connections from one node to another are silent from their start. */
    void setNewConnectionsSilent(int from, int to, boolean isSilent) {
        if (isSilent) {
            silencedLinks.add(new Link(from, to));
        } else {
            silencedLinks.remove(new Link(from, to));
        }
    }

    /** Returns the number of silenced connections' ends that their nodes have not closed yet. */
    int openSilencedSocketCount() {
        return silenced.size();
    }

    private void silence(int from, int to, Predicate<Connection> filter) {
        List<Connection> matching = connections.stream()
                .filter(each -> each.link.equals(new Link(from, to)) && filter.test(each))
                .toList();
        matching.forEach(each -> silenced.addAll(List.of(each.inbound, each.outbound)));
    }

    private void acceptConnections(ServerSocket serverSocket, Link link, int realPort) {
        while (!serverSocket.isClosed()) {
            try {
                Socket inbound = serverSocket.accept();
                startDaemonThread(() -> proxyConnection(inbound, link, realPort));
            } catch (IOException e) {
                // The server socket was closed, or the connecting side has already disconnected.
            }
        }
    }

    private void proxyConnection(Socket inbound, Link link, int realPort) {
        try (inbound;
                Socket outbound = new Socket("127.0.0.1", realPort)) {
            inbound.setTcpNoDelay(true);
            outbound.setTcpNoDelay(true);
            byte[] first = inbound.getInputStream().readNBytes(ROLE_OFFSET + 1);
            if (first.length <= ROLE_OFFSET) {
                return;
            }
            boolean isPeer = first[ROLE_OFFSET] == PEER_ROLE;
            if (isPeer) {
                openConnections.get(link).add(inbound);
                connectCounts.get(link).incrementAndGet();
                bytesSent.get(link).addAndGet(first.length);
            }
            if (silencedLinks.contains(link)) {
                inbound.getInputStream().transferTo(OutputStream.nullOutputStream());
                return;
            }
            Connection connection = new Connection(link, isPeer, inbound, outbound);
            connections.add(connection);
            outbound.getOutputStream().write(first);
            Thread reverse = startDaemonThread(
                    () -> forwardBytes(outbound, inbound, isPeer ? new Link(link.to, link.from) : null));
            forwardBytes(inbound, outbound, isPeer ? link : null);
            connections.remove(connection);
            reverse.join();
        } catch (IOException | InterruptedException e) {
            // One end of the proxied connection is unavailable. The other end sees its connection close.
        } finally {
            openConnections.get(link).remove(inbound);
        }
    }

    /**
     * Copies bytes from one socket to the other until either is closed, and then closes both unless they have
     * been silenced.
     *
     * @param link the link to count the bytes for, or null for client traffic
     */
    private void forwardBytes(Socket from, Socket to, Link link) {
        byte[] buffer = new byte[64 << 10];
        try {
            InputStream in = from.getInputStream();
            OutputStream out = to.getOutputStream();
            for (int n = in.read(buffer); n >= 0; n = in.read(buffer)) {
                if (silenced.contains(from)) {
                    continue;
                }
                bytesRead.merge(from, (long) n, Long::sum);
                if (link != null) {
                    bytesSent.get(link).addAndGet(n);
                    // Heartbeats also flow in this direction, on the connection that the other peer has opened.
                    boolean isOwnConnection = openConnections.get(link).contains(from);
                    buffer[n - 1] ^= (byte) (isOwnConnection && pendingBitFlips.remove(link) ? 4 : 0);
                }
                out.write(buffer, 0, n);
            }
        } catch (IOException e) {
            // A connection reset is treated like a normal close.
        } finally {
            closeQuietly(from);
            bytesRead.remove(from);
            if (!silenced.remove(from)) {
                closeQuietly(to);
            }
        }
    }

    private static void closeQuietly(Socket socket) {
        try {
            socket.close();
        } catch (IOException e) {
            // Ignore the failure to close, because the socket is no longer used.
        }
    }

    private static Thread startDaemonThread(Runnable body) {
        Thread thread = new Thread(body, "wire");
        thread.setDaemon(true);
        thread.start();
        return thread;
    }

    @Override
    public void close() throws IOException {
        for (ServerSocket serverSocket : serverSockets.values()) {
            serverSocket.close();
        }
    }
}
