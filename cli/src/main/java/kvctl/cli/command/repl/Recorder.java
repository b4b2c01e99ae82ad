package kvctl.cli.command.repl;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import kvctl.cli.core.options.HomeFolder;
import kvctl.cli.core.shell.CommandRun;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.shell.TypedLines;
import kvctl.cli.core.syntax.CommandTable;
import kvctl.cli.core.syntax.CommandTable.Effect;
import kvctl.cli.core.syntax.Tokenizer;
import kvctl.cli.core.syntax.Words;
import kvctl.client.KvException;
import kvctl.cluster.view.ClusterView;
import kvctl.protocol.ShardMap;
import kvctl.protocol.SymbolicLinks;
import kvctl.text.Bytes;
import kvctl.text.ExitCode;
import kvctl.text.FileError;
import kvctl.text.TextDecoder;
import kvctl.text.UserException;

/**
 * Records the commands typed in the REPL as a script that reproduces the session.
 *
 * <p>A user types slowly, so by the time the next command is entered a new leader may have been elected or all nodes
 * may have restarted. A script has to wait for that explicitly. After a command that changes the cluster, the recorder
 * therefore inspects the cluster's state when the next command starts, and inserts matching {@code wait} commands.
 */
final class Recorder implements TypedLines {
    private static final Set<String> LEAVING = Set.of("exit", "quit", "\\q");

    /**
     * The exit codes of a request that the cluster could not serve. Which one occurs depends on timing, so a recorded
     * script accepts any of them.
     */
    private static final List<ExitCode> NO_ANSWER =
            List.of(ExitCode.NO_QUORUM, ExitCode.UNKNOWN_OUTCOME, ExitCode.UNREACHABLE);

    private static final long ELECTION_MS = 3_000;
    private static final long LOOK_MS = 5_000;

    private final Shell shell;
    private final Path file;
    private final OutputStream out;
    private int lines;

    /** The effect of the last recorded command on nodes or groups, or null if the script has nothing to wait for. */
    private Effect change;

    private long changedNs;
    private long pauseMs;
    private CompletableFuture<ClusterView> look;

    /**
     * Creates the script file, which must not exist yet, and writes its header.
     *
     * @param name the file name, or null to use the first unused one of {@code session.kv}, {@code session-2.kv} and so
     *     on
     */
    Recorder(Shell shell, String name) {
        this.shell = shell;
        Path wanted = Path.of(name == null ? "session.kv" : name);
        for (int i = 2; name == null && Files.exists(wanted); i++) {
            wanted = Path.of("session-" + i + ".kv");
        }
        file = wanted;
        try {
            out = Files.newOutputStream(
                    SymbolicLinks.resolve(file), StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE);
            out.write(Bytes.of("# Typed at the prompt of kvctl on " + LocalDate.now()
                    + ". To run it again, on a fresh cluster:\n" + "#   " + again() + "\n"));
        } catch (FileAlreadyExistsException e) {
            throw new UserException(
                    ExitCode.CONFLICT, "The file " + file + " exists already.", "record on OTHER-FILE", e);
        } catch (IOException e) {
            throw new UserException(
                    ExitCode.CONFIG, "Cannot write " + file + ": " + FileError.reason(e) + ".", null, e);
        }
    }

    Path file() {
        return file;
    }

    /** Describes the progress of the recording, for example {@code session.kv has 3 lines}. */
    String state() {
        return file + " has " + Words.count(lines, "line");
    }

    /** Returns the shell command that replays the recorded script. */
    String again() {
        return "kvctl -f " + Words.quoted(file.toString());
    }

    @Override
    public void begins() {
        look = null;
        // Clears the previous error and implied option, so that any found afterwards belong to this command.
        shell.errors().takeLast();
        shell.console().takeImplied();
        if (change == null) {
            return;
        }
        pauseMs = (System.nanoTime() - changedNs) / 1_000_000;
        try { // Fetches the cluster's state in the background, so that unresponsive nodes do not delay the command.
            shell.connection().ask(client -> {
                look = ClusterView.ask(client, null);
                return CompletableFuture.completedFuture(null);
            });
        } catch (UserException | KvException e) {
            look = null; // No cluster is available.
        }
    }

    @Override
    public void ended(String text, Tokenizer.Line line, int code) {
        String[] words = CommandRun.own(line.words());
        String name = words.length == 0 ? "" : words[0];
        String implied = shell.console().takeImplied();
        CommandTable.Row command = known(words);
        boolean didNothing = code == ExitCode.USAGE.code() || code == ExitCode.UNSAFE.code();
        if (didNothing || LEAVING.contains(name) || command != null && command.isForPerson()) {
            return;
        }
        if (name.startsWith("\\")) {
            backslash(text, words);
        } else if (shell.isCancelled() || code == ExitCode.INTERRUPTED.code()) {
            write("# ended by Ctrl-C: " + text.replace("\n", "\n# "));
        } else if (purgesWhatIsThere(words)) {
            write("# left out, because it deletes the cluster that runs: " + text.replace("\n", "\n# "));
        } else {
            waits().forEach(this::write);
            String written = code == 0 ? with(implied, text, line) : "expect-error " + expected(code) + " " + text;
            // A pipe to a failing command, such as a grep without matches, stops a script but not the REPL. Appending
            // "|| true" ignores that failure.
            write(written.stripTrailing() + (line.pipe() == null ? "" : " || true"));
            lines++;
            if (command != null && command.effect().takesTime()) {
                change = command.effect();
                changedNs = System.nanoTime();
            }
        }
    }

