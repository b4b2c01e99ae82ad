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

/** The meaning of each command on strings and keys, as a function of its words and a {@link Draft}. The errors are those of Redis. */
final class KeyCommands {
    /** Bits of a value in Redis. */
    private static final long BITS_MAX = 1L << 32;

    private static final String NO_NUMBER = "ERR value is not an integer or out of range";

    private static final Map<Verb, BiFunction<byte[][], Draft, Reply>> ALL = new EnumMap<>(Verb.class);

    static {
        define((words, draft) -> Reply.bulk(draft.value(words[1])), Verb.GET);
        define((words, draft) -> Reply.number(Parts.bytes(draft.value(words[1])).length), Verb.STRLEN);
        define((words, draft) -> Reply.simple(draft.exists(words[1]) ? "string" : "none"), Verb.TYPE);
        define((words, draft) -> Reply.number(bit(words, draft)), Verb.GETBIT);
        define(KeyCommands::range, Verb.GETRANGE, Verb.SUBSTR);
        define(Likeness::run, Verb.LCS);
        define(KeyCommands::getAll, Verb.MGET);
        define(KeyCommands::count, Verb.EXISTS, Verb.TOUCH);
        define(SetCommands::set, Verb.SET);
        define((words, draft) -> SetCommands.setFor(Ends.Unit.EX, Verb.SETEX, words, draft), Verb.SETEX);
        define((words, draft) -> SetCommands.setFor(Ends.Unit.PX, Verb.PSETEX, words, draft), Verb.PSETEX);
        define(SetCommands::setAll, Verb.MSET);
        define(SetCommands::setAllIfAbsent, Verb.SETNX, Verb.MSETNX);
        define(SetCommands::swap, Verb.GETSET);
        define(KeyCommands::append, Verb.APPEND);
        define(KeyCommands::overwrite, Verb.SETRANGE);
        define(KeyCommands::setBit, Verb.SETBIT);
        define((words, draft) -> add(words[1], 1, draft), Verb.INCR);
        define((words, draft) -> add(words[1], -1, draft), Verb.DECR);
        define((words, draft) -> add(words[1], whole(words[2]), draft), Verb.INCRBY);
        define(KeyCommands::subtract, Verb.DECRBY);
        define(KeyCommands::addDecimal, Verb.INCRBYFLOAT);
        define(KeyCommands::deleteAll, Verb.DEL, Verb.UNLINK);
        define(KeyCommands::takeOut, Verb.GETDEL);
        define(KeyCommands::deleteIf, Verb.DELEX);
        define((words, draft) -> delete(draft, Condition.value(words[1], words[2])), Verb.DELIFEQ);
        define((words, draft) -> rename(words, true, draft), Verb.RENAME);
        define((words, draft) -> rename(words, false, draft), Verb.RENAMENX);
        define(KeyCommands::copy, Verb.COPY);
        for (Ends.Unit unit : Ends.Unit.values()) {
            define((words, draft) -> Ends.expire(unit, words, draft), unit.setter);
            define((words, draft) -> Ends.tell(unit, words[1], draft), unit.getter);
        }
        define(Ends::persist, Verb.PERSIST);
        define(Ends::getAndExpire, Verb.GETEX);
    }

    private KeyCommands() {}

    private static void define(BiFunction<byte[][], Draft, Reply> command, Verb... verbs) {
        for (Verb verb : verbs) {
            ALL.put(verb, command);
        }
    }

    static boolean has(Verb verb) {
        return ALL.containsKey(verb);
    }

    static Reply run(Verb verb, byte[][] words, Draft draft) {
        return ALL.get(verb).apply(words, draft);
    }

    static long whole(byte[] word) {
        Long number = Txn.integer(word);
        if (number == null) {
            throw new Mistake(NO_NUMBER);
        }
        return number;
    }

    private static List<byte[]> keys(byte[][] words) {
        return Arrays.asList(words).subList(1, words.length);
    }

    private static Reply getAll(byte[][] words, Draft draft) {
        draft.fetch(keys(words));
        List<Reply> values = new ArrayList<>();
        keys(words).forEach(key -> values.add(Reply.bulk(draft.value(key))));
        return new Reply.All(values);
    }

    private static Reply count(byte[][] words, Draft draft) {
        if (words.length > 2) {
            draft.fetch(keys(words));
        }
        return Reply.number(keys(words).stream().filter(draft::exists).count());
    }

    private static Reply range(byte[][] words, Draft draft) {
        long first = whole(words[2]);
        long last = whole(words[3]);
        return Reply.bulk(Parts.range(draft.value(words[1]), first, last));
    }

    private static Reply append(byte[][] words, Draft draft) {
        byte[] old = Parts.bytes(draft.value(words[1]));
        return overwrite(words[1], old.length, words[2], draft);
    }

    private static Reply overwrite(byte[][] words, Draft draft) {
        long at = whole(words[2]);
        if (at < 0) {
            throw new Mistake("ERR offset is out of range");
        }
        return words[3].length == 0
                ? Reply.number(Parts.bytes(draft.value(words[1])).length)
                : overwrite(words[1], at, words[3], draft);
    }

