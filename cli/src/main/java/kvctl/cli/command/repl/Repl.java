package kvctl.cli.command.repl;

import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import kvctl.cli.core.shell.CommandLineExecutor;
import kvctl.cli.core.shell.CommandRunner;
import kvctl.cli.core.shell.ReplListener;
import kvctl.cli.core.shell.ScriptPosition;
import kvctl.cli.core.shell.SessionState;
import kvctl.cli.core.shell.Shell;
import kvctl.client.Result;
import kvctl.cluster.local.KvctlHome;
import kvctl.cluster.view.Poll;
import kvctl.ops.SignalDispatcher;
import kvctl.ops.SignalDispatcher.Event;
import kvctl.ops.SignalDispatcher.Registration;
import kvctl.ops.output.Color;
import kvctl.ops.output.Console;
import kvctl.ops.output.TerminalLineLimit;
import kvctl.ops.output.TerminalSettings;
import kvctl.ops.syntax.ClusterEffect;
import kvctl.ops.syntax.CommandInfo;
import kvctl.ops.syntax.CommandReader;
import kvctl.ops.syntax.InterruptPolicy;
import kvctl.ops.syntax.PastedPromptDetector;
import kvctl.ops.syntax.Tokenizer;
import kvctl.platform.OperatingSystem;
import kvctl.platform.PlatformFiles;
import kvctl.protocol.BuildInfo;
import kvctl.text.ExitCode;
import kvctl.text.FileErrorMessages;
import kvctl.text.TimeOfDay;
import kvctl.text.UserException;
import kvctl.text.Words;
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
import org.jline.widget.AutosuggestionWidgets;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;

/**
 * The interactive shell (REPL). It accepts the same command lines as a script, plus the backslash commands of
 * {@link MetaCommands}, and completes both with {@link ReplCompleter}.
 */
public final class Repl {
    private static final long FIRST_POLL_TIMEOUT_MS = 2_000;
    private static final long MAX_FIRST_POLL_MS = 60_000;
    private static final long FIRST_POLL_CHECK_INTERVAL_MS = 50;
    private static final long REFRESH_TIMEOUT_MS = 500;
    private static final int MAX_HISTORY_LINES = 5_000;
    private static final int MAX_NOTICES_PER_WINDOW = 5;
    private static final long NOTICE_WINDOW_NS = 2_000_000_000L;

    private final Shell shell;
    private final CommandRunner commands;
    private final Terminal terminal;
    private final boolean dumb;
    private final ReplSettings settings;
    private final ReplClusterPoller poller;

    /** The tree of all commands. It takes longer than the rest of the startup, so it is built behind the first prompt. */
    private @Nullable CommandLine root;

    private final LineReaderImpl reader;
    private final MetaCommands metaCommands;
    private final ArrayDeque<String> pendingNotices = new ArrayDeque<>();
    private @Nullable AutosuggestionWidgets suggestions;
    private @Nullable HistorySearch historySearch;
    private @Nullable ReplCompleter completer;
    private long noticeWindowStartNs;
    private int noticesShown;
    private volatile boolean stopRequested;
    private volatile @Nullable Thread replThread;
    private volatile boolean commandRunning;
    private volatile String shownPrompt;

    Repl(Shell shell, CommandRunner commands, Terminal terminal) {
        this.shell = shell;
        this.commands = commands;
        this.settings = new ReplSettings(shell.session().baseSettings());
        this.terminal = terminal;
        this.dumb = terminal.getType().startsWith(Terminal.TYPE_DUMB);
        this.poller = new ReplClusterPoller(
                shell.console().env(), shell.session().baseSettings(), this::onClusterStatusPolled);

        this.reader = createLineReader();
        this.metaCommands = new MetaCommands(shell, this, commands);
        shell.session().enterReplMode();
        shell.cancellation()
                .setInterruptPolicy(InterruptPolicy.QUICK); // Discards the policy of the command that opened the REPL.
        shell.console().setTerminal(terminal);
    }

