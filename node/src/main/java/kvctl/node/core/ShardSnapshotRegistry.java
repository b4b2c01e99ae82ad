package kvctl.node.core;

import java.util.Arrays;
import java.util.Comparator;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.LongSupplier;
import java.util.random.RandomGenerator;
import kvctl.node.flow.BackgroundBudget;
import kvctl.node.flow.CopyPacer;
import kvctl.node.flow.JobProgressMonitor.Progress;
import kvctl.node.kv.KvStateMachine;
import kvctl.node.kv.ShardSnapshot;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Response.Code;
import kvctl.protocol.Response.Refused;
import kvctl.storage.Storage;
import kvctl.storage.common.Prefetch;
import org.jspecify.annotations.Nullable;

/**
 * Holds the point-in-time snapshots of shards (views) that clients read page by page. An open view pins data that has
 * since been overwritten, so the number of views is limited, and a view is closed when it is idle or keeps too much
 * disk space (HAZARDS A1, D16).
 */
final class ShardSnapshotRegistry {
    private static final int MAX_OPEN_VIEWS = 8;
    private static final byte[] FIRST_KEY = new byte[0];
    private static final long IDLE_TIMEOUT_MS = 60_000;

    /** A page is only read, and not replicated, so more of it fits a slice of background work. */
    private static final int SLICE_PAGE_BYTES = 2 * BackgroundBudget.SLICE_BYTES;

    private final RandomGenerator random;
    private final Storage storage;
    private final BackgroundBudget budget;
    private final LongSupplier storedBytes;
    private final Map<Long, OpenSnapshot> openViews = new TreeMap<>();

    /**
     * The part of a snapshot that its reader has received, which it confirms by requesting a later page.
     *
     * @param from the highest key at which a requested page starts
     */
    private record ReadPosition(byte[] from, long confirmedBytes) {
        ReadPosition advanceTo(byte[] newFrom, int pageBytes) {
            return Arrays.compareUnsigned(newFrom, from) > 0
                    ? new ReadPosition(newFrom, confirmedBytes + pageBytes)
                    : this;
        }
    }

    /**
     * A snapshot that a client is reading.
     *
     * @param view null if the view was closed to free disk space, and its reader has not been told yet
     * @param initialDiskBytes the size of the storage when the snapshot was opened
     */
    private record OpenSnapshot(
            @Nullable ShardSnapshot view,
            long lastReadMs,
            long initialDiskBytes,
            ReadPosition position,
            boolean isForBackup) {
        void close() {
            if (view != null) {
                view.close();
            }
        }
    }

    /**
     * Creates a registry with no open shard snapshots.
     *
     * @param random generates snapshot ids that do not collide with those of other nodes or of earlier runs of this
     *     node
     * @param storedBytes supplies the size of the node's shards
     */
    ShardSnapshotRegistry(RandomGenerator random, Storage storage, BackgroundBudget budget, LongSupplier storedBytes) {
        this.storedBytes = storedBytes;
        this.budget = budget;
        this.storage = storage;
        this.random = random;
    }

    /**
     * Opens a snapshot of the shard's current state and returns its first page. Must not be called inside a storage
     * transaction.
     *
     * @param allowsFrozen whether the reader accepts a frozen shard, which another group may have changed since
     */
    Response open(KvStateMachine machine, Request.OfSnapshot request, boolean allowsFrozen, long nowMs) {
        int shardId = request.shardId();
        boolean isForBackup = request instanceof Request.ReadSessions;
        if (openViews.size() >= MAX_OPEN_VIEWS && !(isForBackup && closeSnapshotOfOtherReader())) {
            return new Refused(
                    Code.BUSY, "The node already has " + MAX_OPEN_VIEWS + " shard snapshots open for readers.", 0);
        }
        ShardSnapshot view = allowsFrozen
                ? machine.reader().openCompleteCopy(shardId)
                : machine.reader().openShardView(shardId);
        if (view == null) {
            return new Refused(Code.WRONG_GROUP, "Shard " + shardId + " is not served here.", 0);
        }
        // The snapshot id is never 0, because a request with id 0 opens a new snapshot.
        long id = random.nextLong() | 1;
        long diskBytes = storage.diskUsage().bytes();
        openViews.put(id, new OpenSnapshot(view, nowMs, diskBytes, new ReadPosition(FIRST_KEY, 0), isForBackup));
        return readPage(id, request, pageBytes(id, nowMs), nowMs);
    }

    /**
     * Closes the least recently read snapshot that is not for a backup, and returns false if there is none. Clients that
     * may only read keys can thus not prevent a backup.
     */
    private boolean closeSnapshotOfOtherReader() {
        Optional<Long> id = openViews.keySet().stream()
                .filter(each -> !openViews.get(each).isForBackup())
                .min(Comparator.comparingLong(each -> openViews.get(each).lastReadMs()));
        id.ifPresent(each -> openViews.remove(each).close());
        return id.isPresent();
    }

