package kvctl.ops.output;

import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.function.IntSupplier;
import kvctl.cluster.platform.Platform;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import org.jline.terminal.Terminal;
import org.jspecify.annotations.Nullable;

/**
 * The standard streams of a command. Standard output carries only the result; notices, progress, timing and errors go
 * to standard error. Text is always encoded as UTF-8, regardless of the locale. Not thread-safe.
 */
public final class Console {
    private static final int DEFAULT_WIDTH = 80;

    /**
     * Thrown when the reader of standard output has exited, as in {@code scan | head}. The command then stops without
     * an error.
     */
    public static final class BrokenPipeException extends RuntimeException {
        BrokenPipeException(IOException cause) {
            super(cause);
        }
    }

    /**
     * An output stream to a pipe whose reader may exit at any time. It reports a broken pipe as
     * {@link BrokenPipeException}.
     */
    public static final class PipeOutputStream extends FilterOutputStream {
        public PipeOutputStream(OutputStream to) {
            super(to);
        }

        @Override
        public void write(int b) throws IOException {
            write(new byte[] {(byte) b}, 0, 1);
        }

        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
            try {
                out.write(bytes, offset, length);
            } catch (IOException e) {
                if (String.valueOf(e.getMessage()).contains("temporarily unavailable")) {
                    // EAGAIN is not a broken pipe: the pipe is full, and another process has made it non-blocking.
                    throw e;
                }
                throw new BrokenPipeException(e);
            }
        }

