package kvctl.raft;

import org.jspecify.annotations.Nullable;

/**
 * Receives the outcome of a Raft proposal or read. Exactly one of its methods is called, once, on the node's event loop
 * (HAZARDS R16).
 */
public interface CompletionCallback {
    /** The callback of a caller that repeats its proposal until the replicated state shows the effect. */
    CompletionCallback IGNORE = new CompletionCallback() {
        @Override
        public void onSuccess(long index, @Nullable Object reply) {}

        @Override
        public void onFailure(Failure failure) {}
    };

    /**
     * Called when a proposal has been committed and applied, when a leader-acknowledged proposal is durable on the
     * leader, or when a read may be served from the state machine.
     *
     * @param index the log index of the proposal; for a read, the last applied index, which is at least the read index
     * @param reply the state machine's result; the entry's term if only the leader has
     *     {@linkplain MultiRaft#proposeWithLeaderOnlyAck acknowledged} it; null for a read
     */
    void onSuccess(long index, @Nullable Object reply);

    void onFailure(Failure reason);

    /** The reason why a proposal or read failed. */
    enum Failure {
        /** This replica is not the leader. Nothing was proposed. */
        NOT_LEADER(true),
        /** The leader or follower is overloaded or busy with another operation (backpressure). Nothing was proposed. */
        TOO_BUSY(true),
        /**
         * A follower could not confirm in time that its state is fresh enough for the read. Another replica may be able
         * to serve it.
         */
        TOO_OLD(true),
        /** Leadership was lost after the command was proposed, so the command may or may not be applied. */
        LOST_LEADERSHIP(false),
        /** The node is stopping, so the command may or may not be applied. */
        STOPPED(false);

        private final boolean definite;

        Failure(boolean definite) {
            this.definite = definite;
        }

        /** Returns true if the proposal has not been applied and never will be. */
        public boolean isDefinitelyNotApplied() {
            return definite;
        }
    }
}