    /**
     * Returns whether the arguments are {@code cluster down --purge} without a cluster name. Such a command is recorded
     * only as a comment, because the user confirmed the deletion for their own cluster, not for whichever cluster the
     * script is replayed on.
     */
    static boolean purgesWhatIsThere(String... words) {
        List<String> all = List.of(words);
        return all.size() > 1
                && all.subList(0, 2).equals(List.of("cluster", "down"))
                && all.contains("--purge")
                && all.stream().skip(2).allMatch(word -> word.startsWith("-"));
    }

    /** Returns the command table entry for the command in the arguments, or null if the command is unknown. */
    private static CommandTable.Row known(String... words) {
        return CommandTable.of(Arrays.copyOfRange(words, place(words), words.length));
    }

    /** Returns the index of the command name in the arguments, skipping any global options that precede it. */
    private static int place(String... words) {
        int first = 0;
        while (first < words.length - 1 && words[0].startsWith("-") && !CommandTable.has(words[first])) {
            first++;
        }
        return first;
    }

    private static String expected(int code) {
        ExitCode actual = ExitCode.of(code);
        return NO_ANSWER.contains(actual)
                ? String.join(",", NO_ANSWER.stream().map(ExitCode::name).toList())
                : actual.name();
    }

    /**
     * Returns the command line with the option inserted after the command name. Returns it unchanged if the option is
     * empty or the command is unknown.
     */
    static String with(String option, String text, Tokenizer.Line line) {
        String[] words = CommandRun.own(line.words());
        CommandTable.Row command = known(words);
        if (option.isEmpty() || command == null) {
            return text;
        }
        int name = line.tokens().size() - words.length + place(words);
        int at = line.tokens()
                .get(name + (command.name().indexOf(' ') < 0 ? 0 : 1))
                .end();
        return text.substring(0, at) + " " + option + text.substring(at);
    }

    private void backslash(String text, String[] words) {
        boolean failed = shell.errors().takeLast() != null;
        if (words[0].equals("\\i") && words.length > 1) {
            write((failed ? "# failed: " : "# ") + text);
            if (!failed) {
                copy(Path.of(HomeFolder.named(shell, words[1])));
            }
        } else if (words[0].equals("\\set") && words.length > 2 && !failed) {
            write("# " + text + "     (in a script each line has its own --read, --ack and --timeout)");
        }
    }

    private void copy(Path script) {
        try {
            write(TextDecoder.readFile(script).stripTrailing());
            lines++;
            change = Effect.CHANGES;
            changedNs = System.nanoTime();
        } catch (IOException e) {
            write("# the file is gone");
        }
    }

    /**
     * Returns the {@code sleep} and {@code wait} commands that make the script wait for the state that the cluster had
     * reached, after the last change, when the user entered the current command. Clears the pending change.
     */
    private List<String> waits() {
        List<String> waits = new ArrayList<>();
        if (change == null) {
            return waits;
        }
        if (change == Effect.BREAKS) {
            // An isolated or slow node remains the leader for a while, so allow time for an election.
            waits.add("sleep " + Math.min(pauseMs, ELECTION_MS) + "ms");
        }
        ClusterView view = look == null ? null : seen();
        // Right after a link is cut the cluster still looks healthy. With a fault active, "wait healthy" could wait for
        // a state that never returns.
        if (view != null && view.isHealthy() && view.faults().isEmpty()) {
            waits.add("wait healthy");
        } else if (view != null) {
            for (ShardMap.Group group : view.groups()) {
                if (view.leader(group.groupId()) != null) {
                    waits.add("wait leader:" + group.name());
                }
            }
        }
        if (view != null && change == Effect.MOVES && view.map().moves() == 0) {
            waits.add("wait migrated");
        }
        change = null;
        return waits;
    }

    private ClusterView seen() {
        try {
            return look.get(LOOK_MS, TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException e) {
            return null;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return null;
        }
    }

    private void write(String line) {
        try {
            out.write(Bytes.of(line + "\n"));
        } catch (IOException e) {
            shell.typedLines(null);
            shell.note("recording has stopped: cannot write " + file + ": " + FileError.reason(e));
        }
    }

    /** Stops the recording and prints the command that replays the script. */
    @Override
    public void left() {
        shell.typedLines(null);
        try {
            out.close();
        } catch (IOException e) {
            shell.note("cannot write " + file + ": " + FileError.reason(e));
        }
        shell.note("recorded " + Words.count(lines, "line") + "; to run them again, on a fresh cluster: " + again());
    }
}
