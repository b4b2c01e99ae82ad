package kvctl.raft;

/** An availability risk of a membership change that Raft itself would allow (HAZARDS M10). */
public enum MembershipRisk {
    /** The change reduces the number of voters to fewer than three, so losing one voter makes the group unavailable. */
    TOO_FEW_VOTERS,
    /**
     * The change replaces all voters, so a problem with the new ones would be noticed only after the old ones are
     * removed.
     */
    ALL_VOTERS_REPLACED,
    /** No majority of the new voters is responding, so the group would be unavailable until one does. */
    QUORUM_UNRESPONSIVE,
    /** A new voter has not caught up with the leader's log, and cannot help to commit entries until it has. */
    NEW_VOTER_LAGGING
}
