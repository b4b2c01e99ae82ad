package kvctl.cluster.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import kvctl.cluster.local.ProcessRef.Life;
import kvctl.cluster.process.ListeningProcess;
import kvctl.platform.ProcFileSystem;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests {@link ProcessRef} against a real process, a shell that sleeps in a loop. */
class ProcessRefTest {
    private Process child;

    @AfterEach
    void killChild() throws InterruptedException {
        if (child != null) {
            child.destroyForcibly().waitFor();
        }
    }

    @Test
    void processIsRunningUntilItExits() throws Exception {
        ProcessRef ref = startChild();
        assertThat(ref.life()).isEqualTo(Life.RUNNING);
        ref.kill();
        assertThat(child.waitFor(10, TimeUnit.SECONDS)).isTrue();
        assertThat(ref.life()).isEqualTo(Life.GONE);
    }

    @Test
    void reusedPidIsTreatedAsDifferentProcess() throws Exception {
        ProcessRef current = startChild();
        ProcessRef stale =
                new ProcessRef(current.pid(), current.startMs() - 600_000, withEarlierStartTick(current.born()));
        assertThat(stale.life()).isEqualTo(Life.GONE);
        stale.kill();
        stale.terminate();
        assertThatThrownBy(stale::pause).isInstanceOf(IOException.class);
        assertThat(current.life()).isEqualTo(Life.RUNNING);
        assertThat(child.isAlive()).isTrue();
    }

    @Test
    void pidZeroIsReportedAsExited() {
        assertThat(new ProcessRef(0, 0, "").life()).isEqualTo(Life.GONE);
    }

    @Test
    void startTimeIdentifiesProcessWhenStartTickIsUnknown() throws Exception {
        ProcessRef current = startChild();
        assertThat(new ProcessRef(current.pid(), current.startMs() + 1_000, "").life())
                .isEqualTo(Life.RUNNING);
        assertThat(new ProcessRef(current.pid(), current.startMs() - 60_000, "").life())
                .isEqualTo(Life.GONE);
    }

    @Test
    void wallClockJumpDoesNotChangeProcessIdentity() throws Exception {
        assumeTrue(ProcFileSystem.IS_AVAILABLE, "only Linux reports start ticks");
        ProcessRef current = startChild();
        assertThat(new ProcessRef(current.pid(), current.startMs() - 3_600_000, current.born()).life())
                .isEqualTo(Life.RUNNING);
    }

    @Test
    void pauseAndResumeAreReflectedInProcessState() throws Exception {
        ProcessRef ref = startChild();
        ref.pause();
        await().until(() -> ref.life() == Life.PAUSED);
        ref.resume();
        await().until(() -> ref.life() == Life.RUNNING);
    }

    @Test
    void recordedStateIsReconciledWithActualProcessState() throws Exception {
        ProcessRef ref = startChild();
        NodeRun run = new NodeRun(ref, NodeRun.State.RUNNING, 0);
        ref.pause();
        await().until(() -> run.now() == NodeRun.State.PAUSED);
        ref.kill();
        child.waitFor();
        assertThat(run.now()).isEqualTo(NodeRun.State.DIED);
        assertThat(run.with(NodeRun.State.KILLED, 1).now()).isEqualTo(NodeRun.State.KILLED);
        assertThat(run.with(NodeRun.State.STOPPED, 1).now()).isEqualTo(NodeRun.State.STOPPED);
    }

    @Test
    void findsProcessListeningOnPort() throws Exception {
        int port;
        try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            port = socket.getLocalPort();
            assertThat(ListeningProcess.isPortFree("127.0.0.1", port)).isFalse();
            assertThat(ListeningProcess.findByPort(port).map(ListeningProcess::pid))
                    .isEqualTo(Optional.of(ProcessHandle.current().pid()).filter(pid -> ProcFileSystem.IS_AVAILABLE));
        }
        assertThat(ListeningProcess.isPortFree("127.0.0.1", port)).isTrue();
        assertThat(ListeningProcess.findByPort(port)).isEmpty();
    }

    @Test
    void nonLocalAddressFailsInsteadOfReportingPortInUse() {
        assertThatThrownBy(() -> ListeningProcess.isPortFree("192.0.2.1", 7101)).isInstanceOf(IOException.class);
    }

    private ProcessRef startChild() throws IOException {
        child = new ProcessBuilder("/bin/sh", "-c", "while :; do sleep 0.1; done").start();
        return ProcessRef.of(child.pid()).orElseThrow();
    }

    private static String withEarlierStartTick(String born) {
        int slash = born.indexOf('/');
        return born.isEmpty()
                ? ""
                : born.substring(0, slash + 1) + (Long.parseLong(born.substring(slash + 1)) - 60_000);
    }
}
