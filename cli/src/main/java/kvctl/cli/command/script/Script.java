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

/** Runs many command lines in one shell: {@code -e}, {@code -f} and standard input. */
public final class Script {
    /** Exit codes from here on tell of a signal. */
    private static final int SIGNALLED = 128;

    private final Shell shell;
    private final Runner commands;
    private final Manner manner;
    private int firstFailure;

    /** A failure that ends the script, unless it keeps going. */
    private boolean hasFailed;

    /** How: go on after errors, show the lines, or only check them. */
    public record Manner(boolean keepGoing, boolean echo, boolean dryRun) {}

    public Script(Shell shell, Runner commands, Manner manner) {
        this.shell = shell;
        this.commands = commands;
        this.manner = manner;
    }

    /** An {@code -e} or {@code -f} with its word, and where it stood among all of them. */
    public record Part(String word, int place) {
        private static final AtomicInteger PLACES = new AtomicInteger();

        /** Counts as it meets them. */
        public static final class Typed implements ITypeConverter<Part> {
            @Override
            public Part convert(String word) {
                return new Part(word, PLACES.incrementAndGet());
            }
        }
    }

    /**
     * Runs the commands of {@code -e} and of the files as they were typed; standard input if there are neither.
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
     * Runs the commands of a file.
     *
     * @param file {@code -} is standard input
     * @return as {@link #runAll}
     */
    public int runFile(String file) {
        if (file.equals("-")) {
            shell.takeInput();
            run("stdin", lines(shell.console().in()));
            return firstFailure;
        }
        Path path = Path.of(file);
        try {
            if (Files.isRegularFile(path)) { // Half a script should not have run when it turns out that it is no text.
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
        if (e instanceof TextDecoder.Unreadable text) {
            shell.at(new Position(source, text.line(), "", Tokenizer.split(""), text.column() - 1));
            fail(UserException.usage(capital(text.getMessage()) + ".", null));
            shell.at(null);
        } else if (e instanceof CommandReader.TooLongException tooLong) {
            shell.at(new Position(source, tooLong.line(), "", Tokenizer.split(""), 0));
            fail(UserException.usage(tooLong.getMessage() + " Is this file a script?", null));
            shell.at(null);
        } else {
            fail(UserException.usage("Cannot read " + source + ": " + FileError.why(e) + ".", null));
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

    /** Flushes before a wait for input, because the writer of the script may be waiting for this output. */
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
