package kvctl.node.core;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.BiPredicate;
import kvctl.node.kv.KvStateMachine;
import kvctl.node.kv.command.PutBatchCommand;
import kvctl.node.kv.command.WriteCommand;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Shards;
import org.jspecify.annotations.Nullable;

/** Translates a {@link Request.PutMany} into one {@link PutBatchCommand}, and that command's results into one response. */
final class OrderedPuts {
    private final Request.PutMany request;
    private final List<WriteCommand> puts = new ArrayList<>();

    OrderedPuts(Request.PutMany request, int shardCount) {
        this.request = request;
        request.puts().forEach(put -> puts.add(new WriteCommand(Shards.forKey(put.key(), shardCount), put)));
    }

    /** Returns why the request is invalid, or null if it is valid. */
    @Nullable
    String findProblem() {
        if (request.tag().isNamed()) {
            return "Several puts can't share an idempotency key.";
        } else if (request.payloadBytes() > Limits.MAX_ENTRY_BYTES) {
            return "The puts are too large for one log entry.";
        }
        return puts.stream()
                .map(put -> Limits.validateWrite(put.write().key(), put.write().value()))
                .filter(Objects::nonNull)
                .findFirst()
                .orElse(null);
    }

    long estimateReadBytes(KvStateMachine machine) {
        return puts.stream()
                .mapToLong(put -> machine.writes().estimateReadBytes(put.shardId(), put.write()))
                .sum();
    }

    boolean isInOneShard() {
        return allMatch((put, shardId) -> shardId == puts.getFirst().shardId());
    }

    /** Returns whether the condition holds for each put and its shard. */
    boolean allMatch(BiPredicate<Request.Write, Integer> condition) {
        return puts.stream().allMatch(put -> condition.test(put.write(), put.shardId()));
    }

    byte[] encode() {
        return PutBatchCommand.encode(puts.stream()
                .map(put -> WriteCommand.encode(put.write(), put.shardId()))
                .toList());
    }

    /**
     * Combines the responses to the puts of an entry. They differ in kind only if another write has used some of the
     * request ids, and the outcome of the request as a whole is then reported as unknown.
     */
    static Response combineResponses(List<?> responses) {
        List<Long> versions = new ArrayList<>(responses.size());
        for (Object response : responses) {
            if (response instanceof Response.Written written) {
                versions.add(written.version());
            }
        }
        Response first = (Response) responses.getFirst();
        if (versions.isEmpty()) {
            return first;
        }
        return versions.size() == responses.size()
                ? new Response.WrittenMany(versions, first.groupId(), first.index())
                : new Response.Refused(Response.Code.LOST_LEADERSHIP, "Only some of the puts were applied.", 0);
    }
}
