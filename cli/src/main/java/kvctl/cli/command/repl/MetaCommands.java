package kvctl.cli.command.repl;

import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.LocalTime;
import java.time.temporal.ChronoUnit;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import kvctl.cli.core.child.ShellProcess;
import kvctl.cli.core.options.TildeExpansion;
import kvctl.cli.core.shell.CommandRunner;
import kvctl.cli.core.shell.ExternalEditor;
import kvctl.cli.core.shell.HelpOverview;
import kvctl.cli.core.shell.OutputRedirection;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.platform.Platform;
import kvctl.ops.CancelledException;
import kvctl.ops.ResultFiles;
import kvctl.ops.output.Color;
import kvctl.ops.output.Column;
import kvctl.ops.output.Console;
import kvctl.ops.output.RowWriter;
import kvctl.ops.syntax.CliText;
import kvctl.ops.syntax.Tokenizer;
import kvctl.program.process.CallerEnvironment;
import kvctl.text.Bytes;
import kvctl.text.Durations;
import kvctl.text.ExitCode;
import kvctl.text.FileErrorMessages;
import kvctl.text.UserException;
import org.jline.reader.History;
import org.jline.utils.InfoCmp.Capability;
import org.jspecify.annotations.Nullable;

/**
 * Implements the REPL's own commands, such as {@code \set} and {@code \watch}. Their names start with a backslash so
 * that they never collide with regular kvctl commands.
 */
public final class MetaCommands {
    private static final Map<String, String> HELP_TEXTS = new LinkedHashMap<>();

    static {
        HELP_TEXTS.put("\\?", "Show this list.");
        HELP_TEXTS.put("\\q", "Quit the REPL; so do exit and Ctrl-D.");
        HELP_TEXTS.put("\\history", "[N]  Show the last commands; so does history.");
        HELP_TEXTS.put("\\clear", "Clear the screen; so do clear and Ctrl-L.");
        HELP_TEXTS.put("\\watch", "[TIME] COMMAND  Repeat a command every second, or every TIME.");
        HELP_TEXTS.put("\\timing", "[on|off]  Show latency, shard, node and log index of results.");
        HELP_TEXTS.put("\\format", "[FORMAT]  Choose the format of results, such as json.");
        HELP_TEXTS.put("\\x", "[on|off]  Show each cell of a table on its own line.");
        HELP_TEXTS.put("\\o", "[FILE]  Write results to a new file, or to the terminal.");
        HELP_TEXTS.put("\\i", "FILE  Run the commands in a file.");
        HELP_TEXTS.put("\\e", "Edit the last command in $EDITOR; run it if you save.");
        HELP_TEXTS.put("\\!", "[COMMAND]  Run a shell command.");
        HELP_TEXTS.put("\\set", "[NAME [VALUE]]  Show the settings, or change one.");
    }

    public static final List<String> NAMES = List.copyOf(HELP_TEXTS.keySet());

    private static final Set<String> PRINTING_COMMANDS = Set.of("\\?", "\\history", "\\i");

    private final Shell shell;
    private final Repl repl;
    private final CommandRunner commands;
    private Console.@Nullable OutputDestination terminalTarget;
    private int exitCode;

    /** The files that {@code \o} has written in this session, and may therefore replace. */
    private final Set<Path> outputFiles = new HashSet<>();

    MetaCommands(Shell shell, Repl repl, CommandRunner commands) {
        this.shell = shell;
        this.repl = repl;
        this.commands = commands;
    }

    static String helpSummaryFor(String name) {
        return HELP_TEXTS.get(name).replaceFirst("^.*  ", "");
    }

    /** Runs a backslash command and reports any error. Returns the exit code, which is 0 on success. */
    int run(String text, Tokenizer.TokenizedLine line) {
        exitCode = 0;
        try {
            if (line.isRedirected() && PRINTING_COMMANDS.contains(line.args()[0])) {
                exitCode = OutputRedirection.run(shell, line, () -> run(text, line.withoutRedirection()));
            } else {
                dispatch(text, line);
            }
        } catch (UserException | InvalidPathException | CancelledException e) {
            exitCode = shell.errorReporter().report(e);
        }
        return exitCode;
    }

