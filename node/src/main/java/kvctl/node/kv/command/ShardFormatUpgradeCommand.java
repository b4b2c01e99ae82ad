package kvctl.node.kv.command;

import java.util.Arrays;

/**
 * Wraps a write or transaction, and upgrades its shard to the rules of protocol version 6 (such as storing write
 * fingerprints) before the wrapped command is applied. Because the upgrade is in the log, all replicas switch at the
 * same entry, and earlier entries replay as they always did. Older releases stop at this entry. Encoding: opcode (1
 * byte), then the wrapped command.
 */
public final class ShardFormatUpgradeCommand {
    private static final int OPCODE = 37;

    private ShardFormatUpgradeCommand() {}

    public static boolean matchesOpcode(byte[] bytes) {
        return bytes.length > 0 && bytes[0] == OPCODE;
    }

    public static byte[] wrap(byte[] command) {
        byte[] bytes = new byte[1 + command.length];
        bytes[0] = OPCODE;
        System.arraycopy(command, 0, bytes, 1, command.length);
        return bytes;
    }

    public static byte[] unwrap(byte[] bytes) {
        return Arrays.copyOfRange(bytes, 1, bytes.length);
    }
}
