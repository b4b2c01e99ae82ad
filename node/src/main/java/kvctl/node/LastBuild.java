package kvctl.node;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import kvctl.protocol.Build;
import kvctl.storage.StorageException;
import kvctl.text.AtomicFile;
import kvctl.text.FileError;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The file {@code build} in a data directory, which names the build that opened the directory last. A build that can't read the data
 * can then say which one can. It is only for messages, so a node starts whatever the file holds.
 */
final class LastBuild {
    private static final Logger LOG = LoggerFactory.getLogger(LastBuild.class);
    private static final int MOST_BYTES = 100;

    private final Path file;

    /** Empty if it is not known. */
    private final String name;

    LastBuild(Path dataDirectory) {
        this.file = dataDirectory.resolve("build");
        this.name = read(file);
    }

    private static String read(Path file) {
        try (InputStream in = Files.newInputStream(file)) {
            String text = new String(in.readNBytes(MOST_BYTES), StandardCharsets.US_ASCII);
            return text.matches("[\\w.+-]+\n") ? text.strip() : "";
        } catch (IOException e) {
            return "";
        }
    }

    private boolean isOther() {
        return !name.isEmpty() && !name.equals(Build.THIS.name());
    }

    /** The failure to open the directory, with both builds if they differ. */
    StorageException explain(StorageException failure) {
        String builds = " (kvctl " + name + " opened the data last; this is " + Build.THIS.name() + ")";
        return isOther() ? new StorageException(failure.getMessage() + builds, failure) : failure;
    }

    /** The line for the log: this build, and the one before it if that was another. */
    String line() {
        return "kvctl " + Build.THIS.name() + (isOther() ? "; the data was last opened by " + name : "");
    }

    /** Writes this build down; the storage must be open. */
    void record() {
        try {
            if (!name.equals(Build.THIS.name())) {
                AtomicFile.replace(file, Build.THIS.name() + "\n");
            }
        } catch (IOException e) {
            LOG.warn("can't write {}: {}", file, FileError.why(e));
        }
    }
}