    /**
     * Runs the REPL on the process's terminal until the user quits or a signal other than SIGINT stops it.
     *
     * @param shell the shell whose base settings select the cluster
     * @return the exit code, which is always 0
     */
    public static int run(Shell shell, CommandRunner commands) {
        shell.session().stopIfDryRun();
        TerminalSettings modes = new TerminalSettings();
        try (Terminal terminal =
                TerminalSettings.openTerminal(KvctlHome.locate(shell.console().env()))) {
            Repl repl = new Repl(shell, commands, terminal);
            Registration stop = SignalDispatcher.on(Event.STOP, repl::requestStop);
            Registration restoreTerminal = SignalDispatcher.on(Event.ABORT, modes::close);
            Registration interrupts = SignalDispatcher.intercept(repl::forwardInterruptSignal);
            try (stop;
                    restoreTerminal;
                    interrupts) {
                return repl.runLoop();
            }
        } catch (IOException e) {
            throw new UserException(ExitCode.INTERNAL, "Cannot use the terminal: " + e.getMessage() + ".", null, e);
        } finally {
            modes.close();
        }
    }

    /** Runs the REPL on the given terminal, without handling signals. */
    public static int run(Shell shell, CommandRunner commands, Terminal terminal) {
        return new Repl(shell, commands, terminal).runLoop();
    }

    /** Stops the REPL as if the user had quit. May be called from any thread, even while a command is running. */
    private void requestStop() {
        stopRequested = true;
        shell.cancellation().cancel();
        Thread thread = replThread;
        // An interrupt would disturb the command's cleanup, and a terminating process limits its wait anyway.
        if (thread != null && (!commandRunning || SignalDispatcher.terminationCode(shell) == null)) {
            thread.interrupt();
        }
    }

    private synchronized CommandLine root() {
        if (root == null) {
            root = commands.commandTree();
        }
        return root;
    }

    private ReplCompleter completer() {
        if (completer == null) {
            completer = new ReplCompleter(shell, root(), poller);
        }
        return completer;
    }

    private LineReaderImpl createLineReader() {
        LineReaderBuilder builder = LineReaderBuilder.builder()
                .terminal(terminal)
                .appName("kvctl")
                .parser(new ReplParser())
                .history(new CommandHistory())
                .completer((lineReader, line, candidates) -> completer().complete(lineReader, line, candidates))
                .option(LineReader.Option.DISABLE_EVENT_EXPANSION, true)
                .option(LineReader.Option.HISTORY_IGNORE_SPACE, true)
                .option(LineReader.Option.HISTORY_IGNORE_DUPS, true)
                .option(LineReader.Option.INSERT_TAB, false)
                .option(LineReader.Option.AUTO_FRESH_LINE, !dumb)
                .option(LineReader.Option.BRACKETED_PASTE, !dumb)
                .variable(LineReader.SECONDARY_PROMPT_PATTERN, "   ...> ")
                .variable(LineReader.HISTORY_SIZE, MAX_HISTORY_LINES)
                .variable(LineReader.BELL_STYLE, "none");
        if (!dumb && shell.console().usesColorOnStdout()) {
            builder.highlighter(new ReplHighlighter(this::root));
        }
        Path history = createHistoryFile();
        if (history != null) {
            builder.variable(LineReader.HISTORY_FILE, history);
        }
        LineReaderImpl lineReader = (LineReaderImpl) builder.build();
        if (!dumb) {
            bindHistoryKeys(lineReader);
            bindInterruptKey(lineReader);
            BracketedPaste.install(lineReader);
            UnbracketedPaste.install(lineReader, this::hasPendingInput);
        }
        return lineReader;
    }

    private void bindHistoryKeys(LineReader lineReader) {
        historySearch = new HistorySearch(lineReader);
        bindKeys(
                lineReader,
                "kvctl-up",
                historySearch::handleUpKey,
                KeyMap.key(terminal, Capability.key_up),
                "\u001b[A");
        bindKeys(
                lineReader,
                "kvctl-down",
                historySearch::handleDownKey,
                KeyMap.key(terminal, Capability.key_down),
                "\u001b[B");
    }

