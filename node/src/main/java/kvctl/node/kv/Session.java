package kvctl.node.kv;

import java.util.Arrays;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Limits;
import kvctl.protocol.ProtocolException;

/**
 * A client session in one shard, which caches the results of the writes that the client may still retry (HAZARDS E3).
 * Writes may arrive in any order within a window of {@link Limits#MAX_SESSION_IN_FLIGHT} sequence numbers. A write beyond the
 * window evicts the oldest results, and retries of those writes are then correctly rejected as "outcome unknown". The
 * results are held in sorted parallel arrays, because there are many of them and they are searched on every write.
 */
final class Session {
    private static final int FIRST_CAPACITY = 4;

    /** The flag that is set in the stored kind byte of a result that is followed by a fingerprint. */
    private static final int HAS_FINGERPRINT = 0x80;

    final SessionId id;

    /** Whether the session has changes that have not been written to its row yet. */
    boolean dirty;

    private long answeredBelow;
    private long[] seqs = new long[FIRST_CAPACITY];
    private long[] numbers = new long[FIRST_CAPACITY];
    private long[] indexes = new long[FIRST_CAPACITY];
    private long[] details = new long[FIRST_CAPACITY];
    private int[] fingerprints = new int[FIRST_CAPACITY];
    private byte[] kinds = new byte[FIRST_CAPACITY];
    private int from;
    private int to;

    Session(SessionId id) {
        this.id = id;
    }

    /** Returns the number of cached results. */
    int size() {
        return to - from;
    }

    /**
     * Returns whether the sequence number is below the session's window. The result of such a write is no longer
     * cached, so it must not be executed (HAZARDS E4).
     */
    boolean isStale(long seq) {
        return seq < answeredBelow;
    }

    /** Returns the cached result of an earlier attempt with this sequence number, or null if there is none. */
    CachedResult earlier(long seq) {
        int at = Arrays.binarySearch(seqs, from, to, seq);
        return at < 0 ? null : new CachedResult(kinds[at], numbers[at], indexes[at], details[at], fingerprints[at]);
    }

    /**
     * Caches the result of a write that was just executed, and discards the results that the client has acknowledged or
     * that fall out of the window.
     */
    void keep(long seq, long tagAnsweredBelow, CachedResult result) {
        answeredBelow = Math.max(answeredBelow, Math.max(tagAnsweredBelow, seq - Limits.MAX_SESSION_IN_FLIGHT + 1));
        while (from < to && seqs[from] < answeredBelow) {
            from++;
        }
        makeRoom();
        int at = -1 - Arrays.binarySearch(seqs, from, to, seq);
        System.arraycopy(seqs, at, seqs, at + 1, to - at);
        System.arraycopy(numbers, at, numbers, at + 1, to - at);
        System.arraycopy(indexes, at, indexes, at + 1, to - at);
        System.arraycopy(details, at, details, at + 1, to - at);
        System.arraycopy(fingerprints, at, fingerprints, at + 1, to - at);
        System.arraycopy(kinds, at, kinds, at + 1, to - at);
        set(at, seq, result);
        to++;
    }

    private void set(int at, long seq, CachedResult result) {
        seqs[at] = seq;
        numbers[at] = result.number();
        indexes[at] = result.index();
        details[at] = result.detail();
        fingerprints[at] = result.fingerprint();
        kinds[at] = (byte) result.kind();
    }

    /**
     * Ensures that the arrays have a free slot at the end. If at least half of the slots are free at the front, the
     * entries are moved there; otherwise the arrays are doubled.
     */
    private void makeRoom() {
        if (to < seqs.length) {
            return;
        }
        int capacity = from >= seqs.length / 2 ? seqs.length : 2 * seqs.length;
        seqs = moved(seqs, capacity);
        numbers = moved(numbers, capacity);
        indexes = moved(indexes, capacity);
        long[] movedDetails = new long[capacity];
        System.arraycopy(details, from, movedDetails, 0, to - from);
        details = movedDetails;
        fingerprints = Arrays.copyOfRange(fingerprints, from, from + capacity);
        byte[] movedKinds = new byte[capacity];
        System.arraycopy(kinds, from, movedKinds, 0, to - from);
        kinds = movedKinds;
        to -= from;
        from = 0;
    }

    private long[] moved(long[] source, int capacity) {
        long[] target = new long[capacity];
        System.arraycopy(source, from, target, 0, to - from);
        return target;
    }

    /**
     * Encodes the session's row: {@code ackedBelow} and the number of results, then for each result its sequence number
     * relative to {@code ackedBelow}, kind, number, log index, detail and optional fingerprint.
     */
    void write(BytesWriter out) {
        out.varint(answeredBelow);
        out.varint(to - from);
        for (int i = from; i < to; i++) {
            out.varint(seqs[i] - answeredBelow);
            boolean hasFingerprint = fingerprints[i] != Fingerprints.NONE;
            out.u8(hasFingerprint ? kinds[i] | HAS_FINGERPRINT : kinds[i]);
            out.varint(numbers[i]);
            out.varint(indexes[i]);
            out.varint(details[i]);
            if (hasFingerprint) {
                out.u32(fingerprints[i]);
            }
        }
    }

    static Session read(SessionId id, BytesReader in) throws ProtocolException {
        Session session = new Session(id);
        session.answeredBelow = in.varint();
        int size = in.count(5);
        int capacity = Math.max(FIRST_CAPACITY, size);
        session.seqs = new long[capacity];
        session.numbers = new long[capacity];
        session.indexes = new long[capacity];
        session.details = new long[capacity];
        session.fingerprints = new int[capacity];
        session.kinds = new byte[capacity];
        for (int i = 0; i < size; i++) {
            long seq = session.answeredBelow + in.varint();
            int kind = in.u8();
            CachedResult result = new CachedResult(kind & ~HAS_FINGERPRINT, in.varint(), in.varint(), in.varint());
            session.set(i, seq, (kind & HAS_FINGERPRINT) == 0 ? result : result.withFingerprint(in.u32()));
        }
        session.to = size;
        in.end();
        return session;
    }
}
