package kvctl.protocol;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Locale;

/**
 * An event that is delivered to watchers: either a change to a key or a message published on a channel.
 *
 * <p>The arrays are not copied, and {@code equals} compares them by identity. An event is thread-safe as long as they
 * are not modified.
 *
 * @param kind whether the key was written, deleted or expired, or a message was published
 * @param key the changed key, or the channel of a message
 * @param value the complete value after a put, or the body of a message; otherwise empty
 * @param version the shard version that was assigned to the change; all changes of one transaction have the same
 *     version
 */
public record KeyEvent(Kind kind, byte[] key, byte[] value, long version) {
    private static final Kind[] KINDS = Kind.values();

    /**
     * The type of a watch event. The ordinals are stored in logs on disk, so never reorder the constants, and add new
     * ones at the end.
     */
    public enum Kind {
        /** The key was written, or its TTL was changed. */
        PUT,
        /** The key was deleted by a client. */
        DELETE,
        /** The key's TTL expired. */
        EXPIRE,
        /** A message was published on a channel. No key was changed. */
        MESSAGE;

        /** Returns the lower-case display name of this event type. */
        public String word() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /** Selects the events that a watch receives. The ordinals are used as codes on the wire. */
    public enum Scope {
        /** Watches the changes to a single key. */
        KEY,
        /** Watches the changes to all keys with a given prefix. */
        PREFIX,
        /** Watches the messages on all channels with a given prefix. */
        MESSAGES;

        /**
         * Returns whether a watch with this scope matches an event of the given kind, whose key starts at offset
         * {@code keyFrom} of {@code key}.
         *
         * @param watched the watched key or prefix
         */
        public boolean covers(byte[] watched, Kind kind, byte[] key, int keyFrom) {
            int length = key.length - keyFrom;
            return (this == MESSAGES) == (kind == Kind.MESSAGE)
                    && (this == KEY ? length == watched.length : length >= watched.length)
                    && Arrays.equals(key, keyFrom, keyFrom + watched.length, watched, 0, watched.length);
        }
    }

    /** Returns the key or channel decoded as UTF-8. Malformed bytes are replaced with U+FFFD. */
    public String keyAsString() {
        return new String(key, StandardCharsets.UTF_8);
    }

    /**
     * Returns the value or message body decoded as UTF-8, which is empty for a deletion or an expiry. Malformed bytes
     * are replaced with U+FFFD.
     */
    public String valueAsString() {
        return new String(value, StandardCharsets.UTF_8);
    }

    /** Encodes this event by writing its components in declaration order. */
    public void write(BytesWriter out) {
        out.u8(kind.ordinal());
        out.bytes(key);
        out.bytes(value);
        out.varint(version);
    }

    /**
     * Decodes an event that was encoded by {@link #write}.
     *
     * @throws ProtocolException if the bytes are not a valid event
     */
    public static KeyEvent read(BytesReader in) throws ProtocolException {
        return new KeyEvent(KINDS[in.varint(KINDS.length - 1)], in.bytes(), in.bytes(), in.varint());
    }

    @Override
    public String toString() {
        return "KeyEvent[kind=" + kind + ", key=" + ByteArrayFormat.format(key) + ", value="
                + ByteArrayFormat.format(value) + ", version=" + version + "]";
    }
}
