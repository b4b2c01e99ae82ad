package kvctl.node.commands;

import java.util.Arrays;
import kvctl.protocol.Request;
import kvctl.text.Bytes;

/** A command of a group's log in a few words, for people. */
public final class CommandText {
    private static final int KEY_BYTES = 24;
    private static final int VALUE_BYTES = 24;

    /** Enough for everything before the value and what is shown of it, so that a large value is not copied. */
    private static final int HEAD_BYTES = 2048;

    private CommandText() {}

    /** Such as {@code city=Delhi}, {@code log+=x}, {@code delete city} or {@code freeze shard 3}; safe to print. */
    public static String of(byte[] command) {
        if (MoveCommand.is(command)) {
            return MoveCommand.text(command);
        } else if (RestoreCommand.is(command)) {
            return "restore";
        }
        return of(WriteCommand.decode(Arrays.copyOf(command, Math.min(command.length, HEAD_BYTES)))
                .write());
    }

    /** As above, of the write that it holds. */
    public static String of(Request.Write write) {
        String key = shown(write.key(), KEY_BYTES);
        return switch (write.op()) {
            case DELETE -> "delete " + key;
            case APPEND -> key + "+=" + shown(write.value(), VALUE_BYTES);
            case CAS -> key + "=" + shown(write.value(), VALUE_BYTES) + " if v" + write.expectedVersion();
            default -> key + "=" + shown(write.value(), VALUE_BYTES);
        };
    }

    private static String shown(byte[] bytes, int most) {
        if (bytes.length <= most) {
            return Bytes.shown(bytes, false);
        }
        int end = most;
        while (end > most - 3 && (bytes[end] & 0xc0) == 0x80) { // Not within a character of UTF-8.
            end--;
        }
        return Bytes.shown(Arrays.copyOf(bytes, end), false) + "…";
    }
}
