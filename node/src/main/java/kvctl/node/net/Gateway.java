package kvctl.node.net;

import io.netty.channel.Channel;
import io.netty.channel.EventLoop;
import io.netty.channel.group.ChannelGroup;
import io.netty.channel.group.DefaultChannelGroup;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.IntPredicate;
import java.util.stream.Stream;
import kvctl.client.Credentials;
import kvctl.client.KvClient;
import kvctl.node.auth.AccessPolicy;
import kvctl.node.auth.NodeIdentity;
import kvctl.node.core.NodeCore;
import kvctl.node.core.PendingRequest;
import kvctl.node.loop.NodeMetrics;
import kvctl.node.loop.RealClock;
import kvctl.node.topology.Topology;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;

/**
 * Gives HTTP and RESP connections access to the cluster through an embedded {@link KvClient}. Like any other client, it
 * finds leaders, retries lost requests under the same request id and enforces deadlines. The gateway also looks up
 * group leaders and manages the memory budget for large requests.
 *
 * <p>All state is confined to the Netty event loop that serves these connections.
 */
public final class Gateway {
    /**
     * The Netty user event that tells an HTTP or RESP connection to finish its in-flight requests and start no new
     * ones.
     */
    public static final Object DRAIN_EVENT = new Object();

    private static final long LEADER_LOOKUP_TIMEOUT_MS = 500;

    /**
     * The minimum request timeout of the embedded client, which also limits the handshake with another node. HTTP and
     * RESP requests have shorter deadlines, but a slow handshake continues, so that later requests find an open
     * connection.
     */
    private static final long REQUEST_TIMEOUT_MS = 5000;

    /** How long a stopping node waits for HTTP and RESP clients to read their final responses. */
    private static final long FINAL_DRAIN_TIMEOUT_MS = 500;

    private static final int MAX_CONNECTIONS = 1024;
    private static final int MAX_WATCHERS = 32;

    /**
     * The memory budget for large requests. A request holds its reservation from when its value starts to arrive until
     * it is answered.
     */
    private static final long MAX_RESERVED_BYTES = 16 << 20;

    private static final int SMALL_RESPONSE_BYTES = 16 << 10;

    private final NodeIdentity self;
    private final Server server;
    private final NodeCore core;
    private final IntPredicate isPeerConnected;
    private final EventLoop eventLoop;
    private final Executor blockingExecutor;
    private final ChannelGroup connections;
    private final ArrayDeque<PendingReservation> pendingReservations = new ArrayDeque<>();
    private final EventBudget eventBudget = new EventBudget(this::adjustQueuedResponseBytes);
    private int watcherCount;
    private boolean draining;
    private long reservedBytes;
    private long heldResponseBytes;
    private EmbeddedClient client;
    private EmbeddedClient watchClient;

    private record EmbeddedClient(EmbeddedTransport transport, KvClient client) {}

    /**
     * A memory reservation that is waiting for the budget to free up.
     *
     * @param timeout the scheduled task that rejects the reservation if it waits too long
     */
    private record PendingReservation(long bytes, Runnable onGranted, Future<?> timeout) {}

    /**
     * Creates the gateway of a node.
     *
     * @param core provides the latest shard map, including the leaders known to this node
     * @param isPeerConnected tests whether this node has a connection to the node with the given id
     * @param blockingExecutor runs tasks that may block
     */
    public Gateway(
            NodeIdentity self,
            Server server,
            NodeCore core,
            IntPredicate isPeerConnected,
            EventLoop eventLoop,
            Executor blockingExecutor) {
        this.self = self;
        this.server = server;
        this.core = core;
        this.isPeerConnected = isPeerConnected;
        this.eventLoop = eventLoop;
        this.blockingExecutor = blockingExecutor;
        this.connections = new DefaultChannelGroup(eventLoop, true);
    }

    /** Returns the topology entry of the local node. */
    public Topology.Node localNode() {
        return self.node();
    }

    public Topology topology() {
        return self.topology();
    }

