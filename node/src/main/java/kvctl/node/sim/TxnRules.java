package kvctl.node.sim;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import kvctl.check.Budget;
import kvctl.check.MinimumLoad;
import kvctl.check.TxnCheck;
import kvctl.check.TxnHistory;
import kvctl.check.TxnOperation;
import kvctl.check.TxnOperation.Outcome;
import kvctl.check.TxnWorkload;
import kvctl.check.Verdict;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Txn;

/**
 * Checks the responses and watch events that the clients of a {@link SimTxnWorkload} received. This is a black-box
 * check that does not inspect the nodes.
 */
final class TxnRules {
    private final TxnHistory history;

    /** The client that watches all keys. */
    private final Watcher whole;

    /**
     * The committed transactions, keyed by shard and version. Several share a version if some of them changed nothing.
     */
    private final Map<List<Long>, List<TxnOperation>> commits = new HashMap<>();

    private final List<TxnOperation> unknowns = new ArrayList<>();

    private TxnRules(TxnHistory history, Watcher whole) {
        this.history = history;
        this.whole = whole;
        for (TxnOperation op : history.operations()) {
            if (op.outcome() == Outcome.COMMITTED) {
                commits.computeIfAbsent(List.of((long) shardOf(op), op.answer().version()), at -> new ArrayList<>())
                        .add(op);
            } else if (op.outcome() == Outcome.UNKNOWN && op.txn() != null) {
                unknowns.add(op);
            }
        }
    }

    /**
     * Checks mutual exclusion of locks, atomicity of transactions, completeness of watches, and that no key expired
     * early.
     *
     * @param watchers the watch clients, of which the first must watch all keys
     */
    static void check(TxnHistory history, List<Watcher> watchers) {
        TxnRules rules = new TxnRules(history, watchers.get(0));
        rules.checkLocks();
        TxnCheck.Finding found = TxnCheck.check(history, Budget.USUAL, MinimumLoad.ANY);
        RuleViolation.unless(found.verdict().kind() == Verdict.Kind.OK, Rule.ALL_OR_NOTHING, "%s", found);
        for (Watcher watcher : watchers) {
            history.operations().forEach(op -> rules.checkIsTold(watcher, op));
            watcher.stretches().forEach(stretch -> rules.checkVersions(watcher, stretch));
        }
        watchers.get(0).stretches().forEach(rules::checkEnds);
    }

    static boolean givesEnd(Txn.Write write) {
        return write.number() > 0 && (write.action() == Txn.Action.PUT || write.action() == Txn.Action.EXPIRE);
    }

    private int shardOf(TxnOperation op) {
        return whole.shardOf(Load.bytes(op.tag()));
    }

    // --- locks ---

    private void checkLocks() {
        Map<String, TxnOperation> holders = new HashMap<>();
        history.operations().stream()
                .filter(op -> op.outcome() == Outcome.COMMITTED && takesLock(op))
                .sorted((one, other) ->
                        Long.compare(one.answer().version(), other.answer().version()))
                .forEach(op -> {
                    TxnOperation before = holders.put(op.tag(), op);
                    RuleViolation.unless(
                            before == null || heldUntilNs(before) <= op.endNs(),
                            Rule.ONE_HOLDER,
                            "%s while this still holds it: %s",
                            op,
                            before);
                });
    }

    private static boolean takesLock(TxnOperation op) {
        return op.txn().writes().stream()
                .anyMatch(write -> write.action() == Txn.Action.PUT
                        && TxnOperation.text(write.key()).endsWith(TxnWorkload.LOCK));
    }

    /**
     * Returns the time until which the holder can rely on a lock: until its TTL elapses on the fastest clock, or until
     * a client tries to release the lock or change its TTL.
     */
    private long heldUntilNs(TxnOperation taken) {
        Txn.Write put = taken.txn().writes().get(0);
        long untilNs = history.clocks().earliestEndNs(taken.startNs(), put.number());
        for (TxnOperation op : history.operations()) {
            if (op.txn() != null
                    && op.txn().conditions().stream().anyMatch(each -> Arrays.equals(each.value(), put.value()))) {
                untilNs = Math.min(untilNs, op.startNs());
            }
        }
        return untilNs;
    }

    // --- watches ---

    /**
     * Checks that a watch delivered the events implied by an operation's response: the value that a get returned, or
     * all changes of a committed transaction.
     */
    private void checkIsTold(Watcher watcher, TxnOperation op) {
        boolean isValue = op.outcome() == Outcome.READ && op.answer().value() != null;
        if (!isValue && !(op.outcome() == Outcome.COMMITTED && isSureToChange(op))) {
            return;
        }
        List<KeyEvent> events = watcher.events(shardOf(op), op.answer().version());
        if (events == null) {
            return;
        }
        boolean isTold = isValue
                ? !watcher.covers(KeyEvent.Kind.PUT, Load.bytes(op.key()))
                        || events.stream()
                                .anyMatch(
                                        event -> TxnOperation.text(event.key()).equals(op.key())
                                                && TxnOperation.text(event.value())
                                                        .equals(op.answer().value()))
                : fits(watcher, op, events);
        RuleViolation.unless(isTold, Rule.WATCH_TELLS_ALL, "%s is told %s for %s", watcher, SimText.of(events), op);
    }

