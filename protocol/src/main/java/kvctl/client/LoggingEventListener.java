package kvctl.client;

import java.lang.System.Logger.Level;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.StringJoiner;
import java.util.function.LongSupplier;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/**
 * Logs a client's events to a {@link System.Logger}. A failed node and an outage each produce one warning, and one
 * message at INFO when they end. Retries and repeated connection failures are logged at DEBUG. All messages are
 * rate-limited, and none contains a key, a value or a token. It is confined to the transport's event loop.
 */
final class LoggingEventListener extends ClientEventListener {
    static final String LOGGER_NAME = "kvctl.client";

    private static final long MINUTE_MS = 60_000;

    /** The limit for each node, and for outages. It applies when failures alternate with recoveries. */
    private static final int MAX_WARNINGS_PER_MINUTE = 3;

    private static final int MAX_DEBUG_MESSAGES_PER_SECOND = 10;

    /** The errors that indicate a problem of the cluster or the network, and not of the request. */
    private static final Set<KvException.Code> OUTAGE_CODES = EnumSet.of(
            KvException.Code.UNREACHABLE,
            KvException.Code.NO_LEADER,
            KvException.Code.NO_QUORUM,
            KvException.Code.TIMED_OUT,
            KvException.Code.BUSY,
            KvException.Code.UNKNOWN);

    private final System.Logger logger;
    private final LongSupplier clockMs;
    private final long failoverTimeoutMs;
    private final RateLimiter debugLimiter = new RateLimiter(MAX_DEBUG_MESSAGES_PER_SECOND, 1000);
    private final RateLimiter outageLimiter = new RateLimiter(MAX_WARNINGS_PER_MINUTE, MINUTE_MS);
    private final RateLimiter blockedThreadLimiter = new RateLimiter(MAX_WARNINGS_PER_MINUTE, MINUTE_MS);
    private final Map<String, RateLimiter> limitersByNode = new HashMap<>();

    /** The nodes that have not responded since a warning about them, by name, or by address if it is unknown. */
    private final Set<String> failedNodes = new HashSet<>();

    /**
     * The groups whose calls have failed in the current outage, and have not succeeded since. The value is true if only
     * calls that any replica may serve have failed. Otherwise the success of such a call does not end the outage.
     */
    private final Map<Integer, Boolean> failingGroups = new HashMap<>();

    private long lastOutageWarningMs;
    private long lastRecoveryMs = Long.MIN_VALUE;
    private long failedCallCount;

    /**
     * Creates a listener for one client.
     *
     * @param failoverTimeoutMs the time that a call must have waited for its failure to count as an outage
     */
    LoggingEventListener(System.Logger logger, LongSupplier clockMs, long failoverTimeoutMs) {
        this.logger = logger;
        this.clockMs = clockMs;
        this.failoverTimeoutMs = failoverTimeoutMs;
    }

    @Override
    public void onNodeResponded(NodeLink node) {
        if (!failedNodes.isEmpty() && failedNodes.removeAll(List.of(node.name, node.address))) {
            log(Level.INFO, "Node " + node.nameAndAddress() + " is reachable again.", null);
        }
    }

    @Override
    public void onConnectionFailed(NodeLink node, ConnectionManager connections) {
        reportNodeFailure(node, node.problem, connections);
    }

    @Override
    public void onUnresponsiveLeaderReplaced(NodeLink node, ConnectionManager connections) {
        reportNodeFailure(node, "did not respond and has been replaced", connections);
    }

    @Override
    public void onClusterReplaced(NodeLink endpoint) {
        log(
                Level.WARNING,
                "The endpoint " + endpoint.dialedAddress
                        + " now belongs to another cluster with the same name. Requests go to that cluster.",
                null);
    }

    private void reportNodeFailure(NodeLink node, String problem, ConnectionManager connections) {
        if (limitersByNode.size() > 2 * connections.allLinks().size()) {
            forgetRemovedNodes(connections);
        }
        long nowMs = clockMs.getAsLong();
        boolean isWarning = !failedNodes.contains(node.name)
                && !failedNodes.contains(node.address)
                && limitersByNode
                        .computeIfAbsent(node.name, name -> new RateLimiter(MAX_WARNINGS_PER_MINUTE, MINUTE_MS))
                        .tryAcquire(nowMs);
        if (isWarning) {
            failedNodes.add(node.name);
        }
        if (isWarning || shouldLogDebug()) {
            String message = "Node " + node.nameAndAddress() + describeLeadership(node, connections) + " " + problem;
            log(isWarning ? Level.WARNING : Level.DEBUG, ClientErrors.stripFinalPeriod(message) + ".", null);
        }
    }

    private void forgetRemovedNodes(ConnectionManager connections) {
        Set<String> current = new HashSet<>();
        for (NodeLink link : connections.allLinks()) {
            current.add(link.name);
            current.add(link.address);
        }
        limitersByNode.keySet().retainAll(current);
        failedNodes.retainAll(current);
    }

