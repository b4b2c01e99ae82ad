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

/**
 * Manages the client's connections to nodes and its cached cluster metadata: the latest shard map, the last known
 * leader of each group, and the watermark of each shard. It is confined to the transport's event loop.
 */
final class ConnectionManager {
    /** Callbacks through which the dispatcher is notified of shard map changes, connection changes and responses. */
    interface Events {
        /**
         * Called when the client adopts its first shard map, a higher revision, or the same revision with different
         * node addresses.
         *
         * @param previous the previous map, or null if this is the first one
         */
        void mapChanged(ShardMap before);

        /** Called when the connection to a node has opened, so the calls that were waiting for it can be sent. */
        void opened(NodeLink node);

        void answered(Call.Attempt attempt, Response response);

        /**
         * Called when the connection to a node has closed. The {@code unsentCalls} were never sent on it, whereas the
         * outcome of the {@code pendingAttempts} is unknown.
         */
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

    /**
     * The session watermarks, indexed by shard id. The array and its elements are null until a response has been
     * recorded.
     */
    private Seen[] seen;

    private String clusterId;
    private int nextEndpoint;

    /**
     * The loopback address through which a remote node was reached, such as a port that a container publishes or SSH
     * forwards; null if there is none. When it is set, the other nodes are also tried on loopback first, because their
     * host names may not resolve here.
     */
    private String gate;

    private int gateNodeId;

    /** Whether a second node has been reached through a forwarded loopback port. */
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

    /** Returns the latest shard map, or null if none has been received yet. */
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

    /** Returns the link to a node, or null if the shard map has no such node. */
    NodeLink byId(int nodeId) {
        return byId.get(nodeId);
    }

    /** Returns the group with this id, or null if the shard map has no such group. */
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

    /** Returns the node id of the group's last known leader, or 0 if it is unknown. */
    int leader(int groupId) {
        return leaders.getOrDefault(groupId, 0);
    }

    /** Records the leader of a group, and returns true if it is a node other than the previously known leader. */
    boolean setLeader(int groupId, int nodeId) {
        Integer before = leaders.put(groupId, nodeId);
        return nodeId != 0 && (before == null || before != nodeId);
    }

    void forgetLeader(int groupId, NodeLink node) {
        if (node.nodeId != 0) {
            leaders.replace(groupId, node.nodeId, 0);
        }
    }

    /** Clears the cached leader of every group that this node was believed to lead. */
    void forgetLeader(NodeLink node) {
        leaders.replaceAll((groupId, leaderId) -> leaderId == node.nodeId ? 0 : leaderId);
    }

    /**
     * Updates the cached shard map from a response, and returns a response with the newer of the two maps, because the
     * responding node may lag behind this client.
     */
    Response.MapReply learn(Response.MapReply reply) {
        learn(reply.map());
        return map.revision() > reply.map().revision() ? new Response.MapReply(map) : reply;
    }

    /**
     * Adopts a shard map if it is newer than the cached one. In either case, its leader hints are used for groups whose
     * leader is unknown.
     */
    void learn(ShardMap news) {
        ShardMap before = map;
        // Restarted nodes may listen on different ports, which does not increase the map's revision.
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

    /**
     * Compares two node lists field by field. A short-lived CLI command gets here if it contacts two nodes, and
     * bootstrapping a record's generated {@code equals} would take longer than its request.
     */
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

    /**
     * Returns the link for the node's address in the shard map, unless a connection to that node is already open under
     * another address.
     */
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

    /**
     * Returns the loopback address that may be forwarded to a remote node, or null if there is none to try. If several
     * nodes in the map share the port that is known to be forwarded, that port leads to only one of them.
     */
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

    /** Returns whether a host is a loopback host, judging only by its text because a DNS lookup can be slow. */
    private static boolean isOfThisMachine(String host) {
        return host.equals("localhost") || host.startsWith("127.") || host.equals("::1") || host.equals("[::1]");
    }

    /**
     * Connects to the next bootstrap endpoint in order to obtain the first shard map, unless a recently started
     * connection attempt is still in progress.
     */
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

    /**
     * Returns whether every bootstrap endpoint has failed since {@code sinceMs} with an error that retrying will not
     * fix.
     */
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

    /**
     * Sends a call on the node's connection and returns the new attempt, or null if the request was not sent and never
     * will be.
     */
    Call.Attempt send(NodeLink node, Call call, long timeLeftMs) {
        long correlationId = node.nextCorrelationId++;
        if (!node.link.send(new Frame.Ask(correlationId, timeLeftMs, call.request))) {
            return null;
        }
        Call.Attempt attempt = new Call.Attempt(call, node, correlationId);
        node.open.put(correlationId, attempt);
        return attempt;
    }

    /** Closes the connection to a node that has stopped responding. */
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
     * Handles a connection failure. If a forwarded loopback port refused the connection or led to the wrong node, this
     * falls back to the node's address in the shard map. A lost connection causes no fallback, because a port forwarder
     * may close it when the node behind it is down.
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
            // Only the old connection was unresponsive; a new one may work immediately.
            node.suspectUntilMs = Long.MIN_VALUE;
        }
        List<Call> parked = new ArrayList<>(node.parked);
        List<Call.Attempt> open = new ArrayList<>(node.open.values());
        node.parked.clear();
        node.open.clear();
        events.closed(node, parked, open);
    }
}
