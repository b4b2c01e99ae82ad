package kvctl.node.kv.command;

import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Limits;
import kvctl.protocol.ProtocolException;

/**
 * The log command that advances a shard's clock, so that keys expire even when there are no writes. Encoding: opcode (1
 * byte), then the fields as varints.
 *
 * @param timestampMs the shard time at which the leader proposed the command
 * @param maxRows the maximum number of expired keys to delete
 */
public record ClockTickCommand(int shardId, long timestampMs, int maxRows) {
    private static final int OPCODE = 35;

    public static boolean matchesOpcode(byte[] bytes) {
        return bytes.length > 0 && bytes[0] == OPCODE;
    }

    public byte[] encode() {
        BytesWriter out = new BytesWriter(24);
        out.u8(OPCODE);
        out.varint(shardId);
        out.varint(timestampMs);
        out.varint(maxRows);
        return out.toBytes();
    }

    /**
     * Decodes a tick command.
     *
     * @throws IllegalStateException if the bytes were not produced by {@link #encode}, which means that the log is
     *     corrupt or was written by a newer release
     */
    public static ClockTickCommand decode(byte[] bytes) {
        try {
            BytesReader in = new BytesReader(bytes, 1, bytes.length);
            ClockTickCommand tick =
                    new ClockTickCommand(in.varint(Limits.MAX_SHARDS - 1), in.varint(), in.varint(Integer.MAX_VALUE));
            in.end();
            return tick;
        } catch (ProtocolException e) {
            throw new IllegalStateException("cannot decode the tick command in a log entry: " + e.getMessage(), e);
        }
    }
}
