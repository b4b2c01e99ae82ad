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
import kvctl.cli.core.output.RowWriter;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.CliText;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.InitialTopologyFactory;
import kvctl.cluster.local.KvctlHome;
import kvctl.cluster.local.StoredTopology;
import kvctl.cluster.view.Survey;
import kvctl.node.topology.Topology;
import kvctl.node.topology.TopologyException;
import kvctl.protocol.ShardMap;
import kvctl.protocol.SymbolicLinks;
import kvctl.text.ExitCode;
import kvctl.text.FileErrorMessages;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Implements {@code kvctl topology export}, which writes the files that deploy a cluster with Docker Compose,
 * Kubernetes or systemd.
 */
@Command(
        name = "export",
        header = "Write the files that deploy a cluster in containers or as services.",
        description = {
            "%nThe directory has everything that Docker Compose, Kubernetes (kubectl apply -k) or systemd"
                    + " needs, except the",
            "secrets, which 'kvctl cluster certs' creates. The new cluster has the same nodes and groups, but no data,",
            "and fault injection is disabled."
        },
        footer = {
            "  For Docker Compose:",
            "    kvctl topology export --format compose",
            "  For Kubernetes, from a topology file:",
            "    kvctl topology export -f topology.yaml --format k8s --out k8s",
            "  For systemd, on three machines:",
            "    kvctl topology export --format systemd --hosts n1=db1,n2=db2,n3=db3"
        })
public final class TopologyExportCommand implements Callable<Integer> {
    private final Shell shell;

    /** The platform that the exported cluster will run on. The constants are the values of {@code --format}. */
    enum Platform {
        COMPOSE(ComposeExporter::export),
        K8S(KubernetesExporter::export),
        SYSTEMD(SystemdExporter::export);

        private final Function<Topology, DeploymentBundle> exporter;

        Platform(Function<Topology, DeploymentBundle> exporter) {
            this.exporter = exporter;
        }

        DeploymentBundle export(Topology topology) {
            return exporter.apply(topology);
        }
    }

    @Option(
            names = "--format",
            required = true,
            paramLabel = "PLATFORM",
            description = "The target platform: compose, k8s or systemd.")
    private Platform platform;

    @Option(
            names = {"-f", "--file"},
            paramLabel = "FILE",
            description = "The topology file (YAML); default: the topology of your cluster on this machine.")
    private @Nullable Path file;

    @Option(
            names = "--out",
            paramLabel = "DIR",
            description = "The output directory (default: CLUSTER-FORMAT, such as demo-compose).")
    private @Nullable Path out;

    @Option(
            names = "--hosts",
            split = ",",
            paramLabel = "NODE=HOST",
            description = "For systemd: the machine of each node, as HOST or HOST:PORT (default: as in the topology).")
    private List<String> hosts = List.of();

    TopologyExportCommand(Shell shell) {
        this.shell = shell;
    }

    /** The {@code topology} parent command, which only groups subcommands and provides help text. */
    @Command(
            name = "topology",
            header = "Deploy a cluster with the same topology elsewhere.",
            footer = {"  Write the files for Docker Compose:", "    kvctl topology export --format compose"})
    static final class TopologyParentCommand {}

