package kvctl.node.placement;

/** Receives the decisions that a node makes about leaders and replicas. */
public interface PlacementLog {
    /**
     * A request that a group's leader hand its leadership over.
     *
     * @param isTakeover whether the successor has made the request, instead of the controller's leader
     */
    record Handover(int groupId, int leaderId, int successorId, boolean isTakeover) {}

    void log(String message);

    default void logHandover(Handover handover, String message) {
        log(message);
    }
}
