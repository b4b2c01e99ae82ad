package kvctl.cli.command.importexport;

import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Keys;
import kvctl.protocol.Limits;
import kvctl.text.Bytes;

/**
 * A key and its value.
 *
 * @param ttlMs until the key ends; 0: it has no end
 * @param line where they stand in their file, from 1
 */
record Entry(byte[] key, byte[] value, long ttlMs, int line) {
    /** The name of the column or field with the time to live. */
    static final String TTL = Column.TTL.name();

    /** Begins a further cell with the time to live, in a table whose header has no column for it. */
    static final String TTL_CELL = TTL + "=";

    /** A key without an end. */
    static Entry of(SourceReader text, SourceReader.Place start, byte[] key, byte[] value) {
        return of(text, start, key, value, "");
    }

    /** Checks that the cluster would take them. @param ttl in ms; empty or 0: the key has no end */
    static Entry of(SourceReader text, SourceReader.Place start, byte[] key, byte[] value, String ttl) {
        String problem = Limits.keyProblem(key);
        problem = problem == null ? Limits.valueProblem(value.length) : problem;
        if (problem != null) {
            throw text.error(start, problem, null);
        }
        if (!ttl.isEmpty() && !ttl.matches("[0-9]+")) {
            throw text.error(
                    start,
                    TTL + " is " + Keys.name(Bytes.of(ttl)) + ", which is not a number of milliseconds.",
                    "a key without an end has no " + TTL + ", or 0");
        }
        return new Entry(key, value, ttl.isEmpty() ? 0 : parseTtl(text, start, ttl), start.line());
    }

    private static long parseTtl(SourceReader text, SourceReader.Place start, String digits) {
        try {
            long ttlMs = Long.parseLong(digits);
            if (ttlMs <= Limits.TTL_MAX_MS) {
                return ttlMs;
            }
        } catch (NumberFormatException e) {
            // The number does not fit into a long, so it is above the limit, too.
        }
        throw text.error(
                start,
                TTL + " is " + Keys.name(Bytes.of(digits)) + ", but the limit is " + Limits.TTL_MAX_MS + ".",
                "use 0 for a key that never expires");
    }
}
