package kvctl.storage;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Executor;
import java.util.zip.CRC32C;
import kvctl.raft.Entry;
import kvctl.raft.HardState;
import kvctl.raft.Invariant;
import kvctl.raft.Store.LogStart;

/**
 * The write-ahead log (WAL) that all Raft groups of a node share, stored in numbered segments in the {@code journal}
 * directory. The records of one event-loop iteration are written as one batch, which is durable when the write returns.
 * The WAL is read at startup, and afterwards only by {@link #readEntries}.
 *
 * <p>Only one batch is in flight at a time, so a crash can tear only the last batch, which was never acknowledged. Each
 * batch records where the previous one ended, and unreadable data before that position is corruption (HAZARDS D10). A
 * batch also contains its own position, and its checksum includes a salt that is unique to this WAL, so stale data in a
 * recycled file is never mistaken for new data.
 */
public final class Journal {
    /** Receives the records of the write-ahead log during replay, in the order in which they were appended. */
    interface Reader {
        default void promise(int groupId, HardState hardState) {}

        /**
         * Receives a log entry of a group.
         *
         * @param prevLogTerm the term of the preceding entry
         */
        default void entry(int groupId, long prevLogTerm, Entry entry, long segment) {}

        /** Receives a log start record: the group's log either contains this entry or restarts after it. */
        default void start(int groupId, LogStart start) {}

        default void forget(int groupId) {}

        /** Signals that data which was once durable is corrupt or missing at this point of the write-ahead log. */
        default void damage() {}
    }

    /** The size of a batch header: length, CRC32C, position, end of the previous batch, and first needed segment. */
    private static final int HEADER_BYTES = 4 + 4 + 8 + 8 + 8;

