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
import kvctl.cli.core.output.Console;
import kvctl.cli.core.shell.CommandRun;
import kvctl.cli.core.shell.Position;
import kvctl.cli.core.shell.Runner;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.CommandReader;
import kvctl.cli.core.syntax.CommandTable;
import kvctl.cli.core.syntax.Tokenizer;
import kvctl.text.ExitCode;
import kvctl.text.FileError;
import kvctl.text.TextDecoder;
import kvctl.text.UserException;
import picocli.CommandLine.ITypeConverter;

/**
 * Runs a sequence of commands in one {@link Shell}. The commands come from {@code -e} options, {@code -f} files or
 * standard input.
 */
public final class Script {
    /** Exit codes from this value upwards indicate termination by a signal. */
    private static final int SIGNALLED = 128;

    private final Shell shell;
    private final Runner commands;
    private final Manner manner;
    private int firstFailure;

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
    public record Manner(boolean keepGoing, boolean echo, boolean dryRun) {}

    public Script(Shell shell, Runner commands, Manner manner) {
        this.shell = shell;
        this.commands = commands;
        this.manner = manner;
    }

    /**
     * The value of one {@code -e} or {@code -f} option, with a sequence number that preserves the command-line order
     * across both options.
     */
    public record Part(String word, int place) {
        private static final AtomicInteger PLACES = new AtomicInteger();

        /**
         * A picocli converter that numbers the {@code -e} and {@code -f} values in the order in which they are parsed.
         */
        public static final class Typed implements ITypeConverter<Part> {
            @Override
            public Part convert(String word) {
                return new Part(word, PLACES.incrementAndGet());
            }
        }
    }

    /**
     * Runs the {@code -e} commands and the {@code -f} files in command-line order. If there are none, runs the commands
     * on standard input.
     *
     * @return 0, or the exit code of the first command that failed
     */
    public int runAll(List<Part> lines, List<Part> files) {
        List<Part> all = Stream.concat(lines.stream(), files.stream())
                .sorted(Comparator.comparingInt(Part::place))
                .toList();
        for (int i = 0; i < all.size() && mayGoOn(); i++) {
            Part part = all.get(i);
            if (files.contains(part)) {
                runFile(part.word());
            } else {
                String source = lines.size() == 1 ? "-e" : "-e#" + (lines.indexOf(part) + 1);
                run(source, new BufferedReader(new StringReader(part.word())));
            }
        }
        if (all.isEmpty()) {
            runFile("-");
        }
        return firstFailure;
    }

    private boolean mayGoOn() {
        return !shell.isCancelled()
                && (!hasFailed || (manner.keepGoing() || manner.dryRun()) && !shell.isOutputClosed());
    }

    /**
     * Runs the commands in a script file.
     *
     * @param file the path of the file, or {@code -} for standard input
     * @return 0, or the exit code of the first command that failed
     */
    public int runFile(String file) {
        if (file.equals("-")) {
            shell.takeInput();
            run("stdin", lines(shell.console().in()));
            return firstFailure;
        }
        Path path = Path.of(file);
        try {
            if (Files.isRegularFile(path)) {
                // Decodes the whole file first, so that an encoding error is found before any command has run.
                try (Reader whole = new TextDecoder(Files.newInputStream(path))) {
                    whole.transferTo(Writer.nullWriter());
                }
            }
            try (InputStream in = Files.newInputStream(path)) {
                run(file, lines(in));
            }
        } catch (NoSuchFileException e) {
            fail(UserException.usage("There is no file " + file + ".", null));
        } catch (IOException e) {
            fail(file, e);
        }
        return firstFailure;
    }

    private void fail(String source, IOException e) {
        if (e instanceof TextDecoder.UnreadableTextException text) {
            shell.at(new Position(source, text.line(), "", Tokenizer.split(""), text.column() - 1));
            fail(UserException.usage(capital(text.getMessage()) + ".", null));
            shell.at(null);
        } else if (e instanceof CommandReader.TooLongException tooLong) {
            shell.at(new Position(source, tooLong.line(), "", Tokenizer.split(""), 0));
            fail(UserException.usage(tooLong.getMessage() + " Is this file a script?", null));
            shell.at(null);
        } else {
            fail(UserException.usage("Cannot read " + source + ": " + FileError.reason(e) + ".", null));
        }
    }

