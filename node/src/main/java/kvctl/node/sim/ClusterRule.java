package kvctl.node.sim;

/**
 * The safety and liveness properties that every run of a simulated cluster must satisfy. The constant names appear in
 * failure reports.
 */
public enum ClusterRule {
    ONE_OWNER("at most one group serves a shard at any moment, and at most one ever under a number (HAZARDS G15)"),
    CONFIGURATIONS_IN_ORDER("what a node knows of the configuration never goes back (HAZARDS G1)"),
    ONE_CHANGE_AT_A_TIME("a configuration begins when every shard of the one before is in its place (HAZARDS G3)"),
    ACKNOWLEDGED_ONCE("an acknowledged append is there once, in its client's order, and no other one twice"),
    LINEARIZABLE("the clients' history can be explained by one register per key"),
    AS_OLD_AS_ASKED(
            "an answer that may be old is a state that was, no older than asked, and never behind what its client saw"),
    ALL_OR_NOTHING(
            "one order explains all answers, with each transaction whole and once, and no key that ends early or comes back"),
    ONE_HOLDER("a lock is not taken while its holder can count on it"),
    NO_EARLY_END("no key ends before its time has passed on the fastest clock (HAZARDS T2)"),
    GONE_AT_ITS_END(
            "no get returns a key whose end its shard has passed, and without faults keys end on time (HAZARDS T1)"),
    WATCH_TELLS_ALL("a watch tells exactly the committed changes, in order, or that it can't (HAZARDS T5)"),
    EQUAL_REPLICAS("replicas that have applied the same entries have the same state (HAZARDS R15)"),
    KEYS_CONSERVED("a shard has as many keys as it counts, and they are the ones the clients see"),
    NO_LEFTOVERS("of moves that are over and groups that have left nothing remains (HAZARDS G11)"),
    CONVERGENCE("after all faults have healed, moves finish, replicas become equal and every client is answered"),
    NODE_INVARIANT("no check inside a node or a client fails");

    private final String description;

    ClusterRule(String description) {
        this.description = description;
    }

    public String description() {
        return description;
    }
}
