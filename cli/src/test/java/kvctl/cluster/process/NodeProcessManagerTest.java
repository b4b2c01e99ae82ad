package kvctl.cluster.process;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.ProcessRef;
import kvctl.platform.ProcFileSystem;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a process has closed its files when a command reports it as stopped. */
@EnabledIf("hasProcFileSystem")
@Tag("ci")
final class NodeProcessManagerTest {
    private static final long STOP_TIMEOUT_MS = 500;

    /** After SIGTERM, this program stays in a state that an exiting JVM passes through: only its first thread is gone. */
    private static final String SLOWLY_EXITING_PROGRAM = """
            import ctypes, signal, threading, time
            signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
            threading.Thread(target=time.sleep, args=[600]).start()
            print("ready", flush=True)
            signal.sigwait([signal.SIGTERM])
            ctypes.CDLL(None).pthread_exit(None)
            """;

    @TempDir
    Path home;

    private Process child;

    static boolean hasProcFileSystem() {
        return ProcFileSystem.IS_AVAILABLE;
    }

    @AfterEach
    void killChild() throws InterruptedException {
        child.destroyForcibly().waitFor();
    }

    @Test
    void stoppedNodeHasNoOpenFiles() throws IOException {
        startSlowlyExitingProgram();
        ClusterDir dir = ClusterDir.of(home, "demo");
        NodeLauncher.recordProcessStart(dir, "n1", child.pid());

        List<String> killed = new NodeProcessManager(dir).stop(List.of("n1"), STOP_TIMEOUT_MS);

        assertThat(listOpenFiles()).isEmpty();
        assertThat(killed).containsExactly("n1");
    }

    @Test
    void stoppedOrphanHasNoOpenFiles() throws IOException {
        startSlowlyExitingProgram();

        NodeProcessManager.stopOrphanProcess(NodeLauncher.toProcessRef(child.pid()), STOP_TIMEOUT_MS);

        assertThat(listOpenFiles()).isEmpty();
    }

    @Test
    void stopDoesNotWaitUntilParentReapsNode() throws IOException {
        child = new ProcessBuilder("/bin/sh", "-c", "sleep 600 & echo $!; kill -s STOP $$").start();
        long pid = Long.parseLong(child.inputReader().readLine());
        await().until(() -> NodeLauncher.toProcessRef(child.pid()).life() == ProcessRef.Life.PAUSED);
        ClusterDir dir = ClusterDir.of(home, "demo");
        NodeLauncher.recordProcessStart(dir, "n1", pid);

        List<String> killed = new NodeProcessManager(dir).stop(List.of("n1"), NodeProcessManager.STOP_TIMEOUT_MS);

        assertThat(killed).isEmpty();
        assertThat(ProcFileSystem.read(pid + "/stat")).contains(") Z ");
    }

    private void startSlowlyExitingProgram() throws IOException {
        child = new ProcessBuilder("python3", "-c", SLOWLY_EXITING_PROGRAM).start();
        assertThat(child.inputReader().readLine()).isEqualTo("ready");
        assertThat(listOpenFiles()).isNotEmpty();
    }

    private List<String> listOpenFiles() {
        return ProcFileSystem.listNumbers(child.pid() + "/task").stream()
                .flatMap(thread -> ProcFileSystem.listOpenFiles(thread).stream())
                .toList();
    }
}
