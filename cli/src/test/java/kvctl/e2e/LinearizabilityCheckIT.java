package kvctl.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs the linearizability checker against real clusters, with and without injected faults, and against histories that
 * were altered to be non-linearizable.
 */
final class LinearizabilityCheckIT {
    @TempDir
    static Path temp;

    private static KvctlRunner kvctl;

    @BeforeAll
    static void startCluster() throws Exception {
        kvctl = new KvctlRunner(temp.resolve("home"));
        kvctl.startCluster("--nodes", "3", "--groups", "2");
    }

    @AfterAll
    static void tearDown() throws Exception {
        kvctl.cleanUp();
    }

    @Tag("short")
    @Test
    void E12_clusterStaysLinearizableUnderContinuousFaults() throws Exception {
        Path history = temp.resolve("history.jsonl");
        KvctlRunner.CommandResult result = kvctl.run(
                        "check",
                        "run",
                        "--for",
                        "8s",
                        "--every",
                        "1s",
                        "--nemesis",
                        "kill,pause,partition,one-way,delay,drop,move",
                        "--seed",
                        "1",
                        "--keys",
                        "50",
                        "--ops-per-s",
                        "300",
                        "--min-ops",
                        "100",
                        "--history",
                        history.toString())
                .assertSuccess();
        System.out.println("check with a nemesis: "
                + result.out().lines().skip(1).findFirst().orElseThrow());
        assertThat(result.out()).contains("\nok\t");
        assertThat(result.err()).startsWith("schedule of seed 1:").contains("  until ", "kvctl keys check:");
        assertThat(kvctl.run("faults", "--no-header").assertSuccess().out())
                .as("the nemesis heals the faults that it injected")
                .isEmpty();
        kvctl.run("wait", "healthy", "--timeout", "60s").assertSuccess();

        assertThat(kvctl.run("check", history.toString()).assertSuccess().out()).contains("\nok\t");
        Path broken = temp.resolve("broken.jsonl");
        Files.writeString(broken, corruptFirstReadInHistory(Files.readString(history)));
        KvctlRunner.CommandResult checked =
                kvctl.run("check", broken.toString()).assertExitCode(11);
        assertThat(checked.out()).contains("\nviolated\t");
        assertThat(checked.err()).contains(" get ");
    }

    @Test
    void transactionsAndTtlsAreCheckedLiveAndFromHistoryFile() throws Exception {
        Path history = temp.resolve("txn.jsonl");
        Path report = temp.resolve("txn.html");
        String commandLine =
                "check run --txn --for 3s --every 1s --nemesis isolate,move --seed 1 --keys 50 --ops-per-s 300"
                        + " --min-ops 40 --history";
        KvctlRunner.CommandResult result =
                kvctl.run(Stream.concat(Stream.of(commandLine.split(" ")), Stream.of(history.toString()))
                        .toArray(String[]::new));
        assertThat(result.assertSuccess().out()).contains("\nok\t");
        kvctl.run("wait", "healthy", "--timeout", "60s").assertSuccess();

        Files.writeString(history, corruptFirstReadInHistory(Files.readString(history)));
        KvctlRunner.CommandResult checked = kvctl.run("check", history.toString(), "--report", report.toString())
                .assertExitCode(11);
        assertThat(checked.out()).contains("\nviolated\t", "this response is impossible: p");
        assertThat(checked.err()).contains("-> \"never written ");
        assertThat(Files.readString(report)).contains("not linearizable");
        assertThat(kvctl.run("check", "run", "--txn", "--read", "stale")
                        .assertExitCode(2)
                        .err())
                .contains("--txn needs reads that are not stale.");
        assertThat(kvctl.run("check", "run", "--txn", "--prefix", "{a}")
                        .assertExitCode(2)
                        .err())
                .contains("--prefix can have");
    }

    /**
     * Returns the history with the value of the first read that found a key replaced by a value that was never written.
     */
    private static String corruptFirstReadInHistory(String history) {
        StringBuilder out = new StringBuilder();
        boolean done = false;
        for (String line : history.split("\n")) {
            boolean isRead = line.contains("\"get\"") && line.contains("\"value\":\"");
            out.append(isRead && !done ? line.replaceFirst("\"value\":\"", "\"value\":\"never written ") : line)
                    .append('\n');
            done |= isRead;
        }
        assertThat(done).as("the history contains a read").isTrue();
        return out.toString();
    }

    @Test
    void insufficientLoadGivesUnknownVerdict() throws Exception {
        KvctlRunner.CommandResult result = kvctl.run(
                        "check", "run", "--for", "2s", "--clients", "1", "--ops-per-s", "10")
                .assertExitCode(12);
        assertThat(result.out()).contains("\nunknown\t").contains("not enough load");
    }

    @Test
    void checkerAndFaultInjectorRunInBackgroundOfScript() throws Exception {
        Path script = temp.resolve("beside.kv");
        Path report = temp.resolve("beside.html");
        Files.writeString(script, """
                check start --ops-per-s 300 --min-ops 20 --seed 3 --report %s
                nemesis start --faults delay,duplicate --every 1s --for 1m --seed 3
                sleep 2s
                put k v
                nemesis stop
                isolate n3
                kill n2
                # Who looks at the nodes for the report may wait for a busy one so long.
                sleep 3s
                heal
                start n2
                check status
                check stop
                expect-error CONFLICT check stop
                """.formatted(report));
        KvctlRunner.CommandResult result = kvctl.run("-f", script.toString()).assertSuccess();
        assertThat(result.out()).contains(" operations, ").contains("\nok\t");
        assertThat(result.err()).contains("faults injected, all healed").contains("The report is in " + report);
        assertThat(Files.readString(report))
                .as("the report lists manually injected faults")
                .contains("[\"isolate n3 ")
                .contains("[\"kill n2\",");
        KvctlRunner.CommandResult plan = kvctl.run(
                        "nemesis", "run", "--faults", "kill", "--for", "10s", "--seed", "5", "--plan")
                .assertSuccess();
        assertThat(plan.out().lines())
                .anyMatch(line -> line.startsWith("kill "))
                .anyMatch("start all --wait 0"::equals);
    }
}
