package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import kvctl.TestSet;
import kvctl.cli.SimulatedShell.CommandResult;
import kvctl.ops.syntax.CommandTable;
import kvctl.ops.syntax.InterruptPolicy;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;

/**
 * Runs the commands that send several writes under random faults, and compares the outcome that they report with the
 * store after the faults have been removed (HAZARDS E10).
 */
@Tag("ci")
final class MultiWriteOutcomeTest {
    private static final int SEEDS = Integer.getInteger("kvctl.seeds", TestSet.IS_SOAK ? 20 : 6);
    private static final int KEYS = 8;
    private static final long MAX_COMMAND_MS = 70_000;
    private static final int MAX_CRASH_DELAY_MS = 150;

    /** More keys than the first page of a scan holds, so that a later page can fail after deletes have been sent. */
    private static final int PREFIX_KEYS = 2_500;

    private static final List<String> COMMANDS = List.of(
            "delete KEYS",
            "delete --ack leader KEYS",
            "delete --must-exist absent KEYS",
            "delete --prefix k",
            "import TABLE",
            "restore --missing BACKUP",
            "bench --fill --prefix f --keys 8",
            "join g3 n1 n4 n5 --wait");

    /** The faults of one group, whose nodes are A, B and C. */
    private static final List<String> FAULTS = List.of(
            "echo no fault",
            "kill A B C",
            "kill A B",
            "pause A B C",
            "pause B C",
            "isolate A; isolate B",
            "delay A-B 400ms; delay A-C 400ms; delay B-C 400ms",
            "disk A full; disk B full");

    @TempDir
    Path files;

    @Test
    void everyBulkCommandIsCovered() {
        Set<InterruptPolicy> bulk = Set.of(InterruptPolicy.BULK_WRITE, InterruptPolicy.RESTORE);
        assertThat(CommandTable.helpGroups().stream()
                        .flatMap(group -> group.commands().stream())
                        .filter(name -> bulk.contains(CommandTable.lookup(name).interruptPolicy())))
                .isNotEmpty()
                .allMatch(name -> COMMANDS.stream().anyMatch(line -> line.startsWith(name + " ")));
    }

    @ParameterizedTest
    @FieldSource("COMMANDS")
    void commandThatReportsNoEffectLeavesStoreUnchanged(String template) throws IOException {
        int failures = 0;
        for (int seed = 0; seed < SEEDS; seed++) {
            try (SimulatedShell kvctl = new SimulatedShell(seed, 6, files.resolve("home"))) {
                Random random = new Random(new Random(seed).nextLong());
                String line = prepare(kvctl, template, random);
                String before = readState(kvctl);
                List<String> faults = injectFaults(kvctl, random);
                CommandResult result = kvctl.runAndCancelAfter(MAX_COMMAND_MS, line + " --timeout 700ms -o json");
                kvctl.cluster().runFor(MAX_CRASH_DELAY_MS);
                kvctl.run("mend");
                kvctl.cluster().runFor(5_000);
                failures += result.code() == 0 ? 0 : 1;
                boolean claimsNoEffect = result.code() == 4
                        || result.code() == 5
                        || result.err().contains("\"not_applied\"")
                        || result.err().contains("Not written");
                assertThat(claimsNoEffect && !readState(kvctl).equals(before))
                        .withFailMessage("Seed %d, %s: the store changed after %s", seed, faults, result)
                        .isFalse();
            }
        }
        assertThat(failures).as("runs that failed").isPositive();
    }

    @Test
    void commandWhoseWritesAllFailReportsNoEffectEvenAfterPartialCommand() {
        try (SimulatedShell kvctl = new SimulatedShell(1, 3, files)) {
            kvctl.run("put a 1").assertSuccess();
            assertThat(kvctl.run("delete --must-exist b a -o json")
                            .assertExitCode(3)
                            .err())
                    .contains("\"outcome\":\"unknown\"");
            assertThat(kvctl.run("delete --must-exist b a -o json")
                            .assertExitCode(3)
                            .err())
                    .doesNotContain("\"outcome\":\"unknown\"");
            kvctl.run("kill n2 n3");
            kvctl.cluster().runFor(5_000);
            assertThat(kvctl.run("delete a b -o json").assertExitCode(5).err()).contains("\"not_applied\"");
        }
    }

    /** Creates a second group, the keys and the input files, and returns the command line. */
    private String prepare(SimulatedShell kvctl, String template, Random random) throws IOException {
        kvctl.run("join g2 n4 n5 n6 --wait").assertSuccess();
        List<String> keys = IntStream.range(0, template.contains("--prefix k") ? PREFIX_KEYS : KEYS)
                .mapToObj(i -> "k" + i)
                .collect(Collectors.toCollection(ArrayList::new));
        Collections.shuffle(keys, random);
        Path table = files.resolve("keys.tsv");
        Path backup = files.resolve("keys.backup");
        writeTable(table, keys, "old");
        kvctl.run("import " + table).assertSuccess();
        writeTable(table, keys, "new");
        if (template.contains("BACKUP")) {
            Files.deleteIfExists(backup);
            kvctl.run("backup " + backup).assertSuccess();
            kvctl.run("delete --prefix k").assertSuccess();
        }
        return template.replace("KEYS", String.join(" ", keys))
                .replace("TABLE", table.toString())
                .replace("BACKUP", backup.toString());
    }

    private static void writeTable(Path file, List<String> keys, String value) throws IOException {
        Files.writeString(
                file,
                keys.stream()
                        .map(key -> key + "\t" + value + "\n")
                        .collect(Collectors.joining("", "key\tvalue\n", "")));
    }

    /** Injects a fault in each group, or schedules the crash of a group for the time when the command runs. */
    private static List<String> injectFaults(SimulatedShell kvctl, Random random) {
        List<String> faults = new ArrayList<>();
        if (random.nextBoolean()) {
            kvctl.run("delay all 10ms").assertSuccess();
            List<String> nodes = random.nextBoolean() ? List.of("n1", "n2", "n3") : List.of("n4", "n5", "n6");
            long delayMs = random.nextInt(MAX_CRASH_DELAY_MS);
            kvctl.cluster().later(delayMs, () -> kvctl.cluster().kill(nodes));
            return List.of("kill " + nodes + " after " + delayMs + " ms");
        }
        for (int first : List.of(1, 4)) {
            String fault = FAULTS.get(random.nextInt(FAULTS.size()))
                    .replace("A", "n" + first)
                    .replace("B", "n" + (first + 1))
                    .replace("C", "n" + (first + 2));
            faults.addAll(List.of(fault.split("; ")));
        }
        // Nodes are stopped last, because the other faults need them to respond.
        faults.sort(Comparator.comparing(fault -> fault.matches("(kill|pause) .*")));
        faults.forEach(kvctl::run);
        kvctl.cluster().runFor(random.nextBoolean() ? 0 : 3_000);
        return faults;
    }

    /** Returns the keys with their values and versions, and the groups. */
    private static String readState(SimulatedShell kvctl) {
        return kvctl.run("scan -o tsv --timeout 30s").assertSuccess().out()
                + kvctl.cluster().map().groups().size();
    }
}
