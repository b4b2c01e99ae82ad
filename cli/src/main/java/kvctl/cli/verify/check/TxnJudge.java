package kvctl.cli.verify.check;

import java.util.List;
import kvctl.check.Budget;
import kvctl.check.MinimumLoad;
import kvctl.check.Operation;
import kvctl.check.TxnCheck;
import kvctl.check.TxnHistory;
import kvctl.check.Verdict;
import kvctl.cli.verify.workload.Timeline;

/** Judges the transactions that clients made on a real cluster. */
final class TxnJudge {
    /** Longer than most faults last, so that ends meet elections and moves. */
    static final int TTL_MAX_MS = 4_000;

    /** Clocks of sound machines differ by far less. */
    private static final long FAST_PERCENT = 1;

    private static final long SLACK_MS = 10;

    /** A fault that somebody else made is seen only with the next look at the cluster. */
    private static final long SEEN_LATE_NS = 1_000_000_000;

    private TxnJudge() {}

    /** A key that lives while a clock is bent may end at any time; all others must last. */
    static TxnHistory.Clocks clocks(Timeline timeline) {
        List<TxnHistory.Jump> jumps = timeline.faults().stream()
                .filter(fault -> fault.text().startsWith("clock "))
                .map(fault -> new TxnHistory.Jump(fault.fromNs() - SEEN_LATE_NS, fault.toNs(), TTL_MAX_MS))
                .toList();
        return new TxnHistory.Clocks(FAST_PERCENT, SLACK_MS, jumps);
    }

    static TxnCheck.Finding finding(TxnHistory history, MinimumLoad least) {
        return TxnCheck.check(history, Budget.USUAL, least);
    }

    /** The verdict with the times of what was seen, from which a {@link ReproScript} picks its faults. */
    static Verdict withWindow(TxnCheck.Finding finding, TxnHistory history) {
        List<Operation> window =
                new TxnHistory(finding.seen(), history.clocks()).outline().operations();
        Verdict verdict = finding.verdict();
        return new Verdict(
                verdict.kind(), verdict.key(), verdict.reason(), List.of(), window, false, verdict.counts(), false);
    }
}
