package kvctl.cluster.process;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.platform.PosixPlatform;
import kvctl.cluster.platform.ProcessId;

/**
 * A node process found by its command line. It may be an orphan that no run file refers to.
 *
 * @param pid the process id
 * @param dataDir the data directory on the process's command line
 */
public record DiscoveredNodeProcess(long pid, Path dataDir) {
    /** Returns all node processes of the current user on this machine. */
    public static List<DiscoveredNodeProcess> findAll() {
        List<DiscoveredNodeProcess> found = new ArrayList<>();
        ProcessId.list(ProcessHandle::allProcesses)
                .forEach(handle -> ProcessRef.commandLine(handle.pid())
                        .flatMap(DiscoveredNodeProcess::parseDataDirArgument)
                        .filter(dir -> ProcessRef.of(handle.pid())
                                .map(ref -> ref.life() != ProcessRef.Life.GONE)
                                .orElse(false))
                        .ifPresent(dir -> found.add(new DiscoveredNodeProcess(handle.pid(), dir))));
        return found;
    }

    /**
     * Returns the value of {@code --data} in a command line of the form
     * {@code ... -jar kvctl node run ... --data DIR ...}, or empty for any other command line.
     */
    public static Optional<Path> parseDataDirArgument(String[] command) {
        List<String> args = Arrays.asList(command);
        int node = args.indexOf("node");
        int data = args.indexOf("--data");
        boolean isNodeRun =
                node > 0 && node + 1 < args.size() && args.get(node + 1).equals("run");
        return isNodeRun && !args.contains(PosixPlatform.WAITER_NAME) && data > node && data + 1 < args.size()
                ? Optional.of(Path.of(args.get(data + 1)))
                : Optional.empty();
    }
}
