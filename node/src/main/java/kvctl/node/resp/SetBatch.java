package kvctl.node.resp;

import static java.util.concurrent.CompletableFuture.completedFuture;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.RequestId;
import kvctl.node.resp.command.Reply;
import kvctl.protocol.Ack;
import kvctl.protocol.Request;
import kvctl.protocol.Shards;
import kvctl.protocol.Txn;

/**
 * Runs consecutive plain {@code SET}s of one group in one log entry. Different keys of one shard form a transaction.
 * Any other batch is a {@link Request.PutMany}, because a transaction cannot span shards, and shows watchers only the
 * last value of a key. Used only on the event loop.
 */
final class SetBatch {
    private final KvClient client;
    private final InDoubtWriteTracker unknownWrites;
    private final List<byte[]> keys;
    private final List<byte[]> values;
    private final boolean isTransaction;

    SetBatch(KvClient client, InDoubtWriteTracker unknownWrites, List<Command> sets, int shardCount) {
        this.client = client;
        this.unknownWrites = unknownWrites;
        this.keys = sets.stream().map(set -> set.args()[1]).toList();
        this.values = sets.stream().map(set -> set.args()[2]).toList();
        int firstShardId = Shards.forKey(keys.getFirst(), shardCount);
        this.isTransaction = keys.stream().allMatch(key -> Shards.forKey(key, shardCount) == firstShardId)
                && sets.stream().map(Command::key).distinct().count() == sets.size();
    }

    /**
     * Runs the commands and returns their replies. It returns no replies if the leader refuses to combine the commands,
     * and the caller then runs them in smaller batches.
     */
    CompletableFuture<List<Reply>> run() {
        CompletableFuture<?> written = isTransaction
                ? unknownWrites.trackIfOutcomeUnknown(keys.getFirst(), client.txnAsync(buildTxn(), null))
                : client.admin().putManyAsync(keys, values);
        return written.thenApply(done -> Collections.nCopies(keys.size(), Reply.OK))
                .exceptionallyCompose(thrown -> handleFailure(KvClient.failure(thrown)));
    }

    private Txn buildTxn() {
        List<Txn.Write> puts = new ArrayList<>();
        for (int i = 0; i < keys.size(); i++) {
            puts.add(Txn.Write.put(keys.get(i), values.get(i)));
        }
        return new Txn(List.of(), puts);
    }

    private CompletableFuture<List<Reply>> handleFailure(KvException failure) {
        if (failure.code() == KvException.Code.BAD_REQUEST || failure.code() == KvException.Code.CONFLICT) {
            return completedFuture(List.of());
        }
        return isTransaction || failure.requestId().isEmpty()
                ? CompletableFuture.failedFuture(failure)
                : repeatFrom(0, failure);
    }

    /**
     * Repeats the puts of a batch in doubt one at a time, until the deadline. A new leader may refuse a batch that its
     * predecessor has received. The puts keep their request ids, so each takes effect once, and after the previous one.
     */
    private CompletableFuture<List<Reply>> repeatFrom(int index, KvException batchFailure) {
        if (index == keys.size()) {
            return completedFuture(Collections.nCopies(index, Reply.OK));
        }
        return client.with(Ack.QUORUM)
                .putAsync(keys.get(index), values.get(index), requestIdOf(index, batchFailure))
                .handle((result, thrown) -> thrown == null
                        ? repeatFrom(index + 1, batchFailure)
                        : completedFuture(giveUpFrom(index, batchFailure)))
                .thenCompose(replies -> replies);
    }

    private List<Reply> giveUpFrom(int index, KvException batchFailure) {
        List<Reply> replies = new ArrayList<>(Collections.nCopies(index, Reply.OK));
        for (int i = index; i < keys.size(); i++) {
            unknownWrites.track(keys.get(i), requestIdOf(i, batchFailure));
            replies.add(Reply.fromException(batchFailure));
        }
        return replies;
    }

    private static RequestId requestIdOf(int index, KvException batchFailure) {
        RequestId first = batchFailure.requestId().orElseThrow();
        return new RequestId(first.sessionMs(), first.sessionRandom(), first.seq() + index);
    }
}
