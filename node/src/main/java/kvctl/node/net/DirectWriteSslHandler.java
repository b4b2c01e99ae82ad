package kvctl.node.net;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.ChannelPromise;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.concurrent.ImmediateExecutor;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.Executor;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * A TLS handler that lends its engine to the direct writes of a {@link DirectWriteChannel}. TLS records must be sent in
 * the order in which they were encrypted, so it does that only while the network thread neither uses the engine nor has
 * records to send.
 */
public class DirectWriteSslHandler extends SslHandler {
    /** The size limit of a direct write, which keeps the node loop from encrypting bulk data. */
    static final int MAX_PLAIN_BYTES = 16 << 10;

    /** Has space for the records of one write, and for the full record that the engine requires to be free. */
    private static final ThreadLocal<ByteBuffer> RECORDS =
            ThreadLocal.withInitial(() -> ByteBuffer.allocate(3 * MAX_PLAIN_BYTES));

    /** The reads that are being decoded and the writes that have not reached the socket. Guarded by this handler. */
    private int activeOperations;

    /** True once a write has followed the handshake of TLS 1.3, which has no renegotiation. Guarded by this handler. */
    private boolean isEstablished;

    public DirectWriteSslHandler(SSLEngine engine) {
        this(engine, ImmediateExecutor.INSTANCE);
    }

    DirectWriteSslHandler(SSLEngine engine, Executor handshakeExecutor) {
        super(engine, false, handshakeExecutor);
    }

    @Override
    public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise) throws Exception {
        beginOperation();
        super.write(ctx, message, promise.unvoid().addListener(done -> endOperation(done.isSuccess())));
    }

    @Override
    protected void decode(ChannelHandlerContext ctx, ByteBuf in, List<Object> out) throws SSLException {
        beginOperation(); // A read may produce a record, such as the answer to a key update.
        try {
            super.decode(ctx, in, out);
        } finally {
            endOperation(false);
        }
    }

    private synchronized void beginOperation() {
        activeOperations++;
    }

    private synchronized void endOperation(boolean hasWritten) {
        activeOperations--;
        if (hasWritten && !isEstablished) {
            isEstablished = engine().getSession().getProtocol().equals("TLSv1.3");
        }
    }

    /**
     * Encrypts a direct write, or returns null if it must go through the pipeline. The caller must send the records before
     * any others, and before this thread's next call.
     */
    synchronized @Nullable ByteBuffer tryEncrypt(Channel channel, ByteBuffer plain) throws SSLException {
        if (!isEstablished || activeOperations > 0 || plain.remaining() > MAX_PLAIN_BYTES) {
            return null;
        }
        ChannelOutboundBuffer unsent = channel.unsafe().outboundBuffer();
        if (unsent == null || unsent.totalPendingWriteBytes() > 0) {
            return null;
        }
        ByteBuffer records = RECORDS.get().clear();
        while (plain.hasRemaining()) {
            SSLEngineResult result = engine().wrap(plain, records);
            if (result.getStatus() != SSLEngineResult.Status.OK || result.bytesProduced() == 0) {
                throw new SSLException("cannot encrypt: " + result);
            }
        }
        return records.flip();
    }
}
