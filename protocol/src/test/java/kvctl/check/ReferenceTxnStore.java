package kvctl.check;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import kvctl.check.TxnOperation.Answer;
import kvctl.check.TxnOperation.Outcome;
import kvctl.protocol.Txn;
import kvctl.protocol.Txn.Condition;
import kvctl.protocol.Txn.Write;

/**
 * A reference implementation of a transactional store with two keys, which shares no code with the checker. It
 * generates histories by executing operations, and checks small histories by trying every order of operations and
 * expirations. Its clock is exact.
 */
final class ReferenceTxnStore {
    static final long MS = 1_000_000;

    private static final List<String> KEYS = List.of("{t}a", "{t}b");
    private static final long UNKNOWN_VERSION = -1;

    /**
     * The stored state of one key.
     *
     * @param expiryNs the expiry time, or 0 if the key has no TTL
     */
    private record StoredValue(String value, long version, long expiryNs) {}

    private final Map<String, StoredValue> rows;
    private long version;

    private ReferenceTxnStore(Map<String, StoredValue> rows, long version) {
        this.rows = new HashMap<>(rows);
        this.version = version;
    }

    /**
     * Generates a history of overlapping operations that take effect 2 ms apart. On average one in {@code oneUnknownIn}
     * has an unknown outcome, and half of those have no effect.
     */
    static List<TxnOperation> generateHistory(int seed, int count, int oneUnknownIn) {
        Random random = new Random(seed * 7919L);
        ReferenceTxnStore store = new ReferenceTxnStore(Map.of(), 0);
        List<TxnOperation> history = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            long nowNs = (100 + 2L * i) * MS;
            store.rows.values().removeIf(row -> row.expiryNs != 0 && row.expiryNs <= nowNs && random.nextBoolean());
            String key = KEYS.get(random.nextInt(2));
            Txn txn = random.nextInt(3) == 0 ? null : store.randomTxn(random, key, count > 10 ? i : random.nextInt(3));
            boolean isUnknown = random.nextInt(oneUnknownIn) == 0;
            long startNs = nowNs - random.nextInt(isUnknown ? 10 : 4) * MS;
            Answer answer = isUnknown && random.nextBoolean()
                    ? null
                    : txn == null ? store.get(key, nowNs) : store.execute(txn, nowNs, store.version + 1);
            long endNs = isUnknown ? Operation.OPEN : nowNs + random.nextInt(4) * MS;
            history.add(new TxnOperation(
                    i, txn == null ? key : null, txn, startNs, endNs, isUnknown ? Answer.of(Outcome.UNKNOWN) : answer));
        }
        return history;
    }

    private Txn randomTxn(Random random, String name, int number) {
        byte[] key = TxnOperation.toLatin1Bytes(name);
        byte[] other = TxnOperation.toLatin1Bytes(KEYS.get(1 - KEYS.indexOf(name)));
        byte[] value = TxnOperation.toLatin1Bytes("x" + number);
        byte[] currentValue = rows.containsKey(name) ? TxnOperation.toLatin1Bytes(rows.get(name).value) : value;
        long ttlMs = random.nextInt(8);
        return switch (random.nextInt(6)) {
            case 0 -> Txn.when(Condition.absent(key)).then(Write.put(key, value, ttlMs));
            case 1 ->
                Txn.when(Condition.exists(other), Condition.value(key, currentValue))
                        .then(Write.delete(key));
            case 2 -> Txn.of(Write.put(key, value, ttlMs), Write.put(other, value, ttlMs));
            case 3 -> Txn.of(Write.put(key, value), Write.incr(other, 1));
            case 4 -> Txn.of(Write.incr(key, 1 + random.nextInt(2)));
            default -> Txn.of(Write.put(key, value, Txn.KEEP_TTL));
        };
    }

    /**
     * Returns a copy of the history with one operation shifted in time or given a different response. The result may
     * still be linearizable.
     */
    static List<TxnOperation> mutateHistory(int seed, List<TxnOperation> history) {
        Random random = new Random(seed * 104_729L);
        List<TxnOperation> mutated = new ArrayList<>(history);
        int index = random.nextInt(history.size());
        TxnOperation op = history.get(index);
        Answer answer = op.answer();
        long shiftNs = random.nextBoolean() ? random.nextInt(-12, 12) * MS : 0;
        if (shiftNs == 0 && op.outcome() == Outcome.READ) {
            answer = answer.value() == null ? new Answer(Outcome.READ, "x0", 1, 0) : Answer.of(Outcome.READ);
        } else if (shiftNs == 0 && op.outcome() == Outcome.COMMITTED && answer.number() > 0) {
            answer = new Answer(Outcome.COMMITTED, null, answer.version(), answer.number() + 1);
        } else if (shiftNs == 0) {
            answer = Answer.of(op.outcome() == Outcome.COMMITTED ? Outcome.REFUSED : Outcome.FAILED);
        }
        long endNs = op.endNs() == Operation.OPEN ? op.endNs() : op.endNs() + shiftNs;
        mutated.set(index, new TxnOperation(index, op.key(), op.txn(), op.startNs() + shiftNs, endNs, answer));
        return mutated;
    }

    private Answer get(String key, long nowNs) {
        StoredValue row = rows.get(key);
        return row == null
                ? Answer.of(Outcome.READ)
                : new Answer(
                        Outcome.READ,
                        row.value,
                        row.version,
                        row.expiryNs == 0 ? 0 : Math.max(1, (row.expiryNs - nowNs) / MS));
    }

    private Answer execute(Txn txn, long nowNs, long newVersion) {
        for (int i = 0; i < txn.conditions().size(); i++) {
            Condition condition = txn.conditions().get(i);
            StoredValue row = rows.get(TxnOperation.text(condition.key()));
            boolean holds = condition.test() == Txn.Test.VALUE_IS
                    ? row != null && row.value.equals(TxnOperation.text(condition.value()))
                    : (row == null) == (condition.test() == Txn.Test.VERSION_IS);
            if (!holds) {
                return new Answer(Outcome.UNMET, null, row == null ? 0 : row.version, i);
            }
        }
        Map<String, StoredValue> after = new HashMap<>(rows);
        long sum = 0;
        for (Write write : txn.writes()) {
            String key = TxnOperation.text(write.key());
            StoredValue old = after.getOrDefault(key, new StoredValue("0", 0, 0));
            if (write.action() == Txn.Action.DELETE) {
                after.remove(key);
            } else if (write.action() == Txn.Action.PUT) {
                long expiryNs =
                        write.number() < 0 ? old.expiryNs : write.number() == 0 ? 0 : nowNs + write.number() * MS;
                after.put(key, new StoredValue(TxnOperation.text(write.value()), newVersion, expiryNs));
            } else if (old.value.startsWith("x")) {
                return Answer.of(Outcome.REFUSED);
            } else {
                sum = Long.parseLong(old.value) + write.number();
                after.put(key, new StoredValue("" + sum, newVersion, old.expiryNs));
            }
        }
        rows.clear();
        rows.putAll(after);
        version = newVersion == UNKNOWN_VERSION ? version : newVersion;
        return new Answer(Outcome.COMMITTED, null, newVersion, sum);
    }

    // --- brute-force linearizability check ---

    static boolean isLinearizable(List<TxnOperation> history) {
        List<TxnOperation> relevant = history.stream()
                .filter(op -> op.outcome() != Outcome.FAILED && (op.txn() != null || op.outcome() != Outcome.UNKNOWN))
                .toList();
        return new ReferenceTxnStore(Map.of(), 0).canLinearize(relevant, Long.MIN_VALUE);
    }

    /**
     * Returns whether the remaining operations can be linearized from this state. Each step occurs as early as
     * possible, and a TTL counts from the invocation.
     */
    private boolean canLinearize(List<TxnOperation> remaining, long nowNs) {
        if (remaining.stream().anyMatch(op -> op.endNs() < nowNs)) {
            return false;
        }
        if (remaining.stream().allMatch(op -> op.outcome() == Outcome.UNKNOWN)) {
            return true;
        }
        for (Map.Entry<String, StoredValue> row : rows.entrySet()) {
            ReferenceTxnStore next = new ReferenceTxnStore(rows, version);
            next.rows.remove(row.getKey());
            if (row.getValue().expiryNs != 0
                    && next.canLinearize(remaining, Math.max(nowNs, row.getValue().expiryNs))) {
                return true;
            }
        }
        for (TxnOperation op : remaining) {
            ReferenceTxnStore next = new ReferenceTxnStore(rows, version);
            List<TxnOperation> rest = remaining.stream()
                    .filter(other -> other.process() != op.process())
                    .toList();
            if (next.applyAndMatchResponse(op) && next.canLinearize(rest, Math.max(nowNs, op.startNs()))) {
                return true;
            }
        }
        return false;
    }

    private boolean applyAndMatchResponse(TxnOperation op) {
        Answer recorded = op.answer();
        boolean commits = recorded.outcome() == Outcome.COMMITTED;
        if (commits && recorded.version() <= version) {
            return false;
        }
        Answer actual = op.txn() == null
                ? get(op.key(), op.endNs())
                : execute(op.txn(), op.startNs(), commits ? recorded.version() : UNKNOWN_VERSION);
        boolean sameNumber = op.txn() == null
                ? (actual.number() == 0) == (recorded.number() == 0) && actual.number() <= recorded.number()
                : actual.number() == recorded.number();
        return recorded.outcome() == Outcome.UNKNOWN
                || actual.outcome() == recorded.outcome()
                        && Objects.equals(actual.value(), recorded.value())
                        && (actual.version() == recorded.version()
                                || actual.version() == UNKNOWN_VERSION && recorded.version() != 0)
                        && sameNumber;
    }
}
