package kvctl.cluster.junit;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class NodeLogCaptureTest {
    @TempDir
    Path temp;

    private final NodeLogCapture capture = new NodeLogCapture();

    @Test
    void reportsOnlyLinesAppendedSinceCaptureBegan() throws IOException {
        Path log = Files.writeString(temp.resolve("n1.log"), "old\n");
        capture.add("n1", log);
        capture.add("n2", temp.resolve("missing.log"));
        Files.writeString(log, "new\n", StandardOpenOption.APPEND);
        assertThat(capture.report()).isEqualTo("--- n1\nnew\n");
    }

    @Test
    void limitsNumberAndLengthOfLines() throws IOException {
        Path log = temp.resolve("n1.log");
        capture.add("n1", log);
        Files.writeString(log, ("x".repeat(1_000) + "\n").repeat(2_099) + "last\n");
        assertThat(capture.report())
                .isEqualTo("--- n1 (2000 earlier lines omitted)\n" + ("x".repeat(500) + "...\n").repeat(99) + "last\n");
    }
}
