package kvctl.client;

import kvctl.protocol.Response;

/**
 * Decides whether a call that fails has an unknown outcome or was certainly not applied (HAZARDS E10, E11). An attempt
 * of a write or a configuration change is in doubt from when it is sent until a node definitely rejects it. A timeout
 * or a lost connection resolves nothing. The outcome is unknown while any attempt is in doubt, unless the last
 * rejection {@linkplain #rulesOutAllAttempts rules out all attempts}.
 */
final class OutcomeTracker {
    private final boolean hasSideEffects;

    /** Whether the caller supplied the request id, in which case the write may already have been sent earlier. */
    private final boolean hasCallerRequestId;

    private int inDoubtAttempts;

    OutcomeTracker(boolean hasSideEffects, boolean hasCallerRequestId) {
        this.hasSideEffects = hasSideEffects;
        this.hasCallerRequestId = hasCallerRequestId;
        this.inDoubtAttempts = hasCallerRequestId ? 1 : 0;
    }

    boolean hasCallerRequestId() {
        return hasCallerRequestId;
    }

    void onAttemptSent() {
        inDoubtAttempts += hasSideEffects ? 1 : 0;
    }

    void onAttemptRejected(Response.Code code) {
        inDoubtAttempts -= hasSideEffects && code.definite() ? 1 : 0;
    }

    /**
     * Resolves the attempt that was rejected because its session had expired, and returns true if no other one is
     * in doubt. Otherwise the nodes may have applied another attempt and then forgotten it (HAZARDS E4).
     */
    boolean resolveExpiredAttempt() {
        return --inDoubtAttempts <= 0;
    }

    /** Returns whether the call may have taken effect, or may still do so. */
    boolean isUnknown() {
        return inDoubtAttempts > 0;
    }

    /**
     * Returns whether a rejection shows that the attempts in doubt were not applied either, because every attempt with
     * the same request id is rejected in the same way.
     *
     * @param isDeduplicated whether the call is a write to nodes that recognize request ids
     */
    boolean rulesOutAllAttempts(Response.Code code, boolean isDeduplicated) {
        return switch (code) {
            case FORBIDDEN -> true;
            case BAD_REQUEST -> isDeduplicated || hasCallerRequestId;
            case CONFLICT -> hasCallerRequestId && inDoubtAttempts <= 1;
            default -> false;
        };
    }
}
