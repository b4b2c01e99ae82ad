package kvctl.node.core;

import kvctl.protocol.Freshness;
import kvctl.raft.CompletionCallback;
import org.jspecify.annotations.Nullable;

/**
 * The Raft completion callback of a client request. It passes the group's result to the router, which builds the
 * response.
 *
 * @param relaxedLevel the weaker consistency level that the response provides and must state, or null if the response
 *     is linearizable
 */
record RequestCallback(
        RequestRouter router, PendingRequest pending, int groupId, Freshness.@Nullable Level relaxedLevel)
        implements CompletionCallback {
    RequestCallback withRelaxedConsistency(Freshness.Level level) {
        return new RequestCallback(router, pending, groupId, level);
    }

    @Override
    public void onSuccess(long index, @Nullable Object reply) {
        router.onRaftRequestSucceeded(this, index, reply);
    }

    @Override
    public void onFailure(Failure reason) {
        router.onRaftRequestFailed(this, reason);
    }
}