    /**
     * Binds keys to a JLine widget. The widget is registered by name, because unnamed widgets do not work while a
     * completion list is shown.
     */
    private static void bindKeys(LineReader lineReader, String name, Widget widget, String... keys) {
        lineReader.getWidgets().put(name, widget);
        lineReader.getKeyMaps().get(LineReader.MAIN).bind(new Reference(name), keys);
    }

    /**
     * Makes Ctrl-C an ordinary key instead of a signal while a line is being read. A signal is not ordered with respect
     * to the input: it can be handled before earlier keys or after later ones.
     */
    private void bindInterruptKey(LineReader lineReader) {
        lineReader.getWidgets().put(LineReader.CALLBACK_INIT, () -> {
            Attributes attributes = terminal.getAttributes();
            attributes.setControlChar(Attributes.ControlChar.VINTR, 0);
            terminal.setAttributes(attributes);
            return true;
        });
        Widget interrupt = () -> {
            throw new UserInterruptException(lineReader.getBuffer().toString());
        };
        bindKeys(lineReader, "kvctl-interrupt", interrupt, KeyMap.ctrl('C'));
    }

    /**
     * Returns the history file, creating it with owner-only permissions before JLine can create it readable by others.
     * Returns null if that fails, in which case the history is not saved.
     */
    private @Nullable Path createHistoryFile() {
        Path home = KvctlHome.locate(shell.console().env());
        Path file = home.resolve("history");
        try {
            PlatformFiles.createPrivateDirectories(home);
            PlatformFiles.createPrivateFile(file);
            return file;
        } catch (FileSystemException e) {
            shell.output().printInfo("the history is not saved: " + e.getFile() + ": " + FileErrorMessages.reason(e));
            return null;
        } catch (IOException e) {
            return null;
        }
    }

    /** Waits for the result that the banner shows. A poll that is still running is no evidence of an absent cluster. */
    private void awaitFirstPoll() {
        poller.awaitFirstResult(FIRST_POLL_TIMEOUT_MS);
        if (poller.latest().isPending()) {
            shell.output().printInfo("Waiting for the cluster to respond.");
            AtomicBoolean isSkipped = new AtomicBoolean();
            Terminal.SignalHandler previousHandler =
                    terminal.handle(Terminal.Signal.INT, signal -> isSkipped.set(true));
            Poll.until(
                    MAX_FIRST_POLL_MS,
                    FIRST_POLL_CHECK_INTERVAL_MS,
                    () -> isSkipped.get() || !poller.latest().isPending());
            terminal.handle(Terminal.Signal.INT, previousHandler);
        }
    }

    int runLoop() {
        replThread = Thread.currentThread();
        setSuggestionsEnabled(settings.isOn("suggest"));
        awaitFirstPoll();
        printBanner();
        CompletableFuture.runAsync(this::root);
        // The SIGINT handler stays installed for the whole session, because a Ctrl-C between the prompt and a command
        // must not terminate the REPL and the nodes that it started.
        Terminal.SignalHandler previousHandler = terminal.handle(Terminal.Signal.INT, signal -> cancelRunningCommand());
        Attributes attributes = disableControlCharEcho();
        try {
            while (!stopRequested && !shell.output().isOutputClosed()) {
                pinCurrentCluster();
                printPendingNotices();
                updateConsoleSize();
                String text = readInput();
                updateConsoleSize(); // The terminal may have been resized at the prompt.
                if (text == null || stopRequested || !runInput(text)) {
                    break;
                }
            }
            if (!stopRequested) {
                shell.cancellation().clear();
                commandRunning = true;
                commands.stopBackgroundWork();
            }
        } finally {
            terminal.handle(Terminal.Signal.INT, previousHandler);
            terminal.setAttributes(attributes);
            replThread = null;
            // Clears a late interrupt from requestStop(), so that it does not affect the cleanup code.
            Thread.interrupted();
            if (!stopRequested) {
                shell.cancellation().clear(); // Ctrl-C during the last command does not concern the REPL's caller.
            }
            poller.close();
            saveHistory();
            if (shell.session().replListener() != null) {
                shell.session().replListener().onReplExit();
            }
            shell.session().leaveReplMode();
            shell.console().setTerminal(null);
        }
        return ExitCode.OK.code();
    }

