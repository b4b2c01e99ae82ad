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
import kvctl.protocol.Op;
import kvctl.protocol.RefusalFact;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;
import org.jspecify.annotations.Nullable;

/**
 * Manages the client's connections to nodes and its cached cluster metadata: the latest shard map, the last known
 * leader of each group, and the newest state that the client has seen of each shard (its watermark). It is confined to
 * the transport's event loop.
 */
final class ConnectionManager {
    /** Callbacks through which the dispatcher is notified of shard map changes, connection changes and responses. */
    interface ConnectionListener {
        /**
         * Called when the client adopts its first shard map, a higher revision, or the same revision with different
         * node addresses.
         *
         * @param previous the previous map, or null if this is the first one
         */
        void onShardMapChanged(@Nullable ShardMap previous);

        /**
         * Called when a new cluster has taken the place of the client's. The map of the new cluster has been adopted, and
         * no connection to the old one remains.
         *
         * @param wasOutnumbered whether the old cluster consisted of leftover nodes that never served the client
         */
        void onClusterReplaced(boolean wasOutnumbered);

        /** Called when the connection to a node has opened, so the calls that were waiting for it can be sent. */
        void onConnected(NodeLink node);

        void onResponse(NodeLink node, long correlationId, Response response);

        /** Called when the connection to a node has closed, so the outcome of its unanswered requests is unknown. */
        void onDisconnected(NodeLink node);
    }

    /** Observes the health of the nodes, for logging. It must not affect the client. */
    interface HealthListener {
        /** Called when a node has accepted a connection or responded to a request. */
        default void onNodeResponded(NodeLink node) {}

        /** Called with {@link NodeLink#problem} set, while the node is still cached as the leader of its groups. */
        default void onConnectionFailed(NodeLink node, ConnectionManager connections) {}

        default void onUnresponsiveLeaderReplaced(NodeLink node, ConnectionManager connections) {}

        /** Called when the client has adopted the cluster that it found at a configured endpoint. */
        default void onClusterReplaced(NodeLink endpoint) {}
    }

    static final long NOT_SENT = -1;

    /**
     * The pause between probes that open a second connection to a slow node, as a multiple of the failover timeout.
     * Handshakes would add to the node's overload.
     */
    private static final int PROBE_PAUSE_FACTOR = 20;

    private final Transport transport;
    private final ClientConfig config;
    private final TaskScheduler scheduler;
    private final ConnectionListener listener;
    private final HealthListener health;
    private final Map<String, NodeLink> linksByAddress = new LinkedHashMap<>();
    private final Map<Integer, NodeLink> linksById = new TreeMap<>();
    private final Map<Integer, ShardMap.Group> groups = new TreeMap<>();
    private final Map<Integer, Integer> leaders = new TreeMap<>();
    private final List<NodeLink> endpoints = new ArrayList<>();
    private volatile @Nullable ShardMap map;

    /**
     * The newest state of each shard that this client has seen (its session watermark), indexed by shard id. The array
     * and its elements are null until a response has been recorded.
     */
    private SessionWatermark @Nullable [] watermarks;

    private String clusterId;

    /** The id that tells the cluster from others with its name, or 0 until a node has reported one. */
    private volatile long lifetimeId;

    /**
     * Whether the client has its cluster only from the first node that responded, and no leader has served it yet. That
     * node may have been left over from an earlier cluster. A sole endpoint is the user's choice, and is not in doubt.
     */
    private boolean isClusterProvisional;

    /** The time at which another cluster was first reached since a leader last served a call, if that has happened. */
    private long otherClusterSinceMs = Long.MAX_VALUE;

    private int nextEndpoint;

    /** The time until which handshakes may outlive the request timeout, because the machine is overloaded. */
    private long handshakeExtensionMs = Long.MIN_VALUE;

    /**
     * The first <em>tunnel</em> that was found, or null. A tunnel is a loopback address that leads to a remote node, such
     * as a container's published port or that of {@code ssh -L}. When there is one, the other nodes are also tried on
     * loopback first, because their host names may not resolve here. <em>Forwarding</em> is only what a node does.
     */
    private @Nullable String tunnelEndpoint;

    private int tunnelNodeId;

    /** Whether at least two remote nodes have been reached through tunnels. */
    private boolean hasMultipleTunnels;

