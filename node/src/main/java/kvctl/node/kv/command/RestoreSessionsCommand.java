package kvctl.node.kv.command;

import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Limits;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.SavedSessions;

/**
 * The log command that adds the client sessions of a backup to a shard. It is idempotent, so it has no request id.
 * Encoding: opcode (1 byte), shard (varint), then the {@link SavedSessions}.
 */
public record RestoreSessionsCommand(int shardId, SavedSessions saved) {
    private static final int OPCODE = 48;

    public static boolean matchesOpcode(byte[] bytes) {
        return bytes.length > 0 && bytes[0] == OPCODE;
    }

    /**
     * Encodes the command.
     *
     * @throws IllegalArgumentException with a message for the user if it does not fit in a log entry
     */
    public byte[] encode() {
        BytesWriter out = new BytesWriter();
        out.u8(OPCODE);
        out.varint(shardId);
        saved.write(out);
        if (out.size() > Limits.MAX_ENTRY_BYTES) {
            throw new IllegalArgumentException("The sessions of shard " + shardId + " do not fit in a log entry.");
        }
        return out.toBytes();
    }

    /**
     * Decodes the command from the bytes of a log entry.
     *
     * @throws IllegalStateException if the bytes were not produced by {@link #encode}
     */
    public static RestoreSessionsCommand decode(byte[] bytes) {
        try {
            BytesReader in = new BytesReader(bytes, 1, bytes.length);
            RestoreSessionsCommand command =
                    new RestoreSessionsCommand(in.varint(Limits.MAX_SHARDS - 1), SavedSessions.read(in));
            in.end();
            return command;
        } catch (ProtocolException e) {
            throw new IllegalStateException("cannot decode the restored sessions in a log entry: " + e.getMessage(), e);
        }
    }
}
