package kvctl.node.resp.command;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiFunction;
import kvctl.protocol.Limits;
import kvctl.protocol.Txn;
import kvctl.protocol.Txn.Condition;

/**
 * Implements the Redis string and key commands, each as a function of its arguments and an {@link OptimisticTxn}. The
 * error messages match those of Redis.
 */
final class KeyCommands {
    /** The maximum number of bits in a Redis value, which bounds bit offsets. */
    private static final long MAX_BITS = 1L << 32;

    private static final String NOT_AN_INTEGER_ERROR = "ERR value is not an integer or out of range";

    private static final Map<RedisCommand, BiFunction<byte[][], OptimisticTxn, Reply>> HANDLERS =
            new EnumMap<>(RedisCommand.class);

    static {
        registerHandler((args, txn) -> Reply.ofBulkString(txn.value(args[1])), RedisCommand.GET);
        registerHandler(
                (args, txn) -> Reply.ofInteger(StringOps.nullToEmpty(txn.value(args[1])).length), RedisCommand.STRLEN);
        registerHandler(
                (args, txn) -> Reply.ofSimpleString(txn.exists(args[1]) ? "string" : "none"), RedisCommand.TYPE);
        registerHandler((args, txn) -> Reply.ofInteger(getBit(args, txn)), RedisCommand.GETBIT);
        registerHandler(KeyCommands::getRange, RedisCommand.GETRANGE, RedisCommand.SUBSTR);
        registerHandler(LcsCommand::run, RedisCommand.LCS);
        registerHandler(KeyCommands::getAll, RedisCommand.MGET);
        registerHandler(KeyCommands::countExisting, RedisCommand.EXISTS, RedisCommand.TOUCH);
        registerHandler(SetValueCommands::set, RedisCommand.SET);
        registerHandler(
                (args, txn) ->
                        SetValueCommands.setWithTtl(ExpiryCommands.ExpiryFormat.EX, RedisCommand.SETEX, args, txn),
                RedisCommand.SETEX);
        registerHandler(
                (args, txn) ->
                        SetValueCommands.setWithTtl(ExpiryCommands.ExpiryFormat.PX, RedisCommand.PSETEX, args, txn),
                RedisCommand.PSETEX);
        registerHandler(SetValueCommands::setAll, RedisCommand.MSET);
        registerHandler(SetValueCommands::setAllIfAbsent, RedisCommand.SETNX, RedisCommand.MSETNX);
        registerHandler(SetValueCommands::getAndSet, RedisCommand.GETSET);
        registerHandler(KeyCommands::append, RedisCommand.APPEND);
        registerHandler(KeyCommands::setRange, RedisCommand.SETRANGE);
        registerHandler(KeyCommands::setBit, RedisCommand.SETBIT);
        registerHandler((args, txn) -> incrementBy(args[1], 1, txn), RedisCommand.INCR);
        registerHandler((args, txn) -> incrementBy(args[1], -1, txn), RedisCommand.DECR);
        registerHandler((args, txn) -> incrementBy(args[1], parseInteger(args[2]), txn), RedisCommand.INCRBY);
        registerHandler(KeyCommands::decrementBy, RedisCommand.DECRBY);
        registerHandler(KeyCommands::incrementByFloat, RedisCommand.INCRBYFLOAT);
        registerHandler(KeyCommands::deleteAll, RedisCommand.DEL, RedisCommand.UNLINK);
        registerHandler(KeyCommands::getAndDelete, RedisCommand.GETDEL);
        registerHandler(KeyCommands::handleDelex, RedisCommand.DELEX);
        registerHandler(
                (args, txn) -> deleteIfConditionsHold(txn, Condition.value(args[1], args[2])), RedisCommand.DELIFEQ);
        registerHandler((args, txn) -> rename(args, true, txn), RedisCommand.RENAME);
        registerHandler((args, txn) -> rename(args, false, txn), RedisCommand.RENAMENX);
        registerHandler(KeyCommands::copy, RedisCommand.COPY);
        for (ExpiryCommands.ExpiryFormat unit : ExpiryCommands.ExpiryFormat.values()) {
            registerHandler((args, txn) -> ExpiryCommands.expire(unit, args, txn), unit.setCommand);
            registerHandler((args, txn) -> ExpiryCommands.getExpiry(unit, args[1], txn), unit.getCommand);
        }
        registerHandler(ExpiryCommands::persist, RedisCommand.PERSIST);
        registerHandler(ExpiryCommands::getAndUpdateExpiry, RedisCommand.GETEX);
    }

