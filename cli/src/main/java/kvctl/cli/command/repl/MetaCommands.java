package kvctl.cli.command.repl;

import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalTime;
import java.time.temporal.ChronoUnit;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import kvctl.cli.core.options.HomeFolder;
import kvctl.cli.core.output.Color;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Overview;
import kvctl.cli.core.shell.Runner;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.Tokenizer;
import kvctl.cli.core.syntax.Words;
import kvctl.text.Bytes;
import kvctl.text.Durations;
import kvctl.text.ExitCode;
import kvctl.text.FileError;
import kvctl.text.UserException;
import org.jline.reader.History;
import org.jline.utils.InfoCmp.Capability;

/**
 * Implements the REPL's own commands, such as {@code \set} and {@code \watch}. Their names start with a backslash so
 * that they never collide with regular kvctl commands.
 */
public final class MetaCommands {
    private static final Map<String, String> KNOWN = new LinkedHashMap<>();

    static {
        KNOWN.put("\\?", "Show this list.");
        KNOWN.put("\\q", "Leave the prompt; so do exit and Ctrl-D.");
        KNOWN.put("\\history", "[N]  Show the last commands; so does history.");
        KNOWN.put("\\clear", "Clear the screen; so do clear and Ctrl-L.");
        KNOWN.put("\\watch", "[TIME] COMMAND  Repeat a command every second, or every TIME.");
        KNOWN.put("\\timing", "[on|off]  Show time, shard, node and log index of answers.");
        KNOWN.put("\\format", "[FORMAT]  Choose the format of results, such as json.");
        KNOWN.put("\\x", "[on|off]  Show each cell of a table on a line of its own.");
        KNOWN.put("\\o", "[FILE]  Write results to a file; without FILE to the terminal.");
        KNOWN.put("\\i", "FILE  Run the commands in a file.");
        KNOWN.put("\\e", "Edit the last command in $EDITOR, then run it.");
        KNOWN.put("\\!", "[COMMAND]  Run a command of the shell.");
        KNOWN.put("\\set", "[NAME [VALUE]]  Show the settings, or change one.");
    }

    public static final List<String> NAMES = List.copyOf(KNOWN.keySet());

    private final Shell shell;
    private final Repl repl;
    private final Runner commands;
    private Console.Target terminalTarget;
    private int code;

    MetaCommands(Shell shell, Repl repl, Runner commands) {
        this.shell = shell;
        this.repl = repl;
        this.commands = commands;
    }

    static String describe(String name) {
        return KNOWN.get(name).replaceFirst("^.*  ", "");
    }

    /** Runs a backslash command and reports any error. Returns the exit code, which is 0 on success. */
    int run(String text, Tokenizer.Line line) {
        code = 0;
        try {
            dispatch(text, line);
        } catch (UserException | Shell.Cancelled e) {
            code = shell.errors().report(e);
        }
        return code;
    }

    private void dispatch(String text, Tokenizer.Line line) {
        String[] words = line.words();
        String name = words[0];
        String argument = words.length > 1 ? words[1] : null;
        if (name.startsWith("\\!")) {
            code = shell(text.strip().substring(2).strip());
            return;
        }
        if (line.state() == Tokenizer.State.BAD) {
            throw UserException.usage(line.problem() + ".", null);
        }
        switch (name) {
            case "\\?" -> help();
            case "\\timing" -> toggle("timing", argument);
            case "\\x" -> toggle("vertical", argument);
            case "\\watch" -> watch(text, line);
            case "\\o" -> output(argument);
            case "\\i" -> input(argument);
            case "\\e" -> edit();
            case "\\format" -> format(argument);
            case "\\set" -> set(words);
            case "\\history" -> history(argument);
            case "\\clear" -> clear();
            default -> {
                String near = Words.nearest(name, NAMES);
                String meant = near == null ? "" : " Did you mean '" + near + "'?";
                throw UserException.usage("Unknown command '" + name + "'." + meant, "\\? lists them");
            }
        }
    }

    private void help() {
        Console console = shell.console();
        console.line("Commands, by what they are for:");
        Overview.groups(console, List.of());
        console.line("Commands of this prompt:");
        KNOWN.forEach((name, text) -> {
            int gap = text.indexOf("  ");
            String arguments = gap < 0 ? "" : " " + text.substring(0, gap);
            entry(name + arguments, gap < 0 ? text : text.substring(gap + 2));
        });
        entry("COMMAND \\| SHELL", "Send the result of a command to a command of the shell.");
        console.line("TAB completes, Ctrl-R searches, Up finds lines that begin like yours, and Right");
        console.line("takes the grey suggestion. 'help COMMAND' explains a command.");
    }

    private void entry(String left, String meaning) {
        Console console = shell.console();
        console.line("  " + console.paint(Color.BOLD, left) + " ".repeat(Math.max(2, 23 - left.length())) + meaning);
    }

    private void toggle(String setting, String value) {
        String next = value != null ? value : repl.settings().isOn(setting) ? "off" : "on";
        repl.settings().set(setting, next);
        effect(setting);
        shell.note(setting + " is " + repl.settings().get(setting));
    }

    private void format(String word) {
        if (word != null) {
            repl.settings().set("format", word);
            effect("format");
        }
        shell.note("format is " + repl.settings().get("format"));
    }

