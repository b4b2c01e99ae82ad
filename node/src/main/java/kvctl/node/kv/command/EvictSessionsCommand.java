package kvctl.node.kv.command;

import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.ProtocolException;

/**
 * The log command that evicts sessions because they take too much space. Each one is the oldest session of the served
 * shard that has the most. Encoding: opcode (1 byte), then the count as a varint.
 */
public record EvictSessionsCommand(int count) {
    /** Applying one command takes about as long as applying this many writes. */
    public static final int MAX_COUNT = 512;

    private static final int OPCODE = 40;

    public static boolean matchesOpcode(byte[] bytes) {
        return bytes.length > 0 && bytes[0] == OPCODE;
    }

    public byte[] encode() {
        BytesWriter out = new BytesWriter(4);
        out.u8(OPCODE);
        out.varint(count);
        return out.toBytes();
    }

    /**
     * Decodes an eviction command.
     *
     * @throws IllegalStateException if the bytes were not produced by {@link #encode}
     */
    public static EvictSessionsCommand decode(byte[] bytes) {
        try {
            BytesReader in = new BytesReader(bytes, 1, bytes.length);
            EvictSessionsCommand command = new EvictSessionsCommand(in.varint(Integer.MAX_VALUE));
            in.end();
            return command;
        } catch (ProtocolException e) {
            throw new IllegalStateException("cannot decode the eviction command in a log entry: " + e.getMessage(), e);
        }
    }
}
