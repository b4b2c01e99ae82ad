package kvctl.node;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import kvctl.node.topology.InitialLayout;
import kvctl.node.topology.NodeFiles;
import kvctl.node.topology.Topology;
import kvctl.platform.HardStateSlots;
import kvctl.platform.PlatformFiles;
import kvctl.text.AtomicFile;
import kvctl.text.Suggestion;

/**
 * A small file that records the cluster layout that a node's data was created for: the shard count and placement, the
 * members of every group, and the storage mode. {@link NodeFiles#resolveMetadataFile} determines its location.
 *
 * <p>The record is checked at startup. Without that check, editing the topology's groups or shards could cause split
 * brain or make keys unreachable (HAZARDS M11), and a node with an emptied data directory would rejoin without its
 * votes (D11). A second copy is stored so that a corrupt record is not mistaken for the record of another cluster.
 */
public final class BootstrapRecord {

    private final Path dataDirectory;
    private final Path file;
    private final Path copyFile;
    private final boolean isInMemory;
    private final String membershipText;
    private final String expectedText;

    BootstrapRecord(Path dataDirectory, Topology topology) {
        this.dataDirectory = dataDirectory.toAbsolutePath();
        this.file = NodeFiles.resolveMetadataFile(dataDirectory, "origin");
        this.copyFile = NodeFiles.resolveMetadataFile(dataDirectory, "origin.copy");
        this.isInMemory = topology.isInMemory();
        this.membershipText = InitialLayout.formatWithoutController(topology);
        this.expectedText = InitialLayout.format(topology) + "storage " + (isInMemory ? "memory" : "disk") + "\n";
    }

    /**
     * Verifies that the existing data matches the topology. Must be called before the storage is opened.
     *
     * @param node the name of the node that owns the data
     * @throws NodeException if the data was created for a different cluster layout, or is missing
     */
    void verifyDataMatchesTopology(String node) throws IOException {
        if (!Files.exists(file)) {
            return;
        }
        String copyText = readOrEmpty(copyFile);
        String storedText = matchesTopology(copyText) ? copyText : readOrEmpty(file);
        // The older file format has no "controller" and "storage" lines; persist() adds them.
        boolean isOldFormat = isSameLayout(storedText, membershipText);
        boolean wouldDiscardDiskData = isOldFormat && isInMemory && Files.exists(dataDirectory.resolve("env"));
        if (!matchesTopology(storedText) || wouldDiscardDiskData) {
            throw new NodeException(dataDirectory
                    + " was created with other nodes, groups, shards or storage than the topology now has (now: "
                    + (wouldDiscardDiskData ? "storage memory" : findFirstDifference(storedText))
                    + "); these can't change after a cluster is created");
        }
        if (NodeFiles.isDataMissing(dataDirectory)) {
            throw new NodeException("the record of the votes of " + node + " is missing: "
                    + dataDirectory.resolve(HardStateSlots.FILE_NAME)
                    + ". If the directory was moved, move it back; if it is lost, "
                    + Suggestion.cite("node replace", node)
                    + " makes the node copy all data from the other nodes. For a node that kvctl"
                    + " did not start: delete "
                    + dataDirectory + " and " + file + ", and start it again");
        }
    }

    private boolean matchesTopology(String storedText) {
        return isSameLayout(storedText, expectedText) || isSameLayout(storedText, membershipText);
    }

    private static boolean isSameLayout(String text, String otherText) {
        return InitialLayout.sortMembers(text).equals(InitialLayout.sortMembers(otherText));
    }

    /** Reads a file as UTF-8, tolerating malformed bytes. Returns an empty string if the file does not exist. */
    private static String readOrEmpty(Path path) throws IOException {
        return Files.exists(path) ? new String(Files.readAllBytes(path), StandardCharsets.UTF_8) : "";
    }

    private String findFirstDifference(String storedText) {
        return expectedText
                .lines()
                .filter(line -> storedText.lines().noneMatch(stored -> isSameLayout(stored, line)))
                .findFirst()
                .orElse(
                        storedText.contains("\n" + InitialLayout.PLACEMENT_PREFIX)
                                        && !expectedText.contains("\n" + InitialLayout.PLACEMENT_PREFIX)
                                ? "placement balanced"
                                : "something is missing");
    }

    /**
     * Writes both copies of the bootstrap record durably, unless they are up to date, and ends the first start. Must be
     * called after the storage is opened, because later starts expect the data to exist.
     */
    void persist() throws IOException {
        if (!readOrEmpty(file).equals(expectedText) || !readOrEmpty(copyFile).equals(expectedText)) {
            writeDurably(copyFile);
            writeDurably(file);
        }
        PlatformFiles.delete(NodeFiles.firstStartMarker(dataDirectory));
    }

    private void writeDurably(Path path) throws IOException {
        AtomicFile.replaceDurably(
                path, expectedText.getBytes(StandardCharsets.UTF_8), file.resolveSibling("origin.new"));
        try {
            // Sync all ancestor directories, because any of them may have just been created (HAZARDS D9).
            for (Path ancestor = file.getParent().getParent(); ancestor != null; ancestor = ancestor.getParent()) {
                PlatformFiles.sync(ancestor);
            }
        } catch (IOException e) {
            // An ancestor that cannot be synced is not writable (another user's directory, or the root on macOS), so
            // this process created nothing in it.
        }
    }
}