    ConnectionManager(
            Transport transport,
            ClientConfig config,
            TaskScheduler scheduler,
            ConnectionListener listener,
            HealthListener health) {
        this.transport = transport;
        this.config = config;
        this.scheduler = scheduler;
        this.listener = listener;
        this.health = health;
        this.clusterId = config.clusterId();
        this.isClusterProvisional = config.endpoints().size() > 1;
        for (String endpoint : config.endpoints()) {
            endpoints.add(linkByAddress(endpoint));
        }
    }

    /** Returns the latest shard map, or null if none has been received yet. */
    @Nullable
    ShardMap shardMap() {
        return map;
    }

    /** Returns the lifetime id of the cluster, or 0 if no node has reported one. May be called from any thread. */
    long lifetimeId() {
        return lifetimeId;
    }

    /** Records that a leader has served a call, after which the client stays while any node of its cluster responds. */
    void confirmCluster() {
        isClusterProvisional = false;
        otherClusterSinceMs = Long.MAX_VALUE;
    }

    List<NodeLink> bootstrapEndpoints() {
        return endpoints;
    }

    Collection<NodeLink> allLinks() {
        return linksByAddress.values();
    }

    NodeLink linkByAddress(String address) {
        return linksByAddress.computeIfAbsent(address, NodeLink::new);
    }

    /** Returns the link to a node, or null if the shard map has no such node. */
    @Nullable
    NodeLink linkById(int nodeId) {
        return linksById.get(nodeId);
    }

    /** Returns the group with this id, or null if the shard map has no such group. */
    ShardMap.@Nullable Group group(int groupId) {
        return groups.get(groupId);
    }

    SessionWatermark sessionWatermark(int shardId) {
        return shardId < 0 || watermarks == null || watermarks[shardId] == null
                ? SessionWatermark.INITIAL
                : watermarks[shardId];
    }

    void advanceSessionWatermark(Request request, Result result) {
        if (result.shardId() < 0) {
            return;
        }
        watermarks = watermarks == null ? new SessionWatermark[map.shardGroups().length] : watermarks;
        watermarks[result.shardId()] = sessionWatermark(result.shardId()).advanceWatermark(result);
        Request read = request instanceof Request.ReadAs wrapper ? wrapper.read() : request;
        if (read.op() == Op.SCAN && result.response() instanceof Response.MergedPage page) {
            List<Integer> shardIds = ((Request.MergedScan) read).shardIds();
            for (int i = 0; i < shardIds.size(); i++) {
                watermarks[shardIds.get(i)] = sessionWatermark(shardIds.get(i))
                        .advanceTo(page.shardVersions().get(i));
            }
        } else if (read.op() == null && result.response() instanceof Response.WrittenMany written) {
            List<byte[]> keys = ((Request.PutMany) read).keys();
            for (int i = 0; i < keys.size(); i++) {
                int shardId = Shards.forKey(keys.get(i), watermarks.length);
                watermarks[shardId] =
                        sessionWatermark(shardId).advanceTo(written.versions().get(i));
            }
        }
    }

    boolean isNodeInGroup(int groupId, int nodeId) {
        ShardMap.Group group = groups.get(groupId);
        return group != null && group.nodeIds().contains(nodeId);
    }

    /** Returns the node id of the group's last known leader, or 0 if it is unknown. */
    int cachedLeaderId(int groupId) {
        return leaders.getOrDefault(groupId, 0);
    }

    /** Records the leader of a group, and returns true if it is a node other than the previously known leader. */
    boolean updateCachedLeader(int groupId, int nodeId) {
        int cachedId = cachedLeaderId(groupId);
        NodeLink replaced = cachedId == nodeId ? null : linksById.get(cachedId);
        if (replaced != null && replaced.wasRecentlyUnresponsive(transport.nowMs())) {
            health.onUnresponsiveLeaderReplaced(replaced, this);
        }
        Integer previous = leaders.put(groupId, nodeId);
        return nodeId != 0 && (previous == null || previous != nodeId);
    }

    void invalidateCachedLeader(int groupId, NodeLink node) {
        if (node.nodeId != 0) {
            leaders.replace(groupId, node.nodeId, 0);
        }
    }

    /** Clears the cached leader of every group that this node was believed to lead. */
    void invalidateCachedLeader(NodeLink node) {
        leaders.replaceAll((groupId, leaderId) -> leaderId == node.nodeId ? 0 : leaderId);
    }

