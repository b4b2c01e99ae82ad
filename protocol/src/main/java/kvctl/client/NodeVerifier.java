package kvctl.client;

import kvctl.protocol.Internal;

/** Decides whether the node that has answered at an address belongs to the cluster that the client is meant for. */
@Internal
public interface NodeVerifier {
    /**
     * Returns whether the client may use the node. It runs on the client's I/O thread, once for each connection.
     *
     * @param incarnation the id of the node's data directory
     */
    boolean isOwnNode(String address, long incarnation);
}
