package kvctl.raft;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The replicated state machine of a Raft group. It must be deterministic: results and the new state depend only on the
 * previous state and the entries (HAZARDS R15). It is used only by the node's event loop. Any exception stops the node
 * (HAZARDS R18).
 */
public interface StateMachine {
    /**
     * Returns the index of the last applied entry, or 0 for a new group. The index is stored in the same transaction as
     * the entry's effects (HAZARDS D1).
     */
    long lastApplied();

    /** Returns the term of the entry at {@link #lastApplied()}, or 0 for a new group. */
    long lastAppliedTerm();

    /**
     * Applies consecutive entries that start immediately after {@link #lastApplied()}. Called inside
     * {@link RaftStore#applyAtomically}. No-op entries only advance the last applied index.
     *
     * @return one result per applied entry for its proposer, or null for a no-op. If the batch is expensive, the state
     *     machine may stop after any entry; it receives the rest in the next event-loop iteration
     */
    List<Object> apply(List<Entry> entries);

    /**
     * Returns the number of commands that the command of one entry combines. Log compaction counts the entry that many
     * times, so that its thresholds do not depend on batching.
     */
    default int countCommands(byte[] command) {
        return 1;
    }

    /** Returns whether a command is a piece of a bulk copy, of which the log retains less than of other commands. */
    default boolean isBulkCopy(byte[] command) {
        return false;
    }

    /**
     * Opens an immutable point-in-time view of the state to send to a follower. This must be cheap. The caller closes
     * the view.
     */
    SnapshotSource openSnapshot();

    /** Starts receiving a snapshot. The current state stays in use until {@link SnapshotSink#install()} is called. */
    SnapshotSink startReceivingSnapshot(long lastIncludedIndex, long lastIncludedTerm);

    /** An open snapshot that is read in chunks, at the pace of the follower that receives it. */
    interface SnapshotSource extends AutoCloseable {
        long lastIncludedIndex();

        long lastIncludedTerm();

        /**
         * Reads the next chunk of the snapshot, of roughly {@code maxBytes} at most. Returns an empty array at the end,
         * or null if the snapshot was open for too long and has expired (HAZARDS D16).
         */
        byte @Nullable [] read(int maxBytes);

        /** Starts to fetch the next chunk, and returns whether {@link #read} can now run without waiting for a disk. */
        default boolean prepareRead(int maxBytes) {
            return true;
        }

        /**
         * Retains entries that follow the snapshot and are about to be compacted from the log, so that the follower
         * does not need a second snapshot. They must be stored on disk, because they may not fit in memory. Each call
         * continues where the previous one ended. Never called inside {@link RaftStore#applyAtomically}.
         */
        void retainEntries(List<Entry> entries);

        /**
         * Returns retained entries starting at {@code index}, limited to {@code maxBytes} but at least one. Returns an
         * empty list if that entry was not retained.
         */
        List<Entry> readRetainedEntries(long index, long maxBytes);

        @Override
        void close();
    }

    /**
     * Receives a snapshot from the leader. Memory use is bounded because chunks are written to the store as they
     * arrive.
     */
    interface SnapshotSink {
        /** Appends the next chunk, exactly as {@link SnapshotSource#read} returned it on the leader. */
        void write(byte[] chunk);

        /**
         * Starts to make the complete snapshot durable, and returns whether {@link #install} can now run without waiting
         * for a disk. Called repeatedly, outside a transaction. From the first call on, a crash may leave the snapshot
         * installed.
         */
        default boolean prepareInstall() {
            return true;
        }

        /**
         * Replaces the state machine's state with the received snapshot, whose last included index becomes the last
         * applied index. Called by {@link RaftStore#save} inside its commit.
         */
        void install();

        /** Discards the snapshot chunks received so far. */
        void abort();
    }
}
