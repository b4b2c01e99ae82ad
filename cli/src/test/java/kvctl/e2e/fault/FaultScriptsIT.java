package kvctl.e2e.fault;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import kvctl.TestSet;
import kvctl.cli.command.script.FaultScript;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.SharedCluster;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Runs the example scripts that each demonstrate one kind of fault, one after another on the same cluster. */
final class FaultScriptsIT {
    private static final FaultScript CLOCK_SCRIPT = FaultScript.forFileName("clocks.kv");

    @TempDir
    static Path temp;

    private static KvctlRunner kvctl;

    @BeforeAll
    static void acquireCluster() throws Exception {
        kvctl = SharedCluster.acquire();
    }

    @AfterAll
    static void releaseCluster() throws Exception {
        SharedCluster.release();
    }

    @ParameterizedTest
    @MethodSource("scripts")
    void scriptSucceedsAndHealsItsFaults(FaultScript script) throws Exception {
        String text = script.readText();
        // Some scripts need a separate process: a command that the script pipes into finds the cluster through the
        // process environment, and a failed check writes its findings to the working directory.
        boolean needsOwnProcess = text.contains("\\|") || text.contains("VIOLATED");
        KvctlRunner runner = needsOwnProcess
                ? kvctl.withHomeAndEnvironment("", List.of("env", "-C", temp.toString()), Map.of())
                : kvctl;
        runner.run("-f", script.file().toString(), "--echo").assertSuccess();
        assertThat(kvctl.run("-e", "faults --no-header", "-e", "wait healthy --timeout 60s")
                        .assertSuccess()
                        .out())
                .as("a script heals the faults that it injected")
                .isEmpty();
    }

    @Tag("short")
    @Test
    void C8_clockJumpsAndDriftCauseNoLostWritesOrStaleReads() throws Exception {
        scriptSucceedsAndHealsItsFaults(CLOCK_SCRIPT);
    }

    /**
     * Completely fills a private file system. The test is skipped if this machine does not allow unprivileged mounts.
     */
    @Test
    void D12_nodesWithFullDiskServeReadsAndRecoverWithoutRestart() throws Exception {
        assumeThat(canMountUnprivileged()).as("unshare --map-root-user --mount").isTrue();
        KvctlRunner.CommandResult result =
                kvctl.runScript(FaultScript.DIRECTORY.resolve("full-disk.sh")).assertSuccess();
        assertThat(result.out()).contains("\n2000\n", "\tfull\t", "== The disk has free space again\n3\n");
        assertThat(result.err()).contains("Not written. ", "no majority with space: n", "stores its data in ");
    }

    private static boolean canMountUnprivileged() throws Exception {
        Process process = new ProcessBuilder(
                        "unshare", "--map-root-user", "--mount", "sh", "-c", "mount -t tmpfs none /mnt")
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .start();
        return process.waitFor() == 0;
    }

    static Stream<FaultScript> scripts() throws IOException {
        return FaultScript.listAll().stream()
                .filter(script -> TestSet.IS_SOAK || script.runsOnRealProcessesInCi())
                .filter(script -> !script.equals(CLOCK_SCRIPT));
    }
}
