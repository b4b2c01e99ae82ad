package kvctl.node.core;

import java.nio.ByteBuffer;
import kvctl.protocol.Feature;
import kvctl.protocol.Hello;
import kvctl.storage.NodeMetadata;
import kvctl.storage.common.StorageException;

/**
 * The durable record of the protocol version that a release needs to read this node's data. It is the version of the
 * newest {@link Feature} that the node has stored, and never decreases. Only the node's event loop thread raises it.
 */
public final class DataVersion {
    /**
     * The version of data without a record. Older features are not tracked, because ordinary puts use this one as soon
     * as all nodes support it.
     */
    static final int BASELINE = Feature.PUT_BATCHES.version();

    /** The node metadata key. Its value begins with the version as a u32, and later releases may append to that. */
    static final String METADATA_KEY = "data-version";

    private final NodeMetadata metadata;
    private volatile int version;

    DataVersion(NodeMetadata metadata) {
        this.metadata = metadata;
        this.version = read(metadata);
    }

    private static int read(NodeMetadata metadata) {
        byte[] stored = metadata.get(METADATA_KEY);
        return stored == null ? BASELINE : ByteBuffer.wrap(stored).getInt();
    }

    /**
     * Checks that this release can read a node's data.
     *
     * @throws StorageException if a newer release has stored something that this one cannot decode
     */
    public static void checkReadable(NodeMetadata metadata, String nodeName) {
        int needed = read(metadata);
        if (needed > Hello.VERSION) {
            throw new StorageException("the data of " + nodeName + " needs protocol version " + needed
                    + ", but this release supports only up to " + Hello.VERSION
                    + "; start the node with the newer release");
        }
    }

    int get() {
        return version;
    }

    /** Records that the data needs at least the given version. The record is durable on return. */
    void raiseTo(int needed) {
        if (needed > version) {
            metadata.put(
                    METADATA_KEY,
                    ByteBuffer.allocate(Integer.BYTES).putInt(needed).array());
            version = needed;
        }
    }
}
