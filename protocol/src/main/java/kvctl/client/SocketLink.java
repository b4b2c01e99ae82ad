package kvctl.client;

import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.NoRouteToHostException;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.SocketChannel;
import java.nio.channels.UnresolvedAddressException;
import java.util.function.Supplier;
import javax.net.ssl.SSLException;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Frame;
import kvctl.protocol.Frames;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import kvctl.protocol.Limits;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.Tls;

/**
 * One non-blocking TCP connection of a {@link SocketTransport}, optionally with TLS. It is confined to the transport's
 * I/O thread.
 */
final class SocketLink implements Transport.Link {
    /**
     * The backpressure limit: new requests are rejected while more than this many bytes are waiting to be written
     * (HAZARDS A1).
     */
    private static final int OUT_MAX_BYTES = 32 << 20;

    /** I/O buffers that have grown beyond this size are replaced with smaller ones once they have drained. */
    private static final int KEEP_BYTES = 1 << 20;

    private final SocketTransport transport;
    private final Supplier<Hello> hello;
    private final Transport.Listener listener;
    private SocketChannel channel;

    /** The TLS layer on top of the socket channel, through which all frames pass; null if TLS is not used. */
    private TlsChannel sealed;

    private SelectionKey key;
    private BytesWriter out = new BytesWriter(8 << 10);
    private int written;
    private byte[] in = new byte[16 << 10];
    private int inSize;
    private boolean connected;
    private boolean welcome;
    private boolean dirty;
    private boolean closed;

    SocketLink(SocketTransport transport, String address, Supplier<Hello> hello, Transport.Listener listener) {
        this.transport = transport;
        this.listener = listener;
        this.hello = hello;
        int colon = address.lastIndexOf(':');
        try {
            channel = SocketChannel.open();
            channel.configureBlocking(false);
            channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
            key = channel.register(transport.selector(), SelectionKey.OP_CONNECT, this);
            int port = Integer.parseInt(address.substring(colon + 1));
            String host = address.substring(0, colon);
            if (transport.tls() != null) {
                long sinceNs = System.nanoTime();
                sealed = new TlsChannel(channel, transport.tls().dialling(host, port));
                transport.shookHandsSince(sinceNs);
            }
            if (channel.connect(new InetSocketAddress(host, port))) {
                transport.execute(this::connected);
            }
        } catch (IOException | IllegalArgumentException e) {
            // Report the failure later, because the listener must not be called from within connect().
            transport.execute(() -> failed(e));
        }
    }

    @Override
    public boolean send(Frame.Ask ask) {
        if (closed || out.size() - written > OUT_MAX_BYTES) {
            return false;
        }
        int before = out.size();
        try {
            Frames.write(out, ask);
        } catch (IllegalArgumentException tooLong) {
            out.truncate(before);
            return false;
        }
        markDirty();
        return true;
    }

    @Override
    public void close() {
        if (closed) {
            return;
        }
        closed = true;
        if (channel == null) {
            return;
        }
        try {
            if (sealed == null) {
                channel.close();
            } else {
                sealed.close();
            }
        } catch (IOException e) {
            // The connection is being discarded, so a failure to close it does not matter.
        }
    }

    /** Handles the connect, read and write events that the selector has reported for this connection. */
    void ready() {
        if (closed) {
            return;
        }
        try {
            if (key.isConnectable() && channel.finishConnect()) {
                connected();
            }
            if (!closed && key.isReadable()) {
                read();
            }
            if (!closed && key.isWritable()) {
                markDirty();
            }
        } catch (IOException e) {
            failed(e);
        }
    }

    private void connected() {
        if (!closed && !connected) {
            connected = true;
            Frames.write(out, hello.get());
            key.interestOps(SelectionKey.OP_READ);
            markDirty();
        }
    }

    private void markDirty() {
        if (!dirty) {
            dirty = true;
            transport.flushLater(this);
        }
    }

    /** Writes as much buffered output as the socket accepts without blocking. */
    void flush() {
        dirty = false;
        if (closed || !connected) {
            return;
        }
        try {
            ByteBuffer buffer = transport.buffer();
            while (written < out.size()) {
                buffer.clear();
                buffer.put(out.array(), written, Math.min(buffer.capacity(), out.size() - written));
                buffer.flip();
                written += sealed == null ? channel.write(buffer) : throughTls(buffer, true);
                if (buffer.hasRemaining()) {
                    compactOut();
                    await(sealed == null || sealed.isBlocked());
                    return;
                }
            }
            written = 0;
            out.truncate(0);
            if (out.array().length > KEEP_BYTES) {
                out = new BytesWriter(8 << 10);
            }
            await(sealed != null && sealed.isBlocked());
        } catch (IOException e) {
            failed(e);
        }
    }

