package kvctl.storage.xodus;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicIntegerArray;
import kvctl.storage.common.OpenFileLimit;

/**
 * In-memory checksums of the <em>cache pages</em>, the units in which Xodus reads and caches its log.
 *
 * <p>A {@link ChecksumTrailer} has one checksum for every 64 KiB, but a random lookup needs only a few hundred bytes.
 * Reading and caching that much for every lookup would dominate the cost of a write once the data no longer fits in the
 * page cache. Xodus therefore uses smaller pages, and this class lets each of them be verified on its own (HAZARDS D5).
 * A checksum is computed either from the bytes that are written, or from bytes that the trailer has just verified.
 *
 * <p>The number of files is bounded, so a checksum may be missing. Thread-safe.
 */
public final class CachePageChecksums {
    public static final int CACHE_PAGE_BYTES = SizeScale.scale(4 << 10);

    /** The limit on the files that have checksums here. They take 4.5 MiB for 4.5 GiB of files. */
    static final int MAX_FILES = OpenFileLimit.MAX_TABLE_FILES;

    /** The limit on further files, which keep their checksums only briefly, for the benefit of sequential reads. */
    static final int MAX_RECENT_FILES = 32;

    /** Marks a missing checksum. A page whose checksum really has this value counts as unknown. */
    private static final int UNKNOWN = 0;

    /** The result of comparing a cache page with its checksum. */
    enum Verdict {
        INTACT,
        CORRUPT,
        UNKNOWN
    }

    /** The checksums by the start address of their file. */
    private final Map<Long, AtomicIntegerArray> files = new ConcurrentHashMap<>();

    private final Map<Long, AtomicIntegerArray> recentFiles = new ConcurrentHashMap<>();

    /** Verifies the cache page at {@code position} in a file, whose content starts at {@code bytes[offset]}. */
    Verdict verify(long fileAddress, long position, byte[] bytes, int offset) {
        AtomicIntegerArray checksums = files.get(fileAddress);
        if (checksums == null) {
            checksums = recentFiles.get(fileAddress);
        }
        int expected = checksums == null ? UNKNOWN : checksums.get((int) (position / CACHE_PAGE_BYTES));
        if (expected == UNKNOWN) {
            return Verdict.UNKNOWN;
        }
        return expected == ChecksumTrailer.computeChecksum(bytes, offset, CACHE_PAGE_BYTES)
                ? Verdict.INTACT
                : Verdict.CORRUPT;
    }

    /**
     * Records the checksum of a cache page that has just been written. The file that is being written always gets its
     * checksums, at the expense of another file if necessary, because the trailer cannot verify its last pages yet.
     */
    void recordWritten(long fileAddress, long position, int checksum) {
        if (files.size() >= MAX_FILES && !files.containsKey(fileAddress)) {
            files.keySet().stream().findAny().ifPresent(files::remove);
        }
        checksumsOf(files, fileAddress).set((int) (position / CACHE_PAGE_BYTES), checksum);
    }

    /** Records the checksums of all complete cache pages in {@code verified}. */
    void recordVerified(long fileAddress, long position, byte[] verified) {
        boolean isBeyondLimit = files.size() >= MAX_FILES && !files.containsKey(fileAddress);
        if (isBeyondLimit && recentFiles.size() >= MAX_RECENT_FILES && !recentFiles.containsKey(fileAddress)) {
            recentFiles.clear();
        }
        AtomicIntegerArray checksums = checksumsOf(isBeyondLimit ? recentFiles : files, fileAddress);
        for (int offset = 0; offset + CACHE_PAGE_BYTES <= verified.length; offset += CACHE_PAGE_BYTES) {
            checksums.set(
                    (int) ((position + offset) / CACHE_PAGE_BYTES),
                    ChecksumTrailer.computeChecksum(verified, offset, CACHE_PAGE_BYTES));
        }
    }

    /** Discards the checksums of a file that was deleted or truncated. */
    void removeFile(long fileAddress) {
        files.remove(fileAddress);
        recentFiles.remove(fileAddress);
    }

    private static AtomicIntegerArray checksumsOf(Map<Long, AtomicIntegerArray> byFile, long fileAddress) {
        return byFile.computeIfAbsent(
                fileAddress, address -> new AtomicIntegerArray(XodusLogFiles.FILE_BYTES / CACHE_PAGE_BYTES));
    }
}
