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

/** Judges what clients saw. */
public final class HistoryChecker {
    private static final int RETRY = 10;

    private HistoryChecker() {}

    /** The verdict; a search that was given up is done once more with a larger budget. */
    public static Verdict verdict(History history, MinimumLoad least) {
        return verdict(history, least, null);
    }

    /**
     * @param reads stale ones are judged for what they promise, all others are to be linearizable; null is one of those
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
     * The verdict on a history of another system, which may have begun with a value that it doesn't tell. If the
     * verdict depends on that, it is open, and the reason says how to settle it.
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
