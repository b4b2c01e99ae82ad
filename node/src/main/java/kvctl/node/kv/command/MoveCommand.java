package kvctl.node.kv.command;

import java.util.Locale;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Limits;
import kvctl.protocol.ProtocolException;

/**
 * The log command for one step of a shard migration. Encoding: opcode (1 byte), shard (varint) and configuration number
 * (varint), followed by the target group for COPY, or by the source group and the chunk for INSTALL. The opcodes
 * continue after those of {@link WriteCommand}.
 *
 * @param configNumber the number of the configuration that moves the shard
 * @param peerGroupId the target group for COPY, the source group for INSTALL, otherwise 0
 * @param chunk the chunk for INSTALL, otherwise null
 */
public record MoveCommand(Op op, int shardId, long number, int peerGroupId, ShardChunk chunk) {
    private static final int FIRST_CODE = 5;
    private static final Op[] OPS = Op.values();

    /**
     * The steps of a shard migration. Their order determines the opcodes in logs on disk, so never reorder the
     * constants, and add new ones at the end.
     */
    public enum Op {
        /** Makes the source group start recording the shard's changes. */
        COPY,
        /** Makes the source group stop serving the shard. */
        FREEZE,
        /** Stores a chunk of the shard in the target group. */
        INSTALL,
        /** Deletes the migrated rows from the source group. */
        DROP
    }

    /** Returns whether the bytes encode a migration command. Only the opcode is inspected. */
    public static boolean is(byte[] bytes) {
        return bytes.length > 0 && bytes[0] >= FIRST_CODE && bytes[0] < FIRST_CODE + OPS.length;
    }

    /** Returns a summary such as {@code freeze shard 3}, without decoding the chunk that may follow. */
    static String text(byte[] bytes) {
        try {
            BytesReader in = new BytesReader(bytes);
            return OPS[in.u8() - FIRST_CODE].name().toLowerCase(Locale.ROOT) + " shard " + in.varint();
        } catch (ProtocolException e) {
            throw new IllegalStateException("an entry holds no step of a move: " + e.getMessage(), e);
        }
    }

    public byte[] encode() {
        BytesWriter out = new BytesWriter(chunk == null ? 32 : 128 + chunk.rows().length);
        out.u8(FIRST_CODE + op.ordinal());
        out.varint(shardId);
        out.varint(number);
        if (op == Op.COPY || op == Op.INSTALL) {
            out.varint(peerGroupId);
        }
        if (op == Op.INSTALL) {
            chunk.write(out);
        }
        return out.toBytes();
    }

    /**
     * Decodes a migration command.
     *
     * @throws IllegalStateException if the bytes were not produced by {@link #encode}, which means that the log is
     *     corrupt or was written by a newer release
     */
    public static MoveCommand decode(byte[] bytes) {
        try {
            BytesReader in = new BytesReader(bytes);
            Op op = OPS[in.u8() - FIRST_CODE];
            int shardId = in.varint(Limits.MAX_SHARDS - 1);
            long number = in.varint();
            int peerGroupId = op == Op.COPY || op == Op.INSTALL ? in.varint(Integer.MAX_VALUE) : 0;
            ShardChunk chunk = op == Op.INSTALL ? ShardChunk.read(in) : null;
            in.end();
            if (number < 1 || chunk != null && (chunk.shardId() != shardId || chunk.number() != number)) {
                throw new ProtocolException("a field is out of its range");
            }
            return new MoveCommand(op, shardId, number, peerGroupId, chunk);
        } catch (ProtocolException e) {
            throw new IllegalStateException("an entry holds no step of a move: " + e.getMessage(), e);
        }
    }
}