    private KeyCommands() {}

    private static void registerHandler(BiFunction<byte[][], OptimisticTxn, Reply> handler, RedisCommand... commands) {
        for (RedisCommand command : commands) {
            HANDLERS.put(command, handler);
        }
    }

    static boolean supportsCommand(RedisCommand command) {
        return HANDLERS.containsKey(command);
    }

    static Reply run(RedisCommand command, byte[][] args, OptimisticTxn txn) {
        return HANDLERS.get(command).apply(args, txn);
    }

    static long parseInteger(byte[] arg) {
        Long number = Txn.integer(arg);
        if (number == null) {
            throw new RedisCommandException(NOT_AN_INTEGER_ERROR);
        }
        return number;
    }

    private static List<byte[]> keyArguments(byte[][] args) {
        return Arrays.asList(args).subList(1, args.length);
    }

    private static Reply getAll(byte[][] args, OptimisticTxn txn) {
        txn.abortUnlessFetched(keyArguments(args));
        List<Reply> values = new ArrayList<>();
        keyArguments(args).forEach(key -> values.add(Reply.ofBulkString(txn.value(key))));
        return new Reply.ArrayReply(values);
    }

    private static Reply countExisting(byte[][] args, OptimisticTxn txn) {
        if (args.length > 2) {
            txn.abortUnlessFetched(keyArguments(args));
        }
        return Reply.ofInteger(keyArguments(args).stream().filter(txn::exists).count());
    }

    private static Reply getRange(byte[][] args, OptimisticTxn txn) {
        long first = parseInteger(args[2]);
        long last = parseInteger(args[3]);
        return Reply.ofBulkString(StringOps.getRange(txn.value(args[1]), first, last));
    }

    private static Reply append(byte[][] args, OptimisticTxn txn) {
        byte[] old = StringOps.nullToEmpty(txn.value(args[1]));
        return overwriteAt(args[1], old.length, args[2], txn);
    }

    private static Reply setRange(byte[][] args, OptimisticTxn txn) {
        long offset = parseInteger(args[2]);
        if (offset < 0) {
            throw new RedisCommandException("ERR offset is out of range");
        }
        return args[3].length == 0
                ? Reply.ofInteger(StringOps.nullToEmpty(txn.value(args[1])).length)
                : overwriteAt(args[1], offset, args[3], txn);
    }

    private static Reply overwriteAt(byte[] key, long offset, byte[] part, OptimisticTxn txn) {
        checkValueSize(offset, part.length);
        byte[] value = StringOps.withRangeOverwritten(txn.value(key), (int) offset, part);
        txn.put(key, value, Txn.KEEP_TTL);
        return Reply.ofInteger(value.length);
    }

    private static void checkValueSize(long offset, int bytes) {
        if (offset > Limits.MAX_VALUE_BYTES - bytes) {
            throw new RedisCommandException("ERR string exceeds maximum allowed size (4 MiB)");
        }
    }

    private static int getBit(byte[][] args, OptimisticTxn txn) {
        long offset = parseBitOffset(args[2]);
        return StringOps.getBit(txn.value(args[1]), offset);
    }

    private static Reply setBit(byte[][] args, OptimisticTxn txn) {
        long offset = parseBitOffset(args[2]);
        checkValueSize(offset / 8, 1);
        Long bit = Txn.integer(args[3]);
        if (bit == null || bit != 0 && bit != 1) {
            throw new RedisCommandException("ERR bit is not an integer or out of range");
        }
        byte[] old = txn.value(args[1]);
        txn.put(args[1], StringOps.withBit(old, (int) offset, bit == 1), Txn.KEEP_TTL);
        return Reply.ofInteger(StringOps.getBit(old, offset));
    }

    private static long parseBitOffset(byte[] arg) {
        Long offset = Txn.integer(arg);
        if (offset == null || offset < 0 || offset >= MAX_BITS) {
            throw new RedisCommandException("ERR bit offset is not an integer or out of range");
        }
        return offset;
    }

    private static Reply decrementBy(byte[][] args, OptimisticTxn txn) {
        long delta = parseInteger(args[2]);
        if (delta == Long.MIN_VALUE) {
            throw new RedisCommandException("ERR decrement would overflow");
        }
        return incrementBy(args[1], -delta, txn);
    }

