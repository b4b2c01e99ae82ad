package kvctl.node.kv;

import java.util.Arrays;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Limits;
import kvctl.protocol.ProtocolException;
import org.jspecify.annotations.Nullable;

/**
 * A client session in one shard, which caches the results of the writes that the client may still retry (HAZARDS E3).
 * Writes may arrive in any order within a window of {@link Limits#MAX_SESSION_IN_FLIGHT} sequence numbers. A write beyond the
 * window evicts the oldest results, and retries of those writes are then correctly rejected as "outcome unknown". The
 * results are held in sorted parallel arrays, because there are many of them and they are searched on every write.
 */
final class Session {
    private static final int INITIAL_CAPACITY = 4;

    /** The memory of a session without its slots: this object, its id, its cache entry and the array headers. */
    private static final int FIXED_BYTES = 300;

    /** The memory of one slot in all arrays together. */
    private static final int SLOT_BYTES = 4 * Long.BYTES + Integer.BYTES + 1;

    /** The estimated memory of a new session. */
    static final int INITIAL_BYTES = FIXED_BYTES + INITIAL_CAPACITY * SLOT_BYTES;

    /** The arrays shrink once they have this many times as many slots as results. */
    private static final int SHRINK_RATIO = 8;

    /**
     * The bit in a stored result's kind byte that indicates that the result is followed by the write's fingerprint, a
     * hash that detects a reused request id.
     */
    private static final int HAS_FINGERPRINT = 0x80;

    final SessionId id;

    final ShardSessionIndex shardIndex;

    /** The space that the session's row takes, or 0 if it has not been written yet. */
    int storedBytes;

    /** Whether the session has changes that have not been written to its row yet. */
    boolean dirty;

    private long ackedBelow;
    private long[] seqs = new long[INITIAL_CAPACITY];
    private long[] numbers = new long[INITIAL_CAPACITY];
    private long[] indexes = new long[INITIAL_CAPACITY];
    private long[] details = new long[INITIAL_CAPACITY];
    private int[] fingerprints = new int[INITIAL_CAPACITY];
    private byte[] kinds = new byte[INITIAL_CAPACITY];
    private int from;
    private int to;

    Session(SessionId id, ShardSessionIndex shardIndex) {
        this.id = id;
        this.shardIndex = shardIndex;
    }

    /** Returns the estimated memory of the session, which includes its free slots. */
    int memoryBytes() {
        return FIXED_BYTES + seqs.length * SLOT_BYTES;
    }

    /**
     * Returns whether the sequence number is below the session's window. The result of such a write is no longer
     * cached, so it must not be executed (HAZARDS E4).
     */
    boolean isBelowSequenceWindow(long seq) {
        return seq < ackedBelow;
    }

    /** Returns the cached result of an earlier attempt with this sequence number, or null if there is none. */
    @Nullable
    CachedWriteResult findResult(long seq) {
        int slot = Arrays.binarySearch(seqs, from, to, seq);
        return slot < 0 ? null : resultInSlot(slot);
    }

    private CachedWriteResult resultInSlot(int slot) {
        return new CachedWriteResult(kinds[slot], numbers[slot], indexes[slot], details[slot], fingerprints[slot]);
    }

    /** Adds the results of another copy of this session. Where both copies have a result, this one's is kept. */
    void merge(Session other) {
        discardResultsBelow(other.ackedBelow);
        for (int slot = other.from; slot < other.to; slot++) {
            long seq = other.seqs[slot];
            if (!isBelowSequenceWindow(seq) && findResult(seq) == null) {
                cacheResult(seq, 0, other.resultInSlot(slot));
            }
        }
    }

    /** Returns whether all results are of a known kind, in ascending order, and within the window. */
    boolean isWellFormed() {
        long previousSeq = ackedBelow - 1;
        for (int slot = from; slot < to; slot++) {
            if (seqs[slot] <= previousSeq || !CachedWriteResult.isKnownKind(kinds[slot])) {
                return false;
            }
            previousSeq = seqs[slot];
        }
        return ackedBelow >= 0 && previousSeq - ackedBelow < Limits.MAX_SESSION_IN_FLIGHT;
    }

