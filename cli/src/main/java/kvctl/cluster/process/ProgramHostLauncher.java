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

/** Has a cluster's stage start the program of a node, and starts the stage if it does not run. The caller holds the cluster's lock. */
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

    /** @param java the words that start a Java machine */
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
            Files.deleteIfExists(stage.startFile(node.name())); // Of a command that was ended in between.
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

    /** Only the stage hears how it ends, and writes that down when it has said why. */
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
                return isOrphan ? OptionalInt.of(KILLED) : OptionalInt.empty(); // None has ended yet.
            }
            return isOrphan ? OptionalInt.of(KILLED) : OptionalInt.empty();
        }
    }
}
