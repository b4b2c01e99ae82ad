package kvctl.check;

import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.List;

/**
 * A history of gets and transactions, timed by a single monotonic clock, on keys that did not exist initially. All keys
 * of a transaction share one hash tag (<code>{tag}</code>).
 *
 * <p>The lists are not copied. A history is thread-safe as long as they are not modified.
 *
 * @param operations the gets and transactions of all processes
 * @param clocks how far the nodes' clocks may have run ahead, which determines the earliest valid expiry of a key
 */
public record TxnHistory(List<TxnOperation> operations, Clocks clocks) {
    /**
     * Bounds on clock drift: how far the clocks of the nodes may run ahead of the history's clock. This is the only
     * permitted reason for a key to expire early.
     *
     * @param fastPercent the maximum percentage by which a node's clock runs fast
     * @param slackMs a tolerance for rounding and similar errors, applied once per key
     * @param jumps the forward jumps of the nodes' clocks during the history
     */
    public record Clocks(long fastPercent, long slackMs, List<Jump> jumps) {
        private static final long NS_PER_MS = 1_000_000;

        /** The cap on durations, about a century, which keeps sums of nanosecond times from overflowing. */
        private static final long MAX_DURATION_MS = 3_000_000_000_000L;

        /**
         * Returns the earliest time at which a key may expire if a write invoked at {@code startNs} gave it a TTL of
         * {@code ttlMs}.
         */
        public long earliestEndNs(long startNs, long ttlMs) {
            long nominalExpiryNs = startNs + toCappedNanos(ttlMs);
            long remainingMs = ttlMs - slackMs;
            for (Jump jump : jumps) {
                if (remainingMs > 0 && jump.toNs() >= startNs && jump.fromNs() <= nominalExpiryNs) {
                    remainingMs -= jump.gainMs();
                }
            }
            return startNs + minRealDurationNs(Math.max(0, remainingMs));
        }

        /**
         * Returns the shortest real time, in nanoseconds, in which the clock of a node can advance by {@code ms}
         * milliseconds.
         */
        long minRealDurationNs(long ms) {
            return toCappedNanos(ms) / (100 + fastPercent) * 100;
        }

        private static long toCappedNanos(long ms) {
            return Math.min(ms, MAX_DURATION_MS) * NS_PER_MS;
        }
    }

    /**
     * A forward clock jump: between {@code fromNs} and {@code toNs}, a node's clock gained up to {@code gainMs} in
     * addition to its normal drift.
     */
    public record Jump(long fromNs, long toNs, long gainMs) {}

    /**
     * Approximates this history as single-key gets and CAS operations, with each hash tag (<code>{tag}</code>) as a
     * key. The result is suitable for statistics and visualization, but not for checking.
     */
    public History outline() {
        return new History(
                operations.stream().map(TxnOperation::toRegisterOperation).toList());
    }

    // cli/docs/history-formats.md describes the format.
    /**
     * Writes the history as JSON: one object for the clock bounds, then one per operation. {@link #read} parses it.
     *
     * @throws IOException if {@code out} cannot be written
     */
    public void write(Appendable out) throws IOException {
        TxnHistoryJsonCodec.write(this, out);
    }

    /**
     * Returns whether the stream starts with the transaction history header that {@link #write} produces, without
     * consuming any bytes.
     *
     * @throws IOException if the input cannot be read
     */
    public static boolean isNext(BufferedInputStream in) throws IOException {
        in.mark(TxnHistoryJsonCodec.HEADER_PREFIX.length());
        boolean matches = TxnOperation.text(in.readNBytes(TxnHistoryJsonCodec.HEADER_PREFIX.length()))
                .equals(TxnHistoryJsonCodec.HEADER_PREFIX);
        in.reset();
        return matches;
    }

    /**
     * Reads a complete transaction history in the format of {@link #write}. The caller closes the stream.
     *
     * @throws HistoryFormatException if the input is not in that format; the message gives the line and column
     * @throws IOException if the input cannot be read
     */
    public static TxnHistory read(InputStream in) throws IOException {
        return TxnHistoryJsonCodec.read(in);
    }
}
