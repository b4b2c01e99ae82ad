package kvctl.ops.importexport;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import kvctl.client.AdminClient;
import kvctl.client.KvException;
import kvctl.client.Reads;
import kvctl.client.Result;
import kvctl.ops.ClusterConnection;
import kvctl.protocol.AbsoluteExpiry;
import kvctl.protocol.Freshness;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/**
 * Copies the keys with a prefix from one shard to a {@link RowSpool}, as they were at a single point in time. An
 * absolute expiry time is {@linkplain AbsoluteExpiry encoded} in a row's TTL.
 *
 * <p>The reader begins with a scan, whose pages form a snapshot as long as they all have the same shard version. If the
 * version changes, it starts again from a snapshot that the node holds open, as a backup does. The scan comes first
 * because a snapshot always begins at the shard's first key, and a node holds only a few of them open.
 */
final class ShardReader {
    private static final int MAX_SNAPSHOTS = 10;
    private static final long UNKNOWN_VERSION = -1;

    private final ClusterConnection connection;
    private final RowSpool spool;
    private final int shard;
    private final byte[] prefix;
    private final @Nullable Reads reads;
    private CompletableFuture<Result> pendingPage;
    private long scannedVersion = UNKNOWN_VERSION;
    private int snapshotCount;

    /** Whether the pending page continues an open snapshot, whose loss is no reason to give up. */
    private boolean isSnapshotOpen;

    /** Requests the first page. */
    ShardReader(ClusterConnection connection, RowSpool spool, int shard, byte[] prefix, @Nullable Reads reads) {
        this.connection = connection;
        this.spool = spool;
        this.shard = shard;
        this.prefix = prefix;
        this.reads = reads;
        this.pendingPage = requestScanPage(prefix, Limits.MAX_PAGE_ROWS);
    }

    /** Waits for the pending page, stores it and requests the next one. Returns false once the shard is complete. */
    boolean advance() throws IOException {
        Result result;
        try {
            result = connection.await(pendingPage);
        } catch (KvException e) {
            if (snapshotCount > 0 && e.code() == KvException.Code.FORBIDDEN) {
                throw new UserException(
                        ExitCode.of(e.code().exitCode()),
                        "Shard " + shard + " changed during the export, and its node refuses a snapshot of it.",
                        "upgrade the nodes, or use the admin token, which nodes of release 12 need for a snapshot",
                        e);
            } else if (!isSnapshotOpen || !e.code().retryable() || snapshotCount == MAX_SNAPSHOTS) {
                throw e;
            }
            restartFromSnapshot();
            return true;
        }
        return switch (result.response()) {
            case Response.ViewPage page -> storeSnapshotPage(result.nodeId(), page);
            case Response.Counted skipped -> storeScanPage(skipped.shardVersion(), List.of(), skipped.next());
            default -> {
                Response.Page page = (Response.Page) result.response();
                yield storeScanPage(page.shardVersion(), page.rows(), findNextKey(page));
            }
        };
    }

    /** Returns the key at which the next page begins, or an empty key if there is no further page. */
    private static byte[] findNextKey(Response.Page page) {
        if (!page.more()) {
            return new byte[0];
        }
        byte[] last = page.rows().getLast().key();
        return Arrays.copyOf(last, last.length + 1);
    }

    private CompletableFuture<Result> requestScanPage(byte[] from, int maxRows) {
        return connection.client().with(reads).admin().scanChunkAsync(shard, prefix, from, maxRows);
    }

    private boolean storeScanPage(long shardVersion, List<Response.Row> rows, byte[] nextKey) throws IOException {
        boolean hasChanged = scannedVersion != UNKNOWN_VERSION && scannedVersion != shardVersion;
        List<Response.Row> exactRows = hasChanged ? null : withExactExpiry(rows);
        if (exactRows == null) {
            restartFromSnapshot();
            return true;
        }
        scannedVersion = shardVersion;
        spool.append(shard, exactRows);
        if (nextKey.length > 0) {
            pendingPage = requestScanPage(nextKey, Limits.MAX_BULK_PAGE_ROWS);
        }
        return nextKey.length > 0;
    }

