package kvctl.node.kv;

import kvctl.protocol.Limits;
import kvctl.protocol.Response;
import kvctl.protocol.SizeText;
import kvctl.protocol.Txn;

/**
 * What became of a write, small enough to be kept for its repeats: never a value (HAZARDS E2, E6).
 *
 * @param number version for {@link #WRITTEN}, {@link #UNCHANGED}, {@link #COMMITTED} and {@link #UNMET}; size in bytes for {@link #TOO_LARGE}
 * @param index log index of the entry that was executed
 * @param detail size of the value after {@link #WRITTEN}, version of the shard after {@link #UNCHANGED}, the sum after
 *     {@link #COMMITTED}, version of the shard and place of the condition after {@link #UNMET}, otherwise 0
 * @param fingerprint of the write, or {@link Fingerprints#NONE}
 */
record CachedResult(int kind, long number, long index, long detail, int fingerprint) {
    /** The codes are in session rows on disk: never reuse one. */
    static final int WRITTEN = 1;

    static final int UNCHANGED = 2;
    static final int TOO_LARGE = 3;
    static final int COMMITTED = 4;
    static final int UNMET = 5;
    static final int NO_INTEGER = 6;
    static final int OVERFLOW = 7;
    static final int TOUCHES_TOO_MUCH = 8;

    /** The places that a condition may have; it is in session rows on disk, too. */
    private static final int PLACES = 1024;

    CachedResult(int kind, long number, long index) {
        this(kind, number, index, 0);
    }

    CachedResult(int kind, long number, long index, long detail) {
        this(kind, number, index, detail, Fingerprints.NONE);
    }

    CachedResult withFingerprint(int newFingerprint) {
        return new CachedResult(kind, number, index, detail, newFingerprint);
    }

    static CachedResult unmet(int condition, long version, long shardVersion, long index) {
        return new CachedResult(UNMET, version, index, shardVersion * PLACES + condition);
    }

    boolean tookEffect() {
        return kind == WRITTEN || kind == COMMITTED;
    }

    Response response(int groupId) {
        return switch (kind) {
            case WRITTEN -> new Response.Written(number, (int) detail, groupId, index);
            case UNCHANGED -> new Response.Unchanged(number, detail, groupId, index);
            case COMMITTED -> new Response.Committed(number, detail, groupId, index);
            case UNMET -> new Response.Unmet((int) (detail % PLACES), number, detail / PLACES, groupId, index);
            case TOO_LARGE -> refused(Limits.valueProblem(number));
            case NO_INTEGER -> refused(Txn.NO_INTEGER);
            case OVERFLOW -> refused(Txn.OVERFLOW);
            case TOUCHES_TOO_MUCH ->
                refused("A transaction can read and write %s of values at most, so nothing was written."
                        .formatted(SizeText.of(Limits.TXN_TOUCHED_MAX_BYTES)));
            default -> throw new IllegalStateException("unknown kind of result " + kind);
        };
    }

    private static Response refused(String message) {
        return new Response.Refused(Response.Code.BAD_REQUEST, message, 0);
    }
}
