package kvctl.node.kv.command;

import java.util.List;
import kvctl.protocol.BytesReader;
import kvctl.protocol.ProtocolException;

/**
 * A command in the log of a key-value group. Its encoding begins with a one-byte opcode. Logs are stored data, so an
 * opcode is never reused, and its effect never changes.
 */
public sealed interface LogCommand permits MigrationCommand, LogCommand.DataCommand {
    /** A command that changes the keys, sessions or clocks of the shards that the group serves. */
    sealed interface DataCommand extends LogCommand
            permits DeduplicatedCommand,
                    PutBatchCommand,
                    ShardFormatUpgradeCommand,
                    ClockTickCommand,
                    EvictSessionsCommand,
                    RestoreSessionsCommand,
                    RaiseKeyVersionsCommand {}

    /**
     * Decodes the command of a log entry.
     *
     * @throws IllegalStateException if the log is corrupt or was written by a newer release
     */
    static LogCommand decode(byte[] bytes) {
        return decode(bytes, false);
    }

    /**
     * Decodes a command for display, without copying its bulk data. The value of a single write is truncated, and
     * restored rows, restored sessions and migration chunks are omitted.
     */
    static LogCommand decodeAbridged(byte[] bytes) {
        return decode(bytes, true);
    }

    /** Returns the writes of clients that an encoded command contains, in the order in which they are applied. */
    static List<? extends DeduplicatedCommand> decodeWrites(byte[] bytes) {
        return switch (decode(bytes, MigrationCommand.matchesOpcode(bytes))) {
            case DeduplicatedCommand write -> List.of(write);
            case ShardFormatUpgradeCommand upgrade -> List.of(upgrade.wrapped());
            case PutBatchCommand batch -> batch.puts();
            case MigrationCommand _, ClockTickCommand _, RaiseKeyVersionsCommand _ -> List.of();
            case EvictSessionsCommand _, RestoreSessionsCommand _ -> List.of();
        };
    }

    /** Returns whether an encoded command may give a key an absolute expiry time, without decoding it. */
    static boolean maySetAbsoluteExpiry(byte[] bytes) {
        int opcode = bytes[bytes[0] == ShardFormatUpgradeCommand.OPCODE ? 1 : 0];
        return opcode == TxnCommand.OPCODE_WITH_WALL_CLOCK || opcode == RestoreCommand.OPCODE_WITH_WALL_CLOCK;
    }

    private static LogCommand decode(byte[] bytes, boolean isAbridged) {
        try {
            BytesReader in = new BytesReader(bytes);
            LogCommand command = read(in, isAbridged);
            if (!isAbridged) {
                in.end();
            }
            return command;
        } catch (ProtocolException e) {
            throw new IllegalStateException("cannot decode the command in a log entry: " + e.getMessage(), e);
        }
    }

    private static LogCommand read(BytesReader in, boolean isAbridged) throws ProtocolException {
        int opcode = in.u8();
        return switch (opcode) {
            case PutBatchCommand.OPCODE -> PutBatchCommand.read(in);
            case TxnCommand.OPCODE, TxnCommand.OPCODE_WITH_WALL_CLOCK -> TxnCommand.read(opcode, in);
            case ClockTickCommand.OPCODE, ClockTickCommand.OPCODE_WITH_WALL_CLOCK -> ClockTickCommand.read(opcode, in);
            case RestoreCommand.OPCODE,
                    RestoreCommand.OPCODE_WITH_WALL_CLOCK,
                    RestoreCommand.LEGACY_OPCODE,
                    RestoreCommand.LEGACY_OPCODE_WITH_TTLS -> RestoreCommand.read(opcode, in, isAbridged);
            case RestoreSessionsCommand.OPCODE -> RestoreSessionsCommand.read(in, isAbridged);
            case EvictSessionsCommand.OPCODE -> new EvictSessionsCommand(in.varint(Integer.MAX_VALUE));
            case RaiseKeyVersionsCommand.OPCODE -> new RaiseKeyVersionsCommand(in.varint());
            case ShardFormatUpgradeCommand.OPCODE -> {
                if (read(in, isAbridged) instanceof DeduplicatedCommand wrapped) {
                    yield new ShardFormatUpgradeCommand(wrapped);
                }
                throw new ProtocolException("a format upgrade does not wrap a write");
            }
            default ->
                MigrationCommand.isOpcode(opcode)
                        ? MigrationCommand.read(opcode, in, isAbridged)
                        : WriteCommand.read(opcode, in, isAbridged);
        };
    }
}
