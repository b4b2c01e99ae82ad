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
public record DeltaDebugger(List<Integer> remaining, int attempts, boolean isMinimal) {
    /**
     * Searches for a minimal subset of {@code all} that still fails.
     *
     * @param all a set of elements that is known to fail
     * @param fails tests whether a subset fails; must be deterministic
     * @param maxAttempts the maximum number of subsets to test, at least 1
     */
    public static DeltaDebugger minimize(List<Integer> all, Predicate<Set<Integer>> fails, int maxAttempts) {
        List<Integer> remaining = List.copyOf(all);
        Set<List<Integer>> passed = new HashSet<>();
        int attempts = 0;
        int chunkSize = remaining.size();
        while (chunkSize > 0) {
            boolean reduced = false;
            int from = 0;
            while (from < remaining.size()) {
                List<Integer> candidate = new ArrayList<>(remaining.subList(0, from));
                candidate.addAll(remaining.subList(Math.min(from + chunkSize, remaining.size()), remaining.size()));
                if (passed.contains(candidate)) {
                    from += chunkSize;
                } else if (attempts == maxAttempts) {
                    return new DeltaDebugger(remaining, attempts, false);
                } else {
                    attempts++;
                    if (fails.test(Set.copyOf(candidate))) {
                        remaining = candidate;
                        reduced = true;
                    } else {
                        passed.add(candidate);
                        from += chunkSize;
                    }
                }
            }
            chunkSize = chunkSize == 1 ? reduced ? 1 : 0 : Math.min(chunkSize, remaining.size()) / 2;
        }
        return new DeltaDebugger(remaining, attempts, true);
    }
}
