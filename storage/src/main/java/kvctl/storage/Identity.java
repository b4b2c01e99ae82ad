package kvctl.storage;

import java.util.Objects;

/**
 * Identifies the node that owns a data directory. The identity is written when the directory is created and verified at
 * every startup, so that a node never uses another node's terms and votes (HAZARDS R19, D11).
 *
 * @param clusterId the id of the cluster
 * @param nodeName the free-form name of the node
 * @param nodeId the id of the node, starting at 1
 */
public record Identity(String clusterId, String nodeName, int nodeId) {
    public Identity {
        Objects.requireNonNull(clusterId);
        Objects.requireNonNull(nodeName);
    }

    /**
     * Checks that this identity, which was read from {@code location}, is the expected one.
     *
     * @throws StorageException if the data belongs to a different node or cluster
     */
    void checkIs(Identity expected, String where) {
        if (!equals(expected)) {
            throw new StorageException(
                    where + " belongs to " + this + ", not to " + expected + "; choose another directory");
        }
    }

    @Override
    public String toString() {
        return "node " + nodeName + " (id " + nodeId + ") of cluster " + clusterId;
    }
}
