package kvctl.storage.common;

import java.io.IOException;

/**
 * A fault injection hook between the storage and the operating system. The hook is invoked before each I/O operation
 * and can fail or delay it. It is used by tests and by nodes with injected disk faults, and may be called from any
 * thread.
 */
@FunctionalInterface
public interface DiskFaultHook {
    /** A hook that injects no faults. */
    DiskFaultHook NONE = operation -> {};

    /**
     * Runs before an I/O operation. An implementation may throw to fail the operation, or block to delay it.
     *
     * @param operation the name of the operation: {@code writeJournal} or {@code syncJournal} for the write-ahead log,
     *     {@code write} or {@code sync} for the tables, {@code writePromises} or {@code syncPromises} for the hard
     *     state and node metadata, or a less common name
     */
    void beforeIo(String operation) throws IOException;

    /** Runs before each read of a table file. An implementation may block to delay the read. */
    default void beforeRead() {}

    /** The code that performs an I/O operation, which {@link #interceptIo} may run or skip. */
    @FunctionalInterface
    interface IoOperation {
        void run() throws IOException;
    }

    /**
     * Runs an I/O operation after calling {@link #beforeIo}. Implementations override this method to skip the operation
     * or to observe its effect on the disk.
     */
    default void interceptIo(String operation, IoOperation body) throws IOException {
        beforeIo(operation);
        body.run();
    }

    /**
     * Returns the free disk space that the storage should see, which lets an implementation simulate a full disk.
     *
     * @param actualBytes the real free disk space
     */
    default long reportedFreeBytes(long actualBytes) {
        return actualBytes;
    }
}
