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
 * fuzzer kept for coverage. {@code node/docs/test-reference.md} explains how to run the fuzzer.
 */
final class FuzzCorpusTest {
    private static final Path CORPUS_DIR = Path.of("src/test/resources/kvctl/fuzz");

    @Test
    void A6_frameDecoderHandlesFuzzCorpus() throws IOException {
        replayCorpus("Frame", FrameFuzzTarget::fuzzerTestOneInput);
    }

    @Test
    void A6_commandLineTokenizerHandlesFuzzCorpus() throws IOException {
        replayCorpus("Tokenizer", TokenizerFuzzTarget::fuzzerTestOneInput);
    }

    @Test
    void A6_topologyParserHandlesFuzzCorpus() throws IOException {
        replayCorpus("Topology", TopologyFuzzTarget::fuzzerTestOneInput);
    }

    @Test
    void A6_httpParserHandlesFuzzCorpus() throws IOException {
        replayCorpus("Http", HttpFuzzTarget::fuzzerTestOneInput);
    }

    @Test
    void A6_respParserHandlesFuzzCorpus() throws IOException {
        replayCorpus("Resp", RespFuzzTarget::fuzzerTestOneInput);
    }

    /**
     * Replays a fuzz target's corpus: the individually named inputs in its directory, and the fuzzer-generated inputs
     * in its zip file.
     */
    private static void replayCorpus(String targetName, Consumer<byte[]> fuzzTarget) throws IOException {
        assertThat(replayCorpus(CORPUS_DIR.resolve(targetName), fuzzTarget)).isGreaterThan(10);
        try (FileSystem zip = FileSystems.newFileSystem(CORPUS_DIR.resolve(targetName + ".zip"))) {
            assertThat(replayCorpus(zip.getPath("/"), fuzzTarget)).isGreaterThan(30);
        }
    }

    private static int replayCorpus(Path directory, Consumer<byte[]> fuzzTarget) throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            List<Path> inputs = files.sorted().toList();
            for (Path input : inputs) {
                try {
                    fuzzTarget.accept(Files.readAllBytes(input));
                } catch (RuntimeException | Error e) {
                    throw new AssertionError(input + ": " + e.getMessage(), e);
                }
            }
            return inputs.size();
        }
    }
}
