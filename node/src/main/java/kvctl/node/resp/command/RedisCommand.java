package kvctl.node.resp.command;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The supported Redis commands, with the metadata that {@code COMMAND} reports for each. */
public enum RedisCommand {
    GET(2, 1, 1, Kind.READ, "string", "Returns the value of a key."),
    SET(-3, 1, 1, Kind.WRITE, "string", "Sets the value of a key; NX, XX, IFEQ, IFNE, GET, EX, PX, KEEPTTL."),
    SETEX(4, 1, 1, Kind.WRITE, "string", "Sets a key with a TTL in seconds."),
    PSETEX(4, 1, 1, Kind.WRITE, "string", "Sets a key with a TTL in milliseconds."),
    GETEX(-2, 1, 1, Kind.WRITE, "string", "Returns a value and sets its TTL; EX, PX, EXAT, PXAT, PERSIST."),
    APPEND(3, 1, 1, Kind.WRITE, "string", "Appends to a value; returns the new length."),
    STRLEN(2, 1, 1, Kind.READ, "string", "Returns the length of a value."),
    GETRANGE(4, 1, 1, Kind.READ, "string", "Returns a part of a value; negative positions count from the end."),
    SUBSTR(4, 1, 1, Kind.READ, "string", "The same as GETRANGE."),
    SETRANGE(4, 1, 1, Kind.WRITE, "string", "Overwrites a part of a value; returns the length."),
    LCS(-3, 2, 1, Kind.READ, "string", "Returns the longest common subsequence of two values; LEN, IDX."),
    GETBIT(3, 1, 1, Kind.READ, "bitmap", "Returns one bit of a value."),
    SETBIT(4, 1, 1, Kind.WRITE, "bitmap", "Sets one bit of a value; returns the old one."),
    SETNX(3, 1, 1, Kind.WRITE, "string", "Sets the value of a key if it does not exist."),
    GETSET(3, 1, 1, Kind.WRITE, "string", "Sets the value of a key; returns the old one."),
    GETDEL(2, 1, 1, Kind.WRITE, "string", "Deletes a key; returns its value."),
    INCR(2, 1, 1, Kind.WRITE, "string", "Adds one to a number."),
    DECR(2, 1, 1, Kind.WRITE, "string", "Subtracts one from a number."),
    INCRBY(3, 1, 1, Kind.WRITE, "string", "Adds to a number."),
    DECRBY(3, 1, 1, Kind.WRITE, "string", "Subtracts from a number."),
    INCRBYFLOAT(3, 1, 1, Kind.WRITE, "string", "Adds to a number that can have decimals."),
    MGET(-2, -1, 1, Kind.READ, "string", "Returns the values of several keys, atomically within each shard."),
    MSET(-3, -1, 2, Kind.WRITE, "string", "Sets several keys of one shard atomically."),
    MSETNX(-3, -1, 2, Kind.WRITE, "string", "Sets several keys of one shard if none of them exists."),
    DELEX(-2, 1, 1, Kind.WRITE, "string", "Deletes a key if its value matches (IFEQ) or differs (IFNE)."),
    DELIFEQ(3, 1, 1, Kind.WRITE, "string", "Deletes a key if it has this value."),
    DEL(-2, -1, 1, Kind.WRITE, "generic", "Deletes keys, atomically within each shard."),
    UNLINK(-2, -1, 1, Kind.WRITE, "generic", "Deletes keys, atomically within each shard."),
    EXISTS(-2, -1, 1, Kind.READ, "generic", "Returns how many of the keys exist."),
    TOUCH(-2, -1, 1, Kind.READ, "generic", "The same as EXISTS."),
    TYPE(2, 1, 1, Kind.READ, "generic", "Returns string, or none if there is no such key."),
    RENAME(3, 2, 1, Kind.WRITE, "generic", "Renames a key within its shard."),
    RENAMENX(3, 2, 1, Kind.WRITE, "generic", "The same as RENAME, if no key has the new name."),
    COPY(-3, 2, 1, Kind.WRITE, "generic", "Copies a key within its shard; REPLACE."),
    EXPIRE(-3, 1, 1, Kind.WRITE, "generic", "Sets a key's TTL in seconds; NX, XX, GT, LT."),
    PEXPIRE(-3, 1, 1, Kind.WRITE, "generic", "The same as EXPIRE, in milliseconds."),
    EXPIREAT(-3, 1, 1, Kind.WRITE, "generic", "Expires a key at a Unix time in seconds; NX, XX, GT, LT."),
    PEXPIREAT(-3, 1, 1, Kind.WRITE, "generic", "The same as EXPIREAT, in milliseconds."),
    PERSIST(2, 1, 1, Kind.WRITE, "generic", "Removes the TTL of a key."),
    TTL(2, 1, 1, Kind.READ, "generic", "Returns the seconds until a key expires; -1: never; -2: no such key."),
    PTTL(2, 1, 1, Kind.READ, "generic", "The same as TTL, in milliseconds."),
    EXPIRETIME(2, 1, 1, Kind.READ, "generic", "The same as TTL, as a Unix time."),
    PEXPIRETIME(2, 1, 1, Kind.READ, "generic", "The same as EXPIRETIME, in milliseconds."),
    KEYS(
            2,
            0,
            0,
            Kind.READ,
            "generic",
            "Returns the keys that match a pattern, unless there are too many for one reply."),
    SCAN(-2, 0, 0, Kind.READ, "generic", "Returns some of the keys and a cursor to continue from; MATCH, COUNT."),
    RANDOMKEY(1, 0, 0, Kind.READ, "generic", "Returns one of the first 100 keys of a random shard."),
    DBSIZE(1, 0, 0, Kind.READ, "server", "Returns the number of keys."),
    FLUSHALL(-1, 0, 0, Kind.WRITE, "server", "Deletes all keys, each separately."),
    FLUSHDB(-1, 0, 0, Kind.WRITE, "server", "The same as FLUSHALL: there is only one database."),
    MULTI(1, 0, 0, Kind.KEYLESS, "transactions", "Starts a transaction on keys of one shard."),
    EXEC(
            1,
            0,
            0,
            Kind.KEYLESS,
            "transactions",
            "Runs the queued commands atomically, unless a watched key has changed."),
    DISCARD(1, 0, 0, Kind.KEYLESS, "transactions", "Discards the commands queued since MULTI."),
    WATCH(-2, -1, 1, Kind.READ, "transactions", "Makes the next EXEC fail if any of these keys changes."),
    UNWATCH(1, 0, 0, Kind.KEYLESS, "transactions", "Stops watching all keys."),
    PUBLISH(
            3,
            0,
            0,
            Kind.WRITE,
            "pubsub",
            "Sends a message to the subscribers on all nodes; counts those on this one."),
    SUBSCRIBE(-2, 0, 0, Kind.WRITE, "pubsub", "Listens to channels."),
    PSUBSCRIBE(-2, 0, 0, Kind.WRITE, "pubsub", "Listens to the channels that match patterns."),
    UNSUBSCRIBE(-1, 0, 0, Kind.WRITE, "pubsub", "Stops listening to these channels, or to all."),
    PUNSUBSCRIBE(-1, 0, 0, Kind.WRITE, "pubsub", "Stops listening to these patterns, or to all."),
    PING(-1, 0, 0, Kind.KEYLESS, "connection", "PONG."),
    ECHO(2, 0, 0, Kind.KEYLESS, "connection", "Returns the same text."),
    HELLO(-1, 0, 0, Kind.NO_AUTH, "connection", "Selects the protocol version; AUTH, SETNAME."),
    AUTH(-2, 0, 0, Kind.NO_AUTH, "connection", "Authenticates with a token: AUTH TOKEN, or AUTH anybody TOKEN."),
    SELECT(2, 0, 0, Kind.KEYLESS, "connection", "Accepts only database 0, the only one."),
    CLIENT(-2, 0, 0, Kind.KEYLESS, "connection", "SETNAME, GETNAME, SETINFO, ID, INFO."),
    RESET(1, 0, 0, Kind.NO_AUTH, "connection", "Resets the connection to its initial state."),
    QUIT(-1, 0, 0, Kind.NO_AUTH, "connection", "Closes the connection."),
    READONLY(1, 0, 0, Kind.KEYLESS, "cluster", "Allows reads from any replica; the values may be stale."),
    READWRITE(1, 0, 0, Kind.KEYLESS, "cluster", "Turns READONLY off."),
    ASKING(1, 0, 0, Kind.KEYLESS, "cluster", "Is accepted, but never needed."),
    CLUSTER(-2, 0, 0, Kind.KEYLESS, "cluster", "SLOTS, SHARDS, NODES, KEYSLOT, INFO, MYID."),
    TIME(1, 0, 0, Kind.KEYLESS, "server", "Returns the node's Unix time: seconds and microseconds."),
    INFO(-1, 0, 0, Kind.KEYLESS, "server", "Returns information about the node."),
    COMMAND(-1, 0, 0, Kind.KEYLESS, "server", "Lists the commands; COUNT, DOCS, INFO, LIST."),
    CONFIG(-2, 0, 0, Kind.KEYLESS, "server", "GET returns a few settings that tools ask for.");

