package kvctl.e2e;

import static kvctl.TestSet.IS_SOAK;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.URI;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import kvctl.cli.BuildArtifacts;
import kvctl.node.mutants.InMemoryCompiler;
import kvctl.node.mutants.Mutant;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Mutation test for the linearizability checker. It builds kvctl with one injected bug at a time, for each mutant in
 * {@code mutants.txt} that specifies a check command. Under that command's workload and faults, real processes of the
 * mutated build must be found non-linearizable within {@value #MAX_ROUNDS} rounds.
 *
 * <p>Detection depends on timing and can take minutes on a busy machine. With {@code -Dkvctl.tests=ci}, only one
 * mutant is therefore tested, a stale read, and the test deliberately creates the conditions that expose it. With
 * {@code -Dkvctl.tests=soak} all mutants are tested, and the same commands must find no violation in the unmodified
 * product. {@link LinearizabilityCheckIT} covers the unmodified product in every build. {@code -Dkvctl.mutant=TEXT} selects the
 * mutants whose id or name contains that text.
 */
final class CheckerMutationIT {
    private static final String MUTANT_FILTER = System.getProperty("kvctl.mutant", "");
    private static final Path ROOT = Path.of("..");
    private static final String STALE_READ_MUTANT = "a leader reads without asking whether it still leads";
    private static final int MAX_ROUNDS = 20;
    private static final int EXIT_VIOLATED = 11;

    @TempDir
    Path temp;

    private KvctlRunner kvctl;

    static List<Mutant> planted() throws IOException {
        return Mutant.loadAll().stream()
                .filter(mutant -> !mutant.checkCommand().isEmpty())
                .filter(mutant ->
                        IS_SOAK || !MUTANT_FILTER.isEmpty() || mutant.name().equals(STALE_READ_MUTANT))
                .filter(mutant -> mutant.toString().contains(MUTANT_FILTER))
                .toList();
    }

    @AfterEach
    void stopCluster() throws Exception {
        if (kvctl != null) {
            kvctl.cleanUp();
            kvctl = null;
        }
    }

    /**
     * Runs a check that reads from an isolated leader. That node's clock is slowed down, so that it still considers
     * itself the leader long after the others have elected a new one.
     */
    private KvctlRunner.CommandResult runCheckAgainstDeposedLeader(Path report) throws Exception {
        Path script = Files.writeString(temp.resolve("old-leader.kv"), """
                transfer g1 n3
                clock n3 rate 0.05
                isolate n3
                put written elsewhere
                check start --keys 20 --ops-per-s 500 --min-ops 100 --seed 1 --from n3 --timeout 2s --report %s
                sleep 2s
                check stop
                """.formatted(report));
        return kvctl.run("-f", script.toString());
    }

    @ParameterizedTest
    @MethodSource("planted")
    void checkerDetectsMutantInRealProcesses(Mutant mutant) throws Exception {
        Path jar = buildMutatedJar(mutant);
        Path report = temp.resolve("report.html");
        long startNs = System.nanoTime();
        int round = 0;
        KvctlRunner.CommandResult result;
        do {
            round++;
            stopCluster();
            // Use a new cluster in each round, because the injected bug may leave data that stalls the cluster, and a
            // stalled cluster shows no linearizability violations.
            startCluster(jar, "round" + round);
            result = IS_SOAK || !MUTANT_FILTER.isEmpty()
                    // Start at seed 2, because the check finds fewer of the injected bugs with seed 1.
                    ? runMutantCheckCommand(mutant, 1 + round, report)
                    : runCheckAgainstDeposedLeader(report);
        } while (result.code() != EXIT_VIOLATED && round < MAX_ROUNDS);
        long ms = (System.nanoTime() - startNs) / 1_000_000;
        assertThat(result.assertExitCode(EXIT_VIOLATED).out()).contains("\nviolated\t");
        System.out.printf("planted %s: round %d, %d ms%n", mutant, round, ms);
        assertThat(result.err()).as("the operations that prove the violation").contains("\n  p");
        assertThat(Files.readString(report)).contains("not linearizable");
        if (IS_SOAK) {
            stopCluster();
            startCluster(BuildArtifacts.COMMAND, "sound");
            assertThat(runMutantCheckCommand(mutant, 1, report).assertSuccess().out())
                    .as("without the bug")
                    .contains("\nok\t");
        }
    }

    /**
     * Runs the mutant's check command with a low minimum number of operations. The verdict depends on the bug and not
     * on the throughput, and machines are sometimes slow.
     */
    private KvctlRunner.CommandResult runMutantCheckCommand(Mutant mutant, int seed, Path report) throws Exception {
        List<String> args = new ArrayList<>(mutant.checkCommand());
        args.addAll(List.of("--min-ops", "100", "--seed", "" + seed, "--report", report.toString()));
        // After a fault, a long request timeout would leave the checker's clients waiting instead of sending requests.
        args.addAll(List.of("--timeout", "2s"));
        return kvctl.run(args.toArray(String[]::new));
    }

    /** Returns a copy of the packaged jar with the mutated classes patched in. */
    private Path buildMutatedJar(Mutant mutant) throws IOException {
        Path jar = temp.resolve("kvctl.jar");
        Files.copy(BuildArtifacts.JAR, jar);
        try (InMemoryCompiler sources = new InMemoryCompiler();
                FileSystem zip = FileSystems.newFileSystem(URI.create("jar:" + jar.toUri()), Map.of())) {
            for (Map.Entry<String, byte[]> changed :
                    sources.compile(mutant.file(), mutant.mutatedSource(ROOT)).entrySet()) {
                Path old = zip.getPath(changed.getKey().replace('.', '/') + ".class");
                assertThat(old).as("a class of the shipped jar").exists();
                Files.write(old, changed.getValue());
            }
        }
        return jar;
    }

    private void startCluster(Path jar, String home) throws Exception {
        kvctl = new KvctlRunner(temp.resolve(home), jar, temp.resolve("cache"));
        kvctl.startCluster("--nodes", "3", "--groups", "2");
        // Throttle migrations, or they would finish before any client writes to the shard.
        kvctl.run("migrate", "throttle", "512").assertSuccess();
    }
}
