package kvctl.node.kv.command;

import java.util.List;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Limits;
import kvctl.protocol.Op;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.Request;

/**
 * A write as it stands in the log.
 *
 * <p>Bytes: {@link Op#logCode} (1), shard (varint), tag as {@link DeduplicatedCommand} has it, key (length as varint, bytes), the expected
 * version if the op has one (varint), then the value up to the end. About 20 bytes beyond key and value.
 */
public record WriteCommand(int shardId, Request.Write write) implements DeduplicatedCommand {
    /**
     * Makes the command of a request whose key and value are within the {@link Limits}.
     *
     * @param shardId shard of the key
     * @throws IllegalArgumentException with a line for the user if its tag makes no sense; nothing was written
     */
    public static byte[] encode(Request.Write write, int shardId) {
        if (!DeduplicatedCommand.isSane(write.tag())) {
            throw new IllegalArgumentException("The write's tag makes no sense: " + write.tag() + ".");
        }
        Op op = write.op();
        byte[] key = write.key();
        byte[] value = write.value();
        BytesWriter out = new BytesWriter(40 + key.length + value.length);
        out.u8(op.logCode());
        out.varint(shardId);
        DeduplicatedCommand.writeTag(out, write.tag());
        out.bytes(key);
        if (op.hasVersion()) {
            out.varint(write.expectedVersion());
        }
        out.raw(value, 0, value.length);
        return out.toBytes();
    }

    /** @throws IllegalStateException if the bytes are not what {@link #encode} writes: the log is damaged or too new */
    public static WriteCommand decode(byte[] bytes) {
        try {
            return read(new BytesReader(bytes));
        } catch (ProtocolException e) {
            throw new IllegalStateException("an entry holds no command of this version: " + e.getMessage(), e);
        }
    }

    private static WriteCommand read(BytesReader in) throws ProtocolException {
        int code = in.u8();
        Op op = Op.ofLog(code);
        if (op == null) {
            throw new ProtocolException("unknown operation " + code);
        }
        int shardId = in.varint(Limits.SHARDS_MAX - 1);
        Request.Tag tag = DeduplicatedCommand.readTag(in);
        byte[] key = in.bytes();
        long expectedVersion = op.hasVersion() ? in.varint() : 0;
        byte[] value = op.hasValue() ? in.raw(in.remaining()) : null;
        in.end();
        return new WriteCommand(shardId, Request.Write.of(op, tag, key, expectedVersion, value));
    }

    @Override
    public Request.Tag tag() {
        return write.tag();
    }

    @Override
    public List<byte[]> keys() {
        return List.of(write.key());
    }
}
