package kvctl.swarm;

/** The properties that every seed checks. */
enum Property {
    /** No node exits or runs out of memory. */
    NODE_EXIT,
    /** Without a fault or a membership change, no term changes. */
    ELECTION,
    /** Every client completes a request in every phase, and no request times out. */
    PROGRESS,
    /** A client with small requests is served throughout the load. */
    PROBE,
    /** Every result matches the model, and a request is rejected only if the model agrees that it may be too large. */
    MODEL,
    /** Before the first fault, no write has an unknown outcome. */
    UNKNOWN_OUTCOME,
    /** A write with an idempotency key takes effect once, and every retry returns its original result. */
    IDEMPOTENCY,
    /** A watch delivers each event once and in order, unless it fails explicitly where the manual allows that. */
    WATCH,
    /** A node accepts the guaranteed connections and watches, and any refusal names the limit and its setting. */
    CAPACITY,
    /** A node serves its metrics and administrative commands, however many clients it has. */
    ADMINISTRATION,
    /** The live heap and the direct memory are within what the shares of the budget report, plus the reserve. */
    HEAP,
    /** The peak use of each share of the memory budget is within its limit. */
    BUDGET,
    /** The background operation succeeds. */
    BACKGROUND,
    /** The tables shrink to a size that is proportional to the live data. */
    DISK_SPACE,
    /** An idle node stops writing. */
    IDLE_WRITES,
    /** The bytes written to the tables are proportional to those that clients wrote. */
    WRITE_AMPLIFICATION,
    /** The cluster starts, and the test itself does not fail. */
    TEST_RUN
}
