package kvctl.e2e.platform;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.sun.jna.Function;
import com.sun.jna.Pointer;
import com.sun.jna.WString;
import com.sun.jna.ptr.IntByReference;
import java.nio.file.Path;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** A program in a hidden Windows console, to which this JVM attaches in order to press keys and read the screen. */
final class WindowsConsoleSession implements AutoCloseable {

    static final String CTRL_C = "\3";

    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final int CREATE_NO_WINDOW = 0x0800_0000;
    private static final int READ_AND_WRITE = 0xC000_0000;
    private static final int LEFT_CTRL_PRESSED = 8;

    private final ProcessHandle process;
    private final Pointer input;
    private final Pointer output;

    WindowsConsoleSession(String commandLine, Path directory) {
        long[] startupInfo = new long[13];
        startupInfo[0] = (long) startupInfo.length * Long.BYTES;
        long[] processInfo = new long[3];
        assertThat(call(
                        "CreateProcessW",
                        null,
                        (commandLine + '\0').toCharArray(),
                        null,
                        null,
                        0,
                        CREATE_NO_WINDOW,
                        null,
                        new WString(directory.toString()),
                        startupInfo,
                        processInfo))
                .isNotZero();
        int pid = (int) processInfo[2];
        process = ProcessHandle.of(pid).orElseThrow();
        call("CloseHandle", processInfo[0]);
        call("CloseHandle", processInfo[1]);
        call("FreeConsole");
        await().atMost(TIMEOUT).until(() -> call("AttachConsole", pid) != 0);
        call("SetConsoleCtrlHandler", null, 1); // Ctrl-C reaches every process of the console.
        input = open("CONIN$");
        output = open("CONOUT$");
    }

    private static int call(String name, @Nullable Object... args) {
        return Function.getFunction("kernel32", name).invokeInt(args);
    }

    private static Pointer open(String device) {
        return Function.getFunction("kernel32", "CreateFileW")
                .invokePointer(new Object[] {new WString(device), READ_AND_WRITE, 3, null, 3, 0, null});
    }

    void type(String keys) {
        keys.chars().forEach(key -> {
            boolean isCtrlC = key == CTRL_C.charAt(0);
            int virtualKey =
                    isCtrlC ? 'C' : key < ' ' || Character.isLetterOrDigit(key) ? Character.toUpperCase(key) : 0;
            for (int isDown : new int[] {1, 0}) {
                int[] keyEvent = {1, isDown, (virtualKey << 16) | 1, key << 16, isCtrlC ? LEFT_CTRL_PRESSED : 0};
                call("WriteConsoleInputW", input, keyEvent, 1, new IntByReference());
            }
        });
    }

    /** Waits until the screen, with its rows joined and its spaces collapsed, contains the pattern. */
    void awaitScreen(String pattern) {
        await().atMost(TIMEOUT).untilAsserted(() -> {
            short[] size = new short[11];
            call("GetConsoleScreenBufferInfo", output, size);
            char[] cells = new char[size[0] * size[1]];
            call("ReadConsoleOutputCharacterW", output, cells, cells.length, 0, new IntByReference());
            // Wine's console shows escape sequences as text.
            assertThat(new String(cells)
                            .replaceAll("\u001b(\\[[?0-9;]*[A-Za-z]|[=>])", "")
                            .replaceAll(" +", " "))
                    .containsPattern(pattern);
        });
    }

    @Override
    public void close() {
        call("FreeConsole"); // The end of a console terminates the processes that are attached to it.
        call("SetConsoleCtrlHandler", null, 0);
        process.descendants().forEach(ProcessHandle::destroyForcibly);
        process.destroyForcibly();
        process.onExit().join();
    }
}
