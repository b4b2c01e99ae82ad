package kvctl.node.core;

import kvctl.protocol.Freshness;
import kvctl.raft.CompletionCallback;

/**
 * The Raft completion callback of a client request. It passes the group's result to the router, which builds the
 * response.
 *
 * @param relaxedLevel the weaker consistency level that the response provides and must state, or null if the response
 *     is linearizable
 */
record RequestCallback(Router router, PendingRequest pending, int groupId, Freshness.Level relaxedTo)
        implements CompletionCallback {
    RequestCallback relaxedTo(Freshness.Level level) {
        return new RequestCallback(router, pending, groupId, level);
    }

    @Override
    public void onSuccess(long index, Object reply) {
        router.done(this, index, reply);
    }

    @Override
    public void onFailure(Failure why) {
        router.failed(this, why);
    }
}
