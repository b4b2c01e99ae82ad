package kvctl.check;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests that impossible responses are detected in histories with so many indeterminate writes that a search would not
 * finish.
 */
class StaleValueCheckerTest {
    private static final long MAX_STEPS = 20_000;

    /** The kind of writes that the clients perform on the single key. */
    private enum Workload {
        /** The clients write with puts, each with a unique value. */
        PUT,
        /** The clients append to the key, as in the key-value service of many university courses. */
        APPEND,
        /** The clients write with puts and CAS operations, using a small set of numbers as values. */
        CAS
    }

    @ParameterizedTest
    @EnumSource
    @Tag("ci")
    void detectsStoreThatLosesAllDataInCrash(Workload workload) {
        for (int seed = 0; seed < 20; seed++) {
            Verdict verdict =
                    Linearizability.check(new History(generateHistoryWithCrash(workload, seed, true)), MAX_STEPS);
            assertThat(verdict.kind())
                    .as("%s, seed %d: %s", workload, seed, verdict)
                    .isEqualTo(Verdict.Kind.VIOLATED);
        }
    }

    @ParameterizedTest
    @EnumSource
    void storeThatKeepsItsDataInCrashHasNoViolation(Workload workload) {
        for (int seed = 0; seed < 20; seed++) {
            Verdict verdict =
                    Linearizability.check(new History(generateHistoryWithCrash(workload, seed, false)), MAX_STEPS);
            assertThat(verdict.kind())
                    .as("%s, seed %d: %s", workload, seed, verdict)
                    .isNotEqualTo(Verdict.Kind.VIOLATED);
        }
    }

    /**
     * Generates the history of a store that crashes partway through. Operations during the outage have unknown
     * outcomes, and their clients continue as new processes.
     */
    private static List<Operation> generateHistoryWithCrash(Workload workload, int seed, boolean losesData) {
        SplittableRandom random = new SplittableRandom(seed);
        List<Operation> history = new ArrayList<>();
        String value = null;
        for (int i = 0; i < 200; i++) {
            long nowNs = 1000 + i * 100L;
            boolean isDown = i >= 80 && i < 120;
            value = losesData && i == 80 ? null : value;
            long startNs = nowNs - random.nextInt(300);
            long endNs = nowNs + random.nextInt(300);
            String argument = workload == Workload.CAS ? "" + random.nextInt(5) : i + ";";
            // Force a read after the outage, to reveal which data survived.
            boolean isForcedRead = i == (workload == Workload.APPEND ? 123 : 120);
            if (isForcedRead || random.nextBoolean()) {
                Call get = Call.get(i, "k", startNs);
                history.add(isDown ? get.unknown() : get.read(endNs, value, Operation.NOT_TOLD));
                continue;
            }
            boolean isCas = workload == Workload.CAS && value != null && random.nextBoolean();
            Call write = isCas
                    ? Call.casValue(i, "k", value, argument, startNs)
                    : workload == Workload.APPEND
                            ? Call.append(i, "k", argument, startNs)
                            : Call.put(i, "k", argument, startNs);
            history.add(isDown ? write.unknown() : write.written(endNs, Operation.NOT_TOLD));
            if (!isDown) {
                value = workload == Workload.APPEND && value != null ? value + argument : argument;
            }
        }
        return history;
    }
}
