package kvctl.protocol;

import org.jspecify.annotations.Nullable;

/** A node's response to the {@link Hello} handshake. After a rejection, the node closes the connection. */
public sealed interface HelloReply extends Frame {
    /**
     * The response to a successful handshake.
     *
     * @param version the negotiated protocol version, which is the highest one that both sides support
     * @param incarnation the incarnation of the responding node's data directory
     * @param map the shard map, sent to clients so that a one-shot command needs no extra round trip. A peer receives
     *     it only if it was readmitted with a new data directory, so that it learns that the cluster is already
     *     bootstrapped. It is null for other peers, and for clients if the responding node has not joined the cluster
     *     yet
     * @param lifetimeId internal: a random number that tells the cluster from an earlier or later one with the same
     *     name. It is 0 if the node does not know it yet, or if an older release created the cluster
     */
    record Accepted(
            int version,
            String clusterId,
            int nodeId,
            String name,
            long incarnation,
            @Nullable ShardMap map,
            @Internal long lifetimeId)
            implements HelloReply {
        /** Creates a response without a lifetime id. */
        public Accepted(
                int version, String clusterId, int nodeId, String name, long incarnation, @Nullable ShardMap map) {
            this(version, clusterId, nodeId, name, incarnation, map, 0);
        }
    }

    /** The response to a rejected handshake. {@code message} is a single human-readable line. */
    record Refused(Code code, String message) implements HelloReply {}

    /** The reason why a handshake was rejected. */
    enum Code {
        /**
         * The node rejects the connection because it belongs to a different cluster than the one that the sender
         * expects.
         */
        WRONG_CLUSTER,
        /** The two sides have no protocol version in common. */
        WRONG_VERSION,
        /**
         * The connecting node is not in the topology, or its incarnation id, which identifies its data directory, is
         * known to be obsolete.
         */
        WRONG_IDENTITY,
        /** The node rejects the connection because it has too many open connections. */
        BUSY,
        /** The node rejects the connection because it is shutting down. */
        STOPPING,
        /**
         * The handshake is rejected because the connecting side's credentials do not grant the access that it needs.
         */
        FORBIDDEN,
        /** Like FORBIDDEN, for another user of the node's machine. */
        OTHER_USER
    }
}
