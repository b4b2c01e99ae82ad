package kvctl.node.kv.command;

import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.ProtocolException;

/**
 * The log command that gives all keys in the shards that a group serves a new version of at least {@code floor}, after
 * the group was restored from a checkpoint. This minimum key version is called the version floor; shards that already
 * have it are unchanged. Encoding: opcode (1 byte), floor (varint).
 */
public record RaiseKeyVersionsCommand(long floor) {
    private static final int OPCODE = 38;

    public static boolean matchesOpcode(byte[] bytes) {
        return bytes.length > 0 && bytes[0] == OPCODE;
    }

    public byte[] encode() {
        BytesWriter out = new BytesWriter(12);
        out.u8(OPCODE);
        out.varint(floor);
        return out.toBytes();
    }

    /**
     * Decodes the command from the bytes of a log entry.
     *
     * @throws IllegalStateException if the bytes were not produced by {@link #encode}, which means that the log is
     *     corrupt or was written by a newer release
     */
    public static RaiseKeyVersionsCommand decode(byte[] bytes) {
        try {
            BytesReader in = new BytesReader(bytes, 1, bytes.length);
            RaiseKeyVersionsCommand command = new RaiseKeyVersionsCommand(in.varint());
            in.end();
            return command;
        } catch (ProtocolException e) {
            throw new IllegalStateException("cannot decode the version floor in a log entry: " + e.getMessage(), e);
        }
    }
}
