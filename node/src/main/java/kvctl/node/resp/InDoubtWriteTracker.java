package kvctl.node.resp;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.RequestId;
import kvctl.protocol.Ack;

/**
 * Tracks the writes of one connection that timed out with an unknown outcome. Such a write may still be in flight to a
 * Raft log, and could then take effect after later commands of the connection. Those commands therefore
 * {@linkplain #resolvePendingWrites resolve} it first. Used only on the event loop.
 */
final class InDoubtWriteTracker {
    /** No key ever has this version, so a delete that expects it changes nothing. */
    private static final long IMPOSSIBLE_VERSION = Long.MAX_VALUE;

    private final List<UnresolvedWrite> writes = new ArrayList<>();

    private record UnresolvedWrite(byte[] key, RequestId id) {}

    /**
     * Records the write if it fails with an unknown outcome. This happens before the returned future completes.
     *
     * @param key any key in the shard of the write
     */
    <T> CompletableFuture<T> trackIfOutcomeUnknown(byte[] key, CompletableFuture<T> write) {
        return write.whenComplete((result, thrown) -> {
            if (thrown != null) {
                KvClient.failure(thrown).requestId().ifPresent(id -> track(key, id));
            }
        });
    }

    void track(byte[] key, RequestId id) {
        writes.add(new UnresolvedWrite(key, id));
    }

    boolean isEmpty() {
        return writes.isEmpty();
    }

    /**
     * Sends a no-op with the request id of each unresolved write. A shard executes only the first request with a given
     * id, so once the no-op is answered, the write has either taken effect or never will.
     *
     * @return true if all writes are resolved
     */
    CompletableFuture<Boolean> resolvePendingWrites(KvClient client) {
        KvClient quorum = client.with(Ack.QUORUM);
        return CompletableFuture.allOf(List.copyOf(writes).stream()
                        .map(write -> quorum.deleteAsync(write.key, IMPOSSIBLE_VERSION, write.id)
                                .handle((result, thrown) ->
                                        (thrown == null || failureProvesWriteResolved(KvClient.failure(thrown)))
                                                && writes.remove(write)))
                        .toArray(CompletableFuture<?>[]::new))
                .thenApply(done -> isEmpty());
    }

    /**
     * Returns true if the failure shows that a timed-out write can no longer take effect later: the shard rejected its
     * request id as already used, or no longer accepts the id's session.
     */
    private static boolean failureProvesWriteResolved(KvException failure) {
        return failure.code() == KvException.Code.BAD_REQUEST
                || failure.code() == KvException.Code.UNKNOWN
                        && failure.requestId().isEmpty();
    }
}
