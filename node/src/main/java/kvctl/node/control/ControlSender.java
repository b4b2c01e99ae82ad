package kvctl.node.control;

/** Where notes to other nodes go. Never blocks; what can't be sent is dropped, whoever needs the answer asks again. */
public interface ControlSender {
    void send(int toNodeId, ControlMessage note);

    /**
     * Name of a node that speaks none of this version of the protocol, so that it can't read its entries; null: none is known.
     *
     * @param isThere only one that is connected; else also one that was older when it was last here, since it would stop at the
     *     entry when it is back
     */
    default String older(int version, boolean isThere) {
        return null;
    }

    /** Returns whether every other node is known to support this protocol version. A node that has not connected yet is not. */
    default boolean allNodesSupport(int version) {
        return true;
    }

    /** True if that node is there with another disk than this one. */
    default boolean reachesOther(int nodeId, long incarnation) {
        return false;
    }
}
