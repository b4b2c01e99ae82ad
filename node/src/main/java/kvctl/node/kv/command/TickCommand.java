package kvctl.node.kv.command;

import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Limits;
import kvctl.protocol.ProtocolException;

/**
 * An entry that only moves a shard's time on, so that keys end while nobody writes. Bytes: op (1), then the fields as varints.
 *
 * @param stampMs the shard's time when the leader proposed it
 * @param mostRows of ended keys that it deletes
 */
public record TickCommand(int shardId, long stampMs, int mostRows) {
    private static final int CODE = 35;

    public static boolean is(byte[] bytes) {
        return bytes.length > 0 && bytes[0] == CODE;
    }

    public byte[] encode() {
        BytesWriter out = new BytesWriter(24);
        out.u8(CODE);
        out.varint(shardId);
        out.varint(stampMs);
        out.varint(mostRows);
        return out.toBytes();
    }

    /** @throws IllegalStateException if the bytes are not what {@link #encode} writes: the log is damaged or too new */
    public static TickCommand decode(byte[] bytes) {
        try {
            BytesReader in = new BytesReader(bytes, 1, bytes.length);
            TickCommand tick =
                    new TickCommand(in.varint(Limits.SHARDS_MAX - 1), in.varint(), in.varint(Integer.MAX_VALUE));
            in.end();
            return tick;
        } catch (ProtocolException e) {
            throw new IllegalStateException("an entry holds no time: " + e.getMessage(), e);
        }
    }
}
