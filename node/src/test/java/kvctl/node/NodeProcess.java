package kvctl.node;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import kvctl.node.topology.Topology;

/**
 * Runs {@link NodeMain} in a child process. The process is started in the same way as by the CLI, but with the test
 * class path.
 */
final class NodeProcess {
    private final Process process;
    private final Path stderrFile;
    private final Path stdoutFile;

    private NodeProcess(Process process, Path stderrFile, Path stdoutFile) {
        this.process = process;
        this.stderrFile = stderrFile;
        this.stdoutFile = stdoutFile;
    }

    /** Runs the node. This is the entry point of the child process. */
    public static void main(String[] args) {
        String launcher = args.length > 3 ? args[3] : null;
        System.exit(NodeMain.run(new NodeArguments(
                args[0], args[1], Path.of(args[2]), null, null, null, NodeArguments.Secrets.NONE, launcher, false)));
    }

    static NodeProcess start(Path topology, String name, Path data, String... launcher) throws IOException {
        return start(List.of(), topology, name, data, launcher);
    }

    static NodeProcess start(List<String> jvmFlags, Path topology, String name, Path data, String... launcher)
            throws IOException {
        List<String> command = new ArrayList<>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.addAll(Topology.Settings.DEFAULT.jvmFlags());
        command.addAll(jvmFlags);
        command.addAll(List.of("-XX:TieredStopAtLevel=1", "--add-opens", "java.base/sun.nio.ch=ALL-UNNAMED"));
        command.add("--enable-native-access=ALL-UNNAMED");
        command.addAll(List.of("-cp", System.getProperty("java.class.path"), NodeProcess.class.getName()));
        command.addAll(List.of(topology.toString(), name, data.toString()));
        command.addAll(List.of(launcher));
        Path stderrFile = Files.createTempFile(topology.getParent(), name, ".err");
        Path stdoutFile = Files.createTempFile(topology.getParent(), name, ".out");
        Process process = new ProcessBuilder(command)
                .redirectError(stderrFile.toFile())
                .redirectOutput(stdoutFile.toFile())
                .start();
        return new NodeProcess(process, stderrFile, stdoutFile);
    }

    /** Kills the process with SIGKILL and waits for it to exit. */
    void kill() throws InterruptedException {
        process.destroyForcibly().waitFor();
    }

    /** Requests a graceful shutdown by sending SIGTERM. */
    void terminate() {
        process.destroy();
    }

    boolean isAlive() {
        return process.isAlive();
    }

    long pid() {
        return process.pid();
    }

    /** Returns the size of the node's live objects, which the last line of a class histogram adds up. */
    long liveHeapBytes() throws IOException {
        String jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd").toString();
        Process tool = new ProcessBuilder(jcmd, "-J-XX:TieredStopAtLevel=1", Long.toString(pid()), "GC.class_histogram")
                .redirectErrorStream(true)
                .start();
        String histogram = new String(tool.getInputStream().readAllBytes(), US_ASCII).strip();
        assertThat(histogram).contains("\nTotal ");
        return Long.parseLong(histogram.substring(histogram.lastIndexOf(' ') + 1));
    }

    int awaitExit() throws IOException, InterruptedException {
        if (!process.waitFor(30, TimeUnit.SECONDS)) {
            String threadDump = dumpThreads();
            process.destroyForcibly();
            throw new AssertionError("the node did not exit: " + stderrLines() + "\n" + threadDump);
        }
        return process.exitValue();
    }

    /** Sends SIGQUIT to the process and returns its standard output, which then includes the JVM's thread dump. */
    private String dumpThreads() throws IOException, InterruptedException {
        new ProcessBuilder("sh", "-c", "kill -QUIT " + pid()).start().waitFor();
        await().atMost(Duration.ofSeconds(20))
                .until(() -> !isAlive() || Files.readString(stdoutFile).contains("JNI global refs"));
        return Files.readString(stdoutFile);
    }

    /** Returns the file that captures the node's standard output, which contains its log. */
    Path stdoutFile() {
        return stdoutFile;
    }

    List<String> stderrLines() throws IOException {
        return Files.readAllLines(stderrFile);
    }
}