    private static Reply overwrite(byte[] key, long at, byte[] part, Draft draft) {
        fit(at, part.length);
        byte[] value = Parts.overwritten(draft.value(key), (int) at, part);
        draft.put(key, value, Txn.KEEP_TTL);
        return Reply.number(value.length);
    }

    private static void fit(long at, int bytes) {
        if (at > Limits.VALUE_MAX_BYTES - bytes) {
            throw new Mistake("ERR string exceeds maximum allowed size (4 MiB)");
        }
    }

    private static int bit(byte[][] words, Draft draft) {
        long at = bitPlace(words[2]);
        return Parts.bit(draft.value(words[1]), at);
    }

    private static Reply setBit(byte[][] words, Draft draft) {
        long at = bitPlace(words[2]);
        fit(at / 8, 1);
        Long bit = Txn.integer(words[3]);
        if (bit == null || bit != 0 && bit != 1) {
            throw new Mistake("ERR bit is not an integer or out of range");
        }
        byte[] old = draft.value(words[1]);
        draft.put(words[1], Parts.withBit(old, (int) at, bit == 1), Txn.KEEP_TTL);
        return Reply.number(Parts.bit(old, at));
    }

    private static long bitPlace(byte[] word) {
        Long at = Txn.integer(word);
        if (at == null || at < 0 || at >= BITS_MAX) {
            throw new Mistake("ERR bit offset is not an integer or out of range");
        }
        return at;
    }

    private static Reply subtract(byte[][] words, Draft draft) {
        long by = whole(words[2]);
        if (by == Long.MIN_VALUE) {
            throw new Mistake("ERR decrement would overflow");
        }
        return add(words[1], -by, draft);
    }

    private static Reply add(byte[] key, long by, Draft draft) {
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

    private static Reply addDecimal(byte[][] words, Draft draft) {
        if (new String(words[2], ISO_8859_1).matches("(?i)[+-]?inf(inity)?")) {
            throw new Mistake("ERR increment would produce NaN or Infinity");
        }
        BigDecimal by = decimal(words[2]);
        byte[] old = draft.value(words[1]);
        byte[] sum = Parts.text(old == null ? by : decimal(old).add(by)).getBytes(ISO_8859_1);
        draft.put(words[1], sum, Txn.KEEP_TTL);
        return Reply.bulk(sum);
    }

    private static BigDecimal decimal(byte[] word) {
        BigDecimal number = Parts.decimal(new String(word, ISO_8859_1));
        if (number == null) {
            throw new Mistake("ERR value is not a valid float");
        }
        return number;
    }

    private static Reply deleteAll(byte[][] words, Draft draft) {
        int deleted = 0;
        for (byte[] key : keys(words)) {
            if (draft.holds(Condition.exists(key))) {
                draft.delete(key);
                deleted++;
            }
        }
        return Reply.number(deleted);
    }

    private static Reply takeOut(byte[][] words, Draft draft) {
        byte[] old = draft.value(words[1]);
        if (old != null) {
            draft.delete(words[1]);
        }
        return Reply.bulk(old);
    }

    private static Reply deleteIf(byte[][] words, Draft draft) {
        byte[] key = words[1];
        if (words.length == 2) {
            return delete(draft, Condition.exists(key));
        }
        if (words.length != 4) {
            return Reply.wrongNumber(Verb.DELEX);
        }
        return switch (Verb.upper(words[2])) {
            case "IFEQ" -> delete(draft, Condition.value(key, words[3]));
            case "IFNE" -> delete(draft, Condition.exists(key), Condition.valueIsNot(key, words[3]));
            default -> Reply.error("ERR Invalid condition. Use IFEQ or IFNE");
        };
    }

    private static Reply delete(Draft draft, Condition... tests) {
        boolean met = Arrays.stream(tests).allMatch(draft::holds);
        if (met) {
            draft.delete(tests[0].key());
        }
        return Reply.flag(met);
    }

    private static Reply rename(byte[][] words, boolean replace, Draft draft) {
        if (!draft.exists(words[1])) {
            throw new Mistake("ERR no such key");
        }
        boolean moved = !Arrays.equals(words[1], words[2]) && copy(words[1], words[2], replace, draft);
        if (moved) {
            draft.delete(words[1]);
        }
        return replace ? Reply.OK : Reply.flag(moved);
    }

    private static Reply copy(byte[][] words, Draft draft) {
        boolean replace = false;
        int at = 3;
        while (at < words.length) {
            String option = Verb.upper(words[at++]);
            if (option.equals("REPLACE")) {
                replace = true;
            } else if (!option.equals("DB") || at == words.length) {
                throw new Mistake(Mistake.SYNTAX);
            } else if (whole(words[at++]) != 0) {
                throw new Mistake("ERR DB index is out of range");
            }
        }
        if (Arrays.equals(words[1], words[2])) {
            throw new Mistake("ERR source and destination objects are the same");
        }
        return Reply.flag(draft.exists(words[1]) && copy(words[1], words[2], replace, draft));
    }

    private static boolean copy(byte[] from, byte[] to, boolean replace, Draft draft) {
        byte[] value = draft.value(from);
        long ttlMs = draft.ttlMs(from);
        boolean free = replace || draft.holds(Condition.absent(to));
        if (free) {
            draft.put(to, value, ttlMs);
        }
        return free;
    }
}
