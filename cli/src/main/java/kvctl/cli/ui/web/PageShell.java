package kvctl.cli.ui.web;

import java.io.ByteArrayOutputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Map;
import kvctl.cli.core.output.CapturedOutput;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.output.Json;
import kvctl.cli.core.shell.CommandRun;
import kvctl.cli.core.shell.Runner;
import kvctl.cli.core.shell.Settings;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.CommandTable;
import kvctl.cli.core.syntax.Tokenizer;
import kvctl.cli.ui.lesson.LessonCluster;
import kvctl.cli.ui.lesson.ShellCluster;
import kvctl.text.UserException;

/** Runs the commands that are clicked or typed in the web UI, using the same code path as the CLI. */
final class PageShell {
    private static final int MAX_OUTPUT_BYTES = 64 << 10;
    private static final String TRUNCATED = "... (truncated; run the command in a terminal to see all of it)";

    private final Runner commands;
    private final Settings settings;
    private final Map<String, String> env;

    /**
     * Creates a runner for the commands of one cluster.
     *
     * @param settings the settings that select the cluster
     */
    PageShell(Runner commands, Settings settings, Map<String, String> env) {
        this.commands = commands;
        this.settings = settings;
        this.env = env;
    }

    /** Opens the cluster for a lesson, in a separate shell whose output is discarded. */
    LessonCluster forLesson() {
        Shell shell = open(OutputStream.nullOutputStream(), OutputStream.nullOutputStream());
        return new ShellCluster(shell, commands.on(shell));
    }

    private Shell open(OutputStream out, OutputStream err) {
        Shell shell = new Shell(Console.caught(out, err, env), settings);
        shell.takeInput();
        return shell;
    }

    /**
     * Runs a command line and returns JSON with its exit code, its error output and, for a read command, its standard
     * output. May be called from any thread.
     */
    String run(String text) {
        CapturedOutput out = new CapturedOutput(MAX_OUTPUT_BYTES);
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        boolean reads = false;
        int code;
        try (Shell shell = open(out, err)) {
            try {
                String[] words = words(text);
                reads = CommandTable.of(words).effect() == CommandTable.Effect.READS;
                code = commands.on(shell).run(words);
            } catch (UserException e) {
                code = shell.errors().report(e);
            }
        }
        Json json = new Json().open('{').name("code").number(code);
        if (reads) {
            json.name("out").text(out.toString(StandardCharsets.UTF_8) + (out.isTruncated() ? TRUNCATED : ""));
        }
        return json.name("err")
                .text(err.toString(StandardCharsets.UTF_8))
                .close('}')
                .toString();
    }

    private String[] words(String text) {
        Tokenizer.Line line = Tokenizer.split(text);
        String[] words = CommandRun.own(line.words());
        if (line.state() != Tokenizer.State.COMPLETE || line.pipe() != null) {
            String problem =
                    line.problem() == null ? "The command is not complete: is a quote still open?" : line.problem();
            throw UserException.usage(line.pipe() == null ? problem : "Pipes work only in a terminal.", null);
        }
        if (words.length == 0) {
            throw UserException.usage("Type a command, such as: put city Delhi", null);
        }
        if (words.length > 2 && words[0].equals("-c") && words[1].equals(settings.cluster())) {
            // The web UI displays commands with this prefix, so accept it.
            words = Arrays.copyOfRange(words, 2, words.length);
        }
        CommandTable.Row command = CommandTable.of(words);
        if (command == null || !command.isForPage()) {
            throw UserException.usage(
                    "Here you can run put, get, kill, pause, cut, heal and the like; the rest in a terminal.",
                    "in a terminal: kvctl " + text.strip());
        }
        return words;
    }
}
