package kvctl.node.http;

import io.netty.util.concurrent.EventExecutor;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import kvctl.node.gateway.Gateway;
import kvctl.node.memory.MemoryShare;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.WatchTarget;
import org.jspecify.annotations.Nullable;

/**
 * The state that all HTTP watches of a node share: the {@link WatchFanout} that the streams of each target join, and the
 * queue in which streams take turns to write. It is confined to the gateway's event loop.
 */
final class WatchStreams {
    /** The number of writes after which the event loop serves other connections. */
    private static final int WRITES_PER_TURN = 128;

    /** The number of unfinished writes that is allowed even if unread responses have used up their memory. */
    private static final int MIN_PENDING_WRITES = 64;

    private static final long MEMORY_RETRY_MS = 10;

    private final Gateway gateway;
    private final EventExecutor executor;
    private final Map<WatchTarget, WatchFanout> shared = new HashMap<>();
    private final ArrayDeque<WatchStream> readyStreams = new ArrayDeque<>();
    private boolean isWriteScheduled;
    private int pendingWrites;

    WatchStreams(Gateway gateway, EventExecutor executor) {
        this.gateway = gateway;
        this.executor = executor;
    }

    EventExecutor executor() {
        return executor;
    }

    /**
     * Starts a watch for a new stream.
     *
     * @throws HttpException if the node has no memory for another one
     */
    WatchFanout open(WatchTarget target, @Nullable String position) throws HttpException {
        MemoryShare memory = gateway.memory().subscriptions();
        if (memory.usedBytes() + memoryBytes(target) > memory.limitBytes()) {
            throw HttpException.serviceUnavailable(
                    "%s has reached its limit of %d MiB for subscriptions and HTTP watches. Use another node, or raise 'heap' in the topology."
                            .formatted(gateway.cluster().localNode().name(), memory.limitBytes() >> 20));
        }
        memory.add(memoryBytes(target));
        return new WatchFanout(
                this,
                target,
                gateway.clients().watchClient().watch(target.scope(), target.bytes(), position),
                gateway.memory().watchEventBudget());
    }

    /** Returns the memory of a watch's target and positions. The rest is part of the charge for its connection. */
    private long memoryBytes(WatchTarget target) {
        int shards = target.scope() == KeyEvent.Scope.KEY
                ? 1
                : gateway.cluster().shardMap().shardGroups().length;
        return 2L * target.bytes().length + (long) Long.BYTES * shards;
    }

    void onClosed(WatchTarget target, WatchFanout fanout) {
        shared.remove(target, fanout);
        gateway.memory().subscriptions().add(-memoryBytes(target));
    }

    /** Returns the fan-out that the streams of a target should join, which may from now on be {@code candidate}. */
    WatchFanout sharedFanout(WatchTarget target, WatchFanout candidate) {
        return shared.merge(target, candidate, (current, other) -> current.shouldAbsorb(other) ? current : other);
    }

    /** Queues a stream that has an unwritten chunk, unless it is writing already. */
    void scheduleWrite(WatchStream stream) {
        if (!stream.isWriting) {
            stream.isWriting = true;
            readyStreams.add(stream);
            scheduleTurn(0);
        }
    }

    private void scheduleTurn(long delayMs) {
        if (!isWriteScheduled) {
            isWriteScheduled = true;
            executor.schedule(this::writeReadyStreams, delayMs, TimeUnit.MILLISECONDS);
        }
    }

    private void writeReadyStreams() {
        for (int i = 0; i < WRITES_PER_TURN && !readyStreams.isEmpty() && hasMemoryForWrite(); i++) {
            WatchStream stream = readyStreams.remove();
            if (stream.fanout.contains(stream)) {
                write(stream);
            }
        }
        isWriteScheduled = false;
        if (!readyStreams.isEmpty()) {
            scheduleTurn(hasMemoryForWrite() ? 0 : MEMORY_RETRY_MS);
        }
    }

    /** A write that the socket does not accept keeps a buffer, which thousands of streams must not do at once. */
    private boolean hasMemoryForWrite() {
        return pendingWrites < MIN_PENDING_WRITES || !gateway.memory().isResponseBudgetExceeded();
    }

    private void write(WatchStream stream) {
        pendingWrites++;
        stream.written.next.writeTo(stream.ctx).addListener(done -> {
            pendingWrites--;
            stream.isWriting = false;
            if (done.isSuccess()) {
                stream.fanout.onChunkWritten(stream);
            } else {
                stream.ctx.close();
            }
        });
    }
}
