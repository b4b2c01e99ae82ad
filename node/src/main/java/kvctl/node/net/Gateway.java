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
 * The way in for connections that speak HTTP or RESP: a client inside the node that finds leaders, repeats what was
 * lost under the same name and keeps deadlines as any other client does; the leaders of groups; and room for large
 * requests. All of it belongs to the event loop, which all these connections are on.
 */
public final class Gateway {
    /** An event of the connections that speak other protocols: what is under way is to be answered, and no more begun. */
    public static final Object CLOSING = new Object();

    private static final long LEADER_MS = 500;

    /** Also until a node that is connected to has greeted: guests have less time, and then the next ones find the connection. */
    private static final long REQUEST_MS = 5000;

    /** Until guests have taken the last answers, when the node is about to end. */
    private static final long LAST_WORDS_MS = 500;

    private static final int MAX_GUESTS = 1024;
    private static final int WATCHERS_MAX = 32;

    /** Room for large requests, from when their value begins to arrive until they are answered. */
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

    /** @param limit refuses it */
    private record Claim(long bytes, Runnable granted, Future<?> limit) {}

    /**
     * @param core has the latest shard map, with the leaders that this node knows
     * @param connected whether this node has a connection to the one with that id
     * @param helper for what may block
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

    /** This node. */
    public Topology.Node node() {
        return self.node();
    }

    public Topology topology() {
        return self.topology();
    }

    /** Any node of the newest map. */
    public Topology.Node node(int nodeId) {
        return map().nodes().stream()
                .filter(each -> each.nodeId() == nodeId)
                .map(self::node)
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException("no node " + nodeId));
    }

    /** The latest shard map; it has the leaders of groups with a replica here. */
    public ShardMap map() {
        return core.map();
    }

    public Access access() {
        return server.access();
    }

    /** Made when it is first needed, and again if it broke. */
    public KvClient client() {
        client = working(client, Long.MAX_VALUE);
        return client.client();
    }

    /** Another one for watches, which always have a request for each of their shards under way and would keep all others waiting. */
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
                        .zeroCopy(true) // The memory budget counts each value once.
                        .build(transport));
    }

    /**
     * The same for one request of a connection: it has its answer before the other end gives up, and nothing more is begun for it
     * once that end is closed. Else a client that repeats what it gave up finds it done several times (HAZARDS A4).
     *
     * @param sinceMs when the request came, on the {@link RealClock}
     */
    public KvClient client(Channel asking, long sinceMs) {
        GatewayConnection guest = asking.pipeline().get(GatewayConnection.class);
        return client().during(sinceMs + answerMs() - RealClock.nowMs(), guest::isGone);
    }

    /** As above, for what may be done once more without harm: its time begins now. */
    public KvClient client(Channel asking) {
        return client(asking, RealClock.nowMs());
    }

    /** A client that sent a request at that time has given it up by now, or is about to. */
    public boolean isLate(long sinceMs) {
        return RealClock.nowMs() - sinceMs >= answerMs();
    }

    private int answerMs() {
        return topology().service().answerMs();
    }

    /** The client is this node's own; what its callers may do is decided before it is asked. */
    private Credentials credentials() {
        String folder = topology().service().tls();
        return new Credentials(self.access().ofData(), folder.isEmpty() ? null : Path.of(folder));
    }

    /**
     * Id of the node that leads a group, if that is known and there is a connection to it; otherwise 0. Of a group without a
     * replica here its members are asked.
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

    /** This node has a replica of the key's shard, and the shard is not on its way to another group. */
    public boolean holds(byte[] key) {
        ShardMap latest = map();
        int shardId = Shards.of(key, latest.shardGroups().length);
        ShardMap.Group owner = latest.owner(shardId);
        return latest.movingTo()[shardId] == ShardMap.NO_GROUP
                && owner != null
                && owner.nodeIds().contains(self.nodeId());
    }

    /** This node leads the group, or has led it since it started. */
    public boolean hasLed(int groupId) {
        return core.hasLed(groupId);
    }

    /** Counts the changes of leaders and owners of shards that are known here. */
    public long changes() {
        return metrics().count(Metrics.Event.LEADER_CHANGED) + map().revision();
    }

    /** True if it is this node, or there is a connection to it. */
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

    /** So much more is kept until others have come, or less; it counts as answers that wait to be read. */
    public void kept(int bytes) {
        keptBytes += bytes;
        queued(bytes);
    }

    /** How many connections speak other protocols than kvctl's own. */
    public int connections() {
        return guests.size();
    }

    /** The same for kvctl's own, of clients and other nodes. */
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
     * Asks this node about itself, and completes on the event loop. A node with an empty disk answers this, too, while the {@link
     * #client} waits for a map. The answer is a refusal if the loop is too busy.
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

    /** As {@link HostMetrics#costs}, and completed on the event loop. */
    public CompletableFuture<HostMetrics.Costs> costs() {
        return machine().costs().thenApplyAsync(costs -> costs, eventLoop);
    }

    /** Requests that wait for the node's loop. */
    public int waitingRequests() {
        return server.inbox().requests();
    }

    /** Answers that wait to be read. */
    public long unreadBytes() {
        return server.queuedAnswers().get();
    }

    /** Those that are in force here. */
    public List<FaultStatus> faults() {
        return server.faults().list();
    }

    /** True if one more connection may be told what the node sees, until it is closed: that is work for its loop all the time. */
    public boolean mayWatch(Channel channel) {
        if (watchers == WATCHERS_MAX) {
            return false;
        }
        watchers++;
        channel.closeFuture().addListener(closed -> watchers--);
        return true;
    }

    /** True if there are more connections than the node serves. */
    public boolean isFull() {
        return guests.size() > MAX_GUESTS;
    }

    /** True if so many answers wait to be read that no large ones may be asked for. */
    public boolean answersFull() {
        return server.answersWait();
    }

    /**
     * True if an answer of so many bytes may be kept until others have come. For large ones there is half of the room, so
     * that those others find some.
     */
    public boolean mayHold(int bytes) {
        return bytes <= SMALL_BYTES || keptBytes <= Server.ALL_ANSWER_BYTES / 2;
    }

    /**
     * Has {@code granted} run now, or as soon as there is room for a request of so many bytes; they are to be given back
     * with {@link #giveBack}.
     *
     * @param refused runs instead if there is none before the request has to be answered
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
            giveBack(0); // Those behind it may be smaller.
        };
        claims.add(new Claim(bytes, granted, eventLoop.schedule(giveUp, answerMs(), TimeUnit.MILLISECONDS)));
    }

    /** The same, but only if there is room now. */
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

    /** Has it run unless it is cancelled before a request must have come whole that was given room (HAZARDS A1). */
    public Future<?> hurry(Runnable late) {
        return eventLoop.schedule(late, server.silenceMs(), TimeUnit.MILLISECONDS);
    }

    /** The client at the other end may ask, and has done it: the connection is no stranger any more. */
    public void met(Channel channel) {
        server.strangers().met(channel);
    }

    ChannelGroup guests() {
        return guests;
    }

    /** More bytes wait until a guest can have them, or fewer. */
    public void queued(int bytes) {
        server.queuedAnswers().addAndGet(bytes);
    }

    /** Begins no more requests, and returns when those under way are answered, but after {@code mostMs} at the latest. */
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

    /** Ends the connections; guests whose requests are under way still are told before that nobody knows what comes of them. */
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
