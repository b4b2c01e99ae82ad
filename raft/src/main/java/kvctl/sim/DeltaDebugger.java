package kvctl.sim;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Minimizes a failing input by delta debugging, and holds the result. It removes ever smaller ranges of adjacent
 * elements, and finally single elements, as long as the failure still occurs.
 *
 * @param remaining the elements that could not be removed, in their original order
 * @param attempts the number of subsets that were tested
 * @param isMinimal true if removing any single remaining element makes the failure disappear; false if the attempt
 *     limit was reached first
 */
public record DeltaDebugger(List<Integer> left, int tries, boolean isMinimal) {
    /**
     * Searches for a minimal subset of {@code all} that still fails.
     *
     * @param all a set of elements that is known to fail
     * @param fails tests whether a subset fails; must be deterministic
     * @param maxAttempts the maximum number of subsets to test, at least 1
     */
    public static DeltaDebugger of(List<Integer> all, Predicate<Set<Integer>> fails, int triesMax) {
        List<Integer> left = List.copyOf(all);
        Set<List<Integer>> passed = new HashSet<>();
        int tries = 0;
        int size = left.size();
        while (size > 0) {
            boolean fewerNow = false;
            int from = 0;
            while (from < left.size()) {
                List<Integer> fewer = new ArrayList<>(left.subList(0, from));
                fewer.addAll(left.subList(Math.min(from + size, left.size()), left.size()));
                if (passed.contains(fewer)) {
                    from += size;
                } else if (tries == triesMax) {
                    return new DeltaDebugger(left, tries, false);
                } else {
                    tries++;
                    if (fails.test(Set.copyOf(fewer))) {
                        left = fewer;
                        fewerNow = true;
                    } else {
                        passed.add(fewer);
                        from += size;
                    }
                }
            }
            size = size == 1 ? fewerNow ? 1 : 0 : Math.min(size, left.size()) / 2;
        }
        return new DeltaDebugger(left, tries, true);
    }
}
