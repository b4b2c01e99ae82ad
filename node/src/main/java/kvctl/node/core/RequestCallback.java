package kvctl.node.core;

import kvctl.node.flow.PendingRequest;
import kvctl.protocol.Freshness;
import kvctl.raft.CompletionCallback;
import org.jspecify.annotations.Nullable;

/**
 * The Raft completion callback of a client request. It passes the group's result to the handler, which builds the
 * response.
 *
 * @param relaxedLevel the weaker consistency level that the response provides and must state, or null if the response
 *     is linearizable
 */
record RequestCallback(Handler handler, PendingRequest pending, int groupId, Freshness.@Nullable Level relaxedLevel)
        implements CompletionCallback {
    /** Turns the outcome of a proposal or a read into a response. */
    interface Handler {
        void onSuccess(RequestCallback callback, long index, @Nullable Object reply);

        void onFailure(RequestCallback callback, Failure reason);
    }

    RequestCallback withRelaxedConsistency(Freshness.Level level) {
        return new RequestCallback(handler, pending, groupId, level);
    }

    @Override
    public void onSuccess(long index, @Nullable Object reply) {
        handler.onSuccess(this, index, reply);
    }

    @Override
    public void onFailure(Failure reason) {
        handler.onFailure(this, reason);
    }
}
