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
 * A temporary directory into which the nodes' files are copied while a checkpoint is saved or restored. The copy has no
 * effect until it is complete and durable; it is then moved into place by one atomic rename. A cluster has one staging
 * directory at a time, and its creator must hold the cluster's lock.
 */
public final class StagingDirectory implements AutoCloseable {
    private static final int BLOCK_BYTES = 64 << 10;

    /**
     * Files smaller than this are copied again on every pass, because the modification time of a memory-mapped file
     * does not reflect every change.
     */
    private static final int LARGE_BYTES = 1 << 20;

    /**
     * The minimum age of a modification time that can be trusted. If a file was modified more recently, another change
     * might leave its timestamp the same.
     */
    private static final long SETTLED_MS = 2_000;

    private final ClusterDir cluster;
    private final ClusterDir folder;
    private final Runnable beforeEach;
    private final ByteBuffer block = ByteBuffer.allocateDirect(BLOCK_BYTES);
    private final ByteBuffer nothing = ByteBuffer.allocateDirect(BLOCK_BYTES);
    private final Map<Path, Long> written = new HashMap<>();

    /**
     * Creates an empty staging directory, deleting any previous one.
     *
     * @param beforeEachFile runs before each file is copied; it can abort the copy by throwing
     */
    public StagingDirectory(ClusterDir cluster, Runnable beforeEach) throws IOException {
        this.cluster = cluster;
        this.folder = new ClusterDir(Checkpoint.unfinished(cluster));
        this.beforeEach = beforeEach;
        ClusterDir.deleteTree(folder.root());
        ClusterDir.createDirectories(folder.root());
    }

    /**
     * Copies the nodes' files, except their log output. A repeated call copies what has changed since the previous one,
     * so most data can be copied while the nodes run and only the rest while they are paused.
     */
    public void copyNodes(List<String> nodes) throws IOException {
        copyNodes(cluster, nodes, false);
    }

    /**
     * Fills the staging directory from a checkpoint, so that it can replace the cluster's files (see
     * {@link CheckpointRestore}).
     *
     * @param topology the checkpoint's topology, with the nodes' current addresses
     */
    void fill(Checkpoint from, Topology topology) throws IOException {
        List<String> nodes =
                topology.present().stream().map(Topology.Node::name).toList();
        copyNodes(new ClusterDir(from.folder()), nodes, true);
        copyApplied(new ClusterDir(from.folder()));
        StoredTopology.write(folder, topology);
    }

    /** Adds the topology and manifest, syncs all files, and renames the staging directory to the checkpoint's name. */
    public void keepAs(Checkpoint checkpoint, Topology topology, Manifest manifest) throws IOException {
        copyApplied(cluster);
        StoredTopology.write(folder, topology);
        PropertyFiles.store(Checkpoint.manifestFile(folder.root()), manifest.toProperties());
        sync();
        moveTo(checkpoint.folder());
    }

    /** Returns the number of bytes that the copied files occupy on disk. */
    public long bytes() {
        return written.values().stream().mapToLong(Long::longValue).sum();
    }

    Path root() {
        return folder.root();
    }

    /**
     * Renames the staging directory atomically and makes the rename durable. The files must already have been made
     * durable with {@link #sync}.
     */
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

    /** Makes the directory {@code to} a mirror of {@code from}, skipping the path {@code excluded}. */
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
            return found; // The node has never run, or it has just deleted this directory.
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
            return; // The node is still running and has just deleted the file.
        }
    }

    /** Throws if copying the given number of bytes would leave less free disk space than running nodes need. */
    private void checkRoom(long bytes) throws IOException {
        long left = Files.getFileStore(folder.root()).getUsableSpace();
        if (left - bytes < DiskWatermarks.DISK_LOW_WATERMARK_BYTES) {
            throw new UserException(
                    ExitCode.CONFIG,
                    "There is not enough space on the disk: " + SizeText.format(left) + " are free at " + cluster.root()
                            + ", and running nodes need " + SizeText.format(DiskWatermarks.DISK_LOW_WATERMARK_BYTES)
                            + " of that.",
                    "kvctl checkpoint list shows the size of each checkpoint");
        }
    }

    /**
     * Copies a file. Node files consist mostly of preallocated zeros, which a checkpoint stores as holes in a sparse
     * file to save space. A node's live write-ahead log must not be sparse, because each write would then have to
     * allocate disk blocks first.
     *
     * @param writeZeros true to write all blocks, false to create a sparse file
     * @return the number of bytes written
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
                out.write(nothing.clear().limit(1), at - 1); // Preserve the file's length if it ends with a hole.
            }
        }
        return bytes;
    }

    /** Deletes the staging directory unless it has been moved into place. */
    @Override
    public void close() throws IOException {
        ClusterDir.deleteTree(folder.root());
    }
}
