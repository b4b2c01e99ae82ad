package kvctl.node;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import kvctl.protocol.BuildInfo;
import kvctl.storage.common.StorageException;
import kvctl.text.AtomicFile;
import kvctl.text.FileErrorMessages;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The {@code build} file in a data directory, which records the kvctl build that last opened the directory. A build
 * that cannot read the data can then tell the user which build can. The file is used only in messages, so its content
 * never prevents a node from starting.
 */
final class LastBuildFile {
    private static final Logger LOG = LoggerFactory.getLogger(LastBuildFile.class);
    private static final int MAX_FILE_BYTES = 100;

    private final Path file;

    /** The name of the build that last opened the data directory, or an empty string if unknown. */
    private final String previousBuild;

    LastBuildFile(Path dataDirectory) {
        this.file = dataDirectory.resolve("build");
        this.previousBuild = readBuildName(file);
    }

    private static String readBuildName(Path file) {
        try (InputStream in = Files.newInputStream(file)) {
            String text = new String(in.readNBytes(MAX_FILE_BYTES), StandardCharsets.US_ASCII);
            return text.matches("[\\w.+-]+\n") ? text.strip() : "";
        } catch (IOException e) {
            return "";
        }
    }

    private boolean wasOpenedByDifferentBuild() {
        return !previousBuild.isEmpty() && !previousBuild.equals(BuildInfo.CURRENT.versionWithCommit());
    }

    /**
     * Adds the names of the previous and the current build to a failure to open the storage. Returns the failure
     * unchanged if the previous build is the same or unknown.
     */
    StorageException addBuildNamesToError(StorageException failure) {
        String builds = " (kvctl " + previousBuild + " opened the data last; this is "
                + BuildInfo.CURRENT.versionWithCommit() + ")";
        return wasOpenedByDifferentBuild() ? new StorageException(failure.getMessage() + builds, failure) : failure;
    }

    /**
     * Returns the startup log line, which names the current build and, if different, the build that last opened the
     * data.
     */
    String formatStartupLogLine() {
        return "kvctl " + BuildInfo.CURRENT.versionWithCommit()
                + (wasOpenedByDifferentBuild() ? "; the data was last opened by " + previousBuild : "");
    }

    /** Writes the name of the current build to the {@code build} file. The storage must be open. */
    void recordCurrentBuild() {
        try {
            if (!previousBuild.equals(BuildInfo.CURRENT.versionWithCommit())) {
                AtomicFile.replace(file, BuildInfo.CURRENT.versionWithCommit() + "\n");
            }
        } catch (IOException e) {
            LOG.warn("can't write {}: {}", file, FileErrorMessages.reason(e));
        }
    }
}