    /**
     * Adopts a shard map if it is newer than the cached one. In either case, its leader hints are used for groups whose
     * leader is unknown.
     */
    void updateShardMap(ShardMap received) {
        ShardMap previous = map;
        // A map with the same revision also counts as newer if a node's address differs, because a restarted node may
        // listen on a different port without increasing the revision.
        boolean newer = map == null
                || received.revision() > map.revision()
                || received.revision() == map.revision() && !areSameNodes(received.nodes(), map.nodes());
        if (newer) {
            setShardMap(received);
        }
        for (ShardMap.Group group : received.groups()) {
            if (cachedLeaderId(group.groupId()) == 0 && group.leaderId() != 0) {
                leaders.put(group.groupId(), group.leaderId());
            }
        }
        if (newer) {
            listener.onShardMapChanged(previous);
        }
    }

    private void setShardMap(ShardMap received) {
        map = received;
        groups.clear();
        linksById.clear();
        for (ShardMap.Group group : received.groups()) {
            groups.put(group.groupId(), group);
        }
        leaders.keySet().retainAll(groups.keySet());
        for (ShardMap.Node node : received.nodes()) {
            linksById.put(node.nodeId(), resolveLinkForNode(node));
        }
        linksByAddress.values().removeIf(this::isUnusedLinkToRemovedNode);
    }

    private boolean isUnusedLinkToRemovedNode(NodeLink link) {
        return link.state == NodeLink.State.IDLE
                && link.nodeId != 0
                && !linksById.containsKey(link.nodeId)
                && !endpoints.contains(link);
    }

    /**
     * Compares two node lists field by field. This avoids the record's generated {@code equals}, whose first use would
     * take longer than the whole request of a short-lived CLI command that contacts two nodes.
     */
    private static boolean areSameNodes(List<ShardMap.Node> left, List<ShardMap.Node> right) {
        boolean same = left.size() == right.size();
        for (int i = 0; same && i < left.size(); i++) {
            ShardMap.Node one = left.get(i);
            ShardMap.Node other = right.get(i);
            same = one.nodeId() == other.nodeId()
                    && one.port() == other.port()
                    && one.host().equals(other.host())
                    && one.name().equals(other.name());
        }
        return same;
    }

    /**
     * Returns the link for the node's address in the shard map. If that link is idle and a connection to the node is
     * already open under another address, returns the open link instead.
     */
    private NodeLink resolveLinkForNode(ShardMap.Node node) {
        NodeLink link = linkByAddress(node.host() + ":" + node.port());
        link.nodeId = node.nodeId();
        link.name = node.name();
        link.tunnelAddress = findTunnelAddress(node);
        if (link.state == NodeLink.State.IDLE) {
            for (NodeLink other : linksByAddress.values()) {
                if (other.nodeId == node.nodeId() && other.state == NodeLink.State.OPEN) {
                    return other;
                }
            }
        }
        return link;
    }

    /**
     * Returns the loopback address that may be a tunnel to a remote node, or null if there is none to try. If
     * several nodes in the shard map use the port of the known tunnel, only the node already reached through
     * it gets that address.
     */
    private @Nullable String findTunnelAddress(ShardMap.Node node) {
        boolean isRemote = tunnelEndpoint != null && !isLoopbackHost(node.host());
        if (!isRemote || tunnelEndpoint.endsWith(":" + node.port()) && node.nodeId() != tunnelNodeId) {
            return null;
        }
        return tunnelEndpoint.substring(0, tunnelEndpoint.lastIndexOf(':') + 1) + node.port();
    }

    private void detectTunnel(String address, int nodeId, ShardMap received) {
        if (tunnelEndpoint == null && isLoopbackHost(address.substring(0, address.lastIndexOf(':')))) {
            for (ShardMap.Node node : received.nodes()) {
                if (node.nodeId() == nodeId && !isLoopbackHost(node.host())) {
                    tunnelEndpoint = address;
                    tunnelNodeId = nodeId;
                }
            }
        }
    }

    /** Returns whether a host is a loopback host, judging only by its text because a DNS lookup can be slow. */
    private static boolean isLoopbackHost(String host) {
        return host.equals("localhost") || host.startsWith("127.") || host.equals("::1") || host.equals("[::1]");
    }

