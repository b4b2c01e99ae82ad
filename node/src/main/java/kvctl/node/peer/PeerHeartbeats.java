package kvctl.node.peer;

import io.netty.channel.Channel;
import java.util.concurrent.TimeUnit;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Frame;
import kvctl.protocol.FrameCodec;

/**
 * The heartbeats that both ends of a peer connection exchange: {@link PeerLinkMonitor} sends them and
 * {@link HeartbeatResponder} responds. A heartbeat is a peer frame without messages. Unlike Raft's heartbeats, it never
 * reaches the main loop, so neither a slow disk nor an injected message fault delays it.
 */
public final class PeerHeartbeats {
    /** The interval is part of the protocol, because the two nodes may have different settings. */
    static final long INTERVAL_MS = 500;

    private PeerHeartbeats() {}

    public static boolean isHeartbeat(Frame frame) {
        return frame instanceof Frame.Peer peer && peer.body().remaining() == 0;
    }

    /** Sends a heartbeat unless the channel's write buffer is full. It must be called on the channel's event loop. */
    static void send(Channel channel) {
        if (channel.isWritable()) {
            BytesWriter frame = new BytesWriter(FrameCodec.HEADER_BYTES + 1);
            FrameCodec.finishFrame(frame, FrameCodec.startFrame(frame, FrameCodec.KIND_PEER));
            FrameCodec.addLengthChecksums(frame);
            channel.writeAndFlush(frame);
        }
    }

    /**
     * Runs a task once per interval until the channel closes. Intervals that this process misses while it is paused
     * are not made up for. The ticks converge on multiples of the interval, because waking a thread costs more than a
     * heartbeat.
     */
    static void scheduleTicks(Channel channel, Runnable task) {
        long intervalNs = TimeUnit.MILLISECONDS.toNanos(INTERVAL_MS);
        long delayNs = intervalNs - Math.min(Math.floorMod(System.nanoTime(), intervalNs), intervalNs / 10);
        channel.eventLoop()
                .schedule(
                        () -> {
                            if (channel.isOpen()) {
                                task.run();
                                scheduleTicks(channel, task);
                            }
                        },
                        delayNs,
                        TimeUnit.NANOSECONDS);
    }
}