    @Override
    public Integer call() throws IOException {
        if (!hosts.isEmpty() && platform != Platform.SYSTEMD) {
            throw UserException.usage("--hosts is for --format systemd: containers get their own host names.", null);
        }
        Topology topology = loadTopology();
        if (topology.program() != null) {
            throw UserException.usage(
                    "A cluster that runs your own program works on this machine only, so it can't be" + " exported.",
                    null);
        }
        DeploymentBundle bundle =
                platform.export(platform == Platform.SYSTEMD ? HostAssigner.assignHosts(topology, hosts) : topology);
        Path outputDir = out != null
                ? out
                : Path.of(topology.cluster() + "-" + platform.name().toLowerCase(Locale.ROOT));
        checkNoConflictingFiles(outputDir, bundle.files());
        try (RowWriter rows = shell.openRowWriter("topology-export", Column.ofText("file"))) {
            Files.createDirectories(outputDir);
            for (Map.Entry<String, String> each : bundle.files().entrySet()) {
                rows.writeRow(Files.writeString(outputDir.resolve(each.getKey()), each.getValue())
                        .toString());
            }
            if (bundle.hasImage()) {
                rows.writeRow(copyExecutable(outputDir.resolve("kvctl")).toString());
            }
        } catch (IOException e) {
            throw new UserException(
                    ExitCode.CONFIG, "Can't write to " + outputDir + ": " + FileErrorMessages.reason(e) + ".", null, e);
        }
        if (bundle.hasImage() && topology.service().redis() == Topology.RedisRoute.MOVED) {
            shell.printInfo(
                    "With 'redis: moved', Redis clients are sent to names that only the containers know. For clients"
                            + " outside, write 'redis: proxy' into " + outputDir.resolve(DeploymentBundle.TOPOLOGY_FILE)
                            + ".");
        }
        String prefix = "next  ";
        for (String step : bundle.nextSteps()) {
            shell.printInfo(prefix + step.replace("DIR", CliText.quote(outputDir.toString())));
            prefix = "      ";
        }
        return 0;
    }

    /**
     * Returns the topology to export, with the current nodes as its initial members. Otherwise the new cluster would
     * start without the nodes that were added later and would wait for those that were removed.
     */
    private Topology loadTopology() {
        try {
            if (file != null) {
                return InitialTopologyFactory.fromTopology(Topology.read(file));
            }
            ClusterDir dir = ClusterDir.selected(
                    KvctlHome.locate(shell.console().env()), shell.settings().cluster());
            Topology stored = StoredTopology.read(dir);
            ShardMap currentMap = dir.running()
                    ? Survey.of(dir, dir.endpoints().nodes(), shell.settings().requestTimeoutMs())
                            .map()
                    : null;
            if (currentMap != null) {
                return InitialTopologyFactory.fromShardMap(stored, currentMap);
            }
            shell.printInfo(
                    "Cluster '" + dir.name() + "' does not respond, so the files contain its original groups, on "
                            + "its current nodes. While the cluster runs, its current groups are exported.");
            return InitialTopologyFactory.fromTopology(stored);
        } catch (TopologyException e) {
            throw new UserException(ExitCode.CONFIG, e.getMessage(), null, e);
        }
    }

    /** Fails if a file already exists with different content, because the user may have edited an earlier export. */
    private static void checkNoConflictingFiles(Path outputDir, Map<String, String> files) throws IOException {
        for (Map.Entry<String, String> each : files.entrySet()) {
            Path path = outputDir.resolve(each.getKey());
            if (Files.exists(path) && !Files.readString(path).equals(each.getValue())) {
                throw new UserException(
                        ExitCode.CONFLICT,
                        path + " already exists with other content, so nothing was written.",
                        "delete it, or choose another directory: --out DIR");
            }
        }
    }

    /**
     * Copies the kvctl executable that this process runs from. Fails if the process was started from the plain jar,
     * which has no launcher script.
     */
    private static Path copyExecutable(Path target) throws IOException {
        Path source;
        try {
            source = Path.of(TopologyExportCommand.class
                    .getProtectionDomain()
                    .getCodeSource()
                    .getLocation()
                    .toURI());
        } catch (URISyntaxException e) {
            throw new IllegalStateException(e);
        }
        if (!startsWithShebang(source)) {
            throw new UserException(
                    ExitCode.CONFIG,
                    "A container image needs the kvctl command, but " + source + " is only its jar.",
                    "run the kvctl that install.sh installs");
        }
        Files.copy(source, SymbolicLinks.resolve(target), StandardCopyOption.REPLACE_EXISTING);
        target.toFile().setExecutable(true, false);
        target.toFile().setReadable(true, false);
        return target;
    }

    private static boolean startsWithShebang(Path source) throws IOException {
        if (!Files.isRegularFile(source)) {
            return false;
        }
        try (InputStream in = Files.newInputStream(source)) {
            return in.read() == '#' && in.read() == '!';
        }
    }
}
