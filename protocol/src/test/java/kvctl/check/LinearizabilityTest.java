package kvctl.check;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import kvctl.check.HistoryGenerator.ResponseMetadata;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that well-known consistency anomalies are detected, both with and without versions in the responses, and checks
 * the contents of the verdict.
 */
class LinearizabilityTest {
    private static final long NOT_TOLD = Operation.NOT_TOLD;

    private static Verdict checkLinearizability(Operation... operations) {
        return Linearizability.check(new History(List.of(operations)));
    }

    private static Verdict.Kind checkAndGetVerdictKind(Operation... operations) {
        return checkLinearizability(operations).kind();
    }

    private static long versionOrUnreported(boolean withVersions, long version) {
        return withVersions ? version : NOT_TOLD;
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void C4_detectsStaleRead(boolean withVersions) {
        Operation a = Call.put(1, "k", "a", 0).written(10, versionOrUnreported(withVersions, 1));
        Operation b = Call.put(2, "k", "b", 20).written(30, versionOrUnreported(withVersions, 2));
        assertThat(checkAndGetVerdictKind(
                        a, b, Call.get(3, "k", 40).read(50, "a", versionOrUnreported(withVersions, 1))))
                .isEqualTo(Verdict.Kind.VIOLATED);
        assertThat(checkAndGetVerdictKind(
                        a, b, Call.get(3, "k", 30).read(50, "a", versionOrUnreported(withVersions, 1))))
                .as("intervals that touch are concurrent")
                .isEqualTo(Verdict.Kind.OK);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void detectsNonMonotonicRead(boolean withVersions) {
        Operation a = Call.put(1, "k", "a", 0).written(10, versionOrUnreported(withVersions, 1));
        Operation b = Call.put(2, "k", "b", 20).written(100, versionOrUnreported(withVersions, 2));
        Operation newer = Call.get(3, "k", 30).read(40, "b", versionOrUnreported(withVersions, 2));
        Operation older = Call.get(4, "k", 50).read(60, "a", versionOrUnreported(withVersions, 1));
        assertThat(checkAndGetVerdictKind(a, b, newer)).isEqualTo(Verdict.Kind.OK);
        assertThat(checkAndGetVerdictKind(a, b, older)).isEqualTo(Verdict.Kind.OK);
        assertThat(checkAndGetVerdictKind(a, b, newer, older)).isEqualTo(Verdict.Kind.VIOLATED);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void detectsLostUpdate(boolean withVersions) {
        Operation put = Call.put(1, "k", "a", 0).written(10, versionOrUnreported(withVersions, 1));
        Operation append = Call.append(2, "k", "b", 20).written(30, versionOrUnreported(withVersions, 2));
        Operation read = Call.get(3, "k", 40).read(50, "a", versionOrUnreported(withVersions, 1));
        Operation later = Call.get(4, "k", 60).read(70, "ab", versionOrUnreported(withVersions, 2));
        assertThat(checkAndGetVerdictKind(put, append, read, later)).isEqualTo(Verdict.Kind.VIOLATED);
        assertThat(checkAndGetVerdictKind(put, append, later)).isEqualTo(Verdict.Kind.OK);
    }

    @Test
    void detectsTwoSuccessfulCasOnSameExpectedState() {
        Operation put = Call.put(1, "k", "a", 0).written(10, 1);
        assertThat(checkAndGetVerdictKind(
                        put,
                        Call.cas(2, "k", 1, "b", 20).written(40, 2),
                        Call.cas(3, "k", 1, "c", 20).written(40, 3)))
                .isEqualTo(Verdict.Kind.VIOLATED);
        Operation unversioned = Call.put(1, "k", "a", 0).written(10, NOT_TOLD);
        assertThat(checkAndGetVerdictKind(
                        unversioned,
                        Call.casValue(2, "k", "a", "b", 20).written(40, NOT_TOLD),
                        Call.casValue(3, "k", "a", "c", 20).written(40, NOT_TOLD)))
                .isEqualTo(Verdict.Kind.VIOLATED);
    }

    @Test
    void detectsCasThatCreatesMissingKey() {
        Call cas = Call.casValue(1, "k", "0", "1", 0);
        assertThat(checkAndGetVerdictKind(cas.unchanged(10, 0))).isEqualTo(Verdict.Kind.OK);
        assertThat(checkLinearizability(cas.written(10, NOT_TOLD)).reason())
                .isEqualTo("'k' had not been written; this response is impossible: " + cas.written(10, NOT_TOLD));
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void E1_detectsAppendAppliedTwice(boolean withVersions) {
        Operation append = Call.append(1, "k", "x;", 0).written(10, versionOrUnreported(withVersions, 1));
        assertThat(checkAndGetVerdictKind(
                        append, Call.get(2, "k", 20).read(30, "x;x;", versionOrUnreported(withVersions, 2))))
                .isEqualTo(Verdict.Kind.VIOLATED);
        Operation indeterminate = Call.append(1, "k", "x;", 0).unknown();
        assertThat(checkAndGetVerdictKind(
                        indeterminate, Call.get(2, "k", 20).read(30, "x;x;", versionOrUnreported(withVersions, 2))))
                .isEqualTo(Verdict.Kind.VIOLATED);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void detectsReadOfUnwrittenOrFutureValue(boolean withVersions) {
        Operation put = Call.put(1, "k", "a", 0).written(10, versionOrUnreported(withVersions, 1));
        assertThat(checkAndGetVerdictKind(
                        put, Call.get(2, "k", 20).read(30, "z", versionOrUnreported(withVersions, 1))))
                .isEqualTo(Verdict.Kind.VIOLATED);
        assertThat(checkAndGetVerdictKind(
                        put, Call.get(2, "k", 20).read(30, "z", versionOrUnreported(withVersions, 2))))
                .isEqualTo(Verdict.Kind.VIOLATED);
        Operation later = Call.put(3, "k", "z", 40).written(50, versionOrUnreported(withVersions, 2));
        assertThat(checkAndGetVerdictKind(
                        put, Call.get(2, "k", 20).read(30, "z", versionOrUnreported(withVersions, 2)), later))
                .as("from the future")
                .isEqualTo(Verdict.Kind.VIOLATED);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void detectsKeyMissingWithoutDelete(boolean withVersions) {
        Operation put = Call.put(1, "k", "a", 0).written(10, versionOrUnreported(withVersions, 1));
        Operation none = Call.get(2, "k", 20).read(30, null, versionOrUnreported(withVersions, 0));
        assertThat(checkAndGetVerdictKind(put, none)).isEqualTo(Verdict.Kind.VIOLATED);
        assertThat(checkAndGetVerdictKind(put, none, Call.delete(3, "k", 5).unknown()))
                .isEqualTo(Verdict.Kind.OK);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void detectsDeletedKeyThatReappears(boolean withVersions) {
        Operation put = Call.put(1, "k", "a", 0).written(10, versionOrUnreported(withVersions, 1));
        Operation delete = Call.delete(1, "k", 20).written(30, versionOrUnreported(withVersions, 2));
        Operation read = Call.get(2, "k", 40).read(50, "a", versionOrUnreported(withVersions, 1));
        assertThat(checkAndGetVerdictKind(put, delete, read)).isEqualTo(Verdict.Kind.VIOLATED);
        assertThat(checkAndGetVerdictKind(
                        put, delete, Call.delete(2, "k", 40).unchanged(50, versionOrUnreported(withVersions, 0))))
                .isEqualTo(Verdict.Kind.OK);
        assertThat(checkAndGetVerdictKind(
                        put, delete, Call.delete(2, "k", 40).written(50, versionOrUnreported(withVersions, 3))))
                .isEqualTo(Verdict.Kind.VIOLATED);
    }

    @Test
    void detectsVersionResetAfterDelete() {
        assertThat(checkAndGetVerdictKind(
                        Call.put(1, "k", "a", 0).written(10, 1),
                        Call.delete(1, "k", 20).written(30, 2),
                        Call.put(1, "k", "b", 40).written(50, 1)))
                .isEqualTo(Verdict.Kind.VIOLATED);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void detectsCasThatFailedAlthoughItsConditionHeld(boolean withVersions) {
        Operation put = Call.put(1, "k", "a", 0).written(10, versionOrUnreported(withVersions, 1));
        assertThat(checkAndGetVerdictKind(
                        put, Call.casValue(2, "k", "a", "b", 20).unchanged(30, versionOrUnreported(withVersions, 1))))
                .isEqualTo(Verdict.Kind.VIOLATED);
        assertThat(checkAndGetVerdictKind(
                        put, Call.casValue(2, "k", "z", "b", 20).unchanged(30, versionOrUnreported(withVersions, 1))))
                .isEqualTo(Verdict.Kind.OK);
        assertThat(checkAndGetVerdictKind(
                        Call.cas(2, "k", 0, "b", 20).unchanged(30, versionOrUnreported(withVersions, 0))))
                .isEqualTo(Verdict.Kind.VIOLATED);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void E10_definitelyFailedWriteMustNotBeObserved(boolean withVersions) {
        Operation failed = Call.put(1, "k", "a", 0).failed(10);
        assertThat(checkAndGetVerdictKind(
                        failed, Call.get(2, "k", 20).read(30, "a", versionOrUnreported(withVersions, 1))))
                .isEqualTo(Verdict.Kind.VIOLATED);
        assertThat(checkAndGetVerdictKind(
                        failed, Call.get(2, "k", 20).read(30, null, versionOrUnreported(withVersions, 0))))
                .isEqualTo(Verdict.Kind.OK);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void E11_indeterminateWriteMayTakeEffectLaterOrNever(boolean withVersions) {
        Operation unknown = Call.put(1, "k", "a", 10).unknown();
        Operation none = Call.get(2, "k", 20).read(30, null, versionOrUnreported(withVersions, 0));
        Operation some = Call.get(2, "k", 40).read(50, "a", versionOrUnreported(withVersions, 1));
        Operation noneAgain = Call.get(2, "k", 60).read(70, null, versionOrUnreported(withVersions, 0));
        assertThat(checkAndGetVerdictKind(unknown, none)).isEqualTo(Verdict.Kind.OK);
        assertThat(checkAndGetVerdictKind(unknown, none, some)).isEqualTo(Verdict.Kind.OK);
        assertThat(checkAndGetVerdictKind(unknown, some, noneAgain)).isEqualTo(Verdict.Kind.VIOLATED);
        assertThat(checkAndGetVerdictKind(
                        unknown, Call.get(3, "k", 0).read(9, "a", versionOrUnreported(withVersions, 1))))
                .as("observed before it was invoked")
                .isEqualTo(Verdict.Kind.VIOLATED);
    }

    @Test
    void failedAndIndeterminateReadsAreIgnored() {
        Operation unknown = Call.get(1, "k", 0).unknown();
        Operation failed = Call.get(1, "k", 5).failed(10);
        assertThat(checkAndGetVerdictKind(Call.put(2, "k", "a", 0).written(1, 1), unknown, failed))
                .isEqualTo(Verdict.Kind.OK);
        assertThat(checkAndGetVerdictKind(unknown, failed)).isEqualTo(Verdict.Kind.UNKNOWN);
        assertThat(checkAndGetVerdictKind()).isEqualTo(Verdict.Kind.UNKNOWN);
    }

    @Test
    void verdictContainsReasonAndCounterexample() {
        Operation b = Call.put(2, "k", "b", 20).written(30, 2);
        Operation read = Call.get(3, "k", 40).read(50, "a", 1);
        Verdict verdict = checkLinearizability(Call.put(1, "k", "a", 0).written(10, 1), b, read);
        assertThat(verdict.key()).isEqualTo("k");
        assertThat(verdict.reason())
                .isEqualTo(
                        "the later version was written before the earlier one was requested; this response is impossible:"
                                + " p3 get k -> \"a\" v1 [40..50]");
        assertThat(verdict.window()).containsExactly(b, read);
        assertThat(verdict.anyStart()).isTrue();
        assertThat(verdict.operations()).containsExactly(b, read);
        assertThat(verdict)
                .hasToString("VIOLATED: " + verdict.reason() + "; whatever the initial value, no order explains {" + b
                        + "; " + read + "}");
    }

    @Test
    void violationWithoutVersionsReportsLongestPartialLinearization() {
        Operation put = Call.put(1, "k", "a", 0).written(10, NOT_TOLD);
        Operation append = Call.append(2, "k", "b", 20).written(30, NOT_TOLD);
        Operation read = Call.get(3, "k", 40).read(50, "a", NOT_TOLD);
        Verdict verdict = checkLinearizability(put, append, read);
        assertThat(verdict.reason())
                .isEqualTo("the 3 operations on 'k' fit in no order; this response is impossible:"
                        + " p3 get k -> \"a\" [40..50]");
        assertThat(verdict.operations()).containsExactly(put, append, read);
    }

    @Test
    void reportsViolatingKeyWithFewestOperationsAndCountsAllKeys() {
        List<Operation> all = new ArrayList<>(
                new HistoryGenerator(1, 0, ResponseMetadata.VERSIONS).generateLinearizable("good", 50, 400, 10));
        for (String key : List.of("big", "small")) {
            int before = key.equals("big") ? 20 : 2;
            for (int i = 0; i < before; i++) {
                all.add(Call.put(1, key, "x" + i, i * 10L).written(i * 10L + 5, i + 1));
            }
            all.add(Call.get(1, key, 1000).read(1010, null, 0));
        }
        Verdict verdict = Linearizability.check(new History(all));
        assertThat(verdict.key()).isEqualTo("small");
        assertThat(verdict.counts().keys()).isEqualTo(3);
        assertThat(verdict.counts().violated()).isEqualTo(2);
        assertThat(verdict.counts().operations()).isEqualTo(all.size());
        assertThat(verdict.counts().unknown()).isPositive();
    }

    @Test
    void exhaustedBudgetYieldsUnknownVerdict() {
        History history = new History(
                new HistoryGenerator(3, 2, ResponseMetadata.PLAIN).generateLinearizable("k", 100, 5_000, 30));
        assertThat(Linearizability.check(history, 10).reason()).isEqualTo("gave up on 'k' after 10 steps");
        Budget fewStates = new Budget(1_000_000, 5_000, () -> false);
        assertThat(Linearizability.check(history, fewStates, MinimumLoad.ANY).reason())
                .matches("gave up on 'k' after (1\\d|2\\d) states, about 0 MiB");
        Verdict late = Linearizability.check(history, new Budget(1_000_000, 1_000_000, () -> true), MinimumLoad.ANY);
        assertThat(late.kind()).isEqualTo(Verdict.Kind.UNKNOWN);
        assertThat(late.reason()).isEqualTo("gave up on 'k' because the time limit was reached");
        assertThat(late.counts().undecided()).isEqualTo(1);
    }

    /** The search first tries the wrong order of the writes, and must not refute it once per subset of the reads. */
    @Test
    void concurrentOperationsThatChangeNothingAreLinearizedWithoutBranching() {
        List<Operation> all = new ArrayList<>();
        all.add(Call.put(0, "k", "1", 0).written(1_000, Operation.NOT_TOLD));
        all.add(Call.put(1, "k", "2", 1).written(1_001, Operation.NOT_TOLD));
        for (int i = 10; i < 110; i++) {
            all.add(Call.get(i, "k", i).read(1_000 + i, "1", Operation.NOT_TOLD));
            all.add(Call.casValue(100 + i, "k", "3", "4", i).unchanged(1_000 + i, Operation.NOT_TOLD));
        }
        all.add(Call.get(2, "k", 2_000).read(2_001, "1", Operation.NOT_TOLD));
        Budget budget = Budget.steps(10_000);
        assertThat(Linearizability.checkBySearch("k", all, budget)).isEqualTo(Verdict.OK);

        all.add(Call.get(2, "k", 2_002).read(2_003, "2", Operation.NOT_TOLD));
        assertThat(new LinearizationSearch("k", all, budget)
                        .run(RegisterModel.INITIAL)
                        .kind())
                .isEqualTo(Verdict.Kind.VIOLATED);
    }

    @Test
    void largeValuesCountTowardMemoryBudget() {
        String chunk = "x".repeat(10_000);
        List<Operation> all = new ArrayList<>();
        for (int i = 0; i < 12; i++) {
            all.add(Call.append(i, "k", i / 2 + chunk, 0).written(100, Operation.NOT_TOLD));
        }
        all.add(Call.get(20, "k", 200).read(210, "none of these" + 0 + chunk, Operation.NOT_TOLD));
        Budget oneMebibyte = new Budget(1_000_000, 1 << 20, () -> false);
        assertThat(Linearizability.check(new History(all), oneMebibyte, MinimumLoad.ANY)
                        .reason())
                .matches("gave up on 'k' after \\d\\d states, about 1 MiB");
    }

    @Test
    void violationIsStillReportedAfterTimeLimit() {
        BooleanSupplier expired = () -> true;
        Verdict verdict = Linearizability.check(
                new History(List.of(
                        Call.put(1, "k", "a", 0).written(10, 1),
                        Call.put(1, "k", "b", 20).written(30, 2),
                        Call.get(1, "k", 40).read(50, "a", 1))),
                new Budget(1000, 1000, expired),
                MinimumLoad.ANY);
        assertThat(verdict.kind()).isEqualTo(Verdict.Kind.VIOLATED);
    }

    @Test
    void insufficientLoadYieldsUnknownVerdictWithReason() {
        Operation put = Call.put(1, "k", "a", 0).written(10, 1);
        Operation get = Call.get(1, "k", 20).read(30, "a", 1);
        Operation indeterminate = Call.put(2, "k", "b", 40).unknown();
        History history = new History(List.of(put, get, indeterminate));
        assertThat(checkAndFormatVerdict(history, new MinimumLoad(1, 1, 1, List.of(new MinimumLoad.Span(40, 60)), 1)))
                .isEqualTo("OK");
        assertThat(checkAndFormatVerdict(history, new MinimumLoad(2, 0, 0, List.of(), 0)))
                .isEqualTo("UNKNOWN: not enough load: 1 completed reads, but at least 2 are needed");
        assertThat(checkAndFormatVerdict(history, new MinimumLoad(0, 2, 0, List.of(), 0)))
                .isEqualTo("UNKNOWN: not enough load: 1 writes that took effect, but at least 2 are needed");
        assertThat(checkAndFormatVerdict(history, new MinimumLoad(0, 0, 2, List.of(), 0)))
                .isEqualTo("UNKNOWN: not enough load: 1 operations that failed or are unknown, but at least 2 are "
                        + "needed");
        assertThat(checkAndFormatVerdict(history, new MinimumLoad(0, 0, 0, List.of(new MinimumLoad.Span(41, 60)), 1)))
                .isEqualTo(
                        "UNKNOWN: not enough load: 0 operations during the fault from 41 to 60 ns, but at least 1 are "
                                + "needed");
        Operation stale = Call.get(1, "k", 50).read(60, null, 0);
        History violated = new History(List.of(put, get, stale));
        assertThat(checkAndFormatVerdict(violated, new MinimumLoad(1000, 0, 0, List.of(), 0)))
                .startsWith("VIOLATED");
    }

    private static String checkAndFormatVerdict(History history, MinimumLoad load) {
        return Linearizability.check(history, Budget.USUAL, load).toString();
    }
}
