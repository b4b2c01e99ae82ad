package kvctl.cli.command.node;

import java.nio.file.Path;
import java.util.concurrent.Callable;
import kvctl.cli.core.shell.Shell;
import kvctl.node.NodeArguments;
import kvctl.node.NodeMain;
import kvctl.text.ExitCode;
import kvctl.text.Suggestion;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Implements {@code kvctl node run}, which runs one node in the current process, configured by options or environment
 * variables.
 */
@Command(
        header = "Run one node of a topology in this process, until SIGTERM.",
        description = {
            "%nFor services, containers and nodes on several machines; 'kvctl topology export' writes the files that start",
            "them. On SIGTERM the node hands over its leaderships and exits with code 0. Missing options"
                    + " are taken from",
            "the environment: KVCTL_TOPOLOGY (a file or the text itself), KVCTL_NODE, KVCTL_DATA, KVCTL_LISTEN,",
            "KVCTL_ADVERTISE, KVCTL_TOKENS, KVCTL_TLS, or the tokens themselves in KVCTL_ADMIN_TOKEN, KVCTL_DATA_TOKEN",
            "and KVCTL_READ_TOKEN."
        },
        footer = {
            "  Run node n1:",
            "    kvctl node run --topology topology.yaml --node n1 --data /var/lib/kvctl",
            "  Let other machines reach it; the topology names certificates and tokens:",
            "    kvctl node run --topology t.yaml --node n1 --data data --listen 0.0.0.0"
        })
public final class NodeRunCommand implements Callable<Integer> {
    private final Shell shell;

    @Option(names = "--topology", paramLabel = "FILE", description = "The topology file (YAML).")
    private String topology;

    @Option(names = "--node", paramLabel = "NAME", description = "The name of the node in the topology.")
    private String node;

    @Option(names = "--data", paramLabel = "DIR", description = "The node's data directory; created if missing.")
    private String data;

    @Option(
            names = "--log",
            paramLabel = "DIR",
            description = "Write the log to node.log in this directory, rotated over at most three 10 MB files"
                    + " (default: standard output).")
    private Path log;

    @Option(
            names = "--listen",
            paramLabel = "HOST[:PORT]",
            description = "The address to listen on, if it differs from the one in the topology.")
    private String listen;

    @Option(
            names = "--advertise",
            paramLabel = "HOST[:PORT]",
            description = "The address advertised to clients, if it differs from the one in the topology.")
    private String advertise;

    @Option(
            names = "--tokens",
            paramLabel = "DIR",
            description =
                    "The directory with admin.token, an optional read.token and, unless data access needs no token,"
                            + " data.token (default: the one in the topology). --tls names the directory with the certificates.")
    private String tokens;

    @Option(
            names = "--launcher",
            paramLabel = "PID:STARTMS",
            description = "Stop when the given process exits; STARTMS is its start time, in ms since 1970.")
    private String launcher;

    @Option(names = "--insecure", description = "Accept connections from other machines even without TLS and tokens.")
    private boolean insecure;

    public NodeRunCommand(Shell shell) {
        this.shell = shell;
    }

    /**
     * Parses the simple command line that {@code cluster up} uses to start a node. This fast path bypasses picocli,
     * which would take a tenth of the node's startup time.
     *
     * @param args the complete command line
     * @return the command, or null if the arguments need the full parser
     */
    public static @Nullable Callable<Integer> tryParseWithoutPicocli(Shell shell, String[] args) {
        NodeRunCommand run = new NodeRunCommand(shell);
        for (int i = 2; i < args.length; i += 2) {
            String value = i + 1 < args.length && args[i + 1].matches("[\\w/][ -~]*") ? args[i + 1] : null;
            switch (value == null ? "" : args[i]) {
                case "--topology" -> run.topology = value;
                case "--node" -> run.node = value;
                case "--data" -> run.data = value;
                case "--log" -> run.log = Path.of(value);
                case "--tokens" -> run.tokens = value;
                case "--launcher" -> run.launcher = value;
                default -> {
                    return null;
                }
            }
        }
        return run;
    }

    @Override
    public Integer call() {
        NodeArguments.Secrets secrets = new NodeArguments.Secrets(
                pathOptionOrEnv(tokens, "KVCTL_TOKENS"),
                pathOptionOrEnv(shell.settings().auth().tls(), "KVCTL_TLS"),
                secretFromEnv("KVCTL_ADMIN_TOKEN"),
                secretFromEnv("KVCTL_DATA_TOKEN"),
                secretFromEnv("KVCTL_READ_TOKEN"));
        NodeArguments arguments = new NodeArguments(
                requireOptionOrEnv(topology, "KVCTL_TOPOLOGY", "--topology FILE"),
                requireOptionOrEnv(node, "KVCTL_NODE", "--node NAME"),
                Path.of(requireOptionOrEnv(data, "KVCTL_DATA", "--data DIR")),
                log,
                optionOrEnv(listen, "KVCTL_LISTEN"),
                optionOrEnv(advertise, "KVCTL_ADVERTISE"),
                secrets,
                launcher,
                insecure);
        String problem = shell.session().dryRun() == null ? null : NodeMain.findArgumentProblem(arguments);
        if (problem != null) {
            throw new UserException(ExitCode.CONFIG, problem, null);
        }
        shell.session().stopIfDryRun();
        return NodeMain.run(arguments);
    }

    /**
     * Returns the option's value if it was given, or else the value of the environment variable, or null if that is
     * unset or empty.
     */
    private @Nullable String optionOrEnv(@Nullable String optionValue, String variable) {
        if (optionValue != null) {
            return optionValue;
        }
        String value = shell.console().env().getOrDefault(variable, "");
        return value.isEmpty() ? null : value;
    }

    private String secretFromEnv(String variable) {
        return shell.console().env().getOrDefault(variable, "").strip();
    }

    private @Nullable Path pathOptionOrEnv(String optionValue, String variable) {
        String value = optionOrEnv(optionValue, variable);
        return value == null ? null : Path.of(value);
    }

    private String requireOptionOrEnv(String optionValue, String variable, String option) {
        String value = optionOrEnv(optionValue, variable);
        if (value == null) {
            throw UserException.usage(
                    "'node run' needs " + option + " or the environment variable " + variable + ".",
                    Suggestion.of("node run --topology topology.yaml --node n1 --data /var/lib/kvctl"));
        }
        return value;
    }
}
