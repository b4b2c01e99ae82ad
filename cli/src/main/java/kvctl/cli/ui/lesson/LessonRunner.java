package kvctl.cli.ui.lesson;

import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import kvctl.cli.ui.lesson.LessonCluster.CommandRunMode;
import kvctl.cli.ui.lesson.LessonView.NavigationChoice;
import kvctl.protocol.ShardMap;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/**
 * Runs one lesson. For each step it shows the text, asks the question, performs the actions on the cluster and explains
 * the outcome.
 */
public final class LessonRunner {
    static final String WRONG_GUESS_VERDICT = "Not quite.";

    private final LessonCluster cluster;
    private final Lesson lesson;
    private final LessonView view;
    private final BooleanSupplier isStopped;
    private final LessonEnvironment fixture;
    private LessonVariables variables;
    private StepExecutor executor;

    /** The commands that undo the steps, but keep a group that has joined for the whole lesson. */
    private List<ClusterCommand> undoCommands = List.of();

    private int guessCount;
    private int correctCount;
    private boolean isComplete;

    /**
     * Creates a runner for one lesson.
     *
     * @param isStopped returns true once the user has asked to stop the lesson
     */
    public LessonRunner(LessonCluster cluster, Lesson lesson, LessonView view, BooleanSupplier isStopped) {
        this.cluster = cluster;
        this.lesson = lesson;
        this.view = view;
        this.isStopped = isStopped;
        this.fixture = new LessonEnvironment(cluster);
    }

    /**
     * Runs the lesson, repeating it whenever the user starts over, and leaves the cluster healthy.
     *
     * @return a sentence with the number of correct guesses, or null if no guess was made
     * @throws UserException if the cluster is unsuitable for the lesson or does not behave as the lesson expects
     */
    public @Nullable String run() {
        NavigationChoice navigation;
        do {
            guessCount = 0;
            correctCount = 0;
            navigation = prepareCluster() ? runLessonOnce() : NavigationChoice.QUIT;
        } while (navigation == NavigationChoice.RESTART);
        return guessCount == 0 ? null : correctCount + " of " + guessCount + " right.";
    }

    /** Returns whether {@link #run} has reached the end of the lesson, rather than being quit. */
    boolean isComplete() {
        return isComplete;
    }

    /**
     * Makes sure that the cluster is healthy, repairing it if the user agrees, and returns whether the lesson can
     * start. Faults left over from an earlier experiment would change the lesson's outcomes.
     */
    private boolean prepareCluster() {
        String problem = fixture.findClusterProblem();
        requireMigrationsEnabled();
        if (problem != null) {
            if (!cluster.isRepairedWithoutAsking()
                    && !view.confirmRepair("The cluster is not ready for a lesson: " + problem + ".")) {
                return false;
            }
            fixture.repairCluster();
            requireMigrationsEnabled();
        }
        return !isStopped.getAsBoolean();
    }

    private void requireMigrationsEnabled() {
        ShardMap map = lesson.movesShards() ? cluster.shardMap() : null;
        if (map != null && map.steering().needsResume()) {
            throw new UserException(
                    ExitCode.CONFLICT, "This lesson moves a shard, but migrations are paused.", "kvctl migrate resume");
        }
    }

    private NavigationChoice runLessonOnce() {
        List<ClusterCommand> cleanupCommands = new ArrayList<>();
        try {
            addTemporaryGroupIfNeeded(cleanupCommands);
            variables = new LessonVariables(lesson, cluster, fixture);
            executor = new StepExecutor(lesson, cluster, fixture, variables, view, isStopped);
            undoCommands = Stream.concat(lesson.cleanupCommands().stream(), Stream.of("delete {key}"))
                    .map(line -> bindCommand(line).command())
                    .toList();
            cleanupCommands.addAll(0, undoCommands);
            fixture.setSlowMotionFactor(fixture.defaultSlowMotionFactor());
            fixture.recordExpectedState();
            view.onLessonStarted(lesson.title(), variables.groupId());
            NavigationChoice navigation = NavigationChoice.CONTINUE;
            for (int i = 0; i < lesson.steps().size() && navigation == NavigationChoice.CONTINUE; i++) {
                view.onStepStarted(i + 1, lesson.steps().size());
                navigation = runStep(i);
            }
            isComplete = navigation == NavigationChoice.CONTINUE;
            if (isComplete && !lesson.takeaway().isEmpty()) {
                view.showTakeaway(lesson.takeaway());
            }
            return navigation;
        } finally {
            fixture.cleanUp(cleanupCommands);
        }
    }

