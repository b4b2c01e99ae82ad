package kvctl.check;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Checks a history of transactions for linearizability. Each transaction must take effect atomically and at most once,
 * at some point between its invocation and its response. A key may expire once its TTL has elapsed, but not earlier and
 * not twice. Hash tags are independent, so each is searched separately. This class is thread-safe, and equal histories
 * get equal verdicts.
 */
public final class TxnCheck {
    private TxnCheck() {}

    /**
     * The result of checking a transaction history.
     *
     * @param verdict the verdict, in which hash tags take the place of keys and the operation lists are empty
     * @param seen the counterexample for a violation, sorted by invocation time: the impossible response, the
     *     operations around it and the last writes to its keys
     */
    public record Finding(Verdict verdict, List<TxnOperation> seen) {
        @Override
        public String toString() {
            return verdict + seen.stream().map(op -> "\n    " + op).collect(Collectors.joining());
        }
    }

    /**
     * Checks a transaction history. The verdict is {@code VIOLATED} if any hash tag has a violation, otherwise
     * {@code UNKNOWN} if a search exhausted its budget or the history does not meet the minimum load, and otherwise
     * {@code OK}.
     */
    public static Finding check(TxnHistory history, Budget budget, MinimumLoad load) {
        Map<String, List<TxnOperation>> tags = history.operations().stream()
                .collect(Collectors.groupingBy(TxnOperation::tag, TreeMap::new, Collectors.toList()));
        List<Finding> findings = tags.entrySet().stream()
                .map(tag -> new TxnLinearizationSearch(tag.getKey(), tag.getValue(), history.clocks()).run(budget))
                .toList();
        List<Finding> violated = filterByVerdictKind(findings, Verdict.Kind.VIOLATED);
        List<Finding> undecided = filterByVerdictKind(findings, Verdict.Kind.UNKNOWN);
        Finding worst = violated.isEmpty()
                ? undecided.isEmpty() ? checkMinimumLoad(history, load) : undecided.get(0)
                : violated.get(0);
        long unknown = history.operations().stream()
                .filter(op -> op.outcome() == TxnOperation.Outcome.UNKNOWN)
                .count();
        Verdict.Counts counts = new Verdict.Counts(
                tags.size(),
                history.operations().size(),
                unknown,
                0,
                0,
                tags.size(),
                violated.size(),
                undecided.size());
        return new Finding(worst.verdict().withCounts(counts), worst.seen());
    }

    private static List<Finding> filterByVerdictKind(List<Finding> findings, Verdict.Kind kind) {
        return findings.stream().filter(each -> each.verdict().kind() == kind).toList();
    }

    private static Finding checkMinimumLoad(TxnHistory history, MinimumLoad load) {
        Verdict verdict = load.missing(history.outline())
                .map(shortfall -> Verdict.unknown(null, shortfall))
                .orElse(Verdict.OK);
        return new Finding(verdict, List.of());
    }
}
