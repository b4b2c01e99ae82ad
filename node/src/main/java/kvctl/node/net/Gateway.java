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
import kvctl.node.auth.Access;
import kvctl.node.auth.NodeIdentity;
import kvctl.node.core.Core;
import kvctl.node.core.PendingRequest;
import kvctl.node.loop.Metrics;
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
    public static final Object CLOSING = new Object();

    private static final long LEADER_MS = 500;

    /**
     * The minimum request timeout of the embedded client, which also limits the handshake with another node. HTTP and
     * RESP requests have shorter deadlines, but a slow handshake continues, so that later requests find an open
     * connection.
     */
    private static final long REQUEST_MS = 5000;

    /** How long a stopping node waits for HTTP and RESP clients to read their final responses. */
    private static final long LAST_WORDS_MS = 500;

    private static final int MAX_GUESTS = 1024;
    private static final int WATCHERS_MAX = 32;

    /**
     * The memory budget for large requests. A request holds its reservation from when its value starts to arrive until
     * it is answered.
     */
    private static final long ROOM_BYTES = 16 << 20;

    private static final int SMALL_BYTES = 16 << 10;

    private final NodeIdentity self;
    private final Server server;
    private final Core core;
    private final IntPredicate connected;
    private final EventLoop eventLoop;
    private final Executor helper;
    private final ChannelGroup guests;
    private final ArrayDeque<Claim> claims = new ArrayDeque<>();
    private final EventBudget eventBudget = new EventBudget(this::queued);
    private int watchers;
    private boolean closing;
    private long takenBytes;
    private long keptBytes;
    private Inner client;
    private Inner watcher;

    private record Inner(EmbeddedTransport transport, KvClient client) {}

    /**
     * A memory reservation that is waiting for the budget to free up.
     *
     * @param timeout the scheduled task that rejects the reservation if it waits too long
     */
    private record Claim(long bytes, Runnable granted, Future<?> limit) {}

    /**
     * Creates the gateway of a node.
     *
     * @param core provides the latest shard map, including the leaders known to this node
     * @param isPeerConnected tests whether this node has a connection to the node with the given id
     * @param blockingExecutor runs tasks that may block
     */
    public Gateway(
            NodeIdentity self, Server server, Core core, IntPredicate connected, EventLoop eventLoop, Executor helper) {
        this.self = self;
        this.server = server;
        this.core = core;
        this.connected = connected;
        this.eventLoop = eventLoop;
        this.helper = helper;
        this.guests = new DefaultChannelGroup(eventLoop, true);
    }

    /** Returns the topology entry of the local node. */
    public Topology.Node node() {
        return self.node();
    }

    public Topology topology() {
        return self.topology();
    }

    /** Returns the node with the given id from the latest shard map. */
    public Topology.Node node(int nodeId) {
        return map().nodes().stream()
                .filter(each -> each.nodeId() == nodeId)
                .map(self::node)
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException("no node " + nodeId));
    }

    /** Returns the latest shard map, which includes the leaders of the groups that have a replica on this node. */
    public ShardMap map() {
        return core.map();
    }

    public Access access() {
        return server.access();
    }

    /** Returns the embedded client. It is created on first use, and recreated if it has failed. */
    public KvClient client() {
        client = working(client, Long.MAX_VALUE);
        return client.client();
    }

    /**
     * Returns a separate embedded client for watches. A watch always has one request in flight for each of its shards,
     * which would make all other requests of a shared client wait.
     */
    public KvClient watcher() {
        watcher = working(watcher, InboundConnection.ANSWER_BYTES);
        return watcher.client();
    }

    public EventBudget eventBudget() {
        return eventBudget;
    }

    private Inner working(Inner inner, long maxLocalAnswerBytes) {
        if (inner != null && !inner.transport().isStopped()) {
            return inner;
        }
        String address = node().host() + ":" + node().port();
        EmbeddedTransport transport =
                new EmbeddedTransport(eventLoop, helper, server, self.tls(), address, maxLocalAnswerBytes);
        return new Inner(
                transport,
                KvClient.builder()
                        .endpoints(List.of(address))
                        .clusterId(self.clusterId())
                        .name(node().name())
                        .credentials(credentials())
                        .at(node().id())
                        .requestTimeoutMs(Math.max(REQUEST_MS, answerMs()))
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
    public KvClient client(Channel asking, long sinceMs) {
        GatewayConnection guest = asking.pipeline().get(GatewayConnection.class);
        return client().during(sinceMs + answerMs() - RealClock.nowMs(), guest::isGone);
    }

    /**
     * Returns the embedded client for one request of a connection, with a timeout that starts now. Use it only for
     * operations that are safe to repeat.
     */
    public KvClient client(Channel asking) {
        return client(asking, RealClock.nowMs());
    }

    /**
     * Returns whether a request that arrived at the given time has reached its deadline, so that its client has given
     * up or is about to.
     */
    public boolean isLate(long sinceMs) {
        return RealClock.nowMs() - sinceMs >= answerMs();
    }

    private int answerMs() {
        return topology().service().answerMs();
    }

    /**
     * Returns the credentials of the embedded client, which are the node's own. HTTP and RESP callers are authorized
     * before their requests reach that client.
     */
    private Credentials credentials() {
        String folder = topology().service().tls();
        return new Credentials(self.access().ofData(), folder.isEmpty() ? null : Path.of(folder));
    }

    /**
     * Finds the leader of a group. If this node has no replica of the group, the group's members are queried.
     *
     * @return the leader's node id, or 0 if the leader is unknown or this node has no connection to it
     */
    public CompletableFuture<Integer> leader(int groupId) {
        ShardMap.Group group = map().group(groupId);
        if (group == null || groupId == ShardMap.NO_GROUP) {
            return CompletableFuture.completedFuture(0);
        }
        if (group.nodeIds().contains(self.nodeId())) {
            return CompletableFuture.completedFuture(reachable(group.leaderId()));
        }
        CompletableFuture<Integer> found = new CompletableFuture<>();
        List<CompletableFuture<?>> asked = new ArrayList<>();
        for (int member : group.nodeIds()) {
            asked.add(client().statusAsync(member, LEADER_MS).handle((status, failure) -> {
                int leaderId = status == null ? 0 : reachable(leaderIn(status, groupId));
                return leaderId != 0 && found.complete(leaderId);
            }));
        }
        CompletableFuture.allOf(asked.toArray(new CompletableFuture<?>[0])).thenRun(() -> found.complete(0));
        return found;
    }

    /** Returns whether this node has a replica of the key's shard and the shard is not migrating to another group. */
    public boolean holds(byte[] key) {
        ShardMap latest = map();
        int shardId = Shards.forKey(key, latest.shardGroups().length);
        ShardMap.Group owner = latest.owner(shardId);
        return latest.movingTo()[shardId] == ShardMap.NO_GROUP
                && owner != null
                && owner.nodeIds().contains(self.nodeId());
    }

    /** Returns whether this node leads the group or has led it at any time since it started. */
    public boolean hasLed(int groupId) {
        return core.hasLed(groupId);
    }

    /** Returns a counter that increases whenever this node learns of a leader change or a change of shard ownership. */
    public long changes() {
        return metrics().count(Metrics.Event.LEADER_CHANGED) + map().revision();
    }

    /** Returns whether the given node is the local node or is connected to it. */
    public boolean reaches(int nodeId) {
        return nodeId == self.nodeId() || nodeId != 0 && connected.test(nodeId);
    }

    private int reachable(int nodeId) {
        return reaches(nodeId) ? nodeId : 0;
    }

    private static int leaderIn(NodeStatus status, int groupId) {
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
    public void kept(int bytes) {
        keptBytes += bytes;
        queued(bytes);
    }

    /** Returns the number of open HTTP and RESP connections. */
    public int connections() {
        return guests.size();
    }

    /** Returns the number of inbound connections from clients and other nodes that use kvctl's native protocol. */
    public int ownConnections() {
        return server.connections();
    }

    public Metrics metrics() {
        return server.metrics();
    }

    public HostMetrics machine() {
        return server.machine();
    }

    /**
     * Sends a request about the local node directly to its main loop. Unlike {@link #client}, which waits for a shard
     * map, this also works on a node with an empty disk. The future completes on the event loop, with a BUSY response
     * if the main loop is overloaded.
     */
    public CompletableFuture<Response> askSelf(Request request) {
        CompletableFuture<Response> answer = new CompletableFuture<>();
        PendingRequest.ResponseSink door = new PendingRequest.ResponseSink() {
            @Override
            public void answer(PendingRequest pending, Response response) {
                answer.complete(response);
            }

            @Override
            public boolean isFull() {
                return false;
            }
        };
        Response busy = new Response.Refused(Response.Code.BUSY, "The loop has not answered.", 0);
        long deadlineMs = RealClock.nowMs() + REQUEST_MS;
        if (!server.inbox()
                .offer(new PendingRequest(door, 0, request, deadlineMs, InboundConnection.REQUEST_OVERHEAD_BYTES))) {
            answer.complete(busy);
        }
        return answer.completeOnTimeout(busy, REQUEST_MS, TimeUnit.MILLISECONDS)
                .thenApplyAsync(each -> each, eventLoop);
    }

    /** Returns the result of {@link HostMetrics#readResourceUsage} in a future that completes on the event loop. */
    public CompletableFuture<HostMetrics.Costs> costs() {
        return machine().costs().thenApplyAsync(costs -> costs, eventLoop);
    }

    /** Returns the number of requests that are queued for the node's main loop. */
    public int waitingRequests() {
        return server.inbox().requests();
    }

    /** Returns the total size of the responses that clients have not read yet. */
    public long unreadBytes() {
        return server.queuedAnswers().get();
    }

    /** Returns the injected faults that are active on this node. */
    public List<FaultStatus> faults() {
        return server.faults().list();
    }

    /**
     * Reserves a watcher slot for the connection until it closes, or returns false if none is free. Watchers are
     * limited because each one puts a constant load on the node's main loop.
     */
    public boolean mayWatch(Channel channel) {
        if (watchers == WATCHERS_MAX) {
            return false;
        }
        watchers++;
        channel.closeFuture().addListener(closed -> watchers--);
        return true;
    }

    /** Returns whether the number of HTTP and RESP connections exceeds the limit. */
    public boolean isFull() {
        return guests.size() > MAX_GUESTS;
    }

    /**
     * Returns whether unread responses have used up the response memory budget, so that no large responses may be
     * requested.
     */
    public boolean answersFull() {
        return server.answersWait();
    }

    /**
     * Returns whether a response of the given size may be held until other responses arrive. Large responses may use
     * only half of the response memory budget, so that the awaited responses still fit.
     */
    public boolean mayHold(int bytes) {
        return bytes <= SMALL_BYTES || keptBytes <= Server.ALL_ANSWER_BYTES / 2;
    }

    /**
     * Reserves memory for a large request and runs {@code onGranted}, either immediately or as soon as enough of the
     * budget is free. The caller must return the memory with {@link #releaseMemory}.
     *
     * @param onRejected runs instead if the memory does not become available before the request's deadline
     */
    public void takeRoom(long bytes, Runnable granted, Runnable refused) {
        if (claims.isEmpty() && takenBytes + bytes <= ROOM_BYTES) {
            takenBytes += bytes;
            granted.run();
            return;
        }
        Runnable giveUp = () -> {
            claims.removeIf(each -> each.granted() == granted);
            refused.run();
            giveBack(0); // Smaller reservations further back in the queue may fit now.
        };
        claims.add(new Claim(bytes, granted, eventLoop.schedule(giveUp, answerMs(), TimeUnit.MILLISECONDS)));
    }

    /** Reserves memory for a large request if it is available immediately, and returns whether it was. */
    public boolean tryRoom(long bytes) {
        boolean room = takenBytes + bytes <= ROOM_BYTES;
        takenBytes += room ? bytes : 0;
        return room;
    }

    public void giveBack(long bytes) {
        takenBytes -= bytes;
        while (!claims.isEmpty() && takenBytes + claims.peek().bytes() <= ROOM_BYTES) {
            Claim next = claims.poll();
            next.limit().cancel(false);
            takenBytes += next.bytes();
            next.granted().run();
        }
    }

    /**
     * Schedules the read timeout of a request that has reserved memory. The caller cancels the timeout if the complete
     * request arrives in time (HAZARDS A1).
     */
    public Future<?> hurry(Runnable late) {
        return eventLoop.schedule(late, server.silenceMs(), TimeUnit.MILLISECONDS);
    }

    /** Marks the connection as authenticated after its client has sent an authorized request. */
    public void met(Channel channel) {
        server.strangers().met(channel);
    }

    ChannelGroup guests() {
        return guests;
    }

    /**
     * Adjusts the number of bytes that are queued for HTTP and RESP clients, which count towards the response memory
     * budget.
     */
    public void queued(int bytes) {
        server.queuedAnswers().addAndGet(bytes);
    }

    /**
     * Stops starting new requests and blocks until the in-flight ones have been answered, or for at most
     * {@code timeoutMs}.
     */
    void dismiss(long mostMs) {
        CompletableFuture.supplyAsync(this::dismissAll, eventLoop)
                .thenCompose(CompletableFuture::allOf)
                .completeOnTimeout(null, mostMs, TimeUnit.MILLISECONDS)
                .join();
    }

    private CompletableFuture<?>[] dismissAll() {
        closing = true;
        return guests.stream()
                .map(each -> each.pipeline().get(GatewayConnection.class).dismiss())
                .toArray(CompletableFuture<?>[]::new);
    }

    boolean isClosing() {
        return closing;
    }

    /**
     * Closes all HTTP and RESP connections. Clients with requests still in flight are first told that the outcome is
     * unknown.
     */
    void close() {
        eventLoop.execute(() -> {
            Stream.of(client, watcher)
                    .filter(Objects::nonNull)
                    .forEach(inner -> inner.client().close());
        });
        dismiss(LAST_WORDS_MS);
        guests.close();
    }
}
