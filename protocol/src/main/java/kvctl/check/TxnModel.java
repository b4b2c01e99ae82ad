package kvctl.check;

import java.util.HashMap;
import java.util.Map;
import kvctl.check.TxnOperation.Answer;
import kvctl.check.TxnOperation.Outcome;
import kvctl.protocol.Txn;
import org.jspecify.annotations.Nullable;

/**
 * The immutable sequential model of the keys that share one hash tag. It tracks the earliest time at which each key may
 * expire, but no latest time, because TTLs do not count down while the cluster is down.
 *
 * @param version the highest version that a commit has reported
 */
record TxnModel(Map<String, KeyState> keyStates, long version) {
    static final TxnModel EMPTY = new TxnModel(Map.of(), 0);

    /** The expiry time that stands for "never", used for a key without a TTL. */
    static final long NEVER = Long.MAX_VALUE;

    /**
     * The modeled state of one key: its value, version and earliest expiry time.
     *
     * @param version {@link Operation#NOT_TOLD} if no response has reported the version, in which case any version
     *     matches
     */
    record KeyState(String value, long version, long earliestExpiryNs) {}

    /** Returns the state after a key has expired. */
    TxnModel withKeyExpired(String key) {
        Map<String, KeyState> rest = new HashMap<>(keyStates);
        rest.remove(key);
        return new TxnModel(rest, version);
    }

    /**
     * Returns the state after applying an operation, or null if its response is impossible in this state. An operation
     * with an unknown outcome is assumed to take effect.
     */
    @Nullable
    TxnModel nextState(TxnOperation op, TxnHistory.Clocks clocks) {
        if (op.txn() == null) {
            return isValidRead(op, keyStates.get(op.key()), clocks) ? this : null;
        }
        Answer answer = op.answer();
        int conditionIndex = 0;
        for (Txn.Condition condition : op.txn().conditions()) {
            KeyState keyState = keyStates.get(TxnOperation.text(condition.key()));
            if (answer.outcome() == Outcome.UNMET && answer.number() == conditionIndex++) {
                return canConditionEvaluateTo(false, condition, keyState) && matchesVersion(keyState, answer.version())
                        ? this
                        : null;
            }
            if (!canConditionEvaluateTo(true, condition, keyState)) {
                return null;
            }
        }
        return applyWrites(op, clocks);
    }

    private static boolean isValidRead(TxnOperation op, @Nullable KeyState keyState, TxnHistory.Clocks clocks) {
        Answer answer = op.answer();
        if (keyState == null || answer.value() == null) {
            return keyState == null && answer.value() == null;
        }
        boolean ttlMatches = answer.number() == 0
                ? keyState.earliestExpiryNs == NEVER
                : keyState.earliestExpiryNs != NEVER
                        && op.endNs() + clocks.minRealDurationNs(answer.number()) >= keyState.earliestExpiryNs;
        return ttlMatches && keyState.value.equals(answer.value()) && matchesVersion(keyState, answer.version());
    }

    private static boolean matchesVersion(@Nullable KeyState keyState, long version) {
        return keyState == null
                ? version == 0
                : version != 0 && (keyState.version == version || keyState.version == Operation.NOT_TOLD);
    }

    /**
     * Returns whether a condition can evaluate to {@code holds}. Both results are possible if the model does not know
     * the key's version or remaining TTL.
     */
    private static boolean canConditionEvaluateTo(boolean holds, Txn.Condition condition, @Nullable KeyState keyState) {
        long number = condition.number();
        return switch (condition.test()) {
            case VERSION_IS, VERSION_IS_NOT -> {
                boolean isVersionUnknown = keyState != null && keyState.version == Operation.NOT_TOLD && number != 0;
                yield isVersionUnknown
                        || matchesVersion(keyState, number) == (holds == (condition.test() == Txn.Test.VERSION_IS));
            }
            case VALUE_IS, VALUE_IS_NOT -> {
                boolean same = keyState != null && keyState.value.equals(TxnOperation.text(condition.value()));
                yield same == (holds == (condition.test() == Txn.Test.VALUE_IS));
            }
            case TTL_BELOW, TTL_ABOVE -> {
                boolean hasNoTtl = keyState != null && keyState.earliestExpiryNs == NEVER;
                boolean above = condition.test() == Txn.Test.TTL_ABOVE && number < Long.MAX_VALUE;
                yield keyState == null ? !holds : !hasNoTtl || holds == above;
            }
            case ABSENT_SINCE -> keyState == null || !holds;
        };
    }

