package kvctl.storage.xodus;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.OptionalLong;
import kvctl.storage.common.StorageException;
import org.jspecify.annotations.Nullable;

/** Finds the end of the Xodus log as of its last durable sync, from the checksum trailers. It changes no file. */
final class DurableLogEnd {
    private final Path dir;
    private final @Nullable ChecksumTrailer trailer;
    private final long fileAddress;
    private final OptionalLong unsyncedFile;
    private boolean hasCorruptTail;

    /**
     * Examines the last files in a directory.
     *
     * @throws StorageException if neither of the last two files has been synced
     */
    DurableLogEnd(Path dir) throws IOException {
        this.dir = dir;
        List<Long> all = XodusLogFiles.listFileStartAddresses(dir);
        int last = all.size() - 1;
        ChecksumTrailer found = last < 0 ? null : findDurableTrailer(all.get(last));
        if (found == null && last > 0) {
            found = findDurableTrailer(all.get(--last));
            if (found == null) {
                // Xodus creates a log file only after syncing the previous one, so this file must have a checksum
                // trailer.
                throw new StorageException(logFilePath(all.get(last))
                        + " is not a complete file of this log; restore the " + dir + " that belongs here");
            }
        }
        boolean isLastSynced = found != null && last == all.size() - 1;
        unsyncedFile = all.isEmpty() || isLastSynced ? OptionalLong.empty() : OptionalLong.of(all.getLast());
        trailer = found;
        fileAddress = found == null ? 0 : all.get(last);
    }

    /** Returns the trailer of the last synced file, or null if the log is empty. */
    @Nullable
    ChecksumTrailer trailer() {
        return trailer;
    }

    /** Returns the start address of the file to which {@link #trailer} belongs. */
    long fileAddress() {
        return fileAddress;
    }

    /** Returns the start address of a last file that was never synced. */
    OptionalLong unsyncedFile() {
        return unsyncedFile;
    }

    /** Returns true if synced data was corrupt, so that the log ends before it. */
    boolean hasCorruptTail() {
        return hasCorruptTail;
    }

    /**
     * Returns the checksum trailer that describes the last durable sync of a Xodus log file, or null if the file has
     * never been synced.
     */
    private @Nullable ChecksumTrailer findDurableTrailer(long address) throws IOException {
        List<ChecksumTrailer> readable = ChecksumTrailer.read(logFilePath(address), address);
        for (ChecksumTrailer each : readable) {
            if (each.allPageChecksumsMatch(logFilePath(address))) {
                return each;
            }
        }
        if (readable.isEmpty() || readable.get(0).isFirstVersion()) {
            return null;
        }
        // No checksum trailer matches the file, although an older trailer was durable before the newest was written, so
        // synced data is corrupt.
        ChecksumTrailer newest = readable.get(0);
        int validLength = newest.lengthThroughLastValidPage(logFilePath(address));
        if (validLength < newest.syncedLength()) {
            hasCorruptTail = true;
            newest.reduceSyncedLength(validLength);
        }
        return newest;
    }

    private Path logFilePath(long address) {
        return XodusLogFiles.pathOf(dir, address);
    }
}
