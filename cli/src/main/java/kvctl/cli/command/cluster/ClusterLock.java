package kvctl.cli.command.cluster;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Endpoints;
import kvctl.cluster.local.Swap;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/** Keeps two commands from changing one cluster at the same time. The system frees it when its holder ends, however. */
public final class ClusterLock implements AutoCloseable {
    private static final long STEP_MS = 20;

    private static final long WAIT_MS = 5_000;

    /**
     * Files that this process has locked. Asked before one is opened: closing a second handle would free the lock of the first
     * (POSIX).
     */
    private static final Set<Path> OWN = ConcurrentHashMap.newKeySet();

    private final Path file;
    private final FileChannel channel;

    private ClusterLock(Path file, FileChannel channel) {
        this.file = file;
        this.channel = channel;
    }

    /** What is done under the lock. */
    public interface Work<T> {
        T run() throws IOException;
    }

    /** Does it under the lock. @throws UserException if another command holds the lock and goes on holding it */
    public static <T> T holding(Shell shell, ClusterDir dir, Work<T> work) throws IOException {
        return holding(shell, dir, WAIT_MS, () -> false, work);
    }

    /** As above. @param cancelled asked while it waits; true ends that, and null is returned */
    public static <T> T holding(Shell shell, ClusterDir dir, long waitMs, BooleanSupplier cancelled, Work<T> work)
            throws IOException {
        Optional<ClusterLock> lock = shell.poll(
                Math.max(WAIT_MS, waitMs),
                STEP_MS,
                () -> take(dir),
                taken -> taken.isPresent() || cancelled.getAsBoolean());
        if (lock.isEmpty() && cancelled.getAsBoolean()) {
            return null;
        }
        if (lock.isEmpty()) {
            throw new UserException(
                    ExitCode.CONFLICT,
                    "Another command is changing cluster '" + dir.name() + "'.",
                    "try again when it has finished");
        }
        try {
            finishRestore(shell, dir);
            return work.run();
        } finally {
            lock.get().close();
        }
    }

    /** @throws UserException if the command was made for other nodes than there are then */
    private static void finishRestore(Shell shell, ClusterDir dir) throws IOException {
        if (!Swap.isUnderWay(dir)) {
            return;
        }
        List<Endpoints.Node> before = dir.endpoints().nodes();
        String name = Swap.finish(dir).orElse("");
        shell.console()
                .note("The restore of checkpoint '" + name
                        + "' was interrupted. Its data is in place; kvctl checkpoint restore " + name
                        + " also restores leaders, faults and pauses.");
        if (!before.equals(dir.endpoints().nodes())) {
            throw new UserException(
                    ExitCode.CONFLICT,
                    "Cluster '" + dir.name() + "' now has other nodes, so the command was not run.",
                    "check with kvctl status, then run the command again");
        }
    }

    /** Empty if another command holds it. */
    public static Optional<ClusterLock> take(ClusterDir dir) throws IOException {
        ClusterDir.createDirectories(dir.root());
        Path file = dir.root().resolve("lock").toAbsolutePath().normalize();
        FileChannel channel = OWN.add(file) ? locked(file) : null;
        return Optional.ofNullable(channel).map(open -> new ClusterLock(file, open));
    }

    /** Null: another process has it. */
    private static FileChannel locked(Path file) throws IOException {
        FileChannel channel = null;
        boolean isLocked = false;
        try {
            channel = FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
            isLocked = channel.tryLock() != null;
            return isLocked ? channel : null;
        } finally {
            if (!isLocked) {
                if (channel != null) {
                    channel.close();
                }
                OWN.remove(file);
            }
        }
    }

    @Override
    public void close() throws IOException {
        channel.close();
        OWN.remove(file);
    }
}
