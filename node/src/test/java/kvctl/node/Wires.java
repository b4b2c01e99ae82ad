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
import kvctl.node.topology.Topology;

/**
 * A TCP proxy between all nodes of a test cluster that observes their traffic independently of the nodes' own code. It
 * counts the bytes that peers send in each direction, regardless of which node opened the connection. Client traffic is
 * forwarded without being counted.
 */
final class Wires implements AutoCloseable {
    // The role byte of a hello follows the frame header, the frame kind and the magic number.
    private static final int ROLE_AT = 13;
    private static final byte PEER = 0;

    private record Pair(int from, int to) {}

    private final Map<Pair, ServerSocket> ports = new ConcurrentHashMap<>();
    private final Map<Pair, AtomicLong> sent = new ConcurrentHashMap<>();
    private final Map<Pair, Set<Socket>> dialled = new ConcurrentHashMap<>();
    private final Map<Pair, AtomicLong> dials = new ConcurrentHashMap<>();
    private final Set<Pair> flipping = ConcurrentHashMap.newKeySet();

    /** Binds the proxy's ports. Create the proxy before the cluster, so that the nodes cannot choose the same ports. */
    Wires(int nodes) throws IOException {
        for (int from = 1; from <= nodes; from++) {
            for (int to = 1; to <= nodes; to++) {
                Pair pair = new Pair(from, to);
                ServerSocket port = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"));
                ports.put(pair, port);
                sent.put(pair, new AtomicLong());
                dialled.put(pair, ConcurrentHashMap.newKeySet());
                dials.put(pair, new AtomicLong());
            }
        }
    }

    Wires join(Topology topology) {
        ports.forEach((pair, port) ->
                daemon(() -> accept(port, pair, topology.node(pair.to).port())));
        return this;
    }

    /** Returns the topology for the given node, in which the addresses of all other nodes point to this proxy. */
    Topology seenBy(int nodeId, Topology topology) {
        List<Topology.Node> nodes = topology.nodes().stream()
                .map(node -> node.id() == nodeId
                        ? node
                        : behindWire(
                                node, ports.get(new Pair(nodeId, node.id())).getLocalPort()))
                .toList();
        return new Topology(
                topology.cluster(),
                topology.shards(),
                nodes,
                topology.controller(),
                topology.groups(),
                topology.service());
    }

    private static Topology.Node behindWire(Topology.Node node, int port) {
        return new Topology.Node(node.id(), node.name(), node.host(), port, node.settings());
    }

    /**
     * Waits until all peer connections opened by {@code from} are closed and none of its bytes are still passing
     * through the proxy, and then returns the result of {@link #sent}.
     */
    long sentWhenQuiet(int from, int to) {
        long[] last = {-1};
        await().atMost(Duration.ofSeconds(20)).during(Duration.ofMillis(300)).until(() -> {
            boolean quiet = open(from, to) == 0 && last[0] == sent(from, to);
            last[0] = sent(from, to);
            return quiet;
        });
        return last[0];
    }

    /**
     * Returns the number of bytes that one peer has sent to another so far, over connections opened by either of them.
     */
    long sent(int from, int to) {
        return sent.get(new Pair(from, to)).get();
    }

    /** Returns the number of currently open peer connections that {@code from} initiated to {@code to}. */
    int open(int from, int to) {
        return dialled.get(new Pair(from, to)).size();
    }

    /** Returns the total number of peer connections that {@code from} has ever opened to {@code to}. */
    long dials(int from, int to) {
        return dials.get(new Pair(from, to)).get();
    }

    /**
     * Flips one bit in the next chunk of bytes that one peer sends to another. The bit is in the chunk's last byte,
     * which is not part of a frame's length field. A corrupt length would be detected only after that many bytes had
     * arrived, which could take a long time.
     */
    void flipNext(int from, int to) {
        flipping.add(new Pair(from, to));
    }

    /** Returns true if a bit flip requested by {@link #flipNext} has not been applied yet. */
    boolean flips(int from, int to) {
        return flipping.contains(new Pair(from, to));
    }

    /** Closes the peer connections that {@code from} opened to {@code to}. */
    void breakOff(int from, int to) {
        dialled.get(new Pair(from, to)).forEach(Wires::close);
    }

    private void accept(ServerSocket port, Pair pair, int realPort) {
        while (!port.isClosed()) {
            try {
                Socket near = port.accept();
                daemon(() -> join(near, pair, realPort));
            } catch (IOException e) {
                // The server socket was closed, or the connecting side has already disconnected.
            }
        }
    }

    private void join(Socket near, Pair pair, int realPort) {
        try (near;
                Socket far = new Socket("127.0.0.1", realPort)) {
            near.setTcpNoDelay(true);
            far.setTcpNoDelay(true);
            byte[] first = near.getInputStream().readNBytes(ROLE_AT + 1);
            if (first.length <= ROLE_AT) {
                return;
            }
            boolean peer = first[ROLE_AT] == PEER;
            if (peer) {
                dialled.get(pair).add(near);
                dials.get(pair).incrementAndGet();
                sent.get(pair).addAndGet(first.length);
            }
            far.getOutputStream().write(first);
            daemon(() -> pump(far, near, peer ? new Pair(pair.to, pair.from) : null));
            pump(near, far, peer ? pair : null);
        } catch (IOException e) {
            // One side is unavailable. The other side sees its connection close.
        } finally {
            dialled.get(pair).remove(near);
        }
    }

    /**
     * Copies bytes from one socket to the other until either is closed, and then closes both.
     *
     * @param link the link to count the bytes for, or null for client traffic
     */
    private void pump(Socket from, Socket to, Pair pair) {
        byte[] buffer = new byte[64 << 10];
        try {
            InputStream in = from.getInputStream();
            OutputStream out = to.getOutputStream();
            for (int n = in.read(buffer); n >= 0; n = in.read(buffer)) {
                if (pair != null) {
                    sent.get(pair).addAndGet(n);
                    buffer[n - 1] ^= (byte) (flipping.remove(pair) ? 4 : 0);
                }
                out.write(buffer, 0, n);
            }
        } catch (IOException e) {
            // A connection reset is treated like a normal close.
        } finally {
            close(from);
            close(to);
        }
    }

    private static void close(Socket socket) {
        try {
            socket.close();
        } catch (IOException e) {
            // The socket is unusable either way.
        }
    }

    private static void daemon(Runnable body) {
        Thread thread = new Thread(body, "wire");
        thread.setDaemon(true);
        thread.start();
    }

    @Override
    public void close() throws IOException {
        for (ServerSocket port : ports.values()) {
            port.close();
        }
    }
}
