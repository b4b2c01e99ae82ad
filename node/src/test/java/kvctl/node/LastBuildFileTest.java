package kvctl.node;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import kvctl.protocol.BuildInfo;
import kvctl.storage.common.StorageException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a storage error at startup names the build of kvctl that last opened the data directory. */
final class LastBuildFileTest {
    private final StorageException failure = new StorageException("use the newer release");

    @TempDir
    Path data;

    @Test
    void storageErrorNamesBuildThatLastOpenedData() throws IOException {
        Files.writeString(data.resolve("build"), "9.0.0+28bc628d\n");
        assertThat(new LastBuildFile(data).addBuildNamesToError(failure))
                .hasMessage(
                        "use the newer release (kvctl 9.0.0+28bc628d opened the data last; this is %s)",
                        BuildInfo.CURRENT.versionWithCommit());
        new LastBuildFile(data).recordCurrentBuild();
        assertThat(data.resolve("build")).hasContent(BuildInfo.CURRENT.versionWithCommit());
        assertThat(new LastBuildFile(data).addBuildNamesToError(failure)).isSameAs(failure);
    }

    @Test
    void missingOrCorruptBuildFileLeavesErrorUnchanged() throws IOException {
        assertThat(new LastBuildFile(data).addBuildNamesToError(failure)).isSameAs(failure);
        Files.writeString(data.resolve("build"), "9.0.0+28b");
        assertThat(new LastBuildFile(data).addBuildNamesToError(failure)).isSameAs(failure);
    }
}
