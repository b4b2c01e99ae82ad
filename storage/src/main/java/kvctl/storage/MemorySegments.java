package kvctl.storage;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * The in-memory {@link WalSegments} of a {@link MemoryDisk}. For fault injection, it can undo, corrupt and tear writes.
 */
final class MemorySegments implements Segments {
    private static final int SECTOR_BYTES = 512;

    /** The number of recent writes that can be undone or corrupted. */
    private static final int REMEMBERED = 16;

    /** The contents of the segment files. Each array grows on demand as data is written. */
    private final List<byte[]> files = new ArrayList<>();

    private final Deque<Write> last = new ArrayDeque<>();
    private int bytes;
    private final Runnable beforeWrite;
    private final Runnable beforeSync;
    private RandomGenerator tearing;

    /**
     * The undo record of one write.
     *
     * @param previousBytes the bytes that the write overwrote
     */
    private record Write(int file, int offset, byte[] before) {}

    /**
     * Creates the segments with hooks that run before each write and each sync. Either hook may throw to inject a
     * failure.
     */
    MemorySegments(Runnable beforeWrite, Runnable beforeSync) {
        this.beforeWrite = beforeWrite;
        this.beforeSync = beforeSync;
    }

    void copyTo(MemorySegments copy) {
        copy.bytes = bytes;
        files.forEach(file -> copy.files.add(file.clone()));
    }

    void bytes(int ofEach) {
        bytes = ofEach;
    }

    /** Simulates a power failure during the next write, so that only a random subset of its sectors is stored. */
    void tearNext(RandomGenerator random) {
        tearing = random;
    }

    /**
     * Undoes the most recent write.
     *
     * @return false if the write history is empty
     */
    boolean forget() {
        Write write = last.pollLast();
        if (write != null) {
            System.arraycopy(write.before, 0, files.get(write.file), write.offset, write.before.length);
        }
        return write != null;
    }

    /**
     * Flips one bit in a recent write; a {@code fromLast} of 0 selects the last write.
     *
     * @return false if that write is no longer in the history
     */
    boolean damage(int fromLast) {
        List<Write> writes = List.copyOf(last);
        if (fromLast >= writes.size()) {
            return false;
        }
        Write write = writes.get(writes.size() - 1 - fromLast);
        files.get(write.file)[write.offset + write.before.length - 1] ^= 1;
        return true;
    }

    @Override
    public int bytes() {
        return bytes;
    }

    @Override
    public int count() {
        return files.size();
    }

    @Override
    public int read(int file, byte[] target) {
        byte[] content = files.get(file);
        System.arraycopy(content, 0, target, 0, content.length);
        return content.length;
    }

    @Override
    public void write(int file, int offset, byte[] batch, int length) {
        beforeWrite.run();
        byte[] content = files.get(file);
        if (content.length < offset + length) {
            content = Arrays.copyOf(content, Math.min(bytes, Math.max(2 * content.length, offset + length)));
            files.set(file, content);
        }
        last.addLast(new Write(file, offset, Arrays.copyOfRange(content, offset, offset + length)));
        if (last.size() > REMEMBERED) {
            last.removeFirst();
        }
        if (tearing == null) {
            System.arraycopy(batch, 0, content, offset, length);
            beforeSync.run();
            return;
        }
        for (int at = 0; at < length; at += SECTOR_BYTES - (offset + at) % SECTOR_BYTES) {
            int end = Math.min(length, at + SECTOR_BYTES - (offset + at) % SECTOR_BYTES);
            System.arraycopy(batch, at, content, offset + at, tearing.nextBoolean() ? end - at : 0);
        }
        tearing = null;
        throw new IllegalStateException("injected power cut");
    }

    @Override
    public boolean hasRoom() {
        return true;
    }

    @Override
    public int add() {
        files.add(new byte[1 << 10]);
        return files.size() - 1;
    }

    @Override
    public void drop() {
        files.remove(files.size() - 1);
        last.removeIf(write -> write.file == files.size());
    }

    @Override
    public void clear() {
        files.clear();
        last.clear();
    }

    @Override
    public void close() {}
}
