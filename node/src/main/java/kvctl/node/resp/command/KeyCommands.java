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
    private static final long BITS_MAX = 1L << 32;

    private static final String NO_NUMBER = "ERR value is not an integer or out of range";

    private static final Map<RedisCommand, BiFunction<byte[][], OptimisticTxn, Reply>> ALL =
            new EnumMap<>(RedisCommand.class);

    static {
        define((words, draft) -> Reply.bulk(draft.value(words[1])), RedisCommand.GET);
        define((words, draft) -> Reply.number(StringOps.bytes(draft.value(words[1])).length), RedisCommand.STRLEN);
        define((words, draft) -> Reply.simple(draft.exists(words[1]) ? "string" : "none"), RedisCommand.TYPE);
        define((words, draft) -> Reply.number(bit(words, draft)), RedisCommand.GETBIT);
        define(KeyCommands::range, RedisCommand.GETRANGE, RedisCommand.SUBSTR);
        define(Lcs::run, RedisCommand.LCS);
        define(KeyCommands::getAll, RedisCommand.MGET);
        define(KeyCommands::count, RedisCommand.EXISTS, RedisCommand.TOUCH);
        define(SetCommands::set, RedisCommand.SET);
        define(
                (words, draft) -> SetCommands.setFor(ExpiryCommands.Unit.EX, RedisCommand.SETEX, words, draft),
                RedisCommand.SETEX);
        define(
                (words, draft) -> SetCommands.setFor(ExpiryCommands.Unit.PX, RedisCommand.PSETEX, words, draft),
                RedisCommand.PSETEX);
        define(SetCommands::setAll, RedisCommand.MSET);
        define(SetCommands::setAllIfAbsent, RedisCommand.SETNX, RedisCommand.MSETNX);
        define(SetCommands::swap, RedisCommand.GETSET);
        define(KeyCommands::append, RedisCommand.APPEND);
        define(KeyCommands::overwrite, RedisCommand.SETRANGE);
        define(KeyCommands::setBit, RedisCommand.SETBIT);
        define((words, draft) -> add(words[1], 1, draft), RedisCommand.INCR);
        define((words, draft) -> add(words[1], -1, draft), RedisCommand.DECR);
        define((words, draft) -> add(words[1], whole(words[2]), draft), RedisCommand.INCRBY);
        define(KeyCommands::subtract, RedisCommand.DECRBY);
        define(KeyCommands::addDecimal, RedisCommand.INCRBYFLOAT);
        define(KeyCommands::deleteAll, RedisCommand.DEL, RedisCommand.UNLINK);
        define(KeyCommands::takeOut, RedisCommand.GETDEL);
        define(KeyCommands::deleteIf, RedisCommand.DELEX);
        define((words, draft) -> delete(draft, Condition.value(words[1], words[2])), RedisCommand.DELIFEQ);
        define((words, draft) -> rename(words, true, draft), RedisCommand.RENAME);
        define((words, draft) -> rename(words, false, draft), RedisCommand.RENAMENX);
        define(KeyCommands::copy, RedisCommand.COPY);
        for (ExpiryCommands.Unit unit : ExpiryCommands.Unit.values()) {
            define((words, draft) -> ExpiryCommands.expire(unit, words, draft), unit.setter);
            define((words, draft) -> ExpiryCommands.tell(unit, words[1], draft), unit.getter);
        }
        define(ExpiryCommands::persist, RedisCommand.PERSIST);
        define(ExpiryCommands::getAndExpire, RedisCommand.GETEX);
    }

    private KeyCommands() {}

    private static void define(BiFunction<byte[][], OptimisticTxn, Reply> command, RedisCommand... verbs) {
        for (RedisCommand verb : verbs) {
            ALL.put(verb, command);
        }
    }

    static boolean has(RedisCommand verb) {
        return ALL.containsKey(verb);
    }

    static Reply run(RedisCommand verb, byte[][] words, OptimisticTxn draft) {
        return ALL.get(verb).apply(words, draft);
    }

    static long whole(byte[] word) {
        Long number = Txn.integer(word);
        if (number == null) {
            throw new RedisCommandException(NO_NUMBER);
        }
        return number;
    }

    private static List<byte[]> keys(byte[][] words) {
        return Arrays.asList(words).subList(1, words.length);
    }

    private static Reply getAll(byte[][] words, OptimisticTxn draft) {
        draft.fetch(keys(words));
        List<Reply> values = new ArrayList<>();
        keys(words).forEach(key -> values.add(Reply.bulk(draft.value(key))));
        return new Reply.All(values);
    }

    private static Reply count(byte[][] words, OptimisticTxn draft) {
        if (words.length > 2) {
            draft.fetch(keys(words));
        }
        return Reply.number(keys(words).stream().filter(draft::exists).count());
    }

    private static Reply range(byte[][] words, OptimisticTxn draft) {
        long first = whole(words[2]);
        long last = whole(words[3]);
        return Reply.bulk(StringOps.range(draft.value(words[1]), first, last));
    }

    private static Reply append(byte[][] words, OptimisticTxn draft) {
        byte[] old = StringOps.bytes(draft.value(words[1]));
        return overwrite(words[1], old.length, words[2], draft);
    }

    private static Reply overwrite(byte[][] words, OptimisticTxn draft) {
        long at = whole(words[2]);
        if (at < 0) {
            throw new RedisCommandException("ERR offset is out of range");
        }
        return words[3].length == 0
                ? Reply.number(StringOps.bytes(draft.value(words[1])).length)
                : overwrite(words[1], at, words[3], draft);
    }

    private static Reply overwrite(byte[] key, long at, byte[] part, OptimisticTxn draft) {
        fit(at, part.length);
        byte[] value = StringOps.overwritten(draft.value(key), (int) at, part);
        draft.put(key, value, Txn.KEEP_TTL);
        return Reply.number(value.length);
    }

    private static void fit(long at, int bytes) {
        if (at > Limits.MAX_VALUE_BYTES - bytes) {
            throw new RedisCommandException("ERR string exceeds maximum allowed size (4 MiB)");
        }
    }

    private static int bit(byte[][] words, OptimisticTxn draft) {
        long at = bitPlace(words[2]);
        return StringOps.bit(draft.value(words[1]), at);
    }

    private static Reply setBit(byte[][] words, OptimisticTxn draft) {
        long at = bitPlace(words[2]);
        fit(at / 8, 1);
        Long bit = Txn.integer(words[3]);
        if (bit == null || bit != 0 && bit != 1) {
            throw new RedisCommandException("ERR bit is not an integer or out of range");
        }
        byte[] old = draft.value(words[1]);
        draft.put(words[1], StringOps.withBit(old, (int) at, bit == 1), Txn.KEEP_TTL);
        return Reply.number(StringOps.bit(old, at));
    }

    private static long bitPlace(byte[] word) {
        Long at = Txn.integer(word);
        if (at == null || at < 0 || at >= BITS_MAX) {
            throw new RedisCommandException("ERR bit offset is not an integer or out of range");
        }
        return at;
    }

    private static Reply subtract(byte[][] words, OptimisticTxn draft) {
        long by = whole(words[2]);
        if (by == Long.MIN_VALUE) {
            throw new RedisCommandException("ERR decrement would overflow");
        }
        return add(words[1], -by, draft);
    }

    private static Reply add(byte[] key, long by, OptimisticTxn draft) {
        Reply later = draft.addUnread(key, by);
        if (later != null) {
            return later;
        }
        byte[] old = draft.value(key);
        try {
            long sum = Math.addExact(old == null ? 0 : whole(old), by);
            draft.put(key, Long.toString(sum).getBytes(ISO_8859_1), Txn.KEEP_TTL);
            return Reply.number(sum);
        } catch (ArithmeticException e) {
            return Reply.error("ERR increment or decrement would overflow");
        }
    }

    private static Reply addDecimal(byte[][] words, OptimisticTxn draft) {
        if (new String(words[2], ISO_8859_1).matches("(?i)[+-]?inf(inity)?")) {
            throw new RedisCommandException("ERR increment would produce NaN or Infinity");
        }
        BigDecimal by = decimal(words[2]);
        byte[] old = draft.value(words[1]);
        byte[] sum = StringOps.text(old == null ? by : decimal(old).add(by)).getBytes(ISO_8859_1);
        draft.put(words[1], sum, Txn.KEEP_TTL);
        return Reply.bulk(sum);
    }

    private static BigDecimal decimal(byte[] word) {
        BigDecimal number = StringOps.decimal(new String(word, ISO_8859_1));
        if (number == null) {
            throw new RedisCommandException("ERR value is not a valid float");
        }
        return number;
    }

    private static Reply deleteAll(byte[][] words, OptimisticTxn draft) {
        int deleted = 0;
        for (byte[] key : keys(words)) {
            if (draft.holds(Condition.exists(key))) {
                draft.delete(key);
                deleted++;
            }
        }
        return Reply.number(deleted);
    }

    private static Reply takeOut(byte[][] words, OptimisticTxn draft) {
        byte[] old = draft.value(words[1]);
        if (old != null) {
            draft.delete(words[1]);
        }
        return Reply.bulk(old);
    }

    private static Reply deleteIf(byte[][] words, OptimisticTxn draft) {
        byte[] key = words[1];
        if (words.length == 2) {
            return delete(draft, Condition.exists(key));
        }
        if (words.length != 4) {
            return Reply.wrongNumber(RedisCommand.DELEX);
        }
        return switch (RedisCommand.upper(words[2])) {
            case "IFEQ" -> delete(draft, Condition.value(key, words[3]));
            case "IFNE" -> delete(draft, Condition.exists(key), Condition.valueIsNot(key, words[3]));
            default -> Reply.error("ERR Invalid condition. Use IFEQ or IFNE");
        };
    }

    private static Reply delete(OptimisticTxn draft, Condition... tests) {
        boolean met = Arrays.stream(tests).allMatch(draft::holds);
        if (met) {
            draft.delete(tests[0].key());
        }
        return Reply.flag(met);
    }

    private static Reply rename(byte[][] words, boolean replace, OptimisticTxn draft) {
        if (!draft.exists(words[1])) {
            throw new RedisCommandException("ERR no such key");
        }
        boolean moved = !Arrays.equals(words[1], words[2]) && copy(words[1], words[2], replace, draft);
        if (moved) {
            draft.delete(words[1]);
        }
        return replace ? Reply.OK : Reply.flag(moved);
    }

    private static Reply copy(byte[][] words, OptimisticTxn draft) {
        boolean replace = false;
        int at = 3;
        while (at < words.length) {
            String option = RedisCommand.upper(words[at++]);
            if (option.equals("REPLACE")) {
                replace = true;
            } else if (!option.equals("DB") || at == words.length) {
                throw new RedisCommandException(RedisCommandException.SYNTAX);
            } else if (whole(words[at++]) != 0) {
                throw new RedisCommandException("ERR DB index is out of range");
            }
        }
        if (Arrays.equals(words[1], words[2])) {
            throw new RedisCommandException("ERR source and destination objects are the same");
        }
        return Reply.flag(draft.exists(words[1]) && copy(words[1], words[2], replace, draft));
    }

    private static boolean copy(byte[] from, byte[] to, boolean replace, OptimisticTxn draft) {
        byte[] value = draft.value(from);
        long ttlMs = draft.ttlMs(from);
        boolean free = replace || draft.holds(Condition.absent(to));
        if (free) {
            draft.put(to, value, ttlMs);
        }
        return free;
    }
}
