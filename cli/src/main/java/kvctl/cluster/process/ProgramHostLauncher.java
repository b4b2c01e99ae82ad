package kvctl.cluster.process;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.NodeRun;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.cluster.view.Poll;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * Starts a node's external program through the cluster's program host, launching the host first if it is not running.
 * The caller must hold the cluster's lock.
 */
final class ProgramHostLauncher {
    private static final long STEP_MS = 5;
    private static final long START_MS = 60_000;
    private static final int KILLED = 128 + 9;

    private final ClusterDir dir;
    private final ProgramHostDir stage;

    ProgramHostLauncher(ClusterDir dir) {
        this.dir = dir;
        this.stage = ProgramHostDir.of(dir);
    }

    /**
     * Requests the program host to start a node's program, and waits until the host has started it.
     *
     * @param jvmCommand the executable and options with which to launch the host's JVM
     */
    Started start(String node, List<String> java) throws IOException {
        ClusterDir.createDirectories(stage.root());
        Optional<ProcessRef> running = stage.process();
        ProcessRef process = running.isPresent() ? running.get() : begin(java);
        Path wish = Files.write(stage.startFile(node), new byte[0]);
        Poll.until(START_MS, STEP_MS, () -> Files.notExists(wish) || process.life() == ProcessRef.Life.GONE);
        if (Files.deleteIfExists(wish)) {
            List<String> said = new LogTail(stage.outFile()).last(1);
            String why = said.isEmpty() ? "the process that runs the programs does not respond." : said.get(0);
            throw new UserException(ExitCode.CONFIG, node + " did not start: " + why, "see " + stage.outFile());
        }
        return new OnStage(dir.run(node).map(NodeRun::process).orElseThrow().pid(), stage.exitFile(node), process);
    }

    private ProcessRef begin(List<String> java) throws IOException {
        Files.write(stage.outFile(), new byte[0]);
        for (var node : dir.endpoints().nodes()) {
            Files.deleteIfExists(stage.startFile(node.name())); // Left by an interrupted command.
        }
        List<String> main = List.of("-cp", NodeLauncher.jar().toString(), ProgramHostMain.class.getName());
        ProcessBuilder builder = new ProcessBuilder("/bin/sh", "-c", NodeLauncher.SESSION, "sh");
        builder.command().addAll(java);
        builder.command().addAll(main);
        builder.command().add(dir.root().toAbsolutePath().toString());
        ProcessRef process = NodeLauncher.ref(NodeLauncher.start(builder, stage.outFile()));
        stage.write(process);
        return process;
    }

    /**
     * An external program started by the program host. Only the host, as the parent process, receives the exit code. It
     * writes the code to the exit file after reporting the reason for the exit.
     */
    private record OnStage(long pid, Path exitFile, ProcessRef stage) implements Started {
        @Override
        public OptionalInt exitCode(long waitMs) {
            return Poll.until(waitMs, STEP_MS, this::written, OptionalInt::isPresent);
        }

        private OptionalInt written() {
            boolean isOrphan = stage.life() == ProcessRef.Life.GONE;
            try {
                String[] words = Files.readString(exitFile).strip().split(" ");
                if (words.length == 2 && words[0].equals(Long.toString(pid))) {
                    return OptionalInt.of(Integer.parseInt(words[1]));
                }
            } catch (IOException e) {
                // No process of this node has exited yet.
                return isOrphan ? OptionalInt.of(KILLED) : OptionalInt.empty();
            }
            return isOrphan ? OptionalInt.of(KILLED) : OptionalInt.empty();
        }
    }
}
