package kvctl.ops.importexport;

import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.Closeable;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.function.Consumer;
import kvctl.platform.PlatformFiles;
import kvctl.protocol.AbsoluteExpiry;
import kvctl.protocol.Response;

/**
 * A temporary file that holds one sorted run of rows for each shard, and merges the runs as an external sort does. An
 * export needs it to write its keys in order, because a node holds only a few snapshots open at a time.
 *
 * <p>Only the user can read the file, and the operating system deletes it even if the process is killed.
 */
public final class RowSpool implements Closeable {
    /** The read buffer of each run. It is small, because a cluster may have thousands of shards. */
    private static final int RUN_BUFFER_BYTES = 4 << 10;

    private final FileChannel file;
    private final DataOutputStream out;
    private final Map<Integer, Run> runs = new HashMap<>();

    /** The location of one page of rows in the file. */
    private record Segment(long start, long end) {}

    public RowSpool(Path directory) throws IOException {
        file = FileChannel.open(
                PlatformFiles.createPrivateTempFile(directory, "kvctl-export.", ".part"),
                StandardOpenOption.READ,
                StandardOpenOption.WRITE,
                StandardOpenOption.DELETE_ON_CLOSE);
        out = new DataOutputStream(new BufferedOutputStream(Channels.newOutputStream(file), 64 << 10));
    }

    /** Appends rows to a shard's run. Their keys must be sorted, and follow the keys that the run already has. */
    void append(int shard, List<Response.Row> rows) throws IOException {
        if (rows.isEmpty()) {
            return;
        }
        long start = file.position();
        for (Response.Row row : rows) {
            out.writeInt(row.key().length);
            out.write(row.key());
            out.writeInt(row.value().length);
            out.write(row.value());
            out.writeLong(row.version());
            out.writeLong(row.ttlMs());
        }
        out.flush();
        Run run = runs.computeIfAbsent(shard, _ -> new Run());
        run.segments.add(new Segment(start, file.position()));
        run.remainingRows += rows.size();
        run.hasTtls |= Response.Row.anyEnds(rows);
        run.hasAbsoluteExpiry |= AbsoluteExpiry.isUsedBy(rows);
    }

    /** Forgets the rows of a shard, so that it can be read again. */
    void discard(int shard) {
        runs.remove(shard);
    }

    public long rowCount() {
        return runs.values().stream().mapToLong(run -> run.remainingRows).sum();
    }

    public boolean hasTtls() {
        return runs.values().stream().anyMatch(run -> run.hasTtls);
    }

    public boolean hasAbsoluteExpiry() {
        return runs.values().stream().anyMatch(run -> run.hasAbsoluteExpiry);
    }

    /** Removes all rows and passes them to the consumer in key order. Only one value is in memory at a time. */
    public void drainInKeyOrder(Consumer<Response.Row> consumer) throws IOException {
        record Head(byte[] key, Run run, DataInputStream in) {}
        PriorityQueue<Head> heads = new PriorityQueue<>(Comparator.comparing(Head::key, Arrays::compareUnsigned));
        for (Run run : runs.values()) {
            DataInputStream in = new DataInputStream(new BufferedInputStream(run, RUN_BUFFER_BYTES));
            heads.add(new Head(readBytes(in), run, in));
        }
        while (!heads.isEmpty()) {
            Head head = heads.remove();
            DataInputStream in = head.in();
            consumer.accept(new Response.Row(head.key(), readBytes(in), in.readLong(), in.readLong()));
            if (--head.run().remainingRows > 0) {
                heads.add(new Head(readBytes(in), head.run(), in));
            }
        }
    }

    private static byte[] readBytes(DataInputStream in) throws IOException {
        byte[] bytes = new byte[in.readInt()];
        in.readFully(bytes);
        return bytes;
    }

    @Override
    public void close() throws IOException {
        file.close();
    }

    /** The rows of one shard, as a stream over their segments of the file. */
    private final class Run extends InputStream {
        private final Deque<Segment> segments = new ArrayDeque<>();
        private long remainingRows;
        private boolean hasTtls;
        private boolean hasAbsoluteExpiry;

        @Override
        public int read(byte[] bytes, int offset, int length) throws IOException {
            Segment segment = segments.poll();
            if (segment == null) {
                return -1;
            }
            int wanted = (int) Math.min(length, segment.end() - segment.start());
            int count = file.read(ByteBuffer.wrap(bytes, offset, wanted), segment.start());
            if (segment.start() + count < segment.end()) {
                segments.addFirst(new Segment(segment.start() + count, segment.end()));
            }
            return count;
        }

        @Override
        public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
        }
    }
}