    /**
     * Classifies a command by its access to keys. This determines how it is ordered after earlier commands of its
     * connection, and whether it needs authentication.
     */
    public enum Kind {
        /** A command that reads keys. */
        READ,
        /** A command that modifies keys, or a pub/sub command. */
        WRITE,
        /** A command that does not access keys. */
        KEYLESS,
        /** A command that does not access keys and is allowed before authentication. */
        NO_AUTH
    }

    private static final Map<String, RedisCommand> BY_NAME = new HashMap<>();

    static {
        for (RedisCommand command : values()) {
            BY_NAME.put(command.name(), command);
        }
    }

    /** The number of arguments including the command name. A negative arity {@code -n} means at least {@code n}. */
    public final int arity;

    /** The argument index of the first key, or 0 if the command has no keys. */
    public final int firstKey;

    /** The argument index of the last key. A negative index counts from the end. */
    public final int lastKey;

    public final int keyStep;
    public final Kind kind;
    public final String group;
    public final String summary;

    RedisCommand(int arity, int lastKey, int keyStep, Kind kind, String group, String summary) {
        this.arity = arity;
        this.firstKey = keyStep == 0 ? 0 : 1;
        this.lastKey = lastKey;
        this.keyStep = keyStep;
        this.kind = kind;
        this.group = group;
        this.summary = summary;
    }

