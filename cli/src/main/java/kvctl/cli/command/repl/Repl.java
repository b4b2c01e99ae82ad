package kvctl.cli.command.repl;

import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.LocalTime;
import java.time.temporal.ChronoUnit;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.Consumer;
import kvctl.cli.core.output.Color;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.output.TerminalModes;
import kvctl.cli.core.shell.CommandRun;
import kvctl.cli.core.shell.Position;
import kvctl.cli.core.shell.Runner;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.shell.TypedLines;
import kvctl.cli.core.syntax.CommandReader;
import kvctl.cli.core.syntax.PastePrefix;
import kvctl.cli.core.syntax.Tokenizer;
import kvctl.cli.core.syntax.Words;
import kvctl.client.Result;
import kvctl.cluster.local.Home;
import kvctl.protocol.Build;
import kvctl.text.ExitCode;
import kvctl.text.FileError;
import kvctl.text.UserException;
import org.jline.keymap.KeyMap;
import org.jline.reader.EndOfFileException;
import org.jline.reader.LineReader;
import org.jline.reader.LineReaderBuilder;
import org.jline.reader.Reference;
import org.jline.reader.UserInterruptException;
import org.jline.reader.Widget;
import org.jline.reader.impl.LineReaderImpl;
import org.jline.terminal.Attributes;
import org.jline.terminal.Terminal;
import org.jline.utils.InfoCmp.Capability;
import org.jline.utils.Signals;
import org.jline.widget.AutosuggestionWidgets;
import picocli.CommandLine;

/**
 * The interactive shell (REPL). It accepts the same command lines as a script, plus the backslash commands of
 * {@link MetaCommands}.
 */
public final class Repl {
    private static final long FIRST_LOOK_MS = 2_000;
    private static final int HISTORY_LINES = 5_000;
    private static final int NOTICES_MOST = 5;
    private static final long NOTICES_WINDOW_NS = 2_000_000_000L;

    private final Shell shell;
    private final Runner commands;
    private final Terminal terminal;
    private final boolean dumb;
    private final ReplSettings settings;
    private final ClusterPoll poll;
    private final CommandLine root;
    private final LineReaderImpl reader;
    private final MetaCommands backslash;
    private final ArrayDeque<String> waitingNotices = new ArrayDeque<>();
    private AutosuggestionWidgets suggestions;
    private HistorySearch search;
    private long noticesSinceNs;
    private int noticesShown;
    private volatile boolean ended;
    private volatile Thread runner;
    private volatile boolean busy;
    private volatile String shownPrompt;

    Repl(Shell shell, Runner commands, Terminal terminal) {
        this.shell = shell;
        this.commands = commands;
        this.settings = new ReplSettings(shell.base());
        this.terminal = terminal;
        this.dumb = terminal.getType().startsWith(Terminal.TYPE_DUMB);
        this.poll = new ClusterPoll(shell.console().env(), shell.base(), this::looked);
        this.root = commands.tree();
        this.reader = reader();
        this.backslash = new MetaCommands(shell, this, commands);
        shell.enterRepl();
        shell.console().terminal(terminal);
    }

    /**
     * Runs the REPL on the process's terminal until the user quits.
     *
     * @param shell the shell whose base settings select the cluster
     * @return the exit code, which is always 0
     */
    public static int run(Shell shell, Runner commands) {
        return run(shell, commands, end -> {});
    }

    /**
     * Runs the REPL on the process's terminal until the user quits or the caller stops it.
     *
     * @param onStart called before the first prompt with an action that stops the REPL; see {@link #end}
     */
    public static int run(Shell shell, Runner commands, Consumer<Runnable> onStart) {
        TerminalModes modes = new TerminalModes();
        try (Terminal terminal = TerminalModes.open(Home.of(shell.console().env()))) {
            Repl repl = new Repl(shell, commands, terminal);
            onStart.accept(repl::end);
            return repl.loop();
        } catch (IOException e) {
            throw new UserException(ExitCode.INTERNAL, "Cannot use the terminal: " + e.getMessage() + ".", null, e);
        } finally {
            modes.close();
        }
    }

    /** Stops the REPL as if the user had quit. May be called from any thread, even while a command is running. */
    private void end() {
        ended = true;
        shell.cancel();
        Thread thread = runner;
        if (thread != null) {
            thread.interrupt();
        }
    }

