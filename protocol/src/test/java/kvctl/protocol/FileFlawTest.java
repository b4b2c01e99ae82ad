package kvctl.protocol;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeFalse;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Tests how {@link FileFlaw} detects world-readable secrets and unwritable data files. */
@DisabledOnOs(OS.WINDOWS)
final class FileFlawTest {
    @TempDir
    Path directory;

    private static Path setPermissions(String permissions, Path path) throws IOException {
        return Files.setPosixFilePermissions(path, PosixFilePermissions.fromString(permissions));
    }

    @Test
    void secretIsWorldReadableOnlyIfParentDirectoriesAreAccessible() throws IOException {
        Path token = setPermissions("rw-r--r--", Files.createFile(directory.resolve("admin.token")));
        setPermissions("rwx------", directory);
        assertThat(FileFlaw.ofSecret(token)).isEmpty();
        assumeFalse(FileFlaw.ofSecret(directory.getParent()).isEmpty(), "the temporary directory is private");
        setPermissions("rwx--x--x", directory);
        assertThat(FileFlaw.ofSecret(token)).singleElement().matches(FileFlaw::isOpen);
        assertThat(FileFlaw.ofSecret(setPermissions("rw-r-----", token))).isEmpty();
    }

    @Test
    void reportsReadOnlyFileUnlessItIsAnXodusDataFile() throws IOException {
        Path env = Files.createDirectory(setPermissions("rwx------", directory).resolve("env"));
        setPermissions("r--------", Files.createFile(env.resolve("0.xd")));
        assertThat(FileFlaw.ofData(directory)).isEmpty();
        assertThat(FileFlaw.ofData(directory.resolve("none"))).isEmpty();
        Path mark = setPermissions("r--------", Files.createFile(env.resolve("mark")));
        assumeTrue(!Files.isWritable(mark), "root can write to any file");
        assertThat(FileFlaw.ofData(directory)).extracting(FileFlaw::path).containsExactly(mark.toString());
    }
}
