package kvctl.cli.program.grader;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.SplittableRandom;
import kvctl.cli.program.grader.Schedule.Step;

/**
 * Generates the random schedules of the search. A schedule consists of several episodes, which saves starting
 * processes. Chance alone rarely produces a {@link RiskySituation}, so each episode is drafted until it contains a
 * chosen one.
 */
final class ScheduleGenerator {
    private static final int EPISODES = 3;
    private static final int MAX_DRAFTS = 1_000;
    private static final List<Integer> NODE_COUNTS = List.of(3, 3, 3, 3, 3, 4, 5, 5, 5, 5);

    private ScheduleGenerator() {}

    /**
     * Generates a schedule.
     *
     * @param hasNoOp whether a new leader of the program appends an empty entry
     */
    static Schedule generate(SplittableRandom random, boolean mayRestart, boolean hasNoOp) {
        int nodeCount = NODE_COUNTS.get(random.nextInt(NODE_COUNTS.size()));
        List<RiskySituation> targets = Arrays.stream(RiskySituation.values())
                .flatMap(target -> Collections.nCopies(target.weight(nodeCount, mayRestart, hasNoOp), target).stream())
                .toList();
        List<Step> steps = new ArrayList<>();
        String leader = "";
        for (int i = 0; i < EPISODES; i++) {
            RiskySituation target = targets.get(random.nextInt(targets.size()));
            EpisodeDraft draft;
            int drafts = 0;
            do {
                draft = new EpisodeDraft(random, nodeCount, mayRestart, hasNoOp, leader);
            } while (!draft.contains(target) && ++drafts < MAX_DRAFTS);
            steps.addAll(draft.steps());
            leader = draft.lastLeader();
        }
        return new Schedule(nodeCount, List.copyOf(steps));
    }
}
