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
    Path folder;

    private static Path with(String rights, Path path) throws IOException {
        return Files.setPosixFilePermissions(path, PosixFilePermissions.fromString(rights));
    }

    @Test
    void aSecretIsOpenOnlyIfTheWayToItIs() throws IOException {
        Path token = with("rw-r--r--", Files.createFile(folder.resolve("admin.token")));
        with("rwx------", folder);
        assertThat(FileFlaw.ofSecret(token)).isEmpty();
        assumeFalse(FileFlaw.ofSecret(folder.getParent()).isEmpty(), "the temporary folders are private");
        with("rwx--x--x", folder);
        assertThat(FileFlaw.ofSecret(token)).singleElement().matches(FileFlaw::isOpen);
        assertThat(FileFlaw.ofSecret(with("rw-r-----", token))).isEmpty();
    }

    @Test
    void aFileThatCannotBeWrittenIsNamedUnlessItIsATable() throws IOException {
        Path env = Files.createDirectory(with("rwx------", folder).resolve("env"));
        with("r--------", Files.createFile(env.resolve("0.xd")));
        assertThat(FileFlaw.ofData(folder)).isEmpty();
        assertThat(FileFlaw.ofData(folder.resolve("none"))).isEmpty();
        Path mark = with("r--------", Files.createFile(env.resolve("mark")));
        assumeTrue(!Files.isWritable(mark), "root may write everything");
        assertThat(FileFlaw.ofData(folder)).extracting(FileFlaw::path).containsExactly(mark.toString());
    }
}
