package kvctl.e2e;

import static kvctl.Rounds.FULL;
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
import kvctl.cli.Shipped;
import kvctl.node.mutants.Mutant;
import kvctl.node.mutants.Sources;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * The gate that the check has to pass: builds of kvctl with one bug each, those of mutants.txt that name a check. Node
 * processes of such a build, under that load and those faults, must be judged not linearizable within {@value #ROUNDS}
 * rounds.
 *
 * <p>That takes luck, and so minutes where machines are busy: long rounds have one of them, a stale read, and bring about
 * what it takes. With {@code -Dkvctl.rounds=full} all are tried, and the same commands find nothing in the product as it is.
 * {@link CheckIT} sees that in every build. {@code -Dkvctl.mutant=TEXT} takes those with that text in id or name.
 */
@Tag("long")
final class PlantedViolationsIT {
    private static final String ONLY = System.getProperty("kvctl.mutant", "");
    private static final Path ROOT = Path.of("..");
    private static final String STALE_READ = "a leader reads without asking whether it still leads";
    private static final int ROUNDS = 20;
    private static final int VIOLATED = 11;

    @TempDir
    Path temp;

    private Kvctl kvctl;

    static List<Mutant> planted() throws IOException {
        return Mutant.all().stream()
                .filter(mutant -> !mutant.check().isEmpty())
                .filter(mutant -> FULL || !ONLY.isEmpty() || mutant.name().equals(STALE_READ))
                .filter(mutant -> mutant.toString().contains(ONLY))
                .toList();
    }

    @AfterEach
    void leaveNothing() throws Exception {
        if (kvctl != null) {
            kvctl.cleanUp();
            kvctl = null;
        }
    }

    /** The clock of the old leader is so slow that it takes itself for the leader long after others have elected one. */
    private Kvctl.Ran readAtTheOldLeader(Path page) throws Exception {
        Path script = Files.writeString(temp.resolve("old-leader.kv"), """
                transfer g1 n3
                clock n3 rate 0.05
                isolate n3
                put written elsewhere
                check start --keys 20 --ops-per-s 500 --min-ops 100 --seed 1 --from n3 --timeout 2s --report %s
                sleep 2s
                check stop
                """.formatted(page));
        return kvctl.run("-f", script.toString());
    }

    @ParameterizedTest
    @MethodSource("planted")
    void isFoundInRealProcesses(Mutant mutant) throws Exception {
        Path jar = plant(mutant);
        Path page = temp.resolve("report.html");
        long startNs = System.nanoTime();
        int round = 0;
        Kvctl.Ran ran;
        do {
            round++;
            leaveNothing();
            up(jar, "round" + round); // A bug may leave data with which a cluster does nothing more, and so nothing
            // wrong.
            ran = FULL || !ONLY.isEmpty()
                    ? check(mutant, 1 + round, page) // The first seed finds less than others.
                    : readAtTheOldLeader(page);
        } while (ran.code() != VIOLATED && round < ROUNDS);
        long ms = (System.nanoTime() - startNs) / 1_000_000;
        assertThat(ran.fails(VIOLATED).out()).contains("\nviolated\t");
        System.out.printf("planted %s: round %d, %d ms%n", mutant, round, ms);
        assertThat(ran.err()).as("the operations that show it").contains("\n  p");
        assertThat(Files.readString(page)).contains("not linearizable");
        if (FULL) {
            leaveNothing();
            up(Shipped.COMMAND, "sound");
            assertThat(check(mutant, 1, page).succeeds().out())
                    .as("without the bug")
                    .contains("\nok\t");
        }
    }

    /** Any load will do: it is the bug that makes the verdict, and machines are slow now and then. */
    private Kvctl.Ran check(Mutant mutant, int seed, Path page) throws Exception {
        List<String> words = new ArrayList<>(mutant.check());
        words.addAll(List.of("--min-ops", "100", "--seed", "" + seed, "--report", page.toString()));
        words.addAll(List.of("--timeout", "2s")); // A client that waits long does little meanwhile.
        return kvctl.run(words.toArray(String[]::new));
    }

    /** The shipped jar with the mutant's classes in it. */
    private Path plant(Mutant mutant) throws IOException {
        Path jar = temp.resolve("kvctl.jar");
        Files.copy(Shipped.JAR, jar);
        try (Sources sources = new Sources();
                FileSystem zip = FileSystems.newFileSystem(URI.create("jar:" + jar.toUri()), Map.of())) {
            for (Map.Entry<String, byte[]> changed :
                    sources.compile(mutant.file(), mutant.source(ROOT)).entrySet()) {
                Path old = zip.getPath(changed.getKey().replace('.', '/') + ".class");
                assertThat(old).as("a class of the shipped jar").exists();
                Files.write(old, changed.getValue());
            }
        }
        return jar;
    }

    private void up(Path jar, String home) throws Exception {
        kvctl = new Kvctl(temp.resolve(home), jar, temp.resolve("cache"));
        kvctl.up("--nodes", "3", "--groups", "2");
        kvctl.run("migrate", "throttle", "512").succeeds(); // Or a move is over before anybody can write to its shard.
    }
}
