package kvctl.node.topology;

import java.nio.file.Files;
import java.nio.file.Path;
import kvctl.platform.HardStateSlots;

/** The names and limits of a node's files, on which the node and its launcher must agree. */
public final class NodeFiles {
    /** The names of the files that contain each role's access tokens. */
    public static final String ADMIN_TOKEN_FILE = "admin.token";

    public static final String DATA_TOKEN_FILE = "data.token";
    public static final String READ_TOKEN_FILE = "read.token";

    /** The low watermark for disks. Below this many free bytes, a node accepts only writes that free space. */
    public static final long DISK_LOW_WATERMARK_BYTES = 64 << 20;

    private NodeFiles() {}

    /**
     * Returns the path of one of a node's metadata files: next to the data directory if that directory is named
     * {@code data}, and otherwise inside it. For {@code /data} the file also goes inside, because that is usually a
     * container volume whose parent is read-only or is discarded with the container.
     */
    public static Path resolveMetadataFile(Path dataDirectory, String name) {
        Path absolute = dataDirectory.toAbsolutePath();
        boolean isInRoot = absolute.normalize().getNameCount() == 1;
        return absolute.endsWith("data") && !isInRoot ? absolute.resolveSibling(name) : absolute.resolve(name);
    }

    /**
     * Returns true if the data directory has no hard state file, which means that the node's data and votes are
     * missing.
     */
    public static boolean isDataMissing(Path dataDirectory) {
        return Files.notExists(dataDirectory.resolve(HardStateSlots.FILE_NAME));
    }

    /**
     * Returns the marker that a launcher creates for a node without data, and that the node deletes once it has some.
     * It tells a failed first start from a loss of data, which can leave any subset of the node's other files.
     */
    public static Path firstStartMarker(Path dataDirectory) {
        return resolveMetadataFile(dataDirectory, "first-start");
    }

    /** Returns true if a node has run with this data directory before, but its data is now missing. */
    public static boolean hasLostData(Path dataDirectory) {
        return Files.exists(resolveMetadataFile(dataDirectory, "origin")) && isDataMissing(dataDirectory);
    }
}
