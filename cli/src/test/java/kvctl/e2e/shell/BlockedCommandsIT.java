package kvctl.e2e.shell;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import kvctl.cli.BlockedCommands;
import kvctl.e2e.Debugger;
import kvctl.e2e.KvctlRunner;
import kvctl.text.ExitCode;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs those of the {@link BlockedCommands} that need real processes. Only the soak set runs all of them. */
final class BlockedCommandsIT {

    /** The further time in which a command must end: far above its bound, and below the default limits. */
    private static final long MAX_DURATION_S = 22;

    /** Allows for the start of a JVM on a busy machine. The test on virtual time checks the real limit. */
    private static final long MAX_SILENCE_S = 7;

    private KvctlRunner kvctl;

    static Stream<Arguments> cases() {
        return BlockedCommands.SITUATIONS.stream()
                .flatMap(situation -> BlockedCommands.REAL.stream().map(line -> Arguments.of(situation, line)));
    }

    @BeforeEach
    void startCluster(@TempDir Path home) throws Exception {
        kvctl = new KvctlRunner(home);
        Path topology = Files.writeString(
                home.resolve("t.yaml"),
                "cluster: demo\nnodes: 4\ngroups: {g1: [n1, n2, n3], g2: [n2, n3, n4]}\nbase_port: "
                        + kvctl.basePort());
        kvctl.startCluster("-f", topology.toString());
    }

    @AfterEach
    void stopCluster() throws Exception {
        kvctl.cleanUp();
    }

    @ParameterizedTest
    @CsvSource({"isolate n3, node replace n3", "pause n3, cluster verify"})
    void commandEndsWithinItsBound(String situation, String line) throws Exception {
        assertCommandEnds(situation, line, false);
    }

    @ParameterizedTest
    @MethodSource("cases")
    @Tag("soak")
    @Tag("alone") // Among other tests' nodes, the start of a JVM can take longer than a command may be silent.
    void everyCommandReportsItsWaitAndEnds(String situation, String line) throws Exception {
        assertCommandEnds(situation, line, true);
    }

    private void assertCommandEnds(String situation, String line, boolean isSilenceLimited) throws Exception {
        for (String command : BlockedCommands.split("checkpoint save a; " + situation + "; put k 1; wait writable")) {
            kvctl.run("-e", command).assertSuccess();
        }
        assertThat(kvctl.run("status").err()).contains("undo: ");
        String bounded = line + (BlockedCommands.commandOf(line).hasMaxWait() ? " --max-wait 3s" : "");

        KvctlRunner.RunningCommand running = line.startsWith("lock ")
                ? kvctl.startCommand(line.split(" ", -1))
                : kvctl.startCommand("--timeout", "2s", "-e", bounded);

        try {
            if (!running.process().waitFor(MAX_SILENCE_S, TimeUnit.SECONDS) && isSilenceLimited) {
                assertThat(running.readStderr() + Files.readString(running.out()))
                        .as("the output so far")
                        .isNotEmpty();
            }
            assertThat(running.process().waitFor(MAX_DURATION_S, TimeUnit.SECONDS))
                    .as(running::readStderr)
                    .isTrue();
            assertThat(running.awaitExit().code()).as(running::readStderr).isNotEqualTo(ExitCode.INTERNAL.code());
            if (!line.matches("(check|nemesis) (start|status|stop).*")) { // These need further lines in the script.
                assertThat(running.process().exitValue())
                        .as(running::readStderr)
                        .isNotEqualTo(ExitCode.USAGE.code());
            }
        } finally {
            running.process().destroyForcibly();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"cluster down", "stop n2"})
    @Tag("soak")
    void slowStopIsAnnounced(String line) throws Exception {
        KvctlRunner.RunningCommand running = kvctl.startCommand("-e", "disk n2 slow 3s", "-e", "put k 1", "-e", line);

        running.awaitExit().assertSuccess();
        assertThat(running.readStderr()).containsPattern("Waiting for .*n2.* to stop");
    }

    @Test
    @Tag("soak")
    void slowPollOfTheNodesIsAnnounced(@TempDir Path out) throws Exception {
        assertPollIsAnnounced("checkpoint", "save", "a");
        assertPollIsAnnounced("checkpoint", "restore", "a", "--yes");
        assertPollIsAnnounced("topology", "export", "--format", "compose", "--out", out.toString());
    }

    @Test
    void pollOfTheNodesSkipsAPausedNode(@TempDir Path out) throws Exception {
        kvctl.run("pause", "n3").assertSuccess();
        KvctlRunner.RunningCommand export = kvctl.startCommand(
                "--timeout", "10m", "topology", "export", "--format", "compose", "--out", out.toString());

        try {
            assertThat(export.process().waitFor(MAX_DURATION_S, TimeUnit.SECONDS))
                    .as(export::readStderr)
                    .isTrue();
            export.awaitExit().assertSuccess();
        } finally {
            export.process().destroyForcibly();
        }
        assertThat(out).isNotEmptyDirectory();
    }

    private void assertPollIsAnnounced(String... args) throws Exception {
        try (Debugger command = Debugger.launch(kvctl, args)) {
            command.runTo("StatusProbe", "awaitNodeStatus");
            await().atMost(30, TimeUnit.SECONDS)
                    .until(() -> command.readStderr().contains("Waiting for the nodes to respond."));
            command.resumeAndAwaitExit().assertSuccess();
        }
    }

    @Test
    @Tag("soak")
    void statusReportsHowLongTheGroupsHaveHadNoLeader() throws Exception {
        kvctl.run("delay", "all", "30s").assertSuccess();

        await().atMost(1, TimeUnit.MINUTES)
                .untilAsserted(
                        () -> assertThat(kvctl.run("status", "-o", "table").out())
                                .containsPattern("g1 and g2 have had no leader for \\d+ s"));
    }
}
