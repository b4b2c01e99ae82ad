package kvctl.raft;

/**
 * The term and vote that a replica must persist in addition to its log (paper, Figure 2, "persistent state").
 *
 * @param currentTerm the latest term that the replica has seen; 0 before the first election
 * @param votedFor the id of the node that received this replica's vote in {@code currentTerm}, or {@link #NO_NODE}
 */
public record HardState(long currentTerm, int votedFor) {
    /** The node id that means "none", as in no vote or no known leader. Real node ids start at 1. */
    public static final int NO_NODE = 0;

    public static final HardState INITIAL = new HardState(0, NO_NODE);
}