    private void fail(UserException error) {
        failed(shell.errors().report(error));
    }

    private void failed(int code) {
        failed(code, true);
    }

    private void failed(int code, boolean endsScript) {
        hasFailed |= code != 0 && endsScript;
        firstFailure = firstFailure == 0 ? code : firstFailure;
    }

    private static BufferedReader lines(InputStream in) {
        return new BufferedReader(new TextDecoder(in));
    }

    private void run(String source, BufferedReader lines) {
        CommandReader commandLines = new CommandReader(lines);
        try {
            while (mayGoOn()) {
                CommandReader.Command next = commandLines.next();
                if (next == null) {
                    break;
                }
                run(Position.of(source, next));
                if (!lines.ready()) {
                    flushOutput();
                }
            }
        } catch (IOException e) {
            if (mayGoOn()) {
                fail(source, e);
            }
        } finally {
            shell.at(null);
        }
    }

    /**
     * Flushes the output before blocking on input, because the process that writes the script may be waiting for that
     * output.
     */
    private void flushOutput() {
        try {
            shell.console().flush();
        } catch (Console.Closed | UserException e) {
            failed(shell.errors().report(e));
        }
    }

    private void run(Position position) {
        boolean isBlank = position.parsed().state() == Tokenizer.State.COMPLETE
                && position.parsed().tokens().isEmpty()
                && position.parsed().pipe() == null;
        if (!isBlank && mayGoOn()) {
            int code = runOne(position);
            failed(code, code != 0 && !isLessonThatFailed(position, code));
        }
    }

    private static boolean isLessonThatFailed(Position position, int code) {
        CommandTable.Row command =
                CommandTable.of(CommandRun.own(position.parsed().words()));
        return command != null && command.isForClass() && code != ExitCode.USAGE.code() && code < SIGNALLED;
    }

    private int runOne(Position position) {
        String text = position.text();
        Tokenizer.Line line = position.parsed();
        shell.at(position);
        shell.begin();
        shell.console().separate();
        if (shell.isOutputClosed() && !line.tokens().isEmpty()) {
            return shell.errors()
                    .report(new UserException(
                            ExitCode.OUTPUT,
                            "The program that reads the output has ended, so the remaining commands were not run.",
                            null));
        }
        switch (line.state()) {
            case BAD -> {
                return shell.errors()
                        .report(UserException.usage(sentence(line.problem(), text, line.problemAt()), null));
            }
            case OPEN_QUOTE -> {
                String odd = Tokenizer.oddEnd(text, line.problemAt());
                return shell.errors()
                        .report(UserException.usage(
                                "This quote is never closed"
                                        + (odd == null ? "" : " (" + odd + " does not close it)")
                                        + ": " + excerpt(text, line.problemAt()) + ".",
                                null));
            }
            default -> {}
        }
        if (line.tokens().isEmpty()) {
            return line.pipe() == null ? 0 : shell.errors().report(UserException.usage("A command is missing.", null));
        }
        if (manner.echo()) {
            shell.echo(text);
        }
        String[] words = CommandRun.own(line.words());
        if (manner.dryRun()) {
            return commands.check(words);
        }
        OptionalInt code = line.pipe() == null ? commands.runPlainWrite(words) : OptionalInt.empty();
        return code.orElseGet(() -> CommandRun.run(shell, commands, line));
    }

    private static String sentence(String problem, String text, int at) {
        return capital(problem) + ": " + excerpt(text, at) + ".";
    }

    private static String capital(String sentence) {
        return Character.toUpperCase(sentence.charAt(0)) + sentence.substring(1);
    }

    private static String excerpt(String text, int at) {
        int start = Math.min(at, text.length());
        String rest = text.substring(start, Math.min(start + 31, text.length()))
                .lines()
                .findFirst()
                .orElse("");
        return rest.length() > 30 ? rest.substring(0, 27) + "..." : rest;
    }
}
