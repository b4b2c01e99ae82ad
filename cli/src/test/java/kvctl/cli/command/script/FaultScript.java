package kvctl.cli.command.script;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** One of the example fault-injection scripts in {@code examples/faults}. */
public record FaultScript(Path file) {
    public static final Path DIRECTORY = Path.of("../examples/faults").toAbsolutePath();

    /**
     * The scripts that need real node processes. The simulator has no files to corrupt, cannot run {@code check}
     * concurrently with a script, and does not limit a node's throughput.
     */
    private static final Set<String> REQUIRING_PROCESSES =
            Set.of("damaged-disk.kv", "wiped-disk.kv", "lease.kv", "rolling-restart.kv", "overload.kv");

    /**
     * The scripts that are the only test of their fault type (a row of the fault matrix in {@code FaultMatrixTest})
     * against real node processes.
     */
    private static final Set<String> SOLE_FAULT_MATRIX_COVERAGE = Set.of(
            "bridge.kv",
            "failing-disk.kv",
            "flapping.kv",
            "slow-disk.kv",
            "slow-reader.kv",
            "snapshot.kv",
            "suspend.kv");

    public static FaultScript forFileName(String name) {
        return new FaultScript(DIRECTORY.resolve(name));
    }

    public static List<FaultScript> listAll() throws IOException {
        try (Stream<Path> files = Files.list(DIRECTORY)) {
            return files.filter(file -> file.toString().endsWith(".kv"))
                    .sorted()
                    .map(FaultScript::new)
                    .toList();
        }
    }

    /** Returns whether CI runs this script on real node processes. The soak set runs all scripts on them. */
    public boolean runsOnRealProcessesInCi() {
        return requiresRealProcesses() || SOLE_FAULT_MATRIX_COVERAGE.contains(toString());
    }

    boolean requiresRealProcesses() {
        return REQUIRING_PROCESSES.contains(toString());
    }

    public String readText() {
        try {
            return Files.readString(file);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public String toString() {
        return file.getFileName().toString();
    }
}
