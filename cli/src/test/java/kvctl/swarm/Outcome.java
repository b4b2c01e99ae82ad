package kvctl.swarm;

/** The ways in which a request can end. */
enum Outcome {
    OK,
    /** The condition of a write was false. */
    CONDITION_FAILED,
    /** The request failed without effect and can be retried, as with {@code BUSY}. */
    REFUSED,
    /** The request was rejected as invalid, for example because an append exceeded the maximum value size. */
    INVALID,
    /** The request timed out or lost its connection. A write may still take effect. */
    UNKNOWN,
    /** The client gave up at the end of a phase. A write may still take effect. */
    CANCELLED,
    /** The client gave up before it sent the request. */
    UNSENT;

    boolean wasServed() {
        return this == OK || this == CONDITION_FAILED;
    }

    boolean hadNoEffect() {
        return this == CONDITION_FAILED || this == REFUSED || this == INVALID || this == UNSENT;
    }
}
