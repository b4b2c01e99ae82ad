package kvctl.cli.command.script;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.Reader;
import java.io.StringReader;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.OptionalInt;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import kvctl.cli.core.shell.CommandLineExecutor;
import kvctl.cli.core.shell.CommandRunner;
import kvctl.cli.core.shell.DryRun;
import kvctl.cli.core.shell.ScriptPosition;
import kvctl.cli.core.shell.Shell;
import kvctl.ops.CancellableInputStream;
import kvctl.ops.output.Console;
import kvctl.ops.syntax.CommandInfo;
import kvctl.ops.syntax.CommandReader;
import kvctl.ops.syntax.CommandTable;
import kvctl.ops.syntax.Tokenizer;
import kvctl.text.ExitCode;
import kvctl.text.FileErrorMessages;
import kvctl.text.TextDecoder;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ITypeConverter;

/**
 * Runs a sequence of commands in one {@link Shell}. The commands come from {@code -e} options, {@code -f} files or
 * standard input.
 */
public final class ScriptRunner {
    /** Exit codes from this value upwards indicate termination by a signal. */
    private static final int MIN_SIGNAL_EXIT_CODE = 128;

    /** Limits the errors about a file that is not a script at all. */
    private static final int MAX_UNKNOWN_COMMANDS = 50;

    private final Shell shell;
    private final CommandRunner commands;
    private final RunOptions options;
    private final @Nullable DryRun dryRun;
    private int firstFailureCode;

    /**
     * Whether a command has failed in a way that stops the script, unless {@code --keep-going} or {@code --dry-run} is
     * set.
     */
    private boolean hasFailed;

    /**
     * The options that control how a script runs.
     *
     * @param keepGoing whether to continue after a command fails
     * @param echo whether to print each command before running it
     * @param dryRun whether to only validate the commands, without running them
     */
    public record RunOptions(boolean keepGoing, boolean echo, boolean dryRun) {}

    public ScriptRunner(Shell shell, CommandRunner commands, RunOptions options) {
        this.shell = shell;
        this.commands = commands;
        this.options = options;
        DryRun outer = shell.session().dryRun();
        this.dryRun = options.dryRun() && outer == null ? new DryRun(shell) : outer;
    }

    /**
     * The value of one {@code -e} or {@code -f} option, with a sequence number that preserves the command-line order
     * across both options.
     */
    public record ScriptSourceArgument(String value, int sequence) {
        private static final AtomicInteger SEQUENCE_COUNTER = new AtomicInteger();

        /**
         * A picocli converter that numbers the {@code -e} and {@code -f} values in the order in which they are parsed.
         */
        public static final class SequenceNumberingConverter implements ITypeConverter<ScriptSourceArgument> {
            @Override
            public ScriptSourceArgument convert(String value) {
                return new ScriptSourceArgument(value, SEQUENCE_COUNTER.incrementAndGet());
            }
        }
    }

    /**
     * Runs the {@code -e} commands and the {@code -f} files in command-line order. If there are none, runs the commands
     * on standard input.
     *
     * @return 0, or the exit code of the first command that failed
     */
    public int runAll(List<ScriptSourceArgument> lines, List<ScriptSourceArgument> files) {
        shell.selection().pinCurrent();
        List<ScriptSourceArgument> all = Stream.concat(lines.stream(), files.stream())
                .sorted(Comparator.comparingInt(ScriptSourceArgument::sequence))
                .toList();
        for (int i = 0; i < all.size() && shouldContinue(); i++) {
            ScriptSourceArgument argument = all.get(i);
            if (files.contains(argument)) {
                runFile(argument.value());
            } else {
                String source = lines.size() == 1 ? "-e" : "-e#" + (lines.indexOf(argument) + 1);
                runCommandsFromReader(source, new BufferedReader(new StringReader(argument.value())));
            }
        }
        if (all.isEmpty()) {
            runFile("-");
        }
        if (dryRun != null) {
            dryRun.close();
        }
        if (shell.cancellation().isCancelled()
                && !shell.settings().outputFormat().isJson()) {
            shell.output().printInfo("The script was interrupted, so any remaining commands were not run.");
        }
        return firstFailureCode;
    }

    private boolean shouldContinue() {
        return !shell.cancellation().isCancelled()
                && (!hasFailed
                        || (options.keepGoing() || options.dryRun())
                                && !shell.output().isOutputClosed());
    }

