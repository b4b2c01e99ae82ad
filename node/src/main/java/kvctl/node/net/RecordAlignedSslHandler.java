package kvctl.node.net;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.DefaultMaxMessagesRecvByteBufAllocator;
import java.util.concurrent.Executor;
import javax.net.ssl.SSLEngine;

/**
 * The TLS handler of an inbound connection, whose reads end where a TLS record ends. A connection that stops reading to
 * wait for memory then holds one decrypted record, and not also the start of the next one in a buffer of twice that
 * size. Ciphertext that it does hold is charged to the {@link ConnectionAccount} (HAZARDS A1).
 */
public final class RecordAlignedSslHandler extends DirectWriteSslHandler {
    private static final int HEADER_BYTES = 5;
    private static final int LENGTH_OFFSET = 3;

    /** The size of a full TLS 1.3 record: 16 KiB of data, the content type and the authentication tag. */
    private static final int FULL_RECORD_BYTES = HEADER_BYTES + (16 << 10) + 1 + 16;

    /** The size of the reads before the handshake starts, which is enough for a usual ClientHello. */
    private static final int FIRST_READ_BYTES = 2 << 10;

    private final ConnectionAccount account;
    private int chargedBytes;

    /** Chooses the size of each read of one connection. It must be installed before the first read. */
    public static final class ReadBufferAllocator extends DefaultMaxMessagesRecvByteBufAllocator {
        private final Channel channel;

        public ReadBufferAllocator(Channel channel) {
            this.channel = channel;
        }

        @Override
        @SuppressWarnings("deprecation") // Netty's interface still declares the deprecated type.
        public Handle newHandle() {
            return new MaxMessageHandle() {
                @Override
                public int guess() {
                    RecordAlignedSslHandler handler = channel.pipeline().get(RecordAlignedSslHandler.class);
                    return handler == null ? FIRST_READ_BYTES : handler.nextReadBytes();
                }
            };
        }
    }

    RecordAlignedSslHandler(SSLEngine engine, Executor handshakeExecutor, ConnectionAccount account) {
        super(engine, handshakeExecutor);
        this.account = account;
    }

    /** Returns the number of bytes that are missing from a partial record, or else the size of a full one. */
    private int nextReadBytes() {
        ByteBuf partial = internalBuffer();
        if (partial.readableBytes() < HEADER_BYTES) {
            return FULL_RECORD_BYTES - partial.readableBytes();
        }
        int recordBytes = HEADER_BYTES + partial.getUnsignedShort(partial.readerIndex() + LENGTH_OFFSET);
        int missingBytes = recordBytes - partial.readableBytes();
        return missingBytes > 0 ? Math.min(missingBytes, FULL_RECORD_BYTES) : FULL_RECORD_BYTES;
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) throws Exception {
        super.channelRead(ctx, message);
        ByteBuf partial = internalBuffer();
        if (partial.readerIndex() > 0 && partial.refCnt() == 1) {
            // The sender's records are smaller than a read, so the start of the next one remains in a large buffer.
            partial.discardReadBytes().capacity(partial.readableBytes());
        }
        chargedBytes = account.updateReadBuffer(chargedBytes, ConnectionAccount.allocatedBytes(partial));
    }
}