    /** Names the pinned cluster in the settings, so that the status poller and suggested commands use it too. */
    private void pinCurrentCluster() {
        shell.selection().pinCurrent();
        String name = shell.selection().pinnedName();
        if (shell.session().baseSettings().cluster() == null && name != null) {
            shell.session().setBaseSettings(shell.session().baseSettings().withCluster(name));
            syncPollerWithSelectedCluster();
        }
    }

    /**
     * Turns off the terminal's echo of control characters, and returns the previous attributes. Otherwise {@code ^C}
     * would appear in the first line that an interrupted command prints.
     */
    private Attributes disableControlCharEcho() {
        Attributes before = terminal.getAttributes();
        Attributes quiet = new Attributes(before);
        quiet.setLocalFlag(Attributes.LocalFlag.ECHOCTL, false);
        terminal.setAttributes(quiet);
        return before;
    }

    /**
     * Shows the prompt and reads the next input. Returns an empty string after Ctrl-C or a truncated line, and null at
     * the end of input or when the REPL is stopped.
     */
    private @Nullable String readInput() {
        LineReader.SuggestionType suggestionType = reader.getAutosuggestion();
        try {
            shownPrompt = renderPrompt();
            if (historySearch != null) {
                historySearch.reset();
            }
            terminal.resume();
            // Input that was typed ahead of the prompt has passed through the line buffer of any terminal.
            boolean isLineBuffered = dumb || hasPendingInput();
            String text = reader.readLine(shownPrompt);
            if (isLineBuffered && TerminalLineLimit.hasTruncatedLine(text)) {
                shell.errorReporter().report(TerminalLineLimit.truncationError());
                return "";
            }
            if (text.indexOf('\ufffd') >= 0) { // JLine has replaced bytes that it could not decode.
                shell.errorReporter()
                        .report(UserException.usage(
                                "The input is not valid UTF-8, so it was not run.",
                                "set the terminal to UTF-8; in double quotes, \\xHH is a byte and \\ufffd is U+FFFD"));
                return "";
            }
            return text;
        } catch (UserInterruptException e) {
            return stopRequested ? null : "";
        } catch (EndOfFileException e) {
            return null;
        } finally {
            reader.setAutosuggestion(suggestionType); // A long paste may have turned suggestions off.
        }
    }

    private boolean hasPendingInput() {
        try {
            // On Windows, a thread of JLine is reading the console, and a concurrent query of it can crash.
            return OperatingSystem.IS_WINDOWS
                    ? terminal.reader().ready()
                    : shell.console().in().available() > 0;
        } catch (IOException e) {
            return false; // The next read reports the failure.
        }
    }

    private void saveHistory() {
        try {
            reader.getHistory().save();
        } catch (IOException e) {
            shell.output().printInfo("the history was not saved: " + e.getMessage());
        }
    }

    private void printBanner() {
        if (shell.session().baseSettings().isQuiet()) {
            return;
        }
        Console console = shell.console();
        String cluster = describeCluster(poller.latest());
        console.println(console.colorize(Color.BOLD, "kvctl " + BuildInfo.CURRENT.version()) + "  " + cluster);
        console.println(console.colorize(
                Color.DIM, "Type ? for help, 'help prompt' to explain the prompt, TAB completes, \\q quits."));
    }

