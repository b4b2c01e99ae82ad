package kvctl.raft;

/** What a change of members puts at risk, though Raft would make it (HAZARDS M10). */
public enum MembershipRisk {
    /** With fewer than three voters the loss of one stops the group, and it had more. */
    FEW,
    /** None of the voters stays: what is wrong with the new ones is noticed when the old ones are gone. */
    ALL_NEW,
    /** No majority of the new voters answers: the group would stand still until one does. */
    SILENT,
    /** A new voter has not caught up: until it has, it is missing in majorities. */
    BEHIND
}
