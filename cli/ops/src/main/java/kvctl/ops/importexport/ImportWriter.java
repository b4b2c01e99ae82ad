package kvctl.ops.importexport;

import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Result;
import kvctl.ops.ClusterConnection;
import kvctl.ops.OperationContext;
import kvctl.ops.RequestPipeline;
import kvctl.ops.data.KeyOperations;
import kvctl.ops.data.WriteRequest;
import kvctl.protocol.Ack;
import kvctl.protocol.Op;
import kvctl.protocol.Shards;
import kvctl.protocol.Txn;
import org.jspecify.annotations.Nullable;

/**
 * Writes the entries of an import with pipelined requests. In a large import, the small entries of a shard share a
 * transaction, because a request costs more than a key. Batches are sent in the order of their first lines, so all lines
 * before the first failed batch have been written. An instance performs one import, and is not thread-safe.
 */
public final class ImportWriter {
    /** Up to this number of entries, batches would not repay the request for the number of shards. */
    private static final int UNBATCHED_ENTRIES = 1_000;

    /** A transaction reads the rows that it replaces, and other clients wait meanwhile. */
    private static final int MAX_BATCH_ENTRIES = 128;

    /** A batch stays a small request, and is no larger than the log entries into which a node combines puts. */
    private static final int MAX_BATCH_BYTES = 12 << 10;

    /** Larger entries gain little from a batch, and the additional bytes in flight would delay other clients. */
    private static final int MAX_BATCHED_ENTRY_BYTES = 256;

    /** In the pipeline's window, an entry of a batch counts as a quarter of a request. */
    private static final int ENTRY_COST_BYTES = 2 << 10;

    private final ClusterConnection connection;
    private final KeyOperations keys;
    private final RequestPipeline<Batch> pipeline;
    private final @Nullable Ack ack;
    private final boolean canBatch;

    /** The batches that have not been sent yet, by shard and in the order of their first lines. */
    private final Map<Integer, Batch> pendingBatches = new LinkedHashMap<>();

    private int shardCount;
    private long addedEntries;
    private long writtenEntries;

    private static final class Batch {
        final List<ImportEntry> entries = new ArrayList<>();
        int bytes;

        Batch add(ImportEntry entry) {
            entries.add(entry);
            bytes += sizeOf(entry);
            return this;
        }

        boolean hasSpaceFor(ImportEntry entry) {
            return entries.size() < MAX_BATCH_ENTRIES && bytes + sizeOf(entry) <= MAX_BATCH_BYTES;
        }
    }

    /**
     * Creates the writer.
     *
     * @param ack the acknowledgement mode, or null for the default of the cluster's topology
     */
    public ImportWriter(OperationContext context, @Nullable Ack ack) {
        this.connection = context.keyValueConnection();
        this.keys = new KeyOperations(context, connection);
        this.pipeline = new RequestPipeline<>(
                connection, context.clock(), (batch, result) -> writtenEntries += batch.entries.size());
        this.ack = ack;
        this.canBatch = ack != Ack.LEADER && !connection.isToExternalProgram();
    }

    /** Sends an entry, or adds it to a batch. Returns false if an earlier write has failed. */
    public boolean add(ImportEntry entry) {
        if (!canBatch || ++addedEntries <= UNBATCHED_ENTRIES || sizeOf(entry) > MAX_BATCHED_ENTRY_BYTES) {
            sendPendingBatches();
            send(new Batch().add(entry));
            return failure() == null;
        }
        if (shardCount == 0) {
            shardCount = connection.fetchShardMap().shardGroups().length;
        }
        int shard = Shards.forKey(entry.key(), shardCount);
        Batch batch = pendingBatches.get(shard);
        if (batch != null && !batch.hasSpaceFor(entry)) {
            sendPendingBatches();
        }
        pendingBatches.computeIfAbsent(shard, _ -> new Batch()).add(entry);
        return failure() == null;
    }

    /** Returns a view of the input that sends the pending batches before it waits for more data. */
    public InputStream sendWhenIdle(InputStream input) {
        return new FilterInputStream(input) {
            @Override
            public int read(byte[] bytes, int offset, int length) throws IOException {
                if (available() == 0) {
                    sendPendingBatches();
                }
                return super.read(bytes, offset, length);
            }
        };
    }

    /** Sends the remaining entries, and waits for all responses. */
    public void finish() {
        sendPendingBatches();
        pipeline.awaitAll();
    }

    public long writtenEntries() {
        return writtenEntries;
    }

    /** Returns the exception of the first failed write, or null if none has failed. */
    public @Nullable RuntimeException failure() {
        return pipeline.failure();
    }

    /** Returns the first line of the first failed write. */
    public int failedLine() {
        return pipeline.failedRequestLabel().entries.getFirst().line();
    }

    public boolean mayHaveWritten() {
        return writtenEntries > 0 || pipeline.hasUnknownOutcome();
    }

    private static int sizeOf(ImportEntry entry) {
        return entry.key().length + entry.value().length;
    }

    private void sendPendingBatches() {
        pendingBatches.values().forEach(this::send);
        pendingBatches.clear();
    }

    private void send(Batch batch) {
        if (batch.entries.size() == 1) {
            ImportEntry entry = batch.entries.getFirst();
            WriteRequest write =
                    new WriteRequest(Op.PUT, entry.key(), 0, entry.value(), null, ack, entry.encodedExpiry());
            pipeline.send(batch, entry.key(), entry.value().length, () -> keys.sendWrite(write));
            return;
        }
        List<ByteBuffer> batchKeys = new ArrayList<>();
        List<Txn.Write> puts = new ArrayList<>();
        for (ImportEntry entry : batch.entries) {
            batchKeys.add(ByteBuffer.wrap(entry.key()));
            puts.add(Txn.Write.put(entry.key(), entry.value(), entry.encodedExpiry()));
        }
        long costBytes = (long) ENTRY_COST_BYTES * puts.size() + 2L * batch.bytes;
        pipeline.send(batch, batchKeys, costBytes, () -> write(connection.client(), puts));
    }

    /** Writes a batch. A transaction is refused if the values that it replaces are too large, and is then split. */
    private static CompletableFuture<Result> write(KvClient client, List<Txn.Write> puts) {
        int half = puts.size() / 2;
        return client.txnAsync(new Txn(List.of(), puts)).exceptionallyCompose(thrown -> {
            if (half == 0 || KvClient.failure(thrown).code() != KvException.Code.BAD_REQUEST) {
                return CompletableFuture.failedFuture(thrown);
            }
            return write(client, puts.subList(0, half))
                    .thenCompose(_ -> write(client, puts.subList(half, puts.size())));
        });
    }
}
