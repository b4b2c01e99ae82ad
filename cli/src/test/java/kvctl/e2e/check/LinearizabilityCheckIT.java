package kvctl.e2e.check;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import kvctl.TestSet;
import kvctl.e2e.BackgroundCheck;
import kvctl.e2e.KvctlRunner;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.json.JsonMapper;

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

    @AfterEach
    void mendCluster() throws Exception {
        kvctl.run("mend", "--wait", "120s").assertSuccess();
    }

    @AfterAll
    static void tearDown() throws Exception {
        kvctl.cleanUp();
    }

    @Tag("short")
    @Test
    void E12_clusterStaysLinearizableUnderContinuousFaults() throws Exception {
        Path history = temp.resolve("history.jsonl");
        try (BackgroundCheck check = new BackgroundCheck(kvctl, "demo")) {
            check.start("--keys 50 --ops-per-s 300 --history '" + history + "'");
            for (String fault : List.of("kill NODE", "pause NODE", "partition NODE", "cut all>NODE")) {
                check.replaceLeader(fault);
                mendCluster();
            }
            check.run("delay all 10ms --jitter 5ms --seed 1");
            check.run("drop all 5% --seed 1");
            check.moveShard(0);
            assertThat(check.run("faults")).contains("delay", "drop");
            check.run("heal");

            assertThat(check.stop().assertSuccess().out()).contains("\nok\t");
        }
        assertThat(kvctl.run("check", history.toString()).assertSuccess().out()).contains("\nok\t");
        Path broken = temp.resolve("broken.jsonl");
        Files.writeString(broken, corruptFirstReadInHistory(Files.readString(history)));
        KvctlRunner.CommandResult checked =
                kvctl.run("check", broken.toString()).assertExitCode(11);
        assertThat(checked.out()).contains("\nviolated\t");
        assertThat(checked.err()).contains(" get ");
    }

    @Test
    @Tag("soak")
    void G16_clusterStaysLinearizableWhileMigrationsAreCancelled() throws Exception {
        int keys = TestSet.IS_SOAK ? 100_000 : 2_000;
        kvctl.run("bench", "--fill", "--clients", "64", "--timeout", "30s", "--keys", "" + keys)
                .assertSuccess();
        try (BackgroundCheck check = new BackgroundCheck(kvctl, "demo")) {
            check.start("--prefix cancel: --keys 50 --ops-per-s 300");
            for (String phase : List.of("copy", "catch-up", "freeze")) {
                check.cancelIn(phase, "leave g1");
                check.cancelIn(phase, "join g3 n1 n2 n3");
            }
            check.moveShard(0);

            assertThat(check.stop().assertSuccess().out()).contains("\nok\t");
            assertThat(check.run("scan bench --count --timeout 30s").strip()).isEqualTo("" + keys);
        }
        kvctl.run("cluster", "verify").assertSuccess();
    }

    @Test
    void transactionsAndTtlsAreCheckedLiveAndFromHistoryFile() throws Exception {
        Path history = temp.resolve("txn.jsonl");
        Path report = temp.resolve("txn.html");
        try (BackgroundCheck check = new BackgroundCheck(kvctl, "demo")) {
            check.start("--txn --prefix txn: --keys 50 --ops-per-s 300 --history '" + history + "'");
            check.replaceLeader("isolate NODE");
            mendCluster();
            String key = check.run("keys txn:")
                    .lines()
                    .filter(line -> line.startsWith("txn:"))
                    .findFirst()
                    .orElseThrow();
            check.moveShard(new JsonMapper()
                    .readTree(check.run("locate -o json '" + key + "'"))
                    .findValue("shard")
                    .asInt());

            assertThat(check.stop().assertSuccess().out()).contains("\nok\t");
        }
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
    @Tag("soak")
    void nemesisInjectsEveryRequestedKindAndHealsWhenStopped() throws Exception {
        KvctlRunner.CommandResult result = BackgroundCheck.runUntilAllInjected(
                kvctl,
                "kill,pause,partition,one-way,delay,drop,move",
                "--every 1s --keys 50 --ops-per-s 300 --min-ops 40");

        assertThat(result.out()).contains("\nok\t");
        assertThat(result.err()).startsWith("schedule of seed 1:").contains("  until ", "kvctl keys check:");
        assertThat(kvctl.run("faults", "--no-header").assertSuccess().out()).isEmpty();
        kvctl.run("wait", "healthy", "--timeout", "60s").assertSuccess();
    }

    @Test
    void insufficientLoadGivesUnknownVerdict() throws Exception {
        KvctlRunner.CommandResult result = kvctl.run(
                        "check", "run", "--for", "2s", "--clients", "1", "--ops-per-s", "10")
                .assertExitCode(12);
        assertThat(result.out()).contains("\nunknown\t").contains("not enough load");
    }

    @Test
    @Tag("soak")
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
                # The monitor that records faults for the report can wait this long for a busy node.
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
