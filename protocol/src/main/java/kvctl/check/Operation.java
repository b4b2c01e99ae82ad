package kvctl.check;

import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * One operation in a history: a client's invocation and its outcome, as the client observed them. Keys and values are
 * bytes represented as ISO-8859-1 strings.
 *
 * <p>Instances are immutable. The methods of {@link Call} create them.
 *
 * @param call the request and the time at which the client sent it
 * @param endNs the time at which the response arrived, or {@link #OPEN} if it never did
 * @param outcome whether the operation returned a result, definitely failed, or may still take effect
 * @param value the value that a get returned, or null if the key did not exist
 * @param version the version in the response: that of the value read, the one assigned to a write, or the one found by
 *     a CAS or delete that changed nothing (0 if the key did not exist); {@link #NOT_TOLD} if the history has no
 *     versions
 * @param effective true for a write that took effect; false for reads and for a CAS or delete that changed nothing
 * @param groupId the Raft group to whose log {@code index} refers, or {@link #NO_GROUP} if unknown
 * @param index the log index of a write, or the last applied index that a read saw; {@link #NO_INDEX} if unknown
 */
public record Operation(
        Call call,
        long endNs,
        Outcome outcome,
        @Nullable String value,
        long version,
        boolean effective,
        int groupId,
        long index) {
    // See HAZARDS E11.
    /**
     * The end time of an operation that never received a response and may therefore take effect at any later time.
     */
    public static final long OPEN = Long.MAX_VALUE;

    /** The version of an operation that has none, for example because the tested system does not report versions. */
    public static final long NOT_TOLD = -1;
    /** The group id of an operation whose Raft group is unknown. */
    public static final int NO_GROUP = -1;
    /** The log index of an operation whose position in the Raft log is unknown. */
    public static final long NO_INDEX = 0;

    /** The type of a register operation. */
    public enum Kind {
        /** Reads the value of a key. */
        GET,
        /** Replaces the value of a key. */
        PUT,
        /** Appends to the value of a key. A missing key is treated as empty. */
        APPEND,
        /** Removes the key, and has no effect if the key does not exist. */
        DELETE,
        /** Compare-and-set: replaces the value if the key has the expected version or value. */
        CAS
    }

    /** The outcome of an operation as observed by the client. */
    public enum Outcome {
        /** The operation completed and returned a result. */
        DONE,
        /** The operation definitely had no effect. */
        FAILED,
        /** The outcome is indeterminate: the operation may have taken effect, or may still do so. */
        UNKNOWN
    }

    /**
     * Creates an operation from its invocation and its outcome.
     *
     * @throws IllegalArgumentException if the outcome is {@code DONE} and {@code endNs} is before the invocation time
     */
    public Operation {
        if (outcome == Outcome.DONE && endNs < call.startNs()) {
            throw new IllegalArgumentException("ends at " + endNs + " ns, before it starts: " + call);
        }
    }

    /** Returns a copy of this operation with the given Raft group and log index. */
    public Operation at(int newGroupId, long newIndex) {
        return new Operation(call, endNs, outcome, value, version, effective, newGroupId, newIndex);
    }

    /** Returns the id of the logical client that invoked the operation. A process runs one operation at a time. */
    public int process() {
        return call.process();
    }

    /** Returns whether the client invoked a get, put, append, delete or compare-and-set. */
    public Kind kind() {
        return call.kind();
    }

    /** Returns the key as an ISO-8859-1 string, which has one character per byte. */
    public String key() {
        return call.key();
    }

    /** Returns the value to write or append as an ISO-8859-1 string, or null for a get or delete. */
    public @Nullable String argument() {
        return call.argument();
    }

    /** Returns the time at which the client invoked the operation, in nanoseconds on the history's clock. */
    public long startNs() {
        return call.startNs();
    }

    boolean hasCompletedWithResult() {
        return outcome == Outcome.DONE;
    }

    /** Returns whether this is a completed get, or a CAS or delete that has reported no effect. */
    boolean isKnownToChangeNothing() {
        return hasCompletedWithResult() && !effective && kind() != Kind.PUT && kind() != Kind.APPEND;
    }

    boolean isWrite() {
        return kind() != Kind.GET;
    }

    /**
     * Returns whether the operation has an end time, by which it had finished. An operation without one may never have
     * taken effect.
     */
    boolean hasEndTime() {
        return endNs != OPEN;
    }

    /** Returns whether this is a CAS that expects a value rather than a version. */
    boolean isValueBasedCas() {
        return call.expectedValue() != null;
    }

    /** Formats the operation for reports, for example {@code p3 append k "x" -> v7 [120..340]}. */
    @Override
    public String toString() {
        StringBuilder out =
                new StringBuilder(process() == History.INITIAL_STATE_PROCESS ? "initially" : "p" + process());
        out.append(' ').append(kind().name().toLowerCase(Locale.ROOT));
        out.append(' ').append(key());
        if (kind() == Kind.CAS) {
            out.append(isValueBasedCas() ? " \"" + call.expectedValue() + "\"" : " v" + call.expectedVersion());
        }
        if (argument() != null) {
            out.append(" \"").append(argument()).append('"');
        }
        out.append(" -> ");
        String versionText = version == NOT_TOLD ? "" : "v" + version;
        if (outcome != Outcome.DONE) {
            out.append(outcome == Outcome.FAILED ? "failed" : "unknown");
        } else if (kind() == Kind.GET) {
            out.append(value == null ? "none" : ("\"" + value + "\" " + versionText).strip());
        } else if (effective) {
            out.append(versionText.isEmpty() ? "done" : versionText);
        } else {
            out.append(versionText.isEmpty() ? "not done" : "not done, " + versionText);
        }
        return out + " [" + startNs() + ".." + (endNs == OPEN ? "" : endNs) + "]";
    }
}
