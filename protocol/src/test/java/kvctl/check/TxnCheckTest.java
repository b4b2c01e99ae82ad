package kvctl.check;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.BufferedInputStream;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import kvctl.check.TxnOperation.Answer;
import kvctl.check.TxnOperation.Outcome;
import kvctl.protocol.Txn;
import kvctl.protocol.Txn.Condition;
import kvctl.protocol.Txn.Write;
import org.junit.jupiter.api.Test;

/** Tests the transaction checker against a brute-force checker, and with histories that each exercise one guarantee. */
class TxnCheckTest {
    private static final long MS = ReferenceTxnStore.MS;
    private static final TxnHistory.Clocks EXACT_CLOCKS = new TxnHistory.Clocks(0, 0, List.of());
    private static final byte[] A = TxnOperation.toBytes("{t}a");
    private static final byte[] B = TxnOperation.toBytes("{t}b");
    private static final byte[] X = TxnOperation.toBytes("x");
    private static final byte[] Y = TxnOperation.toBytes("y");

    private static TxnCheck.Finding check(TxnHistory.Clocks clocks, List<TxnOperation> operations) {
        return TxnCheck.check(new TxnHistory(operations, clocks), Budget.USUAL, MinimumLoad.ANY);
    }

    private static boolean isOk(TxnOperation... operations) {
        return check(EXACT_CLOCKS, List.of(operations)).verdict().kind() == Verdict.Kind.OK;
    }

    private static TxnOperation commit(long atMs, Txn txn, long version, long sum) {
        Answer answer = new Answer(Outcome.COMMITTED, null, version, sum);
        return new TxnOperation(1, null, txn, atMs * MS, (atMs + 1) * MS, answer);
    }

    private static TxnOperation unknown(long atMs, Txn txn) {
        return new TxnOperation(2, null, txn, atMs * MS, Operation.OPEN, Answer.of(Outcome.UNKNOWN));
    }

    private static TxnOperation get(long atMs, byte[] key, String value, long version, long remainingTtlMs) {
        Answer answer = new Answer(Outcome.READ, value, version, remainingTtlMs);
        return new TxnOperation(3, TxnOperation.text(key), null, atMs * MS, (atMs + 1) * MS, answer);
    }

    @Test
    void agreesWithBruteForceOnSmallHistories() {
        int violated = 0;
        for (int seed = 0; seed < 10_000; seed++) {
            List<TxnOperation> history = ReferenceTxnStore.generateHistory(seed, 2 + seed % 6, 5);
            if (seed % 4 == 0) {
                assertThat(check(EXACT_CLOCKS, history).verdict().kind())
                        .as("seed %d, which a store has run: %s", seed, history)
                        .isEqualTo(Verdict.Kind.OK);
            }
            history = ReferenceTxnStore.mutate(seed, history);
            boolean isLinearizable = ReferenceTxnStore.isLinearizable(history);
            assertThat(check(EXACT_CLOCKS, history).verdict().kind())
                    .as("seed %d: %s", seed, history)
                    .isEqualTo(isLinearizable ? Verdict.Kind.OK : Verdict.Kind.VIOLATED);
            violated += isLinearizable ? 0 : 1;
        }
        assertThat(violated).isBetween(2_000, 8_000);
    }

    @Test
    void decidesLongValidAndInvalidHistoriesWithUnknownOutcomes() {
        List<TxnOperation> history = new ArrayList<>(ReferenceTxnStore.generateHistory(1, 5_000, 300));
        assertThat(history).filteredOn(op -> op.outcome() == Outcome.UNKNOWN).hasSizeGreaterThan(8);
        assertThat(check(EXACT_CLOCKS, history).verdict().kind()).isEqualTo(Verdict.Kind.OK);
        history.add(get(1_000_000, A, "never written", 7, 0));
        assertThat(check(EXACT_CLOCKS, history).verdict().kind()).isEqualTo(Verdict.Kind.VIOLATED);
        Verdict exhausted = TxnCheck.check(new TxnHistory(history, EXACT_CLOCKS), Budget.steps(100), MinimumLoad.ANY)
                .verdict();
        assertThat(exhausted.kind()).isEqualTo(Verdict.Kind.UNKNOWN);
        assertThat(exhausted.reason()).startsWith("gave up '{t}'");
    }

    @Test
    void noOpTtlUpdateMayReportCurrentKeyVersion() {
        TxnOperation putA = commit(0, Txn.of(Write.put(A, X)), 2, 0);
        TxnOperation putB = commit(10, Txn.of(Write.put(B, X)), 3, 0);
        assertThat(isOk(putA, putB, commit(20, Txn.of(Write.persist(A)), 2, 0))).isTrue();
        assertThat(isOk(putA, putB, commit(20, Txn.of(Write.persist(A)), 1, 0))).isFalse();
        assertThat(isOk(putA, putB, commit(20, Txn.of(Write.expire(A, 100)), 2, 0)))
                .isFalse();
    }

    @Test
    void keyMayExpireOnlyAfterItsTtlAndNeverReappears() {
        TxnOperation put = commit(0, Txn.of(Write.put(A, X, 100)), 1, 0);
        assertThat(isOk(put, get(99, A, null, 0, 0))).isTrue();
        assertThat(isOk(put, get(98, A, null, 0, 0))).isFalse();
        assertThat(isOk(put, get(5_000, A, "x", 1, 20)))
                .as("an outage is not counted")
                .isTrue();
        assertThat(isOk(put, get(200, A, null, 0, 0), get(300, A, "x", 1, 20))).isFalse();
        assertThat(isOk(put, get(10, A, "x", 1, 0))).as("the end is lost").isFalse();
        assertThat(isOk(put, get(10, A, "x", 1, 50))).as("too little is left").isFalse();
    }

