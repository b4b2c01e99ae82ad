package kvctl.node.external;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import kvctl.text.AtomicFile;

/** Writes the diagnostics file that {@link ProgramDiagnostic#read} reads. Confined to the program host's thread. */
final class DiagnosticLog {
    private static final int KEPT = 100;

    /**
     * Interval in which repeated diagnostics are suppressed, because a buggy program tends to repeat its mistake in
     * every message.
     */
    private static final long AGAIN_MS = 5_000;

    private final Path file;
    private final List<ProgramDiagnostic> kept = new ArrayList<>();

    DiagnosticLog(Path folder) throws IOException {
        file = folder.resolve(ProgramDiagnostic.FILE);
        Files.deleteIfExists(file);
    }

    /**
     * Adds a diagnostic and rewrites the file.
     *
     * @return false if the diagnostic was suppressed because the node recently had one of the same kind
     */
    boolean add(ProgramDiagnostic remark) {
        for (ProgramDiagnostic before : kept) {
            if (before.kind() == remark.kind()
                    && before.node().equals(remark.node())
                    && remark.atMs() - before.atMs() < AGAIN_MS
                    && remark.kind() != ProgramDiagnostic.Kind.END) {
                return false;
            }
        }
        kept.add(remark);
        if (kept.size() > KEPT) {
            kept.remove(kept.get(0).kind() == ProgramDiagnostic.Kind.RAFT ? 1 : 0);
        }
        try {
            AtomicFile.replace(
                    file, kept.stream().map(each -> each.line() + "\n").collect(Collectors.joining()));
        } catch (IOException e) {
            System.err.println(remark.told() + " (" + e + ")"); // Fall back to the program host's own stderr.
        }
        return true;
    }
}
