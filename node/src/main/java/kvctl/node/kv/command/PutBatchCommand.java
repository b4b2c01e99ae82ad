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
 * {@link WriteCommand} with its length.
 */
public record PutBatchCommand(List<WriteCommand> puts) implements LogCommand.DataCommand {
    static final int OPCODE = 39;
    private static final int MAX_LENGTH_PREFIX_BYTES = 5;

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

    /** Returns the number of puts in a batch without decoding them, or 1 for any other command. */
    public static int countCommands(byte[] bytes) {
        try {
            return bytes.length > 0 && bytes[0] == OPCODE ? new BytesReader(bytes, 1, bytes.length).count(1) : 1;
        } catch (ProtocolException e) {
            throw new IllegalStateException("cannot decode the batch in a log entry: " + e.getMessage(), e);
        }
    }

    static PutBatchCommand read(BytesReader in) throws ProtocolException {
        int count = in.count(1);
        List<WriteCommand> puts = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            BytesReader put = in.slice();
            int opcode = put.u8();
            if (opcode != Op.PUT.logCode()) {
                throw new ProtocolException("a batch contains the operation " + opcode);
            }
            puts.add(WriteCommand.read(opcode, put, false));
        }
        return new PutBatchCommand(puts);
    }
}
