package kvctl.cluster.local;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A reference to a local process that is safe against pid reuse.
 *
 * <p>On Linux, the boot id and the start time in clock ticks identify the process exactly, even if the wall clock
 * changes. On other systems the start time is compared, with a tolerance for the operating system's rounding.
 *
 * @param pid the process id
 * @param startMs the start time reported by the operating system, in milliseconds since the epoch
 * @param born the boot id and start tick, or empty if the operating system does not provide them
 */
public record ProcessRef(long pid, long startMs, String born) {
    /**
     * The tolerance for comparing start times. Linux rounds the boot time to seconds, so two readings for the same
     * process may differ by about a second.
     */
    private static final long START_TOLERANCE_MS = 1_500;

    private static final String SIGNAL_PROCESS_SCRIPT = "kill -s \"$1\" \"$2\"";

    /**
     * Defines the shell function {@code is_reused}, for scripts that signal a process long after they were given its
     * {@linkplain #toShellArgument argument}. It succeeds if another process is known to have the pid now.
     */
    public static final String IS_REUSED_FUNCTION = """
            is_reused() {
                tick=${1#*:}
                [ -n "$tick" ] && stat=$(cat "/proc/${1%:*}/stat" 2>/dev/null) || return 1
                set -- ${stat##*) }
                [ "${20}" != "$tick" ]
            }
            """;

    /** The state of a process, as reported by the operating system. */
    public enum Life {
        /** The process exists and may be scheduled on a CPU. */
        RUNNING,
        /** The process exists but is suspended by a signal. */
        PAUSED,
        /** The process has exited. This includes a zombie process and a pid that another process has reused. */
        GONE
    }

    /** Returns a reference to this JVM's process. */
    public static ProcessRef self() {
        return of(ProcessHandle.current().pid()).orElseThrow();
    }

    /** Returns a reference to the process that currently has the given pid, or empty if there is none. */
    public static Optional<ProcessRef> of(long pid) {
        return ProcessHandle.of(pid)
                .map(handle -> new ProcessRef(
                        pid, readStartTimeMs(handle), readBootIdAndStartTick(readStatFields(statPath(pid)))));
    }

    /** Returns {@code PID:TICK} for {@link #IS_REUSED_FUNCTION}. The start tick is empty if it is unknown. */
    public String toShellArgument() {
        return pid + ":" + born.substring(born.indexOf('/') + 1);
    }

    /** Returns false only if the machine is known to have rebooted since the process started. */
    boolean isFromCurrentBoot() {
        String currentStartId = self().born;
        return born.isEmpty()
                || currentStartId.isEmpty()
                || born.startsWith(currentStartId.substring(0, currentStartId.indexOf('/') + 1));
    }

    /** Queries the operating system for the current state of the process. Never throws. */
    public Life life() {
        Optional<ProcessHandle> handle = ProcessHandle.of(pid);
        if (handle.isEmpty()) {
            return Life.GONE;
        }
        String[] stat = readStatFields(statPath(pid));
        if (stat == null) {
            return Files.exists(Path.of("/proc/self/stat")) || !matchesStartTime(readStartTimeMs(handle.get()))
                    ? Life.GONE
                    : queryStateWithPs();
        }
        boolean isSameProcess = born.isEmpty()
                ? matchesStartTime(readStartTimeMs(handle.get()))
                : born.equals(readBootIdAndStartTick(stat));
        return isSameProcess ? parseState(stat[0].charAt(0)) : Life.GONE;
    }

    /**
     * Returns true if no thread of the process is running, because the process is suspended by a signal or has exited.
     * A thread that is blocked on disk I/O takes a moment to stop. If the operating system does not list threads, the
     * state of the process is used.
     */
    public boolean isStill() {
        try (DirectoryStream<Path> threads = Files.newDirectoryStream(Path.of("/proc", Long.toString(pid), "task"))) {
            for (Path thread : threads) {
                String[] stat = readStatFields(thread.resolve("stat"));
                if (stat != null && parseState(stat[0].charAt(0)) == Life.RUNNING) {
                    return false;
                }
            }
            return true;
        } catch (IOException e) {
            return life() != Life.RUNNING;
        }
    }

