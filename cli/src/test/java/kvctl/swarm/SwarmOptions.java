package kvctl.swarm;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import kvctl.TestSet;
import kvctl.cli.BuildArtifacts;

/**
 * The system properties that control the swarm test.
 *
 * @param executable the kvctl executable that runs the nodes and commands
 * @param hasOtherExecutable whether the executable was named explicitly; an older release has no budget metrics
 * @param idleTimeout the time within which disk space must return and writes must stop
 * @param isVerbose whether the details of a seed are printed even if it passes
 */
record SwarmOptions(
        List<Long> seeds, Path executable, boolean hasOtherExecutable, Duration idleTimeout, boolean isVerbose) {
    private static final String SEEDS = "kvctl.swarm.seeds";
    private static final String EXECUTABLE = "kvctl.swarm.executable";

    static SwarmOptions fromSystemProperties() {
        String executable = System.getProperty(EXECUTABLE);
        return new SwarmOptions(
                parseSeeds(System.getProperty(SEEDS, TestSet.IS_SOAK ? "1..8" : "1")),
                executable == null
                        ? BuildArtifacts.COMMAND
                        : Path.of(executable).toAbsolutePath(),
                executable != null,
                Duration.ofSeconds(Long.getLong("kvctl.swarm.idleSeconds", 120)),
                Boolean.getBoolean("kvctl.swarm.verbose"));
    }

    /** Parses seeds and inclusive ranges that are separated by commas, such as {@code 7,20..29}. */
    private static List<Long> parseSeeds(String text) {
        return Stream.of(text.split(",", -1))
                .map(range -> range.split("\\.\\.", 2))
                .flatMap(ends -> LongStream.rangeClosed(Long.parseLong(ends[0]), Long.parseLong(ends[ends.length - 1]))
                        .boxed())
                .toList();
    }

    String repeatCommand(long seed) {
        return ".ci/test cli SwarmIT -D" + SEEDS + "=" + seed
                + (hasOtherExecutable ? " -D" + EXECUTABLE + "=" + executable : "");
    }
}
