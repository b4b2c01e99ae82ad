package kvctl.sim;

/**
 * The safety and liveness properties that every simulated run must satisfy. The first five are from Figure 3 of the
 * Raft paper.
 */
public enum RaftProperty {
    ELECTION_SAFETY("at most one leader can be elected in a given term"),
    LEADER_APPEND_ONLY("a leader never overwrites or deletes entries in its log"),
    LOG_MATCHING("entries with the same index and term are identical, and so are all preceding entries"),
    LEADER_COMPLETENESS("a leader's log contains every previously committed entry"),
    STATE_MACHINE_SAFETY("no two replicas apply different entries at the same index"),
    COMMIT_MONOTONE("while a replica runs, its commit index, applied index and term never decrease"),
    COUNTED_IN_OWN_TERM("a leader commits by counting replicas only for entries of its own term (Figure 8)"),
    COMMITTED_IS_DURABLE("a committed entry has been stored durably by a majority"),
    ELECTED_BY_QUORUM(
            "a leader that commits was elected by a majority, or by both majorities in a joint configuration"),
    MEMBERS_IN_STEPS(
            "membership changes are committed one at a time, and voter changes go through a joint" + " configuration"),
    MEMBERS_OF_LOG("a leader uses the newest membership in its log, whether or not it is committed"),
    SAVED_ENTRIES_KEPT("a replica does not forget entries that are still on its disk"),
    DURABLE_BEFORE_SENT(
            "the term, vote and entries that a message confirms are on disk before it is sent (HAZARDS 1.2)"),
    ANSWER_IS_TRUE("a successful proposal is committed at the reported index, and one that definitely failed never is"),
    ANSWERED_ONCE("every request is completed exactly once (HAZARDS R16)"),
    LINEARIZABLE_READ("a read sees every write that was acknowledged before it started"),
    AS_OLD_AS_SAID("a replica's state includes all writes acknowledged before its reported age, and never goes back"),
    FORGETFUL_ABSTAINS("a recovering replica does not vote, count towards a quorum or become leader (HAZARDS D4)"),
    BOUNDED("queues and logs stay within their limits (HAZARDS A1)"),
    NODE_INVARIANT("no internal assertion of a node fails"),
    CONVERGENCE("after all faults are healed, the group serves requests and all replicas converge");

    private final String description;

    RaftProperty(String description) {
        this.description = description;
    }

    public String description() {
        return description;
    }
}