    private LineReaderImpl reader() {
        LineReaderBuilder builder = LineReaderBuilder.builder()
                .terminal(terminal)
                .appName("kvctl")
                .parser(new ReplParser())
                .history(new CommandHistory())
                .completer(new ReplCompleter(shell, root, poll))
                .option(LineReader.Option.DISABLE_EVENT_EXPANSION, true)
                .option(LineReader.Option.HISTORY_IGNORE_SPACE, true)
                .option(LineReader.Option.HISTORY_IGNORE_DUPS, true)
                .option(LineReader.Option.INSERT_TAB, false)
                .option(LineReader.Option.AUTO_FRESH_LINE, !dumb)
                .option(LineReader.Option.BRACKETED_PASTE, !dumb)
                .variable(LineReader.SECONDARY_PROMPT_PATTERN, "   ...> ")
                .variable(LineReader.HISTORY_SIZE, HISTORY_LINES)
                .variable(LineReader.BELL_STYLE, "none");
        if (!dumb && shell.console().colorsOut()) {
            builder.highlighter(new ReplHighlighter(root));
        }
        Path history = historyFile();
        if (history != null) {
            builder.variable(LineReader.HISTORY_FILE, history);
        }
        LineReaderImpl made = (LineReaderImpl) builder.build();
        if (!dumb) {
            bindHistory(made);
            bindInterrupt(made);
            Paste.bind(made);
        }
        return made;
    }

    private void bindHistory(LineReader made) {
        search = new HistorySearch(made);
        bind(made, "kvctl-up", search::up, KeyMap.key(terminal, Capability.key_up), "\u001b[A");
        bind(made, "kvctl-down", search::down, KeyMap.key(terminal, Capability.key_down), "\u001b[B");
    }

    /**
     * Binds keys to a JLine widget. The widget is registered by name, because unnamed widgets do not work while a
     * completion list is shown.
     */
    private static void bind(LineReader made, String name, Widget widget, String... keys) {
        made.getWidgets().put(name, widget);
        made.getKeyMaps().get(LineReader.MAIN).bind(new Reference(name), keys);
    }

    /**
     * Makes Ctrl-C an ordinary key instead of a signal while a line is being read. A signal is not ordered with respect
     * to the input: it can be handled before earlier keys or after later ones.
     */
    private void bindInterrupt(LineReader made) {
        made.getWidgets().put(LineReader.CALLBACK_INIT, () -> {
            Attributes attributes = terminal.getAttributes();
            attributes.setControlChar(Attributes.ControlChar.VINTR, 0);
            terminal.setAttributes(attributes);
            return true;
        });
        Widget interrupt = () -> {
            throw new UserInterruptException(made.getBuffer().toString());
        };
        bind(made, "kvctl-interrupt", interrupt, KeyMap.ctrl('C'));
    }

    /**
     * Returns the history file, creating it with owner-only permissions before JLine can create it readable by others.
     * Returns null if that fails, in which case the history is not saved.
     */
    private Path historyFile() {
        Path home = Home.of(shell.console().env());
        Path file = home.resolve("history");
        try {
            Home.createPrivate(home);
            if (file.getFileSystem().supportedFileAttributeViews().contains("posix")) {
                var ownerOnly = PosixFilePermissions.fromString("rw-------");
                try {
                    Files.createFile(file, PosixFilePermissions.asFileAttribute(ownerOnly));
                } catch (FileAlreadyExistsException e) {
                    Files.setPosixFilePermissions(file, ownerOnly);
                }
            }
            return file;
        } catch (FileSystemException e) {
            shell.note("the history is not saved: " + e.getFile() + ": " + FileError.reason(e));
            return null;
        } catch (IOException e) {
            return null;
        }
    }

