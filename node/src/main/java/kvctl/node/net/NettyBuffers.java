package kvctl.node.net;

import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.PooledByteBufAllocator;

/** The buffer pool that a node's inbound and outbound connections share. */
public final class NettyBuffers {
    /**
     * The buffer allocator for all connections. It is deliberately the pooled allocator, because Netty's default, the
     * adaptive allocator, has been reported to keep growing. It uses small chunks and few arenas, because only three
     * threads of a node allocate buffers.
     */
    public static final ByteBufAllocator ALLOCATOR = new PooledByteBufAllocator(true, 1, 2, 8192, 7, 64, 32, false);

    private NettyBuffers() {}
}
