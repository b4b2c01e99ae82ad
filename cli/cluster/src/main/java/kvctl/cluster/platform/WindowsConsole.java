package kvctl.cluster.platform;

import com.sun.jna.Pointer;
import com.sun.jna.ptr.IntByReference;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/** The console of a Windows process. As a stream, it returns the typed text in UTF-8 instead of the console's code page. */
final class WindowsConsole extends InputStream {
    private static final int STD_INPUT_HANDLE = -10;
    private static final int CP_UTF8 = 65001;
    private static final int ENABLE_PROCESSED_INPUT = 1;
    private static final int ENABLE_VIRTUAL_TERMINAL_PROCESSING = 4;
    private static final char CTRL_Z = 26;

    private static volatile int originalCodePage;

    private ByteArrayInputStream line = new ByteArrayInputStream(new byte[0]);

    private static @Nullable Pointer handle(int descriptor) {
        return Win32.callForPointer("GetStdHandle", STD_INPUT_HANDLE - descriptor);
    }

    static boolean isConsole(int descriptor) {
        return Win32.call("GetConsoleMode", handle(descriptor), new IntByReference()) != 0;
    }

    static boolean isStdoutFile() {
        return Win32.call("GetFileType", handle(1)) == 1;
    }

    static int open() {
        Pointer output = handle(isConsole(1) ? 1 : 2);
        IntByReference mode = new IntByReference();
        if (Win32.call("GetConsoleMode", output, mode) == 0) {
            return 0;
        }
        // Shells set the mode for each prompt, but would keep the code page.
        Win32.call("SetConsoleMode", output, mode.getValue() | ENABLE_VIRTUAL_TERMINAL_PROCESSING);
        originalCodePage = Win32.call("GetConsoleOutputCP");
        Win32.call("SetConsoleOutputCP", CP_UTF8);
        short[] info = new short[11]; // The window's left and right columns are at the indexes 5 and 7.
        return Win32.call("GetConsoleScreenBufferInfo", handle(1), info) == 0 ? 0 : info[7] - info[5] + 1;
    }

    /** Without this mode, Ctrl-C is an ordinary key, and a line ends with a carriage return alone. */
    static void enableProcessedInput() {
        IntByReference mode = new IntByReference();
        if (Win32.call("GetConsoleMode", handle(0), mode) != 0) {
            Win32.call("SetConsoleMode", handle(0), mode.getValue() | ENABLE_PROCESSED_INPUT);
        }
    }

    static void restore() {
        if (originalCodePage != 0 && originalCodePage != CP_UTF8) {
            Win32.call("SetConsoleOutputCP", originalCodePage);
        }
    }

    @Override
    public int read() throws IOException {
        return currentLine().read();
    }

    @Override
    public int read(byte[] bytes, int offset, int length) throws IOException {
        return currentLine().read(bytes, offset, length);
    }

    /** Counts a key that has been pressed, because the console echoes and edits a line only during a read. */
    @Override
    public int available() {
        return line.available() > 0 ? line.available() : Math.abs(Win32.call("_kbhit"));
    }

    private ByteArrayInputStream currentLine() throws IOException {
        if (line.available() == 0) {
            char[] text = new char[8192];
            IntByReference count = new IntByReference(0);
            Win32.call("ReadConsoleW", handle(0), text, text.length, count, null);
            if (count.getValue() == 0) {
                throw new InterruptedIOException(
                        "the input was interrupted"); // Ctrl-C must not pass for the end of a value.
            }
            String typed = text[0] == CTRL_Z ? "" : new String(text, 0, count.getValue()).replace("\r\n", "\n");
            line = new ByteArrayInputStream(typed.getBytes(StandardCharsets.UTF_8));
        }
        return line;
    }
}
