package kvctl.swarm;

/** The condition of a put or transaction, which applies to each key that it writes. */
enum Condition {
    NONE,
    ABSENT,
    PRESENT
}
