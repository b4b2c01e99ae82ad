package kvctl.cli.core.output;

import java.io.OutputStream;
import java.io.PrintStream;
import org.jline.jansi.AnsiConsole;

/** Enables ANSI colours on Windows consoles. This class is loaded only on Windows, because it loads JLine. */
final class WindowsAnsi {
    private WindowsAnsi() {}

    /** Returns Jansi's standard output stream if Jansi supports the console, and {@code plain} otherwise. */
    static OutputStream out(OutputStream plain) {
        PrintStream ansi = AnsiConsole.out();
        return ansi == null ? plain : ansi;
    }

    static OutputStream err(OutputStream plain) {
        PrintStream ansi = AnsiConsole.err();
        return ansi == null ? plain : ansi;
    }
}