        @Override
        public void flush() {
            try {
                out.flush();
            } catch (IOException e) {
                throw new BrokenPipeException(e);
            }
        }
    }

    private final OutputStream err;
    private final Map<String, String> env;
    private final TtyFlags ttyFlags;
    private InputStream in;
    private OutputStream out;
    private boolean outIsTty;
    private boolean midLine;
    private boolean needsLineBreak;
    private String colorMode = "auto";
    private boolean ownsProcess;
    private int width;
    private int height;
    private @Nullable Terminal terminal;
    private Pager.@Nullable Program pager;
    private String impliedOption = "";

    /** Indicates which of standard input, output and error are terminals. */
    public record TtyFlags(boolean in, boolean out, boolean err) {
        public static final TtyFlags NONE = new TtyFlags(false, false, false);
    }

    public Console(InputStream in, OutputStream out, OutputStream err, TtyFlags ttyFlags, Map<String, String> env) {
        this.in = in;
        this.out = out;
        this.err = err;
        this.ttyFlags = ttyFlags;
        this.outIsTty = ttyFlags.out();
        this.env = env;
    }

    /**
     * Creates a console for running commands programmatically, with empty input and with output captured in the given
     * streams.
     */
    public static Console withCapturedOutput(OutputStream out, OutputStream err, Map<String, String> env) {
        return new Console(InputStream.nullInputStream(), out, err, TtyFlags.NONE, env);
    }

    /** Creates a console on the standard streams of this process. */
    public static Console forStandardStreams() {
        TtyFlags ttyFlags = new TtyFlags(isTerminal(0), isTerminal(1), isTerminal(2));
        OutputStream raw = new MonitoredOutputStream(new FileOutputStream(FileDescriptor.out));
        OutputStream out =
                new BufferedOutputStream(Platform.CURRENT.isStdoutPipe() ? new PipeOutputStream(raw) : raw, 1 << 16);
        OutputStream err = new MonitoredOutputStream(new FileOutputStream(FileDescriptor.err));
        InputStream stdin = Platform.CURRENT.openStdin();
        // The stream is buffered because FileInputStream.readNBytes queries the file position, which fails on a pipe.
        InputStream in = new BufferedInputStream(ttyFlags.in() ? TerminalLineLimit.rejectTruncatedLines(stdin) : stdin);
        Console console = new Console(in, out, err, ttyFlags, System.getenv());
        console.ownsProcess = true;
        console.width = Platform.CURRENT.openConsole();
        return console;
    }

    /** Prefers the property in which the launcher script lists the descriptors that are terminals, such as "012". */
    private static boolean isTerminal(int descriptor) {
        String terminals = System.getProperty("kvctl.tty");
        return terminals == null ? Platform.CURRENT.isTerminal(descriptor) : terminals.indexOf('0' + descriptor) >= 0;
    }

    public InputStream in() {
        return in;
    }

    public void setIn(InputStream stream) {
        in = stream;
    }

    public Map<String, String> env() {
        return env;
    }

    public boolean isStdinTty() {
        return ttyFlags.in();
    }

    public boolean isStdoutTty() {
        return outIsTty;
    }

    public boolean isStderrTty() {
        return ttyFlags.err();
    }

    /** Returns whether the user can be prompted, which requires standard input and standard error to be terminals. */
    public boolean isInteractive() {
        return ttyFlags.in() && ttyFlags.err();
    }

    /**
     * Records that the running command behaves as if the option (such as {@code --yes}) had been given, because the
     * user confirmed a prompt or the command runs in the REPL. A script recorded from the session must pass the option
     * explicitly.
     */
    public void setImpliedOption(String option) {
        impliedOption = option;
    }

    /**
     * Returns and clears the option, such as {@code --yes}, that {@link #setImpliedOption} stored for the session
     * recording, or returns an empty string if there is none.
     */
    public String takeImpliedOption() {
        String taken = impliedOption;
        impliedOption = "";
        return taken;
    }

    /** Writes bytes to standard output. */
    public void write(byte[] bytes) {
        write(bytes, 0, bytes.length);
    }

    void write(byte[] bytes, int offset, int length) {
        if (length > 0) {
            writeToStdout(bytes, offset, length);
        }
    }

    /**
     * Writes a stored value to standard output unchanged. Even an empty value occupies a line if more output follows.
     */
    public void writeRawValue(byte[] bytes) {
        writeToStdout(bytes, 0, bytes.length);
    }

    private void writeToStdout(byte[] bytes, int offset, int length) {
        try {
            if (needsLineBreak) {
                out.write('\n');
                needsLineBreak = false;
            }
            out.write(bytes, offset, length);
            midLine = length == 0 || bytes[offset + length - 1] != '\n';
        } catch (BrokenPipeException | IOException e) {
            throw handleWriteFailure(e);
        }
    }

    /**
     * Discards all further output after a failed write and returns the exception to throw. A broken pipe is passed on;
     * any other failure becomes an error, because the user must notice that the result is incomplete.
     */
    private RuntimeException handleWriteFailure(Exception cause) {
        // Discard further output, so that the write failure is reported only once.
        out = OutputStream.nullOutputStream();
        return cause instanceof BrokenPipeException closed
                ? closed
                : new UserException(
                        ExitCode.OUTPUT, "Cannot write the output: " + cause.getMessage() + ".", null, cause);
    }

    /** Writes text to standard output. */
    public void print(String text) {
        for (int start = 0; start < text.length(); ) {
            int end = Math.min(text.length(), start + LargeValues.SLICE_BYTES);
            end -= end < text.length() && Character.isHighSurrogate(text.charAt(end - 1)) ? 1 : 0;
            write(text.substring(start, end).getBytes(StandardCharsets.UTF_8));
            start = end;
        }
    }

    /** Writes a line to standard output, and flushes it immediately on a terminal. */
    public void println(String text) {
        print(text + "\n");
        if (outIsTty) {
            flush();
        }
    }

    /** Writes a line to standard error. Standard output is flushed first to preserve the order. */
    public void printErr(String text) {
        if (midLine && outIsTty) {
            print("\n");
        }
        flush();
        try {
            err.write((text + "\n").getBytes(StandardCharsets.UTF_8));
            err.flush();
        } catch (IOException e) {
            // Standard error is closed, so the failure cannot be reported anywhere.
        }
    }

    public void flush() {
        try {
            out.flush();
        } catch (BrokenPipeException | IOException e) {
            throw handleWriteFailure(e);
        }
    }

    /** The destination of results: the stream, whether it is a terminal, and whether its last line is unterminated. */
    public record OutputDestination(OutputStream stream, boolean isTty, boolean midLine, boolean needsLineBreak) {
        public OutputDestination(OutputStream stream, boolean isTty) {
            this(stream, isTty, false, false);
        }
    }

    public OutputDestination outputDestination() {
        return new OutputDestination(out, outIsTty, midLine, needsLineBreak);
    }

    /**
     * Redirects results, as for {@code \o FILE} or {@code CMD \| less}, until {@link #restoreOutput} is called.
     *
     * @return the previous destination
     */
    public OutputDestination redirectOutput(OutputDestination to) {
        flush();
        OutputDestination before = outputDestination();
        restoreOutput(to);
        return before;
    }

    /**
     * Runs a command whose results must stay out of the given files. If one of them is standard output under another
     * name, such as {@code /dev/stdout}, the results go to standard error instead.
     */
    public int runWithResultsOutside(List<String> files, IntSupplier command) {
        if (!includesStdout(files)) {
            return command.getAsInt();
        }
        // The destination never counts as a terminal, because a pager would write to standard output.
        OutputDestination previous = redirectOutput(new OutputDestination(err, false));
        try {
            return command.getAsInt();
        } finally {
            restoreOutput(previous);
        }
    }

    /** Ignores a terminal and the null device, which store nothing that results could corrupt. */
    private boolean includesStdout(List<String> files) {
        if (!ownsProcess || ttyFlags.out()) {
            return false;
        }
        for (String file : files) {
            if (isSameFile(file, "/dev/stdout") && !isSameFile(file, "/dev/null")) {
                return true;
            }
        }
        return false;
    }

    private static boolean isSameFile(String first, String second) {
        try {
            return Files.isSameFile(Path.of(first), Path.of(second));
        } catch (IOException | InvalidPathException e) {
            return false; // The file is new, or the command will report why it cannot be opened.
        }
    }

    /**
     * Switches the output stream for command results like {@link #redirectOutput}, but without flushing. Output still
     * buffered in the current stream is discarded.
     */
    public void restoreOutput(OutputDestination to) {
        out = to.stream();
        outIsTty = to.isTty();
        midLine = to.midLine();
        needsLineBreak = to.needsLineBreak();
    }

    /**
     * Marks the boundary between two commands of a script. If a raw value was written without a trailing line feed, one
     * is inserted before any further output so that two values do not run together.
     */
    public void markCommandBoundary() {
        needsLineBreak = midLine && !outIsTty;
    }

    /** Returns the terminal width in columns, or a default if the width is unknown. */
    public int widthOrDefault() {
        int known = width();
        return known == 0 ? DEFAULT_WIDTH : known;
    }

    /** Returns the terminal width in columns, or 0 if it is unknown. */
    public int width() {
        return width > 0 ? width : intFromEnv("COLUMNS");
    }

    /** Returns the terminal height in lines, or 0 if it is unknown. */
    public int height() {
        return height > 0 ? height : intFromEnv("LINES");
    }

    /** Sets the terminal size. Called by the REPL, which gets the size from its terminal. */
    public void setTerminalSize(int columns, int lines) {
        width = columns;
        height = lines;
    }

    /**
     * Returns the REPL's JLine terminal, or null outside the REPL. Commands must reuse it, because two terminal
     * instances would compete for keystrokes.
     */
    public @Nullable Terminal terminal() {
        return terminal;
    }

    public void setTerminal(@Nullable Terminal replTerminal) {
        terminal = replTerminal;
    }

    Pager.@Nullable Program pager() {
        return pager;
    }

    public void setPager(Pager.Program program) {
        pager = program;
    }

    private int intFromEnv(String name) {
        String value = env.getOrDefault(name, "");
        return value.length() < 5 && !value.isEmpty() && value.chars().allMatch(c -> c >= '0' && c <= '9')
                ? Integer.parseInt(value)
                : 0;
    }

    /**
     * Returns whether this console uses the process's standard streams. If so, child processes can inherit the streams
     * and commands may handle the process's signals.
     */
    public boolean ownsProcessStreams() {
        return ownsProcess;
    }

    /** Sets the {@code --color} mode: {@code auto}, {@code always} or {@code never}. */
    public void setColorMode(String mode) {
        colorMode = mode;
    }

    public boolean usesColorOnStdout() {
        return usesColor(outIsTty);
    }

    public boolean usesColorOnStderr() {
        return usesColor(ttyFlags.err());
    }

    /**
     * Decides whether to use colour on a stream. The order of precedence is {@code --color}, NO_COLOR, CLICOLOR_FORCE
     * and FORCE_COLOR, CLICOLOR=0, TERM=dumb, and finally whether the stream is a terminal.
     */
    private boolean usesColor(boolean isTty) {
        if (colorMode.equals("always") || colorMode.equals("never")) {
            return colorMode.equals("always");
        }
        if (!env.getOrDefault("NO_COLOR", "").isEmpty()) {
            return false;
        }
        if (isEnvFlagSet("CLICOLOR_FORCE") || isEnvFlagSet("FORCE_COLOR")) {
            return true;
        }
        return isTty && !"0".equals(env.get("CLICOLOR")) && !"dumb".equals(env.get("TERM"));
    }

    private boolean isEnvFlagSet(String name) {
        String value = env.getOrDefault(name, "");
        return !value.isEmpty() && !value.equals("0");
    }

    /** Returns the text coloured for standard output, or unchanged if colour is disabled. */
    public String colorize(Color color, String text) {
        return usesColorOnStdout() ? color.apply(text) : text;
    }

    /** Returns the text coloured for standard error, or unchanged if colour is disabled. */
    public String colorizeForStderr(Color color, String text) {
        return usesColorOnStderr() ? color.apply(text) : text;
    }
}
