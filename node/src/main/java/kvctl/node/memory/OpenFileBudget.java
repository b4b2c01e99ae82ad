package kvctl.node.memory;

import kvctl.storage.common.OpenFileLimit;

/**
 * Divides a process's limit on open files, so that clients cannot take the file descriptors that a node needs for its
 * tables, logs and peers (HAZARDS D23).
 */
public record OpenFileBudget(long openFileLimit) {
    /** The limit on unauthenticated connections that hold buffers. An unfinished TLS handshake holds about 50 KB. */
    public static final int MAX_UNAUTHENTICATED = 256;

    private static final int MAX_RESERVED = 64;
    private static final int MAX_PEER_SOCKETS = 192;

    /** The JVM's own files, the selectors, and the files of the write-ahead log. */
    private static final int FIXED_FILES = 32;

    /** Returns the number of connections that may be open beyond {@link #maxConnections} before they authenticate. */
    public int maxUnauthenticated() {
        return (int) Math.max(1, Math.min(MAX_UNAUTHENTICATED, openFileLimit / 8));
    }

    /** Returns the number of connections that a full node still accepts for administration. */
    public int maxReserved() {
        return (int) Math.max(1, Math.min(MAX_RESERVED, openFileLimit / 32));
    }

    /** Returns the number of client connections that the remaining descriptors allow. */
    public int maxConnections() {
        long otherFiles = FIXED_FILES
                + OpenFileLimit.maxTableFiles(openFileLimit)
                + Math.min(MAX_PEER_SOCKETS, openFileLimit / 10)
                + maxUnauthenticated()
                + maxReserved();
        return (int) Math.max(1, Math.min(Integer.MAX_VALUE, openFileLimit - otherFiles));
    }
}
