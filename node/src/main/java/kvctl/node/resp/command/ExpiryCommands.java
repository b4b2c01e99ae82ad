package kvctl.node.resp.command;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import kvctl.protocol.Limits;
import kvctl.protocol.Txn.Condition;

/**
 * Implements the commands that set or read a key's TTL. A shard stores only durations, so absolute expiry times are
 * converted here with this node's wall clock.
 */
final class ExpiryCommands {
    private static final List<String> OPTIONS = List.of("NX", "XX", "GT", "LT");

    /**
     * The largest tolerance when expiry times are compared. It is half a second, so that timestamps in whole seconds
     * compare exactly.
     */
    private static final long MAX_TOLERANCE_MS = 500;

    /** Limits the tolerance for a millisecond timestamp to 5% of the TTL, so that a short TTL can still be extended. */
    private static final long TOLERANCE_DIVISOR = 20;

    private ExpiryCommands() {}

    /**
     * The ways to specify an expiry: relative or absolute, in seconds or milliseconds. The constants are named after
     * the options of {@code SET}.
     */
    enum Unit {
        EX(1000, false, RedisCommand.EXPIRE, RedisCommand.TTL),
        PX(1, false, RedisCommand.PEXPIRE, RedisCommand.PTTL),
        EXAT(1000, true, RedisCommand.EXPIREAT, RedisCommand.EXPIRETIME),
        PXAT(1, true, RedisCommand.PEXPIREAT, RedisCommand.PEXPIRETIME);

        final RedisCommand setter;
        final RedisCommand getter;
        private final int ms;
        private final boolean isDate;

        Unit(int ms, boolean isDate, RedisCommand setter, RedisCommand getter) {
            this.ms = ms;
            this.isDate = isDate;
            this.setter = setter;
            this.getter = getter;
        }

        /**
         * Parses an expiry argument and returns the milliseconds from now until that time, or 0 if it has already
         * passed.
         */
        long leftMs(RedisCommand verb, byte[] word, OptimisticTxn draft) {
            long now = draft.dateMs();
            try {
                long date = Math.addExact(Math.multiplyExact(KeyCommands.whole(word), ms), isDate ? 0 : now);
                return date <= now ? 0 : Math.min(date - now, Limits.MAX_TTL_MS);
            } catch (ArithmeticException e) {
                throw invalid(verb);
            }
        }

        /**
         * Parses an expiry argument like {@link #parseTtlMs}, but rejects zero and negative numbers, as {@code SET} and
         * {@code GETEX} do.
         */
        long positiveMs(RedisCommand verb, byte[] word, OptimisticTxn draft) {
            if (KeyCommands.whole(word) <= 0) {
                throw invalid(verb);
            }
            return leftMs(verb, word, draft);
        }

        /**
         * Returns by how much an absolute time must differ from a key's expiry to count as earlier or later. The stored
         * expiry is delayed by the latency of the write that set it, and the comparison by its own latency, so equal
         * timestamps never match exactly.
         */
        long toleranceMs(long ttlMs) {
            if (!isDate || ttlMs == 0) {
                return 0;
            }
            return this == EXAT ? MAX_TOLERANCE_MS : Math.min(MAX_TOLERANCE_MS, ttlMs / TOLERANCE_DIVISOR);
        }

        private static RedisCommandException invalid(RedisCommand verb) {
            return new RedisCommandException("ERR invalid expire time in '" + verb.lower() + "' command");
        }
    }

    static Reply tell(Unit unit, byte[] key, OptimisticTxn draft) {
        if (!draft.exists(key)) {
            return Reply.number(-2);
        }
        long ttlMs = draft.ttlMs(key);
        return Reply.number(ttlMs == 0 ? -1 : (ttlMs + (unit.isDate ? draft.dateMs() : 0) + unit.ms / 2) / unit.ms);
    }

    static Reply expire(Unit unit, byte[][] words, OptimisticTxn draft) {
        byte[] key = words[1];
        Set<String> options = options(words);
        long ttlMs = unit.leftMs(unit.setter, words[2], draft);
        long toleranceMs = draft.hasSetTtl(key) ? 0 : unit.toleranceMs(ttlMs);
        boolean met = draft.holds(Condition.exists(key))
                && (!options.contains("NX") || draft.holds(Condition.hasNoTtl(key)))
                && (!options.contains("XX") || draft.holds(Condition.hasTtl(key)))
                && (!options.contains("GT") || draft.holds(Condition.ttlBelow(key, Math.max(0, ttlMs - toleranceMs))))
                && (!options.contains("LT") || draft.holds(Condition.ttlAbove(key, ttlMs + toleranceMs)));
        if (met) {
            end(key, ttlMs, draft);
        }
        return Reply.flag(met);
    }

    private static Set<String> options(byte[][] words) {
        Set<String> options = new HashSet<>();
        for (int i = 3; i < words.length; i++) {
            if (!OPTIONS.contains(RedisCommand.upper(words[i]))) {
                throw new RedisCommandException(
                        "ERR Unsupported option " + new String(words[i], 0, Math.min(words[i].length, 128), UTF_8));
            }
            options.add(RedisCommand.upper(words[i]));
        }
        if (options.contains("NX") && options.size() > 1) {
            throw new RedisCommandException("ERR NX and XX, GT or LT options at the same time are not compatible");
        }
        if (options.contains("GT") && options.contains("LT")) {
            throw new RedisCommandException("ERR GT and LT options at the same time are not compatible");
        }
        return options;
    }

    private static void end(byte[] key, long leftMs, OptimisticTxn draft) {
        if (leftMs == 0) {
            draft.delete(key);
        } else {
            draft.expire(key, leftMs);
        }
    }

    static Reply persist(byte[][] words, OptimisticTxn draft) {
        boolean ends = draft.holds(Condition.hasTtl(words[1]));
        if (ends) {
            draft.expire(words[1], 0);
        }
        return Reply.flag(ends);
    }

    static Reply getAndExpire(byte[][] words, OptimisticTxn draft) {
        String option = words.length > 2 ? RedisCommand.upper(words[2]) : "";
        boolean persists = words.length == 3 && option.equals("PERSIST");
        boolean expires = words.length == 4
                && Arrays.stream(Unit.values()).anyMatch(unit -> unit.name().equals(option));
        if (words.length > 2 && !persists && !expires) {
            throw new RedisCommandException(RedisCommandException.SYNTAX);
        }
        byte[] value = draft.value(words[1]);
        if (value != null && expires) {
            end(words[1], Unit.valueOf(option).positiveMs(RedisCommand.GETEX, words[3], draft), draft);
        } else if (value != null && persists) {
            persist(words, draft);
        }
        return Reply.bulk(value);
    }
}