    int loop() {
        runner = Thread.currentThread();
        suggest(settings.isOn("suggest"));
        poll.awaitFirst(FIRST_LOOK_MS);
        banner();
        // The handler stays installed for the whole session, because a Ctrl-C between the prompt and a command must not
        // terminate the process and its nodes.
        Terminal.SignalHandler before = terminal.handle(Terminal.Signal.INT, signal -> interrupt());
        Object beforeDumb = dumb ? Signals.register("INT", this::raise) : null;
        Attributes attributes = hideControlKeys();
        try {
            while (!ended && !shell.isOutputClosed()) {
                stay();
                showWaitingNotices();
                sizeChanged();
                String text = read();
                if (text == null || !runText(text)) {
                    break;
                }
            }
        } finally {
            if (beforeDumb != null) {
                Signals.unregister("INT", beforeDumb);
            }
            terminal.handle(Terminal.Signal.INT, before);
            terminal.setAttributes(attributes);
            runner = null;
            // Clears a late interrupt from requestStop(), so that it does not affect the cleanup code.
            Thread.interrupted();
            poll.close();
            save();
            if (shell.typedLines() != null) {
                shell.typedLines().left();
            }
            shell.leaveRepl();
            shell.console().terminal(null);
        }
        return ExitCode.OK.code();
    }

    /**
     * Binds the session to the cluster that the poller found, unless a cluster is already selected. Otherwise commands
     * would go to a different cluster as soon as one is started.
     */
    private void stay() {
        String name = poll.latest().name();
        if (shell.base().cluster() == null && name != null) {
            shell.base(shell.base().withCluster(name));
            followBase();
        }
    }

    /**
     * Turns off the terminal's echo of control characters, and returns the previous attributes. Otherwise {@code ^C}
     * would appear in the first line that an interrupted command prints.
     */
    private Attributes hideControlKeys() {
        Attributes before = terminal.getAttributes();
        Attributes quiet = new Attributes(before);
        quiet.setLocalFlag(Attributes.LocalFlag.ECHOCTL, false);
        terminal.setAttributes(quiet);
        return before;
    }

    /**
     * Shows the prompt and reads the next input. Returns an empty string after Ctrl-C, and null at the end of input or
     * when the REPL is stopped.
     */
    private String read() {
        try {
            shownPrompt = prompt();
            if (search != null) {
                search.begin();
            }
            return reader.readLine(shownPrompt);
        } catch (UserInterruptException e) {
            return ended ? null : "";
        } catch (EndOfFileException e) {
            return null;
        }
    }

    private void save() {
        try {
            reader.getHistory().save();
        } catch (IOException e) {
            shell.note("the history was not saved: " + e.getMessage());
        }
    }

    private void banner() {
        if (shell.base().quiet()) {
            return;
        }
        ClusterPoll.Seen seen = poll.latest();
        Console console = shell.console();
        boolean answers = seen.view() != null && seen.view().up() > 0;
        String cluster = seen.name() == null
                ? "no cluster is running; 'cluster up --detach' starts one"
                : !answers
                        ? "cluster " + seen.name() + ", no node responds"
                                + (poll.isDown() ? "; 'cluster up " + seen.name() + "' starts it" : "")
                        : "cluster " + seen.name() + ", " + seen.view().up() + " of "
                                + seen.view().nodes().size() + " nodes up, "
                                + Words.count(seen.view().map().dataGroups().size(), "group");
        console.line(console.paint(Color.BOLD, "kvctl " + Build.CURRENT.version()) + "  " + cluster);
        console.line(console.paint(
                Color.DIM, "Type ? for help, 'help prompt' for the next line, TAB to complete, \\q to leave."));
    }

    private String prompt() {
        String pattern = settings.get("prompt");
        boolean colors = !dumb && shell.console().colorsOut();
        String text = colors ? ReplPrompt.painted(poll.latest(), pattern) : ReplPrompt.text(poll.latest(), pattern);
        return text.replace("%", "%%");
    }

    private void sizeChanged() {
        if (!dumb) {
            shell.console().size(terminal.getWidth(), terminal.getHeight());
        }
    }