    /** Returns the command and arguments of a process, or empty if it has exited or belongs to another user. */
    public static Optional<String[]> commandLine(long pid) {
        try {
            byte[] bytes = Files.readAllBytes(Path.of("/proc", Long.toString(pid), "cmdline"));
            return bytes.length == 0
                    ? Optional.empty()
                    : Optional.of(new String(bytes, StandardCharsets.UTF_8).split("\0", -1));
        } catch (IOException e) {
            return ProcessHandle.of(pid).flatMap(handle -> handle.info().arguments());
        }
    }

    /** Requests a graceful shutdown of the process (SIGTERM). */
    public void terminate() {
        if (life() != Life.GONE) {
            ProcessHandle.of(pid).ifPresent(ProcessHandle::destroy);
        }
    }

    /** Kills the process immediately (SIGKILL). */
    public void kill() {
        if (life() != Life.GONE) {
            ProcessHandle.of(pid).ifPresent(ProcessHandle::destroyForcibly);
        }
    }

    /** Suspends the process (SIGSTOP). */
    public void pause() throws IOException {
        sendSignal("STOP", SIGNAL_PROCESS_SCRIPT);
    }

    /** Resumes the suspended process (SIGCONT). */
    public void resume() throws IOException {
        sendSignal("CONT", SIGNAL_PROCESS_SCRIPT);
    }

    /**
     * Sends a signal to the process group that this process leads, which includes its child processes. Does nothing if
     * the process has exited.
     *
     * @param name the name of the signal, such as {@code KILL}
     */
    public void signalGroup(String name) throws IOException {
        try {
            // Fall back to signaling only the process, because it may not lead a process group yet.
            sendSignal(name, "kill -s \"$1\" -- \"-$2\" 2>/dev/null || " + SIGNAL_PROCESS_SCRIPT);
        } catch (IOException e) {
            if (life() != Life.GONE) {
                throw e;
            }
        }
    }

    /**
     * Sends a signal with the shell's built-in {@code kill}, because a minimal system may have no {@code kill}
     * executable.
     */
    private void sendSignal(String name, String script) throws IOException {
        if (life() == Life.GONE) {
            throw new IOException("process " + pid + " has exited");
        }
        Process shell = new ProcessBuilder("/bin/sh", "-c", script, "sh", name, Long.toString(pid))
                .redirectErrorStream(true)
                .start();
        String output = new String(shell.getInputStream().readAllBytes(), StandardCharsets.UTF_8).strip();
        try {
            if (shell.waitFor() != 0) {
                throw new IOException("signal " + name + " to process " + pid + " failed: " + output);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted while sending " + name + " to process " + pid, e);
        }
    }

    private boolean matchesStartTime(long otherStartMs) {
        return Math.abs(otherStartMs - startMs) <= START_TOLERANCE_MS;
    }

    private static long readStartTimeMs(ProcessHandle handle) {
        return handle.info().startInstant().map(java.time.Instant::toEpochMilli).orElse(0L);
    }

    private static Path statPath(long pid) {
        return Path.of("/proc", Long.toString(pid), "stat");
    }

    /**
     * Returns the fields of a {@code /proc} stat file that follow the command name, which may contain spaces. Returns
     * null if the file cannot be read.
     */
    private static String @Nullable [] readStatFields(Path file) {
        try {
            String line = Files.readString(file, StandardCharsets.ISO_8859_1);
            return line.substring(line.lastIndexOf(')') + 2).split(" ");
        } catch (IOException | RuntimeException e) {
            return null;
        }
    }

    /**
     * Returns the boot id and start tick of a process, or an empty string if they are unknown. The start time in ticks
     * since boot is field 22 of the stat file, and {@code stat} omits the first two fields.
     */
    private static String readBootIdAndStartTick(String @Nullable [] stat) {
        if (stat == null) {
            return "";
        }
        try {
            String boot = Files.readString(Path.of("/proc/sys/kernel/random/boot_id"));
            return boot.strip() + "/" + stat[19];
        } catch (IOException e) {
            return "";
        }
    }

    private static Life parseState(char state) {
        return switch (state) {
            case 'Z', 'X', 'x' -> Life.GONE;
            case 'T', 't' -> Life.PAUSED;
            default -> Life.RUNNING;
        };
    }

    private Life queryStateWithPs() {
        try {
            Process ps = new ProcessBuilder("ps", "-o", "state=", "-p", Long.toString(pid)).start();
            String state = new String(ps.getInputStream().readAllBytes(), StandardCharsets.US_ASCII).strip();
            return state.isEmpty() ? Life.GONE : parseState(state.charAt(0));
        } catch (IOException e) {
            return Life.RUNNING;
        }
    }
}
