package kvctl.node.auth;

import kvctl.node.topology.Topology;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import kvctl.protocol.PortOwner;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Tls;

/**
 * The identity and credentials of this node. It creates the node's side of the hello handshake and validates the other
 * side (HAZARDS R19, A6).
 *
 * @param clusterId the id of this cluster; nodes and clients of other clusters are rejected
 * @param incarnation identifies this node's data directory
 * @param knownPeers the incarnations of the other nodes
 * @param access the policy that maps tokens to roles
 * @param tls the TLS configuration, or null if connections are not encrypted
 */
public record NodeIdentity(
        String clusterId,
        Topology topology,
        Topology.Node node,
        long incarnation,
        KnownPeers known,
        Access access,
        Tls tls) {
    public int nodeId() {
        return node.id();
    }

    /**
     * Converts a node of the shard map to a topology node. Its settings are not known here, so this node's settings are
     * used.
     */
    public Topology.Node node(ShardMap.Node there) {
        return new Topology.Node(there.nodeId(), there.name(), there.host(), there.port(), node.settings());
    }

    /**
     * Creates the hello for an outbound connection to a peer. Without TLS, the token is omitted if the peer has a
     * loopback port that is not held by this user or root, because the token could leak to another user.
     */
    public Hello hello(Topology.Node peer) {
        Hello hello = Hello.ofPeer(clusterId, node.id(), node.name(), incarnation);
        boolean safe = tls != null || PortOwner.isTrustedEndpoint(peer.host(), peer.port());
        return access.ofPeers().isEmpty() || !safe ? hello : hello.withToken(access.ofPeers());
    }

    /**
     * Validates an incoming hello and returns the rejection to send, or null if the sender is accepted.
     *
     * @param hasNodeCertificate whether the sender presented a node certificate, or TLS is disabled
     */
    public HelloReply.Refused refusal(Hello hello, boolean ofNode) {
        if (hello.minVersion() > Hello.VERSION || hello.maxVersion() < Hello.OLDEST_VERSION) {
            return refused(
                    HelloReply.Code.WRONG_VERSION,
                    "%s speaks protocol versions %d to %d, not %d to %d"
                            .formatted(
                                    node.name(),
                                    Hello.OLDEST_VERSION,
                                    Hello.VERSION,
                                    hello.minVersion(),
                                    hello.maxVersion()));
        }
        Access.Role role = access.roleOf(hello.token());
        if (role == Access.Role.NOBODY) {
            String what = hello.token().isEmpty() ? "%s requires a token" : "%s does not know this token";
            return refused(HelloReply.Code.FORBIDDEN, what.formatted(node.name()));
        }
        boolean peer = hello.role() == Hello.Role.PEER;
        if (!hello.clusterId().equals(clusterId) && (peer || !hello.clusterId().isEmpty())) {
            return refused(
                    HelloReply.Code.WRONG_CLUSTER,
                    "%s belongs to cluster '%s', not '%s'".formatted(node.name(), clusterId, shown(hello.clusterId())));
        }
        if (peer && (role != Access.Role.ADMIN || !ofNode)) {
            String missing = ofNode ? "the administrator's token" : "a node's certificate";
            return refused(
                    HelloReply.Code.FORBIDDEN,
                    "%s accepts messages from nodes only with %s".formatted(node.name(), missing));
        }
        if (peer && !knows(hello.nodeId(), hello.name())) {
            // The peer may just not be known here yet, so avoid WRONG_IDENTITY, which would make it start over.
            return refused(
                    HelloReply.Code.WRONG_CLUSTER,
                    "cluster '%s' has no other node %d with the name '%s'"
                            .formatted(clusterId, hello.nodeId(), shown(hello.name())));
        }
        if (peer && !known.accepts(hello.nodeId(), hello.incarnation())) {
            return refused(HelloReply.Code.WRONG_IDENTITY, forgot(hello.name()));
        }
        return null;
    }

    /** Sanitizes a name supplied by another process, so that it cannot be used to forge log lines. */
    public static String shown(String name) {
        return Topology.isName(name) ? name : "?";
    }

    private String forgot(String peer) {
        return "%s no longer has the data directory that %s knows, so it may have forgotten votes and writes"
                .formatted(peer, node.name());
    }

    /**
     * Creates the reply that accepts a hello.
     *
     * @param map this node's current shard map, which is sent to readmitted peers and, once this node is admitted, to
     *     clients
     */
    public HelloReply.Accepted welcome(Hello hello, ShardMap map) {
        int version = Math.min(Hello.VERSION, hello.maxVersion());
        boolean isTold = hello.role() == Hello.Role.PEER
                ? known.hasReplaced(hello.nodeId(), hello.incarnation())
                : !known.isOutside(); // A client that gets no shard map tries another node.
        return new HelloReply.Accepted(version, clusterId, node.id(), node.name(), incarnation, isTold ? map : null);
    }

    /**
     * Validates the reply to this node's hello. Returns null if the expected peer accepted it, or else a one-line
     * description of the problem.
     */
    public String objection(HelloReply reply, Topology.Node dialled) {
        if (reply instanceof HelloReply.Refused refused) {
            return "refused: " + refused.message();
        }
        HelloReply.Accepted accepted = (HelloReply.Accepted) reply;
        if (accepted.clusterId().equals(clusterId)
                && accepted.nodeId() == dialled.id()
                && accepted.name().equals(dialled.name())
                && accepted.version() >= Hello.OLDEST_VERSION
                && accepted.version() <= Hello.VERSION) {
            return known.accepts(dialled.id(), accepted.incarnation()) ? null : forgot(dialled.name());
        }
        return "%s is the address of node %d '%s' of cluster '%s', with protocol version %d"
                .formatted(
                        dialled.address(),
                        accepted.nodeId(),
                        accepted.name(),
                        accepted.clusterId(),
                        accepted.version());
    }

    private boolean knows(int nodeId, String name) {
        return nodeId != node.id() && name.equals(known.name(nodeId, topology));
    }

    /** Returns whether a rejected peer has lost its disk and is eligible to be readmitted with its new one. */
    public boolean isLost(Hello hello, HelloReply.Refused refusal) {
        return hello.late() && refusal.code() == HelloReply.Code.WRONG_IDENTITY && knows(hello.nodeId(), hello.name());
    }

    private static HelloReply.Refused refused(HelloReply.Code code, String message) {
        return new HelloReply.Refused(code, message);
    }
}