    /**
     * Connects to the next bootstrap endpoint in order to obtain the first shard map, unless a recently started
     * connection attempt is still in progress.
     */
    void connectToNextEndpoint(long nowMs) {
        for (NodeLink endpoint : endpoints) {
            if (endpoint.state == NodeLink.State.CONNECTING
                    && nowMs < endpoint.connectStartedMs + config.endpointStaggerDelayMs()) {
                return;
            }
        }
        for (int i = 0; i < endpoints.size(); i++) {
            NodeLink endpoint = endpoints.get(nextEndpoint++ % endpoints.size());
            if (endpoint.state == NodeLink.State.IDLE && !endpoint.hasFailedRecently(nowMs)) {
                connect(endpoint, nowMs);
                return;
            }
        }
    }

    /**
     * Returns whether every bootstrap endpoint has failed since {@code sinceMs} with an error that retrying will not
     * fix.
     */
    boolean allEndpointsFailedPermanently(long sinceMs) {
        boolean allFailed = true;
        for (NodeLink endpoint : endpoints) {
            boolean isPermanent = endpoint.problemKind != null && endpoint.problemKind.isPermanent()
                    || config.giveUpWhenAllRefuse() && endpoint.problemKind == Transport.Closed.REFUSED;
            allFailed &= isPermanent && endpoint.state == NodeLink.State.IDLE && endpoint.lastFailureMs >= sinceMs;
        }
        return allFailed;
    }

    void connect(NodeLink node, long nowMs) {
        node.state = NodeLink.State.CONNECTING;
        node.connectStartedMs = nowMs;
        openConnection(node, node.tunnelAddress == null ? node.address : node.tunnelAddress);
    }

    private void openConnection(NodeLink node, String address) {
        node.dialedAddress = address;
        long generation = ++node.generation;
        node.link = dial(node, new Transport.Listener() {
            @Override
            public void opened(HelloReply.Accepted hello) {
                if (generation == node.generation) {
                    ConnectionManager.this.onConnected(node, hello);
                }
            }

            @Override
            public void answered(long correlationId, Response response) {
                if (generation == node.generation) {
                    ConnectionManager.this.onResponse(node, correlationId, response);
                }
            }

            @Override
            public void closed(Transport.Closed kind, String reason) {
                if (generation == node.generation) {
                    onConnectionFailed(node, kind, reason);
                }
            }
        });
    }

    /** Opens a connection to the node's {@link NodeLink#dialedAddress}, through another node if that is necessary. */
    private ForwardableLink dial(NodeLink node, Transport.Listener linkListener) {
        long delayMs = Math.max(config.failoverTimeoutMs() / 2, config.endpointStaggerDelayMs());
        return new ForwardableLink(scheduler, delayMs, new NodeDialer(transport, config, this, node), linkListener);
    }

    /** Returns whether a link leads to a member, and has no other address that should be tried after this one. */
    boolean canBeForwardedTo(NodeLink node, String address) {
        return linksById.containsKey(node.nodeId)
                && !map.isOfPrograms()
                && (hasMultipleTunnels || !address.equals(node.tunnelAddress) || node.state == NodeLink.State.OPEN);
    }

    String clusterId() {
        return clusterId;
    }

    /** Sends a request and returns its correlation id, or {@link #NOT_SENT} if it was not sent and never will be. */
    long send(NodeLink node, Request request, long timeLeftMs) {
        long correlationId = node.nextCorrelationId++;
        return node.link.send(new Frame.Ask(correlationId, timeLeftMs, request)) ? correlationId : NOT_SENT;
    }

    /** Avoids a silent node for a while, and starts a {@link ConnectionProbe} unless one is running or ran recently. */
    void markUnresponsive(NodeLink node, long nowMs) {
        node.suspectUntilMs = nowMs + 2 * config.failoverTimeoutMs();
        if (node.state != NodeLink.State.OPEN || node.probe != null || nowMs < node.nextProbeMs) {
            return;
        }
        ConnectionProbe probe =
                new ConnectionProbe(transport, config.failoverTimeoutMs(), scheduler, each -> dial(node, each));
        node.probe = probe.start(node.link) ? probe : null;
    }