    /**
     * Runs the commands in a script file.
     *
     * @param file the path of the file, or {@code -} for standard input
     * @return 0, or the exit code of the first command that failed
     */
    public int runFile(String file) {
        if (file.equals("-")) {
            if (shell.console().isStdinTty() && !shell.settings().outputFormat().isJson()) {
                shell.output().printInfo("Reading a script from the terminal, without a prompt. Ctrl-D ends it.");
            }
            shell.session().reserveStdinForCommands();
            runCommandsFromReader("stdin", openReader(shell.console().in()));
            return firstFailureCode;
        }
        Path path = Path.of(file);
        try {
            if (Files.isRegularFile(path)) {
                // Decodes the whole file first, so that an encoding error is found before any command has run.
                try (Reader decoder = new TextDecoder(Files.newInputStream(path))) {
                    decoder.transferTo(Writer.nullWriter());
                }
                // Under expect-error, the caller may rely on the lines before the one that fails.
                boolean isChecked = !options.keepGoing()
                        && !options.dryRun()
                        && !shell.errorReporter().isMuted();
                if (isChecked && reportUnknownCommands(file, path)) {
                    return firstFailureCode;
                }
            }
            try (InputStream in = CancellableInputStream.open(shell, path)) {
                runCommandsFromReader(file, openReader(in));
            }
        } catch (NoSuchFileException e) {
            reportFailure(UserException.usage("There is no file " + file + ".", null));
        } catch (IOException e) {
            reportReadFailure(file, e);
        }
        return firstFailureCode;
    }

    /** Reports the unknown commands in a file without running any command, and returns whether there are any. */
    private boolean reportUnknownCommands(String source, Path path) throws IOException {
        int count = 0;
        try (BufferedReader lines = openReader(Files.newInputStream(path))) {
            CommandReader reader = new CommandReader(lines);
            for (CommandReader.ParsedCommand next = reader.next();
                    next != null
                            && count < MAX_UNKNOWN_COMMANDS
                            && !shell.cancellation().isCancelled();
                    next = reader.next()) {
                shell.session().setScriptPosition(ScriptPosition.forCommand(source, next));
                UserException error = findUnknownCommand(next.parsed());
                if (error != null) {
                    reportFailure(error);
                    count++;
                }
            }
        } finally {
            shell.session().setScriptPosition(null);
        }
        if (count > 0 && !shell.settings().outputFormat().isJson()) {
            shell.output()
                    .printInfo((count < MAX_UNKNOWN_COMMANDS ? "" : "The check stopped after " + count + " errors. ")
                            + "No command in " + source + " was run.");
        }
        return count > 0;
    }

    private @Nullable UserException findUnknownCommand(Tokenizer.TokenizedLine line) {
        String[] args = CommandLineExecutor.stripPastedPrompt(line.args());
        // A pasted line such as "kvctl status; kvctl get a" is split into its commands only when it runs.
        boolean mayBeSplit = List.of(args).contains("kvctl") && Stream.of(args).anyMatch(arg -> arg.endsWith(";"));
        return line.state() != Tokenizer.LineState.COMPLETE || args.length == 0 || mayBeSplit
                ? null
                : commands.findUnknownCommand(args);
    }

    private void reportReadFailure(String source, IOException e) {
        if (e instanceof TextDecoder.UnreadableTextException unreadable) {
            shell.session()
                    .setScriptPosition(new ScriptPosition(
                            source, unreadable.line(), "", Tokenizer.tokenize(""), unreadable.column() - 1));
            reportFailure(UserException.usage(capitalize(unreadable.getMessage()) + ".", null));
            shell.session().setScriptPosition(null);
        } else if (e instanceof CommandReader.TooLongException tooLong) {
            shell.session()
                    .setScriptPosition(new ScriptPosition(source, tooLong.line(), "", Tokenizer.tokenize(""), 0));
            reportFailure(UserException.usage(tooLong.getMessage() + " Is this file a script?", null));
            shell.session().setScriptPosition(null);
        } else {
            reportFailure(
                    UserException.usage("Cannot read " + source + ": " + FileErrorMessages.reason(e) + ".", null));
        }
    }

    private void reportFailure(UserException error) {
        recordExitCode(shell.errorReporter().report(error));
    }

    private void recordExitCode(int code) {
        recordExitCode(code, true);
    }

    private void recordExitCode(int code, boolean stopsScript) {
        hasFailed |= code != 0 && stopsScript;
        firstFailureCode = firstFailureCode == 0 ? code : firstFailureCode;
    }

