package kvctl.e2e.fault;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.SharedCluster;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Injects and heals network, disk and clock faults in real processes with the same commands that a user would run. */
final class FaultsIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    @TempDir
    Path temp;

    private KvctlRunner kvctl;

    @BeforeEach
    void acquireCluster() throws Exception {
        kvctl = SharedCluster.acquire();
    }

    @AfterEach
    void releaseCluster() throws Exception {
        SharedCluster.release();
    }

    @Test
    void C2_isolatedLeaderStopsServingWhileMajorityContinues() throws Exception {
        kvctl.run("put", "k", "before").assertSuccess();

        KvctlRunner.CommandResult injected =
                kvctl.run("isolate", "leader(g1)", "--seed", "1").assertSuccess();
        Matcher cut = Pattern.compile("f1\tisolate (n\\d)\t4\t1\t\tverified").matcher(injected.out());
        assertThat(cut.find()).as(injected.out()).isTrue();
        String leader = cut.group(1);
        assertThat(injected.err()).contains("undo: kvctl heal f1");
        kvctl.run("put", "k", "during").assertSuccess();
        await().atMost(TIMEOUT)
                .untilAsserted(() -> assertThat(
                                kvctl.run("cluster", "status").assertSuccess().out())
                        .as("the isolated node does not follow the new leader")
                        .containsPattern("\t" + leader + "\trunning\t.*\\bg1:[a-z-]+:[0-9]+\n"));
        KvctlRunner.CommandResult colocated = kvctl.run("--timeout", "2s", "-e", "client at " + leader, "-e", "get k");
        assertThat(colocated.out())
                .as("a client that reaches only the isolated node")
                .isEmpty();
        assertThat(colocated.code()).as(colocated.err()).isIn(4, 5);

        assertThat(kvctl.run("faults", "--no-header").assertSuccess().out()).startsWith("f1\tisolate " + leader);
        assertThat(kvctl.run("status", "-o", "json").assertSuccess().out()).contains("\"faults\":[\"f1\"]");
        await("cluster-wide commands reach all nodes regardless of the client's location")
                .atMost(TIMEOUT)
                .until(() -> kvctl.run("-e", "client at " + leader, "-e", "status")
                        .out()
                        .matches("(?s).*n1\tup.*n2\tup.*n3\tup.*"));
        assertThat(kvctl.run("-e", "client at " + leader, "-e", "heal")
                        .assertSuccess()
                        .out())
                .contains("f1\tisolate");
        kvctl.run("wait", "healthy").assertSuccess();
        assertThat(kvctl.run("faults", "--no-header").assertSuccess().out()).isEmpty();
        assertThat(kvctl.run("-e", "client at " + leader, "-e", "get k")
                        .assertSuccess()
                        .out())
                .isEqualTo("during");

        // This fault expires before the command can confirm that it is active. The command must still succeed.
        kvctl.run("cut", "n1>n2", "--for", "1ms").assertSuccess();
    }

    @Test
    void mendCommandHealsFaultsAndRevivesAllNodes() throws Exception {
        kvctl.run("isolate", "n1").assertSuccess();
        kvctl.run("pause", "n2").assertSuccess();
        kvctl.run("kill", "n3").assertSuccess();
        assertThat(kvctl.run("mend", "--no-header", "--wait", "60s")
                        .assertSuccess()
                        .out())
                .contains("n2\tresumed\t\n", "n3\tstarted\t\n", "f1\thealed\tisolate n1");
        assertThat(kvctl.run("faults", "--no-header").assertSuccess().out()).isEmpty();
        kvctl.run("put", "k", "v").assertSuccess();

        assertThat(kvctl.run("mend", "--no-header").assertSuccess().out()).isEmpty();
    }

    @Test
    void faultsOutliveInjectingProcessAndAnyClientCanHealThem() throws Exception {
        KvctlRunner.RunningCommand injector = kvctl.startCommand("isolate", "leader-of:k", "--follow");
        try {
            String first = awaitNextFault(injector, "");
            kvctl.run("put", "k", "v").assertSuccess();
            awaitNextFault(injector, first);
            injector.process().destroyForcibly().waitFor();
        } finally {
            injector.process().destroyForcibly();
        }
        String script = kvctl.run("faults", "--as-script").assertSuccess().out();
        assertThat(script).startsWith("isolate n").contains(" --seed ");
        assertThat(kvctl.run("heal").assertSuccess().out().lines()).hasSize(2);
        kvctl.run("wait", "healthy", "--timeout", "60s").assertSuccess();

        Path again = temp.resolve("again.kv");
        Files.writeString(again, script);
        kvctl.run("-f", again.toString()).assertSuccess();
        assertThat(kvctl.run("faults", "--as-script").assertSuccess().out()).isEqualTo(script);
    }

    @Test
    void faultIdOnPausedNodeIsNotReused() throws Exception {
        kvctl.run("-e", "disk n1 slow 1ms", "-e", "pause n1", "-e", "delay n2-n3 1ms", "-e", "resume n1")
                .assertSuccess();
        assertThat(kvctl.run("faults", "--no-header").assertSuccess().out()).contains("f1\tdisk n1", "f2\tdelay n2-n3");
        kvctl.run("heal", "f1").assertSuccess();
        kvctl.run("heal", "f1")
                .assertSuccess(); // Healing a fault that is no longer active succeeds, even if it expired.
        assertThat(kvctl.run("heal", "f99").assertExitCode(7).err()).contains("There is no fault 'f99'");
        assertThat(kvctl.run("-e", "faults --no-header", "-e", "heal", "-e", "disk n2 slow 1ms")
                        .assertSuccess()
                        .out())
                .startsWith("f2\tdelay n2-n3")
                .contains("f1\tdisk n2");

        kvctl.run("cut", "all").assertSuccess();
        KvctlRunner.CommandResult put = kvctl.run("put", "a", "1", "--timeout", "2s");
        assertThat(put.code())
                .as("a deposed leader may have accepted the write")
                .isIn(5, 6);
        assertThat(put.err()).contains("n1, n2 and n3 are cut off", "'kvctl heal f2' restores the majority");
    }

    @Test
    @Tag("soak")
    void pauseOfAllNodesDoesNotWaitForThemToRespond() throws Exception {
        Process pause = kvctl.startCommand("--timeout", "1h", "pause", "all").process();
        try {
            await().atMost(TIMEOUT).until(() -> !pause.isAlive());
            assertThat(pause.exitValue()).isZero();
        } finally {
            pause.destroyForcibly();
        }
    }

    /**
     * Waits until a fault other than {@code before} is active, and returns the output of {@code faults --as-script}.
     */
    private String awaitNextFault(KvctlRunner.RunningCommand injector, String before) {
        String[] active = {""};
        await().atMost(TIMEOUT).until(() -> {
            assertThat(injector.process().isAlive()).as(injector.readStderr()).isTrue();
            active[0] = kvctl.run("faults", "--as-script").out();
            return !active[0].isEmpty() && !active[0].equals(before);
        });
        return active[0];
    }

    @Test
    void A10_nodeRejectsFaultsUnlessFaultInjectionIsEnabled() throws Exception {
        KvctlRunner strict = new KvctlRunner(temp.resolve("home"));
        Path topology = temp.resolve("strict.yaml");
        Files.writeString(topology, """
                cluster: strict
                nodes:
                  n1: { port: %d }
                  n2: { port: %d }
                groups: { g1: [n1, n2] }
                node: { faults: false }
                """.formatted(strict.basePort(), strict.basePort() + 1));
        strict.startCluster("-f", topology.toString());
        for (List<String> args : List.of(
                List.of("partition", "n1"),
                List.of("cut", "n1>n2"),
                List.of("delay", "all", "10ms"),
                List.of("disk", "n1", "error"),
                List.of("clock", "n1", "+5s"))) {
            KvctlRunner.CommandResult result =
                    strict.run(args.toArray(String[]::new)).assertExitCode(9);
            assertThat(result.err()).contains("Put 'faults: true' under 'node:' in the topology");
        }
        strict.run("put", "k", "v").assertSuccess();
        strict.cleanUp();
    }
}
