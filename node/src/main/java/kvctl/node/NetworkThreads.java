package kvctl.node;

import io.netty.channel.EventLoop;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.Future;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import kvctl.node.loop.MonotonicClock;

/**
 * The two Netty event loops of a node. Peers have their own, because one pass over a thousand busy clients can take
 * longer than an election timeout (HAZARDS A3).
 *
 * @param clients accepts all connections, and serves those of clients
 * @param peers serves the connections to and from other nodes
 */
record NetworkThreads(EventLoop clients, EventLoop peers) {
    private static final long MAX_SHUTDOWN_MS = 500;

    NetworkThreads(String nodeName) {
        this(createEventLoop(nodeName + "-net"), createEventLoop(nodeName + "-peer"));
    }

    private static EventLoop createEventLoop(String name) {
        return new MultiThreadIoEventLoopGroup(1, new DefaultThreadFactory(name, true), NioIoHandler.newFactory())
                .next();
    }

    /** Stops both threads, and waits for them until the given time of the {@link MonotonicClock}. */
    void shutDown(long deadlineMs) {
        List<Future<?>> terminations = Stream.of(clients, peers)
                .<Future<?>>map(loop -> loop.shutdownGracefully(0, MAX_SHUTDOWN_MS, TimeUnit.MILLISECONDS))
                .toList();
        terminations.forEach(each -> each.awaitUninterruptibly(Math.max(0, deadlineMs - MonotonicClock.nowMs())));
    }
}
