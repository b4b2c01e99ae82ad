package kvctl.cluster.process;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.local.ProcessRef.Life;
import kvctl.platform.ProcFileSystem;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests that suspended processes resume when the freezer is closed or its JVM is killed. */
final class ProcessFreezerTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private Process process;
    private ProcessRef ref;

    @BeforeEach
    void startProcess() throws Exception {
        process = new ProcessBuilder("sleep", "100").start();
        ref = ProcessRef.of(process.pid()).orElseThrow();
    }

    @AfterEach
    void killProcess() {
        process.destroyForcibly();
    }

    @Test
    void processStaysSuspendedUntilFreezerIsClosed() throws Exception {
        assertThat(ref.isStill()).isFalse();
        try (ProcessFreezer freezer = new ProcessFreezer(List.of(new ProcessRef(999_999_999, 0, ""), ref))) {
            assertThat(ref.isStill()).isTrue();
            assertThat(freezer.frozenDurationMs()).isNotNegative();
        }
        assertThat(ref.life()).isEqualTo(Life.RUNNING);
    }

    @Test
    void processThatReusesAPidIsNotSignaled() throws Exception {
        assumeTrue(ProcFileSystem.IS_AVAILABLE, "only Linux reports start ticks");
        ProcessRef formerOwner = new ProcessRef(ref.pid(), 0, "boot/1");
        ref.pause();
        await().atMost(TIMEOUT).until(ref::isStill);

        new ProcessFreezer(List.of(formerOwner)).close();

        assertThat(ref.life()).isEqualTo(Life.PAUSED);
    }

    @Test
    void processResumesWhenOwningJvmIsKilled() throws Exception {
        Process owner = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-cp",
                        System.getProperty("java.class.path"),
                        FreezerOwnerProgram.class.getName(),
                        Long.toString(process.pid()))
                .inheritIO()
                .start();
        try {
            await().atMost(TIMEOUT).until(() -> ref.life() == Life.PAUSED);
        } finally {
            owner.destroyForcibly().waitFor();
        }
        await().atMost(TIMEOUT).until(() -> ref.life() == Life.RUNNING);
    }

    /** A helper program that suspends a process and never resumes it. */
    static final class FreezerOwnerProgram {
        private FreezerOwnerProgram() {}

        public static void main(String[] args) throws Exception {
            new ProcessFreezer(List.of(ProcessRef.of(Long.parseLong(args[0])).orElseThrow()));
            Thread.sleep(100_000);
        }
    }
}
