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
 * The steps of a lesson, in order. Words in braces are names that the cluster gives, see {@link LessonVariables}.
 *
 * @param end commands that undo it, whatever came of it
 */
public record Lesson(String name, String title, List<Step> steps, List<String> end) {
    /**
     * Says something, or asks what will happen; then it happens.
     *
     * @param ask empty: nothing is asked
     * @param answer number of the right choice, from 1
     * @param actions commands, claims and directions, each with its mark as {@code lessons.txt} explains it
     * @param because why, told when it has happened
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

    /** As {@code lessons.txt} has them, in the order of the lecture: a blank line ends a step. */
    public static List<Lesson> all() {
        return of(text("lessons.txt"));
    }

    /** Those for a cluster that runs {@code examples/programs/mistakes.py}. */
    public static List<Lesson> ofPrograms() {
        return of(text("program-lessons.txt"));
    }

    /** Those of a text, where there are no resources. */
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

    /** @throws UserException if there is none of that name */
    public static Lesson named(List<Lesson> all, String name) {
        List<String> names = all.stream().map(Lesson::name).toList();
        if (!names.contains(name)) {
            throw UserException.usage(
                    "There is no lesson '" + name + "'." + Words.didYouMean(name, names),
                    "lessons: " + String.join(", ", names));
        }
        return all.get(names.indexOf(name));
    }

    /** Its commands as they are written. */
    public List<String> commands() {
        return steps.stream()
                .flatMap(step -> marked(step.actions(), "$ ").stream())
                .toList();
    }

    /** It moves a shard to another group. */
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
