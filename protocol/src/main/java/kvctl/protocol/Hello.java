package kvctl.protocol;

import java.util.Locale;

// See HAZARDS A6, R19.
/**
 * The handshake frame, which the connecting side sends first. Bytes after the last field are ignored, so that a later
 * version can add fields and still get a reply.
 *
 * @param clusterId the id of the cluster that the sender expects to reach; a client that does not know it leaves it
 *     empty
 * @param nodeId the id of the connecting node, or 0 for a client
 * @param name the node's name, or a name chosen by the client
 * @param incarnation the incarnation of the node's data directory, or 0 for a client
 * @param minVersion the lowest protocol version that the sender supports
 * @param maxVersion the highest protocol version that the sender supports
 * @param at for a client, the id of the node that it is considered co-located with: if fault injection is enabled,
 *     faults on that node's links also affect this connection; 0 means none, which is also assumed for older clients.
 *     For a node, see {@link #fromLate}
 * @param token the access token that grants privileges beyond anonymous access, or empty if there is none; must never
 *     be logged
 * @param layout internal: the initial layout of the cluster according to the connecting node; empty for a client, and
 *     for a node of an older release
 * @param forwardTo internal: the id of the node to which the receiver should forward this client's connection, or 0
 */
public record Hello(
        Role role,
        String clusterId,
        int nodeId,
        String name,
        long incarnation,
        int minVersion,
        int maxVersion,
        int at,
        String token,
        String layout,
        int forwardTo)
        implements Frame {
    /** The newest protocol version that this build supports. */
    public static final int VERSION = 16;

    /** The oldest protocol version that this build still supports, which is that of release 12. */
    public static final int OLDEST_VERSION = 16;

    /**
     * The minimum version that a hello states, unless it comes from the node of a ring. A node takes a peer with a
     * minimum of 7 or more for such a node, so the receiver tests the maximum against {@link #OLDEST_VERSION} instead.
     */
    private static final int STATED_MIN_VERSION = 1;

    /** The kind of process that opens the connection. */
    public enum Role {
        /** Another node of the same cluster, which connects to exchange peer frames. */
        PEER,
        /** A client, which connects to send requests. */
        CLIENT
    }

    /** Creates the handshake message that a client sends. {@code clusterId} may be empty. */
    public static Hello ofClient(String clusterId, String name) {
        return new Hello(Role.CLIENT, clusterId, 0, name, 0, STATED_MIN_VERSION, VERSION, 0, "", "", 0);
    }

    /** Creates the handshake message that a node sends to a peer. */
    public static Hello ofPeer(String clusterId, int nodeId, String name, long incarnation) {
        return new Hello(Role.PEER, clusterId, nodeId, name, incarnation, STATED_MIN_VERSION, VERSION, 0, "", "", 0);
    }

    /** Returns the refusal of a node or client whose newest protocol version is below {@link #OLDEST_VERSION}. */
    public static String describeTooOld(String who, int version) {
        return who + " runs a release of kvctl before release 12 (protocol version " + version
                + "); install this release there, and upgrade a cluster by stopping all nodes and starting them again";
    }

    /** Returns the refusal of a request that needs a newer protocol version than a node has. */
    @Internal
    public static Response.Refused refuseOlderNode(String nodeName) {
        return RefusalFact.UNSUPPORTED_FEATURE.refuse(
                nodeName + " runs an older release of kvctl, which can't do this. Restart it with this release.");
    }

    /**
     * Returns a copy of this handshake message that marks the sending node as not yet admitted to the cluster, for
     * example after it lost its disk. Such a node holds no state that could conflict with votes or writes that it
     * acknowledged with a previous data directory, so it may be admitted with its current one.
     */
    public Hello fromLate() {
        return placedAt(nodeId);
    }

    /**
     * Returns whether the sending node declared, with {@link #fromLate}, that it has not been admitted to the cluster
     * yet and holds no state that conflicts with a previous data directory.
     */
    public boolean late() {
        return role == Role.PEER && at == nodeId;
    }

    /**
     * Returns a copy of this handshake message for a client that is co-located with the given node, so that faults
     * injected on that node's links also affect the client.
     */
    public Hello placedAt(int colocatedNodeId) {
        return new Hello(
                role,
                clusterId,
                nodeId,
                name,
                incarnation,
                minVersion,
                maxVersion,
                colocatedNodeId,
                token,
                layout,
                forwardTo);
    }

    /** Returns a copy of this handshake message that a node accepts only if it supports the given protocol version. */
    public Hello withMinVersion(int version) {
        return new Hello(role, clusterId, nodeId, name, incarnation, version, maxVersion, at, token, layout, forwardTo);
    }

    /** Returns a copy of this handshake message with the given access token. An empty string means no token. */
    public Hello withToken(String secret) {
        return new Hello(
                role, clusterId, nodeId, name, incarnation, minVersion, maxVersion, at, secret, layout, forwardTo);
    }

    /** Returns a copy of this handshake message with the sending node's initial layout. This method is internal. */
    public Hello withLayout(String newLayout) {
        return new Hello(
                role, clusterId, nodeId, name, incarnation, minVersion, maxVersion, at, token, newLayout, forwardTo);
    }

    /** Returns a copy of this handshake message that asks to be forwarded to a node, or with 0 does not. */
    @Internal
    public Hello withForwardTo(int targetId) {
        return new Hello(
                role, clusterId, nodeId, name, incarnation, minVersion, maxVersion, at, token, layout, targetId);
    }

    /** Returns a description of this handshake message that omits the access token, so that it is safe to log. */
    @Override
    public String toString() {
        return String.format(Locale.ROOT, "Hello of %s %d '%s' to cluster '%s'", role, nodeId, name, clusterId);
    }
}
