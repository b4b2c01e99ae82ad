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
 * The logs of all groups of a node, one behind the other in numbered segments. What a turn adds is written as one batch, and is
 * durable with that write. It is read at the start only.
 *
 * <p>One batch is under way at a time, so only the last one can be torn by a crash, and nobody was told of it. Each batch says
 * where the one before ended: what can't be read before that is damage (HAZARDS D10). A batch also holds its own position, and its
 * sum covers a number of this journal, so that nothing that is left in a file from earlier is taken for new.
 */
public final class Journal {
    /** Gets what is in a journal, in the order in which it was added. */
    interface Reader {
        default void promise(int groupId, HardState hardState) {}

        /** @param prevLogTerm term of the entry before it */
        default void entry(int groupId, long prevLogTerm, Entry entry, long segment) {}

        /** The log holds this entry, or begins anew behind it. */
        default void start(int groupId, LogStart start) {}

        default void forget(int groupId) {}

        /** Here something is missing that was durable. */
        default void damage() {}
    }

    /** Length, CRC32C, position, end of the batch before, first segment that was needed. */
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

    /** A buffer that has grown beyond this for large entries is given up when none come any more. */
    private static final int BUFFER_BYTES = 1 << 20;

    /** Segments that stay though the state holds all of them: for followers that are a little behind at a start. */
    private static final int KEPT_SEGMENTS = 1;

    private final Segments files;
    private final Executor worker;
    private final long salt;
    private final CRC32C crc = new CRC32C();

    /** Files by the numbers of their segments. */
    private final TreeMap<Long, Integer> segments = new TreeMap<>();

    private final Deque<Integer> free = new ArrayDeque<>();

    /** Free when a batch has said that they are not needed: or, if the next one is torn, they would look like damage. */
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
     * @param salt that no other journal has
     * @param worker makes files before they are used
     */
    public Journal(Segments files, long salt, Executor worker) {
        this.files = files;
        this.salt = salt;
        this.worker = worker;
    }

    // ---- reading

    /**
     * Reads everything; to be called once, first.
     *
     * @param after a new journal begins behind this position
     * @return false if something is missing that was durable and that the state may need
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

    /** @param bytes of a file, to read into @return up to where something is missing; 0 if nothing is */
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
     * Entries of a group from an index on that are in the journal already, read again.
     *
     * @throws StorageException if something was damaged since: what is behind it must not be taken for the end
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
     * Where the first sound batch begins; -1 if there is none.
     *
     * @param limit where it ends at the latest
     * @param number of the segment; 0: of any
     */
    private int find(byte[] bytes, int from, int limit, long number) {
        int at = from;
        while (at <= limit - HEADER_BYTES) {
            long position = position(bytes, at);
            if (position == 0 && (long) LONG.get(bytes, at + 16) == 0) {
                // No position that begins in between can be other than 0.
                at = Math.max(at + 9, behindZeros(bytes, at + 24, limit) - 15);
            } else if (isOf(position, number, at) && isSound(bytes, at, limit)) {
                return at;
            } else {
                at++;
            }
        }
        return -1;
    }

    /** Most of a segment was never written to, and a start should not look at it byte by byte. */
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

    /** @param task adds what must be known when earlier segments are gone */
    void head(Runnable task) {
        head = task;
    }

    void promise(int groupId, HardState hardState) {
        record(PROMISE, groupId, 12).putLong(hardState.currentTerm()).putInt(hardState.votedFor());
    }

    /** The group's log holds this entry, or begins anew behind it. */
    void start(int groupId, LogStart start) {
        record(START, groupId, 16).putLong(start.index()).putLong(start.term());
    }

    /** Nothing that was added for the group before counts any more. */
    void forget(int groupId) {
        record(FORGET, groupId, 0);
    }

    /** The entry takes the place of all from its index on, unless it is there already. @return the segment that it is in */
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

    /** What is added from now on is in a new segment. */
    void next() {
        write();
        begin(segment + 1);
        head.run();
    }

    /** Writes what was added since the last time; durable on return. */
    void write() {
        if (batch.position() > HEADER_BYTES) {
            writeBatch();
            sealed = false;
        }
    }

    /** Says behind the last batch that it was durable, or its loss could not be told from a torn one. */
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
                // There may be room by now.
            }
        }
        return files.add();
    }

    private void prepareIfNone() {
        if (free.isEmpty() && files.hasRoom()) { // Otherwise the state will give up one before it is needed.
            spare = spare == null ? new BackgroundTask<>(files::add) : spare;
            worker.execute(spare);
        }
    }

    private long position() {
        return segment * files.bytes() + offset;
    }

    /** Up to there it is durable. */
    long end() {
        return end;
    }

    /** In which the next record will be. */
    long segment() {
        return segment;
    }

    /** Segments in use, also those that are only kept. */
    int size() {
        return segments.size();
    }

    /** The state holds everything before this segment, durably. */
    void release(long firstNeeded) {
        needed = Math.max(needed, firstNeeded);
        if (segments.firstKey() < needed - KEPT_SEGMENTS) {
            head.run(); // It may have changed since this segment was begun.
        }
        while (segments.firstKey() < needed - KEPT_SEGMENTS) {
            released.add(segments.pollFirstEntry().getValue());
        }
        while (free.size() > 1 && free.remove(files.count() - 1)) {
            files.drop();
        }
    }

    /** Bytes that it takes on the disk. */
    long bytes() {
        return (long) files.count() * files.bytes();
    }
}
