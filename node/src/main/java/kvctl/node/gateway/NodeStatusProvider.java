package kvctl.node.gateway;

import io.netty.channel.EventLoop;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import kvctl.node.flow.PendingRequest;
import kvctl.node.loop.MonotonicClock;
import kvctl.node.loop.NodeMetrics;
import kvctl.node.net.FramePools;
import kvctl.node.server.HostMonitor;
import kvctl.node.server.Server;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.MemoryUsage;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import org.jspecify.annotations.Nullable;

/**
 * Provides the local node's metrics and status to the HTTP monitoring endpoints. It works without a shard map, so a node
 * that has not joined its cluster can still be monitored. Its futures complete on the gateway's event loop.
 */
public final class NodeStatusProvider {
    private static final long QUERY_TIMEOUT_MS = 5000;

    private final Server server;
    private final EventLoop eventLoop;

    NodeStatusProvider(Server server, EventLoop eventLoop) {
        this.server = server;
        this.eventLoop = eventLoop;
    }

    /**
     * Sends a request about the local node directly to its main loop. Unlike {@link EmbeddedClients#sharedClient}, which waits for a shard
     * map, this also works on a node with an empty disk. The future completes on the event loop, with a BUSY response
     * if the main loop is overloaded.
     */
    public CompletableFuture<Response> queryLocalNode(Request request) {
        CompletableFuture<Response> result = new CompletableFuture<>();
        PendingRequest.ResponseSink sink = new PendingRequest.ResponseSink() {
            @Override
            public void respond(PendingRequest pending, Response response) {
                result.complete(response);
            }

            @Override
            public boolean isFull() {
                return false;
            }
        };
        Response busy = new Response.Refused(Response.Code.BUSY, "The node's main loop did not respond.", 0);
        long deadlineMs = MonotonicClock.nowMs() + QUERY_TIMEOUT_MS;
        if (!server.inbox().offer(new PendingRequest(sink, 0, request, deadlineMs, FramePools.FRAME_OVERHEAD_BYTES))) {
            result.complete(busy);
        }
        return result.completeOnTimeout(busy, QUERY_TIMEOUT_MS, TimeUnit.MILLISECONDS)
                .thenApplyAsync(each -> each, eventLoop);
    }

    public NodeMetrics metrics() {
        return server.metrics();
    }

    public @Nullable HostMonitor hostMonitor() {
        return server.hostMonitor();
    }

    /** Returns the result of {@link HostMonitor#readResourceUsage} in a future that completes on the event loop. */
    public CompletableFuture<HostMonitor.ResourceUsage> readResourceUsage() {
        return hostMonitor().readResourceUsage().thenApplyAsync(usage -> usage, eventLoop);
    }

    /** Returns the number of inbound connections from clients and other nodes that use kvctl's native protocol. */
    public int nativeConnectionCount() {
        return server.nativeConnectionCount();
    }

    /** Returns the limit on the client connections of all protocols. */
    public int maxConnections() {
        return server.maxConnections();
    }

    /** Returns the number of requests that are queued for the node's main loop. */
    public int queuedRequestCount() {
        return server.inbox().queuedRequestCount();
    }

    /** Returns the total size of the responses that clients have not read yet. */
    public long unreadResponseBytes() {
        return server.unreadResponses().usedBytes();
    }

    public List<MemoryUsage> memoryUsage() {
        return server.memoryBudget().usage();
    }

    /** Returns the injected faults that are active on this node. */
    public List<FaultStatus> activeFaults() {
        return server.faults().listFaultStatuses();
    }
}
