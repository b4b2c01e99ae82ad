package kvctl.storage.xodus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import kvctl.storage.common.StorageException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Tests how a running engine deletes its log files, and detects corruption in them. */
class OpenLogFilesTest {
    private static final String TABLE = "table/1/1/rows";

    private final List<String> operations = new ArrayList<>();
    private Path env;
    private ModelledEngine tables;

    @BeforeEach
    void openEngine(@TempDir Path dir) throws IOException {
        env = dir.toRealPath().resolve("env");
        tables = new ModelledEngine(env, operations::add);
    }

    @AfterEach
    void closeEngine() {
        tables.close();
    }

    /** The trailer has no checksum for the full page yet, so only the checksums of the cache pages protect it. */
    @Test
    void D5_corruptionInTheIncompleteLastPageIsDetected() throws IOException {
        tables.write(TABLE, Map.of("key", ChecksumTrailer.PAGE_BYTES / 2));
        Path file = XodusLogFiles.pathOf(env, 0);
        try (RandomAccessFile log = new RandomAccessFile(file.toFile(), "rw")) {
            log.seek(ChecksumTrailer.PAGE_BYTES / 4);
            log.writeLong(-1);
        }
        assertThatThrownBy(() -> tables.engine().get(TABLE, ModelledEngine.toKey("key")))
                .isInstanceOf(StorageException.class)
                .hasMessageContaining(file + " is corrupt near byte");
    }

    /** The operating system frees the space of a deleted file only when its last descriptor is closed. */
    @Test
    @EnabledOnOs(OS.LINUX)
    void D22_cleanedFilesAreClosed() throws IOException {
        for (int i = 0; i < 5; i++) {
            tables.write(TABLE, Map.of("key", 4 << 20));
        }
        tables.idle();
        assertThat(XodusLogFiles.pathOf(env, 0)).doesNotExist();
        assertThat(listOpenFiles()).isNotEmpty().allMatch(Files::exists);
    }

    @Test
    void D22_copiesAreSyncedBeforeCleanedFilesAreDeleted() {
        for (int i = 0; i < 5; i++) {
            tables.write(TABLE, Map.of("key", 4 << 20));
        }
        operations.clear();
        tables.idle();
        assertThat(operations).contains("remove");
        assertThat(operations.subList(0, operations.indexOf("remove")))
                .filteredOn(operation -> operation.equals("write") || operation.equals("sync"))
                .endsWith("write", "sync");
    }

    private List<Path> listOpenFiles() throws IOException {
        List<Path> files = new ArrayList<>();
        try (DirectoryStream<Path> descriptors = Files.newDirectoryStream(Path.of("/proc/self/fd"))) {
            for (Path descriptor : descriptors) {
                try {
                    files.add(Files.readSymbolicLink(descriptor));
                } catch (NoSuchFileException e) {
                    // Another thread has closed the descriptor.
                }
            }
        }
        files.removeIf(file -> !file.startsWith(env));
        return files;
    }
}
