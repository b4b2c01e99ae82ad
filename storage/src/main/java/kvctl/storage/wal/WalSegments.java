package kvctl.storage.wal;

/**
 * The fixed-size segment files of the {@link WriteAheadLog}. Files are preallocated and recycled, so a write changes
 * only file content and no metadata, which makes it the fastest kind of durable write. Error messages identify the
 * files by {@code toString()}.
 */
public interface WalSegments extends AutoCloseable {
    /** Returns the size of each segment file in bytes. */
    int segmentBytes();

    /** Returns the number of segment files. The files are numbered from 0. */
    int fileCount();

    /**
     * Reads the content of a segment file.
     *
     * @param target a buffer of the size of one file
     * @return the number of bytes read; the file has no data beyond this offset, and the rest of {@code target} is
     *     undefined
     */
    int read(int file, byte[] target);

    /** Returns true if a file is shorter than it was created, which no crash can cause. The next write extends it. */
    default boolean isTruncated(int file) {
        return false;
    }

    /**
     * Writes bytes to a segment file. They are durable on return, but a crash during the write can leave any subset of
     * them.
     */
    void write(int file, int offset, byte[] bytes, int length);

    /** Returns true if there is ample disk space for more segment files. */
    boolean hasAmpleDiskSpace();

    /**
     * Creates another segment file, which is durable on return. Any thread may call this while the other files are in
     * use.
     *
     * @return the number of the new file
     */
    int addFile();

    /** Deletes the file with the highest number, or keeps it and returns false if another program has it open. */
    boolean deleteLastFile();

    /** Deletes all segment files permanently. */
    void deleteAllFiles();

    @Override
    void close();
}
