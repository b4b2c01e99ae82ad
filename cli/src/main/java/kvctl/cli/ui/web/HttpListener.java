package kvctl.cli.ui.web;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ProtocolException;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedSelectorException;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/**
 * Accepts HTTP connections and reads one request from each, with limits on the size, duration and number of unfinished
 * requests (HAZARDS A1). The JDK's server cannot limit them by address, and blocks a thread for each.
 *
 * <p>One thread reads all requests without blocking, and passes each complete one to an executor. When too many are
 * unfinished, it closes the oldest connection of the address that has the most. A class behind one address can
 * therefore use the whole limit, but no address can displace another that has fewer connections.
 */
final class HttpListener implements AutoCloseable {
    /** Leaves space for cookies, which browsers share between all ports of a host. */
    private static final int MAX_HEAD_BYTES = 16 << 10;

    private static final int BACKLOG = 1024;
    private static final long SELECT_TIMEOUT_MS = 250;

    /**
     * The limits of a listener.
     *
     * @param maxBodyBytes the size at which a body is truncated
     * @param maxUnfinished the number of connections whose request has not arrived completely
     * @param timeoutMs the time from accepting a connection until its request must be complete
     */
    record Limits(int maxBodyBytes, int maxUnfinished, long timeoutMs) {}

    /** Responds to a request, on a thread of the executor. */
    interface Handler {
        void handle(HttpExchange exchange) throws IOException;
    }

    private final Limits limits;
    private final Executor executor;
    private final Handler handler;
    private final Selector selector = Selector.open();
    private final ServerSocketChannel server = ServerSocketChannel.open();

    // These fields are confined to the listener's thread. The requests are ordered by age, oldest first.
    private final ByteBuffer readBuffer = ByteBuffer.allocate(MAX_HEAD_BYTES);
    private final Set<UnfinishedRequest> unfinished = new LinkedHashSet<>();
    private final Map<InetAddress, Integer> countsByAddress = new HashMap<>();

    /** Binds the address. Connections are accepted once {@link #start} is called. */
    HttpListener(InetSocketAddress address, Limits limits, Executor executor, Handler handler) throws IOException {
        this.limits = limits;
        this.executor = executor;
        this.handler = handler;
        try {
            server.bind(address, BACKLOG).configureBlocking(false).register(selector, SelectionKey.OP_ACCEPT);
        } catch (IOException e) {
            close();
            throw e;
        }
    }

    void start() {
        Thread thread = new Thread(this::run, "kvctl-http-listener");
        thread.setDaemon(true);
        thread.start();
    }

    int port() {
        return server.socket().getLocalPort();
    }

    private void run() {
        try {
            while (true) {
                selector.select(this::onReady, SELECT_TIMEOUT_MS);
                while (!unfinished.isEmpty() && unfinished.iterator().next().hasTimedOut()) {
                    unfinished.iterator().next().close();
                }
            }
        } catch (IOException | ClosedSelectorException e) {
            List.copyOf(unfinished).forEach(UnfinishedRequest::close);
        }
    }

    private void onReady(SelectionKey key) {
        if (!(key.attachment() instanceof UnfinishedRequest request)) {
            accept();
            return;
        }
        try {
            request.read();
        } catch (IOException | RuntimeException e) {
            request.close(); // No request may end the thread that serves all others.
        }
    }

    private void accept() {
        SocketChannel channel;
        try {
            channel = server.accept();
        } catch (IOException e) {
            evictFromBusiestAddress(); // The process is probably out of file descriptors.
            return;
        }
        if (channel == null) {
            return;
        }
        UnfinishedRequest request = new UnfinishedRequest(channel);
        unfinished.add(request);
        countsByAddress.merge(request.address, 1, Integer::sum);
        try {
            channel.setOption(StandardSocketOptions.TCP_NODELAY, true); // Server-sent events are small and frequent.
            channel.configureBlocking(false).register(selector, SelectionKey.OP_READ, request);
        } catch (IOException | ClosedSelectorException e) {
            request.close();
        }
        if (unfinished.size() > limits.maxUnfinished()) {
            evictFromBusiestAddress();
        }
    }