    private CommandTemplate.BoundCommand bindCommand(String line) {
        return variables.bind(LessonCommandLine.parse(line).command());
    }

    private void addTemporaryGroupIfNeeded(List<ClusterCommand> cleanupCommands) {
        ShardMap map = cluster.shardMap();
        if (lesson.usesVariable("other") && map.dataGroups().size() == 1) {
            List<String> nodes = map.dataGroups().get(0).nodeIds().stream()
                    .map(map::nodeName)
                    .toList();
            view.showText("This lesson needs two groups. A second one joins, and leaves again at the end.\n");
            String second = map.group("g2") == null ? "g2" : "g3";
            cleanupCommands.add(ClusterCommand.of("wait", "migrated"));
            cleanupCommands.add(ClusterCommand.of("leave", second).withFlag("--wait"));
            fixture.setSlowMotionFactor(1);
            fixture.runCommandOrThrow(
                    ClusterCommand.of("join", second).withOperands(nodes).withFlag("--wait"));
        }
    }

    private NavigationChoice runStep(int index) {
        Lesson.Step step = lesson.steps().get(index);
        showNarration(step.narration());
        List<String> choices =
                step.choices().stream().map(variables::expandInText).toList();
        LessonView.QuestionReply reply = new LessonView.QuestionReply(NavigationChoice.CONTINUE, null);
        if (!step.question().isEmpty()) {
            view.previewFaults(step.faultCommands().stream()
                    .filter(variables::areAllKnownIn) // Others use a value that is saved only after the question.
                    .map(line -> bindCommand(line).displayText())
                    .toList());
            do {
                reply = view.askQuestion(variables.expandInText(step.question()), choices);
            } while (restoreIfChosen(reply.navigation(), index));
        }
        if (reply.navigation() != NavigationChoice.CONTINUE) {
            return reply.navigation();
        }
        performStep(index);
        if (isStopped.getAsBoolean()) {
            return NavigationChoice.QUIT;
        }
        if (!step.question().isEmpty()) {
            revealAnswer(step.correctChoice(), choices, reply.guess());
        }
        showNarration(step.explanation());
        NavigationChoice navigation;
        do {
            navigation = view.awaitNextStep();
        } while (restoreIfChosen(navigation, index + 1));
        return navigation;
    }

    /**
     * Performs a step from the state that the previous one left, and repeats it if the user's experiment makes it fail.
     */
    private void performStep(int index) {
        if (!isStopped.getAsBoolean() && (view.takeUserExperiment() || fixture.hasUnexpectedState())) {
            restoreStateAfter(index);
        }
        try {
            executor.perform(lesson.steps().get(index), true);
        } catch (UserException e) {
            if (!view.takeUserExperiment()) {
                throw e;
            }
            restoreStateAfter(index);
            executor.perform(lesson.steps().get(index), true);
        }
        if (!isStopped.getAsBoolean()) {
            fixture.recordExpectedState();
        }
    }

    private boolean restoreIfChosen(NavigationChoice navigation, int stepCount) {
        if (navigation == NavigationChoice.RESTORE) {
            restoreStateAfter(stepCount);
        }
        return navigation == NavigationChoice.RESTORE;
    }

    /**
     * Returns the cluster to its state after the given number of steps, by cleaning up and repeating them. Removing the
     * user's faults would not be enough, because a migration that has resumed or an election cannot be undone.
     */
    private void restoreStateAfter(int stepCount) {
        view.showRestoring(true);
        view.takeUserExperiment();
        fixture.cleanUp(undoCommands);
        // This fails for an external program, whose leader cannot be chosen.
        cluster.runCommand(variables.createLeaderTransfer(), CommandRunMode.QUIET);
        cluster.shardMap(); // Some assertions compare with the first shard map that is fetched after a cleanup.
        variables.renewRequestId();
        fixture.setSlowMotionFactor(fixture.defaultSlowMotionFactor());
        lesson.steps().subList(0, stepCount).forEach(step -> executor.perform(step, false));
        fixture.recordExpectedState();
        view.showRestoring(false);
    }

    private void revealAnswer(int correctChoice, List<String> choices, @Nullable Integer guess) {
        boolean isRight = guess != null && guess == correctChoice;
        guessCount += guess == null ? 0 : 1;
        correctCount += isRight ? 1 : 0;
        view.revealAnswer(
                correctChoice,
                choices.get(correctChoice - 1),
                isRight ? "Right." : guess == null ? "" : WRONG_GUESS_VERDICT);
    }

    private void showNarration(String text) {
        if (!text.isEmpty()) {
            view.showText(variables.expandInText(text));
        }
    }
}
