package kvctl.node.kv.command;

import java.util.ArrayList;
import java.util.List;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Op;
import kvctl.protocol.ProtocolException;

/**
 * A log command that contains several puts, which are applied in order as if each had its own entry. Each put keeps its
 * request id and gets its own result. The encoding is the opcode, the number of puts, and then each encoded
 * {@link WriteCommand} with its length. It exists since protocol version 7.
 */
public final class PutBatchCommand {
    private static final int OPCODE = 39;
    private static final int MAX_LENGTH_PREFIX_BYTES = 5;

    private PutBatchCommand() {}

    public static boolean matchesOpcode(byte[] bytes) {
        return bytes.length > 0 && bytes[0] == OPCODE;
    }

    /** Combines puts that {@link WriteCommand#encode} has encoded. */
    public static byte[] encode(List<byte[]> puts) {
        int capacity = 1 + MAX_LENGTH_PREFIX_BYTES;
        for (byte[] put : puts) {
            capacity += MAX_LENGTH_PREFIX_BYTES + put.length;
        }
        BytesWriter out = new BytesWriter(capacity);
        out.u8(OPCODE);
        out.varint(puts.size());
        puts.forEach(out::bytes);
        return out.toBytes();
    }

    /** Returns the number of puts in a batch without decoding them. */
    public static int countPuts(byte[] bytes) {
        try {
            return new BytesReader(bytes, 1, bytes.length).count(1);
        } catch (ProtocolException e) {
            throw toFatalError(e);
        }
    }

    /**
     * Decodes the puts of a batch.
     *
     * @throws IllegalStateException if the command is malformed, which stops the node
     */
    public static List<WriteCommand> decode(byte[] bytes) {
        try {
            BytesReader in = new BytesReader(bytes, 1, bytes.length);
            int count = in.count(1);
            List<WriteCommand> puts = new ArrayList<>(count);
            for (int i = 0; i < count; i++) {
                WriteCommand put = WriteCommand.read(new BytesReader(in.bytes()));
                if (put.write().op() != Op.PUT) {
                    throw new ProtocolException(
                            "a batch contains the operation " + put.write().op());
                }
                puts.add(put);
            }
            in.end();
            return puts;
        } catch (ProtocolException e) {
            throw toFatalError(e);
        }
    }

    private static IllegalStateException toFatalError(ProtocolException cause) {
        return new IllegalStateException("cannot decode the batch in a log entry: " + cause.getMessage(), cause);
    }
}
