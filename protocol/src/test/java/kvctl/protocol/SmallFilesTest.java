package kvctl.protocol;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the size limit of files that are read as a whole. */
class SmallFilesTest {
    @Test
    void fileOfExactlyTheLimitIsRead(@TempDir Path dir) throws IOException {
        Path file = Files.write(dir.resolve("file"), new byte[2048]);
        assertThat(SmallFiles.read(file, 2048)).hasSize(2048);
        assertThatIOException().isThrownBy(() -> SmallFiles.read(file, 1024)).withMessageContaining("than 1 KiB");
    }

    @Test
    void endlessCertificateFileIsNamedInTheError(@TempDir Path dir) throws IOException {
        Files.createSymbolicLink(dir.resolve("ca.pem"), Path.of("/dev/zero"));
        assertThatIOException()
                .isThrownBy(() -> Tls.ofClient(dir))
                .withMessageContaining("ca.pem: it is larger than 4 MiB");
    }
}
