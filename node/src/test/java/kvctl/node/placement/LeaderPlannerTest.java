package kvctl.node.placement;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import kvctl.node.placement.LeaderPlanner.Leadership;
import kvctl.node.placement.LeaderPlanner.Transfer;
import org.junit.jupiter.api.Test;

/** Compares the plans of {@link LeaderPlanner} with the best of all possible assignments of leaders. */
class LeaderPlannerTest {
    private static final int MAX_NODES = 10;

    @Test
    void planReachesTheMostEvenAssignmentAndThenIsEmpty() {
        Random random = new Random(79);
        for (int round = 0; round < 400; round++) {
            List<Leadership> before = randomLeaderships(random);

            List<Transfer> plan = LeaderPlanner.plan(before);

            List<Leadership> after = new ArrayList<>(before);
            for (Transfer transfer : plan) {
                Leadership old = before.get(transfer.groupId());
                assertThat(transfer.fromNodeId()).isEqualTo(old.leaderId());
                assertThat(transfer.toNodeId()).isIn(old.candidateIds());
                after.set(old.groupId(), new Leadership(old.groupId(), transfer.toNodeId(), old.candidateIds()));
            }
            int best = leastSumOfSquares(before, new int[MAX_NODES + 1]);
            assertThat(sumOfSquares(after)).as("%s after %s", before, plan).isEqualTo(best);
            assertThat(plan.isEmpty()).as("%s after %s", before, plan).isEqualTo(sumOfSquares(before) == best);
            assertThat(LeaderPlanner.plan(after)).isEmpty();
        }
    }

    @Test
    void leadershipReachesAnIdleNodeThatSharesNoGroupWithTheBusyOne() {
        List<Leadership> leaderships = List.of(
                new Leadership(1, 1, List.of(2)), new Leadership(2, 1, List.of(2)), new Leadership(3, 2, List.of(3)));

        assertThat(LeaderPlanner.nextTransfer(leaderships)).isEqualTo(new Transfer(3, 2, 3));
        assertThat(LeaderPlanner.plan(leaderships)).containsExactly(new Transfer(1, 1, 2), new Transfer(3, 2, 3));
    }

    /** Returns groups of 1 to 9 nodes, of which some have a pinned leader. */
    private static List<Leadership> randomLeaderships(Random random) {
        List<Integer> nodeIds = new ArrayList<>(
                IntStream.rangeClosed(1, 1 + random.nextInt(MAX_NODES)).boxed().toList());
        int maxSize = Math.min(nodeIds.size(), random.nextBoolean() ? 3 : 9);
        int groupCount = 1 + random.nextInt(maxSize > 3 ? 6 : 10);
        List<Leadership> leaderships = new ArrayList<>();
        while (leaderships.size() < groupCount) {
            Collections.shuffle(nodeIds, random);
            List<Integer> members = List.copyOf(nodeIds.subList(0, 1 + random.nextInt(maxSize)));
            leaderships.add(new Leadership(
                    leaderships.size(), Collections.min(members), random.nextInt(6) == 0 ? List.of() : members));
        }
        return leaderships;
    }

    private static int sumOfSquares(List<Leadership> leaderships) {
        int[] counts = new int[MAX_NODES + 1];
        leaderships.forEach(each -> counts[each.leaderId()]++);
        return IntStream.of(counts).map(count -> count * count).sum();
    }

    private static int leastSumOfSquares(List<Leadership> remaining, int[] counts) {
        if (remaining.isEmpty()) {
            return IntStream.of(counts).map(count -> count * count).sum();
        }
        Leadership first = remaining.get(0);
        int least = Integer.MAX_VALUE;
        for (int nodeId : first.candidateIds().isEmpty() ? List.of(first.leaderId()) : first.candidateIds()) {
            counts[nodeId]++;
            least = Math.min(least, leastSumOfSquares(remaining.subList(1, remaining.size()), counts));
            counts[nodeId]--;
        }
        return least;
    }
}
