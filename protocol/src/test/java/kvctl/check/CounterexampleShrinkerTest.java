package kvctl.check;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import kvctl.check.HistoryGenerator.ResponseMetadata;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests that shrinking produces small counterexamples and never introduces a violation. */
class CounterexampleShrinkerTest {
    private static final Budget BUDGET = Budget.steps(50_000);

    @ParameterizedTest
    @EnumSource
    @Tag("ci")
    void shrinkingNeverMakesLinearizableHistoryViolating(ResponseMetadata form) {
        SplittableRandom random = new SplittableRandom(7);
        for (int seed = 0; seed < 5_000; seed++) {
            List<Operation> history =
                    new HistoryGenerator(seed, seed % 3, form).generateLinearizable("k", 14, 500, seed % 2 * 20);
            List<Operation> relevant = ObservedWriteFinder.inferEndTimes(
                    new History(history).prepareOperationsByKey().getOrDefault("k", List.of()));
            long toNs = 1_000_000L + random.nextInt(1500);
            List<Operation> prefix = CounterexampleShrinker.historyUpTo(relevant, toNs);
            assertThat(searchAndGetVerdictKind(prefix, RegisterModel.INITIAL))
                    .as("seed %d until %d: %s", seed, toNs, prefix)
                    .isNotEqualTo(Verdict.Kind.VIOLATED);
            long fromNs = 1_000_000L + random.nextInt(1000) - 100;
            List<Operation> suffix = CounterexampleShrinker.historyFrom(prefix, fromNs);
            assertThat(searchAndGetVerdictKind(suffix, RegisterModel.UNCONSTRAINED))
                    .as("seed %d from %d: %s", seed, fromNs, suffix)
                    .isNotEqualTo(Verdict.Kind.VIOLATED);
            List<Operation> reduced = new ArrayList<>(suffix);
            reduced.removeIf(op -> op.hasCompletedWithResult() && !op.effective() && random.nextBoolean());
            List<Operation> simplified =
                    new CounterexampleShrinker("k", relevant, BUDGET).dropUnobservedWrites(reduced);
            assertThat(searchAndGetVerdictKind(simplified, RegisterModel.UNCONSTRAINED))
                    .as("seed %d, fewer: %s", seed, simplified)
                    .isNotEqualTo(Verdict.Kind.VIOLATED);
        }
    }

    private static Verdict.Kind searchAndGetVerdictKind(List<Operation> operations, RegisterModel initialState) {
        return new LinearizationSearch("k", operations, BUDGET)
                .run(initialState)
                .kind();
    }

    @ParameterizedTest
    @EnumSource
    void shrunkCounterexampleIsStillAViolation(ResponseMetadata form) {
        int violated = 0;
        int smallWindows = 0;
        for (int seed = 0; seed < 2_000; seed++) {
            HistoryGenerator generator = new HistoryGenerator(seed, seed % 3, form);
            List<Operation> history = generator.mutateHistory(
                    generator.mutateHistory(generator.generateLinearizable("k", 10, 300, seed % 2 * 20)));
            Verdict verdict = Linearizability.check(new History(history));
            if (verdict.kind() == Verdict.Kind.VIOLATED) {
                violated++;
                List<Operation> window = verdict.window();
                assertThat(history).containsAll(window);
                assertThat(verdict.operations()).hasSizeLessThanOrEqualTo(window.size());
                smallWindows += window.size() <= 5 ? 1 : 0;
                assertThat(BruteForceChecker.isLinearizable(window))
                        .as("seed %d: %s", seed, verdict)
                        .isFalse();
            }
        }
        assertThat(violated).isGreaterThan(200);
        assertThat(smallWindows).isGreaterThan(violated / 2);
    }

    @Test
    void longHistoryShrinksToMinimalCounterexample() {
        for (int seed = 0; seed < 20; seed++) {
            List<Operation> history = new ArrayList<>(
                    new HistoryGenerator(seed, 0, ResponseMetadata.VERSIONS).generateLinearizable("k", 600, 800, 1));
            long lastNs = history.stream()
                    .filter(Operation::hasCompletedWithResult)
                    .mapToLong(Operation::endNs)
                    .max()
                    .orElseThrow();
            Operation put = Call.put(1000, "k", "acknowledged", lastNs + 10).written(lastNs + 20, 10_000);
            Operation read = Call.get(1000, "k", lastNs + 30).read(lastNs + 40, null, 0);
            history.add(put);
            history.add(read);
            history.removeIf(op -> op.kind() == Operation.Kind.DELETE && !op.hasCompletedWithResult());
            history.addAll(
                    new HistoryGenerator(seed, 0, ResponseMetadata.VERSIONS).generateLinearizable("j", 600, 800, 1));
            Verdict verdict = Linearizability.check(new History(history));
            assertThat(verdict.kind()).isEqualTo(Verdict.Kind.VIOLATED);
            assertThat(verdict.window()).as("seed %d", seed).containsExactly(put, read);
            assertThat(verdict.anyStart()).isTrue();
        }
    }

