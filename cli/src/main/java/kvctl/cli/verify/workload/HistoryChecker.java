package kvctl.cli.verify.workload;

import java.util.List;
import java.util.function.Function;
import kvctl.check.Budget;
import kvctl.check.FirstValue;
import kvctl.check.History;
import kvctl.check.Linearizability;
import kvctl.check.MinimumLoad;
import kvctl.check.Staleness;
import kvctl.check.Verdict;
import kvctl.cli.core.syntax.Words;
import kvctl.client.Reads;
import kvctl.protocol.Freshness;

/** Checks a recorded client history for linearizability or, with stale reads, for bounded staleness. */
public final class HistoryChecker {
    private static final int RETRY = 10;

    private HistoryChecker() {}

    /**
     * Checks a history for linearizability. If the search exhausts its budget, it is retried once with a larger one.
     */
    public static Verdict verdict(History history, MinimumLoad least) {
        return verdict(history, least, null);
    }

    /**
     * Checks a history against the guarantee of the given read consistency level.
     *
     * @param reads the consistency level; stale reads are checked against their staleness guarantee, and any other
     *     level, or null, requires linearizability
     */
    public static Verdict verdict(History history, MinimumLoad least, Reads reads) {
        boolean stale = reads != null && reads.level() == Freshness.Level.STALE;
        Function<Budget, Verdict> judge = budget -> stale
                ? Staleness.check(history, reads.maxAgeMs(), budget, least)
                : Linearizability.check(history, budget, least);
        Verdict verdict = judge.apply(Budget.USUAL);
        boolean givenUp = verdict.kind() == Verdict.Kind.UNKNOWN && verdict.key() != null;
        return givenUp ? judge.apply(Budget.USUAL.times(RETRY)) : verdict;
    }

    /**
     * Adjusts the verdict for an imported history, whose keys may have had initial values that it does not record. If
     * the verdict depends on such a value, the result is undecided and its reason tells the user how to specify the
     * value.
     */
    public static Verdict unlessItBegan(History history, Verdict verdict) {
        return FirstValue.explaining(history, verdict, Budget.USUAL)
                .map(first -> {
                    String value = first.isEmpty() ? "\"\"" : Words.quoted(first);
                    String reason = "'" + verdict.key() + "' held " + value
                            + " before any write of it. If that was the value at the"
                            + " beginning, add --initial " + value
                            + "; if the key did not exist, add --initial nil, and the verdict is"
                            + " 'violated'";
                    return new Verdict(
                            Verdict.Kind.UNKNOWN,
                            verdict.key(),
                            reason,
                            List.of(),
                            List.of(),
                            false,
                            verdict.counts(),
                            verdict.stale());
                })
                .orElse(verdict);
    }
}