    private static BufferedReader openReader(InputStream in) {
        return new BufferedReader(new TextDecoder(in));
    }

    private void runCommandsFromReader(String source, BufferedReader lines) {
        CommandReader commandLines = new CommandReader(lines);
        try {
            while (shouldContinue()) {
                CommandReader.ParsedCommand next = commandLines.next();
                if (next == null) {
                    break;
                }
                runLineUnlessBlank(ScriptPosition.forCommand(source, next));
                if (!lines.ready()) {
                    flushOutput();
                }
            }
        } catch (IOException e) {
            if (shouldContinue()) {
                reportReadFailure(source, e);
            }
        } finally {
            shell.session().setScriptPosition(null);
        }
    }

    /**
     * Flushes the output before blocking on input, because the process that writes the script may be waiting for that
     * output.
     */
    private void flushOutput() {
        try {
            shell.console().flush();
        } catch (Console.BrokenPipeException | UserException e) {
            recordExitCode(shell.errorReporter().report(e));
        }
    }

    private void runLineUnlessBlank(ScriptPosition position) {
        boolean isBlank = position.parsed().state() == Tokenizer.LineState.COMPLETE
                && position.parsed().tokens().isEmpty()
                && position.parsed().pipe() == null;
        if (!isBlank && shouldContinue()) {
            int code = runCommand(position);
            recordExitCode(code, code != 0 && !isNonFatalLessonCommandExit(position, code));
        }
    }

    private static boolean isNonFatalLessonCommandExit(ScriptPosition position, int code) {
        CommandInfo command = CommandTable.lookup(
                CommandLineExecutor.stripPastedPrompt(position.parsed().args()));
        return command != null
                && command.continuesScriptAfterFailure()
                && code != ExitCode.USAGE.code()
                && code < MIN_SIGNAL_EXIT_CODE;
    }

    private int runCommand(ScriptPosition position) {
        String text = position.text();
        // A backslash at the end of the input continues the command on an empty line.
        Tokenizer.TokenizedLine line = position.parsed().state() == Tokenizer.LineState.CONTINUED
                ? Tokenizer.tokenize(text + "\n")
                : position.parsed();
        shell.session().setScriptPosition(position);
        shell.session().resetSettings();
        shell.console().markCommandBoundary();
        if (shell.output().isOutputClosed() && !line.tokens().isEmpty()) {
            return shell.errorReporter()
                    .report(new UserException(
                            ExitCode.OUTPUT,
                            "The program that reads the output has exited, so the remaining commands were not run.",
                            null));
        }
        switch (line.state()) {
            case INVALID -> {
                return shell.errorReporter()
                        .report(UserException.usage(formatSyntaxError(line.error(), text, line.errorOffset()), null));
            }
            case OPEN_QUOTE -> {
                String lookalikeQuote = Tokenizer.findTypographicQuoteName(text, line.errorOffset());
                return shell.errorReporter()
                        .report(UserException.usage(
                                "This quote is never closed"
                                        + (lookalikeQuote == null ? "" : " (" + lookalikeQuote + " does not close it)")
                                        + ": " + excerptAt(text, line.errorOffset()) + ".",
                                null));
            }
            default -> {}
        }
        if (line.tokens().isEmpty()) {
            return line.pipe() == null
                    ? 0
                    : shell.errorReporter().report(UserException.usage("A command is missing.", null));
        }
        if (options.echo()) {
            shell.output().echoCommand(text);
        }
        return dryRun == null ? execute(line) : dryRun.check(() -> execute(line));
    }

    private int execute(Tokenizer.TokenizedLine line) {
        String[] args = CommandLineExecutor.stripPastedPrompt(line.args());
        OptionalInt code = line.pipe() == null ? commands.tryRunSimpleWrite(args) : OptionalInt.empty();
        return code.orElseGet(() -> CommandLineExecutor.run(shell, commands, line));
    }

    private static String formatSyntaxError(String problem, String text, int offset) {
        return capitalize(problem) + ": " + excerptAt(text, offset) + ".";
    }

    private static String capitalize(String sentence) {
        return Character.toUpperCase(sentence.charAt(0)) + sentence.substring(1);
    }

    private static String excerptAt(String text, int offset) {
        int start = Math.min(offset, text.length());
        String rest = text.substring(start, Math.min(start + 31, text.length()))
                .lines()
                .findFirst()
                .orElse("");
        return rest.length() > 30 ? rest.substring(0, 27) + "..." : rest;
    }
}
