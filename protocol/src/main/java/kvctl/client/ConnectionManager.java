package kvctl.client;

import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import kvctl.protocol.Frame;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;

/** The client's view of the cluster: the newest map, who leads which group as far as known, and the connections. */
final class ConnectionManager {
    /** What the dispatcher has to know. */
    interface Events {
        /**
         * A map with a higher revision, or the first one.
         *
         * @param before null if it is the first
         */
        void mapChanged(ShardMap before);

        /** The calls parked at the node can be sent. */
        void opened(NodeLink node);

        void answered(Call.Attempt attempt, Response response);

        /** The connection is over: nothing was sent for {@code parked}; of {@code open} nobody knows. */
        void closed(NodeLink node, List<Call> parked, List<Call.Attempt> open);
    }

    private final Transport transport;
    private final ClientConfig config;
    private final Events events;
    private final Map<String, NodeLink> byAddress = new LinkedHashMap<>();
    private final Map<Integer, NodeLink> byId = new TreeMap<>();
    private final Map<Integer, ShardMap.Group> groups = new TreeMap<>();
    private final Map<Integer, Integer> leaders = new TreeMap<>();
    private final List<NodeLink> endpoints = new ArrayList<>();
    private ShardMap map;

    /** By shard; null: nothing yet. */
    private Seen[] seen;

    private String clusterId;
    private int nextEndpoint;

    /**
     * The port of this machine by which a node elsewhere was reached: a container publishes it, or ssh forwards it. The other
     * nodes are then looked for at this machine, too, since their hosts may be unknown here. Null: there is none.
     */
    private String gate;

    private int gateNodeId;

    /** Another node was found in that way. */
    private boolean gatesAreMany;

    ConnectionManager(Transport transport, ClientConfig config, Events events) {
        this.transport = transport;
        this.config = config;
        this.events = events;
        this.clusterId = config.clusterId();
        for (String endpoint : config.endpoints()) {
            endpoints.add(at(endpoint));
        }
    }

    /** The newest map, null if none is known yet. */
    ShardMap map() {
        return map;
    }

    List<NodeLink> endpoints() {
        return endpoints;
    }

    Collection<NodeLink> all() {
        return byAddress.values();
    }

    NodeLink at(String address) {
        return byAddress.computeIfAbsent(address, NodeLink::new);
    }

    /** Null: the map names no such node. */
    NodeLink byId(int nodeId) {
        return byId.get(nodeId);
    }

    /** Null: the map names no such group. */
    ShardMap.Group group(int groupId) {
        return groups.get(groupId);
    }

    Seen seen(int shardId) {
        return shardId < 0 || seen == null || seen[shardId] == null ? Seen.NOTHING : seen[shardId];
    }

    void saw(Result answer) {
        if (answer.shardId() >= 0) {
            seen = seen == null ? new Seen[map.shardGroups().length] : seen;
            seen[answer.shardId()] = seen(answer.shardId()).and(answer);
        }
    }

    boolean isMember(int groupId, int nodeId) {
        ShardMap.Group group = groups.get(groupId);
        return group != null && group.nodeIds().contains(nodeId);
    }

    /** The leader as far as known, 0 if not. */
    int leader(int groupId) {
        return leaders.getOrDefault(groupId, 0);
    }

    /** True: that is news. */
    boolean setLeader(int groupId, int nodeId) {
        Integer before = leaders.put(groupId, nodeId);
        return nodeId != 0 && (before == null || before != nodeId);
    }

    void forgetLeader(int groupId, NodeLink node) {
        if (node.nodeId != 0) {
            leaders.replace(groupId, node.nodeId, 0);
        }
    }

    /** It leads no group any more, as far as is known. */
    void forgetLeader(NodeLink node) {
        leaders.replaceAll((groupId, leaderId) -> leaderId == node.nodeId ? 0 : leaderId);
    }

    /** As below; a node may not have heard yet of what this client knows already. @return the newer of both maps */
    Response.MapReply learn(Response.MapReply reply) {
        learn(reply.map());
        return map.revision() > reply.map().revision() ? new Response.MapReply(map) : reply;
    }

