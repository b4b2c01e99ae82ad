package kvctl.cli.ui.lesson;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import kvctl.cli.core.syntax.Words;
import kvctl.text.UserException;

/**
 * An interactive lesson, consisting of a sequence of steps. Names in braces within its text are variables whose values
 * come from the cluster, see {@link LessonVariables}.
 *
 * @param cleanupCommands the commands that undo the lesson's changes, however the lesson ended
 */
public record Lesson(String name, String title, List<Step> steps, List<String> end) {
    /**
     * One step of a lesson. It shows some text or asks the students to predict an outcome, and then performs its
     * actions on the cluster.
     *
     * @param question the multiple-choice question, or empty if the step has none
     * @param correctChoice the 1-based number of the correct choice
     * @param actions the commands, assertions and directives, each with the prefix documented in {@code lessons.txt}
     * @param explanation the text shown after the actions have run
     */
    record Step(String say, String ask, List<String> choices, int answer, List<String> actions, String because) {
        static Step of(List<String> lines) {
            List<String> choices = new ArrayList<>();
            int answer = 0;
            for (String line : lines) {
                if (line.startsWith("- ") || line.startsWith("+ ")) {
                    choices.add(line.substring(2));
                    answer = line.startsWith("+ ") ? choices.size() : answer;
                }
            }
            return new Step(
                    String.join(
                            "\n",
                            lines.stream()
                                    .filter(line -> !line.matches("[?+$!*=-] .*"))
                                    .toList()),
                    String.join("\n", marked(lines, "? ")),
                    choices,
                    answer,
                    lines.stream().filter(line -> line.matches("[$!*] .*")).toList(),
                    String.join("\n", marked(lines, "= ")));
        }
    }

    /** Loads the lessons of {@code lessons.txt}, in teaching order. In that file, a blank line ends a step. */
    public static List<Lesson> all() {
        return of(text("lessons.txt"));
    }

    /** Loads the lessons for a cluster that runs {@code examples/programs/mistakes.py}. */
    public static List<Lesson> ofPrograms() {
        return of(text("program-lessons.txt"));
    }

    /**
     * Parses lessons from text. The in-browser simulation calls this directly, because it has no classpath resources.
     */
    public static List<Lesson> of(String text) {
        List<Lesson> all = new ArrayList<>();
        for (String block : text.split("\n\n+")) {
            List<String> lines = Stream.of(block.split("\n"))
                    .filter(line -> !line.startsWith("#"))
                    .toList();
            if (block.startsWith("== ")) {
                String[] words = block.substring("== ".length()).strip().split(": ", 2);
                all.add(new Lesson(words[0], words[1], new ArrayList<>(), new ArrayList<>()));
            } else if (block.startsWith("~ ")) {
                all.get(all.size() - 1).end().addAll(marked(lines, "~ "));
            } else if (!lines.isEmpty()) {
                all.get(all.size() - 1).steps().add(Step.of(lines));
            }
        }
        return all;
    }

    /**
     * Returns the lesson with the given name.
     *
     * @throws UserException if there is no such lesson
     */
    public static Lesson named(List<Lesson> all, String name) {
        List<String> names = all.stream().map(Lesson::name).toList();
        if (!names.contains(name)) {
            throw UserException.usage(
                    "There is no lesson '" + name + "'." + Words.didYouMean(name, names),
                    "lessons: " + String.join(", ", names));
        }
        return all.get(names.indexOf(name));
    }

    /** Returns the commands of all steps, without expanding their variables. */
    public List<String> commands() {
        return steps.stream()
                .flatMap(step -> marked(step.actions(), "$ ").stream())
                .toList();
    }

    /** Returns whether the lesson needs a second group because it migrates a shard. */
    boolean needsTwoGroups() {
        return commands().stream().anyMatch(line -> line.contains("{other}"));
    }

    private static String text(String resource) {
        try (InputStream in = Lesson.class.getResourceAsStream(resource)) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static List<String> marked(List<String> lines, String mark) {
        return lines.stream()
                .filter(line -> line.startsWith(mark))
                .map(line -> line.substring(mark.length()))
                .toList();
    }
}