    private void dispatch(String text, Tokenizer.TokenizedLine line) {
        String[] args = line.args();
        String name = args[0];
        String argument = args.length > 1 ? args[1] : null;
        if (name.startsWith("\\!")) {
            exitCode = runShellCommand(text.strip().substring(2).strip());
            return;
        }
        if (line.state() == Tokenizer.LineState.INVALID) {
            throw UserException.usage(line.error() + ".", null);
        }
        if (line.isRedirected() && !name.equals("\\watch") && NAMES.contains(name)) {
            throw UserException.usage("'" + name + "' has no output to redirect.", null);
        }
        switch (name) {
            case "\\?" -> printHelp();
            case "\\timing" -> toggleSetting("timing", argument);
            case "\\x" -> toggleSetting("vertical", argument);
            case "\\watch" -> runWatchLoop(text, line);
            case "\\o" -> redirectOutput(argument);
            case "\\i" -> runScriptFile(argument);
            case "\\e" -> editLastCommand();
            case "\\format" -> showOrSetFormat(argument);
            case "\\set" -> showOrChangeSettings(args);
            case "\\history" -> printHistory(argument);
            case "\\clear" -> clearScreen();
            default -> {
                String closest = CliText.findClosest(name, NAMES);
                String suggestion = closest == null ? "" : " Did you mean '" + closest + "'?";
                throw UserException.usage("Unknown command '" + name + "'." + suggestion, "\\? lists them");
            }
        }
    }

    private void printHelp() {
        Console console = shell.console();
        console.println("Commands by category:");
        HelpOverview.printGroups(console, List.of());
        console.println("REPL commands:");
        HELP_TEXTS.forEach((name, text) -> {
            int gap = text.indexOf("  ");
            String arguments = gap < 0 ? "" : " " + text.substring(0, gap);
            printHelpEntry(name + arguments, gap < 0 ? text : text.substring(gap + 2));
        });
        printHelpEntry("COMMAND | SHELL", "Pipe the output to a shell command; \\| in a script.");
        printHelpEntry("COMMAND > FILE", "Write the output to a file; >> appends it.");
        console.println("TAB completes, Ctrl-R searches, Up finds commands with the same prefix, and");
        console.println("Right accepts the grey suggestion. 'help COMMAND' explains a command.");
    }

    private void printHelpEntry(String usage, String description) {
        Console console = shell.console();
        console.println("  " + console.colorize(Color.BOLD, usage) + " ".repeat(Math.max(2, 23 - usage.length()))
                + description);
    }

    private void toggleSetting(String setting, @Nullable String value) {
        String next = value != null ? value : repl.settings().isOn(setting) ? "off" : "on";
        repl.settings().set(setting, next);
        applySetting(setting);
        shell.output().printInfo(setting + " is " + repl.settings().get(setting));
    }

    private void showOrSetFormat(@Nullable String value) {
        if (value != null) {
            repl.settings().set("format", value);
            applySetting("format");
        }
        shell.output().printInfo("format is " + repl.settings().get("format"));
    }

