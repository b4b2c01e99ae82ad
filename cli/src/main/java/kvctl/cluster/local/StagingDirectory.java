package kvctl.cluster.local;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import kvctl.node.control.DiskWatermarks;
import kvctl.node.topology.Topology;
import kvctl.protocol.SizeText;
import kvctl.text.AtomicFile;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * Copies of nodes' files that are still being made. They count for nothing until they are whole and durable, and then get their
 * place in one step. One at a time: whoever makes it holds the cluster's lock.
 */
public final class StagingDirectory implements AutoCloseable {
    private static final int BLOCK_BYTES = 64 << 10;

    /** Smaller files are always copied again: of one that is mapped into memory the system does not tell each change. */
    private static final int LARGE_BYTES = 1 << 20;

    /** Of a file that changed later than that, the next change may leave no trace in its time. */
    private static final long SETTLED_MS = 2_000;

    private final ClusterDir cluster;
    private final ClusterDir folder;
    private final Runnable beforeEach;
    private final ByteBuffer block = ByteBuffer.allocateDirect(BLOCK_BYTES);
    private final ByteBuffer nothing = ByteBuffer.allocateDirect(BLOCK_BYTES);
    private final Map<Path, Long> written = new HashMap<>();

    /** @param beforeEach runs before each file; what it throws ends the work */
    public StagingDirectory(ClusterDir cluster, Runnable beforeEach) throws IOException {
        this.cluster = cluster;
        this.folder = new ClusterDir(Checkpoint.unfinished(cluster));
        this.beforeEach = beforeEach;
        ClusterDir.deleteTree(folder.root());
        ClusterDir.createDirectories(folder.root());
    }

    /**
     * Copies what the nodes have on the disk, but for their logs. Once more, it takes over what changed since: so most of it can be
     * copied while the nodes run, and only the rest while they stand still.
     */
    public void copyNodes(List<String> nodes) throws IOException {
        copyNodes(cluster, nodes, false);
    }

    /**
     * Makes it what is to take the cluster's place ({@link Swap}).
     *
     * @param topology of then, with the addresses of now
     */
    void fill(Checkpoint from, Topology topology) throws IOException {
        List<String> nodes =
                topology.present().stream().map(Topology.Node::name).toList();
        copyNodes(new ClusterDir(from.folder()), nodes, true);
        copyApplied(new ClusterDir(from.folder()));
        StoredTopology.write(folder, topology);
    }

    /** Gives it its name. */
    public void keepAs(Checkpoint checkpoint, Topology topology, Manifest manifest) throws IOException {
        copyApplied(cluster);
        StoredTopology.write(folder, topology);
        PropertyFiles.store(Checkpoint.manifestFile(folder.root()), manifest.toProperties());
        sync();
        moveTo(checkpoint.folder());
    }

    /** Bytes that the copies take. */
    public long bytes() {
        return written.values().stream().mapToLong(Long::longValue).sum();
    }

    Path root() {
        return folder.root();
    }

    /** Its files are durable already ({@link #sync}); on return, so is its place. */
    void moveTo(Path place) throws IOException {
        Files.move(folder.root(), place, StandardCopyOption.ATOMIC_MOVE);
        AtomicFile.sync(folder.root().getParent());
        AtomicFile.sync(place.getParent());
    }

    void sync() throws IOException {
        try (Stream<Path> paths = Files.walk(folder.root())) {
            for (Path path : (Iterable<Path>) paths::iterator) {
                AtomicFile.sync(path);
            }
        }
    }

    private void copyApplied(ClusterDir from) throws IOException {
        if (Files.exists(from.appliedFile())) {
            Files.copy(from.appliedFile(), folder.appliedFile(), StandardCopyOption.REPLACE_EXISTING);
        }
    }

    private void copyNodes(ClusterDir from, List<String> nodes, boolean whole) throws IOException {
        for (String node : nodes) {
            copyFolder(from.nodeDir(node), folder.nodeDir(node), from.logDir(node), whole);
        }
    }

