package kvctl.cluster.process;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Launch;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.cluster.local.StoredTopology;
import kvctl.cluster.view.Poll;
import kvctl.cluster.view.Time;
import kvctl.node.NodeMain;
import kvctl.node.auth.Access;
import kvctl.node.external.ProgramHost;
import kvctl.node.external.tcp.ProgramPorts;
import kvctl.node.external.tcp.TcpProgramDriver;
import kvctl.node.topology.Topology;

/**
 * The process that runs the programs of one cluster, from the first start of a node until the cluster is brought down, its files
 * are deleted, or the command that it was tied to has ended. Commands signal the programs themselves, and ask for starts by files
 * ({@link ProgramHostDir}).
 */
public final class ProgramHostMain {
    private static final long STEP_MS = 20;
    private static final int STEPS_A_LOOK = 25;
    private static final long STOP_MS = 3_000;

    private final ClusterDir dir;
    private final Topology topology;
    private final ProgramHost stage;

    /** Null unless the programs have ports of their own. */
    private final ProgramPorts ports;

    private final Map<String, ProgramRun> runs = new ConcurrentHashMap<>();
    private long steps;

    private ProgramHostMain(ClusterDir dir) throws IOException {
        this.dir = dir;
        this.topology = StoredTopology.read(dir);
        Path folder = ProgramHostDir.of(dir).root();
        this.ports = topology.program().hasPort() ? new ProgramPorts(topology, folder) : null;
        this.stage = new ProgramHost(
                topology,
                Access.read(dir.tokensDir()),
                folder,
                ports == null ? null : made -> new TcpProgramDriver(made, ports));
    }

    /** @param args the cluster's directory */
    public static void main(String[] args) throws IOException {
        Locale.setDefault(Locale.ROOT); // Other programs parse the output, so it must not depend on the locale.
        NodeMain.prepareForPrograms();
        ProgramHostMain main = new ProgramHostMain(new ClusterDir(Path.of(args[0])));
        Runtime.getRuntime().addShutdownHook(new Thread(main::end, "stage-exit"));
        Poll.until(Time.FOREVER_MS, STEP_MS, main::step);
        System.exit(0);
    }

    /** @return true if it is time to end */
    private boolean step() throws IOException {
        for (Topology.Node node : topology.nodes()) {
            Path wish = ProgramHostDir.of(dir).startFile(node.name());
            ProgramRun before = runs.get(node.name());
            if (wish.toFile().exists() && (before == null || before.isOver())) {
                Map<String, String> words = ports == null ? Map.of() : ports.wordsForStart(node.name());
                runs.put(node.name(), ProgramRun.start(dir, topology, node, words, stage));
                Files.deleteIfExists(wish);
            }
        }
        return ++steps % STEPS_A_LOOK == 0 && !isWanted();
    }

    /** The command that brings the cluster down forgets its launch first, and then gives the programs their time to stop. */
    private boolean isWanted() {
        Optional<Launch> launch = dir.launch();
        return launch.isEmpty()
                ? ProgramHostDir.isIn(dir) && !runs.values().stream().allMatch(ProgramRun::isOver)
                : launch.get()
                        .launcher()
                        .filter(tie -> tie.life() == ProcessRef.Life.GONE)
                        .isEmpty();
    }

    /** Programs that are left when this process is gone are killed by their guards. */
    private void end() {
        try {
            new ProcessManager(dir).stop(List.copyOf(runs.keySet()), STOP_MS);
        } catch (IOException e) {
            System.err.println("The programs could not be stopped in order: " + e.getMessage());
        }
        stage.close();
    }
}
