package kvctl.cli.ui.top;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.output.TerminalModes;
import kvctl.cluster.local.Home;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import org.jline.terminal.Attributes;
import org.jline.terminal.Size;
import org.jline.terminal.Terminal;
import org.jline.utils.AttributedString;
import org.jline.utils.Curses;
import org.jline.utils.Display;
import org.jline.utils.InfoCmp.Capability;
import org.jline.utils.NonBlockingReader;
import org.jline.utils.ShutdownHooks;

/**
 * The terminal as a whole, for a command that draws on it until it ends. Whatever ends the command, the terminal is then as it
 * was before.
 */
final class FullScreen implements AutoCloseable {
    private static final String HIDE_CURSOR = "\u001b[?25l";
    private static final String SHOW_CURSOR = "\u001b[?25h";
    private static final int ESCAPE = 0x1b;
    private static final int CTRL_C = 3;

    /** The bytes of one key come together, also over a slow line. */
    private static final long REST_OF_KEY_MS = 100;

    private final Console console;
    private final Terminal terminal;

    /** Null: the terminal is that of the prompt, which goes on. */
    private final TerminalModes modes;

    private final Display display;
    private final Attributes before;
    private final byte[] end;

    /** JLine does it after the terminal has been closed. */
    private final ShutdownHooks.Task atExit = this::exit;

    private Size size = new Size(0, 0);
    private boolean ended;
    private volatile boolean processEnds;

    private FullScreen(Console console, Terminal terminal, TerminalModes modes) {
        this.console = console;
        this.terminal = terminal;
        this.modes = modes;
        this.display = new Display(terminal, true);
        String old = terminal.getStringCapability(Capability.exit_ca_mode);
        String clear = terminal.getStringCapability(Capability.clear_screen);
        this.end = (Curses.tputs(old == null ? clear : old) + SHOW_CURSOR).getBytes(StandardCharsets.UTF_8);
        ShutdownHooks.add(atExit);
        this.before = terminal.enterRawMode();
        Attributes raw = terminal.getAttributes();
        raw.setLocalFlag(Attributes.LocalFlag.ISIG, false); // Ctrl-C is a key like others, and Ctrl-Z none.
        terminal.setAttributes(raw);
        terminal.puts(Capability.enter_ca_mode);
        terminal.writer().write(HIDE_CURSOR);
        terminal.flush();
    }

    /** Null: this terminal can only write one line after the other. */
    static FullScreen open(Console console) {
        if (console.terminal() != null) {
            return isDumb(console.terminal()) ? null : new FullScreen(console, console.terminal(), null);
        }
        TerminalModes modes = new TerminalModes();
        try {
            Terminal terminal = TerminalModes.open(Home.of(console.env()));
            if (!isDumb(terminal)) {
                return new FullScreen(console, terminal, modes);
            }
            terminal.close();
            return null;
        } catch (IOException e) {
            throw new UserException(ExitCode.INTERNAL, "Cannot use the terminal: " + e.getMessage() + ".", null, e);
        }
    }

    private static boolean isDumb(Terminal terminal) {
        return terminal.getType().startsWith(Terminal.TYPE_DUMB);
    }

    /** What there is room for now: the terminal may have got another size. */
    Size size() {
        Size now = terminal.getSize();
        return now.getColumns() > 0 && now.getRows() > 0 ? now : new Size(80, 24);
    }

    /** @param lines at most as many as the size has room for */
    synchronized void draw(Size now, List<String> lines) {
        if (ended) {
            return;
        }
        if (!now.equals(size)) {
            size = now;
            display.resize(now.getRows(), now.getColumns());
            display.clear();
        }
        List<AttributedString> shown = new ArrayList<>(); // The display changes it later.
        for (String line : lines) {
            AttributedString fitting = AttributedString.fromAnsi(line).columnSubSequence(0, now.getColumns());
            shown.add(AttributedString.join(AttributedString.EMPTY, fitting, AttributedString.NEWLINE));
        }
        display.update(shown, 0);
    }

    /**
     * The next key: its letter, {@code up}, {@code down}, {@code left}, {@code right}, {@code esc}, {@code ctrl-c}, {@code end}
     * if the terminal is gone, or nothing if none came in that time.
     */
    String key(long waitMs) throws IOException {
        NonBlockingReader keys = terminal.reader();
        int first = keys.read(waitMs);
        if (first != ESCAPE) {
            return switch (first) {
                case NonBlockingReader.EOF -> "end";
                case NonBlockingReader.READ_EXPIRED -> "";
                case CTRL_C -> "ctrl-c";
                default -> String.valueOf((char) first);
            };
        }
        int next = keys.read(REST_OF_KEY_MS);
        if (next != '[' && next != 'O') {
            return next < 0 ? "esc" : "";
        }
        int last = keys.read(REST_OF_KEY_MS);
        while (last >= ' ' && last < '@') { // Numbers, of keys that mean nothing here.
            last = keys.read(REST_OF_KEY_MS);
        }
        return switch (last) {
            case 'A' -> "up";
            case 'B' -> "down";
            case 'C' -> "right";
            case 'D' -> "left";
            default -> "";
        };
    }

    /** Past the terminal's own writer: that is closed when the process is told to end. */
    private synchronized void showOldScreen() {
        ended = true;
        try {
            OutputStream out = console.target().stream();
            out.write(end);
            out.flush();
        } catch (IOException e) {
            return; // The terminal is gone.
        }
    }

    private synchronized void exit() {
        processEnds = true;
        showOldScreen();
        if (modes != null) {
            modes.close();
        }
    }

    @Override
    public void close() throws IOException {
        ShutdownHooks.remove(atExit); // Waits for it if it has begun.
        while (processEnds) { // Who went on here would end the process sooner, and with another exit code than that of
            // the signal.
            LockSupport.park();
        }
        showOldScreen();
        terminal.setAttributes(before);
        if (modes != null) {
            terminal.close();
            modes.close();
        }
    }
}
