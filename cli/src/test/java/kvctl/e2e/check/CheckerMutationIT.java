package kvctl.e2e.check;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.URI;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import kvctl.cli.BuildArtifacts;
import kvctl.e2e.BackgroundCheck;
import kvctl.e2e.KvctlRunner;
import kvctl.node.mutants.InMemoryCompiler;
import kvctl.node.mutants.Mutant;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Mutation test for the linearizability checker. It runs real nodes with one bug from {@code mutants.txt} and creates
 * the situation that exposes the bug, in which the checker must report a violation. The soak set also requires that
 * the unmodified product passes in each situation.
 */
final class CheckerMutationIT {
    private static final Path ROOT = Path.of("..");

    /** The mutants that run on real processes. */
    enum Bug {
        STALE_READ("a leader reads without asking whether it still leads"),
        MINORITY_COMMIT("entries that a minority has are committed"),
        DUPLICATE_WRITE("a repeat is executed"),
        LOST_CHANGES("changes since the copy are not sent"),
        EARLY_LAST_CHUNK("the last piece is taken before the freeze"),
        PARTIAL_TRANSACTION("the writes before an increment that fails take effect");

        private final String mutantName;

        Bug(String mutantName) {
            this.mutantName = mutantName;
        }
    }

    @TempDir
    Path temp;

    private KvctlRunner kvctl;

    @AfterEach
    void stopCluster() throws Exception {
        if (kvctl != null) {
            kvctl.cleanUp();
        }
    }

    @Test
    void checkerDetectsStaleRead() throws Exception {
        checkerDetectsMutant(Bug.STALE_READ);
    }

    @Tag("soak")
    @ParameterizedTest
    @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "STALE_READ")
    void checkerDetectsMutant(Bug bug) throws Exception {
        Mutant mutant = Mutant.loadAll().stream()
                .filter(each -> each.name().equals(bug.mutantName))
                .findFirst()
                .orElseThrow();
        kvctl = new KvctlRunner(temp.resolve("home"), buildMutatedJar(mutant), temp.resolve("cache"));

        KvctlRunner.CommandResult result = runSchedule(bug).assertExitCode(11);

        assertThat(result.out()).contains("\nviolated\t");
        assertThat(result.err()).as("the operations that prove the violation").containsPattern("(?m)^  p");
        assertThat(temp.resolve("report.html")).content().contains("not linearizable");
    }

    @Tag("soak")
    @ParameterizedTest
    @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "EARLY_LAST_CHUNK") // It has the schedule of LOST_CHANGES.
    void unmodifiedProductPassesTheSameSchedule(Bug bug) throws Exception {
        kvctl = new KvctlRunner(temp.resolve("home"));

        assertThat(runSchedule(bug).assertSuccess().out()).contains("\nok\t");
    }

    private KvctlRunner.CommandResult runSchedule(Bug bug) throws Exception {
        // With one shard, every request of the workload is exposed to the fault.
        Path topology = Files.writeString(temp.resolve("topology.yaml"), """
                cluster: demo
                base_port: %d
                nodes: 3
                shards: 1
                groups: { g1: [n1, n2, n3], g2: [n1, n2, n3] }
                node: { heap: 64m, faults: true }
                """.formatted(kvctl.basePort()));
        kvctl.startCluster("-f", topology.toString());
        String options = "--keys 20 --report '" + temp.resolve("report.html") + "'";
        try (BackgroundCheck check = new BackgroundCheck(kvctl, "demo")) {
            switch (bug) {
                case STALE_READ -> readFromDeposedLeader(check, options);
                case MINORITY_COMMIT -> writeToDeposedLeader(check, options);
                case DUPLICATE_WRITE -> {
                    // The followers receive the writes in flight, but the leader cannot reply, so the clients retry.
                    check.start(options + " --clients 128");
                    check.run("delay all 50ms");
                    check.replaceLeader("cut all>NODE");
                    check.awaitOperations(500);
                }
                case LOST_CHANGES, EARLY_LAST_CHUNK -> {
                    // The delay keeps writes in flight at every step of the migration.
                    check.start(options + " --clients 64");
                    check.run("delay all 20ms");
                    check.moveShard(0);
                }
                case PARTIAL_TRANSACTION -> {
                    check.start(options + " --txn");
                    check.awaitOperations(5_000);
                }
            }
            return check.stop();
        }
    }

    private static void readFromDeposedLeader(BackgroundCheck check, String options) {
        String leader = isolateLeaderWithSlowClock(check);
        check.start(options + " --timeout 2s --clients 64 --from " + leader);
        check.awaitCommits(20, leader);
        check.awaitOperations(100);
        check.run("heal");
        check.awaitOperations(200);
    }

    private static void writeToDeposedLeader(BackgroundCheck check, String options) {
        check.start(options);
        String leader = isolateLeaderWithSlowClock(check);
        check.awaitOperations(100);
        check.run("kill " + leader);
        check.awaitOperations(200);
    }

    /** Returns a node that still acts as the leader of g1 although the others have elected a new one. */
    private static String isolateLeaderWithSlowClock(BackgroundCheck check) {
        String leader = check.awaitLeader();
        check.run("clock " + leader + " rate 0.01");
        check.run("isolate " + leader);
        check.awaitLeader(leader);
        return leader;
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
}
