package kvctl.node.kv.command;

import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.ProtocolException;

/**
 * Gives all keys in the shards that a group serves a new version of at least {@code floor}, after the group was restored from a
 * checkpoint. Shards that already have this floor stay as they are. Bytes: op (1), floor (varint).
 */
public record VersionFloorCommand(long floor) {
    private static final int CODE = 38;

    public static boolean is(byte[] bytes) {
        return bytes.length > 0 && bytes[0] == CODE;
    }

    public byte[] encode() {
        BytesWriter out = new BytesWriter(12);
        out.u8(CODE);
        out.varint(floor);
        return out.toBytes();
    }

    /** @throws IllegalStateException if the bytes are not what {@link #encode} writes: the log is corrupt or too new */
    public static VersionFloorCommand decode(byte[] bytes) {
        try {
            BytesReader in = new BytesReader(bytes, 1, bytes.length);
            VersionFloorCommand command = new VersionFloorCommand(in.varint());
            in.end();
            return command;
        } catch (ProtocolException e) {
            throw new IllegalStateException("an entry holds no version floor: " + e.getMessage(), e);
        }
    }
}
