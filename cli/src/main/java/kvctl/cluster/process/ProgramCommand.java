package kvctl.cluster.process;

import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import kvctl.cluster.local.ClusterDir;
import kvctl.node.external.LoggedMessage;
import kvctl.node.topology.Topology;

/**
 * The shell command that starts the external program of one node. It can also explain why the program exited.
 *
 * @param line the command line for {@code /bin/sh}
 * @param workingDir the directory in which the command runs
 */
public record ProgramCommand(String line, String folder) {
    static final String HINT = "\nhint: ";

    /**
     * Matches a placeholder such as <code>{name}</code>. A preceding dollar sign is captured too, because it makes the
     * text a shell variable instead.
     */
    private static final Pattern PLACE = Pattern.compile("(\\$?)\\{([a-z]+)}");

    private static final Pattern WORD = Pattern.compile("'([^']*)'|\"([^\"]*)\"|(\\S+)");
    private static final Pattern COMPLAINT = Pattern.compile("(?i)^(?!\\s|note:).*(error|exception|panic|fatal)");
    private static final int NOT_EXECUTABLE = 126;
    private static final int NOT_FOUND = 127;
    private static final int SIGNALS = 128;
    /** The tolerance for process start times, which the operating system reports only to the second. */
    private static final long START_SLACK_MS = 1_000;

    private static final int HEAD_BYTES = 512;
    private static final int WORDS_CHARS = 200;

    /**
     * Creates a node's command by substituting the placeholders in the topology's program command.
     *
     * @param hostValues placeholder values that only a running program host knows; placeholders without a value are
     *     left unchanged
     */
    public static ProgramCommand of(
            ClusterDir dir, Topology topology, Topology.Node node, Map<String, String> ofStage) {
        Map<String, String> words = new HashMap<>(ofStage);
        words.put("name", node.name());
        words.put("data", dir.dataDir(node.name()).toAbsolutePath().toString());
        return new ProgramCommand(
                filled(topology.program().command(), words), topology.program().folder());
    }

    private static List<String> words(String line) {
        return WORD.matcher(line)
                .results()
                .map(word -> word.group(word.group(1) != null ? 1 : word.group(2) != null ? 2 : 3))
                .toList();
    }

    /**
     * Returns the executable or script at the start of the cluster's program command, if it was modified after a
     * running node was started.
     */
    public static Optional<String> changedFile(ClusterDir dir, Topology topology) {
        long startMs = topology.nodes().stream()
                .flatMap(node -> dir.run(node.name()).filter(run -> run.now().alive()).stream())
                .mapToLong(run -> Math.min(run.sinceMs(), run.process().startMs() + START_SLACK_MS))
                .min()
                .orElse(Long.MAX_VALUE);
        return words(topology.program().command()).stream()
                .limit(2)
                .filter(word -> {
                    File file = word.startsWith("/")
                            ? new File(word)
                            : new File(topology.program().folder(), word);
                    return file.isFile() && file.lastModified() > startMs;
                })
                .findFirst();
    }

    /**
     * Replaces each placeholder that has a value, quoting the value so that the shell reads it literally even if the
     * placeholder is inside quotes.
     */
    static String filled(String command, Map<String, String> words) {
        return PLACE.matcher(command).replaceAll(place -> {
            String word = place.group(1).isEmpty() ? words.get(place.group(2)) : null;
            char quote = openQuote(command.substring(0, place.start()));
            String around = quote == 0 ? "" : String.valueOf(quote);
            boolean isPlain = word == null || quoted(word).equals(word);
            return Matcher.quoteReplacement(
                    word == null ? place.group() : isPlain ? word : around + quoted(word) + around);
        });
    }