    private String describeCluster(ReplClusterPoller.PollResult result) {
        if (result.isPending()) {
            return "still connecting";
        } else if (result.name() == null) {
            return "no cluster is running; 'cluster up --detach' starts one";
        } else if (result.view() == null || result.view().upNodeCount() == 0) {
            return "cluster " + result.name() + ", no node responds"
                    + (poller.isLocalClusterStopped() ? "; 'cluster up " + result.name() + "' starts it" : "");
        }
        return "cluster " + result.name() + ", " + result.view().upNodeCount() + " of "
                + result.view().nodes().size() + " nodes up, "
                + Words.formatCount(result.view().map().dataGroups().size(), "group");
    }

    private String renderPrompt() {
        String pattern = ReplPrompt.addClientPosition(
                settings.get("prompt"), poller.latest(), shell.selection().colocatedNodeId());
        boolean colors = !dumb && shell.console().usesColorOnStdout();
        String text = colors
                ? ReplPrompt.renderColored(poller.latest(), pattern)
                : ReplPrompt.renderPlain(poller.latest(), pattern);
        return text.replace("%", "%%");
    }

    private void updateConsoleSize() {
        if (!dumb) {
            shell.console().setTerminalSize(terminal.getWidth(), terminal.getHeight());
        }
    }

    /**
     * Runs the entered text, which is one command or several pasted ones. Each pasted command is echoed before it runs.
     * After a failure the remaining commands are skipped, because the user pasted them without knowing about the
     * failure.
     *
     * @return false if the REPL should exit
     */
    boolean runInput(String text) {
        List<CommandReader.ParsedCommand> all = CommandReader.readAll(text).stream()
                .filter(each -> !each.parsed().tokens().isEmpty()
                        || each.parsed().state() == Tokenizer.LineState.INVALID
                        || each.parsed().commentOffset() >= 0)
                .toList();
        shell.cancellation().clear();
        commandRunning = true;
        try {
            boolean proceed = true;
            for (int i = 0; i < all.size() && proceed; i++) {
                if (all.size() > 1) {
                    shell.output().echoCommand(all.get(i).text());
                    shell.session().setScriptPosition(ScriptPosition.forCommand("pasted", all.get(i)));
                }
                boolean isExit = isExitCommand(all.get(i).parsed());
                proceed = !isExit
                        && runAndRecordCommand(all.get(i), CommandHistory.isExcludedFromHistory(text, all.get(i))) == 0
                        && !shell.cancellation().isCancelled()
                        && !shell.output().isOutputClosed();
                if (!proceed) {
                    reportSkippedCommands(text, all.subList(i + 1, all.size()));
                }
                if (isExit) {
                    return false;
                }
            }
        } catch (Console.BrokenPipeException e) {
            return false; // The terminal has been closed.
        } finally {
            shell.session().setScriptPosition(null);
            commandRunning = false;
            shell.console().flush();
        }
        return true;
    }

    private void reportSkippedCommands(String entered, List<CommandReader.ParsedCommand> skipped) {
        int commands = (int) skipped.stream()
                .filter(each -> !each.parsed().tokens().isEmpty())
                .count();
        if (commands > 0) {
            String verb = commands == 1 ? " was" : " were";
            boolean areInHistory =
                    skipped.stream().noneMatch(each -> CommandHistory.isExcludedFromHistory(entered, each));
            shell.console()
                    .printErr("Stopped: " + Words.formatCount(commands, "more line") + verb + " not run."
                            + (areInHistory ? " All of them are in the history." : ""));
        }
    }

    private static boolean isExitCommand(Tokenizer.TokenizedLine line) {
        String first = line.tokens().isEmpty() ? "" : CommandLineExecutor.stripPastedPrompt(line.args())[0];
        return first.equalsIgnoreCase("exit") || first.equalsIgnoreCase("quit") || first.equals("\\q");
    }