    /** Makes {@code to} like {@code from}, without {@code but}. */
    private void copyFolder(Path from, Path to, Path but, boolean whole) throws IOException {
        ClusterDir.createDirectories(to);
        List<Path> found = paths(from);
        found.remove(but);
        for (Path path : found) {
            Path copy = to.resolve(path.getFileName());
            if (Files.isDirectory(path)) {
                copyFolder(path, copy, but, whole);
            } else {
                copyFile(path, copy, whole);
            }
        }
        for (Path copy : paths(to)) {
            if (Files.notExists(from.resolve(copy.getFileName()))) {
                ClusterDir.deleteTree(copy);
                written.remove(copy);
            }
        }
    }

    private static List<Path> paths(Path folder) throws IOException {
        List<Path> found = new ArrayList<>();
        try (DirectoryStream<Path> paths = Files.newDirectoryStream(folder)) {
            paths.forEach(found::add);
        } catch (NoSuchFileException e) {
            return found; // A node that never ran, or a folder that it has just deleted.
        }
        return found;
    }

    private void copyFile(Path from, Path to, boolean whole) throws IOException {
        beforeEach.run();
        try (FileChannel in = FileChannel.open(from, StandardOpenOption.READ)) {
            BasicFileAttributes now = Files.readAttributes(from, BasicFileAttributes.class);
            if (now.size() >= LARGE_BYTES
                    && written.containsKey(to)
                    && Files.getLastModifiedTime(to).equals(now.lastModifiedTime())
                    && Files.size(to) == now.size()) {
                return;
            }
            checkRoom(now.size());
            boolean isSettled = now.lastModifiedTime().toMillis() < System.currentTimeMillis() - SETTLED_MS;
            written.put(to, copy(in, to, whole));
            Files.setLastModifiedTime(to, isSettled ? now.lastModifiedTime() : FileTime.fromMillis(0));
        } catch (NoSuchFileException e) {
            return; // The node, which still runs, has just deleted it.
        }
    }

    /** What running nodes need to go on is not taken from them. */
    private void checkRoom(long bytes) throws IOException {
        long left = Files.getFileStore(folder.root()).getUsableSpace();
        if (left - bytes < DiskWatermarks.LITTLE_DISK_BYTES) {
            throw new UserException(
                    ExitCode.CONFIG,
                    "There is not enough space on the disk: " + SizeText.of(left) + " are free at " + cluster.root()
                            + ", and running nodes need " + SizeText.of(DiskWatermarks.LITTLE_DISK_BYTES) + " of that.",
                    "kvctl checkpoint list shows the size of each checkpoint");
        }
    }

    /**
     * Files are mostly filled with zeros for later. A checkpoint has holes there, which take no room; a node's own journal must not
     * have them, or each of its writes would have to find room first.
     *
     * @param whole without holes
     * @return bytes written
     */
    private long copy(FileChannel in, Path to, boolean whole) throws IOException {
        long at = 0;
        long bytes = 0;
        try (FileChannel out = FileChannel.open(
                to, StandardOpenOption.CREATE, StandardOpenOption.WRITE, StandardOpenOption.TRUNCATE_EXISTING)) {
            for (int length = in.read(block.clear()); length > 0; length = in.read(block.clear())) {
                block.flip();
                if (whole || !block.equals(nothing.clear().limit(length))) {
                    while (block.hasRemaining()) {
                        out.write(block, at + block.position());
                    }
                    bytes += length;
                }
                at += length;
            }
            if (out.size() < at) {
                out.write(nothing.clear().limit(1), at - 1); // As long as it was, also with a hole at its end.
            }
        }
        return bytes;
    }

    /** What did not get its place goes. */
    @Override
    public void close() throws IOException {
        ClusterDir.deleteTree(folder.root());
    }
}
