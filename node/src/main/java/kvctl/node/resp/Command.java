package kvctl.node.resp;

import kvctl.node.resp.command.Key;
import kvctl.node.resp.command.RedisCommand;

/**
 * A parsed command with a valid number of arguments.
 *
 * @param args the name of the command, followed by its arguments
 */
record Command(RedisCommand type, byte[][] args) {
    /** Returns the first key of a command that has one. */
    Key key() {
        return new Key(args[1]);
    }

    /** Returns true for a read that a plain get can answer. A get does not report an absolute expiry time. */
    boolean isSingleKeyRead() {
        return type.kind == RedisCommand.Kind.READ
                && type.lastKey == 1
                && type != RedisCommand.EXPIRETIME
                && type != RedisCommand.PEXPIRETIME;
    }

    /** Returns true for a {@code SET} without options. */
    boolean isPlainSet() {
        return type == RedisCommand.SET && args.length == 3;
    }
}
