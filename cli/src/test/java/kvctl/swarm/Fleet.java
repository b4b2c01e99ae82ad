package kvctl.swarm;

/**
 * The parameters of a fleet: many clients that each hold a connection or a watch, and send nothing.
 *
 * @param keyWatches the number of native watches of one key
 * @param prefixWatches the number of native watches of all keys of the {@link ChangeFeed}
 * @param keys the number of keys and channels over which the watches and subscriptions are spread
 * @param resumesWatches whether watches are started from the current versions of keys after the load
 */
record Fleet(int keyWatches, int prefixWatches, Sockets sockets, int keys, boolean resumesWatches) {
    static final Fleet NONE = new Fleet(0, 0, new Sockets(0, 0, 0, 1, false), 1, false);

    /**
     * The clients that have a socket of their own.
     *
     * @param httpWatches the number of HTTP watches, half of a key and half of the prefix
     * @param subscribers the number of RESP subscribers, half of a channel and half of a pattern
     * @param idleConnections the number of idle connections, a third in each protocol
     * @param nodes the number of nodes over which the sockets are spread
     * @param startsUploads whether idle connections begin large writes, which they never finish, before the heap check
     */
    record Sockets(int httpWatches, int subscribers, int idleConnections, int nodes, boolean startsUploads) {}

    @Override
    public String toString() {
        return keyWatches + " key watches, " + prefixWatches + " prefix watches, " + sockets.httpWatches()
                + " HTTP watches, " + sockets.subscribers() + " subscribers and " + sockets.idleConnections()
                + " idle connections on " + sockets.nodes() + " nodes, " + keys + " keys"
                + (sockets.startsUploads() ? ", unfinished uploads" : "") + (resumesWatches ? ", resumed watches" : "");
    }
}
