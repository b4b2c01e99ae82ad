package kvctl.node.external.tcp;

import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.EventLoop;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.handler.codec.DecoderException;
import java.net.InetSocketAddress;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * A pool of connections from the program host to one process of an external program. Each connection carries one
 * request at a time, so a request that hangs does not delay others. Requests are never retried. Confined to the program
 * host's thread.
 */
final class ConnectionPool {
    private static final int CONNECTIONS = 256;

    /** The reason why a request got no reply. */
    enum Failure {
        /** The request was not sent because too many requests are in flight. */
        CROWDED,
        /** The request was not sent because no connection could be established. */
        UNSENT,
        /** The connection was closed before the reply arrived. */
        BROKEN,
        /** The reply could not be decoded. */
        GARBLED,
        /** No reply arrived before the timeout. */
        LATE
    }

    private final EventLoop loop;
    private final InetSocketAddress program;
    private final Dialect dialect;
    private final Set<Line> lines = new HashSet<>();
    private final ArrayDeque<Line> idle = new ArrayDeque<>();

    ConnectionPool(EventLoop loop, InetSocketAddress program, Dialect dialect) {
        this.loop = loop;
        this.program = program;
        this.dialect = dialect;
    }

    /**
     * Sends a request on an idle connection, or on a new one if none is idle.
     *
     * @param callback called exactly once with a {@link Failure} or with the reply, which it must not retain
     */
    void ask(Supplier<Object> message, long limitMs, Consumer<Object> outcome) {
        if (idle.isEmpty() && lines.size() >= CONNECTIONS) {
            outcome.accept(Failure.CROWDED);
        } else {
            (idle.isEmpty() ? new Line() : idle.pop()).ask(message, limitMs, outcome);
        }
    }

    /**
     * Closes the idle connections after the process has exited. Busy connections stay open so that replies that were
     * already sent can still be read.
     */
    void close() {
        List.copyOf(idle).forEach(line -> line.fail(Failure.BROKEN));
    }

    private final class Line extends SimpleChannelInboundHandler<Object> {
        private final Channel channel = new NioSocketChannel();
        private Consumer<Object> waiting;
        private Future<?> timer;
        private boolean isSent;

        void ask(Supplier<Object> message, long limitMs, Consumer<Object> outcome) {
            waiting = outcome;
            isSent = false;
            timer = loop.schedule(() -> fail(Failure.LATE), limitMs, TimeUnit.MILLISECONDS);
            if (lines.add(this)) {
                dialect.equip(channel.pipeline());
                channel.pipeline().addLast(this);
                loop.register(channel);
                channel.connect(program).addListener(done -> send(message));
            } else {
                send(message);
            }
        }

        private void send(Supplier<Object> message) {
            if (!channel.isActive()) {
                fail(Failure.UNSENT);
                return;
            }
            isSent = true;
            channel.writeAndFlush(message.get(), channel.voidPromise());
        }

        @Override
        protected void channelRead0(ChannelHandlerContext context, Object reply) {
            Consumer<Object> outcome = stopWaiting();
            if (outcome != null && dialect.keepsConnections()) {
                idle.push(this);
            } else {
                fail(Failure.BROKEN);
            }
            if (outcome != null) {
                outcome.accept(reply);
            }
        }

        @Override
        public void channelInactive(ChannelHandlerContext context) {
            fail(Failure.BROKEN);
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
            fail(cause instanceof DecoderException ? Failure.GARBLED : Failure.BROKEN);
        }

        /** Closes the connection and fails its in-flight request, if there is one. */
        void fail(Failure failure) {
            Consumer<Object> outcome = stopWaiting();
            lines.remove(this);
            idle.remove(this);
            channel.close();
            if (outcome != null) {
                outcome.accept(isSent ? failure : Failure.UNSENT);
            }
        }

        /**
         * Cancels the timeout and removes the callback of the in-flight request.
         *
         * @return the callback, or null if no request is in flight
         */
        private Consumer<Object> stopWaiting() {
            Consumer<Object> outcome = waiting;
            waiting = null;
            timer.cancel(false);
            return outcome;
        }
    }
}