    /** Applies the current value of a setting to the shell or the line reader, if that component holds its own copy. */
    private void applySetting(String name) {
        ReplSettings settings = repl.settings();
        switch (name) {
            case "suggest" -> repl.setSuggestionsEnabled(settings.isOn("suggest"));
            case "vertical" ->
                shell.session()
                        .setBaseSettings(shell.session()
                                .baseSettings()
                                .withOutput(shell.session()
                                        .baseSettings()
                                        .output()
                                        .withVerticalLayout(settings.isOn("vertical"))));
            case "format" ->
                shell.session()
                        .setBaseSettings(shell.session()
                                .baseSettings()
                                .withFormat(ReplSettings.parseFormat(settings.get("format"))));
            case "timeout" ->
                shell.session()
                        .setBaseSettings(
                                shell.session().baseSettings().withTimeout(Durations.parseMs(settings.get("timeout"))));
            case "read" ->
                shell.session()
                        .setBaseSettings(shell.session()
                                .baseSettings()
                                .withReadMode(ReplSettings.parseReadLevel(settings.get("read"))));
            case "ack" ->
                shell.session()
                        .setBaseSettings(shell.session()
                                .baseSettings()
                                .withAckMode(ReplSettings.parseAckLevel(settings.get("ack"))));
            default -> {}
        }
    }

    private void showOrChangeSettings(String[] args) {
        if (args.length > 2) {
            repl.settings().set(args[1], String.join(" ", List.of(args).subList(2, args.length)));
            applySetting(args[1]);
            return;
        }
        try (RowWriter rows = shell.output()
                .openRowWriter("settings", Column.ofText("name"), Column.ofText("value"), Column.ofText("default"))) {
            for (String[] row : repl.settings().toTableRows()) {
                if (args.length == 1 || row[0].equals(args[1])) {
                    rows.writeRow(row[0], row[1], row[2]);
                }
            }
        }
        if (args.length == 2) {
            // Assigning a setting its current value changes nothing, but reports an error if the setting does not
            // exist.
            repl.settings().set(args[1], String.valueOf(repl.settings().get(args[1])));
        }
    }

    private void printHistory(@Nullable String count) {
        int limit = count == null ? 50 : count.matches("[0-9]{1,6}") ? Integer.parseInt(count) : -1;
        if (limit < 0) {
            throw UserException.usage("'" + count + "' is not a number.", null);
        }
        History history = repl.lineReader().getHistory();
        int skip = Math.max(0, history.size() - limit);
        for (History.Entry entry : history) {
            if (skip-- <= 0) {
                shell.console().println(String.format("%5d  %s", entry.index() + 1, entry.line()));
            }
        }
    }

    private void clearScreen() {
        repl.terminal().puts(Capability.clear_screen);
        repl.terminal().flush();
    }

    private void redirectOutput(@Nullable String fileArgument) {
        String file = fileArgument == null ? null : TildeExpansion.expandPath(shell, fileArgument);
        Path path = file == null ? null : Path.of(file).toAbsolutePath().normalize();
        // Results have no header by which the output of an earlier session could be recognized.
        if (path != null && !outputFiles.contains(path) && !ResultFiles.isReplaceable(path, "\\z")) {
            throw UserException.usage(
                    file + " already exists, so it is kept.", "choose another name, or delete the file first");
        }
        Console console = shell.console();
        if (terminalTarget != null) {
            OutputStream old = console.redirectOutput(terminalTarget).stream();
            terminalTarget = null;
            try {
                old.close();
            } catch (IOException e) {
                throw UserException.usage("The output file is incomplete: " + e.getMessage() + ".", null);
            }
        }
        if (file == null) {
            shell.output().printInfo("results go to the terminal");
            return;
        }
        try {
            OutputStream fileStream = new BufferedOutputStream(Files.newOutputStream(path));
            outputFiles.add(path);
            terminalTarget = console.redirectOutput(new Console.OutputDestination(fileStream, false));
            shell.output().printInfo("results go to " + file + "; \\o stops this");
        } catch (IOException e) {
            throw UserException.usage("Cannot write " + file + ": " + FileErrorMessages.reason(e) + ".", null);
        }
    }

    private void runScriptFile(String file) {
        if (file == null) {
            throw UserException.usage("'\\i' needs a file.", "\\i tour.kv");
        }
        exitCode = commands.runFile(TildeExpansion.expandPath(shell, file));
    }