    /** Applies the current value of a setting to the shell or the line reader, if that component holds its own copy. */
    private void effect(String name) {
        ReplSettings settings = repl.settings();
        switch (name) {
            case "suggest" -> repl.suggest(settings.isOn("suggest"));
            case "vertical" ->
                shell.base(shell.base().withOutput(shell.base().output().vertical(settings.isOn("vertical"))));
            case "format" -> shell.base(shell.base().withFormat(ReplSettings.format(settings.get("format"))));
            case "timeout" -> shell.base(shell.base().withTimeout(Durations.parseMs(settings.get("timeout"))));
            case "read" -> shell.base(shell.base().withReads(ReplSettings.reads(settings.get("read"))));
            case "ack" -> shell.base(shell.base().withAck(ReplSettings.ack(settings.get("ack"))));
            default -> {}
        }
    }

    private void set(String[] words) {
        if (words.length > 2) {
            repl.settings().set(words[1], String.join(" ", List.of(words).subList(2, words.length)));
            effect(words[1]);
            return;
        }
        try (Rows rows = shell.rows("settings", Column.text("name"), Column.text("value"), Column.text("default"))) {
            for (String[] row : repl.settings().rows()) {
                if (words.length == 1 || row[0].equals(words[1])) {
                    rows.row(row[0], row[1], row[2]);
                }
            }
        }
        if (words.length == 2) {
            // Setting the current value changes nothing, but reports an error if the setting does not exist.
            repl.settings().set(words[1], String.valueOf(repl.settings().get(words[1])));
        }
    }

    private void history(String count) {
        int most = count == null ? 50 : count.matches("[0-9]{1,6}") ? Integer.parseInt(count) : -1;
        if (most < 0) {
            throw UserException.usage("'" + count + "' is not a number.", null);
        }
        History history = repl.lineReader().getHistory();
        int skip = Math.max(0, history.size() - most);
        for (History.Entry entry : history) {
            if (skip-- <= 0) {
                shell.console().line(String.format("%5d  %s", entry.index() + 1, entry.line()));
            }
        }
    }

    private void clear() {
        repl.terminal().puts(Capability.clear_screen);
        repl.terminal().flush();
    }

    private void output(String word) {
        String file = word == null ? null : HomeFolder.named(shell, word);
        Console console = shell.console();
        if (terminalTarget != null) {
            OutputStream old = console.redirect(terminalTarget).stream();
            terminalTarget = null;
            try {
                old.close();
            } catch (IOException e) {
                throw UserException.usage("The file is not complete: " + e.getMessage() + ".", null);
            }
        }
        if (file == null) {
            shell.note("results go to the terminal");
            return;
        }
        try {
            OutputStream to = new BufferedOutputStream(Files.newOutputStream(Path.of(file)));
            terminalTarget = console.redirect(new Console.Target(to, false));
            shell.note("results go to " + file + "; \\o ends it");
        } catch (IOException e) {
            throw UserException.usage("Cannot write " + file + ": " + FileError.reason(e) + ".", null);
        }
    }

    private void input(String file) {
        if (file == null) {
            throw UserException.usage("'\\i' needs a file.", "\\i tour.kv");
        }
        code = commands.runFile(HomeFolder.named(shell, file));
    }

    private void watch(String text, Tokenizer.Line line) {
        List<Tokenizer.Token> tokens = line.tokens();
        boolean timed = tokens.size() > 2 && tokens.get(1).text().matches("[0-9.]+(ms|s|m|h)?");
        if (tokens.size() < 2) {
            throw UserException.usage("'\\watch' needs a command.", "\\watch 1 status");
        }
        long everyMs = Math.max(100, timed ? Durations.parseMs(tokens.get(1).text()) : 1_000);
        String command = repl.meant(text.substring(tokens.get(timed ? 2 : 1).start()));
        Tokenizer.Line watched = Tokenizer.split(command);
        Console console = shell.console();
        while (!shell.isCancelled()) {
            if (!repl.isDumb() && console.outIsTty()) {
                clear();
            }
            LocalTime now = LocalTime.now().truncatedTo(ChronoUnit.SECONDS);
            shell.note("every " + Durations.format(everyMs) + ": " + command + "   " + now + "   Ctrl-C ends it");
            code = repl.runCommand(command, watched);
            if (code == ExitCode.USAGE.code()) {
                // Only a usage error stops the watch. Any other error may be the condition that the user is watching.
                return;
            }
            try {
                shell.pause(everyMs);
            } catch (Shell.Cancelled e) {
                return; // Ctrl-C is the normal way to stop a watch, so it is not reported as an error.
            }
        }
    }

    private int shell(String command) {
        String run = command.isEmpty() ? shell.console().env().getOrDefault("SHELL", "sh") : command;
        shell.console().flush();
        try {
            Process process = new ProcessBuilder("sh", "-c", run).inheritIO().start();
            int code = process.waitFor();
            if (code != 0) {
                shell.note("exit code " + code);
            }
            return code;
        } catch (IOException e) {
            throw UserException.usage("Cannot run sh: " + e.getMessage() + ".", null);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return 1;
        }
    }

    private void edit() {
        History history = repl.lineReader().getHistory();
        String last = "";
        for (History.Entry entry : history) {
            last = entry.line().startsWith("\\e") ? last : entry.line();
        }
        Map<String, String> env = shell.console().env();
        String editor = env.getOrDefault("VISUAL", env.getOrDefault("EDITOR", "vi"));
        try {
            Path file = Files.createTempFile("kvctl-", ".kv");
            try {
                Files.write(file, Bytes.of(last + "\n"));
                if (shell(editor + " '" + file + "'") != 0) {
                    return;
                }
                String edited = Bytes.toText(Files.readAllBytes(file)).strip();
                if (!edited.isEmpty()) {
                    shell.note(edited);
                    history.add(edited);
                    repl.runText(edited);
                }
            } finally {
                Files.deleteIfExists(file);
            }
        } catch (IOException e) {
            throw UserException.usage("Cannot edit: " + e.getMessage() + ".", null);
        }
    }
}