    /** Returns the command with this name, ignoring case, or null if there is none. */
    public static @Nullable RedisCommand fromName(byte[] arg) {
        return arg.length > 16 ? null : BY_NAME.get(toUpperCase(arg));
    }

    public static String toUpperCase(byte[] arg) {
        return new String(arg, ISO_8859_1).toUpperCase(Locale.ROOT);
    }

    public String lowerCaseName() {
        return name().toLowerCase(Locale.ROOT);
    }

    /**
     * Returns whether a client with the read token may send this command. A command that is not listed here is refused.
     * That includes transactions and {@code LCS}, because reading several keys atomically takes a log entry.
     */
    public boolean isAllowedWithReadToken() {
        return switch (this) {
            case GET, MGET, STRLEN, GETRANGE, SUBSTR, GETBIT -> true;
            case EXISTS, TOUCH, TYPE, TTL, PTTL, EXPIRETIME, PEXPIRETIME -> true;
            case KEYS, SCAN, RANDOMKEY, DBSIZE -> true;
            case SUBSCRIBE, PSUBSCRIBE, UNSUBSCRIBE, PUNSUBSCRIBE -> true;
            case PING, ECHO, HELLO, AUTH, SELECT, CLIENT, RESET, QUIT, UNWATCH -> true;
            case READONLY, READWRITE, ASKING, CLUSTER, TIME, INFO, COMMAND, CONFIG -> true;
            default -> false;
        };
    }

    public boolean acceptsArgCount(int argCount) {
        boolean isPaired = keyStep != 2 || argCount % 2 == 1;
        return arity < 0 ? argCount >= -arity && isPaired : argCount == arity;
    }

    /** Returns the arguments that are keys. */
    public List<byte[]> extractKeys(byte[][] args) {
        if (firstKey == 0) {
            return List.of();
        }
        if (keyStep == 1 && lastKey == 1) {
            return List.of(args[1]);
        }
        List<byte[]> all = Arrays.asList(args).subList(1, lastKey < 0 ? args.length : lastKey + 1);
        if (keyStep == 1) {
            return all;
        }
        List<byte[]> keys = new ArrayList<>();
        for (int i = 0; i < all.size(); i += keyStep) {
            keys.add(all.get(i));
        }
        return keys;
    }
}