    private @Nullable TxnModel applyWrites(TxnOperation op, TxnHistory.Clocks clocks) {
        Answer answer = op.answer();
        long commitVersion = answer.outcome() == Outcome.COMMITTED ? answer.version() : Operation.NOT_TOLD;
        Map<String, KeyState> after = new HashMap<>(keyStates);
        boolean changed = false;
        long sum = 0;
        for (Txn.Write write : op.txn().writes()) {
            String key = TxnOperation.text(write.key());
            KeyState old = after.get(key);
            if (write.action() == Txn.Action.INCR) {
                Long added = tryIncrement(old, write.number());
                if (added == null) {
                    return answer.outcome() == Outcome.REFUSED ? this : null;
                }
                sum = added;
            }
            long expiryNs = write.number() > 0 ? clocks.earliestEndNs(op.startNs(), write.number()) : NEVER;
            KeyState keyState = applyWrite(write, old, sum, commitVersion, expiryNs);
            changed |= writeRequiresNewVersion(write, old, expiryNs);
            after.compute(key, (same, before) -> keyState);
        }
        if (answer.outcome() == Outcome.UNKNOWN) {
            return new TxnModel(after, version);
        }
        boolean resultMatches = answer.outcome() == Outcome.COMMITTED && sum == answer.number();
        boolean reportsKeyVersion = !changed
                && op.txn().isTtlUpdate()
                && matchesVersion(keyStates.get(TxnOperation.text(op.txn().firstKey())), commitVersion);
        boolean isInOrder = reportsKeyVersion || commitVersion >= version + (changed ? 1 : 0);
        return resultMatches && isInOrder ? new TxnModel(after, Math.max(version, commitVersion)) : null;
    }

    /** Returns the state of a key after a write, or null if the key does not exist afterwards. */
    private static @Nullable KeyState applyWrite(
            Txn.Write write, @Nullable KeyState old, long sum, long version, long expiryNs) {
        String value = TxnOperation.text(write.value());
        long oldExpiryNs = old == null ? NEVER : old.earliestExpiryNs;
        return switch (write.action()) {
            case PUT -> new KeyState(value, version, write.number() == Txn.KEEP_TTL ? oldExpiryNs : expiryNs);
            case APPEND -> new KeyState(old == null ? value : old.value + value, version, oldExpiryNs);
            case INCR -> new KeyState(Long.toString(sum), version, oldExpiryNs);
            case EXPIRE -> {
                if (old == null || expiryNs == NEVER && oldExpiryNs == NEVER) {
                    yield old;
                }
                boolean isVersionKnown = writeRequiresNewVersion(write, old, expiryNs) || old.version == version;
                yield new KeyState(old.value, isVersionKnown ? version : Operation.NOT_TOLD, expiryNs);
            }
            case DELETE -> null;
            case PUBLISH -> old;
        };
    }

    /**
     * Returns whether a write definitely changes its key and so needs a new version. Replacing one TTL with another may
     * yield the same expiry millisecond, which is not a change.
     */
    private static boolean writeRequiresNewVersion(Txn.Write write, @Nullable KeyState old, long expiryNs) {
        return switch (write.action()) {
            case PUT, APPEND, INCR, PUBLISH -> true;
            case DELETE -> old != null;
            case EXPIRE -> old != null && (expiryNs == NEVER) != (old.earliestExpiryNs == NEVER);
        };
    }

    /**
     * Returns the result of an increment, or null if it is rejected because the value is not an integer or the sum
     * overflows.
     */
    private static @Nullable Long tryIncrement(@Nullable KeyState keyState, long delta) {
        Long number = keyState == null ? Long.valueOf(0) : Txn.integer(TxnOperation.toLatin1Bytes(keyState.value));
        try {
            return number == null ? null : Math.addExact(number, delta);
        } catch (ArithmeticException overflow) {
            return null;
        }
    }
}
