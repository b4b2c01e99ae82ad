package kvctl.node.resp.command;

import kvctl.protocol.Txn;
import kvctl.protocol.Txn.Condition;
import org.jspecify.annotations.Nullable;

/** Implements {@code SET} and the related commands that replace a key's whole value together with its TTL. */
final class SetValueCommands {
    private SetValueCommands() {}

    /**
     * The parsed options of a {@code SET}. At most one kind of condition and one kind of expiry is allowed, although
     * each may be repeated.
     */
    private static final class SetOptions {
        String conditionName;

        @Nullable
        Condition condition;

        @Nullable
        String expiryOption;

        byte @Nullable [] expiryArg;
        boolean returnsOldValue;

        SetOptions(byte[][] args) {
            int index = 3;
            while (index < args.length) {
                String name = RedisCommand.toUpperCase(args[index++]);
                switch (name) {
                    case "GET" -> returnsOldValue = true;
                    case "NX" -> setCondition(name, Condition.absent(args[1]));
                    case "XX" -> setCondition(name, Condition.exists(args[1]));
                    case "IFEQ" -> setCondition(name, Condition.value(args[1], requireArg(args, index++)));
                    case "IFNE" -> setCondition(name, Condition.valueIsNot(args[1], requireArg(args, index++)));
                    case "KEEPTTL" -> expiryOption = requireNoConflict(expiryOption, name);
                    case "EX", "PX", "EXAT", "PXAT" -> {
                        expiryOption = requireNoConflict(expiryOption, name);
                        expiryArg = requireArg(args, index++);
                    }
                    default -> throw new RedisCommandException(RedisCommandException.SYNTAX_ERROR);
                }
            }
        }

        private void setCondition(String name, Condition newCondition) {
            conditionName = requireNoConflict(conditionName, name);
            condition = newCondition;
        }

        private static String requireNoConflict(@Nullable String previous, String name) {
            if (previous != null && !previous.equals(name)) {
                throw new RedisCommandException(RedisCommandException.SYNTAX_ERROR);
            }
            return name;
        }

        private static byte[] requireArg(byte[][] args, int index) {
            if (index == args.length) {
                throw new RedisCommandException(RedisCommandException.SYNTAX_ERROR);
            }
            return args[index];
        }
    }

    static Reply set(byte[][] args, OptimisticTxn txn) {
        byte[] key = args[1];
        SetOptions options = new SetOptions(args);
        long ttlMs = options.expiryOption == null ? 0 : Txn.KEEP_TTL;
        if (options.expiryArg != null) {
            ttlMs = ExpiryCommands.ExpiryFormat.valueOf(options.expiryOption)
                    .parsePositiveTtlMs(RedisCommand.SET, options.expiryArg, txn);
        }
        Reply old = options.returnsOldValue ? Reply.ofBulkString(txn.value(key)) : null;
        if (options.condition != null && !txn.checkCondition(options.condition)) {
            return old == null ? Reply.NIL : old;
        }
        if (options.expiryArg != null && ttlMs == 0) {
            txn.delete(key);
        } else {
            txn.put(key, args[2], ttlMs);
        }
        return old == null ? Reply.OK : old;
    }

    static Reply setWithTtl(ExpiryCommands.ExpiryFormat unit, RedisCommand command, byte[][] args, OptimisticTxn txn) {
        txn.put(args[1], args[3], unit.parsePositiveTtlMs(command, args[2], txn));
        return Reply.OK;
    }

    static Reply getAndSet(byte[][] args, OptimisticTxn txn) {
        byte[] old = txn.value(args[1]);
        txn.put(args[1], args[2], 0);
        return Reply.ofBulkString(old);
    }

    static Reply setAll(byte[][] args, OptimisticTxn txn) {
        for (int i = 1; i < args.length; i += 2) {
            txn.put(args[i], args[i + 1], 0);
        }
        return Reply.OK;
    }

    static Reply setAllIfAbsent(byte[][] args, OptimisticTxn txn) {
        for (int i = 1; i < args.length; i += 2) {
            if (!txn.checkCondition(Condition.absent(args[i]))) {
                return Reply.ofBoolean(false);
            }
        }
        setAll(args, txn);
        return Reply.ofBoolean(true);
    }
}
