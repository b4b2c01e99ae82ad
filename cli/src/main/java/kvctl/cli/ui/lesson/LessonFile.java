package kvctl.cli.ui.lesson;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.stream.Stream;
import kvctl.cli.core.syntax.CliText;
import kvctl.text.FileErrorMessages;
import kvctl.text.TextDecoder;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/** Reads a user's lesson file, and reports its first mistake with the line number before anything runs. */
final class LessonFile {
    private static final int MAX_BYTES = 1 << 20;
    private static final int MAX_CHOICES = 9;

    private final String fileName;
    private final Set<String> lessonNames = new HashSet<>();
    private final Set<String> variables = new HashSet<>();

    /** The line of the current lesson's heading, or 0 before the first lesson. */
    private int lessonLine;

    private boolean hasStep;

    /** The first line of the current step's question or choices, or 0 if it has neither. */
    private int questionLine;

    private boolean hasQuestion;
    private int choices;
    private int correctChoices;

    /** The variables that the actions of the current step have defined so far. */
    private final Set<String> savedInStep = new HashSet<>();

    private LessonFile(String fileName) {
        this.fileName = fileName;
    }

    /**
     * Returns the lessons of a file.
     *
     * @throws UserException if the file cannot be read or has a mistake
     */
    static List<Lesson> read(String fileName) {
        try {
            Path path = Path.of(fileName);
            if (!Files.isRegularFile(path) && Files.exists(path) || Files.size(path) > MAX_BYTES) {
                throw UserException.usage(fileName + " is not a lesson file, which is text of at most 1 MiB.", null);
            }
            return parse(fileName, TextDecoder.readFile(path));
        } catch (TextDecoder.UnreadableTextException e) {
            throw UserException.usage(fileName + ":" + e.line() + ": " + e.getMessage() + ".", null);
        } catch (IOException e) {
            throw UserException.usage("Cannot read " + fileName + ": " + FileErrorMessages.reason(e) + ".", null);
        }
    }

    static List<Lesson> parse(String fileName, String text) {
        List<String> lines = text.lines()
                .map(line -> line.replaceAll("[\\h\\v]", " ").strip().replaceFirst("^(={1,3}|[>?+$%!*~-]) +", "$1 "))
                .toList();
        new LessonFile(fileName).validate(lines);
        return Lesson.parse(String.join("\n", lines));
    }

    private void validate(List<String> lines) {
        for (int i = 0; i < lines.size(); i++) {
            String line = lines.get(i);
            if (line.isEmpty() || line.startsWith("==")) {
                endStep();
            }
            if (line.startsWith("== ")) {
                endLesson();
                lessonLine = i + 1;
            }
            String problem = line.isEmpty() || line.startsWith("#") ? null : findProblem(line, i + 1);
            if (problem != null) {
                throw error(i + 1, problem);
            }
        }
        endStep();
        endLesson();
        if (lessonLine == 0) {
            throw error(1, "The file has no lesson. A lesson begins with a line such as '== name: Title'.");
        }
    }

    private @Nullable String findProblem(String line, int number) {
        if (line.chars().anyMatch(Character::isISOControl)) {
            return "The line contains a control character.";
        } else if (line.startsWith("=== ")) {
            return null;
        } else if (line.startsWith("==")) {
            return beginLesson(line);
        } else if (lessonLine == 0) {
            return "This line is not in a lesson. A lesson begins with a line such as '== name: Title'.";
        }
        char prefix = line.matches("[>?+$%!*=~-] .*") ? line.charAt(0) : ' ';
        if (prefix == ' ' && line.matches("[>?+$%!*=~-]|[$%!*~][a-z{].*")) {
            return "'" + line.charAt(0) + "' must be followed by a space and text.";
        }
        hasStep |= prefix != '>' && prefix != '~';
        countChoices(prefix, number);
        String problem = prefix == '>' ? null : findUnknownVariable(line, prefix);
        return problem != null || prefix == ' ' ? problem : findActionProblem(prefix, line.substring(2));
    }

    private @Nullable String beginLesson(String line) {
        if (!line.matches("== [\\w.-]+: .+")) {
            return "A lesson begins with '==', a name of one word, a colon and a title.";
        }
        String name = line.substring("== ".length(), line.indexOf(':'));
        variables.clear();
        variables.addAll(LessonVariables.NAMES);
        return lessonNames.add(name) ? null : "There already is a lesson '" + name + "'.";
    }

    private void countChoices(char prefix, int number) {
        if (prefix == '?' || prefix == '+' || prefix == '-') {
            questionLine = questionLine == 0 ? number : questionLine;
            hasQuestion |= prefix == '?';
            choices += prefix == '?' ? 0 : 1;
            correctChoices += prefix == '+' ? 1 : 0;
        }
    }

    /** A step's text and question are shown before its actions run, and cleanup commands are expanded before any do. */
    private @Nullable String findUnknownVariable(String line, char prefix) {
        for (Matcher use = LessonVariables.PATTERN.matcher(line); use.find(); ) {
            String name = use.group(1);
            boolean isKnown = prefix == '~'
                    ? LessonVariables.NAMES.contains(name)
                    : variables.contains(name) || "$%!*=".indexOf(prefix) >= 0 && savedInStep.contains(name);
            if (!isKnown && !name.startsWith("{")) {
                return "There is no variable {" + name + "} here."
                        + CliText.didYouMean(name, variables.stream().sorted().toList())
                        + " For the braces themselves, write {{" + name + "}}.";
            }
        }
        return null;
    }

    private @Nullable String findActionProblem(char prefix, String text) {
        String sample = LessonVariables.PATTERN.matcher(text).replaceAll("1");
        switch (prefix) {
            case '$', '%', '~' -> {
                return findCommandProblem(text);
            }
            case '!' -> {
                boolean isKnown = LessonAssertion.isKnown(sample) || ShardAssertion.isKnown(sample);
                return isKnown ? null : "There is no assertion '" + text + "'.";
            }
            case '*' -> {
                if (text.startsWith("ring ")) {
                    savedInStep.addAll(RingFigure.variableNames(text.split(" ")[1]));
                }
                return sample.matches(StepExecutor.DIRECTIVE_REGEX) ? null : "There is no directive '" + text + "'.";
            }
            default -> {
                return null;
            }
        }
    }

    private @Nullable String findCommandProblem(String text) {
        try {
            String savedFields = LessonCommandLine.parse(text).savedFields();
            if (savedFields != null) {
                Stream.of(savedFields.split(" ")).forEach(pair -> savedInStep.add(pair.split("=")[0]));
            }
            return null;
        } catch (UserException e) {
            return e.getMessage();
        }
    }

    private void endStep() {
        if (questionLine > 0 && !hasQuestion) {
            throw error(questionLine, "A choice needs a question, on a line that begins with '?'.");
        } else if (hasQuestion && (correctChoices != 1 || choices < 2 || choices > MAX_CHOICES)) {
            throw error(questionLine, "A question needs two to nine choices, and exactly one must begin with '+'.");
        }
        variables.addAll(savedInStep);
        savedInStep.clear();
        questionLine = 0;
        hasQuestion = false;
        choices = 0;
        correctChoices = 0;
    }

    private void endLesson() {
        if (lessonLine > 0 && !hasStep) {
            throw error(lessonLine, "The lesson has no step.");
        }
        hasStep = false;
    }

    private UserException error(int line, String problem) {
        return UserException.usage(
                fileName + ":" + line + ": " + problem, "the manual's page 'Lesson files' describes the format");
    }
}