    @Test
    void blamesTheWrongReadAndNotAConcurrentCorrectOne() {
        Operation write = Call.put(0, "k", "63", 0).written(1, Operation.NOT_TOLD);
        Operation wrong = Call.get(1, "k", 2).read(5, null, Operation.NOT_TOLD);
        Operation correct = Call.get(2, "k", 3).read(4, "63", Operation.NOT_TOLD);
        Verdict verdict = Linearizability.check(new History(List.of(write, wrong, correct)));
        assertThat(verdict.reason()).endsWith("this response is impossible: " + wrong);
        assertThat(verdict.window()).containsExactly(write, wrong);
        assertThat(verdict.operations()).containsExactly(write, wrong);
    }

    @Test
    void showsRejectedWriteThatAReadSaw() {
        Operation rejected = Call.put(0, "k", "a", 0).failed(1);
        Operation read = Call.get(1, "k", 2).read(3, "a", Operation.NOT_TOLD);
        Verdict verdict = Linearizability.check(new History(List.of(rejected, read)));
        assertThat(verdict.window()).containsExactly(rejected, read);
        assertThat(verdict.operations()).containsExactly(read);
    }

    /**
     * Makes one read of a linearizable history return another value. The explanation must blame the first response that
     * makes the history non-linearizable, and must be complete: it shows the write that each read saw, and without the
     * blamed operation it is linearizable.
     */
    @Test
    void explanationBlamesFirstImpossibleResponseAndIsSelfContained() {
        int violated = 0;
        for (int seed = 0; seed < 3_000; seed++) {
            List<Operation> history = generateReadsAndWritesWithOneWrongRead(new SplittableRandom(seed));
            Verdict verdict = Linearizability.check(new History(history));
            if (verdict.kind() != Verdict.Kind.VIOLATED) {
                continue;
            }
            violated++;
            String description = "seed " + seed + ": " + verdict;
            Operation blamed = verdict.operations().get(verdict.operations().size() - 1);
            assertThat(verdict.reason()).as(description).endsWith(blamed.toString());
            assertThat(BruteForceChecker.isLinearizable(
                            CounterexampleShrinker.historyUpTo(history, blamed.endNs() - 1)))
                    .as(description)
                    .isTrue();
            List<Operation> shown = new ArrayList<>(verdict.window());
            assertThat(BruteForceChecker.isLinearizable(shown)).as(description).isFalse();
            for (Operation read : shown) {
                assertThat(history)
                        .as(description)
                        .filteredOn(write -> write.isWrite()
                                && write.argument().equals(read.value())
                                && write.startNs() <= read.endNs())
                        .isSubsetOf(shown);
            }
            assertThat(shown.remove(blamed)).as(description).isTrue();
            assertThat(BruteForceChecker.isLinearizable(shown)).as(description).isTrue();
        }
        assertThat(violated).isGreaterThan(1_000);
    }

    /** Generates overlapping puts of unique values, some with an unknown outcome, and gets. All times are distinct. */
    private static List<Operation> generateReadsAndWritesWithOneWrongRead(SplittableRandom random) {
        int count = 12;
        int wrongIndex = random.nextInt(count);
        List<Operation> history = new ArrayList<>();
        String value = null;
        for (int i = 0; i < count; i++) {
            long startNs = (i * 10L + 100 - random.nextInt(1, 25)) * 100 + i;
            long endNs = (i * 10L + 100 + random.nextInt(1, 25)) * 100 + 50 + i;
            if (i == wrongIndex || random.nextBoolean()) {
                String other = random.nextInt(4) == 0 ? null : "<" + random.nextInt(count) + ">";
                history.add(Call.get(i, "k", startNs).read(endNs, i == wrongIndex ? other : value, Operation.NOT_TOLD));
            } else {
                value = "<" + i + ">";
                Call put = Call.put(i, "k", value, startNs);
                history.add(random.nextInt(4) == 0 ? put.unknown() : put.written(endNs, Operation.NOT_TOLD));
            }
        }
        return history;
    }

    @Test
    void initialStateIsKeptWhenViolationDependsOnIt() {
        Operation read = Call.get(1, "k", 0).read(10, "a", 1);
        Operation put = Call.put(2, "k", "a", 20).written(30, 1);
        Verdict verdict = Linearizability.check(new History(List.of(read, put)));
        assertThat(verdict.kind()).isEqualTo(Verdict.Kind.VIOLATED);
        assertThat(verdict.anyStart()).isFalse();
        assertThat(verdict.window()).containsExactly(read);
    }
}
