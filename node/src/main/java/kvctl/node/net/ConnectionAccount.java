package kvctl.node.net;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.util.AttributeKey;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;

/**
 * The memory that one inbound connection is charged for by the {@link ConnectionLimiter}: its state on the heap, and
 * the read buffers that its handlers retain. Closing the connection releases the charges. This class is confined to the
 * connection's event loop.
 */
public final class ConnectionAccount {
    private static final AttributeKey<ConnectionAccount> KEY = AttributeKey.valueOf(ConnectionAccount.class, "account");

    private static final ConnectionAccount UNLIMITED = new ConnectionAccount(null, null);

    private final @Nullable Channel channel;

    /** Null once the connection is closed or exempt from the limits. */
    private @Nullable ConnectionLimiter limiter;

    /** Zero until the connection has been admitted. */
    private int heapBytes;

    private int certificateBytes;
    private int readBufferBytes;
    private int requestBytes;

    private ConnectionAccount(@Nullable Channel channel, @Nullable ConnectionLimiter limiter) {
        this.channel = channel;
        this.limiter = limiter;
    }

    static ConnectionAccount open(Channel channel, ConnectionLimiter limiter) {
        ConnectionAccount account = new ConnectionAccount(channel, limiter);
        channel.attr(KEY).set(account);
        channel.closeFuture().addListener(closed -> account.close());
        return account;
    }

    /** Returns the account of a connection, or an account without limits if the server has not accepted it. */
    public static ConnectionAccount of(Channel channel) {
        return channel.hasAttr(KEY) ? channel.attr(KEY).get() : UNLIMITED;
    }

    /** Records the connection's TLS session, whose certificates the next {@link #tryAdmit} charges for. */
    void onHandshakeCompleted(SSLSession session) {
        certificateBytes = limiter == null ? 0 : limiter.certificateBytes(session);
    }

    /** Charges for the connection unless that has been done already. Returns null on success, or else the reason. */
    public @Nullable String tryAdmit() {
        return tryAdmit(0);
    }

    /**
     * Admits the connection like {@link #tryAdmit()}, and raises its charge to {@code extraBytes} more than that of an
     * idle connection. The charge does not fall until the connection is closed.
     */
    public @Nullable String tryAdmit(int extraBytes) {
        int addedBytes = limiter == null ? 0 : limiter.connectionBytes() + certificateBytes + extraBytes - heapBytes;
        if (addedBytes <= 0) {
            return null;
        }
        String reason = limiter.tryCharge(channel, heapBytes == 0 ? 1 : 0, addedBytes);
        if (reason == null) {
            heapBytes += addedBytes;
        }
        return reason;
    }

    /** Logs, at a limited rate, that the client is being refused for a reason that {@link #tryAdmit} has returned. */
    public void reportRejection(String reason) {
        if (limiter != null) {
            limiter.reportRejection(reason);
        }
    }

    /**
     * Replaces the charge for the input that one handler retains between reads. If the node has no memory for an
     * increase, the connection is closed, because a connection cannot wait without keeping what it has read.
     *
     * @return {@code newBytes}, which the handler passes as {@code oldBytes} the next time
     */
    public int updateReadBuffer(int oldBytes, int newBytes) {
        if (newBytes != oldBytes && limiter != null) {
            if (limiter.tryAdjustReadBuffers(newBytes - oldBytes)) {
                readBufferBytes += newBytes - oldBytes;
            } else {
                TlsEnforcer.closeImmediately(channel);
            }
        }
        return newBytes;
    }

    /** Changes the charge for the heap that unfinished requests hold, or returns false if an increase does not fit. */
    public boolean tryAdjustRequests(int deltaBytes) {
        boolean fits = deltaBytes == 0 || limiter == null || limiter.tryAdjustRequests(channel, deltaBytes);
        requestBytes += fits ? deltaBytes : 0;
        return fits;
    }

    int requestBytes() {
        return requestBytes;
    }

    /** Does for the parsed input on the heap what {@link #updateReadBuffer} does for a read buffer. */
    public int updateParsedInput(int oldBytes, int newBytes) {
        if (!tryAdjustRequests(newBytes - oldBytes)) {
            close();
            TlsEnforcer.closeImmediately(channel);
        }
        return newBytes;
    }

    /** Returns the memory that a buffer keeps allocated, which for a slice is that of the whole buffer. */
    public static int allocatedBytes(@Nullable ByteBuf buffer) {
        ByteBuf root = buffer;
        while (root != null && root.unwrap() != null) {
            root = root.unwrap();
        }
        return root == null ? 0 : root.writerIndex() + root.maxFastWritableBytes();
    }

    /** Releases all charges, and exempts the connection from the limits if it is still open. */
    public void close() {
        if (limiter != null) {
            limiter.tryAdjustReadBuffers(-readBufferBytes);
            limiter.tryAdjustRequests(channel, -requestBytes);
            if (heapBytes > 0) {
                limiter.release(heapBytes);
            }
            limiter = null;
        }
    }
}
