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
final class TxnResultChecker {
    private final TxnHistory history;

    /** The client that watches all keys. */
    private final WatchRecorder allKeysWatcher;

    /**
     * The committed transactions, keyed by shard and version. Several share a version if some of them changed nothing.
     */
    private final Map<List<Long>, List<TxnOperation>> commits = new HashMap<>();

    private final List<TxnOperation> unknownTxns = new ArrayList<>();

    private TxnResultChecker(TxnHistory history, WatchRecorder allKeysWatcher) {
        this.history = history;
        this.allKeysWatcher = allKeysWatcher;
        for (TxnOperation op : history.operations()) {
            if (op.outcome() == Outcome.COMMITTED) {
                commits.computeIfAbsent(List.of((long) shardOf(op), op.answer().version()), at -> new ArrayList<>())
                        .add(op);
            } else if (op.outcome() == Outcome.UNKNOWN && op.txn() != null) {
                unknownTxns.add(op);
            }
        }
    }

    /**
     * Checks mutual exclusion of locks, atomicity of transactions, completeness of watches, and that no key expired
     * early.
     *
     * @param watchers the watch clients, of which the first must watch all keys
     */
    static void check(TxnHistory history, List<WatchRecorder> watchers) {
        TxnResultChecker checker = new TxnResultChecker(history, watchers.get(0));
        checker.checkMutualExclusion();
        TxnCheck.Finding found = TxnCheck.check(history, Budget.USUAL, MinimumLoad.ANY);
        RuleViolationException.throwUnless(
                found.verdict().kind() == Verdict.Kind.OK
                        || history.operations().isEmpty(),
                ClusterRule.ALL_OR_NOTHING,
                "%s",
                found);
        for (WatchRecorder watcher : watchers) {
            history.operations().forEach(op -> checker.checkWatchEventsDelivered(watcher, op));
            watcher.fullyWatchedVersionRanges().forEach(range -> checker.checkWatchEventsInRange(watcher, range));
        }
        watchers.get(0).fullyWatchedVersionRanges().forEach(checker::checkNoEarlyExpiry);
    }

    static boolean setsTtl(Txn.Write write) {
        return write.number() > 0 && (write.action() == Txn.Action.PUT || write.action() == Txn.Action.EXPIRE);
    }

    private int shardOf(TxnOperation op) {
        return allKeysWatcher.shardOf(SimWorkload.toLatin1Bytes(op.tag()));
    }

    // --- locks ---

    private void checkMutualExclusion() {
        Map<String, TxnOperation> holders = new HashMap<>();
        history.operations().stream()
                .filter(op -> op.outcome() == Outcome.COMMITTED && acquiresLock(op))
                .sorted((one, other) ->
                        Long.compare(one.answer().version(), other.answer().version()))
                .forEach(op -> {
                    TxnOperation before = holders.put(op.tag(), op);
                    RuleViolationException.throwUnless(
                            before == null || lockValidUntilNs(before) <= op.endNs(),
                            ClusterRule.ONE_HOLDER,
                            "%s acquired a lock that is still held by %s",
                            op,
                            before);
                });
    }

    private static boolean acquiresLock(TxnOperation op) {
        return op.txn().writes().stream()
                .anyMatch(write -> write.action() == Txn.Action.PUT
                        && TxnOperation.text(write.key()).endsWith(TxnWorkload.LOCK));
    }

