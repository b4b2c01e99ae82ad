package kvctl.node.resp.command;

import kvctl.protocol.Txn;
import kvctl.protocol.Txn.Condition;

/** Implements {@code SET} and the related commands that replace a key's whole value together with its TTL. */
final class SetCommands {
    private SetCommands() {}

    /**
     * The parsed options of a {@code SET}. At most one kind of condition and one kind of expiry is allowed, although
     * each may be repeated.
     */
    private static final class Options {
        String testName;
        Condition test;
        String endName;
        byte[] end;
        boolean tellsOld;

        Options(byte[][] words) {
            int at = 3;
            while (at < words.length) {
                String name = RedisCommand.upper(words[at++]);
                switch (name) {
                    case "GET" -> tellsOld = true;
                    case "NX" -> test(name, Condition.absent(words[1]));
                    case "XX" -> test(name, Condition.exists(words[1]));
                    case "IFEQ" -> test(name, Condition.value(words[1], word(words, at++)));
                    case "IFNE" -> test(name, Condition.valueIsNot(words[1], word(words, at++)));
                    case "KEEPTTL" -> endName = only(endName, name);
                    case "EX", "PX", "EXAT", "PXAT" -> {
                        endName = only(endName, name);
                        end = word(words, at++);
                    }
                    default -> throw new RedisCommandException(RedisCommandException.SYNTAX);
                }
            }
        }

        private void test(String name, Condition newTest) {
            testName = only(testName, name);
            test = newTest;
        }

        private static String only(String before, String name) {
            if (before != null && !before.equals(name)) {
                throw new RedisCommandException(RedisCommandException.SYNTAX);
            }
            return name;
        }

        private static byte[] word(byte[][] words, int at) {
            if (at == words.length) {
                throw new RedisCommandException(RedisCommandException.SYNTAX);
            }
            return words[at];
        }
    }

    static Reply set(byte[][] words, OptimisticTxn draft) {
        byte[] key = words[1];
        Options options = new Options(words);
        long ttlMs = options.endName == null ? 0 : Txn.KEEP_TTL;
        if (options.end != null) {
            ttlMs = ExpiryCommands.Unit.valueOf(options.endName).positiveMs(RedisCommand.SET, options.end, draft);
        }
        Reply old = options.tellsOld ? Reply.bulk(draft.value(key)) : null;
        if (options.test != null && !draft.holds(options.test)) {
            return old == null ? Reply.NIL : old;
        }
        if (options.end != null && ttlMs == 0) {
            draft.delete(key);
        } else {
            draft.put(key, words[2], ttlMs);
        }
        return old == null ? Reply.OK : old;
    }

    static Reply setFor(ExpiryCommands.Unit unit, RedisCommand verb, byte[][] words, OptimisticTxn draft) {
        draft.put(words[1], words[3], unit.positiveMs(verb, words[2], draft));
        return Reply.OK;
    }

    static Reply swap(byte[][] words, OptimisticTxn draft) {
        byte[] old = draft.value(words[1]);
        draft.put(words[1], words[2], 0);
        return Reply.bulk(old);
    }

    static Reply setAll(byte[][] words, OptimisticTxn draft) {
        for (int i = 1; i < words.length; i += 2) {
            draft.put(words[i], words[i + 1], 0);
        }
        return Reply.OK;
    }

    static Reply setAllIfAbsent(byte[][] words, OptimisticTxn draft) {
        for (int i = 1; i < words.length; i += 2) {
            if (!draft.holds(Condition.absent(words[i]))) {
                return Reply.flag(false);
            }
        }
        setAll(words, draft);
        return Reply.flag(true);
    }
}
