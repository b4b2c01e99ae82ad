package kvctl.swarm;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import java.util.zip.CRC32;
import kvctl.TestSet;
import kvctl.cli.BuildArtifacts;
import kvctl.protocol.BuildInfo;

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
    private static final String COMMIT = "commit";
    private static final String EXECUTABLE = "kvctl.swarm.executable";

    static SwarmOptions fromSystemProperties() {
        String executable = System.getProperty(EXECUTABLE);
        return new SwarmOptions(
                parseSeeds(System.getProperty(SEEDS, (TestSet.IS_SOAK ? "1..60," : "1..3,") + COMMIT)),
                executable == null
                        ? BuildArtifacts.COMMAND
                        : Path.of(executable).toAbsolutePath(),
                executable != null,
                Duration.ofSeconds(Long.getLong("kvctl.swarm.idleSeconds", 120)),
                Boolean.getBoolean("kvctl.swarm.verbose"));
    }

    /** Parses seeds and inclusive ranges that are separated by commas, such as {@code 7,20..29,commit}. */
    private static List<Long> parseSeeds(String text) {
        return Stream.of(text.split(",", -1))
                .map(range -> range.equals(COMMIT) ? Long.toString(deriveSeedFromCommit()) : range)
                .map(range -> range.split("\\.\\.", 2))
                .flatMap(ends -> LongStream.rangeClosed(Long.parseLong(ends[0]), Long.parseLong(ends[ends.length - 1]))
                        .boxed())
                .toList();
    }

    /** Returns and prints a seed that is new for each commit, or for each executable if the commit is not known. */
    private static long deriveSeedFromCommit() {
        String commit = BuildInfo.CURRENT.commit();
        CRC32 checksum = new CRC32();
        try {
            checksum.update(commit.isEmpty() ? Files.readAllBytes(BuildArtifacts.COMMAND) : commit.getBytes(US_ASCII));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        String source = commit.isEmpty() ? "the executable" : "commit " + commit;
        System.out.println("seed " + checksum.getValue() + " is derived from " + source);
        return checksum.getValue();
    }

    String repeatCommand(long seed) {
        return "mvn verify -pl cli -am -Dkvctl.tests=ci -Dtest=none -Dsurefire.failIfNoSpecifiedTests=false"
                + " -Dit.test=SwarmIT -Dfailsafe.failIfNoSpecifiedTests=false -D" + SEEDS + "=" + seed
                + (hasOtherExecutable ? " -D" + EXECUTABLE + "=" + executable : "");
    }
}
