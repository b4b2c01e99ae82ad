package kvctl.node.kv.command;

import java.util.List;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Limits;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.Request;
import kvctl.protocol.Txn;

/**
 * A transaction as it stands in the log. Bytes: op (1), shard (varint), tag as {@link DeduplicatedCommand} has it, stamp (varint), then what
 * {@link Txn#write} writes.
 *
 * @param stampMs the shard's time when the leader proposed it
 */
public record TxnCommand(int shardId, Request.Tag tag, long stampMs, Txn txn) implements DeduplicatedCommand {
    private static final int CODE = 33;

    public static boolean is(byte[] bytes) {
        return bytes.length > 0 && bytes[0] == CODE;
    }

    /** @throws IllegalArgumentException with a line for the user if its tag makes no sense */
    public byte[] encode() {
        if (!DeduplicatedCommand.isSane(tag)) {
            throw new IllegalArgumentException("The transaction's tag makes no sense: " + tag + ".");
        }
        BytesWriter out = new BytesWriter(60 + (int) txn.bytes());
        out.u8(CODE);
        out.varint(shardId);
        DeduplicatedCommand.writeTag(out, tag);
        out.varint(stampMs);
        txn.write(out);
        return out.toBytes();
    }

    /** @throws IllegalStateException if the bytes are not what {@link #encode} writes: the log is damaged or too new */
    public static TxnCommand decode(byte[] bytes) {
        try {
            BytesReader in = new BytesReader(bytes, 1, bytes.length);
            TxnCommand command = new TxnCommand(
                    in.varint(Limits.SHARDS_MAX - 1), DeduplicatedCommand.readTag(in), in.varint(), Txn.read(in));
            in.end();
            return command;
        } catch (ProtocolException e) {
            throw new IllegalStateException("an entry holds no transaction: " + e.getMessage(), e);
        }
    }

    @Override
    public List<byte[]> keys() {
        return txn.writes().stream().map(Txn.Write::key).toList();
    }
}
