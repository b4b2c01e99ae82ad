package kvctl.check;

import java.util.HashMap;
import java.util.Map;
import kvctl.check.TxnOperation.Answer;
import kvctl.check.TxnOperation.Outcome;
import kvctl.protocol.Txn;

/**
 * The immutable sequential model of the keys that share one hash tag. It tracks the earliest time at which each key may
 * expire, but no latest time, because TTLs do not count down while the cluster is down.
 *
 * @param version the highest version that a commit has reported
 */
record TxnModel(Map<String, Cell> cells, long version) {
    static final TxnModel EMPTY = new TxnModel(Map.of(), 0);

    /** The earliest expiry time of a key without a TTL. */
    static final long NEVER = Long.MAX_VALUE;

    /**
     * The modeled state of one key: its value, version and earliest expiry time.
     *
     * @param version {@link Operation#NOT_TOLD} if no response has reported the version, in which case any version
     *     matches
     */
    record Cell(String value, long version, long earliestEndNs) {}

    /** Returns the state after a key has expired. */
    TxnModel without(String key) {
        Map<String, Cell> rest = new HashMap<>(cells);
        rest.remove(key);
        return new TxnModel(rest, version);
    }

    /**
     * Returns the state after applying an operation, or null if its response is impossible in this state. An operation
     * with an unknown outcome is assumed to take effect.
     */
    TxnModel step(TxnOperation op, TxnHistory.Clocks clocks) {
        if (op.txn() == null) {
            return isRead(op, cells.get(op.key()), clocks) ? this : null;
        }
        Answer answer = op.answer();
        int place = 0;
        for (Txn.Condition condition : op.txn().conditions()) {
            Cell cell = cells.get(TxnOperation.text(condition.key()));
            if (answer.outcome() == Outcome.UNMET && answer.number() == place++) {
                return may(false, condition, cell) && hasVersion(cell, answer.version()) ? this : null;
            }
            if (!may(true, condition, cell)) {
                return null;
            }
        }
        return written(op, clocks);
    }

    private static boolean isRead(TxnOperation op, Cell cell, TxnHistory.Clocks clocks) {
        Answer answer = op.answer();
        if (cell == null || answer.value() == null) {
            return cell == null && answer.value() == null;
        }
        boolean leavesEnough = answer.number() == 0
                ? cell.earliestEndNs == NEVER
                : cell.earliestEndNs != NEVER && op.endNs() + clocks.shortestNs(answer.number()) >= cell.earliestEndNs;
        return leavesEnough && cell.value.equals(answer.value()) && hasVersion(cell, answer.version());
    }

    private static boolean hasVersion(Cell cell, long version) {
        return cell == null
                ? version == 0
                : version != 0 && (cell.version == version || cell.version == Operation.NOT_TOLD);
    }

    /**
     * Returns whether a condition can evaluate to {@code holds}. Both results are possible if the model does not know
     * the key's version or remaining TTL.
     */
    private static boolean may(boolean holds, Txn.Condition condition, Cell cell) {
        long number = condition.number();
        return switch (condition.test()) {
            case VERSION_IS, VERSION_IS_NOT -> {
                boolean isOpen = cell != null && cell.version == Operation.NOT_TOLD && number != 0;
                yield isOpen || hasVersion(cell, number) == (holds == (condition.test() == Txn.Test.VERSION_IS));
            }
            case VALUE_IS, VALUE_IS_NOT -> {
                boolean same = cell != null && cell.value.equals(TxnOperation.text(condition.value()));
                yield same == (holds == (condition.test() == Txn.Test.VALUE_IS));
            }
            case TTL_BELOW, TTL_ABOVE -> {
                boolean endless = cell != null && cell.earliestEndNs == NEVER;
                boolean above = condition.test() == Txn.Test.TTL_ABOVE && number < Long.MAX_VALUE;
                yield cell == null ? !holds : !endless || holds == above;
            }
        };
    }

    private TxnModel written(TxnOperation op, TxnHistory.Clocks clocks) {
        Answer answer = op.answer();
        long taken = answer.outcome() == Outcome.COMMITTED ? answer.version() : Operation.NOT_TOLD;
        Map<String, Cell> after = new HashMap<>(cells);
        boolean changed = false;
        long sum = 0;
        for (Txn.Write write : op.txn().writes()) {
            String key = TxnOperation.text(write.key());
            Cell old = after.get(key);
            if (write.action() == Txn.Action.INCR) {
                Long added = sum(old, write.number());
                if (added == null) {
                    return answer.outcome() == Outcome.REFUSED ? this : null;
                }
                sum = added;
            }
            long endNs = write.number() > 0 ? clocks.earliestEndNs(op.startNs(), write.number()) : NEVER;
            Cell cell = cell(write, old, sum, taken, endNs);
            changed |= takesVersion(write, old, endNs);
            after.compute(key, (same, before) -> cell);
        }
        if (answer.outcome() == Outcome.UNKNOWN) {
            return new TxnModel(after, version);
        }
        boolean fits = answer.outcome() == Outcome.COMMITTED && sum == answer.number();
        boolean reportsKeyVersion = !changed
                && op.txn().isTtlUpdate()
                && hasVersion(cells.get(TxnOperation.text(op.txn().firstKey())), taken);
        boolean isInOrder = reportsKeyVersion || taken >= version + (changed ? 1 : 0);
        return fits && isInOrder ? new TxnModel(after, Math.max(version, taken)) : null;
    }

    /** Returns the state of a key after a write, or null if the key does not exist afterwards. */
    private static Cell cell(Txn.Write write, Cell old, long sum, long version, long endNs) {
        String value = TxnOperation.text(write.value());
        long keptNs = old == null ? NEVER : old.earliestEndNs;
        return switch (write.action()) {
            case PUT -> new Cell(value, version, write.number() == Txn.KEEP_TTL ? keptNs : endNs);
            case APPEND -> new Cell(old == null ? value : old.value + value, version, keptNs);
            case INCR -> new Cell(Long.toString(sum), version, keptNs);
            case EXPIRE -> {
                if (old == null || endNs == NEVER && keptNs == NEVER) {
                    yield old;
                }
                boolean isTold = takesVersion(write, old, endNs) || old.version == version;
                yield new Cell(old.value, isTold ? version : Operation.NOT_TOLD, endNs);
            }
            case DELETE -> null;
            case PUBLISH -> old;
        };
    }

    /**
     * Returns whether a write definitely changes its key and so needs a new version. Replacing one TTL with another may
     * yield the same expiry millisecond, which is not a change.
     */
    private static boolean takesVersion(Txn.Write write, Cell old, long endNs) {
        return switch (write.action()) {
            case PUT, APPEND, INCR, PUBLISH -> true;
            case DELETE -> old != null;
            case EXPIRE -> old != null && (endNs == NEVER) != (old.earliestEndNs == NEVER);
        };
    }

    /**
     * Returns the result of an increment, or null if it is rejected because the value is not an integer or the sum
     * overflows.
     */
    private static Long sum(Cell cell, long by) {
        Long number = cell == null ? Long.valueOf(0) : Txn.integer(TxnOperation.bytes(cell.value));
        try {
            return number == null ? null : Math.addExact(number, by);
        } catch (ArithmeticException overflow) {
            return null;
        }
    }
}