    /** Returns the size of a snapshot's next page. Beside clients, only a distant reader gets more than one slice. */
    int pageBytes(long id, long nowMs) {
        OpenSnapshot found = openViews.get(id);
        return found == null || !budget.hasClients()
                ? Limits.TARGET_PAGE_BYTES
                : CopyPacer.bytesForDistance(nowMs - found.lastReadMs(), SLICE_PAGE_BYTES, Limits.TARGET_PAGE_BYTES);
    }

    Prefetch prefetchPage(Request.OfSnapshot request, int maxBytes) {
        OpenSnapshot found = openViews.get(request.viewId());
        return found != null && found.view() != null && request instanceof Request.ReadSnapshot keys
                ? found.view().prefetchPage(keys.from(), maxBytes)
                : Prefetch.NONE;
    }

    /** Returns whether the budget for background work allows a snapshot's next page now. */
    boolean tryStartPage(long id) {
        return !openViews.containsKey(id) || budget.tryStartSlice(id);
    }

    /** Returns a page of an open shard snapshot, and closes the snapshot after its last page. */
    Response readPage(long id, Request.OfSnapshot request, int maxBytes, long nowMs) {
        OpenSnapshot found = openViews.get(id);
        if (found == null) {
            return new Refused(
                    Code.CONFLICT,
                    "That shard snapshot is no longer open: read the shard again from the beginning.",
                    0);
        }
        if (found.view() == null) {
            openViews.remove(id);
            return new Refused(
                    Code.CONFLICT,
                    "The node closed the shard snapshot to protect its disk: it cannot free old data while a snapshot"
                            + " is open, and new writes had used half of the free space. A backup needs a faster"
                            + " destination, fewer writes or more free disk space.",
                    0);
        }
        if (request instanceof Request.ReadSessions read) {
            // A page is restored as one log entry, and sessions cost more to apply than keys of the same size.
            ShardSnapshot.SessionPage sessions = found.view().readSessions(read.after(), BackgroundBudget.SLICE_BYTES);
            Response.Page keys =
                    sessions.hasMore() ? found.view().emptyPage() : found.view().readPage(FIRST_KEY, maxBytes);
            return new Response.SessionPage(
                    sessions.saved(), sessions.hasMore(), finishPage(id, FIRST_KEY, keys, maxBytes, nowMs));
        }
        byte[] from = request.viewId() == 0 ? FIRST_KEY : ((Request.ReadSnapshot) request).from();
        return finishPage(id, from, found.view().readPage(from, maxBytes), maxBytes, nowMs);
    }

    /** Records that a page has been read, and closes the snapshot if it was the last one. */
    private Response.ViewPage finishPage(long id, byte[] from, Response.Page page, int maxBytes, long nowMs) {
        OpenSnapshot found = openViews.get(id);
        if (page.more()) {
            ReadPosition position = found.position().advanceTo(from, maxBytes);
            // The shards that the reader opens later grow meanwhile. No writer is slowed, because the reader may be
            // slow.
            budget.progress().report(id, new Progress(0, position.confirmedBytes(), storedBytes.getAsLong()), null);
            openViews.put(
                    id, new OpenSnapshot(found.view(), nowMs, found.initialDiskBytes(), position, found.isForBackup()));
        } else {
            found.view().close();
            openViews.remove(id);
        }
        return new Response.ViewPage(id, page);
    }

    /** Closes the shard snapshots that have not been read for {@link #IDLE_TIMEOUT_MS}. */
    void closeIdleSnapshots(long nowMs) {
        openViews.values().removeIf(each -> {
            boolean idle = nowMs - each.lastReadMs() >= IDLE_TIMEOUT_MS;
            if (idle) {
                each.close();
            }
            return idle;
        });
    }

    /**
     * Closes each snapshot that {@linkplain Storage#isViewFillingDisk fills the disk}, including those for followers.
     *
     * @param remainingBytes the free disk space that writes may still use
     */
    void closeSnapshotsThatFillDisk(long remainingBytes) {
        storage.closeSnapshotsThatFillDisk(remainingBytes);
        openViews.replaceAll((id, each) -> {
            if (!storage.isViewFillingDisk(each.initialDiskBytes(), remainingBytes)) {
                return each;
            }
            each.close();
            return new OpenSnapshot(
                    null, each.lastReadMs(), each.initialDiskBytes(), each.position(), each.isForBackup());
        });
    }

    void close() {
        openViews.values().forEach(OpenSnapshot::close);
        openViews.clear();
    }
}
