package kvctl.node.core;

import kvctl.protocol.Freshness;
import kvctl.raft.CompletionCallback;

/**
 * A request that waits for a group; the router makes its answer from what the group says.
 *
 * @param relaxedTo the answer promises no more than this, and is to say so; null: it is linearizable
 */
record RequestCallback(Router router, PendingRequest pending, int groupId, Freshness.Level relaxedTo)
        implements CompletionCallback {
    RequestCallback relaxedTo(Freshness.Level level) {
        return new RequestCallback(router, pending, groupId, level);
    }

    @Override
    public void done(long index, Object reply) {
        router.done(this, index, reply);
    }

    @Override
    public void failed(Failure why) {
        router.failed(this, why);
    }
}
