package kvctl.protocol;

import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * The acknowledgement level of a write, which determines how durable the write is when the client receives the
 * response.
 */
public enum Ack {
    /** The write is acknowledged once it is on disk on a majority of the replicas and has been applied. */
    QUORUM,
    /**
     * The write is acknowledged as soon as it is on the leader's disk. It is lost if a replica that has not received it
     * yet becomes leader.
     */
    LEADER;

    /** Parses {@code quorum} or {@code leader}, ignoring case. Returns null for any other text. */
    public static @Nullable Ack of(String text) {
        return switch (text.toLowerCase(Locale.ROOT)) {
            case "quorum" -> QUORUM;
            case "leader" -> LEADER;
            default -> null;
        };
    }
}
