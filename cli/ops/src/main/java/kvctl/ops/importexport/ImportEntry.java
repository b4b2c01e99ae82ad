package kvctl.ops.importexport;

import kvctl.ops.output.Column;
import kvctl.ops.output.KeyTextCodec;
import kvctl.protocol.AbsoluteExpiry;
import kvctl.protocol.Limits;
import kvctl.text.Bytes;
import kvctl.text.SourceReader;

/**
 * A key and its value, as read from an import file.
 *
 * @param ttlMs the time to live in milliseconds, or 0 if the key never expires
 * @param expiresAtMs the Unix time in milliseconds at which the key expires regardless of its TTL, or 0
 * @param line the line of the file on which the entry starts, counted from 1
 */
public record ImportEntry(byte[] key, byte[] value, long ttlMs, long expiresAtMs, int line) {
    /** The name of the table column or JSON field that holds the TTL in milliseconds. */
    public static final String TTL_FIELD = Column.TTL.name();

    /** The name of the table column or JSON field that holds an absolute expiry time. */
    static final String EXPIRES_AT_FIELD = Column.EXPIRES_AT.name();

    /** A time in 1973. A lower expiry time is in seconds or is a TTL, and would make the key expire at once. */
    private static final long MIN_EXPIRES_AT_MS = 100_000_000_000L;

    /** Returns the TTL or the {@linkplain AbsoluteExpiry encoded} expiry time to write, or 0 if there is neither. */
    public long encodedExpiry() {
        return expiresAtMs == 0 ? ttlMs : AbsoluteExpiry.encode(expiresAtMs);
    }

    /** Returns the entry without the expiry that the user has chosen to ignore. Without a TTL, a key never expires. */
    ImportEntry withoutIgnoredExpiry(ImportOverrides overrides) {
        if (overrides.isIgnored(TTL_FIELD)) {
            return new ImportEntry(key, value, 0, 0, line);
        }
        return overrides.isIgnored(EXPIRES_AT_FIELD) ? new ImportEntry(key, value, ttlMs, 0, line) : this;
    }

    /** Creates a validated entry without a TTL. */
    static ImportEntry createValidated(ImportLexer text, SourceReader.Position start, byte[] key, byte[] value) {
        return createValidated(text, start, key, value, "", "");
    }

    /**
     * Creates an entry after checking the key, the value and the TTL against the cluster's limits.
     *
     * @param ttl the TTL in milliseconds; empty or 0 if the key never expires
     * @param expiresAt the Unix time in milliseconds; empty or 0 if the key has no absolute expiry time
     */
    static ImportEntry createValidated(
            ImportLexer text, SourceReader.Position start, byte[] key, byte[] value, String ttl, String expiresAt) {
        String problem = Limits.validateKey(key);
        problem = problem == null ? Limits.validateValueSize(value.length) : problem;
        if (problem != null) {
            throw text.syntaxError(start, problem, null);
        }
        long expiresAtMs = parseMillis(text, start, EXPIRES_AT_FIELD, expiresAt);
        if (expiresAtMs != 0 && expiresAtMs < MIN_EXPIRES_AT_MS) {
            throw text.syntaxError(
                    start,
                    EXPIRES_AT_FIELD + " is " + expiresAtMs + ", which is not a plausible Unix time in milliseconds.",
                    "multiply seconds by 1000, or give a duration as " + TTL_FIELD);
        }
        return new ImportEntry(key, value, parseMillis(text, start, TTL_FIELD, ttl), expiresAtMs, start.line());
    }

    private static long parseMillis(ImportLexer text, SourceReader.Position start, String field, String digits) {
        if (digits.isEmpty()) {
            return 0;
        } else if (!digits.matches("[0-9]+")) {
            throw text.syntaxError(
                    start,
                    field + " is " + KeyTextCodec.formatForMessage(Bytes.fromText(digits))
                            + ", which is not a number of milliseconds.",
                    "for a key that never expires, leave out " + field + " or use 0");
        }
        try {
            long ms = Long.parseLong(digits);
            if (ms <= Limits.MAX_TTL_MS) {
                return ms;
            }
        } catch (NumberFormatException e) {
            // The number does not fit into a long, so it also exceeds the limit.
        }
        throw text.syntaxError(
                start,
                field + " is " + KeyTextCodec.formatForMessage(Bytes.fromText(digits)) + ", but the limit is "
                        + Limits.MAX_TTL_MS + ".",
                "use 0 for a key that never expires");
    }
}
