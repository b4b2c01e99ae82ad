package kvctl.client;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** The immutable configuration of a client. {@link KvClient.Builder} describes each setting. */
record ClientConfig(
        List<String> endpoints,
        String clusterId,
        @Nullable NodeVerifier nodeVerifier,
        @Nullable StarvationMonitor starvationMonitor,
        String name,
        Credentials credentials,
        int colocatedNodeId,
        boolean bypassesSlowLocalReplica,
        long requestTimeoutMs,
        long failoverTimeoutMs,
        int maxInFlight,
        int maxWaiting,
        boolean giveUpWhenAllRefuse) {
    /**
     * The delay before the first retry. It doubles only on every second retry, so that a call does not keep waiting
     * long after an election has finished.
     */
    static final long INITIAL_BACKOFF_MS = 10;

    static final long MAX_BACKOFF_MS = 320;

    /**
     * The initial delay before retrying a request for a migrating shard that neither the source nor the target group
     * serves. It doubles on each retry.
     */
    static final long INITIAL_WRONG_GROUP_BACKOFF_MS = 5;

    static final long MAX_WRONG_GROUP_BACKOFF_MS = 50;

    /** The minimum interval between refreshes of the shard map. */
    static final long MIN_MAP_REFRESH_INTERVAL_MS = 50;

    /** The minimum delay before reconnecting to a node after its connection was refused or failed. */
    static final long RECONNECT_DELAY_MS = 50;

    /** The minimum interval between the end of a node's read probe and the start of the next. */
    static final long MIN_READ_PROBE_INTERVAL_MS = 200;

    ClientConfig {
        for (String endpoint : endpoints) {
            int schemeEnd = endpoint.indexOf("://");
            if (schemeEnd >= 0) {
                throw KvException.notAppliedError(
                        KvException.Code.BAD_REQUEST,
                        "Endpoint '" + endpoint + "' is not host:port. Leave out '"
                                + endpoint.substring(0, schemeEnd + 3) + "'.");
            }
            if (!isValidAddress(endpoint)) {
                throw KvException.notAppliedError(
                        KvException.Code.BAD_REQUEST, "Endpoint '" + endpoint + "' is not host:port.");
            }
        }
        if (endpoints.isEmpty()) {
            throw KvException.notAppliedError(KvException.Code.BAD_REQUEST, "A client needs at least one endpoint.");
        }
    }

    private static boolean isValidAddress(String endpoint) {
        int colon = endpoint.lastIndexOf(':');
        try {
            int port = colon < 1 ? 0 : Integer.parseInt(endpoint.substring(colon + 1));
            return port > 0 && port < 65536 && endpoint.indexOf('/') < 0 && endpoint.indexOf('@') < 0;
        } catch (NumberFormatException e) {
            return false;
        }
    }

    /**
     * Returns how long the client waits for a bootstrap endpoint before it also connects to the next one, while it has
     * no shard map. Connections are staggered because concurrent handshakes are slow, and would be slower still if
     * every client connected to all nodes at once.
     */
    long endpointStaggerDelayMs() {
        return credentials.usesTls() ? 500 : 100;
    }
}
