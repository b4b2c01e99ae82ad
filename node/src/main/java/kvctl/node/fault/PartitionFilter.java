package kvctl.node.fault;

import io.netty.channel.Channel;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelException;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.ChannelPromise;
import io.netty.util.ReferenceCountUtil;
import java.io.IOException;

/**
 * Enforces network partitions as the first handler in a connection's pipeline. Once the remote node is known, the
 * filter discards all bytes in a direction that is cut, regardless of which handler wrote them. If such bytes may
 * already be buffered in the connection, it is closed with a TCP reset, which discards the operating system's buffers.
 * TCP's own acknowledgements cannot be blocked. Each connection has its own instance, which is confined to its event
 * loop.
 *
 * <p>The node loop's direct writes to a peer do not pass through the pipeline. The reset stops them.
 */
public final class PartitionFilter extends ChannelDuplexHandler {
    private static final IOException LINK_CUT_EXCEPTION = new IOException("cut by a fault", null) {
        private static final long serialVersionUID = 1;

        @Override
        public Throwable fillInStackTrace() {
            return this; // The exception instance is shared, so a stack trace would be meaningless.
        }
    };

    private final FaultRegistry faults;
    private final boolean isOutbound;
    private Channel channel;
    private ChannelHandlerContext context;
    private int remoteNodeId;
    private boolean remoteIsPeer;
    private boolean hasLostBytes;
    private Runnable changeListener = () -> {};

    private PartitionFilter(FaultRegistry faults, boolean isOutbound, int remoteNodeId) {
        this.faults = faults;
        this.isOutbound = isOutbound;
        this.remoteNodeId = remoteNodeId;
        this.remoteIsPeer = isOutbound;
    }

    /** Creates the filter for an outbound connection, which carries this node's messages to a peer. */
    public static PartitionFilter forOutboundConnection(FaultRegistry faults, int peerId) {
        return new PartitionFilter(faults, true, peerId);
    }

    /** Creates the filter for an accepted connection, whose remote side is unknown until its hello message is read. */
    public static PartitionFilter forInboundConnection(FaultRegistry faults) {
        return new PartitionFilter(faults, false, 0);
    }

    /**
     * Identifies the remote side of an accepted connection after its hello message has been read.
     *
     * @param nodeId the id of the peer, or of the node that the client is co-located with
     * @param isPeer true for a peer, false for a client
     * @param onChange runs whenever the active faults change
     * @return false if the link is cut and the hello must be treated as not received
     */
    public boolean setRemoteNode(int nodeId, boolean isPeer, Runnable onChange) {
        remoteNodeId = nodeId;
        remoteIsPeer = isPeer;
        changeListener = onChange;
        if (!faults.isLinkCutFrom(remoteNodeId)) {
            return true;
        }
        faults.inboundRulesFrom(remoteNodeId).recordBlockedByCut();
        hasLostBytes = true;
        if (remoteIsPeer) {
            resetConnection();
        }
        return false;
    }

    /** Resets the connection if the changed faults require it. On another thread, this only schedules the check. */
    void onFaultsChanged() {
        if (!channel.eventLoop().inEventLoop()) {
            channel.eventLoop().execute(this::onFaultsChanged);
            return;
        }
        boolean isInboundCut = faults.isLinkCutFrom(remoteNodeId);
        boolean isOutboundCut = faults.isLinkCutTo(remoteNodeId);
        boolean carriesInbound = remoteIsPeer && !isOutbound;
        boolean carriesOutbound = remoteIsPeer && isOutbound || hasPendingWrites();
        if (isInboundCut && carriesInbound
                || isOutboundCut && carriesOutbound
                || hasLostBytes && !isInboundCut && !isOutboundCut) {
            resetConnection();
        }
        changeListener.run();
    }

    private boolean hasPendingWrites() {
        ChannelOutboundBuffer buffer = channel.unsafe().outboundBuffer();
        return buffer != null && buffer.totalPendingWriteBytes() > 0;
    }

    /** Closes the connection with a TCP reset, so that no buffered data is delivered. */
    public void resetConnection() {
        try {
            channel.config().setOption(ChannelOption.SO_LINGER, 0);
        } catch (ChannelException e) {
            // The remote side has already closed the connection.
        }
        // Close through this handler's context, because closing the channel would make TLS send close_notify first.
        context.close();
    }

    @Override
    public void handlerAdded(ChannelHandlerContext ctx) {
        context = ctx;
        channel = ctx.channel();
        faults.registerPartitionFilter(this);
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext ctx) {
        faults.unregisterPartitionFilter(this);
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object bytes) {
        LinkFaultRules rules = faults.inboundRulesFrom(remoteNodeId);
        if (rules != null && rules.isCut()) {
            rules.recordBlockedByCut();
            hasLostBytes = true;
            ReferenceCountUtil.release(bytes);
        } else {
            ctx.fireChannelRead(bytes);
        }
    }

    @Override
    public void write(ChannelHandlerContext ctx, Object bytes, ChannelPromise promise) {
        LinkFaultRules rules = faults.outboundRulesTo(remoteNodeId);
        if (rules != null && rules.isCut()) {
            rules.recordBlockedByCut();
            hasLostBytes = true;
            ReferenceCountUtil.release(bytes);
            promise.tryFailure(LINK_CUT_EXCEPTION);
        } else {
            ctx.write(bytes, promise);
        }
    }
}