    /**
     * Runs one entered command and notifies the session recorder, if there is one.
     *
     * @param isPrivate whether the command is excluded from the recording
     * @return the exit code of the command
     */
    private int runAndRecordCommand(CommandReader.ParsedCommand typed, boolean isPrivate) {
        TerminalSettings.releaseInput(terminal);
        String text = expandAliases(typed.text());
        Tokenizer.TokenizedLine line = Tokenizer.tokenizeTyped(text);
        ReplListener listener = shell.session().replListener();
        boolean isComment = line.tokens().isEmpty() && line.state() != Tokenizer.LineState.INVALID;
        int prefixTokens = PastedPromptDetector.countPastedPrefixTokens(line.args());
        boolean isMeta = !isComment
                && !line.tokens().isEmpty()
                && line.tokens().get(prefixTokens).text().startsWith("\\");
        if (!line.tokens().isEmpty()) {
            text = text.substring(line.tokens().get(isMeta ? prefixTokens : 0).start());
            line = Tokenizer.tokenizeTyped(text);
        }
        if (!isComment) {
            shell.session().resetSettings();
            if (listener != null) {
                listener.onCommandStart();
            }
        }
        int code = isComment ? 0 : isMeta ? metaCommands.run(text, line) : runRegularCommand(text, line);
        if (listener != null && !isPrivate && listener == shell.session().replListener()) {
            listener.onCommandFinish(text, line, isMeta ? 0 : code);
        }
        return code;
    }

    /** Returns the line with aliases and upper-case command names replaced by the canonical names. */
    String expandAliases(String text) {
        return CommandAliases.replaceSynonyms(commands, CommandAliases.canonicalize(root(), text));
    }

    /** Runs a regular (non-backslash) command, prints its timing if that is enabled, and returns its exit code. */
    int runRegularCommand(String text, Tokenizer.TokenizedLine line) {
        if (line.state() == Tokenizer.LineState.INVALID) {
            String caret = " ".repeat(Math.max(0, line.errorOffset())) + "^";
            return shell.errorReporter()
                    .report(UserException.usage(
                            Character.toUpperCase(line.error().charAt(0))
                                    + line.error().substring(1) + ".",
                            text.indexOf('\n') < 0 && !dumb && shell.session().scriptPosition() == null
                                    ? "here\n" + text + "\n" + caret
                                    : null));
        }
        if (line.state() == Tokenizer.LineState.OPEN_QUOTE) {
            // An unclosed quote can only come from the external editor, because the line reader waits for the closing
            // quote.
            return shell.errorReporter().report(UserException.usage("A quote is opened and never closed.", null));
        }
        shell.session().takeLastResult();
        shell.console().markCommandBoundary();
        int code = CommandLineExecutor.run(shell, commands, line);
        SessionState.ResultWithLatency response = shell.session().takeLastResult();
        if (response != null && !line.isRedirected() && settings.isOn("timing")) {
            shell.output().printInfo(formatLatencyAndShard(response));
        }
        syncPollerWithSelectedCluster();
        refreshStatusAfter(line);
        return code;
    }

    /**
     * Polls the cluster after a command that changes it, so that the next prompt is up to date. Discards the notices
     * about shard migrations that the command has already reported, and those about the faults of a lesson.
     */
    private void refreshStatusAfter(Tokenizer.TokenizedLine line) {
        CommandInfo command = SessionRecorder.lookUpCommandInfo(CommandLineExecutor.stripPastedPrompt(line.args()));
        boolean isLesson = command != null && command.fullName().equals("lesson");
        if (command == null || !command.effect().needsTimeToSettle() && !isLesson) {
            return;
        }
        poller.refresh(REFRESH_TIMEOUT_MS);
        synchronized (pendingNotices) {
            if (isLesson) {
                pendingNotices.clear();
            } else if (command.effect() == ClusterEffect.MOVES) {
                pendingNotices.removeIf(notice -> notice.contains("] " + ReplClusterPoller.MIGRATION_NOTICE_PREFIX));
            }
        }
    }

    private static String formatLatencyAndShard(SessionState.ResultWithLatency response) {
        Result result = response.result();
        String shard = result.shardId() < 0 ? "" : "  shard " + result.shardId() + " @ " + result.node();
        String index = result.index() == 0 ? "" : "  index " + result.index();
        return String.format(Locale.ROOT, "%.1f ms%s%s", response.latencyMs(), shard, index);
    }

