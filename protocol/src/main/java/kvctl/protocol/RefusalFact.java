package kvctl.protocol;

import kvctl.protocol.Response.Code;

/**
 * A fact about a refusal, from which a client decides what to do or to suggest. Each belongs to one code, and is a bit of
 * the refusal's {@code leaderId}, so new constants go last.
 */
public enum RefusalFact {
    /** A node does not support the protocol version of the request. */
    UNSUPPORTED_FEATURE(Code.CONFLICT),
    /** The newest configuration is not the expected one. */
    OUTDATED_CONFIGURATION(Code.CONFLICT),
    /** The moves of a configuration are being cancelled. */
    MOVES_BEING_CANCELLED(Code.CONFLICT),
    /** A configuration still has moves to finish. The next three constants describe these moves. */
    MOVES_UNFINISHED(Code.CONFLICT),
    MOVES_PAUSED(Code.CONFLICT),
    MOVES_CANCELLABLE(Code.CONFLICT),
    ONE_MOVE_LEFT(Code.CONFLICT),
    /** A {@link Txn.Test#ABSENT_SINCE} condition is false or cannot be verified. */
    KEY_MAY_HAVE_EXISTED(Code.CONFLICT),
    NOT_AN_INTEGER(Code.BAD_REQUEST),
    OVERFLOW(Code.BAD_REQUEST),
    /** The request has not reached the node's loop, which may therefore be stalled. */
    QUEUE_FULL(Code.BUSY),
    /** The replica has older data than the client's session has already seen. */
    BEHIND_SESSION(Code.TOO_OLD),
    /** The response of an external program has no value at the topology's JSON path. */
    NO_VALUE_AT_PATH(Code.BAD_REQUEST),
    /** An external program has sent an HTTP status that may be a refusal, but the topology does not list it as one. */
    UNLISTED_STATUS(Code.LOST_LEADERSHIP);

    /** The lower bits hold node ids, which are at most 4,096. */
    private static final int FIRST_BIT = 13;

    final Code code;

    RefusalFact(Code code) {
        this.code = code;
    }

    /** Returns a refusal that states this fact. */
    public Response.Refused refuse(String message) {
        return new Response.Refused(code, message, bit());
    }

    int bit() {
        return 1 << (FIRST_BIT + ordinal());
    }
}