    private void discardResultsBelow(long seq) {
        ackedBelow = Math.max(ackedBelow, seq);
        while (from < to && seqs[from] < ackedBelow) {
            from++;
        }
    }

    /**
     * Caches the result of a write that was just executed, and discards the results that the client has acknowledged or
     * that fall out of the window.
     */
    void cacheResult(long seq, long clientAckedBelow, CachedWriteResult result) {
        discardResultsBelow(Math.max(clientAckedBelow, seq - Limits.MAX_SESSION_IN_FLIGHT + 1));
        int size = to - from;
        if (to == seqs.length || seqs.length >= SHRINK_RATIO * (size + 1)) {
            resize(Math.max(INITIAL_CAPACITY, 2 * size));
        }
        int slot = -1 - Arrays.binarySearch(seqs, from, to, seq);
        System.arraycopy(seqs, slot, seqs, slot + 1, to - slot);
        System.arraycopy(numbers, slot, numbers, slot + 1, to - slot);
        System.arraycopy(indexes, slot, indexes, slot + 1, to - slot);
        System.arraycopy(details, slot, details, slot + 1, to - slot);
        System.arraycopy(fingerprints, slot, fingerprints, slot + 1, to - slot);
        System.arraycopy(kinds, slot, kinds, slot + 1, to - slot);
        storeResultInSlot(slot, seq, result);
        to++;
    }

    private void storeResultInSlot(int slot, long seq, CachedWriteResult result) {
        seqs[slot] = seq;
        numbers[slot] = result.number();
        indexes[slot] = result.index();
        details[slot] = result.detail();
        fingerprints[slot] = result.fingerprint();
        kinds[slot] = (byte) result.kind();
    }

    /** Moves the results to the front of new arrays with the given number of slots. */
    private void resize(int capacity) {
        seqs = Arrays.copyOfRange(seqs, from, from + capacity);
        numbers = Arrays.copyOfRange(numbers, from, from + capacity);
        indexes = Arrays.copyOfRange(indexes, from, from + capacity);
        details = Arrays.copyOfRange(details, from, from + capacity);
        fingerprints = Arrays.copyOfRange(fingerprints, from, from + capacity);
        kinds = Arrays.copyOfRange(kinds, from, from + capacity);
        to -= from;
        from = 0;
    }

    /**
     * Encodes the session's row: {@code ackedBelow} and the number of results, then for each result its sequence number
     * relative to {@code ackedBelow}, kind, number, log index, detail and optional fingerprint.
     */
    void writeTo(BytesWriter out) {
        out.varint(ackedBelow);
        out.varint(to - from);
        for (int i = from; i < to; i++) {
            out.varint(seqs[i] - ackedBelow);
            boolean hasFingerprint = fingerprints[i] != WriteFingerprints.NONE;
            out.u8(hasFingerprint ? kinds[i] | HAS_FINGERPRINT : kinds[i]);
            out.varint(numbers[i]);
            out.varint(indexes[i]);
            out.varint(details[i]);
            if (hasFingerprint) {
                out.u32(fingerprints[i]);
            }
        }
    }

    static Session readFrom(SessionId id, ShardSessionIndex shardIndex, BytesReader in) throws ProtocolException {
        Session session = new Session(id, shardIndex);
        session.ackedBelow = in.varint();
        int size = in.count(5);
        if (size > INITIAL_CAPACITY) {
            session.resize(size);
        }
        for (int i = 0; i < size; i++) {
            long seq = session.ackedBelow + in.varint();
            int kind = in.u8();
            CachedWriteResult result =
                    new CachedWriteResult(kind & ~HAS_FINGERPRINT, in.varint(), in.varint(), in.varint());
            session.storeResultInSlot(
                    i, seq, (kind & HAS_FINGERPRINT) == 0 ? result : result.withFingerprint(in.u32()));
        }
        session.to = size;
        in.end();
        return session;
    }
}
