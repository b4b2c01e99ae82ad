package kvctl.cli.ui.lesson;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import kvctl.cli.core.syntax.CliText;
import kvctl.text.UserException;

/**
 * An interactive lesson, consisting of a sequence of steps. Names in braces within its text are variables whose values
 * come from the cluster, see {@link LessonVariables}.
 *
 * @param cleanupCommands the commands that undo the lesson's changes, however the lesson ended
 */
public record Lesson(String name, String title, List<Step> steps, List<String> cleanupCommands) {
    /**
     * One step of a lesson. It shows some text or asks the students to predict an outcome, and then performs its
     * actions on the cluster.
     *
     * @param question the multiple-choice question, or empty if the step has none
     * @param correctChoice the 1-based number of the correct choice
     * @param actions the commands, assertions and directives, each with the prefix documented in {@code lessons.txt}
     * @param explanation the text shown after the actions have run
     */
    record Step(
            String narration,
            String question,
            List<String> choices,
            int correctChoice,
            List<String> actions,
            String explanation) {
        static Step parse(List<String> lines) {
            List<String> choices = new ArrayList<>();
            int correctChoice = 0;
            for (String line : lines) {
                if (line.startsWith("- ") || line.startsWith("+ ")) {
                    choices.add(line.substring(2));
                    correctChoice = line.startsWith("+ ") ? choices.size() : correctChoice;
                }
            }
            return new Step(
                    String.join(
                            "\n",
                            lines.stream()
                                    .filter(line -> !line.matches("[?+$!*=-] .*"))
                                    .toList()),
                    String.join("\n", linesWithPrefix(lines, "? ")),
                    choices,
                    correctChoice,
                    lines.stream().filter(line -> line.matches("[$!*] .*")).toList(),
                    String.join("\n", linesWithPrefix(lines, "= ")));
        }
    }

    /** Loads the lessons of {@code lessons.txt}, in teaching order. In that file, a blank line ends a step. */
    public static List<Lesson> loadStandardLessons() {
        return parse(readResource("lessons.txt"));
    }

    /**
     * Loads the lessons for a cluster whose nodes run the external example program
     * {@code examples/programs/mistakes.py}.
     */
    public static List<Lesson> loadExternalProgramLessons() {
        return parse(readResource("program-lessons.txt"));
    }

    /**
     * Parses lessons from text. The in-browser simulation calls this directly, because it has no classpath resources.
     */
    public static List<Lesson> parse(String text) {
        List<Lesson> lessons = new ArrayList<>();
        for (String block : text.split("\n\n+")) {
            List<String> lines = Stream.of(block.split("\n"))
                    .filter(line -> !line.startsWith("#"))
                    .toList();
            if (block.startsWith("== ")) {
                String[] nameAndTitle = block.substring("== ".length()).strip().split(": ", 2);
                lessons.add(new Lesson(nameAndTitle[0], nameAndTitle[1], new ArrayList<>(), new ArrayList<>()));
            } else if (block.startsWith("~ ")) {
                lessons.get(lessons.size() - 1).cleanupCommands().addAll(linesWithPrefix(lines, "~ "));
            } else if (!lines.isEmpty()) {
                lessons.get(lessons.size() - 1).steps().add(Step.parse(lines));
            }
        }
        return lessons;
    }

    /**
     * Returns the lesson with the given name.
     *
     * @throws UserException if there is no such lesson
     */
    public static Lesson findByName(List<Lesson> lessons, String name) {
        List<String> names = lessons.stream().map(Lesson::name).toList();
        if (!names.contains(name)) {
            throw UserException.usage(
                    "There is no lesson '" + name + "'." + CliText.didYouMean(name, names),
                    "lessons: " + String.join(", ", names));
        }
        return lessons.get(names.indexOf(name));
    }

    /** Returns the commands of all steps, without expanding their variables. */
    public List<String> commands() {
        return steps.stream()
                .flatMap(step -> linesWithPrefix(step.actions(), "$ ").stream())
                .toList();
    }

    /** Returns whether the lesson needs a second group because it migrates a shard. */
    boolean needsTwoGroups() {
        return commands().stream().anyMatch(line -> line.contains("{other}"));
    }

    private static String readResource(String resource) {
        try (InputStream in = Lesson.class.getResourceAsStream(resource)) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static List<String> linesWithPrefix(List<String> lines, String prefix) {
        return lines.stream()
                .filter(line -> line.startsWith(prefix))
                .map(line -> line.substring(prefix.length()))
                .toList();
    }
}