    /** Advances the node's probe, if it has one, and closes the connection if the probe shows that it has failed. */
    void checkProbe(NodeLink node, boolean hasPendingLargeWrites, long nowMs) {
        if (node.probe == null) {
            return;
        }
        if (hasPendingLargeWrites) {
            // The probe's request may be waiting behind a write that is still being sent, or that waits for memory.
            node.stopProbe();
            return;
        }
        ConnectionProbe.Outcome outcome = node.probe.check(nowMs);
        if (outcome == ConnectionProbe.Outcome.CONNECTION_FAILED) {
            node.link.close();
            onDisconnected(node, Transport.Closed.LOST, "did not respond");
        } else if (outcome == ConnectionProbe.Outcome.NODE_SILENT) {
            node.stopProbe();
        }
    }

    void extendHandshakes(long untilMs) {
        handshakeExtensionMs = Math.max(handshakeExtensionMs, untilMs);
    }

    /** Closes a connection whose handshake has timed out, or requests a check for the time when it will. */
    void checkHandshake(NodeLink node, long nowMs) {
        long untilMs = Math.min(
                Math.max(node.connectStartedMs + config.requestTimeoutMs(), handshakeExtensionMs),
                node.connectStartedMs + config.requestTimeoutMs() * StarvationMonitor.MAX_SLOWDOWN);
        if (untilMs <= nowMs) {
            closeUnresponsiveConnection(node, node.describeSilence("did not respond to the handshake"));
        } else {
            scheduler.checkNoLaterThan(untilMs);
        }
    }

    /** Closes the connection to a node that has stopped responding. */
    void closeUnresponsiveConnection(NodeLink node, String reason) {
        if (node.state != NodeLink.State.IDLE) {
            node.link.close();
            onDisconnected(node, Transport.Closed.SILENT, reason);
        }
    }

    private void onConnected(NodeLink node, HelloReply.Accepted hello) {
        if (!clusterId.isEmpty() && !clusterId.equals(hello.clusterId())) {
            closeIncompatibleConnection(
                    node, "belongs to cluster '" + hello.clusterId() + "', not '" + clusterId + "'");
            return;
        }
        if (hello.version() < Hello.OLDEST_VERSION) {
            closeIncompatibleConnection(
                    node, Hello.describeTooOld("", hello.version()).strip());
            return;
        }
        if (config.nodeVerifier() != null && !config.nodeVerifier().isOwnNode(node.address, hello.incarnation())) {
            closeIncompatibleConnection(node, describeNamesake());
            return;
        }
        if (lifetimeId != 0 && hello.lifetimeId() != 0 && hello.lifetimeId() != lifetimeId) {
            onOtherClusterReached(node, hello);
            return;
        }
        if (node.nodeId != 0 && node.nodeId != hello.nodeId() && hello.map() != null) {
            updateShardMap(hello.map()); // A newer map may show that another node has taken over the address.
        }
        ShardMap.Node previous = findNodeReachedByAlias(node);
        if (previous != null && previous.nodeId() != hello.nodeId()) {
            // The endpoint stands for several nodes, as the name of a load balancer does.
            node.nodeId = 0;
            linksById.replace(previous.nodeId(), node, resolveLinkForNode(previous));
        } else if (node.nodeId != 0 && node.nodeId != hello.nodeId() && !isEndpointOfRemovedNode(node)) {
            closeIncompatibleConnection(node, "identifies itself as " + hello.name());
            return;
        }
        if (hello.map() == null && map == null) {
            closeIncompatibleConnection(node, "sent no shard map");
            return;
        }
        clusterId = hello.clusterId();
        lifetimeId = lifetimeId == 0 ? hello.lifetimeId() : lifetimeId;
        if (map == null && NodeDialer.findOtherNodeAt(node.address, hello) != 0) {
            // The link now stands for the node that has this address in the map, which the responding node can reach.
            node.link.close();
            updateShardMap(hello.map());
            openConnection(node, node.address);
        } else {
            markOpen(node, hello);
        }
    }

    private void markOpen(NodeLink node, HelloReply.Accepted hello) {
        node.lifetimeId = hello.lifetimeId();
        hasMultipleTunnels |= node.dialedAddress.equals(node.tunnelAddress) && hello.nodeId() != tunnelNodeId;
        node.state = NodeLink.State.OPEN;
        node.handshakeMs = transport.nowMs() - node.connectStartedMs;
        node.nodeId = hello.nodeId();
        node.name = hello.name();
        node.protocolVersion = hello.version();
        node.problem = null;
        node.problemKind = null;
        node.lastConnectFailureMs = Long.MIN_VALUE;
        node.lastResponseMs = transport.nowMs();
        node.suspectUntilMs = Long.MIN_VALUE;
        NodeLink current = linksById.get(node.nodeId);
        if (current != null && current.state != NodeLink.State.OPEN) {
            linksById.put(node.nodeId, node);
        }
        if (hello.map() != null) {
            detectTunnel(node.dialedAddress, hello.nodeId(), hello.map());
            updateShardMap(hello.map());
        }
        health.onNodeResponded(node);
        listener.onConnected(node);
    }

