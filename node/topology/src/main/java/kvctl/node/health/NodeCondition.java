package kvctl.node.health;

/** The state of a node, with the one word that all output for people uses for it. */
public enum NodeCondition {
    UP("up"),
    /** The node responds, but cannot reach the main side of a partition, or the leader of one of its groups. */
    CUT_OFF("cut off"),
    /** The node has no space for writes. */
    FULL("full"),
    /** The node has lost its data, and its peers have not readmitted it. */
    WIPED("wiped"),
    /** The node has no data, and waits for its peers to start. */
    NEW("new"),
    /** The node has a new process that has not responded yet. */
    STARTING("starting"),
    /** A command has suspended the node's process. */
    PAUSED("paused"),
    /** The client could not ask the node, which rejects its credentials or is reachable only for the other nodes. */
    UNKNOWN("unknown"),
    /** Requests to the node time out for an unknown reason, and no other node has heard from it. */
    NOT_RESPONDING("not responding"),
    /** The process at the node's address has the data of another cluster with the same name. */
    FOREIGN("foreign"),
    /** The node does not accept connections. */
    DOWN("down");

    private final String word;

    NodeCondition(String word) {
        this.word = word;
    }

    public String word() {
        return word;
    }

    /** Returns whether the node answers requests. */
    public boolean responds() {
        return ordinal() <= NEW.ordinal();
    }
}
