package kvctl.cluster.platform;

import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;
import kvctl.platform.OperatingSystem;
import kvctl.platform.ProcFileSystem;

/**
 * Identifies a process even if its pid is reused.
 *
 * @param startMs the start time, in milliseconds since the epoch
 * @param startId the {@linkplain Platform#readStartId start id}, which takes precedence because it ignores the wall clock
 */
public record ProcessId(long pid, long startMs, String startId) {
    /**
     * The tolerance for comparing start times. Linux rounds the boot time to seconds, so two readings for the same
     * process may differ by about a second. Windows gets none, because it is exact and reuses pids at once.
     */
    private static final long START_TOLERANCE_MS = 1_500;

    private static final int MAX_LISTING_ATTEMPTS = 20;

    /** The state of a process. A zombie counts as gone, and so does a process that is still exiting. */
    public enum State {
        RUNNING,
        PAUSED,
        GONE
    }

    public static ProcessId of(ProcessHandle process) {
        return new ProcessId(process.pid(), readStartTimeMs(process), Platform.CURRENT.readStartId(process.pid()));
    }

    public State state() {
        return ownsPid() ? Platform.CURRENT.readState(pid) : State.GONE;
    }

    /** Returns true once the last thread has exited. Until then, even a process that is gone keeps its files and ports. */
    public boolean hasExited() {
        return !ownsPid() || Platform.CURRENT.hasExited(pid);
    }

    private boolean ownsPid() {
        Optional<ProcessHandle> handle = ProcessHandle.of(pid);
        if (handle.isEmpty()) {
            return false;
        }
        return startId.isEmpty() || !ProcFileSystem.IS_AVAILABLE
                ? Math.abs(readStartTimeMs(handle.get()) - startMs)
                        <= (OperatingSystem.IS_WINDOWS ? 0 : START_TOLERANCE_MS)
                : startId.equals(Platform.CURRENT.readStartId(pid));
    }

    /** Returns false only if the machine is known to have rebooted since the process started. */
    public boolean isFromCurrentBoot() {
        String ownStartId = Platform.CURRENT.readStartId(ProcessHandle.current().pid());
        if (startId.isEmpty() || ownStartId.isEmpty()) {
            return startMs == 0 || startMs + START_TOLERANCE_MS >= Platform.CURRENT.readBootTimeMs();
        }
        return startId.startsWith(ownStartId.substring(0, ownStartId.indexOf('/') + 1));
    }

    /** Returns the process, followed by its descendants if they are requested, or nothing if it has exited. */
    List<ProcessHandle> findHandles(boolean withDescendants) {
        return findHandle().stream()
                .flatMap(root ->
                        Stream.concat(Stream.of(root), withDescendants ? listDescendants(root) : Stream.empty()))
                .toList();
    }

    public static Stream<ProcessHandle> listDescendants(ProcessHandle process) {
        return list(process::descendants);
    }

    /** Repeats a listing that fails, as one does on macOS if processes start in the meantime (JDK-8339487). */
    public static Stream<ProcessHandle> list(Supplier<Stream<ProcessHandle>> listing) {
        for (int attempt = 1; ; attempt++) {
            try {
                return listing.get();
            } catch (RuntimeException e) {
                if (attempt == MAX_LISTING_ATTEMPTS) {
                    throw e;
                }
            }
        }
    }

    public void terminate() {
        findHandle().ifPresent(Platform.CURRENT::terminate);
    }

    public void kill() {
        findHandle().ifPresent(ProcessHandle::destroyForcibly);
    }

    /** Returns the argument for {@link PosixPlatform#IS_REUSED_FUNCTION}. */
    public String toShellArgument() {
        return pid + ":" + startId.substring(startId.indexOf('/') + 1);
    }

    private Optional<ProcessHandle> findHandle() {
        return hasExited() ? Optional.empty() : ProcessHandle.of(pid);
    }

    private static long readStartTimeMs(ProcessHandle handle) {
        return handle.info().startInstant().map(Instant::toEpochMilli).orElse(0L);
    }
}