    private static final VarHandle LONG = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);
    private static final VarHandle INT = MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.BIG_ENDIAN);

    private static final byte[] ZEROS = new byte[1 << 10];

    private static final byte PROMISE = 1;
    private static final byte START = 2;
    private static final byte FORGET = 3;
    private static final byte NOOP = 4;
    private static final byte COMMAND = 5;
    private static final byte MEMBERS = 6;

    /** A batch buffer that has grown beyond this size for large entries is shrunk once batches are small again. */
    private static final int BUFFER_BYTES = 1 << 20;

    /**
     * The number of fully applied segments that are retained, so that slightly lagging followers can catch up after a
     * restart.
     */
    private static final int KEPT_SEGMENTS = 1;

    private final Segments files;
    private final Executor worker;
    private final long salt;
    private final CRC32C crc = new CRC32C();

    /** Maps the number of each segment in use to the number of the file that stores it. */
    private final TreeMap<Long, Integer> segments = new TreeMap<>();

    private final Deque<Integer> free = new ArrayDeque<>();

    /**
     * Files of released segments. They can be reused only after a batch has recorded that they are no longer needed.
     * Otherwise, if the next batch were torn, the missing segments would look like corruption.
     */
    private final List<Integer> released = new ArrayList<>();

    private BackgroundTask<Integer> spare;
    private Runnable head = () -> {};
    private ByteBuffer batch = ByteBuffer.allocate(64 << 10).position(HEADER_BYTES);
    private long segment;
    private int offset;
    private long end;
    private long needed;
    private boolean sealed = true;

    /**
     * Creates a write-ahead log on the given segment files.
     *
     * @param salt a checksum salt that no other write-ahead log uses
     * @param worker the executor that preallocates segment files
     */
    public Journal(Segments files, long salt, Executor worker) {
        this.files = files;
        this.salt = salt;
        this.worker = worker;
    }

    // ---- reading

    /**
     * Replays the whole write-ahead log to the listener. Must be called once, before any other operation.
     *
     * @param minPosition if there are no records, the new log starts after this position
     * @return false if data that was durable, and that the state machines may need, is missing
     */
    boolean read(Reader reader, long after) {
        byte[] bytes = new byte[files.count() == 0 ? 0 : files.bytes()];
        for (int file = 0; file < files.count(); file++) {
            int first = find(bytes, 0, files.read(file, bytes), 0);
            if (first < 0 || segments.putIfAbsent(position(bytes, first) / files.bytes(), file) != null) {
                free.add(file);
            }
        }
        if (segments.isEmpty()) {
            needed = after / files.bytes() + 1;
            begin(needed);
            end = position();
            return true;
        }
        long damagedUpTo = replay(reader, bytes);
        prepareIfNone();
        return segments.firstKey() <= needed && damagedUpTo <= needed * files.bytes();
    }

    /**
     * Passes the records of all segments to the listener.
     *
     * @param bytes a read buffer of the size of one segment
     * @return the position at which the last corrupt or missing range ends, or 0 if there is none
     */
    private long replay(Reader reader, byte[] bytes) {
        long damagedUpTo = 0;
        end = segments.firstKey() * files.bytes();
        for (Map.Entry<Long, Integer> each : segments.entrySet()) {
            segment = each.getKey();
            offset = 0;
            int limit = files.read(each.getValue(), bytes);
            for (int at = find(bytes, 0, limit, segment); at >= 0; at = find(bytes, offset, limit, segment)) {
                ByteBuffer found = ByteBuffer.wrap(bytes, at, length(bytes, at));
                long before = found.getLong(at + 16);
                if (before > end) {
                    damagedUpTo = before;
                    reader.damage();
                }
                needed = Math.max(needed, found.getLong(at + 24));
                decode(found.position(at + HEADER_BYTES), reader);
                offset = found.limit();
                end = position();
            }
        }
        return damagedUpTo;
    }

    /**
     * Reads a group's entries, starting at index {@code from}, back from the write-ahead log.
     *
     * @throws StorageException if the log was corrupted after startup, because the corruption must not be mistaken for
     *     the end of the log
     */
    List<Entry> entries(int groupId, long from) {
        GroupLog log = new GroupLog();
        Reader ofGroup = new Reader() {
            @Override
            public void entry(int id, long prevLogTerm, Entry entry, long in) {
                if (id == groupId && entry.index() >= from) {
                    log.read(prevLogTerm, entry, in, 0);
                }
            }
        };
        long last = end;
        if (replay(ofGroup, new byte[files.bytes()]) > needed * files.bytes() || end != last) {
            throw new StorageException(
                    files + " is damaged; start the node again, and it copies what is missing from the others");
        }
        return log.takeEntries();
    }

    /**
     * Returns the offset of the first valid batch at or after {@code from}, or -1 if there is none.
     *
     * @param limit the offset by which the batch must end
     * @param number the segment that the batch must belong to, or 0 for any segment
     */
    private int find(byte[] bytes, int from, int limit, long number) {
        int at = from;
        while (at <= limit - HEADER_BYTES) {
            long position = position(bytes, at);
            if (position == 0 && (long) LONG.get(bytes, at + 16) == 0) {
                // Skip the zeros: a position field that starts in this range would be 0, which is invalid.
                at = Math.max(at + 9, behindZeros(bytes, at + 24, limit) - 15);
            } else if (isOf(position, number, at) && isSound(bytes, at, limit)) {
                return at;
            } else {
                at++;
            }
        }
        return -1;
    }

    /**
     * Skips whole blocks of zeros and returns the offset after them. Most of a segment may be unwritten, and startup
     * should not scan it byte by byte.
     */
    private static int behindZeros(byte[] bytes, int from, int limit) {
        int at = from;
        while (at <= limit - ZEROS.length && Arrays.equals(bytes, at, at + ZEROS.length, ZEROS, 0, ZEROS.length)) {
            at += ZEROS.length;
        }
        return at;
    }

    private boolean isOf(long position, long number, int at) {
        return number > 0
                ? position == number * files.bytes() + at
                : position >> 48 == 0 && position > at && (position - at) % files.bytes() == 0;
    }

    private static int length(byte[] bytes, int at) {
        return (int) INT.get(bytes, at);
    }

    private static long position(byte[] bytes, int at) {
        return (long) LONG.get(bytes, at + 8);
    }

    private boolean isSound(byte[] bytes, int at, int limit) {
        int length = length(bytes, at);
        return length >= HEADER_BYTES && length <= limit - at && sum(bytes, at, length) == (int) INT.get(bytes, at + 4);
    }

    private int sum(byte[] bytes, int at, int length) {
        byte[] first = new byte[12];
        LONG.set(first, 0, salt);
        INT.set(first, 8, length);
        crc.reset();
        crc.update(first);
        crc.update(bytes, at + 8, length - 8);
        return (int) crc.getValue();
    }

    private void decode(ByteBuffer in, Reader reader) {
        while (in.hasRemaining()) {
            byte kind = in.get();
            int groupId = in.getInt();
            switch (kind) {
                case PROMISE -> reader.promise(groupId, new HardState(in.getLong(), in.getInt()));
                case START -> reader.start(groupId, new LogStart(in.getLong(), in.getLong()));
                case FORGET -> reader.forget(groupId);
                case NOOP, COMMAND, MEMBERS -> {
                    long prevLogTerm = in.getLong();
                    long index = in.getLong();
                    long term = in.getLong();
                    byte[] command = new byte[in.getInt()];
                    in.get(command);
                    reader.entry(groupId, prevLogTerm, new Entry(index, term, kind(kind), command), segment);
                }
                default ->
                    throw new StorageException("the journal has a record of kind " + kind
                            + ", which this release can't read; use the newer release");
            }
        }
    }

    // ---- writing

    /**
     * Sets the task that appends the preamble of each segment: the records that must survive when earlier segments are
     * released.
     */
    void head(Runnable task) {
        head = task;
    }

    void promise(int groupId, HardState hardState) {
        record(PROMISE, groupId, 12).putLong(hardState.currentTerm()).putInt(hardState.votedFor());
    }

    /** Appends a log start record, which says that the group's log either contains this entry or restarts after it. */
    void start(int groupId, LogStart start) {
        record(START, groupId, 16).putLong(start.index()).putLong(start.term());
    }

    /** Appends a record that invalidates all earlier records of the group. */
    void forget(int groupId) {
        record(FORGET, groupId, 0);
    }

    /**
     * Appends a log entry. On replay, it replaces all entries at or after its index, unless the log already contains
     * it.
     *
     * @return the number of the segment that contains the entry
     */
    long entry(int groupId, long prevLogTerm, Entry entry) {
        byte[] command = entry.command();
        record(record(entry.kind()), groupId, 28 + command.length)
                .putLong(prevLogTerm)
                .putLong(entry.index())
                .putLong(entry.term())
                .putInt(command.length)
                .put(command);
        return segment;
    }

    private static byte record(Entry.Kind kind) {
        return switch (kind) {
            case NOOP -> NOOP;
            case COMMAND -> COMMAND;
            case MEMBERS -> MEMBERS;
        };
    }

    private static Entry.Kind kind(byte record) {
        return record == NOOP ? Entry.Kind.NOOP : record == COMMAND ? Entry.Kind.COMMAND : Entry.Kind.MEMBERS;
    }

    private ByteBuffer record(byte kind, int groupId, int contentBytes) {
        int bytes = 5 + contentBytes;
        if (offset + batch.position() + bytes > files.bytes()) {
            next();
            Invariant.check(batch.position() + bytes <= files.bytes(), "a record fits in a segment", bytes, groupId);
        }
        if (batch.remaining() < bytes) {
            ByteBuffer larger = ByteBuffer.allocate(Math.max(2 * batch.capacity(), batch.position() + bytes));
            batch = larger.put(batch.flip());
        }
        return batch.put(kind).putInt(groupId);
    }

    /** Writes the pending batch and starts a new segment for all further records. */
    void next() {
        write();
        begin(segment + 1);
        head.run();
    }

    /** Writes the records appended since the last write as one batch, which is durable on return. */
    void write() {
        if (batch.position() > HEADER_BYTES) {
            writeBatch();
            sealed = false;
        }
    }

    /**
     * Writes an empty batch to prove that the previous batch was durable. Without it, corruption of that batch would be
     * indistinguishable from a torn write.
     */
    void seal() {
        if (!sealed && offset + HEADER_BYTES <= files.bytes()) {
            writeBatch();
            sealed = true;
        }
    }

    private void writeBatch() {
        int length = batch.position();
        batch.putInt(0, length).putLong(8, position()).putLong(16, end).putLong(24, needed);
        batch.putInt(4, sum(batch.array(), 0, length));
        files.write(segments.get(segment), offset, batch.array(), length);
        offset += length;
        end = position();
        free.addAll(released);
        released.clear();
        if (batch.capacity() > BUFFER_BYTES && length < batch.capacity() / 4) {
            batch = ByteBuffer.allocate(BUFFER_BYTES);
        }
        batch.clear().position(HEADER_BYTES);
    }

    private void begin(long number) {
        Integer file = free.poll();
        if (file == null) {
            file = makeFile();
        }
        segments.put(number, file);
        segment = number;
        offset = 0;
        prepareIfNone();
    }

    private int makeFile() {
        BackgroundTask<Integer> made = spare;
        spare = null;
        if (made != null) {
            try {
                return made.await();
            } catch (StorageException e) {
                // Preallocation failed. Retry below, because space may have been freed since.
            }
        }
        return files.add();
    }

    private void prepareIfNone() {
        if (free.isEmpty() && files.hasRoom()) { // If space is low, rely on a checkpoint to release a file in time.
            spare = spare == null ? new BackgroundTask<>(files::add) : spare;
            worker.execute(spare);
        }
    }

    private long position() {
        return segment * files.bytes() + offset;
    }

    /** Returns the position up to which the write-ahead log is durable. */
    long end() {
        return end;
    }

    /** Returns the number of the segment to which records are being appended. */
    long segment() {
        return segment;
    }

    /** Returns the number of segments in use, including those retained only for lagging followers. */
    int size() {
        return segments.size();
    }

    /**
     * Releases old segments for reuse, given that all entries before segment {@code firstNeeded} are durable in the
     * state machine tables.
     */
    void release(long firstNeeded) {
        needed = Math.max(needed, firstNeeded);
        if (segments.firstKey() < needed - KEPT_SEGMENTS) {
            head.run(); // The preamble may have changed since the current segment was started.
        }
        while (segments.firstKey() < needed - KEPT_SEGMENTS) {
            released.add(segments.pollFirstEntry().getValue());
        }
        while (free.size() > 1 && free.remove(files.count() - 1)) {
            files.drop();
        }
    }

    /** Returns the disk space that the segment files occupy, in bytes. */
    long bytes() {
        return (long) files.count() * files.bytes();
    }
}
