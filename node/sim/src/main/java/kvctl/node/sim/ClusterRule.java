package kvctl.node.sim;

/**
 * The safety and liveness properties that every run of a simulated cluster must satisfy. The constant names appear in
 * failure reports.
 */
public enum ClusterRule {
    ONE_OWNER("at most one group serves a shard at any moment and in any one configuration (HAZARDS G15)"),
    CONFIGURATIONS_IN_ORDER("a node never goes back to an older configuration (HAZARDS G1)"),
    ONE_CHANGE_AT_A_TIME(
            "a configuration starts only after all shard migrations of the previous one have finished (HAZARDS"
                    + " G3)"),
    ACKNOWLEDGED_ONCE(
            "an acknowledged append is applied exactly once, in its client's order, and any other at most once"),
    LEADER_ACK_HOLDS("a write that the leader alone has acknowledged is lost only if that leader is replaced"),
    LINEARIZABLE("the clients' history is linearizable, with one register per key"),
    AS_OLD_AS_ASKED("a stale read returns a state that existed, within the requested age and not older than its"
            + " client has seen"),
    ALL_OR_NOTHING("one serial order explains all responses: each transaction applies atomically and once, and"
            + " no key expires early or reappears"),
    ONE_HOLDER("a lock is not acquired while its holder can still rely on it"),
    NO_EARLY_END("no key expires before its TTL has elapsed on the fastest clock (HAZARDS T2)"),
    GONE_AT_ITS_END("no get returns a key that has expired in its shard, and without faults keys expire on time"
            + " (HAZARDS T1)"),
    WATCH_TELLS_ALL("a watch delivers exactly the committed changes, in order, or reports that it cannot (HAZARDS T5)"),
    EQUAL_REPLICAS("replicas that have applied the same entries have the same state (HAZARDS R15)"),
    KEYS_CONSERVED("a shard's key count matches the keys that it stores, and these are the keys that clients see"),
    NO_LEFTOVERS("finished migrations and groups that have left leave no data behind (HAZARDS G11)"),
    CONVERGENCE("after all faults are removed, migrations finish, replicas converge and every client gets a response"),
    LIVENESS("while a majority of each group is healthy, requests succeed at normal speed and changes finish"),
    SETTLED_PLACEMENT(
            "leaders leave slow disks and become balanced, lost replicas are replaced, and then nothing moves"),
    HARMLESS_PLACEMENT(
            "no automatic action lowers a group's safety, or makes it unavailable beyond a leadership transfer"),
    STABLE_LEADERS("under steady conditions, leaders stop moving, whatever fills the links (HAZARDS M18)"),
    NO_SLOWER_LEADER("an optional move of a leadership never makes commits much slower (HAZARDS M18)"),
    EFFICIENT_COPY("a copy finishes, sends little more than its size, and delays requests only briefly (HAZARDS A14)"),
    NODE_INVARIANT("no check inside a node or a client fails");

    private final String description;

    ClusterRule(String description) {
        this.description = description;
    }

    public String description() {
        return description;
    }
}
