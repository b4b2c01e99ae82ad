package kvctl.node.auth;

import kvctl.node.topology.Topology;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import kvctl.protocol.PortOwner;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Tls;

/**
 * The identity of this node, and its judgement of others (HAZARDS R19, A6).
 *
 * @param clusterId of the cluster; nodes and clients of another one are refused
 * @param incarnation of the data directory
 * @param known the peers' incarnations
 * @param access what tokens open
 * @param tls null: connections are not encrypted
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

    /** A node as the map has it; its settings are not known here. */
    public Topology.Node node(ShardMap.Node there) {
        return new Topology.Node(there.nodeId(), there.name(), there.host(), there.port(), node.settings());
    }

    /** The hello to a node that this one dials; with the token only if no other process can have that port. */
    public Hello hello(Topology.Node peer) {
        Hello hello = Hello.ofPeer(clusterId, node.id(), node.name(), incarnation);
        boolean safe = tls != null || PortOwner.isOurs(peer.host(), peer.port());
        return access.ofPeers().isEmpty() || !safe ? hello : hello.withToken(access.ofPeers());
    }

    /**
     * Null if the sender of {@code hello} may come in.
     *
     * @param ofNode its certificate is that of a node, or there are none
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
        if (peer && !knows(hello.nodeId(), hello.name())) { // Or not yet: that is no reason for it to begin again.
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

    /** A name as another process gave it, for the log: never anything that could pass for a line of ours. */
    public static String shown(String name) {
        return Topology.isName(name) ? name : "?";
    }

    private String forgot(String peer) {
        return "%s no longer has the data directory that %s knows, so it may have forgotten votes and writes"
                .formatted(peer, node.name());
    }

    /** @param map of the cluster, as this node knows it */
    public HelloReply.Accepted welcome(Hello hello, ShardMap map) {
        int version = Math.min(Hello.VERSION, hello.maxVersion());
        boolean isTold = hello.role() == Hello.Role.PEER
                ? known.hasReplaced(hello.nodeId(), hello.incarnation())
                : !known.isOutside(); // Clients then ask another node.
        return new HelloReply.Accepted(version, clusterId, node.id(), node.name(), incarnation, isTold ? map : null);
    }

    /** Null if {@code reply} is from the node that was dialled; else what is wrong, in one line. */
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

    /** The node that was refused lost its disk, and could begin anew with the one that it has. */
    public boolean isLost(Hello hello, HelloReply.Refused refusal) {
        return hello.late() && refusal.code() == HelloReply.Code.WRONG_IDENTITY && knows(hello.nodeId(), hello.name());
    }

    private static HelloReply.Refused refused(HelloReply.Code code, String message) {
        return new HelloReply.Refused(code, message);
    }
}
