package kvctl.storage.common;

import java.util.Objects;

/**
 * Identifies the node that owns a data directory. The identity is written when the directory is created and verified at
 * every startup, so that a node never uses another node's terms and votes (HAZARDS R19, D11).
 *
 * @param clusterId the id of the cluster
 * @param nodeName the free-form name of the node
 * @param nodeId the id of the node, starting at 1
 */
public record StorageIdentity(String clusterId, String nodeName, int nodeId) {
    public StorageIdentity {
        Objects.requireNonNull(clusterId);
        Objects.requireNonNull(nodeName);
    }

    /**
     * Checks that this identity, which was read from {@code location}, is the expected one.
     *
     * @throws StorageException if the data belongs to a different node or cluster
     */
    public void checkMatches(StorageIdentity expected, String location) {
        if (!equals(expected)) {
            throw new StorageException(
                    location + " belongs to " + this + ", not to " + expected + "; choose another directory");
        }
    }

    @Override
    public String toString() {
        return "node " + nodeName + " (id " + nodeId + ") of cluster " + clusterId;
    }
}
