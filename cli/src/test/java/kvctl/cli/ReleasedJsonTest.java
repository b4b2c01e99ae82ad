package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import kvctl.ReleasedNames;
import kvctl.ops.syntax.Tokenizer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks that the {@code -o json} output of commands keeps the fields that earlier releases had. This class covers
 * commands that need no cluster or that run on virtual time; {@code ReleasedJsonIT} covers those that need real
 * processes.
 */
final class ReleasedJsonTest {
    private static final List<String> RELEASED_FIELD_FILES = List.of(
            "released-json-offline.txt",
            "released-json-simulated.txt",
            "released-json-processes.txt",
            "released-json-programs.txt");

    /** The released commands that have no JSON output to check, grouped by the reason for the exemption. */
    private static final Map<String, List<String>> COMMANDS_WITHOUT_JSON = Map.of(
            "only has subcommands",
            List.of("checkpoint", "cluster", "explain", "migrate", "nemesis", "node", "replica", "topology"),
            "is interactive",
            List.of("edit", "record", "repl", "top"),
            "prints plain text in every format",
            List.of("check status", "cluster recover", "completion", "echo", "help", "nemesis run", "node run", "send"),
            "prints no result",
            List.of(
                    "check start",
                    "checkpoint delete",
                    "client",
                    "cluster run",
                    "cluster use",
                    "expect",
                    "expect-error",
                    "lock",
                    "nemesis start",
                    "nemesis stop",
                    "sleep",
                    "topology init",
                    "wait"));

    @TempDir
    Path directory;

    @Test
    void everyReleasedCommandHasRecordedJsonFieldsOrIsExempt() throws IOException {
        Set<String> commands = new ReleasedNames("released-commands.txt")
                .releasedNamesBySection()
                .keySet();
        Set<String> unpinned = new TreeSet<>(commands);
        COMMANDS_WITHOUT_JSON
                .values()
                .forEach(exempt -> exempt.forEach(command -> unpinned.remove("kvctl " + command)));
        for (String file : RELEASED_FIELD_FILES) {
            new ReleasedNames(file).releasedNamesBySection().forEach((line, fields) -> {
                if (!fields.isEmpty()) {
                    unpinned.remove(findInvokedCommand(line, commands));
                }
            });
        }
        assertThat(unpinned).isEmpty();
    }

    private static String findInvokedCommand(String line, Set<String> commands) {
        return commands.stream()
                .filter(command -> ("kvctl " + line + " ").startsWith(command + " "))
                .max(Comparator.comparingInt(String::length))
                .orElseThrow();
    }

    @Test
    void offlineCommandsKeepTheirJsonFields() throws Exception {
        TestConsole console = new TestConsole();
        console.env.put("KVCTL_HOME", directory.toString());
        JsonOutputRecorder output = new JsonOutputRecorder("released-json-offline.txt", directory, line -> {
            int code = console.run(Tokenizer.tokenize(line).args());
            return new SimulatedShell.CommandResult(line, code, console.out(), console.err());
        });
        Files.writeString(directory.resolve("history.jsonl"), """
                {"process":1,"kind":"put","key":"a","argument":"1","startNs":1,"endNs":2,"outcome":"done"}
                """);
        Files.writeString(directory.resolve("bench.json"), "{\"schema\":\"kvctl/bench/1\",\"ops\":1,\"ops_per_s\":1}");

        output.recordJson("bench compare DIR/bench.json DIR/bench.json");
        output.recordJson("version", "verify --list", "demo", "lesson", "check DIR/history.jsonl");
        output.recordJson("simulate --seed 1 --nodes 3 --groups 1");
        output.recordCsvColumns("simulate --seed 1 --nodes 3 --groups 1");
        output.recordNdjson("simulate --seed 1 --nodes 3 --groups 1 --coverage");
        output.recordJsonErrorFields("-e 'client nowhere'", 2);
        output.assertNoReleasedFieldRemoved();
    }

