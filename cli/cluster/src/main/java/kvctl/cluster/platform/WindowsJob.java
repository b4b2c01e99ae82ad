package kvctl.cluster.platform;

import com.sun.jna.Pointer;
import java.io.IOException;
import java.util.Arrays;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * A process tree in a Windows job object, which new descendants join automatically. Windows kills them when the job's
 * handle is closed, which it does however this JVM exits. This class is thread-safe.
 */
final class WindowsJob implements ProgramTree, CommandTree {
    private static final int PROCESS_SET_QUOTA_AND_TERMINATE = 0x0101;
    private static final int BASIC_PROCESS_ID_LIST = 3;
    private static final int EXTENDED_LIMIT_INFORMATION = 9;
    private static final int LIMIT_KILL_ON_JOB_CLOSE = 0x2000;
    private static final int STATUS_CONTROL_C_EXIT = 0xC000013A;
    private static final int KILLED_EXIT_CODE = 128 + 9;
    private static final int MAX_LISTED_PROCESSES = 1024;

    private final Kind kind;
    private @Nullable Pointer job;
    private volatile Process root;
    private LongPredicate isSpared = pid -> false;

    WindowsJob(Kind kind) {
        this.kind = kind;
    }

    @Override
    public synchronized Process start(ProcessBuilder builder) throws IOException {
        if (kind == Kind.SHELL_LINE) {
            root = builder.start(); // It needs no job, because console events reach every process of the console.
            return root;
        }
        job = Win32.callForPointer("CreateJobObjectW", null, null);
        try {
            setLimits(LIMIT_KILL_ON_JOB_CLOSE);
            root = builder.start();
            if (!add(root.pid()) && root.isAlive()) {
                root.destroyForcibly();
                throw new IOException("process " + root.pid() + " cannot be added to a job object");
            }
        } catch (IOException e) {
            close();
            throw e;
        }
        // The JDK cannot start a process suspended, so the root may already have children.
        root.descendants().forEach(descendant -> add(descendant.pid()));
        return root;
    }

    private boolean add(long pid) {
        try (Win32.Handle process = Win32.openProcess(pid, PROCESS_SET_QUOTA_AND_TERMINATE)) {
            return Win32.call("AssignProcessToJobObject", job, process.pointer()) != 0;
        }
    }

    private void setLimits(int flags) {
        int[] limits = new int[36];
        limits[4] = flags;
        Win32.call("SetInformationJobObject", job, EXTENDED_LIMIT_INFORMATION, limits, limits.length * Integer.BYTES);
    }

    private long[] listPids() {
        long[] list = new long[1 + MAX_LISTED_PROCESSES]; // The upper half of the first element is the count.
        if (job != null) { // A null handle would select the job of this JVM.
            Win32.call("QueryInformationJobObject", job, BASIC_PROCESS_ID_LIST, list, list.length * Long.BYTES, null);
        }
        return Arrays.copyOfRange(list, 1, 1 + (int) (list[0] >>> 32));
    }

    @Override
    public Process root() {
        return root;
    }

    @Override
    public synchronized boolean isAlive() {
        return !Arrays.stream(listPids()).allMatch(isSpared);
    }

    @Override
    public synchronized void spare(LongPredicate pids) {
        isSpared = pids;
    }

    @Override
    public synchronized void pause() throws IOException {
        for (long pid : listPids()) {
            Win32.setSuspended(pid, true);
        }
    }

    @Override
    public synchronized void resume() throws IOException {
        for (long pid : listPids()) {
            Win32.setSuspended(pid, false);
        }
    }

    @Override
    public void refresh() {}

    @Override
    public void recordDescendants() {}

    @Override
    public void signalCommand(String name) {}

    /** Sends nothing, because the only signals are console events, which reach every process of the console. */
    @Override
    public boolean signalCommandGroup(String name) {
        return true;
    }

    @Override
    public Set<String> takeGroupSignals() {
        return !root.isAlive() && root.exitValue() == STATUS_CONTROL_C_EXIT ? Set.of("INT") : Set.of();
    }

    @Override
    public void terminate() {
        kill();
    }

    @Override
    public synchronized void kill() {
        Win32.call("TerminateJobObject", job, KILLED_EXIT_CODE);
    }

    @Override
    public synchronized void detach() {
        setLimits(0);
        release();
    }

    @Override
    public synchronized void close() {
        kill();
        for (long startNs = System.nanoTime(); isAlive() && System.nanoTime() - startNs < EXIT_TIMEOUT_NS; ) {
            LockSupport.parkNanos(POLL_INTERVAL_NS);
        }
        release();
    }

    private void release() {
        new Win32.Handle(job).close();
        job = null;
    }
}
