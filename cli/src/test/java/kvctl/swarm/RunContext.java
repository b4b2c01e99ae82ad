package kvctl.swarm;

import kvctl.client.KvException;

/** The state that all parts of one seed's load share. */
record RunContext(Scenario scenario, SwarmCluster cluster, Model model, Violations violations, FaultTimeline faults) {
    ConnectionFactory newConnectionFactory() {
        return new ConnectionFactory(cluster, model);
    }

    /** Returns whether a node has exited or the cluster has stalled, so that more load would be pointless. */
    boolean isAborted() {
        return cluster.hasNodeExited() || violations.contains(Property.PROGRESS);
    }

    /** Checks that a valid request outside the model was not rejected, or left in doubt before the first fault. */
    void checkFailure(String subject, KvException failure) {
        String description = subject + " failed with " + failure.code() + ": " + failure.getMessage();
        if (failure.outcome() == KvException.Outcome.UNKNOWN && !faults.hasFaultBegun()) {
            violations.add(Property.UNKNOWN_OUTCOME, description);
        } else if (!failure.code().retryable()) {
            violations.add(Property.MODEL, description);
        }
    }

    /**
     * Checks that a completed request was not rejected, left in doubt or timed out without a reason.
     *
     * @param isOversubscribed whether the request may time out after a fault. An attempt that a stopped node or a deposed
     *     leader has received stays in doubt, and its retry may not reach the head of a long queue in time.
     */
    void checkOutcome(Request request, boolean isOversubscribed) {
        if (request.outcome() == Outcome.INVALID && !model.mayExceedSizeLimit(request.writes)) {
            violations.add(Property.MODEL, request.toString());
        }
        if (request.outcome() != Outcome.UNKNOWN) {
            return;
        }
        boolean isAfterFault = faults.hadFaultBefore(request.endNs());
        if (!isAfterFault && !request.writes.isEmpty()) {
            violations.add(Property.UNKNOWN_OUTCOME, request.toString());
        }
        boolean hasTimedOut = request.waitingTime().compareTo(Connection.GATEWAY_TIMEOUT) >= 0
                && faults.uptimeSince(request.startNs).compareTo(Connection.GATEWAY_TIMEOUT) >= 0;
        if (hasTimedOut && !(isAfterFault && isOversubscribed)) {
            violations.add(Property.PROGRESS, request.toString());
        }
    }
}