    /**
     * Handles a node of another cluster that has this one's name. The client moves to that cluster only if its own has
     * disappeared, because the node may merely have taken the port of one that is down. A provisional cluster is also
     * given up if it has fewer nodes than the other one. Only a configured endpoint can lead to another cluster: behind a
     * tunnel, the addresses in the shard map may belong to an unrelated cluster on the client's own machine.
     */
    private void onOtherClusterReached(NodeLink node, HelloReply.Accepted hello) {
        node.lifetimeId = hello.lifetimeId();
        otherClusterSinceMs = Math.min(otherClusterSinceMs, transport.nowMs());
        int nodesNeededToStay = isClusterProvisional ? countNodesOfOtherCluster(node) : 1;
        int ownNodes = probeOwnNodes(node);
        boolean mayLeave = hello.map() != null && ownNodes < nodesNeededToStay;
        if (!mayLeave || !endpoints.contains(linksByAddress.get(node.dialedAddress))) {
            node.link.close();
            onDisconnected(node, Transport.Closed.LOST, describeNamesake(), true);
            if (mayLeave) {
                connectIdleEndpoints();
            }
            return;
        }
        for (NodeLink link : linksByAddress.values()) {
            if (link.state != NodeLink.State.IDLE) {
                link.link.close();
                link.markDisconnected();
            }
            link.nodeId = 0;
            link.problem = null;
            link.problemKind = null;
        }
        linksByAddress.values().retainAll(endpoints);
        lifetimeId = hello.lifetimeId();
        isClusterProvisional = true;
        otherClusterSinceMs = Long.MAX_VALUE;
        watermarks = null;
        leaders.clear();
        setShardMap(hello.map());
        health.onClusterReplaced(node);
        listener.onClusterReplaced(ownNodes > 0);
    }

    /** Connects to the configured addresses themselves, and not to any loopback ports that may stand for them. */
    private void connectIdleEndpoints() {
        for (NodeLink endpoint : endpoints) {
            if (endpoint.state == NodeLink.State.IDLE) {
                endpoint.state = NodeLink.State.CONNECTING;
                endpoint.connectStartedMs = transport.nowMs();
                openConnection(endpoint, endpoint.address);
                scheduler.checkNoLaterThan(endpoint.connectStartedMs + config.requestTimeoutMs());
            }
        }
    }

    private String describeNamesake() {
        return "belongs to another cluster that is also called '" + clusterId + "'";
    }

    /** Returns how many nodes are known to belong to the same cluster as a foreign node, including that node. */
    private int countNodesOfOtherCluster(NodeLink foreign) {
        int count = 0;
        for (NodeLink link : linksById.values()) {
            if (link.equals(foreign) || link.isForeign() && link.lifetimeId == foreign.lifetimeId) {
                count++;
            }
        }
        return Math.max(1, count); // The node may have been reached through an alias.
    }

    /**
     * Returns how many nodes of the client's cluster may still respond, and connects to those not tried since the other
     * cluster appeared. Neither a lost connection nor an earlier failure shows that a node is gone.
     */
    private int probeOwnNodes(NodeLink except) {
        long nowMs = transport.nowMs();
        int count = 0;
        for (NodeLink link : List.copyOf(linksById.values())) {
            if (mayHaveLearnedLifetimeId(link)) {
                link.link.close();
                onDisconnected(link, Transport.Closed.LOST, "had not joined its cluster yet");
            }
            boolean isGone = link.state == NodeLink.State.OPEN
                    ? link.lifetimeId != lifetimeId
                    : link.lastConnectFailureMs >= Math.max(otherClusterSinceMs, nowMs - 2 * config.requestTimeoutMs());
            if (!link.equals(except) && !isGone) {
                count++;
                if (link.state == NodeLink.State.IDLE) {
                    connect(link, nowMs);
                    scheduler.checkNoLaterThan(nowMs + config.requestTimeoutMs());
                }
            }
        }
        return count;
    }

