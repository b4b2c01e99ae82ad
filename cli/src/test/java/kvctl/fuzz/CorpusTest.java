package kvctl.fuzz;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Replays the fuzzing corpus as a regression test in every build: the inputs that exposed bugs, and those that the
 * fuzzer kept for coverage. {@code cli/README.md} explains how to run the fuzzer.
 */
final class CorpusTest {
    private static final Path CORPUS = Path.of("src/test/resources/kvctl/fuzz");

    @Test
    void A6_frames() throws IOException {
        replay("Frame", FrameTarget::fuzzerTestOneInput);
    }

    @Test
    void A6_commandLines() throws IOException {
        replay("Tokenizer", TokenizerTarget::fuzzerTestOneInput);
    }

    @Test
    void A6_topologies() throws IOException {
        replay("Topology", TopologyTarget::fuzzerTestOneInput);
    }

    @Test
    void A6_httpRequests() throws IOException {
        replay("Http", HttpTarget::fuzzerTestOneInput);
    }

    @Test
    void A6_commandsOfRedisClients() throws IOException {
        replay("Resp", RespTarget::fuzzerTestOneInput);
    }

    /**
     * Replays a fuzz target's corpus: the individually named inputs in its directory, and the fuzzer-generated inputs
     * in its zip file.
     */
    private static void replay(String target, Consumer<byte[]> fuzzed) throws IOException {
        assertThat(replay(CORPUS.resolve(target), fuzzed)).isGreaterThan(10);
        try (FileSystem zip = FileSystems.newFileSystem(CORPUS.resolve(target + ".zip"))) {
            assertThat(replay(zip.getPath("/"), fuzzed)).isGreaterThan(30);
        }
    }

    private static int replay(Path folder, Consumer<byte[]> fuzzed) throws IOException {
        try (Stream<Path> files = Files.list(folder)) {
            List<Path> inputs = files.sorted().toList();
            for (Path input : inputs) {
                try {
                    fuzzed.accept(Files.readAllBytes(input));
                } catch (RuntimeException | Error e) {
                    throw new AssertionError(input + ": " + e.getMessage(), e);
                }
            }
            return inputs.size();
        }
    }
}