    /**
     * Runs the entered text, which is one command or several pasted ones. Each pasted command is echoed before it runs.
     * After a failure the remaining commands are skipped, because the user pasted them without knowing about the
     * failure.
     *
     * @return false if the REPL should exit
     */
    boolean runText(String text) {
        List<CommandReader.Command> all = CommandReader.all(text).stream()
                .filter(each -> !each.parsed().tokens().isEmpty()
                        || each.parsed().state() == Tokenizer.State.BAD
                        || each.parsed().comment() >= 0)
                .toList();
        shell.uncancel();
        busy = true;
        try {
            boolean goesOn = true;
            for (int i = 0; i < all.size() && goesOn; i++) {
                if (all.size() > 1) {
                    shell.echo(all.get(i).text());
                    shell.at(Position.of("pasted", all.get(i)));
                }
                boolean leaves = leaves(all.get(i).parsed());
                goesOn = !leaves
                        && run(all.get(i), CommandHistory.isPrivate(text, all.get(i))) == 0
                        && !shell.isCancelled()
                        && !shell.isOutputClosed();
                if (!goesOn) {
                    tellNotRun(text, all.subList(i + 1, all.size()));
                }
                if (leaves) {
                    return false;
                }
            }
        } catch (Console.Closed e) {
            return false; // The terminal has been closed.
        } finally {
            shell.at(null);
            busy = false;
            shell.console().flush();
        }
        return true;
    }

    private void tellNotRun(String entered, List<CommandReader.Command> rest) {
        int commands = (int)
                rest.stream().filter(each -> !each.parsed().tokens().isEmpty()).count();
        if (commands > 0) {
            String were = commands == 1 ? " was" : " were";
            boolean areInHistory = rest.stream().noneMatch(each -> CommandHistory.isPrivate(entered, each));
            shell.console()
                    .note("Stopped: " + Words.count(commands, "more line") + were + " not run."
                            + (areInHistory ? " All of them are in the history." : ""));
        }
    }

    private static boolean leaves(Tokenizer.Line line) {
        String first = line.tokens().isEmpty() ? "" : CommandRun.own(line.words())[0];
        return first.equalsIgnoreCase("exit") || first.equalsIgnoreCase("quit") || first.equals("\\q");
    }

    /**
     * Runs one entered command and notifies the session recorder, if there is one.
     *
     * @param isPrivate whether the command is excluded from the recording
     * @return the exit code of the command
     */
    private int run(CommandReader.Command typed, boolean isPrivate) {
        String text = meant(typed.text());
        Tokenizer.Line line = Tokenizer.split(text);
        TypedLines listener = shell.typedLines();
        boolean isComment = line.tokens().isEmpty() && line.state() != Tokenizer.State.BAD;
        int before = PastePrefix.before(line.words());
        boolean isOwn = !isComment
                && !line.tokens().isEmpty()
                && line.tokens().get(before).text().startsWith("\\");
        if (!line.tokens().isEmpty()) {
            text = text.substring(line.tokens().get(isOwn ? before : 0).start());
            line = Tokenizer.split(text);
        }
        if (!isComment) {
            shell.begin();
            if (listener != null) {
                listener.begins();
            }
        }
        int code = isComment ? 0 : isOwn ? backslash.run(text, line) : runCommand(text, line);
        if (listener != null && !isPrivate && listener == shell.typedLines()) {
            listener.ended(text, line, isOwn ? 0 : code);
        }
        return code;
    }

    /** Returns the line with aliases and upper-case command names replaced by the canonical names. */
    String meant(String text) {
        return InputAliases.meant(root, text);
    }

    /** Runs a regular (non-backslash) command, prints its timing if that is enabled, and returns its exit code. */
    int runCommand(String text, Tokenizer.Line line) {
        if (line.state() == Tokenizer.State.BAD) {
            String caret = " ".repeat(Math.max(0, line.problemAt())) + "^";
            return shell.errors()
                    .report(UserException.usage(
                            Character.toUpperCase(line.problem().charAt(0))
                                    + line.problem().substring(1) + ".",
                            text.indexOf('\n') < 0 && !dumb && shell.position() == null
                                    ? "here\n" + text + "\n" + caret
                                    : null));
        }
        if (line.state() == Tokenizer.State.OPEN_QUOTE) {
            // Such text can only come from the external editor, because the line reader waits for the closing quote.
            return shell.errors().report(UserException.usage("A quote is opened and never closed.", null));
        }
        shell.takeAnswer();
        shell.console().separate();
        int code = CommandRun.run(shell, commands, line);
        Shell.Answer answer = shell.takeAnswer();
        if (answer != null && line.pipe() == null && settings.isOn("timing")) {
            shell.note(timing(answer));
        }
        followBase();
        return code;
    }

