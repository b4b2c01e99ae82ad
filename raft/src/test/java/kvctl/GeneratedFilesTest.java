package kvctl;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class GeneratedFilesTest {
    @Test
    void staleFileFailsWithOnlyItsFirstDifference(@TempDir Path directory) throws IOException {
        Path file = Files.writeString(directory.resolve("page.md"), "same\nold\nlater\n");

        assertThatThrownBy(() -> GeneratedFiles.assertUpToDate(file, "same\nnew\nother\n", "cli PageTest"))
                .hasMessageContainingAll(
                        "line 2", "committed: old", "generated: new", ".ci/test cli PageTest -Dkvctl.rewrite=true")
                .hasMessageNotContaining("later");
    }
}