    private static Reply incrementBy(byte[] key, long delta, OptimisticTxn txn) {
        Reply deferredReply = txn.tryIncrementOnShard(key, delta);
        if (deferredReply != null) {
            return deferredReply;
        }
        byte[] old = txn.value(key);
        try {
            long sum = Math.addExact(old == null ? 0 : parseInteger(old), delta);
            txn.put(key, Long.toString(sum).getBytes(ISO_8859_1), Txn.KEEP_TTL);
            return Reply.ofInteger(sum);
        } catch (ArithmeticException e) {
            return Reply.error("ERR increment or decrement would overflow");
        }
    }

    private static Reply incrementByFloat(byte[][] args, OptimisticTxn txn) {
        if (new String(args[2], ISO_8859_1).matches("(?i)[+-]?inf(inity)?")) {
            throw new RedisCommandException("ERR increment would produce NaN or Infinity");
        }
        BigDecimal delta = parseDecimal(args[2]);
        byte[] old = txn.value(args[1]);
        byte[] sum = StringOps.formatDecimal(
                        old == null ? delta : parseDecimal(old).add(delta))
                .getBytes(ISO_8859_1);
        txn.put(args[1], sum, Txn.KEEP_TTL);
        return Reply.ofBulkString(sum);
    }

    private static BigDecimal parseDecimal(byte[] arg) {
        BigDecimal number = StringOps.parseDecimal(new String(arg, ISO_8859_1));
        if (number == null) {
            throw new RedisCommandException("ERR value is not a valid float");
        }
        return number;
    }

    private static Reply deleteAll(byte[][] args, OptimisticTxn txn) {
        int deleted = 0;
        for (byte[] key : keyArguments(args)) {
            if (txn.checkCondition(Condition.exists(key))) {
                txn.delete(key);
                deleted++;
            }
        }
        return Reply.ofInteger(deleted);
    }

    private static Reply getAndDelete(byte[][] args, OptimisticTxn txn) {
        byte[] old = txn.value(args[1]);
        if (old != null) {
            txn.delete(args[1]);
        }
        return Reply.ofBulkString(old);
    }

    private static Reply handleDelex(byte[][] args, OptimisticTxn txn) {
        byte[] key = args[1];
        if (args.length == 2) {
            return deleteIfConditionsHold(txn, Condition.exists(key));
        }
        if (args.length != 4) {
            return Reply.wrongArgCountError(RedisCommand.DELEX);
        }
        return switch (RedisCommand.toUpperCase(args[2])) {
            case "IFEQ" -> deleteIfConditionsHold(txn, Condition.value(key, args[3]));
            case "IFNE" -> deleteIfConditionsHold(txn, Condition.exists(key), Condition.valueIsNot(key, args[3]));
            default -> Reply.error("ERR Invalid condition. Use IFEQ or IFNE");
        };
    }

    private static Reply deleteIfConditionsHold(OptimisticTxn txn, Condition... conditions) {
        boolean met = Arrays.stream(conditions).allMatch(txn::checkCondition);
        if (met) {
            txn.delete(conditions[0].key());
        }
        return Reply.ofBoolean(met);
    }

    private static Reply rename(byte[][] args, boolean replace, OptimisticTxn txn) {
        if (!txn.exists(args[1])) {
            throw new RedisCommandException("ERR no such key");
        }
        boolean moved = !Arrays.equals(args[1], args[2]) && copyValueAndTtl(args[1], args[2], replace, txn);
        if (moved) {
            txn.delete(args[1]);
        }
        return replace ? Reply.OK : Reply.ofBoolean(moved);
    }

    private static Reply copy(byte[][] args, OptimisticTxn txn) {
        boolean replace = false;
        int index = 3;
        while (index < args.length) {
            String option = RedisCommand.toUpperCase(args[index++]);
            if (option.equals("REPLACE")) {
                replace = true;
            } else if (!option.equals("DB") || index == args.length) {
                throw new RedisCommandException(RedisCommandException.SYNTAX_ERROR);
            } else if (parseInteger(args[index++]) != 0) {
                throw new RedisCommandException("ERR DB index is out of range");
            }
        }
        if (Arrays.equals(args[1], args[2])) {
            throw new RedisCommandException("ERR source and destination objects are the same");
        }
        return Reply.ofBoolean(txn.exists(args[1]) && copyValueAndTtl(args[1], args[2], replace, txn));
    }

    private static boolean copyValueAndTtl(byte[] from, byte[] to, boolean replace, OptimisticTxn txn) {
        byte[] value = txn.value(from);
        long ttlMs = txn.ttlMs(from);
        boolean canWrite = replace || txn.checkCondition(Condition.absent(to));
        if (canWrite) {
            txn.put(to, value, ttlMs);
        }
        return canWrite;
    }
}
