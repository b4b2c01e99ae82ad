package kvctl.cluster.platform;

import com.sun.jna.Function;
import com.sun.jna.Pointer;
import com.sun.jna.WString;
import com.sun.jna.ptr.IntByReference;
import com.sun.jna.ptr.PointerByReference;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/** The Windows calls for processes that the JDK does not offer. The structure layouts are those of 64-bit Windows. */
final class Win32 {
    private static final int PROCESS_VM_READ = 0x0010;
    private static final int PROCESS_QUERY_INFORMATION = 0x0400;
    private static final int PROCESS_SUSPEND_RESUME = 0x0800;
    private static final int THREAD_QUERY_INFORMATION = 0x0040;
    private static final int THREAD_SUSPEND_COUNT = 35;
    private static final int MAXIMUM_SUSPEND_COUNT = 127;
    private static final int EVENT_MODIFY_STATE = 0x0002;
    private static final int INFINITE = -1;

    /** A kernel handle. If it could not be opened, its pointer is null and calls with it fail. */
    record Handle(@Nullable Pointer pointer) implements AutoCloseable {
        @Override
        public void close() {
            if (pointer != null) {
                call("CloseHandle", pointer);
            }
        }
    }

    private Win32() {}

    static int call(String name, @Nullable Object... args) {
        return find(name).invokeInt(args);
    }

    static @Nullable Pointer callForPointer(String name, @Nullable Object... args) {
        return find(name).invokePointer(args);
    }

    private static Function find(String name) {
        return Function.getFunction(
                name.startsWith("Nt") ? "ntdll" : name.startsWith("_") ? "msvcrt" : "kernel32", name);
    }

    static Handle openProcess(long pid, int access) {
        return new Handle(callForPointer("OpenProcess", access, 0, (int) pid));
    }

    /** Suspends or resumes all threads of a process. Suspensions nest, unlike SIGSTOP, so resuming undoes all of them. */
    static void setSuspended(long pid, boolean suspends) throws IOException {
        try (Handle process = openProcess(pid, PROCESS_SUSPEND_RESUME)) {
            int status = suspends ? call("NtSuspendProcess", process.pointer()) : 0;
            for (int i = 0; !suspends && status >= 0 && i < MAXIMUM_SUSPEND_COUNT && isSuspended(pid); i++) {
                status = call("NtResumeProcess", process.pointer());
            }
            if (status < 0
                    && ProcessHandle.of(pid).filter(ProcessHandle::isAlive).isPresent()) {
                throw new IOException(
                        "process " + pid + " cannot be paused or resumed: status " + Integer.toHexString(status));
            }
        }
    }

    /** Returns whether the first thread of a process is suspended. */
    static boolean isSuspended(long pid) {
        PointerByReference first = new PointerByReference();
        IntByReference count = new IntByReference(0);
        try (Handle process = openProcess(pid, PROCESS_QUERY_INFORMATION)) {
            if (call("NtGetNextThread", process.pointer(), null, THREAD_QUERY_INFORMATION, 0, 0, first) == 0) {
                try (Handle thread = new Handle(first.getValue())) {
                    call(
                            "NtQueryInformationThread",
                            thread.pointer(),
                            THREAD_SUSPEND_COUNT,
                            count,
                            Integer.BYTES,
                            null);
                }
            }
        }
        return count.getValue() > 0;
    }

    static String readOwnCommandLine() {
        return callForPointer("GetCommandLineW").getWideString(0);
    }

    /** Follows {@code PebBaseAddress->ProcessParameters->CommandLine}, and returns an empty string if that fails. */
    static String readCommandLine(long pid) {
        try (Handle process = openProcess(pid, PROCESS_QUERY_INFORMATION | PROCESS_VM_READ)) {
            long[] basicInformation = new long[6];
            call("NtQueryInformationProcess", process.pointer(), 0, basicInformation, 6 * Long.BYTES, null);
            long parameters =
                    readMemory(process, basicInformation[1] + 0x20, Long.BYTES).getLong();
            ByteBuffer string = readMemory(process, parameters + 0x70, 2 * Long.BYTES);
            return readMemory(process, string.getLong(Long.BYTES), string.getChar(0))
                    .asCharBuffer()
                    .toString();
        }
    }

    private static ByteBuffer readMemory(Handle process, long address, int length) {
        byte[] bytes = new byte[length];
        call("ReadProcessMemory", process.pointer(), address, bytes, (long) length, null);
        return ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    static long readUptimeMs() {
        return find("GetTickCount64").invokeLong(new Object[0]);
    }

    /** Creates a named event and blocks until it is set. Returns false if it cannot be created. */
    static boolean awaitEvent(String name) {
        // The handle stays open, so that a repeated request still finds the event.
        return call("WaitForSingleObject", callForPointer("CreateEventW", null, 1, 0, new WString(name)), INFINITE)
                == 0;
    }

    /** Sets a named event, and returns false if there is none. */
    static boolean setEvent(String name) {
        try (Handle event = new Handle(callForPointer("OpenEventW", EVENT_MODIFY_STATE, 0, new WString(name)))) {
            return call("SetEvent", event.pointer()) != 0;
        }
    }
}
