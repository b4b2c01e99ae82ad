package kvctl.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import kvctl.cluster.platform.Platform;
import kvctl.platform.ProcFileSystem;

/**
 * A process that is starved of CPU time however idle the machine is, because its three threads compete for one CPU. It
 * runs at a low priority, and exits two seconds after SIGTERM or at the end of its input.
 */
public final class StarvedProcess implements AutoCloseable {
    /** Hashing a large buffer releases Python's global lock, so all threads are ready to run. */
    private static final String PROGRAM = """
            import hashlib, os, signal, sys, threading, time
            signal.signal(signal.SIGTERM, lambda *_: (time.sleep(2), os._exit(0)))
            os.sched_setaffinity(0, [min(os.sched_getaffinity(0))])
            def spin():
                os.nice(10)
                while True:
                    hashlib.sha256(bytes(1 << 22))
            for _ in range(3):
                threading.Thread(target=spin, daemon=True).start()
            print("ready", flush=True)
            sys.stdin.read()
            os._exit(0)
            """;

    private final Process process;

    public StarvedProcess() throws IOException {
        process = new ProcessBuilder("python3", "-c", PROGRAM).start();
        assertThat(process.inputReader().readLine()).isEqualTo("ready");
    }

    /** Returns whether the operating system reports how long threads wait for a CPU. */
    public static boolean isDetectable() {
        return !ProcFileSystem.read("self/schedstat").isEmpty();
    }

    public long pid() {
        return process.pid();
    }

    @Override
    public void close() {
        Platform.awaitExitCode(process.destroyForcibly());
    }
}
