package kvctl.node.resp.command;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import kvctl.protocol.AbsoluteExpiry;
import kvctl.protocol.Limits;
import kvctl.protocol.Txn.Condition;

/**
 * Implements the commands that set or read a key's TTL. An absolute time is passed to the shard as an
 * {@link AbsoluteExpiry}, in place of a TTL.
 */
final class ExpiryCommands {
    private static final List<String> OPTIONS = List.of("NX", "XX", "GT", "LT");

    private ExpiryCommands() {}

    /**
     * The ways to specify an expiry: relative or absolute, in seconds or milliseconds. The constants are named after
     * the options of {@code SET}.
     */
    enum ExpiryFormat {
        EX(1000, false, RedisCommand.EXPIRE, RedisCommand.TTL),
        PX(1, false, RedisCommand.PEXPIRE, RedisCommand.PTTL),
        EXAT(1000, true, RedisCommand.EXPIREAT, RedisCommand.EXPIRETIME),
        PXAT(1, true, RedisCommand.PEXPIREAT, RedisCommand.PEXPIRETIME);

        final RedisCommand setCommand;
        final RedisCommand getCommand;
        private final int unitMs;
        private final boolean isAbsolute;

        ExpiryFormat(int unitMs, boolean isAbsolute, RedisCommand setCommand, RedisCommand getCommand) {
            this.unitMs = unitMs;
            this.isAbsolute = isAbsolute;
            this.setCommand = setCommand;
            this.getCommand = getCommand;
        }

        /**
         * Parses an expiry argument and returns the TTL or the {@link AbsoluteExpiry}, or 0 if that time has passed.
         */
        long parseTtlMs(RedisCommand command, byte[] arg, OptimisticTxn txn) {
            long now = txn.wallClockMs();
            try {
                long expiryMs =
                        Math.addExact(Math.multiplyExact(KeyCommands.parseInteger(arg), unitMs), isAbsolute ? 0 : now);
                if (expiryMs <= now) {
                    return 0;
                }
                return isAbsolute ? AbsoluteExpiry.encode(expiryMs) : Math.min(expiryMs - now, Limits.MAX_TTL_MS);
            } catch (ArithmeticException e) {
                throw invalidExpiryError(command);
            }
        }

        /**
         * Parses an expiry argument like {@link #parseTtlMs}, but rejects zero and negative numbers, as {@code SET} and
         * {@code GETEX} do.
         */
        long parsePositiveTtlMs(RedisCommand command, byte[] arg, OptimisticTxn txn) {
            if (KeyCommands.parseInteger(arg) <= 0) {
                throw invalidExpiryError(command);
            }
            return parseTtlMs(command, arg, txn);
        }

        private static RedisCommandException invalidExpiryError(RedisCommand command) {
            return new RedisCommandException("ERR invalid expire time in '" + command.lowerCaseName() + "' command");
        }
    }

    static Reply getExpiry(ExpiryFormat unit, byte[] key, OptimisticTxn txn) {
        if (!txn.exists(key)) {
            return Reply.ofInteger(-2);
        }
        long ttlMs = txn.ttlMs(key);
        if (ttlMs == 0) {
            return Reply.ofInteger(-1);
        }
        long ms = AbsoluteExpiry.toTtlMs(ttlMs, txn.wallClockMs());
        if (unit.isAbsolute) {
            ms = AbsoluteExpiry.isAbsolute(ttlMs) ? AbsoluteExpiry.decode(ttlMs) : txn.wallClockMs() + ttlMs;
        }
        return Reply.ofInteger((ms + unit.unitMs / 2) / unit.unitMs);
    }

    static Reply expire(ExpiryFormat unit, byte[][] args, OptimisticTxn txn) {
        byte[] key = args[1];
        Set<String> options = parseOptions(args);
        long ttlMs = unit.parseTtlMs(unit.setCommand, args[2], txn);

        boolean met = txn.checkCondition(Condition.exists(key))
                && (!options.contains("NX") || txn.checkCondition(Condition.hasNoTtl(key)))
                && (!options.contains("XX") || txn.checkCondition(Condition.hasTtl(key)))
                && (!options.contains("GT") || txn.checkCondition(Condition.ttlBelow(key, ttlMs)))
                && (!options.contains("LT") || txn.checkCondition(Condition.ttlAbove(key, ttlMs)));
        if (met) {
            setTtlOrDelete(key, ttlMs, txn);
        }
        return Reply.ofBoolean(met);
    }

    private static Set<String> parseOptions(byte[][] args) {
        Set<String> options = new HashSet<>();
        for (int i = 3; i < args.length; i++) {
            if (!OPTIONS.contains(RedisCommand.toUpperCase(args[i]))) {
                throw new RedisCommandException(
                        "ERR Unsupported option " + new String(args[i], 0, Math.min(args[i].length, 128), UTF_8));
            }
            options.add(RedisCommand.toUpperCase(args[i]));
        }
        if (options.contains("NX") && options.size() > 1) {
            throw new RedisCommandException("ERR NX and XX, GT or LT options at the same time are not compatible");
        }
        if (options.contains("GT") && options.contains("LT")) {
            throw new RedisCommandException("ERR GT and LT options at the same time are not compatible");
        }
        return options;
    }

    private static void setTtlOrDelete(byte[] key, long ttlMs, OptimisticTxn txn) {
        if (ttlMs == 0) {
            txn.delete(key);
        } else {
            txn.setTtl(key, ttlMs);
        }
    }

    static Reply persist(byte[][] args, OptimisticTxn txn) {
        boolean hasTtl = txn.checkCondition(Condition.hasTtl(args[1]));
        if (hasTtl) {
            txn.setTtl(args[1], 0);
        }
        return Reply.ofBoolean(hasTtl);
    }

    static Reply getAndUpdateExpiry(byte[][] args, OptimisticTxn txn) {
        String option = args.length > 2 ? RedisCommand.toUpperCase(args[2]) : "";
        boolean persists = args.length == 3 && option.equals("PERSIST");
        boolean expires = args.length == 4
                && Arrays.stream(ExpiryFormat.values())
                        .anyMatch(unit -> unit.name().equals(option));
        if (args.length > 2 && !persists && !expires) {
            throw new RedisCommandException(RedisCommandException.SYNTAX_ERROR);
        }
        byte[] value = txn.value(args[1]);
        if (value != null && expires) {
            setTtlOrDelete(
                    args[1], ExpiryFormat.valueOf(option).parsePositiveTtlMs(RedisCommand.GETEX, args[3], txn), txn);
        } else if (value != null && persists) {
            persist(args, txn);
        }
        return Reply.ofBulkString(value);
    }
}
