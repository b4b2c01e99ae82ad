package kvctl.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Tests that {@link DeltaDebugger} reduces a failing set to a minimal subset that still fails. */
class DeltaDebuggerTest {
    private static final List<Integer> ONE_TO_FORTY =
            IntStream.rangeClosed(1, 40).boxed().toList();

    @Test
    void findsRequiredElementsAtAnyPosition() {
        for (Set<Integer> needed :
                List.of(Set.of(1), Set.of(40), Set.of(3, 17, 38), Set.of(20, 21), Set.<Integer>of())) {
            DeltaDebugger result = DeltaDebugger.minimize(ONE_TO_FORTY, subset -> subset.containsAll(needed), 1_000);
            assertThat(Set.copyOf(result.remaining())).isEqualTo(needed);
            assertThat(result.isMinimal()).isTrue();
            assertThat(result.attempts()).isLessThan(80);
        }
    }

    /**
     * Minimizes inputs that fail if they contain either of two subsets, or whose failure is suppressed by an extra
     * element. Removing any single element from the result must make the failure disappear.
     */
    @Test
    void noSingleElementCanBeRemovedFromResult() {
        SplittableRandom random = new SplittableRandom(7);
        for (int round = 0; round < 200; round++) {
            Set<Integer> one = randomSubset(random);
            Set<Integer> other = randomSubset(random);
            int veto = random.nextInt(60);
            Predicate<Set<Integer>> fails =
                    subset -> subset.containsAll(one) && !(subset.contains(veto) && subset.size() < 30)
                            || subset.containsAll(other);
            if (!fails.test(Set.copyOf(ONE_TO_FORTY))) {
                continue;
            }
            DeltaDebugger result = DeltaDebugger.minimize(ONE_TO_FORTY, fails, 10_000);
            assertThat(fails.test(Set.copyOf(result.remaining()))).isTrue();
            for (int number : result.remaining()) {
                Set<Integer> without = new HashSet<>(result.remaining());
                without.remove(number);
                assertThat(fails.test(without))
                        .as("%s without %d", result, number)
                        .isFalse();
            }
        }
    }

    private static Set<Integer> randomSubset(SplittableRandom random) {
        return random.ints(1 + random.nextInt(5), 1, 41).boxed().collect(Collectors.toSet());
    }

    @Test
    void stopsAtAttemptLimitWithSubsetThatStillFails() {
        Set<Integer> needed = Set.of(5, 25);
        DeltaDebugger result = DeltaDebugger.minimize(ONE_TO_FORTY, subset -> subset.containsAll(needed), 6);
        assertThat(result.attempts()).isEqualTo(6);
        assertThat(result.isMinimal()).isFalse();
        assertThat(result.remaining()).containsAll(needed).hasSizeLessThan(40);
    }
}
