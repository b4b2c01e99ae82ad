package kvctl.node.external;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import kvctl.text.AtomicFile;

/** Keeps the file that {@link Remark#read} reads. For the stage's thread. */
final class Remarks {
    private static final int KEPT = 100;

    /** A program that makes a mistake makes it with every message. */
    private static final long AGAIN_MS = 5_000;

    private final Path file;
    private final List<Remark> kept = new ArrayList<>();

    Remarks(Path folder) throws IOException {
        file = folder.resolve(Remark.FILE);
        Files.deleteIfExists(file);
    }

    /** @return false if one of its kind was just made of that node, so that it is left out */
    boolean add(Remark remark) {
        for (Remark before : kept) {
            if (before.kind() == remark.kind()
                    && before.node().equals(remark.node())
                    && remark.atMs() - before.atMs() < AGAIN_MS
                    && remark.kind() != Remark.Kind.END) {
                return false;
            }
        }
        kept.add(remark);
        if (kept.size() > KEPT) {
            kept.remove(kept.get(0).kind() == Remark.Kind.RAFT ? 1 : 0);
        }
        try {
            AtomicFile.replace(
                    file, kept.stream().map(each -> each.line() + "\n").collect(Collectors.joining()));
        } catch (IOException e) {
            System.err.println(remark.told() + " (" + e + ")"); // The stage's own output has it then.
        }
        return true;
    }
}
