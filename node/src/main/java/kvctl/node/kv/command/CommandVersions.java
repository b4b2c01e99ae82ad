package kvctl.node.kv.command;

import kvctl.protocol.Feature;
import kvctl.protocol.Hello;
import kvctl.protocol.Op;

/** Maps the log commands of a key-value group to the {@link Feature} that introduced their opcode. */
public final class CommandVersions {
    private CommandVersions() {}

    /**
     * Returns the first protocol version that has the command's opcode. An opcode that is not listed here counts as the
     * newest version, so that an omission cannot permit a rollback.
     */
    public static int minVersion(byte[] command) {
        Op op = command.length == 0 ? null : Op.ofLog(command[0]);
        if (op != null) {
            return op.leastVersion();
        } else if (hasWallClock(command)) {
            return Feature.ABSOLUTE_EXPIRY.version();
        } else if (PutBatchCommand.matchesOpcode(command)) {
            return Feature.PUT_BATCHES.version();
        } else if (TxnCommand.matchesOpcode(command) || ClockTickCommand.matchesOpcode(command)) {
            return Feature.TRANSACTIONS.version();
        } else if (MigrationCommand.matchesOpcode(command)) {
            return switch (MigrationCommand.decodeOp(command)) {
                case COPY, FREEZE, INSTALL, DROP -> Hello.OLDEST_VERSION;
                case CANCEL, DISCARD, UNFREEZE -> Feature.MIGRATION_AMENDMENTS.version();
            };
        } else if (ShardFormatUpgradeCommand.matchesOpcode(command)) {
            return Math.max(Feature.SHARD_UPGRADE.version(), minVersion(ShardFormatUpgradeCommand.unwrap(command)));
        } else if (RestoreCommand.matchesOpcode(command) || RaiseKeyVersionsCommand.matchesOpcode(command)) {
            return Feature.RESTORE_WITH_NEW_VERSIONS.version();
        } else if (RestoreSessionsCommand.matchesOpcode(command)) {
            return Feature.SESSION_BACKUPS.version();
        }
        return EvictSessionsCommand.matchesOpcode(command) ? Feature.SESSION_EVICTION.version() : Hello.VERSION;
    }

    private static boolean hasWallClock(byte[] command) {
        if (MigrationCommand.matchesOpcode(command)) {
            return MigrationCommand.decodeOp(command) == MigrationCommand.Op.INSTALL
                    && MigrationCommand.decode(command).chunk().hasWallClock();
        }
        return command.length > 0
                && (command[0] == TxnCommand.OPCODE_WITH_WALL_CLOCK
                        || command[0] == ClockTickCommand.OPCODE_WITH_WALL_CLOCK
                        || command[0] == RestoreCommand.OPCODE_WITH_WALL_CLOCK);
    }
}
