package kvctl.cli.ui.lesson;

import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import kvctl.cli.ui.lesson.LessonCluster.Manner;
import kvctl.cli.ui.lesson.LessonView.Wish;
import kvctl.cluster.SlowMotion;
import kvctl.protocol.ShardMap;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * Runs one lesson. For each step it shows the text, asks the question, performs the actions on the cluster and explains
 * the outcome.
 */
public final class LessonRunner {
    static final String WRONG = "Not quite.";

    private static final Pattern COMMAND =
            Pattern.compile("(other client: )?(.*?)(?: => (?:exit (\\d+)|version (\\w+)|(.*)))?");
    private static final Pattern VERSION = Pattern.compile("\"version\":(\\d+)");

    private final LessonCluster cluster;
    private final Lesson lesson;
    private final LessonView audience;
    private final BooleanSupplier isStopped;
    private final LessonFixture stage;
    private LessonVariables cast;
    private int asked;
    private int right;

    /**
     * Creates a runner for one lesson.
     *
     * @param isStopped returns true once the user has asked to stop the lesson
     */
    public LessonRunner(LessonCluster cluster, Lesson lesson, LessonView audience, BooleanSupplier isStopped) {
        this.cluster = cluster;
        this.lesson = lesson;
        this.audience = audience;
        this.isStopped = isStopped;
        this.stage = new LessonFixture(cluster);
    }

    /**
     * Runs the lesson, repeating it whenever the user starts over, and leaves the cluster healthy.
     *
     * @return a sentence with the number of correct guesses, or null if no guess was made
     * @throws UserException if the cluster is unsuitable for the lesson or does not behave as the lesson expects
     */
    public String give() {
        Wish wish;
        do {
            asked = 0;
            right = 0;
            wish = isReady() ? giveOnce() : Wish.END;
        } while (wish == Wish.AGAIN);
        return asked == 0 ? null : right + " of " + asked + " right.";
    }

    /**
     * Makes sure that the cluster is healthy, repairing it if the user agrees, and returns whether the lesson can
     * start. Faults left over from an earlier experiment would change the lesson's outcomes.
     */
    private boolean isReady() {
        String broken = stage.broken();
        requireMoves();
        if (broken != null) {
            if (!audience.agreesToMend("The cluster is not ready for a lesson: " + broken + ".")) {
                return false;
            }
            stage.mend();
            requireMoves();
        }
        return !isStopped.getAsBoolean();
    }

    private void requireMoves() {
        ShardMap map = lesson.needsTwoGroups() ? cluster.map() : null;
        if (map != null && map.steering().paused()) {
            throw new UserException(
                    ExitCode.CONFLICT, "This lesson moves a shard, but moves are paused.", "kvctl migrate resume");
        }
    }

    private Wish giveOnce() {
        List<String> undo = new ArrayList<>(List.of("delete " + LessonVariables.KEY));
        try {
            lendGroup(undo);
            cast = new LessonVariables(cluster, stage);
            undo.addAll(0, lesson.end().stream().map(cast::inCommand).toList());
            stage.slow(stage.usual());
            stage.remember();
            audience.begin(lesson.title(), cast.groupId());
            Wish wish = Wish.GO_ON;
            for (int i = 0; i < lesson.steps().size() && wish == Wish.GO_ON; i++) {
                audience.step(i + 1, lesson.steps().size());
                wish = give(lesson.steps().get(i));
            }
            return wish;
        } finally {
            stage.tidy(undo);
        }
    }

    private void lendGroup(List<String> undo) {
        ShardMap map = cluster.map();
        if (lesson.needsTwoGroups() && map.dataGroups().size() == 1) {
            String nodes = map.dataGroups().get(0).nodeIds().stream()
                    .map(map::nodeName)
                    .collect(Collectors.joining(" "));
            audience.say("This lesson needs two groups. A second one joins, and leaves again at the end.\n");
            String second = map.group("g2") == null ? "g2" : "g3";
            undo.addAll(List.of("wait migrated", "leave " + second + " --wait"));
            stage.slow(1);
            stage.require("join " + second + " " + nodes + " --wait");
        }
    }

