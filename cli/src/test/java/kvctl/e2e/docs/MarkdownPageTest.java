package kvctl.e2e.docs;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class MarkdownPageTest {
    @TempDir
    Path root;

    /** Concurrent tests create and delete files in a module's build output and in their working directory. */
    @ParameterizedTest
    @ValueSource(strings = {"cli/target", "cli"})
    void pagesAreListedWhileOtherFilesAreDeleted(String busyDirectory) throws Exception {
        for (String page : List.of("README.md", ".github/a.md", "cli/b.md", "cli/target/c.md", ".git/d.md")) {
            Files.createDirectories(root.resolve(page).getParent());
            Files.createFile(root.resolve(page));
        }
        FutureTask<Void> writer = new FutureTask<>(() -> {
            createAndDeleteFiles(root.resolve(busyDirectory));
            return null;
        });
        new Thread(writer).start();
        try {
            do {
                assertThat(MarkdownPage.listMarkdownFiles(root))
                        .containsExactly("README.md", ".github/a.md", "cli/b.md");
            } while (!writer.isDone());
        } finally {
            writer.get();
        }
    }

    private static void createAndDeleteFiles(Path directory) throws IOException {
        for (int i = 0; i < 2_000; i++) {
            Files.delete(Files.createFile(directory.resolve(i + ".tmp")));
            Files.delete(Files.createDirectory(directory.resolve(i + ".dir")));
        }
    }
}
