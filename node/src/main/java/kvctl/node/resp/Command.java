package kvctl.node.resp;

import kvctl.node.resp.command.Key;
import kvctl.node.resp.command.RedisCommand;

/**
 * A parsed command with a valid number of arguments.
 *
 * @param args the name of the command, followed by its arguments
 */
record Command(RedisCommand verb, byte[][] words) {
    /** Returns the first key of a command that has one. */
    Key key() {
        return new Key(words[1]);
    }

    boolean isSingleKeyRead() {
        return verb.kind == RedisCommand.Kind.READ && verb.lastKey == 1;
    }

    /** Returns true for a {@code SET} without options. */
    boolean isPlainSet() {
        return verb == RedisCommand.SET && words.length == 3;
    }
}
