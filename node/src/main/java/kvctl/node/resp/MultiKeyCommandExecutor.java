package kvctl.node.resp;

import static java.util.concurrent.CompletableFuture.completedFuture;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Reads;
import kvctl.client.Result;
import kvctl.node.gateway.Gateway;
import kvctl.node.resp.command.Key;
import kvctl.node.resp.command.OptimisticTxnRunner;
import kvctl.node.resp.command.RedisCommand;
import kvctl.node.resp.command.Reply;
import kvctl.protocol.Ack;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Shards;
import kvctl.protocol.Txn;
import org.jspecify.annotations.Nullable;

/**
 * Executes one of the commands whose keys may be in several shards: {@code MGET}, {@code EXISTS}, {@code TOUCH},
 * {@code DEL}, {@code UNLINK} and {@code MSET}. The keys of each shard form a part, which is read or written atomically.
 * A part that exceeds the limits of one request is split, except that a command with values needs the topology's
 * permission for that. A part is a list of indexes into the command's keys. Used only on the event loop.
 */
final class MultiKeyCommandExecutor {
    private static final String SPLIT_SETTING = "redis_split_mset: true";

    private final Gateway gateway;
    private final RespSession session;
    private final RedisCommand command;
    private final byte[][] args;
    private final List<byte[]> keys;
    private final boolean allowStale;
    private final boolean maySplit;
    private final ArrayDeque<List<Integer>> pendingParts = new ArrayDeque<>();

    /** The embedded client. It stops retrying at the deadline of the current batch. */
    private KvClient client;

    /** The values of an {@code MGET}, which count against the memory budget for unread responses until it is answered. */
    private final Reply[] values;

    private int valueBytes;
    private int existingKeyCount;
    private int writtenKeyCount;
    private @Nullable Reply error;
    private boolean isOutcomeUnknown;

    /**
     * Creates the executor for one command.
     *
     * @param allowStale whether a read may be served by a replica whose data may be stale
     */
    MultiKeyCommandExecutor(
            Gateway gateway,
            RespSession session,
            KvClient client,
            RedisCommand command,
            byte[][] args,
            boolean allowStale) {
        this.gateway = gateway;
        this.session = session;
        this.client = client;
        this.command = command;
        this.args = args;
        this.keys = command.extractKeys(args);
        this.allowStale = allowStale;
        boolean hasValues = command == RedisCommand.MSET || command == RedisCommand.MGET;
        this.maySplit = !hasValues || gateway.cluster().topology().service().redisSplitMset();
        this.values = new Reply[command == RedisCommand.MGET ? keys.size() : 0];
    }

    CompletableFuture<Reply> run() {
        error = divideByShard();
        return runBatches().whenComplete((done, thrown) -> releaseValues()).thenApply(done -> buildReply());
    }

    /** Creates the parts. Returns the error if the command is refused before it has any effect, and otherwise null. */
    private @Nullable Reply divideByShard() {
        int shardCount = gateway.cluster().shardMap().shardGroups().length;
        int[] shardIds =
                keys.stream().mapToInt(key -> Shards.forKey(key, shardCount)).toArray();
        List<Integer> sorted = IntStream.range(0, keys.size())
                .boxed()
                .sorted(Comparator.<Integer>comparingInt(i -> shardIds[i]).thenComparing(keys::get, Arrays::compare))
                .toList();
        List<Integer> part = new ArrayList<>();
        for (int i = 0; i < sorted.size(); i++) {
            int index = sorted.get(i);
            int next = i + 1 < sorted.size() ? sorted.get(i + 1) : -1;
            String problem = Limits.validateKey(keys.get(index));
            if (problem != null) {
                return Reply.error("ERR " + problem);
            }
            // Only the last write of a key counts. The sort is stable, so that is the last of the equal keys.
            if (!isWrite() || next < 0 || !Arrays.equals(keys.get(index), keys.get(next))) {
                part.add(index);
            }
            if (next < 0 || shardIds[next] != shardIds[index]) {
                pendingParts.add(part);
                part = new ArrayList<>();
            }
        }
        return maySplit ? null : checkAtomicity(shardCount);
    }

