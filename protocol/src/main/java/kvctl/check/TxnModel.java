package kvctl.check;

import java.util.HashMap;
import java.util.Map;
import kvctl.check.TxnOperation.Answer;
import kvctl.check.TxnOperation.Outcome;
import kvctl.protocol.Txn;

/**
 * The model of the keys of one tag; never changes. It knows when a key may end at the earliest, but not when it must: a cluster
 * that is down does not count the time.
 *
 * @param version the highest one that a commit has told
 */
record TxnModel(Map<String, Cell> cells, long version) {
    static final TxnModel EMPTY = new TxnModel(Map.of(), 0);

    /** The earliest end of a key that has none. */
    static final long NEVER = Long.MAX_VALUE;

    /** @param version {@link Operation#NOT_TOLD} where no answer has told it: any version fits then */
    record Cell(String value, long version, long earliestEndNs) {}

    /** The state after a key has ended. */
    TxnModel without(String key) {
        Map<String, Cell> rest = new HashMap<>(cells);
        rest.remove(key);
        return new TxnModel(rest, version);
    }

    /** The state after an operation, which takes effect if its outcome is unknown; null if its answer is impossible here. */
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

    /** Whether a condition may come out so; both are possible where the model lacks the version or the time left. */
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

    /** The key after a write; null: there is none. */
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

    /** Whether a write is sure to change its key. A new end may fall on the same ms as the old one, which is no change. */
    private static boolean takesVersion(Txn.Write write, Cell old, long endNs) {
        return switch (write.action()) {
            case PUT, APPEND, INCR, PUBLISH -> true;
            case DELETE -> old != null;
            case EXPIRE -> old != null && (endNs == NEVER) != (old.earliestEndNs == NEVER);
        };
    }

    /** Null: the increment is refused. */
    private static Long sum(Cell cell, long by) {
        Long number = cell == null ? Long.valueOf(0) : Txn.integer(TxnOperation.bytes(cell.value));
        try {
            return number == null ? null : Math.addExact(number, by);
        } catch (ArithmeticException overflow) {
            return null;
        }
    }
}
