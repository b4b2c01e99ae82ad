package kvctl.cluster.process;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import kvctl.cluster.local.ProcessRef;

/**
 * A node process, found by its command line: perhaps one that no run file knows.
 *
 * @param pid of the process
 * @param dataDir what it was started with
 */
public record OrphanProcess(long pid, Path dataDir) {
    /** All node processes of this user on this machine. */
    public static List<OrphanProcess> all() {
        List<OrphanProcess> found = new ArrayList<>();
        ProcessHandle.allProcesses()
                .forEach(handle -> ProcessRef.commandLine(handle.pid())
                        .flatMap(OrphanProcess::dataDir)
                        .filter(dir -> ProcessRef.of(handle.pid())
                                .map(ref -> ref.life() != ProcessRef.Life.GONE)
                                .orElse(false))
                        .ifPresent(dir -> found.add(new OrphanProcess(handle.pid(), dir))));
        return found;
    }

    /** The process that was started on that data directory. */
    public static Optional<OrphanProcess> of(Path dataDir) {
        return all().stream().filter(found -> found.dataDir().equals(dataDir)).findFirst();
    }

    /** What stands behind --data in {@code ... -jar kvctl node run ... --data DIR ...}. */
    public static Optional<Path> dataDir(String[] command) {
        List<String> words = Arrays.asList(command);
        int node = words.indexOf("node");
        int data = words.indexOf("--data");
        boolean runs =
                node > 0 && node + 1 < words.size() && words.get(node + 1).equals("run");
        return runs && data > node && data + 1 < words.size()
                ? Optional.of(Path.of(words.get(data + 1)))
                : Optional.empty();
    }
}