    private @Nullable Reply checkAtomicity(int shardCount) {
        if (command == RedisCommand.MSET && pendingParts.size() > 1) {
            return Reply.error("CROSSSLOT MSET is atomic only within one shard, and these keys are in "
                    + pendingParts.size() + " of the " + shardCount + " shards, so nothing was written. Give the keys"
                    + " the same {tag}, or create the cluster with 'shards: 1'. For a cache, '" + SPLIT_SETTING
                    + "' in the topology lets MSET write each shard separately.");
        }
        return pendingParts.stream().anyMatch(part -> part.size() > maxKeysPerPart())
                ? tooLargeError("It can have at most " + maxKeysPerPart() + " keys in one shard.")
                : null;
    }

    private Reply tooLargeError(String limit) {
        return Reply.error("ERR " + command + " is too large to be atomic. " + limit + " Request fewer keys"
                + " at a time, or set '" + SPLIT_SETTING + "' in the topology, which lets kvctl split the command.");
    }

    private boolean isWrite() {
        return command.kind == RedisCommand.Kind.WRITE;
    }

    private int maxKeysPerPart() {
        return isWrite() ? Limits.MAX_TXN_STEPS : Request.GetMany.MAX_KEYS;
    }

    /**
     * Runs the pending parts in batches, until all are done or one has failed. Each further batch gets a fresh time
     * limit, which is safe because these requests are idempotent.
     */
    private CompletableFuture<Void> runBatches() {
        List<CompletableFuture<?>> batch = new ArrayList<>();
        int keyCount = 0;
        while (error == null && !pendingParts.isEmpty() && keyCount < OptimisticTxnRunner.KEY_BATCH_SIZE) {
            List<Integer> part = pendingParts.remove();
            if (part.size() > maxKeysPerPart()) {
                splitInHalves(part);
            } else {
                keyCount += part.size();
                batch.add(runPart(part).exceptionally(thrown -> onPartFailed(part, KvClient.failure(thrown))));
            }
        }
        return CompletableFuture.allOf(batch.toArray(CompletableFuture<?>[]::new))
                .thenCompose(done -> {
                    if (error != null || pendingParts.isEmpty()) {
                        return completedFuture(done);
                    }
                    client = gateway.clients().clientForRequest(session.channel);
                    return runBatches();
                });
    }

    private void splitInHalves(List<Integer> part) {
        pendingParts.add(part.subList(0, part.size() / 2));
        pendingParts.add(part.subList(part.size() / 2, part.size()));
    }

    private CompletableFuture<Void> runPart(List<Integer> part) {
        return switch (command) {
            case MSET -> set(part).thenRun(() -> writtenKeyCount += part.size());
            case DEL, UNLINK ->
                delete(part).thenAccept(count -> {
                    existingKeyCount += count;
                    writtenKeyCount += part.size();
                });
            default -> {
                byte[] key = keys.get(part.get(0));
                KvClient reader = allowStale ? client.with(KeyCommandExecutor.staleReads(gateway, key)) : client;
                yield read(reader, part).thenAccept(found -> storeValues(part, found));
            }
        };
    }

    /** Splits a part that is too large, if that is allowed. Any other failure ends the command. */
    private @Nullable Void onPartFailed(List<Integer> part, KvException failure) {
        boolean isNotApplied = failure.outcome() == KvException.Outcome.NOT_APPLIED;
        boolean isTooLarge = isNotApplied && part.size() > 1 && failure.code() == KvException.Code.BAD_REQUEST;
        if (isTooLarge && maySplit) {
            splitInHalves(part);
        } else if (!isOutcomeUnknown) {
            error = isTooLarge ? tooLargeError(failure.getMessage()) : Reply.fromException(failure);
            isOutcomeUnknown = !isNotApplied;
        }
        return null;
    }

    /** Returns the keys of a part that exist, with their values if the command needs them. */
    private CompletableFuture<Map<Key, byte[]>> read(KvClient reader, List<Integer> part) {
        List<byte[]> distinct =
                part.stream().map(this::keyAt).distinct().map(Key::bytes).toList();
        if (distinct.size() == 1) {
            return reader.getAsync(distinct.get(0))
                    .thenApply(result -> result.done() ? Map.of(keyAt(part.get(0)), result.value()) : Map.of());
        }
        return reader.admin()
                .getManyAsync(new Request.GetMany(distinct, command == RedisCommand.MGET))
                .thenApply(result -> {
                    Map<Key, byte[]> found = new HashMap<>();
                    ((Response.Page) result.response())
                            .rows()
                            .forEach(row -> found.put(new Key(row.key()), row.value()));
                    return found;
                });
    }