    private boolean mayHaveLearnedLifetimeId(NodeLink link) {
        return link.state == NodeLink.State.OPEN && link.lifetimeId == 0 && link.connectStartedMs < otherClusterSinceMs;
    }

    /**
     * Returns the node that a link last reached if the link's address is an alias, that is, not the node's address in
     * the shard map. Returns null otherwise.
     */
    ShardMap.@Nullable Node findNodeReachedByAlias(NodeLink link) {
        if (map != null) {
            for (ShardMap.Node node : map.nodes()) {
                if (node.nodeId() == link.nodeId && !link.address.equals(node.host() + ":" + node.port())) {
                    return node;
                }
            }
        }
        return null;
    }

    private boolean isEndpointOfRemovedNode(NodeLink link) {
        return endpoints.contains(link) && !linksById.containsKey(link.nodeId);
    }

    /**
     * Connects to a node's address in the shard map when its alias fails, because the alias may be an address that the
     * node no longer has. Calls go to whichever of the two links opens first.
     */
    private void connectInsteadOfAlias(NodeLink failed) {
        ShardMap.Node node = findNodeReachedByAlias(failed);
        if (node != null && failed.equals(linksById.get(node.nodeId()))) {
            NodeLink link = resolveLinkForNode(node);
            if (link.state == NodeLink.State.OPEN) {
                linksById.put(node.nodeId(), link);
            } else if (link.state == NodeLink.State.IDLE) {
                connect(link, transport.nowMs());
            }
        }
    }

    private void closeIncompatibleConnection(NodeLink node, String reason) {
        node.link.close();
        onConnectionFailed(node, Transport.Closed.UNWANTED, reason);
    }

    /**
     * Handles a connection failure. If a presumed tunnel led to the wrong node, or refused the connection while only
     * one tunnel is known, this falls back to the node's address in the shard map. A lost connection causes no fallback,
     * because a tunnel may close it when the node behind it is down.
     */
    private void onConnectionFailed(NodeLink node, Transport.Closed kind, String reason) {
        boolean hasTriedTunnel =
                node.state == NodeLink.State.CONNECTING && node.dialedAddress.equals(node.tunnelAddress);
        boolean hasNoTunnel = kind == Transport.Closed.REFUSED && !hasMultipleTunnels;
        if (hasTriedTunnel && (hasNoTunnel || kind.isPermanent())) {
            openConnection(node, node.address);
        } else {
            onDisconnected(node, kind, reason);
        }
    }

    private void onResponse(NodeLink node, long correlationId, Response response) {
        if (node.probe != null && node.probe.hasOpenedSecondConnection()) {
            node.nextProbeMs = transport.nowMs() + PROBE_PAUSE_FACTOR * config.failoverTimeoutMs();
        }
        node.stopProbe();
        if (correlationId == ConnectionProbe.CORRELATION_ID) {
            return; // The connection works, but the node may still be unable to serve calls.
        }
        node.lastResponseMs = transport.nowMs();
        node.suspectUntilMs = Long.MIN_VALUE;
        node.problem = null;
        boolean isQueueFull = response instanceof Response.Refused refused && refused.states(RefusalFact.QUEUE_FULL);
        node.queueFullSinceMs = isQueueFull ? Math.min(node.queueFullSinceMs, node.lastResponseMs) : Long.MAX_VALUE;
        health.onNodeResponded(node);
        listener.onResponse(node, correlationId, response);
    }

    private void onDisconnected(NodeLink node, Transport.Closed kind, String reason) {
        onDisconnected(node, kind, reason, false);
    }

    private void onDisconnected(NodeLink node, Transport.Closed kind, String reason, boolean isForeign) {
        boolean wasConnecting = node.state == NodeLink.State.CONNECTING;
        node.markDisconnected();
        node.lastFailureMs = transport.nowMs();
        node.problem = reason;
        node.problemKind = kind;
        node.wasClosedAsForeign = isForeign;
        health.onConnectionFailed(node, this);
        if (kind != Transport.Closed.SILENT) {
            // Clear the node's unresponsive mark: it applied to the old connection, and a new one may work immediately.
            node.suspectUntilMs = Long.MIN_VALUE;
        }
        if (wasConnecting) {
            node.lastConnectFailureMs = transport.nowMs();
            connectInsteadOfAlias(node);
        }
        listener.onDisconnected(node);
    }
}