    private void runWatchLoop(String text, Tokenizer.TokenizedLine line) {
        List<Tokenizer.Token> tokens = line.tokens();
        boolean hasInterval = tokens.size() > 2 && tokens.get(1).text().matches("[0-9.]+(ms|s|m|h)?");
        if (tokens.size() < 2) {
            throw UserException.usage("'\\watch' needs a command.", "\\watch 1 status");
        }
        long intervalMs =
                Math.max(100, hasInterval ? Durations.parseMs(tokens.get(1).text()) : 1_000);
        String command = repl.expandAliases(
                text.substring(tokens.get(hasInterval ? 2 : 1).start()));
        Tokenizer.TokenizedLine watched = Tokenizer.tokenizeTyped(command);
        Console console = shell.console();
        while (!shell.cancellation().isCancelled()) {
            if (!repl.isDumbTerminal() && console.isStdoutTty()) {
                clearScreen();
            }
            LocalTime now = LocalTime.now().truncatedTo(ChronoUnit.SECONDS);
            shell.output()
                    .printInfo("every " + Durations.format(intervalMs) + ": " + command + "   " + now
                            + "   Ctrl-C to stop");
            exitCode = shell.output().runWithoutPager(() -> repl.runRegularCommand(command, watched));
            if (exitCode == ExitCode.USAGE.code()) {
                // Only a usage error stops the \watch loop. Any other error may be the condition that the user is
                // watching.
                return;
            }
            try {
                shell.cancellation().sleep(intervalMs);
            } catch (CancelledException e) {
                return; // Ctrl-C is the normal way to stop a watch, so it is not reported as an error.
            }
        }
    }

    private int runShellCommand(String command) {
        String commandLine = command.isEmpty()
                ? shell.console()
                        .env()
                        .getOrDefault(
                                "SHELL", Platform.CURRENT.shell("").command().get(0))
                : command;
        shell.console().flush();
        try (ShellProcess process = new ShellProcess(shell.cancellation(), ShellProcess.Role.FOREGROUND)) {
            process.start(CallerEnvironment.restore(Platform.CURRENT.shell(commandLine))
                    .inheritIO());
            int exitCode = process.waitFor();
            if (exitCode != 0) {
                shell.output().printInfo("exit code " + exitCode);
            }
            return exitCode;
        } catch (IOException e) {
            throw UserException.usage("Cannot run sh: " + e.getMessage() + ".", null);
        }
    }

    private void editLastCommand() {
        History history = repl.lineReader().getHistory();
        String last = "";
        for (History.Entry entry : history) {
            last = entry.line().startsWith("\\e") ? last : entry.line();
        }
        try {
            String edited = edit(last + "\n").strip();
            if (!edited.isEmpty()) {
                shell.output().printInfo(edited);
                history.add(edited);
                repl.runInput(edited);
            }
        } catch (IOException e) {
            throw UserException.usage("Cannot edit: " + e.getMessage() + ".", null);
        }
    }

    /** Returns the text that the user has saved in the editor, or an empty string if they have not. */
    private String edit(String text) throws IOException {
        Path dir = Path.of(System.getProperty("java.io.tmpdir"));
        ExternalEditor editor = new ExternalEditor(shell, dir, "command.kv", Bytes.fromText(text));
        try {
            String edited = "";
            if (editor.run()) {
                edited = Bytes.decodeUtf8OrNull(Files.readAllBytes(editor.file()));
            } else {
                shell.output()
                        .printInfo("The editor did not save the command, so nothing was run.\nhint: "
                                + ExternalEditor.WAIT_HINT);
            }
            if (edited == null) {
                throw UserException.usage("The saved file is not UTF-8 text, so nothing was run.", "save it as UTF-8");
            }
            editor.delete();
            return edited;
        } catch (UserException | CancelledException e) {
            UserException error = shell.errorReporter().toUserException(e);
            throw new UserException(
                    error.code(), error.messageText().append(editor.describeKeptFile()), error.hintText());
        }
    }
}
