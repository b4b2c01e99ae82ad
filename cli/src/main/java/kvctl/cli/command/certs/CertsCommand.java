package kvctl.cli.command.certs;

import java.io.IOException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.local.KvctlHome;
import kvctl.ops.certs.CertificateUpdate;
import kvctl.ops.output.Column;
import kvctl.ops.output.RowWriter;
import kvctl.text.ExitCode;
import kvctl.text.Text;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Implements {@code kvctl cluster certs}, which creates, renews and rotates a cluster's TLS certificates, certificate
 * authority (CA) and access tokens.
 */
@Command(
        header = "Create the certificates and tokens for a cluster that other machines can reach.",
        description = {
            "%nCreates a certificate for each node, valid for its host name, its addresses and the topology's names, one",
            "for clients, and the certificate authority that signs them; also the admin, data and read-only tokens.",
            "Existing files are kept unless a name is missing, so you can repeat the command to see when they expire. --days",
            "renews the certificates. Rotating the tokens or the authority takes three steps: add, switch and drop. Restart",
            "the nodes after each step, and no client is refused."
        },
        footer = {
            "  Create everything in a certs directory next to the topology file:",
            "    kvctl cluster certs -f topology.yaml",
            "  Use another directory:",
            "    kvctl cluster certs -f topology.yaml --out secrets",
            "  Renew the certificates of nodes and clients:",
            "    kvctl cluster certs -f topology.yaml --days 365",
            "  Start rotating the tokens:",
            "    kvctl cluster certs -f topology.yaml --new-tokens add"
        })
public final class CertsCommand implements Callable<Integer> {

    private final Shell shell;

    @Option(
            names = {"-f", "--file"},
            required = true,
            paramLabel = "FILE",
            description = "The topology file (YAML) with the nodes and their hosts.")
    private Path file;

    @Option(
            names = "--out",
            paramLabel = "DIR",
            description = "The output directory (default: the one in use, or certs next to the topology file).")
    private @Nullable Path out;

    @Option(
            names = "--days",
            paramLabel = "N",
            description = "How many days the certificates are valid (default 365). Existing ones are renewed.")
    private @Nullable Integer days;

    @Option(names = "--new-tokens", paramLabel = "STEP", description = "Rotate all tokens: add, switch or drop.")
    private String newTokens;

    @Option(
            names = "--new-authority",
            paramLabel = "STEP",
            description = "Rotate the certificate authority and all certificates: add, switch or drop.")
    private String newAuthority;

    public CertsCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() throws IOException {
        CertificateUpdate.Request request = new CertificateUpdate.Request(file, out, days, newTokens, newAuthority);
        CertificateUpdate update = new CertificateUpdate(shell.output(), KvctlHome.locate(shell.env()), request);
        shell.output().rejectRawFormat("certificates");
        shell.session().stopIfDryRun();
        CertificateUpdate.Result result = update.run();
        Map<String, String> kept = new LinkedHashMap<>(result.expiries());
        try (RowWriter rows = shell.output()
                .openRowWriter("certificates", Column.ofText("made"), Column.ofText("hosts"), Column.ofText("ends"))) {
            result.written()
                    .forEach(name ->
                            rows.writeRow(name, result.hosts().getOrDefault(name, List.of()), kept.remove(name)));
            rows.writeTrailingField("folder", result.directory().toString());
        }
        kept.forEach((name, day) ->
                shell.output().printInfo("kept  " + name + ".pem, valid until " + day.replace(" ", " and ")));
        if (!result.outdated().isEmpty()) {
            throw new UserException(ExitCode.CONFIG, Text.join("\n", result.outdated()), null);
        }
        result.nextSteps().forEach(shell.output()::printInfo);
        return 0;
    }
}
