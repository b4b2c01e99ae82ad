package kvctl.cli.command.script;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** A script of {@code examples/faults}. */
public record FaultScript(Path file) {
    public static final Path FOLDER = Path.of("../examples/faults").toAbsolutePath();

    /**
     * Virtual time has no files to damage, no {@code check} that runs beside the script, and no limit to the work of a node.
     */
    private static final Set<String> OF_PROCESSES =
            Set.of("damaged-disk.kv", "wiped-disk.kv", "lease.kv", "rolling-restart.kv", "overload.kv");

    /** Nothing else shows their rows of the fault matrix on processes. */
    private static final Set<String> ALONE_IN_THEIR_ROW = Set.of(
            "bridge.kv",
            "failing-disk.kv",
            "flapping.kv",
            "slow-disk.kv",
            "slow-reader.kv",
            "snapshot.kv",
            "suspend.kv");

    public static FaultScript named(String name) {
        return new FaultScript(FOLDER.resolve(name));
    }

    public static List<FaultScript> all() throws IOException {
        try (Stream<Path> files = Files.list(FOLDER)) {
            return files.filter(file -> file.toString().endsWith(".kv"))
                    .sorted()
                    .map(FaultScript::new)
                    .toList();
        }
    }

    /** The others meet processes in long rounds. */
    public boolean meetsProcessesInEveryBuild() {
        return needsProcesses() || ALONE_IN_THEIR_ROW.contains(toString());
    }

    boolean needsProcesses() {
        return OF_PROCESSES.contains(toString());
    }

    public String text() {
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