    private Key keyAt(int index) {
        return new Key(keys.get(index));
    }

    /**
     * Records the result of a read. If the values grow too large, the command fails instead of waiting, because other
     * half-finished commands may be waiting for the same memory (HAZARDS A1).
     */
    private void storeValues(List<Integer> part, Map<Key, byte[]> found) {
        for (int i = 0; i < part.size() && error == null; i++) {
            byte[] value = found.get(keyAt(part.get(i)));
            existingKeyCount += value == null ? 0 : 1;
            if (command == RedisCommand.MGET) {
                values[part.get(i)] = Reply.ofBulkString(value);
                chargeMemory(RespReader.ARG_OVERHEAD_BYTES + (value == null ? 0 : value.length));
            }
        }
        if (error != null) {
            Arrays.fill(values, null);
            releaseValues();
        }
    }

    private void chargeMemory(int bytes) {
        valueBytes += bytes;
        gateway.memory().adjustPartialResultBytes(bytes);
        if (valueBytes > OptimisticTxnRunner.MAX_READ_BYTES) {
            error = Reply.REPLY_TOO_LARGE;
        } else if (!gateway.memory().canBufferPartialResult(valueBytes)) {
            error = Reply.RESPONSE_BUDGET_EXCEEDED;
        }
    }

    private void releaseValues() {
        gateway.memory().adjustPartialResultBytes(-valueBytes);
        valueBytes = 0;
    }

    private CompletableFuture<Result> set(List<Integer> part) {
        List<Txn.Write> puts = part.stream()
                .map(index -> Txn.Write.put(keys.get(index), args[2 * index + 2]))
                .toList();
        Txn.Write first = puts.get(0);
        return session.unknownWrites.trackIfOutcomeUnknown(
                first.key(),
                puts.size() == 1
                        ? client.putAsync(first.key(), first.value())
                        : client.txnAsync(new Txn(List.of(), puts), null));
    }

    /**
     * Deletes the keys of a part, and returns how many existed. A transaction does not report that number, so it is
     * conditional on which keys a read has found. After a conflict, both are repeated until the deadline.
     */
    private CompletableFuture<Integer> delete(List<Integer> part) {
        byte[] firstKey = keys.get(part.get(0));
        if (part.size() == 1) {
            // Only a delete that has been applied can report whether its key existed, so it needs a quorum.
            return session.unknownWrites
                    .trackIfOutcomeUnknown(firstKey, client.with(Ack.QUORUM).deleteAsync(firstKey))
                    .thenApply(result -> result.done() ? 1 : 0);
        }
        return read(client.with(Reads.LINEARIZABLE), part).thenCompose(found -> {
            if (found.isEmpty()) {
                return completedFuture(0);
            }
            return session.unknownWrites
                    .trackIfOutcomeUnknown(firstKey, client.txnAsync(buildDeletion(part, found), null))
                    .thenCompose(result -> result.done() ? completedFuture(found.size()) : delete(part));
        });
    }

    private Txn buildDeletion(List<Integer> part, Map<Key, byte[]> existing) {
        List<Txn.Condition> conditions = new ArrayList<>();
        List<Txn.Write> writes = new ArrayList<>();
        for (int index : part) {
            byte[] key = keys.get(index);
            if (existing.containsKey(new Key(key))) {
                conditions.add(Txn.Condition.exists(key));
                writes.add(Txn.Write.delete(key));
            } else {
                conditions.add(Txn.Condition.absent(key));
            }
        }
        return new Txn(conditions, writes);
    }

    /** Once any key has been written, an error is {@code UNKNOWN}, because the command has had an effect (HAZARDS E10). */
    private Reply buildReply() {
        if (error instanceof Reply.ErrorReply(String message) && writtenKeyCount > 0) {
            return Reply.error("UNKNOWN at least " + writtenKeyCount + " of " + keys.size() + " keys were written:"
                    + message.substring(message.indexOf(' ')));
        } else if (error != null) {
            return error;
        }
        return switch (command) {
            case MGET -> new Reply.ArrayReply(Arrays.asList(values));
            case MSET -> Reply.OK;
            default -> Reply.ofInteger(existingKeyCount);
        };
    }
}
