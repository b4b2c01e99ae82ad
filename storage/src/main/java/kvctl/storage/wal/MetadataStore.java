package kvctl.storage.wal;

import org.jspecify.annotations.Nullable;

/**
 * Stores the metadata that must survive when the node's logs and tables are lost or rolled back (HAZARDS D4), and that
 * is therefore outside the storage engine. It consists of two slots for the Raft hard state, the durability mark (the
 * position up to which the write-ahead log is durable), and small named values.
 */
public interface MetadataStore extends AutoCloseable {
    /** Returns the content of hard state slot 0 or 1, or null if the slot was never written or is unreadable. */
    byte @Nullable [] readHardStateSlot(int slot);

    /**
     * Durably replaces the content of one of the two hard state slots. A crash can leave this slot unreadable, but
     * never the other one.
     */
    void writeHardStateSlot(int slot, byte[] content);

    /** Returns the value stored under the name, or null if there is none. */
    byte @Nullable [] readValue(String name);

    /**
     * Replaces a named value durably. A crash leaves either the old or the new value, unless the disk is full: the value
     * may then be overwritten in place, so callers need a checksum and a second copy.
     */
    void writeValue(String name, byte[] content);

    /**
     * Returns the last position passed to {@link #recordSyncedWalPosition(long)}. After a power failure, the result may be as
     * old as the last {@link #syncDurabilityMark}. It is 0 if the mark is corrupt or missing.
     */
    long readSyncedWalPosition();

    /**
     * Records the position up to which the write-ahead log is durable. The mark survives a process crash, but not
     * necessarily a power failure.
     */
    void recordSyncedWalPosition(long position);

    /** Makes the recorded position survive a power failure. */
    default void syncDurabilityMark() {}

    @Override
    void close();
}
