package kvctl.ops.backup;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.IntStream;
import kvctl.ops.OperationContext;
import kvctl.ops.output.AtomicOutputStream;
import kvctl.platform.PlatformFiles;
import kvctl.protocol.SymbolicLinks;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/**
 * Protects the file that a new backup is about to replace. Only an empty file or an earlier backup of the same cluster
 * is overwritten. Any other file is renamed, so that a scheduled backup neither destroys it nor begins to fail.
 */
public final class ExistingFileGuard {
    private ExistingFileGuard() {}

    /** Renames the file at the path, unless there is none or the new backup supersedes it. */
    static void keepUnlessSuperseded(OperationContext context, Path path, BackupSummary next) throws IOException {
        if (!Files.exists(path) || AtomicOutputStream.isWrittenInPlace(path) || Files.size(path) == 0) {
            return;
        }
        Path existing = SymbolicLinks.resolve(path);
        String reason = context.cancellation().callCancellably(() -> findReasonToKeep(existing, next));
        if (reason != null) {
            keep(context, path, reason);
        }
    }

    /**
     * Gives the file at the path a numbered name, and warns about that.
     *
     * @param reason continues "The previous FILE"
     */
    public static void keep(OperationContext context, Path path, String reason) throws IOException {
        Path existing = SymbolicLinks.resolve(path);
        Path kept = PlatformFiles.findUnusedNumberedPath(existing);
        PlatformFiles.rename(existing, kept);
        context.listener().warning("The previous " + path + " " + reason + ", so it was renamed to " + kept + ".");
    }

    private static @Nullable String findReasonToKeep(Path existing, BackupSummary next) {
        BackupSummary previous;
        try {
            previous = BackupSummary.verifyAndSummarize(existing, existing.toString());
        } catch (IOException | UserException e) {
            return "is not a backup that this release can read";
        }
        if (!hasSameIdentity(previous.header(), next.header())) {
            return "is not known to be a backup of this cluster";
        }
        // A shard's version never decreases. This also tells apart old clusters, which have no lifetime id.
        boolean hasLaterWrites = IntStream.range(0, next.header().shards())
                .anyMatch(shard -> previous.version(shard) > next.version(shard));
        boolean hasLostAllKeys = next.keys() == 0 && previous.keys() > 0;
        return hasLaterWrites || hasLostAllKeys || !next.isComplete()
                ? "may have data that this backup does not have"
                : null;
    }

    private static boolean hasSameIdentity(BackupBlock.FileHeader first, BackupBlock.FileHeader second) {
        return first.lifetimeId() == second.lifetimeId()
                && first.cluster().equals(second.cluster())
                && first.shards() == second.shards();
    }
}