    /**
     * Returns whether the transaction is certain to have changed something. A delete may find no key, and a new expiry
     * time may equal the old one.
     */
    private static boolean isSureToChange(TxnOperation op) {
        return op.txn().writes().stream()
                .anyMatch(write -> write.action() != Txn.Action.DELETE && write.action() != Txn.Action.EXPIRE);
    }

    /**
     * Checks that every watch event has a cause, that no shard version was skipped, and that all watches received the
     * same changes.
     */
    private void checkVersions(Watcher watcher, Watcher.Stretch stretch) {
        int shard = stretch.shard();
        for (long version = stretch.after() + 1; version <= stretch.upTo(); version++) {
            List<KeyEvent> events = watcher.events(shard, version);
            List<KeyEvent> ofWhole = whole.events(shard, version);
            String problem = null;
            if (events.isEmpty() ? watcher == whole : !isExplained(watcher, shard, events)) {
                problem = "which no transaction or end explains";
            } else if (ofWhole != null && !changes(watcher, ofWhole).equals(changes(watcher, events))) {
                problem = "but the watch of all keys " + SimText.of(ofWhole);
            }
            if (problem != null) {
                String format = "%s is told %s for version %d of shard %d, %s";
                throw new RuleViolation(
                        Rule.WATCH_TELLS_ALL, format.formatted(watcher, SimText.of(events), version, shard, problem));
            }
        }
    }

    private static List<String> changes(Watcher watcher, List<KeyEvent> events) {
        return SimText.of(events.stream()
                .filter(event -> event.kind() != KeyEvent.Kind.MESSAGE && watcher.covers(event.kind(), event.key()))
                .toList());
    }

    private boolean isExplained(Watcher watcher, int shard, List<KeyEvent> events) {
        KeyEvent first = events.get(0);
        if (first.kind() == KeyEvent.Kind.EXPIRE) {
            return events.size() == 1 && watcher.covers(first.kind(), first.key());
        }
        Predicate<TxnOperation> fits = op -> fits(watcher, op, events);
        return commits(shard, first.version()).stream().anyMatch(fits)
                || unknowns.stream().anyMatch(fits);
    }

    private List<TxnOperation> commits(int shard, long version) {
        return commits.getOrDefault(List.of((long) shard, version), List.of());
    }

    /**
     * Returns whether the events match the transaction: there must be one event for each watched key that it writes,
     * matching its first write to that key.
     */
    private static boolean fits(Watcher watcher, TxnOperation op, List<KeyEvent> events) {
        Map<String, Txn.Write> writes = new LinkedHashMap<>();
        for (Txn.Write write : op.txn().writes()) {
            if (watcher.covers(kind(write), write.key())) {
                writes.putIfAbsent(TxnOperation.text(write.key()), write);
            }
        }
        for (KeyEvent event : events) {
            Txn.Write write = writes.remove(TxnOperation.text(event.key()));
            if (write == null || kind(write) != event.kind() || !makes(op, write, TxnOperation.text(event.value()))) {
                return false;
            }
        }
        return writes.isEmpty();
    }

    private static KeyEvent.Kind kind(Txn.Write write) {
        return switch (write.action()) {
            case DELETE -> KeyEvent.Kind.DELETE;
            case PUBLISH -> KeyEvent.Kind.MESSAGE;
            default -> KeyEvent.Kind.PUT;
        };
    }

    private static boolean makes(TxnOperation op, Txn.Write write, String value) {
        return switch (write.action()) {
            case APPEND -> value.endsWith(TxnOperation.text(write.value()));
            case INCR ->
                op.outcome() == Outcome.UNKNOWN
                        || value.equals(Long.toString(op.answer().number()));
            case EXPIRE -> true;
            default -> value.equals(TxnOperation.text(write.value()));
        };
    }

    /**
     * Checks that no key expired before its TTL. A watch receives every expiry promptly, so this also catches early
     * expiries that no client read happened to observe.
     */
    private void checkEnds(Watcher.Stretch stretch) {
        Map<String, Long> earliestNs = new HashMap<>();
        whole.told(stretch.shard())
                .subMap(stretch.after(), false, stretch.upTo(), true)
                .forEach((version, told) -> {
                    for (KeyEvent event : told.events()) {
                        String key = TxnOperation.text(event.key());
                        Long notBeforeNs = earliestNs.remove(key);
                        RuleViolation.unless(
                                event.kind() != KeyEvent.Kind.EXPIRE
                                        || notBeforeNs == null
                                        || notBeforeNs <= told.atNs(),
                                Rule.NO_EARLY_END,
                                "%s has ended by %d ns, under version %d, but should live until %d ns",
                                key,
                                told.atNs(),
                                version,
                                notBeforeNs);
                    }
                    commits(stretch.shard(), version).stream()
                            .filter(TxnRules::isSureToChange)
                            .forEach(op -> op.txn().writes().stream()
                                    .filter(TxnRules::givesEnd)
                                    .forEach(write -> earliestNs.put(
                                            TxnOperation.text(write.key()),
                                            history.clocks().earliestEndNs(op.startNs(), write.number()))));
                });
    }
}