    /**
     * Handles Ctrl-C by cancelling the running command. A second Ctrl-C also interrupts the thread, which stops
     * commands that do not check for cancellation.
     */
    private void cancelRunningCommand() {
        if (!commandRunning) {
            return;
        }
        boolean alreadyCancelled = shell.cancellation().isCancelled();
        shell.cancellation().cancel();
        Thread thread = replThread;
        if (alreadyCancelled && thread != null) {
            thread.interrupt();
        }
    }

    /**
     * Forwards SIGINT to JLine's dumb terminal, which does not receive signals itself. Starts a new line first, because
     * the underlying terminal has echoed {@code ^C}. Returns false for any other signal.
     */
    private boolean forwardInterruptSignal(String signal) {
        if (!signal.equals("INT")) {
            return false;
        }
        terminal.writer().println();
        terminal.flush();
        terminal.raise(Terminal.Signal.INT);
        return true;
    }

    private void syncPollerWithSelectedCluster() {
        poller.switchCluster(shell.session().baseSettings());
    }

    /**
     * Handles the result of a cluster status poll, on the polling thread. Notices are printed above the prompt if the
     * REPL is reading a line, and otherwise before the next prompt. A visible prompt is redrawn to show the current
     * state of the cluster.
     */
    private void onClusterStatusPolled(List<String> notices) {
        if (stopRequested) {
            return;
        }
        if (settings.isOn("notices")) {
            enqueueNotices(notices);
        }
        if (dumb || !reader.isReading()) {
            return;
        }
        for (String notice : drainPendingNotices()) {
            setPrompt(renderPrompt());
            reader.printAbove(shell.console().colorize(Color.YELLOW, notice));
        }
        String currentPrompt = renderPrompt();
        if (!currentPrompt.equals(shownPrompt)) {
            setPrompt(currentPrompt);
            try {
                reader.callWidget(LineReader.REDISPLAY);
            } catch (IllegalStateException e) {
                // The redraw failed because the user has just entered a line. The next prompt is rendered from scratch
                // anyway.
            }
        }
    }

    private void setPrompt(String prompt) {
        shownPrompt = prompt;
        reader.setPrompt(prompt);
    }

    private void enqueueNotices(List<String> notices) {
        String time = TimeOfDay.formatWholeSeconds(System.currentTimeMillis());
        synchronized (pendingNotices) {
            notices.forEach(each -> pendingNotices.add("[" + time + "] " + each));
        }
    }

    /**
     * Removes and returns the pending notices, rate-limited to {@value #MAX_NOTICES_PER_WINDOW} in two seconds. Excess notices
     * are dropped, and one additional line reports their number.
     */
    private List<String> drainPendingNotices() {
        synchronized (pendingNotices) {
            List<String> taken = new ArrayList<>();
            long now = System.nanoTime();
            if (now - noticeWindowStartNs > NOTICE_WINDOW_NS) {
                noticeWindowStartNs = now;
                noticesShown = 0;
            }
            while (!pendingNotices.isEmpty() && noticesShown < MAX_NOTICES_PER_WINDOW) {
                taken.add(pendingNotices.poll());
                noticesShown++;
            }
            if (noticesShown == MAX_NOTICES_PER_WINDOW && pendingNotices.size() > 0) {
                noticesShown++;
                taken.add("... and " + pendingNotices.size() + " more changes; 'status' shows the current state");
            }
            if (noticesShown > MAX_NOTICES_PER_WINDOW) {
                pendingNotices.clear();
            }
            return taken;
        }
    }

    private void printPendingNotices() {
        for (String notice : drainPendingNotices()) {
            shell.console().printErr(shell.console().colorizeForStderr(Color.YELLOW, notice));
        }
    }

    /** Enables or disables the grey inline suggestions from the history. Has no effect on a dumb terminal. */
    void setSuggestionsEnabled(boolean on) {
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

    boolean isDumbTerminal() {
        return dumb;
    }
}