    /** Returns the node with the given id from the latest shard map. */
    public Topology.Node nodeById(int nodeId) {
        return shardMap().nodes().stream()
                .filter(each -> each.nodeId() == nodeId)
                .map(self::toTopologyNode)
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException("no node " + nodeId));
    }

    /** Returns the latest shard map, which includes the leaders of the groups that have a replica on this node. */
    public ShardMap shardMap() {
        return core.map();
    }

    public AccessPolicy access() {
        return server.access();
    }

    /** Returns the embedded client. It is created on first use, and recreated if it has failed. */
    public KvClient client() {
        client = ensureRunning(client, Long.MAX_VALUE);
        return client.client();
    }

    /**
     * Returns a separate embedded client for watches. A watch always has one request in flight for each of its shards,
     * which would make all other requests of a shared client wait.
     */
    public KvClient watchClient() {
        watchClient = ensureRunning(watchClient, InboundConnection.MAX_RESPONSE_BYTES);
        return watchClient.client();
    }

    public EventBudget eventBudget() {
        return eventBudget;
    }

    private EmbeddedClient ensureRunning(EmbeddedClient embedded, long maxLocalResponseBytes) {
        if (embedded != null && !embedded.transport().isStopped()) {
            return embedded;
        }
        String address = localNode().host() + ":" + localNode().port();
        EmbeddedTransport transport =
                new EmbeddedTransport(eventLoop, blockingExecutor, server, self.tls(), address, maxLocalResponseBytes);
        return new EmbeddedClient(
                transport,
                KvClient.builder()
                        .endpoints(List.of(address))
                        .clusterId(self.clusterId())
                        .name(localNode().name())
                        .credentials(credentials())
                        .at(localNode().id())
                        .requestTimeoutMs(Math.max(REQUEST_TIMEOUT_MS, responseTimeoutMs()))
                        .zeroCopy(true) // The memory budget counts each value only once.
                        .build(transport));
    }

    /**
     * Returns the embedded client, restricted to one request of an HTTP or RESP connection. The request completes
     * before the remote client times out, and no further attempt is started once that client has disconnected.
     * Otherwise a client that retries an abandoned request could see it applied several times (HAZARDS A4).
     *
     * @param receivedAtMs when the request arrived, according to {@link RealClock}
     */
    public KvClient clientForRequest(Channel channel, long receivedAtMs) {
        GatewayConnection connection = channel.pipeline().get(GatewayConnection.class);
        return client().during(receivedAtMs + responseTimeoutMs() - RealClock.nowMs(), connection::isAbandoned);
    }

    /**
     * Returns the embedded client for one request of a connection, with a timeout that starts now. Use it only for
     * operations that are safe to repeat.
     */
    public KvClient clientForRequest(Channel channel) {
        return clientForRequest(channel, RealClock.nowMs());
    }

    /**
     * Returns whether a request that arrived at the given time has reached its deadline, so that its client has given
     * up or is about to.
     */
    public boolean isPastDeadline(long receivedAtMs) {
        return RealClock.nowMs() - receivedAtMs >= responseTimeoutMs();
    }

    private int responseTimeoutMs() {
        return topology().service().answerMs();
    }

    /**
     * Returns the credentials of the embedded client, which are the node's own. HTTP and RESP callers are authorized
     * before their requests reach that client.
     */
    private Credentials credentials() {
        String tlsDirectory = topology().service().tls();
        return new Credentials(self.access().dataToken(), tlsDirectory.isEmpty() ? null : Path.of(tlsDirectory));
    }

    /**
     * Finds the leader of a group. If this node has no replica of the group, the group's members are queried.
     *
     * @return the leader's node id, or 0 if the leader is unknown or this node has no connection to it
     */
    public CompletableFuture<Integer> findLeader(int groupId) {
        ShardMap.Group group = shardMap().group(groupId);
        if (group == null || groupId == ShardMap.NO_GROUP) {
            return CompletableFuture.completedFuture(0);
        }
        if (group.nodeIds().contains(self.nodeId())) {
            return CompletableFuture.completedFuture(nodeIdIfReachable(group.leaderId()));
        }
        CompletableFuture<Integer> found = new CompletableFuture<>();
        List<CompletableFuture<?>> queries = new ArrayList<>();
        for (int member : group.nodeIds()) {
            queries.add(client().statusAsync(member, LEADER_LOOKUP_TIMEOUT_MS).handle((status, failure) -> {
                int leaderId = status == null ? 0 : nodeIdIfReachable(reportedLeaderId(status, groupId));
                return leaderId != 0 && found.complete(leaderId);
            }));
        }
        CompletableFuture.allOf(queries.toArray(new CompletableFuture<?>[0])).thenRun(() -> found.complete(0));
        return found;
    }

    /** Returns whether this node has a replica of the key's shard and the shard is not migrating to another group. */
    public boolean hasLocalReplica(byte[] key) {
        ShardMap latest = shardMap();
        int shardId = Shards.forKey(key, latest.shardGroups().length);
        ShardMap.Group owner = latest.owner(shardId);
        return latest.movingTo()[shardId] == ShardMap.NO_GROUP
                && owner != null
                && owner.nodeIds().contains(self.nodeId());
    }

    /** Returns whether this node leads the group or has led it at any time since it started. */
    public boolean hasBeenLeader(int groupId) {
        return core.hasLed(groupId);
    }

    /** Returns a counter that increases whenever this node learns of a leader change or a change of shard ownership. */
    public long routingChangeCount() {
        return metrics().count(NodeMetrics.Event.LEADER_CHANGED) + shardMap().revision();
    }

    /** Returns whether the given node is the local node or is connected to it. */
    public boolean isReachable(int nodeId) {
        return nodeId == self.nodeId() || nodeId != 0 && isPeerConnected.test(nodeId);
    }

    private int nodeIdIfReachable(int nodeId) {
        return isReachable(nodeId) ? nodeId : 0;
    }

    private static int reportedLeaderId(NodeStatus status, int groupId) {
        return status.replicas().stream()
                .filter(replica -> replica.groupId() == groupId)
                .mapToInt(NodeStatus.Replica::leaderId)
                .findFirst()
                .orElse(0);
    }

    /**
     * Adjusts the number of bytes held for responses that must wait for other responses to arrive. These bytes also
     * count towards the node's budget for unread responses.
     */
    public void adjustHeldResponseBytes(int deltaBytes) {
        heldResponseBytes += deltaBytes;
        adjustQueuedResponseBytes(deltaBytes);
    }

    /** Returns the number of open HTTP and RESP connections. */
    public int connectionCount() {
        return connections.size();
    }

    /** Returns the number of inbound connections from clients and other nodes that use kvctl's native protocol. */
    public int nativeConnectionCount() {
        return server.connectionCount();
    }

    public NodeMetrics metrics() {
        return server.metrics();
    }

    public HostMetrics hostMetrics() {
        return server.hostMetrics();
    }

    /**
     * Sends a request about the local node directly to its main loop. Unlike {@link #client}, which waits for a shard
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
        long deadlineMs = RealClock.nowMs() + REQUEST_TIMEOUT_MS;
        if (!server.inbox()
                .offer(new PendingRequest(sink, 0, request, deadlineMs, InboundConnection.REQUEST_OVERHEAD_BYTES))) {
            result.complete(busy);
        }
        return result.completeOnTimeout(busy, REQUEST_TIMEOUT_MS, TimeUnit.MILLISECONDS)
                .thenApplyAsync(each -> each, eventLoop);
    }

    /** Returns the result of {@link HostMetrics#readResourceUsage} in a future that completes on the event loop. */
    public CompletableFuture<HostMetrics.ResourceUsage> readResourceUsage() {
        return hostMetrics().readResourceUsage().thenApplyAsync(usage -> usage, eventLoop);
    }

    /** Returns the number of requests that are queued for the node's main loop. */
    public int queuedRequestCount() {
        return server.inbox().queuedRequestCount();
    }

    /** Returns the total size of the responses that clients have not read yet. */
    public long unreadResponseBytes() {
        return server.queuedResponseBytes().get();
    }

    /** Returns the injected faults that are active on this node. */
    public List<FaultStatus> activeFaults() {
        return server.faults().listStatuses();
    }

    /**
     * Reserves a watcher slot for the connection until it closes, or returns false if none is free. Watchers are
     * limited because each one puts a constant load on the node's main loop.
     */
    public boolean tryAcquireWatcherSlot(Channel channel) {
        if (watcherCount == MAX_WATCHERS) {
            return false;
        }
        watcherCount++;
        channel.closeFuture().addListener(closed -> watcherCount--);
        return true;
    }

    /** Returns whether the number of HTTP and RESP connections exceeds the limit. */
    public boolean isOverConnectionLimit() {
        return connections.size() > MAX_CONNECTIONS;
    }

    /**
     * Returns whether unread responses have used up the response memory budget, so that no large responses may be
     * requested.
     */
    public boolean isResponseBudgetExceeded() {
        return server.isResponseBudgetExceeded();
    }

    /**
     * Returns whether a response of the given size may be held until other responses arrive. Large responses may use
     * only half of the response memory budget, so that the awaited responses still fit.
     */
    public boolean canHoldResponse(int bytes) {
        return bytes <= SMALL_RESPONSE_BYTES || heldResponseBytes <= Server.MAX_TOTAL_RESPONSE_BYTES / 2;
    }

    /**
     * Reserves memory for a large request and runs {@code onGranted}, either immediately or as soon as enough of the
     * budget is free. The caller must return the memory with {@link #releaseMemory}.
     *
     * @param onRejected runs instead if the memory does not become available before the request's deadline
     */
    public void reserveMemory(long bytes, Runnable onGranted, Runnable onRejected) {
        if (pendingReservations.isEmpty() && reservedBytes + bytes <= MAX_RESERVED_BYTES) {
            reservedBytes += bytes;
            onGranted.run();
            return;
        }
        Runnable onTimeout = () -> {
            pendingReservations.removeIf(each -> each.onGranted() == onGranted);
            onRejected.run();
            releaseMemory(0); // Smaller reservations further back in the queue may fit now.
        };
        pendingReservations.add(new PendingReservation(
                bytes, onGranted, eventLoop.schedule(onTimeout, responseTimeoutMs(), TimeUnit.MILLISECONDS)));
    }

    /** Reserves memory for a large request if it is available immediately, and returns whether it was. */
    public boolean tryReserveMemory(long bytes) {
        boolean fits = reservedBytes + bytes <= MAX_RESERVED_BYTES;
        reservedBytes += fits ? bytes : 0;
        return fits;
    }

    public void releaseMemory(long bytes) {
        reservedBytes -= bytes;
        while (!pendingReservations.isEmpty()
                && reservedBytes + pendingReservations.peek().bytes() <= MAX_RESERVED_BYTES) {
            PendingReservation next = pendingReservations.poll();
            next.timeout().cancel(false);
            reservedBytes += next.bytes();
            next.onGranted().run();
        }
    }

    /**
     * Schedules the read timeout of a request that has reserved memory. The caller cancels the timeout if the complete
     * request arrives in time (HAZARDS A1).
     */
    public Future<?> scheduleReadTimeout(Runnable onTimeout) {
        return eventLoop.schedule(onTimeout, server.idleTimeoutMs(), TimeUnit.MILLISECONDS);
    }

    /** Marks the connection as authenticated after its client has sent an authorized request. */
    public void markAuthenticated(Channel channel) {
        server.unauthenticatedConnections().markAuthenticated(channel);
    }

    ChannelGroup connections() {
        return connections;
    }

    /**
     * Adjusts the number of bytes that are queued for HTTP and RESP clients, which count towards the response memory
     * budget.
     */
    public void adjustQueuedResponseBytes(int deltaBytes) {
        server.queuedResponseBytes().addAndGet(deltaBytes);
    }

    /**
     * Stops starting new requests and blocks until the in-flight ones have been answered, or for at most
     * {@code timeoutMs}.
     */
    void drain(long timeoutMs) {
        CompletableFuture.supplyAsync(this::drainAllConnections, eventLoop)
                .thenCompose(CompletableFuture::allOf)
                .completeOnTimeout(null, timeoutMs, TimeUnit.MILLISECONDS)
                .join();
    }

    private CompletableFuture<?>[] drainAllConnections() {
        draining = true;
        return connections.stream()
                .map(each -> each.pipeline().get(GatewayConnection.class).drain())
                .toArray(CompletableFuture<?>[]::new);
    }

    boolean isDraining() {
        return draining;
    }

    /**
     * Closes all HTTP and RESP connections. Clients with requests still in flight are first told that the outcome is
     * unknown.
     */
    void close() {
        eventLoop.execute(() -> {
            Stream.of(client, watchClient)
                    .filter(Objects::nonNull)
                    .forEach(embedded -> embedded.client().close());
        });
        drain(FINAL_DRAIN_TIMEOUT_MS);
        connections.close();
    }
}