    private void evictFromBusiestAddress() {
        if (!unfinished.isEmpty()) {
            // Of several addresses with equally many connections, the one with the oldest connection is chosen.
            Collections.max(unfinished, Comparator.comparingInt(each -> countsByAddress.get(each.address)))
                    .close();
        }
    }

    private void respond(SocketChannel channel, HttpExchange exchange) {
        try (channel) {
            handler.handle(exchange);
        } catch (IOException | RuntimeException e) {
            // The browser sees the closed connection. A request must not be able to print to the owner's terminal.
        }
    }

    /** Releases the port and closes the unfinished requests. The others belong to the executor. */
    @Override
    public void close() {
        try (server) {
            selector.close();
        } catch (IOException e) {
            // The listener is being discarded, so a failure to close it does not matter.
        }
    }

    /** A connection whose request is being read. It keeps only raw bytes, because parsed headers take more memory. */
    private final class UnfinishedRequest {
        private final SocketChannel channel;
        private final InetAddress address;
        private final long acceptedAtNs = System.nanoTime();
        private final ByteArrayOutputStream head = new ByteArrayOutputStream();
        private final ByteArrayOutputStream body = new ByteArrayOutputStream();

        /** The last two bytes of the head, not counting carriage returns. */
        private short headEnd;

        /** The bytes of the body that have not arrived yet, or -1 while the head is incomplete. */
        private int missingBodyBytes = -1;

        private boolean isRejected;

        UnfinishedRequest(SocketChannel channel) {
            this.channel = channel;
            this.address = channel.socket().getInetAddress();
        }

        boolean hasTimedOut() {
            return System.nanoTime() - acceptedAtNs > TimeUnit.MILLISECONDS.toNanos(limits.timeoutMs());
        }

        void read() throws IOException {
            if (channel.read(readBuffer.clear()) < 0) {
                close();
                return;
            }
            readBuffer.flip();
            while (!isRejected && missingBodyBytes < 0 && readBuffer.hasRemaining()) {
                appendToHead(readBuffer.get());
            }
            if (missingBodyBytes < 0) {
                return;
            }
            int count = Math.min(missingBodyBytes, readBuffer.remaining());
            body.write(readBuffer.array(), readBuffer.position(), Math.min(count, limits.maxBodyBytes() - body.size()));
            missingBodyBytes -= count;
            if (missingBodyBytes == 0) {
                HttpExchange exchange = new HttpExchange(channel, parseHead(), body.toByteArray());
                channel.keyFor(selector).cancel();
                channel.configureBlocking(true);
                executor.execute(() -> respond(channel, exchange));
                untrack();
            }
        }

        private void appendToHead(byte next) throws IOException {
            if (head.size() == MAX_HEAD_BYTES) {
                reject(431, "The request's headers are too large. Delete the browser's cookies for this host.");
                return;
            }
            head.write(next);
            headEnd = next == '\r' ? headEnd : (short) (headEnd << 8 | (next & 0xff));
            if (headEnd == ('\n' << 8 | '\n')) {
                try {
                    missingBodyBytes = parseHead().contentLength();
                } catch (ProtocolException e) {
                    reject(400, e.getMessage());
                }
            }
        }

        private HttpRequestHead parseHead() throws ProtocolException {
            return HttpRequestHead.parse(head.toString(ISO_8859_1));
        }

        /** Sends an error. Further input is discarded, because closing now could reset the connection and lose it. */
        private void reject(int status, String reason) throws IOException {
            isRejected = true;
            channel.write(ISO_8859_1.encode(HttpExchange.formatResponseHead(status, "text/plain", Map.of()) + reason));
            channel.shutdownOutput();
        }

        private void untrack() {
            if (unfinished.remove(this)) {
                countsByAddress.compute(address, (key, count) -> count == 1 ? null : count - 1);
            }
        }

        void close() {
            untrack();
            try {
                channel.close();
            } catch (IOException e) {
                // The connection is being discarded, so a failure to close it does not matter.
            }
        }
    }
}
