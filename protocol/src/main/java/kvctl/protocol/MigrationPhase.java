package kvctl.protocol;

import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** The phases of a shard migration, in order. The ordinals are sent and stored, so the order must never change. */
public enum MigrationPhase {
    /** The target group copies the shard's keys, while the source group serves the shard and records each write. */
    COPY,
    /** The target group copies the writes that were made during the copy. The source group still serves the shard. */
    CATCH_UP,
    /** The source group has stopped serving the shard, and the last writes are copied. No group serves the shard. */
    FREEZE,
    /** The target group serves the shard, and the controller has yet to record the new owner in the shard map. */
    HAND_OVER,
    /** The shard map names the target group, and the source group deletes its copy. */
    DELETE;

    /** Returns the name that commands accept and print, such as {@code catch-up}. */
    public String word() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    /** Encodes an optional phase as a number from 0 to 5. */
    public static int toCode(@Nullable MigrationPhase phase) {
        return phase == null ? 0 : phase.ordinal() + 1;
    }

    /**
     * Decodes the result of {@link #toCode}.
     *
     * @return the phase, or null for code 0
     * @throws ProtocolException if the code is not 0 to 5
     */
    public static @Nullable MigrationPhase fromCode(int code) throws ProtocolException {
        if (code < 0 || code > values().length) {
            throw new ProtocolException("unknown migration phase: " + code);
        }
        return code == 0 ? null : values()[code - 1];
    }
}
