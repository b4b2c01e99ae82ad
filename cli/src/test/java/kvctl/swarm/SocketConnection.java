package kvctl.swarm;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.EOFException;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.Proxy;
import java.net.Socket;
import java.util.List;
import java.util.concurrent.locks.LockSupport;

/**
 * The socket handling that the HTTP and RESP connections share. Values are streamed, so that a thousand clients with
 * values of the maximum size need little memory. After an I/O error, the next request connects to the next node.
 */
abstract class SocketConnection implements Connection {
    /** Keeps the kernel from accepting megabytes on behalf of a node that has stopped reading. */
    private static final int SOCKET_BUFFER_BYTES = 128 << 10;

    private final SwarmCluster cluster;
    private final boolean readsSlowly;
    private int nodeIndex;

    /** The TCP socket, also with TLS, because closing a TLS socket blocks while another thread is writing to it. */
    private volatile Socket socket = new Socket(Proxy.NO_PROXY);

    private volatile boolean isCancelled;
    private volatile boolean isClosed;
    private OutputStream out;
    InputStream in;

    SocketConnection(SwarmCluster cluster, int nodeIndex, boolean readsSlowly) {
        this.cluster = cluster;
        this.nodeIndex = nodeIndex;
        this.readsSlowly = readsSlowly;
    }

    /**
     * Sends a small request on a new connection and reads the response. Until then, the node may evict the connection as
     * unauthenticated, which would leave the outcome of a write unknown.
     */
    abstract void greet() throws IOException;

    abstract void writeRequest(Request request) throws IOException;

    /**
     * Reads the response to the request, and completes the request. Returns false if the node has announced that it
     * closes the connection without executing further requests.
     */
    abstract boolean readResponse(Request request) throws IOException;

    @Override
    public final void execute(List<Request> requests) {
        isCancelled = false;
        int sent = 0;
        try {
            connectIfNecessary();
            try {
                while (sent < requests.size()) {
                    writeRequest(requests.get(sent++));
                }
                out.flush();
            } catch (IOException e) {
                // The node may have refused a request before it closed the connection, so the responses are still read.
            }
            for (int i = 0; i < sent; i++) {
                if (!readResponse(requests.get(i))) {
                    closeSocket();
                    break;
                }
                if (i + 1 < sent) {
                    requests.get(i + 1).markSent(); // A node starts a pipelined request after the previous one.
                }
            }
            requests.forEach(request -> request.complete(Outcome.UNSENT, ""));
        } catch (IOException e) {
            closeSocket();
            nodeIndex++;
            Outcome outcome = isCancelled || isClosed ? Outcome.CANCELLED : Outcome.UNKNOWN;
            for (int i = 0; i < requests.size(); i++) {
                requests.get(i).complete(i < sent ? outcome : Outcome.UNSENT, e.toString());
            }
        }
    }

    final void connectIfNecessary() throws IOException {
        if (socket.isConnected() && !socket.isClosed()) {
            return;
        }
        socket = new Socket(Proxy.NO_PROXY);
        if (isClosed) {
            throw new IOException("The connection is closed.");
        }
        socket.setTcpNoDelay(true);
        socket.setSendBufferSize(SOCKET_BUFFER_BYTES);
        socket.setReceiveBufferSize(SOCKET_BUFFER_BYTES);
        Socket connected = cluster.connect(socket, nodeIndex, CLIENT_TIMEOUT);
        out = new BufferedOutputStream(connected.getOutputStream());
        in = new BufferedInputStream(readsSlowly ? throttle(connected.getInputStream()) : connected.getInputStream());
        greet();
    }

    private static InputStream throttle(InputStream source) {
        return new FilterInputStream(source) {
            @Override
            public int read(byte[] buffer, int offset, int length) throws IOException {
                LockSupport.parkNanos(SLOW_READ_PAUSE.toNanos());
                return super.read(buffer, offset, length);
            }
        };
    }

    final void write(String text) throws IOException {
        out.write(text.getBytes(US_ASCII));
    }

    final void writeValue(Write write) throws IOException {
        Values.writeTo(out, write);
    }

    final void flush() throws IOException {
        out.flush();
    }

    final String readLine() throws IOException {
        StringBuilder line = new StringBuilder();
        for (int next = in.read(); next != '\n'; next = in.read()) {
            if (next < 0) {
                throw new EOFException("The node closed the connection.");
            }
            line.append((char) next);
        }
        return line.toString().strip();
    }

    final void closeSocket() {
        try {
            socket.close();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public final void cancel() {
        isCancelled = true;
        closeSocket();
    }

    @Override
    public final void close() {
        isClosed = true;
        closeSocket();
    }
}