    /** Returns the shell quote character that is still open at the end of the text, or 0 if there is none. */
    private static char openQuote(String text) {
        char open = 0;
        boolean isEscaped = false;
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            if (!isEscaped && (c == open || open == 0 && (c == '\'' || c == '"'))) {
                open = open == 0 ? c : 0;
            }
            isEscaped = !isEscaped && c == '\\' && open != '\'';
        }
        return open;
    }

    /** Quotes a string, if necessary, so that a shell reads it literally as one argument. */
    public static String quoted(String word) {
        return word.matches("[A-Za-z0-9_./:=,+@-]+") ? word : "'" + word.replace("'", "'\\''") + "'";
    }

    /**
     * Describes why the program exited unexpectedly. The result is one line, followed by {@link #HINT_SEPARATOR} and a
     * second line if a command can fix the problem.
     *
     * @param wasReady whether the program had become ready to accept requests
     * @param log the last lines that the program wrote to standard error
     */
    String whyEnded(String node, int code, boolean hasBegun, List<String> log) {
        String cause = hasBegun ? null : causeInFiles(code);
        if (cause != null) {
            return node + " can't run: " + (cause.contains(HINT) ? cause : cause + ".");
        }
        String how = code > SIGNALS ? "was ended by signal " + (code - SIGNALS) : "ended with exit code " + code;
        List<String> said = log.stream().filter(each -> !each.isBlank()).toList();
        String words = said.stream()
                .filter(COMPLAINT.asPredicate())
                .reduce((earlier, later) -> later)
                .orElse(said.isEmpty() ? null : said.get(said.size() - 1));
        return node + " " + how + (hasBegun ? "" : " before it was ready")
                + (words == null ? ", and wrote nothing to standard error." : ". Its last words: " + shown(words));
    }

    private static String shown(String text) {
        return LoggedMessage.toPrintable(text.strip(), WORDS_CHARS);
    }

    /**
     * Looks for a problem with the program's files that the shell's error message would obscure, such as Windows line
     * endings. Returns a description, or null if none is found.
     */
    private String causeInFiles(int code) {
        if (!Files.isDirectory(Path.of(folder))) {
            return "its folder " + folder + " is gone";
        }
        List<String> words = words(line);
        try {
            for (String word : words.subList(0, Math.min(2, words.size()))) {
                boolean isRunByShell = word.equals(words.get(0)) && word.contains("/") || word.endsWith(".sh");
                if (isRunByShell && firstLine(word).endsWith("\r")) {
                    return word + " has Windows line ends." + HINT + "perl -pi -e 's/\\r$//' " + quoted(word);
                }
            }
            return (code == NOT_EXECUTABLE || code == NOT_FOUND) && !words.isEmpty()
                    ? causeIn(words.get(0), code)
                    : null;
        } catch (InvalidPathException e) {
            return null;
        }
    }

    private String causeIn(String program, int code) {
        Path file = Path.of(folder).resolve(program);
        if (!program.contains("/")) {
            return code == NOT_FOUND && Files.isRegularFile(file)
                    ? program + " is not on the PATH; write ./" + program + " for the file in this folder"
                    : null;
        } else if (Files.isDirectory(file)) {
            return program + " is a folder, not a program";
        } else if (!Files.exists(file)) {
            return program.matches("[^~$=]*")
                    ? "there is no " + program + (program.startsWith("/") ? "" : " in " + folder)
                    : null;
        } else if (!Files.isExecutable(file)) {
            return program + " is not executable." + HINT + "chmod +x " + quoted(program);
        }
        String first = firstLine(program);
        String interpreter = first.startsWith("#!") ? first.substring(2).strip().split("\\s")[0] : null;
        return interpreter == null || Files.exists(Path.of(interpreter))
                ? null
                : "the first line of " + program + " names " + shown(interpreter) + ", which does not exist";
    }

    /** Returns the first line of a text file, or an empty string if the file is missing, unreadable or binary. */
    private String firstLine(String name) {
        Path file = Path.of(folder).resolve(name);
        if (!Files.isRegularFile(file)) {
            return "";
        }
        try (InputStream in = Files.newInputStream(file)) {
            String head = new String(in.readNBytes(HEAD_BYTES), StandardCharsets.ISO_8859_1);
            return head.indexOf(0) >= 0 ? "" : head.substring(0, Math.max(0, head.indexOf('\n')));
        } catch (IOException e) {
            return "";
        }
    }
}