    /**
     * Returns the rows with their absolute expiry times, which a scan reports as TTLs. This reads the expiring keys again,
     * and returns null if one of them has changed or expired meanwhile.
     */
    private @Nullable List<Response.Row> withExactExpiry(List<Response.Row> rows) {
        List<byte[]> keys = rows.stream()
                .filter(row -> row.ttlMs() != 0)
                .map(Response.Row::key)
                .toList();
        Iterator<Response.Row> current = readWithoutValues(keys).iterator();
        List<Response.Row> exactRows = new ArrayList<>();
        for (Response.Row row : rows) {
            if (row.ttlMs() == 0) {
                exactRows.add(row);
                continue;
            }
            Response.Row again = current.hasNext() ? current.next() : null;
            if (again == null || again.version() != row.version() || !Arrays.equals(again.key(), row.key())) {
                return null;
            }
            exactRows.add(new Response.Row(row.key(), row.value(), row.version(), again.ttlMs()));
        }
        return exactRows;
    }

    /** Returns the rows of those keys that exist, or no rows if the node refuses the read but may serve a snapshot. */
    private List<Response.Row> readWithoutValues(List<byte[]> keys) {
        if (keys.isEmpty()) {
            return List.of();
        }
        try {
            AdminClient admin = connection.client().with(reads).admin();
            Result result = connection.await(admin.getManyAsync(new Request.GetMany(keys, false)));
            return ((Response.Page) result.response()).rows();
        } catch (KvException e) {
            // The values may have grown beyond the limit of a read, or a full disk may prevent the expiry of a key.
            if (e.code() == KvException.Code.BAD_REQUEST || e.code() == KvException.Code.BUSY) {
                return List.of();
            }
            throw e;
        }
    }

    /** A node does not check the age of a stale snapshot, so a read with a maximum age gets a linearizable one. */
    private void restartFromSnapshot() {
        spool.discard(shard);
        snapshotCount++;
        isSnapshotOpen = false;
        boolean isStale = reads != null && reads.level() == Freshness.Level.STALE && reads.maxAgeMs() == 0;
        int nodeId = reads == null ? Reads.BEST : Math.max(Reads.BEST, reads.from());
        pendingPage = connection
                .client()
                .with(isStale ? Reads.STALE : null)
                .admin()
                .snapshotPageAsync(shard, nodeId, 0, new byte[0]);
    }

    private boolean storeSnapshotPage(int nodeId, Response.ViewPage view) throws IOException {
        List<Response.Row> rows =
                view.page().rows().stream().filter(row -> hasPrefix(row.key())).toList();
        spool.append(shard, rows);
        isSnapshotOpen = view.page().more();
        if (isSnapshotOpen) {
            byte[] from = skipKeysWithoutPrefix(findNextKey(view.page()));
            pendingPage = connection.client().admin().snapshotPageAsync(shard, nodeId, view.viewId(), from);
        }
        return isSnapshotOpen;
    }

    /**
     * Returns the key at which to continue a snapshot. After the keys with the prefix, that is a key above all others,
     * because the node closes a snapshot only after its last page.
     */
    private byte[] skipKeysWithoutPrefix(byte[] nextKey) {
        if (hasPrefix(nextKey)) {
            return nextKey;
        } else if (Arrays.compareUnsigned(nextKey, prefix) < 0) {
            return prefix;
        }
        byte[] aboveAllKeys = new byte[Limits.MAX_KEY_BYTES + 1];
        Arrays.fill(aboveAllKeys, (byte) 0xff);
        return aboveAllKeys;
    }

    private boolean hasPrefix(byte[] key) {
        return key.length >= prefix.length && Arrays.equals(key, 0, prefix.length, prefix, 0, prefix.length);
    }
}
