package kvctl.cli.command.deploy;

import java.io.IOException;
import java.io.InputStream;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.function.Function;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.Words;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Home;
import kvctl.cluster.local.InitialTopology;
import kvctl.cluster.local.StoredTopology;
import kvctl.cluster.view.Survey;
import kvctl.node.topology.Topology;
import kvctl.node.topology.TopologyException;
import kvctl.protocol.ShardMap;
import kvctl.protocol.SymbolicLinks;
import kvctl.text.ExitCode;
import kvctl.text.FileError;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Implements {@code kvctl topology export}, which writes the files that deploy a cluster with Docker Compose,
 * Kubernetes or systemd.
 */
@Command(
        name = "export",
        header = "Write the files that run such a cluster in containers or as services.",
        description = {
            "%nThe folder has everything that Docker Compose, Kubernetes (kubectl apply -k) or systemd needs, except the",
            "secrets, which 'kvctl cluster certs' creates. The new cluster has the same nodes and groups, but no data,",
            "and it refuses faults."
        },
        footer = {
            "  For Docker Compose:",
            "    kvctl topology export --format compose",
            "  For Kubernetes, from a topology file:",
            "    kvctl topology export -f topology.yaml --format k8s --out k8s",
            "  For systemd, on three machines:",
            "    kvctl topology export --format systemd --hosts n1=db1,n2=db2,n3=db3"
        })
public final class ExportCommand implements Callable<Integer> {
    private final Shell shell;

    /** The platform that the exported cluster will run on. The constants are the values of {@code --format}. */
    enum Place {
        COMPOSE(Compose::of),
        K8S(Kubernetes::of),
        SYSTEMD(Systemd::of);

        private final Function<Topology, Bundle> bundle;

        Place(Function<Topology, Bundle> bundle) {
            this.bundle = bundle;
        }

        Bundle bundle(Topology topology) {
            return bundle.apply(topology);
        }
    }

    @Option(
            names = "--format",
            required = true,
            paramLabel = "PLACE",
            description = "What the files are for: " + "compose, k8s or systemd.")
    private Place place;

    @Option(
            names = {"-f", "--file"},
            paramLabel = "FILE",
            description = "The topology file (YAML); default: the topology of your cluster on this machine.")
    private Path file;

    @Option(
            names = "--out",
            paramLabel = "DIR",
            description = "The folder to write to (default: CLUSTER-FORMAT, such " + "as demo-compose).")
    private Path out;

    @Option(
            names = "--hosts",
            split = ",",
            paramLabel = "NODE=HOST",
            description = "For systemd: the machine of each node, as HOST or HOST:PORT (default: as in the topology).")
    private List<String> hosts = List.of();

    ExportCommand(Shell shell) {
        this.shell = shell;
    }

    /** The {@code topology} parent command, which only groups subcommands and provides help text. */
    @Command(
            name = "topology",
            header = "Run a cluster of the same shape elsewhere.",
            footer = {"  Write the files for Docker Compose:", "    kvctl topology export --format compose"})
    static final class Above {}

    @Override
    public Integer call() throws IOException {
        if (!hosts.isEmpty() && place != Place.SYSTEMD) {
            throw UserException.usage("--hosts is for --format systemd: containers get host names of their own.", null);
        }
        Topology topology = topology();
        if (topology.program() != null) {
            throw UserException.usage(
                    "A cluster of programs runs on this machine only, so it can't be exported.", null);
        }
        Bundle bundle = place.bundle(place == Place.SYSTEMD ? Machines.place(topology, hosts) : topology);
        Path folder = out != null
                ? out
                : Path.of(topology.cluster() + "-" + place.name().toLowerCase(Locale.ROOT));
        refuseToOverwrite(folder, bundle.files());
        try (Rows rows = shell.rows("topology-export", Column.text("file"))) {
            Files.createDirectories(folder);
            for (Map.Entry<String, String> each : bundle.files().entrySet()) {
                rows.row(Files.writeString(folder.resolve(each.getKey()), each.getValue())
                        .toString());
            }
            if (bundle.hasImage()) {
                rows.row(copyCommand(folder.resolve("kvctl")).toString());
            }
        } catch (IOException e) {
            throw new UserException(
                    ExitCode.CONFIG, "Can't write to " + folder + ": " + FileError.reason(e) + ".", null, e);
        }
        if (bundle.hasImage() && topology.service().redis() == Topology.RedisRoute.MOVED) {
            shell.note("With 'redis: moved', Redis clients are sent to names that only the containers know. For clients"
                    + " outside, write 'redis: proxy' into " + folder.resolve(Bundle.TOPOLOGY) + ".");
        }
        String begin = "next  ";
        for (String step : bundle.steps()) {
            shell.note(begin + step.replace("DIR", Words.quoted(folder.toString())));
            begin = "      ";
        }
        return 0;
    }

    /**
     * Returns the topology to export, with the current nodes as its initial members. Otherwise the new cluster would
     * start without the nodes that were added later and would wait for those that were removed.
     */
    private Topology topology() {
        try {
            if (file != null) {
                return InitialTopology.of(Topology.read(file));
            }
            ClusterDir dir = ClusterDir.selected(
                    Home.of(shell.console().env()), shell.settings().cluster());
            Topology recorded = StoredTopology.read(dir);
            ShardMap now = dir.running()
                    ? Survey.of(dir, dir.endpoints().nodes(), shell.settings().requestMs())
                            .map()
                    : null;
            if (now != null) {
                return InitialTopology.of(recorded, now);
            }
            shell.note("Cluster '" + dir.name() + "' does not respond, so the files contain its original groups, on "
                    + "its current nodes. While the cluster runs, its current groups are exported.");
            return InitialTopology.of(recorded);
        } catch (TopologyException e) {
            throw new UserException(ExitCode.CONFIG, e.getMessage(), null, e);
        }
    }

    /** Fails if a file already exists with different content, because the user may have edited an earlier export. */
    private static void refuseToOverwrite(Path folder, Map<String, String> files) throws IOException {
        for (Map.Entry<String, String> each : files.entrySet()) {
            Path path = folder.resolve(each.getKey());
            if (Files.exists(path) && !Files.readString(path).equals(each.getValue())) {
                throw new UserException(
                        ExitCode.CONFLICT,
                        path + " already exists with other content, so nothing was written.",
                        "delete it, or choose another folder: --out DIR");
            }
        }
    }

    /**
     * Copies the kvctl executable that this process runs from. Fails if the process was started from the plain jar,
     * which has no launcher script.
     */
    private static Path copyCommand(Path to) throws IOException {
        Path own;
        try {
            own = Path.of(ExportCommand.class
                    .getProtectionDomain()
                    .getCodeSource()
                    .getLocation()
                    .toURI());
        } catch (URISyntaxException e) {
            throw new IllegalStateException(e);
        }
        if (!isCommand(own)) {
            throw new UserException(
                    ExitCode.CONFIG,
                    "A container image needs the kvctl command, but " + own + " is only its jar.",
                    "run the kvctl that install.sh installs");
        }
        Files.copy(own, SymbolicLinks.resolve(to), StandardCopyOption.REPLACE_EXISTING);
        to.toFile().setExecutable(true, false);
        to.toFile().setReadable(true, false);
        return to;
    }

    private static boolean isCommand(Path own) throws IOException {
        if (!Files.isRegularFile(own)) {
            return false;
        }
        try (InputStream in = Files.newInputStream(own)) {
            return in.read() == '#' && in.read() == '!';
        }
    }
}