    /** Takes over a map unless the known one is as new; hints about leaders are used where none is known. */
    void learn(ShardMap news) {
        ShardMap before = map;
        // After a restart nodes may have other ports, which is no change of the map.
        boolean newer = map == null
                || news.revision() > map.revision()
                || news.revision() == map.revision() && !sameNodes(news.nodes(), map.nodes());
        if (newer) {
            map = news;
            groups.clear();
            byId.clear();
            for (ShardMap.Group group : news.groups()) {
                groups.put(group.groupId(), group);
            }
            leaders.keySet().retainAll(groups.keySet());
            for (ShardMap.Node node : news.nodes()) {
                byId.put(node.nodeId(), linkOf(node));
            }
        }
        for (ShardMap.Group group : news.groups()) {
            if (leader(group.groupId()) == 0 && group.leaderId() != 0) {
                leaders.put(group.groupId(), group.leaderId());
            }
        }
        if (newer) {
            events.mapChanged(before);
        }
    }

    /** Field by field: the equals of a record takes a one-shot longer than its request, and it knows two maps if it asked two. */
    private static boolean sameNodes(List<ShardMap.Node> some, List<ShardMap.Node> others) {
        boolean same = some.size() == others.size();
        for (int i = 0; same && i < some.size(); i++) {
            ShardMap.Node one = some.get(i);
            ShardMap.Node other = others.get(i);
            same = one.nodeId() == other.nodeId()
                    && one.port() == other.port()
                    && one.host().equals(other.host())
                    && one.name().equals(other.name());
        }
        return same;
    }

    /** The link of the map's address, unless there is a connection to the node already under another address. */
    private NodeLink linkOf(ShardMap.Node node) {
        NodeLink link = at(node.host() + ":" + node.port());
        link.nodeId = node.nodeId();
        link.name = node.name();
        link.near = near(node);
        if (link.state == NodeLink.State.IDLE) {
            for (NodeLink other : byAddress.values()) {
                if (other.nodeId == node.nodeId() && other.state == NodeLink.State.OPEN) {
                    return other;
                }
            }
        }
        return link;
    }

    /** Of nodes that share a port in the map, that of the gate leads to one only. */
    private String near(ShardMap.Node node) {
        boolean isElsewhere = gate != null && !isOfThisMachine(node.host());
        if (!isElsewhere || gate.endsWith(":" + node.port()) && node.nodeId() != gateNodeId) {
            return null;
        }
        return gate.substring(0, gate.lastIndexOf(':') + 1) + node.port();
    }

    private void lookForGate(String address, int nodeId, ShardMap news) {
        if (gate == null && isOfThisMachine(address.substring(0, address.lastIndexOf(':')))) {
            for (ShardMap.Node node : news.nodes()) {
                if (node.nodeId() == nodeId && !isOfThisMachine(node.host())) {
                    gate = address;
                    gateNodeId = nodeId;
                }
            }
        }
    }

    /** By its spelling, since to ask for a host's address may take long. */
    private static boolean isOfThisMachine(String host) {
        return host.equals("localhost") || host.startsWith("127.") || host.equals("::1") || host.equals("[::1]");
    }

    /** While there is no map: connects to one endpoint after the other. */
    void seekMap(long nowMs) {
        for (NodeLink endpoint : endpoints) {
            if (endpoint.state == NodeLink.State.CONNECTING
                    && nowMs < endpoint.connectStartedMs + config.nextEndpointMs()) {
                return;
            }
        }
        for (int i = 0; i < endpoints.size(); i++) {
            NodeLink endpoint = endpoints.get(nextEndpoint++ % endpoints.size());
            if (endpoint.state == NodeLink.State.IDLE && !endpoint.refusedLately(nowMs)) {
                connect(endpoint, nowMs);
                return;
            }
        }
    }

    /** Since that time, every endpoint has said what no waiting will change. */
    boolean areHopeless(long sinceMs) {
        boolean hopeless = true;
        for (NodeLink endpoint : endpoints) {
            boolean no = endpoint.problemKind != null && endpoint.problemKind.isFinal()
                    || config.giveUpWhenAllRefuse() && endpoint.problemKind == Transport.Closed.REFUSED;
            hopeless &= no && endpoint.state == NodeLink.State.IDLE && endpoint.failedMs >= sinceMs;
        }
        return hopeless;
    }

    void connect(NodeLink node, long nowMs) {
        node.state = NodeLink.State.CONNECTING;
        node.connectStartedMs = nowMs;
        dial(node, node.near == null ? node.address : node.near);
    }

