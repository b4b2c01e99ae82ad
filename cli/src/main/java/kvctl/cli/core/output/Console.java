package kvctl.cli.core.output;

import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.OutputStreamWriter;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import org.jline.terminal.Terminal;

/**
 * The streams of a command. Standard output holds the result and nothing else; notes, progress, timing and errors go to
 * standard error. Text is UTF-8 whatever the locale says. One thread at a time.
 */
public final class Console {
    private static final int USUAL_WIDTH = 80;

    /** Standard output has no reader any more ({@code scan | head}): the command ends quietly. */
    public static final class Closed extends RuntimeException {
        Closed(IOException cause) {
            super(cause);
        }
    }

    /** Its reader may leave at any time. */
    public static final class Pipe extends FilterOutputStream {
        public Pipe(OutputStream to) {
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
                    throw e; // Full, and another process has made it so that nobody waits: the reader is there.
                }
                throw new Closed(e);
            }
        }

        @Override
        public void flush() {
            try {
                out.flush();
            } catch (IOException e) {
                throw new Closed(e);
            }
        }
    }

    private final InputStream in;
    private final OutputStream err;
    private final Map<String, String> env;
    private final Terminals terminals;
    private OutputStream out;
    private boolean outIsTty;
    private boolean midLine;
    private boolean needsBreak;
    private String color = "auto";
    private boolean isProcess;
    private int width;
    private int height;
    private Terminal terminal;
    private String implied = "";

    /** Which of the three streams are terminals. */
    public record Terminals(boolean in, boolean out, boolean err) {
        public static final Terminals NONE = new Terminals(false, false, false);
    }

    public Console(InputStream in, OutputStream out, OutputStream err, Terminals terminals, Map<String, String> env) {
        this.in = in;
        this.out = out;
        this.err = err;
        this.terminals = terminals;
        this.outIsTty = terminals.out();
        this.env = env;
    }

    /** For commands that a program runs: nobody types, and what they write is caught. */
    public static Console caught(OutputStream out, OutputStream err, Map<String, String> env) {
        return new Console(InputStream.nullInputStream(), out, err, Terminals.NONE, env);
    }

    /** The streams of the process. */
    public static Console system() {
        Terminals terminals = Tty.detect();
        OutputStream raw = new FileOutputStream(FileDescriptor.out);
        OutputStream out = new BufferedOutputStream(Tty.outIsPipe() ? new Pipe(raw) : raw, 1 << 16);
        OutputStream err = new FileOutputStream(FileDescriptor.err);
        if (Tty.IS_WINDOWS && (terminals.out() || terminals.err())) {
            out = terminals.out() ? WindowsAnsi.out(out) : out;
            err = terminals.err() ? WindowsAnsi.err(err) : err;
        }
        // Buffered, because FileInputStream's own readNBytes asks a pipe for its position, which a pipe has not.
        InputStream in = new BufferedInputStream(new FileInputStream(FileDescriptor.in));
        Console console = new Console(in, out, err, terminals, System.getenv());
        console.isProcess = true;
        return console;
    }

    public InputStream in() {
        return in;
    }

    public Map<String, String> env() {
        return env;
    }

    public boolean inIsTty() {
        return terminals.in();
    }

    public boolean outIsTty() {
        return outIsTty;
    }

    public boolean errIsTty() {
        return terminals.err();
    }

    /** Whether a human sits there who can answer a question. */
    public boolean interactive() {
        return terminals.in() && terminals.err();
    }

    /** The running command behaves as with this option, since it was answered so or stands at the prompt; a script has to say it. */
    public void implies(String option) {
        implied = option;
    }

    /** What was implied since the last call; empty: nothing. */
    public String takeImplied() {
        String taken = implied;
        implied = "";
        return taken;
    }

    /** Writes bytes of the result. */
    public void write(byte[] bytes) {
        write(bytes, 0, bytes.length);
    }

    void write(byte[] bytes, int offset, int length) {
        if (length > 0) {
            append(bytes, offset, length);
        }
    }

    /** Writes a value as it is. Also an empty one is a line of its own if more follows. */
    public void value(byte[] bytes) {
        append(bytes, 0, bytes.length);
    }

    private void append(byte[] bytes, int offset, int length) {
        try {
            if (needsBreak) {
                out.write('\n');
                needsBreak = false;
            }
            out.write(bytes, offset, length);
            midLine = length == 0 || bytes[offset + length - 1] != '\n';
        } catch (Closed | IOException e) {
            throw lost(e);
        }
    }

    /**
     * What could not be written: that it has no reader, or that the result is not whole, which must not be overlooked.
     */
    private RuntimeException lost(Exception cause) {
        out = OutputStream.nullOutputStream(); // It has told once, and the rest would only fail again.
        return cause instanceof Closed closed
                ? closed
                : new UserException(
                        ExitCode.OUTPUT, "Cannot write the output: " + cause.getMessage() + ".", null, cause);
    }

    /** Writes text of the result. */
    public void print(String text) {
        for (int start = 0; start < text.length(); ) {
            int end = Math.min(text.length(), start + LargeText.SLICE_BYTES);
            end -= end < text.length() && Character.isHighSurrogate(text.charAt(end - 1)) ? 1 : 0;
            write(text.substring(start, end).getBytes(StandardCharsets.UTF_8));
            start = end;
        }
    }

    /** Writes one line of the result; on a terminal it is shown at once. */
    public void line(String text) {
        print(text + "\n");
        if (outIsTty) {
            flush();
        }
    }

    /** Writes one line to standard error, after what stands before it on standard output. */
    public void note(String text) {
        if (midLine && outIsTty) {
            print("\n");
        }
        flush();
        try {
            err.write((text + "\n").getBytes(StandardCharsets.UTF_8));
            err.flush();
        } catch (IOException e) {
            // Standard error has no reader: there is nobody to tell.
        }
    }

    public void flush() {
        try {
            out.flush();
        } catch (Closed | IOException e) {
            throw lost(e);
        }
    }

    /** A writer over standard output, for libraries that want one. */
    PrintWriter outWriter() {
        return new PrintWriter(new OutputStreamWriter(out, StandardCharsets.UTF_8), true);
    }

    PrintWriter errWriter() {
        return new PrintWriter(new OutputStreamWriter(err, StandardCharsets.UTF_8), true);
    }

    /** Where results go, whether it is a terminal, and whether the last line there is still open. */
    public record Target(OutputStream stream, boolean isTty, boolean midLine, boolean needsBreak) {
        public Target(OutputStream stream, boolean isTty) {
            this(stream, isTty, false, false);
        }
    }

    public Target target() {
        return new Target(out, outIsTty, midLine, needsBreak);
    }

    /**
     * Sends the result elsewhere ({@code \o FILE}, {@code CMD \| less}) until {@link #restore}.
     *
     * @return where it went before
     */
    public Target redirect(Target to) {
        flush();
        Target before = target();
        restore(to);
        return before;
    }

    /** As {@link #redirect}, but what is not yet written is dropped with its stream. */
    public void restore(Target to) {
        out = to.stream();
        outIsTty = to.isTty();
        midLine = to.midLine();
        needsBreak = to.needsBreak();
    }

    /**
     * Called between the commands of a script. A value that was written as it is, without a line feed, gets one if more
     * follows, so that two values do not run together.
     */
    public void separate() {
        needsBreak = midLine && !outIsTty;
    }

    /** Columns to draw in, also if it is unknown how many there are. */
    public int columns() {
        int known = width();
        return known == 0 ? USUAL_WIDTH : known;
    }

    /** Columns of the terminal; 0 if unknown. */
    public int width() {
        return width > 0 ? width : number("COLUMNS");
    }

    /** Lines of the terminal; 0 if unknown. */
    public int height() {
        return height > 0 ? height : number("LINES");
    }

    /** The REPL knows the size of its terminal. */
    public void size(int columns, int lines) {
        width = columns;
        height = lines;
    }

    /** The prompt's hold of the terminal; null outside of it. Two of them would take each other's keys. */
    public Terminal terminal() {
        return terminal;
    }

    public void terminal(Terminal ofPrompt) {
        terminal = ofPrompt;
    }

    private int number(String name) {
        String value = env.getOrDefault(name, "");
        return value.length() < 5 && !value.isEmpty() && value.chars().allMatch(c -> c >= '0' && c <= '9')
                ? Integer.parseInt(value)
                : 0;
    }

    /** Whether these streams are the process's own, so that a child process may inherit them. */
    public boolean mayFork() {
        return isProcess;
    }

    /** Whether the process is there for these commands alone, so that its signals are theirs. */
    public boolean isProcess() {
        return isProcess;
    }

    /** {@code --color}: auto, always or never. */
    public void color(String choice) {
        color = choice;
    }

    public boolean colorsOut() {
        return colors(outIsTty);
    }

    public boolean colorsErr() {
        return colors(terminals.err());
    }

    /** Precedence: --color, NO_COLOR, CLICOLOR_FORCE and FORCE_COLOR, CLICOLOR=0, TERM=dumb, terminal or not. */
    private boolean colors(boolean isTty) {
        if (color.equals("always") || color.equals("never")) {
            return color.equals("always");
        }
        if (!env.getOrDefault("NO_COLOR", "").isEmpty()) {
            return false;
        }
        if (forced("CLICOLOR_FORCE") || forced("FORCE_COLOR")) {
            return true;
        }
        return isTty && !"0".equals(env.get("CLICOLOR")) && !"dumb".equals(env.get("TERM"));
    }

    private boolean forced(String name) {
        String value = env.getOrDefault(name, "");
        return !value.isEmpty() && !value.equals("0");
    }

    /** Text for standard output in a colour, or as it is if colours are off. */
    public String paint(Color ink, String text) {
        return colorsOut() ? ink.on(text) : text;
    }

    /** Text for standard error in a colour, or as it is if colours are off. */
    public String paintErr(Color ink, String text) {
        return colorsErr() ? ink.on(text) : text;
    }
}
