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
 * Writes what is typed into a script that runs the same way again. A person is slow: when the next line is typed, there is a new
 * leader, or all nodes are back. A script has to wait for that, so the recorder looks what there was.
 */
final class Recorder implements TypedLines {
    private static final Set<String> LEAVING = Set.of("exit", "quit", "\\q");

    /** Which of them it is depends on the moment. */
    private static final List<ExitCode> NO_ANSWER =
            List.of(ExitCode.NO_QUORUM, ExitCode.UNKNOWN_OUTCOME, ExitCode.UNREACHABLE);

    private static final long ELECTION_MS = 3_000;
    private static final long LOOK_MS = 5_000;

    private final Shell shell;
    private final Path file;
    private final OutputStream out;
    private int lines;

    /** What the last recorded command did to nodes or groups; null: there is nothing to wait for. */
    private Effect change;

    private long changedNs;
    private long pauseMs;
    private CompletableFuture<ClusterView> look;

    /** @param name null: one that no file has */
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
            throw new UserException(ExitCode.CONFIG, "Cannot write " + file + ": " + FileError.why(e) + ".", null, e);
        }
    }

    Path file() {
        return file;
    }

    /** {@code session.kv has 3 lines}. */
    String state() {
        return file + " has " + Words.count(lines, "line");
    }

    /** How it is run. */
    String again() {
        return "kvctl -f " + Words.quoted(file.toString());
    }

    @Override
    public void begins() {
        look = null;
        shell.errors().takeLast(); // So that what is there at the end is of this line.
        shell.console().takeImplied();
        if (change == null) {
            return;
        }
        pauseMs = (System.nanoTime() - changedNs) / 1_000_000;
        try { // Beside the command, which is not to wait for silent nodes.
            shell.connection().ask(client -> {
                look = ClusterView.ask(client, null);
                return CompletableFuture.completedFuture(null);
            });
        } catch (UserException | KvException e) {
            look = null; // No cluster is there.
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
            // A grep that finds nothing ends a script, and not the prompt.
            write(written.stripTrailing() + (line.pipe() == null ? "" : " || true"));
            lines++;
            if (command != null && command.effect().takesTime()) {
                change = command.effect();
                changedNs = System.nanoTime();
            }
        }
    }

    /** Somebody confirmed it for his cluster. */
    static boolean purgesWhatIsThere(String... words) {
        List<String> all = List.of(words);
        return all.size() > 1
                && all.subList(0, 2).equals(List.of("cluster", "down"))
                && all.contains("--purge")
                && all.stream().skip(2).allMatch(word -> word.startsWith("-"));
    }

    /** The command; null: there is none. */
    private static CommandTable.Row known(String... words) {
        return CommandTable.of(Arrays.copyOfRange(words, place(words), words.length));
    }

    /** Where it begins: options of all commands may stand in front. */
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

    /** The line with an option behind the name of its command. */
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
            write(TextDecoder.read(script).stripTrailing());
            lines++;
            change = Effect.CHANGES;
            changedNs = System.nanoTime();
        } catch (IOException e) {
            write("# the file is gone");
        }
    }

    /** What was so when the line was typed, after the last change. */
    private List<String> waits() {
        List<String> waits = new ArrayList<>();
        if (change == null) {
            return waits;
        }
        if (change == Effect.BREAKS) { // Who is cut off or slow goes on leading for a while.
            waits.add("sleep " + Math.min(pauseMs, ELECTION_MS) + "ms");
        }
        ClusterView view = look == null ? null : seen();
        // Right after a link is cut all looks well, and the script would wait for what never comes again.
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
            shell.note("recording has stopped: cannot write " + file + ": " + FileError.why(e));
        }
    }

    /** Ends it, and says how to run it. */
    @Override
    public void left() {
        shell.typedLines(null);
        try {
            out.close();
        } catch (IOException e) {
            shell.note("cannot write " + file + ": " + FileError.why(e));
        }
        shell.note("recorded " + Words.count(lines, "line") + "; to run them again, on a fresh cluster: " + again());
    }
}