    private void dial(NodeLink node, String address) {
        node.dialled = address;
        long generation = ++node.generation;
        node.link = transport.connect(address, () -> hello(address), new Transport.Listener() {
            @Override
            public void opened(HelloReply.Accepted hello) {
                if (generation == node.generation) {
                    ConnectionManager.this.opened(node, hello);
                }
            }

            @Override
            public void answered(long correlationId, Response response) {
                if (generation == node.generation) {
                    ConnectionManager.this.answered(node, correlationId, response);
                }
            }

            @Override
            public void closed(Transport.Closed kind, String reason) {
                if (generation == node.generation) {
                    failed(node, kind, reason);
                }
            }
        });
    }

    private Hello hello(String address) {
        int colon = address.lastIndexOf(':');
        return Hello.ofClient(clusterId, config.name())
                .placedAt(config.at())
                .withToken(config.credentials()
                        .tokenFor(address.substring(0, colon), Integer.parseInt(address.substring(colon + 1))));
    }

    /** Sends; null: it could not be sent and will not be. */
    Call.Attempt send(NodeLink node, Call call, long timeLeftMs) {
        long correlationId = node.nextCorrelationId++;
        if (!node.link.send(new Frame.Ask(correlationId, timeLeftMs, call.request))) {
            return null;
        }
        Call.Attempt attempt = new Call.Attempt(call, node, correlationId);
        node.open.put(correlationId, attempt);
        return attempt;
    }

    /** Gives up a connection on which nothing is heard. */
    void drop(NodeLink node, String reason) {
        if (node.state != NodeLink.State.IDLE) {
            node.link.close();
            closed(node, Transport.Closed.SILENT, reason);
        }
    }

    private void opened(NodeLink node, HelloReply.Accepted hello) {
        if (!clusterId.isEmpty() && !clusterId.equals(hello.clusterId())) {
            unwanted(node, "belongs to cluster '" + hello.clusterId() + "', not '" + clusterId + "'");
            return;
        }
        if (node.nodeId != 0 && node.nodeId != hello.nodeId()) {
            unwanted(node, "identifies itself as " + hello.name());
            return;
        }
        if (hello.map() == null && map == null) {
            unwanted(node, "sent no shard map");
            return;
        }
        clusterId = hello.clusterId();
        gatesAreMany |= node.dialled.equals(node.near) && hello.nodeId() != gateNodeId;
        node.state = NodeLink.State.OPEN;
        node.nodeId = hello.nodeId();
        node.name = hello.name();
        node.version = hello.version();
        node.problem = null;
        node.problemKind = null;
        node.heardMs = transport.nowMs();
        node.suspectUntilMs = Long.MIN_VALUE;
        if (hello.map() != null) {
            lookForGate(node.dialled, hello.nodeId(), hello.map());
            learn(hello.map());
        }
        events.opened(node);
    }

    private void unwanted(NodeLink node, String reason) {
        node.link.close();
        failed(node, Transport.Closed.UNWANTED, reason);
    }

    /**
     * Where a port of this machine led nowhere, or to somebody else, the node may be where the map has it. But who publishes
     * ports may close a connection because the node behind it is down.
     */
    private void failed(NodeLink node, Transport.Closed kind, String reason) {
        boolean isNear = node.state == NodeLink.State.CONNECTING && node.dialled.equals(node.near);
        boolean isNobody = kind == Transport.Closed.REFUSED && !gatesAreMany;
        if (isNear && (isNobody || kind.isFinal())) {
            dial(node, node.address);
        } else {
            closed(node, kind, reason);
        }
    }

    private void answered(NodeLink node, long correlationId, Response response) {
        node.heardMs = transport.nowMs();
        node.suspectUntilMs = Long.MIN_VALUE;
        node.problem = null;
        Call.Attempt attempt = node.open.remove(correlationId);
        if (attempt != null) {
            events.answered(attempt, response);
        }
    }

    private void closed(NodeLink node, Transport.Closed kind, String reason) {
        node.generation++;
        node.state = NodeLink.State.IDLE;
        node.link = null;
        node.failedMs = transport.nowMs();
        node.problem = reason;
        node.problemKind = kind;
        if (kind != Transport.Closed.SILENT) {
            node.suspectUntilMs = Long.MIN_VALUE; // The silence was that connection's; the next one may work at once.
        }
        List<Call> parked = new ArrayList<>(node.parked);
        List<Call.Attempt> open = new ArrayList<>(node.open.values());
        node.parked.clear();
        node.open.clear();
        events.closed(node, parked, open);
    }
}
