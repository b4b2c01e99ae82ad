package kvctl.storage;

/**
 * Limits of a storage.
 *
 * @param cacheBytes memory for the cache of disk pages, filled as pages are read; from 1 MiB
 * @param lockWaitMs how long to wait for the lock of the directory, in ms, so that a restart right after a kill succeeds
 * @param snapshotMaxMs how long a snapshot may go unread, in ms, before {@link Storage#maintain} takes it back
 *     (HAZARDS D16); a long transfer that gets on is never made to begin again (S6)
 * @param dropRowsPerCommit rows of dropped tables and logs that one apply deletes, so that no turn is held up by them
 * @param segmentBytes of the journal's files; the largest entry, a value of 4 MiB with its key, must fit in one
 */
public record StorageConfig(
        long cacheBytes, int lockWaitMs, long snapshotMaxMs, int dropRowsPerCommit, int segmentBytes) {
    public static final StorageConfig DEFAULT = new StorageConfig(32L << 20, 2_000, 600_000, 256, 6 << 20);

    public StorageConfig {
        if (cacheBytes < 1 << 20
                || lockWaitMs < 0
                || snapshotMaxMs <= 0
                || dropRowsPerCommit <= 0
                || segmentBytes < 1 << 16) {
            throw new IllegalArgumentException(
                    "cacheBytes from 1 MiB, lockWaitMs from 0, segmentBytes from 64 KiB, the others from 1");
        }
    }

    /** Changes that gather before they are taken to the engine: it writes a part of its tree anew each time, however few they are. */
    long gatheredBytes() {
        return Math.max(2 << 20, Math.min(8 << 20, cacheBytes / 4));
    }

    /** Memory for the lengths of rows, which save many looks into the pages. */
    long lengthBytes() {
        return cacheBytes / 6;
    }
}