    /**
     * Writes or reads through the TLS layer. Until the node has responded to the hello frame, the time spent here is
     * recorded as handshake time.
     */
    private int throughTls(ByteBuffer buffer, boolean writes) throws IOException {
        long sinceNs = welcome ? 0 : System.nanoTime();
        int count = writes ? sealed.write(buffer) : sealed.read(buffer);
        if (!welcome) {
            transport.shookHandsSince(sinceNs);
        }
        return count;
    }

    /** Registers interest in read events and, if {@code wantsWrite} is true, in write events. */
    private void await(boolean room) {
        int wanted = room ? SelectionKey.OP_READ | SelectionKey.OP_WRITE : SelectionKey.OP_READ;
        if (key.interestOps() != wanted) {
            key.interestOps(wanted);
        }
    }

    /**
     * Discards the bytes already written once they make up more than half of the output buffer, so that it does not
     * grow without bound.
     */
    private void compactOut() {
        if (written > out.size() / 2) {
            BytesWriter rest = new BytesWriter(Math.max(8 << 10, out.size() - written));
            rest.raw(out.array(), written, out.size() - written);
            out = rest;
            written = 0;
        }
    }

    private void read() throws IOException {
        ByteBuffer buffer = transport.buffer();
        buffer.clear();
        int count = sealed == null ? channel.read(buffer) : throughTls(buffer, false);
        if (sealed != null && written < out.size()) {
            markDirty(); // Output may have been waiting for the TLS handshake, which may now be complete.
        }
        if (count < 0) {
            closed(Transport.Closed.LOST, "closed the connection");
            return;
        }
        buffer.flip();
        if (in.length - inSize < count) {
            in = java.util.Arrays.copyOf(in, Math.max(in.length * 2, inSize + count));
        }
        buffer.get(in, inSize, count);
        inSize += count;
        try {
            parse();
        } catch (ProtocolException e) {
            closed(Transport.Closed.LOST, "sent an invalid answer: " + e.getMessage());
        }
    }

    private void parse() throws ProtocolException {
        int at = 0;
        while (!closed && inSize - at >= Frames.HEADER_BYTES) {
            int max = welcome ? Limits.FRAME_MAX_BYTES : Limits.HELLO_FRAME_MAX_BYTES;
            int length = Frames.bodyLength(in, at, max);
            if (inSize - at - Frames.HEADER_BYTES < length) {
                break;
            }
            Frame frame = Frames.read(in, at + Frames.HEADER_BYTES, length);
            at += Frames.HEADER_BYTES + length;
            take(frame);
        }
        System.arraycopy(in, at, in, 0, inSize - at);
        inSize -= at;
        if (in.length > KEEP_BYTES && inSize < KEEP_BYTES / 2) {
            in = java.util.Arrays.copyOf(in, KEEP_BYTES / 2);
        }
    }

    private void take(Frame frame) throws ProtocolException {
        if (frame instanceof Frame.Answer answer && welcome) {
            listener.answered(answer.correlationId(), answer.response());
        } else if (frame instanceof HelloReply.Accepted accepted && !welcome) {
            welcome = true;
            listener.opened(accepted);
        } else if (frame instanceof HelloReply.Refused refused) {
            Transport.Closed kind = switch (refused.code()) {
                case BUSY, STOPPING -> Transport.Closed.LOST;
                case FORBIDDEN -> Transport.Closed.FORBIDDEN;
                default -> Transport.Closed.UNWANTED;
            };
            closed(kind, "refused the hello: " + refused.message());
        } else if (frame instanceof Frame.Failure failure) {
            closed(Transport.Closed.LOST, "closed the connection: " + failure.message());
        } else {
            throw new ProtocolException("out of turn");
        }
    }

    private void failed(Exception cause) {
        if (cause instanceof SSLException && !Tls.isDamage(cause)) {
            closed(Transport.Closed.FORBIDDEN, Tls.problem(cause));
        } else if (cause instanceof ConnectException && !connected) {
            closed(Transport.Closed.REFUSED, "refused the connection");
        } else if (cause instanceof UnresolvedAddressException) {
            closed(Transport.Closed.REFUSED, "has an unknown host name");
        } else if (cause instanceof NoRouteToHostException) {
            closed(Transport.Closed.REFUSED, "has no route to it");
        } else if (connected) {
            closed(Transport.Closed.LOST, "lost the connection (" + cause.getMessage() + ")");
        } else {
            closed(Transport.Closed.LOST, "can't be connected to (" + cause.getMessage() + ")");
        }
    }

    private void closed(Transport.Closed kind, String reason) {
        if (!closed) {
            close();
            listener.closed(kind, reason);
        }
    }
}
