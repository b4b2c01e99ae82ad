package kvctl.cluster.platform;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import kvctl.platform.ProcFileSystem;

/**
 * The process tree of one run of an external program. The root process leads its own session and process group. The
 * tree consists of the root and its descendants. On Linux it also includes descendants whose parent has exited, which
 * are recognized by their session or by an inherited environment variable that is unique to the run.
 *
 * <p>A guard shell sends the signals that Java cannot send, so that no process is forked per signal. The guard also
 * kills the tree when its pipe from this JVM is closed, which the operating system does however this JVM exits. This
 * class is thread-safe.
 */
final class PosixProgramTree implements ProgramTree {
    private static final String RUN_ID_VARIABLE = "KVCTL_RUN_ID";

    /**
     * The guard's script, whose argument is the run's environment entry. The first input line is the pid of the root.
     * Each further line has a signal name and its targets, and is acknowledged with an empty line. The line
     * {@code forget} says that the pid of the root may be reused. The search at the
     * end of the input is repeated because a process may fork before it is killed.
     */
    private static final String GUARD_SCRIPT = """
            trap '' PIPE
            exec 2>/dev/null
            read -r root
            while read -r signal targets; do
                [ "$signal" != forget ] || { root=; continue; }
                for target in $targets; do kill -s "$signal" -- "$target"; done
                echo
            done
            [ -z "$root" ] || kill -s KILL -- "-$root"
            for attempt in 1 2 3 4 5 6 7 8 9 10; do
                files=$(
                    grep -lF "$1" /proc/[0-9]*/environ
                    [ -z "$root" ] || grep -lE "[)] [^Z] [0-9]+ [0-9]+ $root [^)]*\\$" /proc/[0-9]*/stat
                )
                [ -n "$files" ] || break
                for file in $files; do
                    file=${file#/proc/}
                    kill -s KILL -- "-${file%/*}"
                    kill -s KILL "${file%/*}"
                done
            done
            """;

    private static final ProcessTable PROCESS_TABLE = new ProcessTable(RUN_ID_VARIABLE);

    /** The time after which {@link #pause} searches for new processes, which is too expensive to do on every call. */
    private static final long REFRESH_INTERVAL_NS = TimeUnit.SECONDS.toNanos(5);

    private final String runId = UUID.randomUUID().toString();
    private final Process guard;
    private final Process root;

    /** The processes found so far. A handle includes the start time, so it never refers to a reused pid. */
    private final Set<ProcessHandle> members = new LinkedHashSet<>();

    private long nextRefreshNs = System.nanoTime();
    private boolean ownsSession = true;
    private boolean isClosed;

    /** Starts the guard and then the program. */
    PosixProgramTree(ProcessBuilder program, String line, String workingDir) throws IOException {
        program.command(PosixPlatform.detachScript("cd -- \"$1\" && exec /bin/sh -c \"$2\"", "sh", workingDir, line)
                .command());
        program.environment().put(RUN_ID_VARIABLE, runId);
        this.guard = PosixPlatform.detachScript(GUARD_SCRIPT, "sh", RUN_ID_VARIABLE + "=" + runId)
                .start();
        try {
            this.root = program.start();
            writeToGuard(Long.toString(root.pid()));
        } catch (IOException e) {
            guard.getOutputStream().close();
            throw e;
        }

        members.add(root.toHandle());
    }

    @Override
    public Process root() {
        return root;
    }

    @Override
    public synchronized void pause() throws IOException {
        if (members.removeIf(member -> !member.isAlive()) || System.nanoTime() - nextRefreshNs >= 0) {
            refresh();
        }
        sendSignal("STOP");
    }

    @Override
    public synchronized void resume() throws IOException {
        members.removeIf(member -> !member.isAlive());
        sendSignal("CONT");
    }

    @Override
    public synchronized void kill() {
        refresh(); // The search comes first, because a process loses its children when it exits.
        try {
            sendSignal("KILL");
        } catch (IOException e) {
            members.forEach(ProcessHandle::destroyForcibly); // The guard has exited.
        }
    }

    @Override
    public synchronized void close() throws IOException, InterruptedException {
        if (!members.stream().allMatch(PosixProgramTree::hasExited)) {
            kill();
        }
        long startNs = System.nanoTime();
        boolean haveAllExited = killRemaining();
        while (!haveAllExited && System.nanoTime() - startNs < EXIT_TIMEOUT_NS) {
            LockSupport.parkNanos(POLL_INTERVAL_NS);
            haveAllExited = killRemaining();
        }
        isClosed = true;
        members.clear();
        if (haveAllExited && ProcFileSystem.IS_AVAILABLE) {
            guard.toHandle().destroyForcibly(); // The guard's own search would find nothing.
        }
        guard.getOutputStream().close();
        guard.waitFor();
    }

    /** Returns true if all processes have exited. Searches only once the known ones, which could fork, have exited. */
    private boolean killRemaining() {
        if (!members.stream().allMatch(PosixProgramTree::hasExited)) {
            return false;
        }
        kill();
        return members.stream().allMatch(PosixProgramTree::hasExited);
    }

    private static boolean hasExited(ProcessHandle process) {
        return !process.isAlive() || Platform.CURRENT.hasExited(process.pid());
    }

    @Override
    public synchronized void refresh() {
        if (isClosed) {
            return;
        }
        members.removeIf(member -> !member.isAlive());
        if (ProcFileSystem.IS_AVAILABLE) {
            addMembersFromProcFileSystem();
        } else {
            PROCESS_TABLE.addDescendants(members, runId);
        }
        nextRefreshNs = System.nanoTime() + REFRESH_INTERVAL_NS;
    }

    private void addMembersFromProcFileSystem() {
        Set<Long> pids = new HashSet<>();
        members.forEach(member -> pids.add(member.pid()));
        List<ProcessTable.Entry> candidates = PROCESS_TABLE.list();
        // Once the root has been reaped, a process with its pid is unrelated, and so is that process's session.
        if (!pids.contains(root.pid()) && candidates.stream().anyMatch(each -> each.pid() == root.pid())) {
            forgetSession();
        }
        PROCESS_TABLE.addDescendants(
                members, runId, candidates, entry -> ownsSession && entry.sessionId() == root.pid());
        members.forEach(member -> pids.add(member.pid()));
        if (!pids.contains(root.pid())
                && candidates.stream().noneMatch(each -> pids.contains(each.pid()) && each.sessionId() == root.pid())) {
            forgetSession();
        }
    }

    /** Stops identifying processes by the root's pid, which is free for reuse once its session is empty. */
    private void forgetSession() {
        if (ownsSession) {
            ownsSession = false;
            try {
                writeToGuard("forget");
            } catch (IOException e) {
                // The guard has exited, so it cannot signal the reused pid.
            }
        }
    }

    /**
     * Signals each member and the process group with the same id, and returns once the signals have been sent. Such a
     * group can only have been created by the member, and includes the children that it has forked since the search.
     */
    private void sendSignal(String name) throws IOException {
        if (members.isEmpty()) {
            return;
        }
        StringBuilder line = new StringBuilder(name);
        members.forEach(
                member -> line.append(" -").append(member.pid()).append(' ').append(member.pid()));
        writeToGuard(line.toString());
        if (guard.getInputStream().read() < 0) {
            throw new IOException("the shell that sends signals to process " + root.pid() + " has exited");
        }
    }

    private void writeToGuard(String line) throws IOException {
        guard.getOutputStream().write((line + "\n").getBytes(StandardCharsets.US_ASCII));
        guard.getOutputStream().flush();
    }
}