    @Test
    void commandsOnSimulatedClusterKeepTheirJsonFields() throws Exception {
        try (SimulatedShell shell = new SimulatedShell(3, 4, directory)) {
            JsonOutputRecorder output = new JsonOutputRecorder("released-json-simulated.txt", directory, shell::run);
            recordWriteCommands(output);
            recordReadCommands(output);
            recordImportExportAndBench(output);
            recordStatusCommands(output);
            recordFaultCommands(output);
            recordReconfigurationCommands(output);
            output.assertNoReleasedFieldRemoved();
        }
    }

    private static void recordWriteCommands(JsonOutputRecorder output) throws Exception {
        output.recordJson(
                "cas city 0 Agra", "put city Pune --ack leader", "append city !", "delete city", "delete a b");
        output.recordJson("put \"\\xff\" \"\\xff\"", "put city Delhi --ttl 1h", "incr count", "txn incr count");
        output.recordJson("ttl count 1h", "persist count", "delete --prefix none: --yes");
    }

    private static void recordReadCommands(JsonOutputRecorder output) throws Exception {
        output.recordJson(
                "get city", "get city --read stale", "get \"\\xff\"", "get city count --read stale", "ttl city");
        output.recordJson(
                "scan", "scan --limit 1 --read stale", "scan --keys-only", "scan --count --read stale", "keys");
        output.recordJson("keys --count", "keys --summary", "keys --limit 1");
        output.recordJson("watch city --from 0 --count 1");
    }

    private void recordImportExportAndBench(JsonOutputRecorder output) throws Exception {
        Files.writeString(directory.resolve("keys.csv"), "key,value\nriver,Ganga\n");
        output.recordJson("import DIR/keys.csv", "export");
        output.recordJson("bench --ops 20 --warmup 0");
    }

    private static void recordStatusCommands(JsonOutputRecorder output) throws Exception {
        output.recordJson("status", "shards", "locate city", "query");
        output.recordCsvColumns("status");
        output.runWithoutRecording("kill n4");
        output.recordJson("status");
        output.runWithoutRecording("start n4", "wait healthy");
    }

    private static void recordFaultCommands(JsonOutputRecorder output) throws Exception {
        output.recordJson("cut n1-n4", "clog n2-n4", "isolate n4", "partition n4", "delay n1-n4 1ms", "drop n1-n4 1%");
        output.recordJson("duplicate n1-n4 1%", "reorder n1-n4 1%", "disk n4 slow 1ms");
        output.recordJson("clock n4 rate 1.01", "faults", "heal");
        output.recordJson("transfer g1 n2", "campaign g1 n1");
        output.runWithoutRecording("wait healthy");
    }

    private static void recordReconfigurationCommands(JsonOutputRecorder output) throws Exception {
        output.recordJson("replica add g1 n4 --plan", "replica add g1 n4 --wait", "replica remove g1 n4 --yes --wait");
        output.recordJson("replica move g1 n3 n4 --wait", "rebalance --without n4 --wait");
        output.recordJson("join g2 n1 n2 n3 --plan", "explain join g2 n1 n2 n3");
        output.runWithoutRecording("wait migrated");
        output.recordJson("migrate throttle 1MiB/s", "migrate pause", "leave g2 --no-wait");
        output.runWithoutRecording("sleep 1s"); // Lets every node receive the new shard map, in virtual time.
        output.recordJson("migrations");
        output.recordJson("migrate slow 10ms", "migrate pause --at copy", "migrations --phases");
        output.recordCsvColumns("migrations --phases");
        output.recordJson("migrate resume");
        output.runWithoutRecording("wait migrated");
        output.recordJson("join g3 n1 n2 n3 --wait", "move 0 g3 --wait");
        output.runWithoutRecording("migrate pause");
        output.runWithoutRecording("move 0 g1 --no-wait");
        output.recordJson("migrate cancel");
        output.runWithoutRecording("migrate resume");
    }
}