    private static String timing(Shell.Answer answer) {
        Result result = answer.result();
        String shard = result.shardId() < 0 ? "" : "  shard " + result.shardId() + " @ " + result.node();
        String index = result.index() == 0 ? "" : "  index " + result.index();
        return String.format(Locale.ROOT, "%.1f ms%s%s", answer.ms(), shard, index);
    }

    /**
     * Handles Ctrl-C by cancelling the running command. A second Ctrl-C also interrupts the thread, which stops
     * commands that do not check for cancellation.
     */
    private void interrupt() {
        if (!busy) {
            return;
        }
        boolean again = shell.isCancelled();
        shell.cancel();
        Thread thread = runner;
        if (again && thread != null) {
            thread.interrupt();
        }
    }

    /**
     * Forwards SIGINT to JLine's dumb terminal, which does not receive signals itself. Starts a new line first, because
     * the underlying terminal has echoed {@code ^C}.
     */
    private void raise() {
        terminal.writer().println();
        terminal.flush();
        terminal.raise(Terminal.Signal.INT);
    }

    private void followBase() {
        poll.follow(shell.base());
    }

    /**
     * Handles the result of a poll, on the polling thread. Notices are printed above the prompt if the REPL is reading
     * a line, and otherwise before the next prompt. A visible prompt is redrawn to show the current state of the
     * cluster.
     */
    private void looked(List<String> news) {
        if (ended) {
            return;
        }
        if (settings.isOn("notices")) {
            keep(news);
        }
        if (dumb || !reader.isReading()) {
            return;
        }
        for (String notice : takeNotices()) {
            showPrompt(prompt());
            reader.printAbove(shell.console().paint(Color.YELLOW, notice));
        }
        String now = prompt();
        if (!now.equals(shownPrompt)) {
            showPrompt(now);
            try {
                reader.callWidget(LineReader.REDISPLAY);
            } catch (IllegalStateException e) {
                // The user has just entered a line. The next prompt is rendered from scratch anyway.
            }
        }
    }

    private void showPrompt(String prompt) {
        shownPrompt = prompt;
        reader.setPrompt(prompt);
    }

    private void keep(List<String> news) {
        String time = LocalTime.now()
                .truncatedTo(ChronoUnit.SECONDS)
                .format(java.time.format.DateTimeFormatter.ofPattern("HH:mm:ss"));
        synchronized (waitingNotices) {
            news.forEach(each -> waitingNotices.add("[" + time + "] " + each));
        }
    }

    /**
     * Removes and returns the pending notices, rate-limited to {@value #NOTICES_MOST} in two seconds. Excess notices
     * are dropped, and one additional line reports their number.
     */
    private List<String> takeNotices() {
        synchronized (waitingNotices) {
            List<String> taken = new ArrayList<>();
            long now = System.nanoTime();
            if (now - noticesSinceNs > NOTICES_WINDOW_NS) {
                noticesSinceNs = now;
                noticesShown = 0;
            }
            while (!waitingNotices.isEmpty() && noticesShown < NOTICES_MOST) {
                taken.add(waitingNotices.poll());
                noticesShown++;
            }
            if (noticesShown == NOTICES_MOST && waitingNotices.size() > 0) {
                noticesShown++;
                taken.add("... and " + waitingNotices.size() + " more changes; 'status' shows how the cluster is now");
            }
            if (noticesShown > NOTICES_MOST) {
                waitingNotices.clear();
            }
            return taken;
        }
    }

    private void showWaitingNotices() {
        for (String notice : takeNotices()) {
            shell.console().note(shell.console().paintErr(Color.YELLOW, notice));
        }
    }

    /** Enables or disables the grey inline suggestions from the history. Has no effect on a dumb terminal. */
    void suggest(boolean on) {
        if (dumb) {
            return;
        }
        if (suggestions == null) {
            suggestions = new AutosuggestionWidgets(reader);
        }
        if (on) {
            suggestions.enable();
        } else {
            suggestions.disable();
        }
    }

    ReplSettings settings() {
        return settings;
    }

    LineReader lineReader() {
        return reader;
    }

    Terminal terminal() {
        return terminal;
    }

    boolean isDumb() {
        return dumb;
    }
}