    private Wish give(Lesson.Step step) {
        say(step.say());
        Integer guess = null;
        List<String> choices = step.choices().stream().map(cast::inSentence).toList();
        if (!step.ask().isEmpty()) {
            LessonView.Reply reply = audience.ask(cast.inSentence(step.ask()), choices);
            if (reply.wish() != Wish.GO_ON) {
                return reply.wish();
            }
            guess = reply.guess();
        }
        if (!isStopped.getAsBoolean()) {
            stage.undoClicks(audience);
        }
        for (String action : step.actions()) {
            if (!isStopped.getAsBoolean()) {
                act(action.charAt(0), action.substring(2));
            }
        }
        if (isStopped.getAsBoolean()) {
            return Wish.END;
        }
        stage.remember();
        if (!step.ask().isEmpty()) {
            boolean isRight = guess != null && guess == step.answer();
            asked += guess == null ? 0 : 1;
            right += isRight ? 1 : 0;
            audience.answer(
                    step.answer(), choices.get(step.answer() - 1), isRight ? "Right." : guess == null ? "" : WRONG);
        }
        say(step.because());
        return audience.next();
    }

    private void say(String text) {
        if (!text.isEmpty()) {
            audience.say(cast.inSentence(text));
        }
    }

    private void act(char mark, String line) {
        if (mark == '$') {
            run(cast.inCommand(line).strip());
        } else if (mark == '*') {
            direct(line);
        } else {
            audience.awaits(cast.inSentence(line));
            String claim = cast.inCommand(line);
            if (!cluster.await(
                    () -> isStopped.getAsBoolean() || LessonAssertion.isTrue(claim, cluster.look(), cast.groupId()))) {
                throw unexpected("the nodes do not confirm that " + cast.inSentence(line) + ".");
            }
            audience.awaits(null);
        }
    }

    private void direct(String direction) {
        switch (direction) {
            case "ready" -> {
                if (stage.broken() != null) { // A node that was just brought back may not be following the leader yet.
                    stage.mend();
                }
                stage.require(cast.inCommand("transfer {group} {leader}"));
            }
            case "quick" -> stage.slow(1);
            case "watch" -> stage.slow(audience.seesPicture() ? LessonFixture.WATCHING : stage.usual());
            case "slow" -> stage.slow(LessonFixture.WATCHING);
            case "still" -> stage.slow(SlowMotion.FACTOR_MOST);
            case "hold" -> audience.holdPicture();
            case "shards" -> audience.showShards();
            default -> throw new IllegalArgumentException("no direction: " + direction);
        }
    }

    private void run(String line) {
        Matcher parts = COMMAND.matcher(line);
        parts.matches();
        String command = parts.group(2);
        audience.runs(command);
        String name = parts.group(4);
        Manner manner = parts.group(1) == null ? Manner.SHOWN : Manner.BY_OTHER;
        LessonCluster.Ran ran = cluster.run(name == null ? command : command + " -o json", manner);
        audience.ran(name == null ? ran.printed() : keepVersion(name, ran.printed()), ran.problem());
        int code = parts.group(3) == null ? 0 : Integer.parseInt(parts.group(3));
        String printed = parts.group(5);
        if (isStopped.getAsBoolean()) {
            return;
        } else if (ran.code() != code) {
            String how = ran.code() == 0 ? "succeeded." : ran.error() == null ? "failed." : "failed: " + ran.problem();
            throw unexpected("'" + command + "' " + how);
        } else if (printed != null && !printed.equals(ran.printed())) {
            throw unexpected("'" + command + "' printed '" + ran.printed() + "', not '" + printed + "'.");
        }
    }

    /**
     * Stores the version from a write's JSON output in the named lesson variable.
     *
     * @return the line that the write would print in a terminal, or an empty string if the output has no version
     */
    private String keepVersion(String name, String json) {
        Matcher version = VERSION.matcher(json);
        if (!version.find()) {
            return "";
        }
        cast.name(name, version.group(1));
        return "ok  version " + version.group(1);
    }

    /**
     * Creates the error for a cluster that did not behave as the lesson expects.
     *
     * @param detail a sentence that describes what happened
     */
    private UserException unexpected(String what) {
        return new UserException(
                ExitCode.EXPECTATION,
                "The cluster did not behave as this lesson expects: " + what,
                "it is set right again; to start over: kvctl lesson " + lesson.name());
    }
}
