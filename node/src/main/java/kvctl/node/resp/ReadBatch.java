package kvctl.node.resp;

import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.IntConsumer;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Result;
import kvctl.node.resp.command.Key;
import kvctl.node.resp.command.OptimisticTxnRunner;
import kvctl.node.resp.command.Reply;
import kvctl.protocol.Response;

/**
 * Runs consecutive single-key reads of a pipeline concurrently, and replies to those whose results are provably the
 * same as if they had run sequentially:
 *
 * <ul>
 * <li>The leading reads that one group served at non-decreasing log indexes. The group's log orders them.
 * <li>The following reads whose keys are unchanged in a second round of reads, which starts when the first round is
 *     complete. All these values were current between the rounds (the "double collect" of snapshot algorithms). One
 *     read per group is enough if it finds the group at the same log index.
 * </ul>
 *
 * <p>A failed read reveals no data, so it needs no ordering. The caller runs the unanswered commands again. Used only
 * on the event loop.
 */
final class ReadBatch {
    /**
     * The largest value that a batch retains. A larger one is dropped and read again separately, which bounds the
     * memory of a batch (HAZARDS A1).
     */
    static final int MAX_VALUE_BYTES = 16 << 10;

    private final List<Command> commands;
    private final Function<byte[], CompletableFuture<Result>> get;
    private final IntConsumer memoryListener;
    private final Map<Key, Result> results = new HashMap<>();
    private final Map<Key, KvException> failures = new HashMap<>();
    private final Set<Key> sameVersion = new HashSet<>();

    /** The log index of each Raft group, as observed at some time after the batch's first round of reads. */
    private final Map<Integer, Long> laterIndexes = new HashMap<>();

    private int heldBytes;

    /**
     * Creates a batch of single-key reads.
     *
     * @param memoryListener receives each change in the number of bytes that the batch holds
     */
    ReadBatch(List<Command> commands, Function<byte[], CompletableFuture<Result>> get, IntConsumer memoryListener) {
        this.commands = commands;
        this.get = get;
        this.memoryListener = memoryListener;
    }

    /**
     * Runs the reads and returns replies for the longest prefix of the batch whose results match a sequential
     * execution. The list may be empty.
     */
    CompletableFuture<List<Reply>> run() {
        return readAll(commands.stream().map(Command::key).distinct().toList(), this::storeResult, this::storeFailure)
                .thenCompose(done -> validateReadOrder())
                .whenComplete((replies, thrown) -> memoryListener.accept(-heldBytes));
    }

    private CompletableFuture<Void> readAll(
            Collection<Key> keys, BiConsumer<Key, Result> onResult, BiConsumer<Key, KvException> onFailure) {
        return CompletableFuture.allOf(keys.stream()
                .map(key -> get.apply(key.bytes()).handle((result, thrown) -> {
                    if (thrown == null) {
                        onResult.accept(key, result);
                    } else {
                        onFailure.accept(key, KvClient.failure(thrown));
                    }
                    return null;
                }))
                .toArray(CompletableFuture<?>[]::new));
    }

    private void storeResult(Key key, Result result) {
        if (result.valueBytes() <= MAX_VALUE_BYTES) {
            results.put(key, result);
            heldBytes += result.valueBytes();
            memoryListener.accept(result.valueBytes());
        }
    }

    private void storeFailure(Key key, KvException failure) {
        if (failure.code() != KvException.Code.BUSY) {
            // Record only failures other than BUSY. BUSY reads are retried later, because the batch itself may have
            // caused the overload.
            failures.put(key, failure);
        }
    }

    private CompletableFuture<List<Reply>> validateReadOrder() {
        int ordered = countReadsInLogOrder();
        List<Key> unordered = commands.stream()
                .skip(ordered)
                .map(Command::key)
                .filter(key -> !failures.containsKey(key))
                .takeWhile(results::containsKey)
                .toList();
        Map<Integer, Key> onePerGroup = new TreeMap<>();
        unordered.forEach(key -> onePerGroup.putIfAbsent(results.get(key).groupId(), key));
        return rereadKeys(onePerGroup.values())
                .thenCompose(done -> rereadKeys(unordered.stream()
                        .filter(key -> !isKeyUnchanged(key) && !onePerGroup.containsValue(key))
                        .distinct()
                        .toList()))
                .thenApply(done -> buildReplies(ordered));
    }

    private CompletableFuture<Void> rereadKeys(Collection<Key> keys) {
        return readAll(keys, this::compareWithFirstRead, (key, failure) -> {});
    }

    private boolean isKeyUnchanged(Key key) {
        Result first = results.get(key);
        return first != null
                && (sameVersion.contains(key) || laterIndexes.getOrDefault(first.groupId(), -1L) == first.index());
    }

    private int countReadsInLogOrder() {
        Result previous = null;
        int count = 0;
        for (Command command : commands) {
            Result result = results.get(command.key());
            if (result == null || previous != null && !isInLogOrder(previous, result)) {
                break;
            }
            previous = result;
            count++;
        }
        return count;
    }

    private static boolean isInLogOrder(Result earlier, Result later) {
        return earlier.groupId() == later.groupId() && earlier.index() <= later.index();
    }

    private void compareWithFirstRead(Key key, Result second) {
        Result first = results.get(key);
        if (first.done() == second.done() && keyOrShardVersion(first) == keyOrShardVersion(second)) {
            sameVersion.add(key);
        }
        laterIndexes.putIfAbsent(second.groupId(), second.index());
    }

    /**
     * Returns the version to compare in order to detect a change to the key. For a missing key this is the version of
     * its whole shard, because the key may have been created and deleted again.
     */
    private static long keyOrShardVersion(Result result) {
        return result.response() instanceof Response.NotFound missing ? missing.shardVersion() : result.version();
    }

    private List<Reply> buildReplies(int ordered) {
        List<Reply> replies = new ArrayList<>();
        for (Command command : commands) {
            Key key = command.key();
            if (failures.containsKey(key)) {
                replies.add(Reply.fromException(failures.get(key)));
            } else if (replies.size() < ordered || isKeyUnchanged(key)) {
                replies.add(OptimisticTxnRunner.replyFromReadResult(command.type(), command.args(), results.get(key)));
            } else {
                break;
            }
        }
        return replies;
    }
}
