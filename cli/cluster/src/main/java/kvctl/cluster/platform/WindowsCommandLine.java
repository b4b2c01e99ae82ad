package kvctl.cluster.platform;

import java.io.File;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import kvctl.text.UserException;

/** The syntax of a Windows command line, which is one string that each program splits by the rules of the C runtime. */
public final class WindowsCommandLine {
    private WindowsCommandLine() {}

    /** Quotes an argument for {@code cmd} and PowerShell. An inner quote is doubled, because neither escapes with a backslash. */
    public static String quote(String value) {
        return value.matches("[\\w./\\\\:=,+-]+")
                ? value
                : '"' + value.replaceAll("(\\\\+)(?=\"|\\z)", "$1$1").replace("\"", "\"\"") + '"';
    }

    static List<String> split(String line) {
        List<String> args = new ArrayList<>();
        StringBuilder current = null;
        boolean isQuoted = false;
        int backslashes = 0;
        for (int i = 0; i < line.length(); i++) {
            char c = line.charAt(i);
            if (!isQuoted && (c == ' ' || c == '\t')) {
                if (current != null) {
                    args.add(current.toString());
                }
                current = null;
            } else {
                current = current == null ? new StringBuilder() : current;
                // Backslashes are special only before a quote, where a pair stands for one.
                current.setLength(current.length() - (c == '"' ? (backslashes + 1) / 2 : 0));
                if (c != '"' || backslashes % 2 == 1) {
                    current.append(c);
                } else if (isQuoted && line.startsWith("\"", i + 1)) {
                    current.append(line.charAt(++i));
                } else {
                    isQuoted = !isQuoted;
                }
            }
            backslashes = c == '\\' ? backslashes + 1 : 0;
        }
        if (current != null) {
            args.add(current.toString());
        }
        return args;
    }

    /** Returns the arguments that a {@code java} command line passes to {@code main}, or {@code args} if it does not show them. */
    static String[] findMainArguments(String line, String mainClass, String[] args) {
        List<String> all = split(line);
        for (int i = 1; i + 1 < all.size(); i++) {
            if (all.get(i - 1).equals("-jar") || all.get(i).equals(mainClass)) {
                return all.subList(i + 1, all.size()).toArray(String[]::new);
            }
        }
        return args;
    }

    static List<String> prepare(List<String> command) {
        String program = findExecutable(command.get(0))
                .orElseThrow(() -> UserException.usage(
                        "Can't run '" + command.get(0)
                                + "': it is not an executable file in this directory or in the PATH.",
                        "to run a built-in command, write: -- cmd /c COMMAND"));
        List<String> prepared = new ArrayList<>(List.of(program));
        for (String argument : command.subList(1, command.size())) {
            if (!program.matches("(?i).*\\.(exe|com)") && argument.matches("(?s).*[\"%&|<>^\\r\\n].*")) {
                throw UserException.usage(
                        "cmd would interpret the argument '" + argument + "' of the batch file.",
                        "pass it in an environment variable");
            }
            // The JDK adds the outer quotes, but does not escape inner ones.
            prepared.add(argument.replaceAll("(\\\\*)\"", "$1$1\\\\\""));
        }
        return prepared;
    }

    private static Optional<String> findExecutable(String program) {
        String path = program.matches(".*[/\\\\].*") ? "" : ";" + Objects.requireNonNullElse(System.getenv("PATH"), "");
        List<String> suffixes =
                program.matches("(?i).*\\.(com|exe|bat|cmd)") ? List.of("") : List.of(".com", ".exe", ".bat", ".cmd");
        return Stream.of(path.replace("\"", "").split(";", -1))
                .flatMap(dir -> suffixes.stream().map(suffix -> new File(dir.isEmpty() ? null : dir, program + suffix)))
                .filter(File::isFile)
                .map(File::getAbsolutePath)
                .findFirst();
    }
}