    /**
     * Returns the time until which the holder can rely on a lock: until its TTL elapses on the fastest clock, or until
     * a client tries to release the lock or change its TTL.
     */
    private long lockValidUntilNs(TxnOperation acquisition) {
        Txn.Write put = acquisition.txn().writes().get(0);
        long untilNs = history.clocks().earliestEndNs(acquisition.startNs(), put.number());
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
    private void checkWatchEventsDelivered(WatchRecorder watcher, TxnOperation op) {
        boolean isValue = op.outcome() == Outcome.READ && op.answer().value() != null;
        if (!isValue && !(op.outcome() == Outcome.COMMITTED && definitelyChangesData(op))) {
            return;
        }
        List<KeyEvent> events = watcher.eventsAtVersion(shardOf(op), op.answer().version());
        if (events == null) {
            return;
        }
        boolean delivered = isValue
                ? !watcher.isSubscribedToEvent(KeyEvent.Kind.PUT, SimWorkload.toLatin1Bytes(op.key()))
                        || events.stream()
                                .anyMatch(
                                        event -> TxnOperation.text(event.key()).equals(op.key())
                                                && TxnOperation.text(event.value())
                                                        .equals(op.answer().value()))
                : eventsMatchTxn(watcher, op, events);
        RuleViolationException.throwUnless(
                delivered,
                ClusterRule.WATCH_TELLS_ALL,
                "%s received %s for %s",
                watcher,
                TraceFormatter.format(events),
                op);
    }

    /**
     * Returns whether the transaction is certain to have changed something. A delete may find no key, and a new expiry
     * time may equal the old one.
     */
    private static boolean definitelyChangesData(TxnOperation op) {
        return op.txn().writes().stream()
                .anyMatch(write -> write.action() != Txn.Action.DELETE && write.action() != Txn.Action.EXPIRE);
    }

    /**
     * Checks that every watch event is explained by a transaction or an expiry, that no shard version was skipped, and
     * that all watches received the same changes.
     */
    private void checkWatchEventsInRange(WatchRecorder watcher, WatchRecorder.VersionRange range) {
        int shard = range.shard();
        for (long version = range.after() + 1; version <= range.upTo(); version++) {
            List<KeyEvent> events = watcher.eventsAtVersion(shard, version);
            List<KeyEvent> allKeysEvents = allKeysWatcher.eventsAtVersion(shard, version);
            String problem = null;
            if (events.isEmpty() ? watcher == allKeysWatcher : !areEventsCausedByTxnOrExpiry(watcher, shard, events)) {
                problem = "which no transaction or expiry explains";
            } else if (allKeysEvents != null
                    && !formatWatchedChanges(watcher, allKeysEvents).equals(formatWatchedChanges(watcher, events))) {
                problem = "but the watch of all keys received " + TraceFormatter.format(allKeysEvents);
            }
            if (problem != null) {
                String format = "%s received %s for version %d of shard %d, %s";
                throw new RuleViolationException(
                        ClusterRule.WATCH_TELLS_ALL,
                        format.formatted(watcher, TraceFormatter.format(events), version, shard, problem));
            }
        }
    }

    private static List<String> formatWatchedChanges(WatchRecorder watcher, List<KeyEvent> events) {
        return TraceFormatter.format(events.stream()
                .filter(event ->
                        event.kind() != KeyEvent.Kind.MESSAGE && watcher.isSubscribedToEvent(event.kind(), event.key()))
                .toList());
    }

    private boolean areEventsCausedByTxnOrExpiry(WatchRecorder watcher, int shard, List<KeyEvent> events) {
        KeyEvent first = events.get(0);
        if (first.kind() == KeyEvent.Kind.EXPIRE) {
            return events.size() == 1 && watcher.isSubscribedToEvent(first.kind(), first.key());
        }
        Predicate<TxnOperation> matches = op -> eventsMatchTxn(watcher, op, events);
        return txnsCommittedAtShardVersion(shard, first.version()).stream().anyMatch(matches)
                || unknownTxns.stream().anyMatch(matches);
    }

    private List<TxnOperation> txnsCommittedAtShardVersion(int shard, long version) {
        return commits.getOrDefault(List.of((long) shard, version), List.of());
    }

    /**
     * Returns whether the events match the transaction: there must be one event for each watched key that it writes,
     * matching its first write to that key.
     */
    private static boolean eventsMatchTxn(WatchRecorder watcher, TxnOperation op, List<KeyEvent> events) {
        Map<String, Txn.Write> writes = new LinkedHashMap<>();
        for (Txn.Write write : op.txn().writes()) {
            if (watcher.isSubscribedToEvent(eventKindOf(write), write.key())) {
                writes.putIfAbsent(TxnOperation.text(write.key()), write);
            }
        }
        for (KeyEvent event : events) {
            Txn.Write write = writes.remove(TxnOperation.text(event.key()));
            if (write == null
                    || eventKindOf(write) != event.kind()
                    || !canWriteProduceValue(op, write, TxnOperation.text(event.value()))) {
                return false;
            }
        }
        return writes.isEmpty();
    }

    private static KeyEvent.Kind eventKindOf(Txn.Write write) {
        return switch (write.action()) {
            case DELETE -> KeyEvent.Kind.DELETE;
            case PUBLISH -> KeyEvent.Kind.MESSAGE;
            default -> KeyEvent.Kind.PUT;
        };
    }

    private static boolean canWriteProduceValue(TxnOperation op, Txn.Write write, String value) {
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
    private void checkNoEarlyExpiry(WatchRecorder.VersionRange range) {
        Map<String, Long> earliestNs = new HashMap<>();
        allKeysWatcher
                .receivedEvents(range.shard())
                .subMap(range.after(), false, range.upTo(), true)
                .forEach((version, batch) -> {
                    for (KeyEvent event : batch.eventsAt()) {
                        String key = TxnOperation.text(event.key());
                        Long notBeforeNs = earliestNs.remove(key);
                        RuleViolationException.throwUnless(
                                event.kind() != KeyEvent.Kind.EXPIRE
                                        || notBeforeNs == null
                                        || notBeforeNs <= batch.atNs(),
                                ClusterRule.NO_EARLY_END,
                                "%s had expired by %d ns, at version %d, but should have lived until %d" + " ns",
                                key,
                                batch.atNs(),
                                version,
                                notBeforeNs);
                    }
                    txnsCommittedAtShardVersion(range.shard(), version).stream()
                            .filter(TxnResultChecker::definitelyChangesData)
                            .forEach(op -> op.txn().writes().stream()
                                    .filter(TxnResultChecker::setsTtl)
                                    .forEach(write -> earliestNs.put(
                                            TxnOperation.text(write.key()),
                                            history.clocks().earliestEndNs(op.startNs(), write.number()))));
                });
    }
}
