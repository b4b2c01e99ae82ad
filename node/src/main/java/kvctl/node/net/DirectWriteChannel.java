package kvctl.node.net;

import io.netty.channel.Channel;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * A socket channel to which the node loop can write without waking the network thread. The wake-up would cost more than
 * a small write, and every put needs three writes in a row: the entry, its acknowledgement and the response.
 *
 * <p>A direct write bypasses the pipeline, so with TLS it is encrypted by the {@link DirectWriteSslHandler} first. It
 * never blocks, and its bytes are never interleaved with those of a flush through the pipeline.
 */
public final class DirectWriteChannel extends NioSocketChannel {
    /** The size limit of a direct write. Larger writes would delay the node loop, and gain little. */
    static final int MAX_DIRECT_WRITE_BYTES = 64 << 10;

    /** The outcome of a direct write. */
    enum Outcome {
        /** The operating system has accepted all bytes. */
        WRITTEN,
        /** The channel has kept the rest of the bytes, and sends them before the next write through the pipeline. */
        PARTLY_WRITTEN,
        /** Nothing was written, and the caller must write through the pipeline. */
        REJECTED
    }

    /** A listening socket whose accepted connections support direct writes. */
    public static final class Acceptor extends NioServerSocketChannel {
        private final boolean requiresTls;

        public Acceptor(boolean requiresTls) {
            this.requiresTls = requiresTls;
        }

        @Override
        protected int doReadMessages(List<Object> accepted) throws IOException {
            SocketChannel socket = javaChannel().accept();
            if (socket == null) {
                return 0;
            }
            try {
                accepted.add(new DirectWriteChannel(this, socket, requiresTls));
            } catch (RuntimeException | OutOfMemoryError e) {
                socket.close();
                throw e;
            }
            return 1;
        }
    }

    /** Guards writes to the socket and the two fields below. */
    private final ReentrantLock writeLock = new ReentrantLock();

    /** The unsent end of the last direct write, or null if that write is complete. */
    private @Nullable ByteBuffer remainder;

    private boolean isPipelineWriteIncomplete;

    private final boolean requiresTls;

    public DirectWriteChannel(boolean requiresTls) {
        this.requiresTls = requiresTls;
    }

    private DirectWriteChannel(Channel parent, SocketChannel socket, boolean requiresTls) {
        super(parent, socket);
        this.requiresTls = requiresTls;
    }

    /** Tries to write the first {@code length} bytes on the calling thread. The caller may then reuse the array. */
    Outcome tryWrite(byte[] bytes, int length) {
        if (length > MAX_DIRECT_WRITE_BYTES || !writeLock.tryLock()) {
            return Outcome.REJECTED;
        }
        try {
            if (remainder != null || isPipelineWriteIncomplete) {
                return Outcome.REJECTED;
            }
            ByteBuffer source;
            try {
                source = encryptIfRequired(ByteBuffer.wrap(bytes, 0, length));
                if (source == null) {
                    return Outcome.REJECTED;
                }
                javaChannel().write(source);
            } catch (IOException | OutOfMemoryError e) {
                // The socket is broken, or the JDK has no direct memory for its copy of the bytes. The write through
                // the pipeline handles both cases by closing the connection if it fails too. A TLS connection cannot
                // continue after a missing record.
                if (requiresTls) {
                    close();
                }
                return Outcome.REJECTED;
            }
            if (!source.hasRemaining()) {
                return Outcome.WRITTEN;
            }
            remainder = ByteBuffer.wrap(Arrays.copyOfRange(source.array(), source.position(), source.limit()));
            return Outcome.PARTLY_WRITTEN;
        } finally {
            writeLock.unlock();
        }
    }

    private @Nullable ByteBuffer encryptIfRequired(ByteBuffer plain) throws IOException {
        if (!requiresTls) {
            return plain;
        }
        DirectWriteSslHandler tls = pipeline().get(DirectWriteSslHandler.class);
        return tls == null ? null : tls.tryEncrypt(this, plain);
    }

    @Override
    protected void doWrite(ChannelOutboundBuffer flushed) throws Exception {
        writeLock.lock();
        try {
            isPipelineWriteIncomplete = true;
            if (remainder != null) {
                javaChannel().write(remainder);
                if (remainder.hasRemaining()) {
                    incompleteWrite(true);
                    return;
                }
                remainder = null;
            }
            super.doWrite(flushed);
            isPipelineWriteIncomplete = !flushed.isEmpty();
        } finally {
            writeLock.unlock();
        }
    }
}
