package kvctl.storage.xodus;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Tests that {@link ReadChannelCache} reads any number of files correctly with a bounded number of descriptors. */
final class ReadChannelCacheTest {
    private static final int MAX_OPEN_FILES = ReadChannelCache.MIN_OPEN_FILES + 4;
    private static final int FILES = 3 * MAX_OPEN_FILES;
    private static final int FILE_BYTES = 16 << 10;

    @TempDir
    Path dir;

    private final ReadChannelCache cache = new ReadChannelCache(this::pathOf, () -> MAX_OPEN_FILES);

    @BeforeEach
    void createFiles() throws IOException {
        for (int file = 0; file < FILES; file++) {
            Files.write(pathOf(file), contentOf(file));
        }
    }

    @AfterEach
    void closeFiles() {
        cache.closeAll();
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    void D23_onlyRecentlyReadFilesStayOpen() throws IOException {
        for (int file = 1; file < FILES; file++) {
            assertReadsContent(0);
            assertReadsContent(file);
        }
        assertThat(listOpenFiles()).hasSize(MAX_OPEN_FILES).contains("0", Integer.toString(FILES - 1));

        cache.close(0);
        assertThat(listOpenFiles()).doesNotContain("0");
        cache.closeAll();
        assertThat(listOpenFiles()).isEmpty();
    }

    @Test
    void D3_readsSurviveConcurrentEvictionsAndInterrupts() throws Exception {
        List<Callable<Void>> readers = new ArrayList<>();
        for (int seed = 0; seed < 8; seed++) {
            SplittableRandom random = new SplittableRandom(seed);
            readers.add(() -> {
                for (int i = 0; i < 2000; i++) {
                    boolean isInterrupted = random.nextInt(10) == 0;
                    if (isInterrupted) {
                        Thread.currentThread().interrupt();
                    }
                    assertReadsContent(random.nextInt(FILES));
                    assertThat(Thread.interrupted()).isEqualTo(isInterrupted);
                }
                return null;
            });
        }
        ExecutorService threads = Executors.newFixedThreadPool(readers.size());
        try {
            for (Future<Void> reader : threads.invokeAll(readers)) {
                reader.get();
            }
        } finally {
            threads.shutdown();
        }
    }

    private void assertReadsContent(int file) throws IOException {
        byte[] content = new byte[FILE_BYTES];
        assertThat(cache.read(file, 0, content, 0, FILE_BYTES)).isEqualTo(FILE_BYTES);
        assertThat(Arrays.mismatch(content, contentOf(file))).isNegative();
    }

    private Path pathOf(long file) {
        return dir.resolve(Long.toString(file));
    }

    private static byte[] contentOf(int file) {
        byte[] content = new byte[FILE_BYTES];
        Arrays.fill(content, (byte) (file + 1));
        return content;
    }

    /** Returns the names of this test's files that the operating system reports as open. */
    private List<String> listOpenFiles() throws IOException {
        Path realDir = dir.toRealPath();
        List<String> names = new ArrayList<>();
        try (DirectoryStream<Path> descriptors = Files.newDirectoryStream(Path.of("/proc/self/fd"))) {
            for (Path descriptor : descriptors) {
                try {
                    Path file = Files.readSymbolicLink(descriptor);
                    if (file.startsWith(realDir)) {
                        names.add(file.getFileName().toString());
                    }
                } catch (NoSuchFileException e) {
                    // Another thread has closed the descriptor.
                }
            }
        }
        return names;
    }
}