    /** Returns a phrase such as " (leader of g1, g2)", or an empty string if the node leads no group. */
    private static String describeLeadership(NodeLink node, ConnectionManager connections) {
        StringJoiner names = new StringJoiner(", ", " (leader of ", ")").setEmptyValue("");
        ShardMap map = connections.shardMap();
        if (map != null && node.nodeId != 0) {
            for (ShardMap.Group group : map.dataGroups()) {
                if (connections.cachedLeaderId(group.groupId()) == node.nodeId) {
                    names.add(group.name());
                }
            }
        }
        return names.toString();
    }

    @Override
    void onRetry(Call call, NodeLink node) {
        if (shouldLogDebug()) {
            log(
                    Level.DEBUG,
                    "Retrying " + call.operationName + " at " + node.name + ", attempt " + call.attempts
                            + describeLastRejection(call) + ".",
                    null);
        }
    }

    @Override
    void onCallFailed(Call call, KvException failure, ConnectionManager connections) {
        long nowMs = clockMs.getAsLong();
        long waitedMs = nowMs - call.startedMs;
        if (!reflectsAvailability(call) || !OUTAGE_CODES.contains(failure.code()) || waitedMs < failoverTimeoutMs) {
            return;
        }
        boolean isNewOutage = failingGroups.isEmpty();
        if (isNewOutage && call.startedMs < lastRecoveryMs) {
            return; // The call spent part of its timeout in the previous outage.
        }
        if (isNewOutage || nowMs - lastOutageWarningMs >= MINUTE_MS) {
            if (!outageLimiter.tryAcquire(nowMs)) {
                return;
            }
            // A group that is no longer used would otherwise keep the outage from ending.
            failingGroups.clear();
            lastOutageWarningMs = nowMs;
            ShardMap.Group group = connections.group(call.groupId);
            log(
                    Level.WARNING,
                    "Requests are failing: " + call.operationName + (group == null ? "" : " in group " + group.name())
                            + " failed with " + failure.code() + " after " + ClientErrors.formatSeconds(waitedMs)
                            + describeLastRejection(call) + ".",
                    null);
        }
        failedCallCount = isNewOutage ? 1 : failedCallCount + 1;
        failingGroups.merge(call.groupId, call.allowsAnyReplica(), Boolean::logicalAnd);
    }

    @Override
    void onCallSucceeded(Call call) {
        if (failingGroups.isEmpty() || !reflectsAvailability(call)) {
            return;
        }
        failingGroups.keySet().removeIf(groupId -> groupId < 0); // These calls failed before they reached a group.
        if (!call.allowsAnyReplica() || failingGroups.getOrDefault(call.groupId, false)) {
            failingGroups.remove(call.groupId);
        }
        if (failingGroups.isEmpty()) {
            lastRecoveryMs = clockMs.getAsLong();
            log(Level.INFO, "Requests are succeeding again. At least " + failedCallCount + " failed.", null);
        }
    }

    /** Returns false for requests to one particular node, and for the client's own requests for the shard map. */
    private static boolean reflectsAvailability(Call call) {
        return !call.isPinnedToNode() && !(call.internal && call.groupId == Call.NO_GROUP);
    }

    @Override
    void onTransportFailure(Throwable cause) {
        log(Level.ERROR, "The client has stopped because of an internal error.", cause);
    }

    /** Logs where the I/O thread is blocked. Only the watchdog's thread calls this method. */
    void onIoThreadBlocked(StackTraceElement[] stack) {
        if (blockedThreadLimiter.tryAcquire(clockMs.getAsLong())) {
            Exception location = new Exception("The stack of the client's I/O thread");
            location.setStackTrace(stack);
            log(
                    Level.WARNING,
                    "The client's I/O thread has been blocked for "
                            + ClientErrors.formatSeconds(IoThreadWatchdog.WARNING_DELAY_MS)
                            + ", which suspends all requests, timeouts and locks. Run slow callbacks on another thread,"
                            + " for example with thenAcceptAsync.",
                    location);
        }
    }

    private static String describeLastRejection(Call call) {
        return call.lastRejectionCode == null ? "" : " (last response: " + call.lastRejectionCode + ")";
    }

    private boolean shouldLogDebug() {
        return logger.isLoggable(Level.DEBUG) && debugLimiter.tryAcquire(clockMs.getAsLong());
    }

    private void log(Level level, String message, @Nullable Throwable cause) {
        try {
            logger.log(level, message, cause);
        } catch (RuntimeException e) {
            // A faulty log handler must not stop the client's event loop.
        }
    }

    /** A fixed-window rate limiter. */
    private static final class RateLimiter {
        private final int maxPermits;
        private final long windowMs;
        private long windowEndMs = Long.MIN_VALUE;
        private int usedPermits;

        RateLimiter(int maxPermits, long windowMs) {
            this.maxPermits = maxPermits;
            this.windowMs = windowMs;
        }

        boolean tryAcquire(long nowMs) {
            if (nowMs >= windowEndMs) {
                windowEndMs = nowMs + windowMs;
                usedPermits = 0;
            }
            if (usedPermits == maxPermits) {
                return false;
            }
            usedPermits++;
            return true;
        }
    }
}
