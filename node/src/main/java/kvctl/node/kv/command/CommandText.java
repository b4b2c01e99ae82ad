package kvctl.node.kv.command;

import java.util.Arrays;
import java.util.stream.Collectors;
import kvctl.protocol.Request;
import kvctl.protocol.Txn;
import kvctl.text.Bytes;
import kvctl.text.Durations;

/** Formats the commands in a group's log as short, human-readable summaries. */
public final class CommandText {
    private static final int KEY_BYTES = 24;
    private static final int VALUE_BYTES = 24;
    private static final int WRITES = 2;

    /**
     * The number of leading bytes of a write command that are decoded. It covers all fields before the value and the
     * displayed part of the value, so a large value is not copied.
     */
    private static final int HEAD_BYTES = 2048;

    private CommandText() {}

    /**
     * Returns a summary of an encoded command that is safe to print, such as {@code city=Delhi}, {@code log+=x},
     * {@code delete city} or {@code freeze shard 3}.
     */
    public static String of(byte[] command) {
        if (MoveCommand.is(command)) {
            return MoveCommand.text(command);
        } else if (RestoreCommand.is(command)) {
            return "restore";
        } else if (UpgradeCommand.is(command)) {
            return of(UpgradeCommand.unwrap(command));
        } else if (VersionFloorCommand.is(command)) {
            return "raise versions";
        } else if (TickCommand.is(command)) {
            return "time passes";
        } else if (TxnCommand.is(command)) {
            return of(TxnCommand.decode(command).txn());
        }
        return of(WriteCommand.decode(Arrays.copyOf(command, Math.min(command.length, HEAD_BYTES)))
                .write());
    }

    /** Returns a summary of a single write, such as {@code city=Delhi} or {@code delete city}. */
    public static String of(Request.Write write) {
        String key = shown(write.key(), KEY_BYTES);
        return switch (write.op()) {
            case DELETE -> "delete " + key;
            case APPEND -> key + "+=" + shown(write.value(), VALUE_BYTES);
            case CAS -> key + "=" + shown(write.value(), VALUE_BYTES) + " if v" + write.expectedVersion();
            default -> key + "=" + shown(write.value(), VALUE_BYTES);
        };
    }

    /**
     * Returns a summary of the first writes of a transaction, such as {@code lock=ann for 30 s if lock …} or
     * {@code a=1, b=2, …}.
     */
    public static String of(Txn txn) {
        String writes = txn.writes().stream().limit(WRITES).map(CommandText::of).collect(Collectors.joining(", "));
        String text = txn.writes().isEmpty() ? "nothing" : txn.writes().size() > WRITES ? writes + ", …" : writes;
        return txn.conditions().isEmpty() ? text : text + " if " + shown(txn.firstKey(), KEY_BYTES) + " …";
    }

    private static String of(Txn.Write write) {
        String key = shown(write.key(), KEY_BYTES);
        String value = shown(write.value(), VALUE_BYTES);
        String lifetime = write.number() > 0 ? " for " + Durations.format(write.number()) : "";
        return switch (write.action()) {
            case PUT -> key + "=" + value + lifetime;
            case APPEND -> key + "+=" + value;
            case DELETE -> "delete " + key;
            case INCR -> "incr " + key + (write.number() == 1 ? "" : " " + write.number());
            case EXPIRE -> (write.number() == 0 ? "persist " : "keep ") + key + lifetime;
            case PUBLISH -> "publish " + key + " " + value;
        };
    }

    private static String shown(byte[] bytes, int most) {
        if (bytes.length <= most) {
            return Bytes.toPrintable(bytes, false);
        }
        int end = most;
        while (end > most - 3 && (bytes[end] & 0xc0) == 0x80) { // Do not cut in the middle of a UTF-8 character.
            end--;
        }
        return Bytes.toPrintable(Arrays.copyOf(bytes, end), false) + "…";
    }
}