    @Test
    void settingTtlRequiresNewVersionUnlessExpiryMayBeUnchanged() {
        TxnOperation sameVersion = commit(10, Txn.of(Write.expire(A, 90)), 1, 0);
        assertThat(isOk(commit(0, Txn.of(Write.put(A, X, 100)), 1, 0), sameVersion))
                .isTrue();
        assertThat(isOk(commit(0, Txn.of(Write.put(A, X)), 1, 0), sameVersion)).isFalse();
    }

    @Test
    void earlyExpiryIsAllowedUpToClockDriftAndJumps() {
        List<TxnOperation> halfTime = List.of(commit(0, Txn.of(Write.put(A, X, 100)), 1, 0), get(49, A, null, 0, 0));
        List<TxnHistory.Clocks> clocks = List.of(
                new TxnHistory.Clocks(100, 0, List.of()),
                new TxnHistory.Clocks(0, 0, List.of(new TxnHistory.Jump(20 * MS, 20 * MS, 50))),
                new TxnHistory.Clocks(90, 0, List.of()),
                new TxnHistory.Clocks(0, 0, List.of(new TxnHistory.Jump(20 * MS, 20 * MS, 49))),
                new TxnHistory.Clocks(0, 0, List.of(new TxnHistory.Jump(-20 * MS, -MS, 500))));
        assertThat(clocks)
                .map(each -> check(each, halfTime).verdict().kind() == Verdict.Kind.OK)
                .containsExactly(true, true, false, false, false);
    }

    @Test
    void indeterminateTransactionAppliesAtomicallyAtMostOnce() {
        TxnOperation indeterminate = unknown(0, Txn.of(Write.put(A, X), Write.incr(B, 2)));
        assertThat(isOk(indeterminate, get(10, A, null, 0, 0), get(20, B, "2", 4, 0)))
                .isTrue();
        assertThat(isOk(indeterminate, get(10, A, "x", 4, 0), get(20, B, null, 0, 0)))
                .isFalse();
        assertThat(isOk(indeterminate, commit(10, Txn.of(Write.incr(B, 1)), 9, 3)))
                .isTrue();
        assertThat(isOk(indeterminate, commit(10, Txn.of(Write.incr(B, 1)), 9, 5)))
                .isFalse();
    }

    @Test
    void lockAcquiredTwiceIsReportedWithItsHolder() {
        TxnOperation first = commit(0, Txn.when(Condition.absent(A)).then(Write.put(A, X, 100)), 1, 0);
        TxnOperation second = commit(59, Txn.when(Condition.absent(A)).then(Write.put(A, Y, 100)), 3, 0);
        TxnCheck.Finding finding = check(EXACT_CLOCKS, List.of(first, second));
        assertThat(finding.verdict().key()).isEqualTo("{t}");
        assertThat(finding.verdict().reason())
                .isEqualTo(
                        "the 2 answers on '{t}' fit in no order: after 1 of them, a is \"x\" v1 for at least 40 ms more,"
                                + " and this answer is impossible: p1 if a is missing: put a \"y\" for 100 ms -> v3 [59000000..60000000]");
        assertThat(finding.seen()).containsExactly(first, second);
    }

    @Test
    void historyRoundTripsThroughJson() throws IOException {
        TxnHistory.Clocks clocks = new TxnHistory.Clocks(1, 10, List.of(new TxnHistory.Jump(-5, 7, 200)));
        TxnHistory history = new TxnHistory(ReferenceTxnStore.generateHistory(2, 300, 10), clocks);
        StringBuilder text = new StringBuilder();
        history.write(text);
        TxnHistory read = read(text.toString());
        assertThat(read.clocks()).isEqualTo(clocks);
        assertThat(read.operations()).hasToString(history.operations().toString());
    }

    @Test
    void malformedFileIsRejectedWithLineNumber() {
        String head = "{\"txnHistory\":1,\"fastPercent\":0,\"slackMs\":0}\n{\"process\":1,\"startNs\":1,\"endNs\":2,";
        String put = "[\"put\",\"{t}a\",\"x\",0]";
        for (String rest : List.of(
                "\"get\":\"a\",\"outcome\":\"read\",\"valeu\":\"x\"}",
                "\"get\":\"a\",\"outcome\":\"committed\"}",
                "\"outcome\":\"committed\"}",
                "\"then\":[" + put + "],\"outcome\":\"unmet\"}",
                "\"then\":[[\"put\",\"a\",null,0]],\"outcome\":\"committed\"}",
                "\"then\":[" + put + "," + put.replace("{t}", "{u}") + "],\"outcome\":\"committed\"}")) {
            assertThatThrownBy(() -> read(head + rest), rest)
                    .isInstanceOf(HistoryFormatException.class)
                    .hasMessageStartingWith("line 2, ");
        }
    }

    private static TxnHistory read(String text) throws IOException {
        BufferedInputStream in =
                new BufferedInputStream(new ByteArrayInputStream(text.getBytes(StandardCharsets.UTF_8)));
        assertThat(TxnHistory.isNext(in)).isTrue();
        return TxnHistory.read(in);
    }
}
