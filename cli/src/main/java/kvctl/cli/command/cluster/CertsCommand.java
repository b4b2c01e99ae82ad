package kvctl.cli.command.cluster;

import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDateTime;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.local.ClusterDir;
import kvctl.node.auth.AccessPolicy;
import kvctl.node.topology.Topology;
import kvctl.node.topology.TopologyException;
import kvctl.protocol.Certificates;
import kvctl.protocol.SymbolicLinks;
import kvctl.protocol.Tls;
import kvctl.text.ExitCode;
import kvctl.text.FileError;
import kvctl.text.TextDecoder;
import kvctl.text.Tokens;
import kvctl.text.UserException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Implements {@code kvctl cluster certs}, which creates, renews and rotates a cluster's TLS certificates, certificate
 * authority (CA) and access tokens.
 */
@Command(
        name = "certs",
        header = "Create the certificates and tokens for a cluster that other machines can reach.",
        description = {
            "%nCreates a certificate for each node, valid for its host name and addresses, one for clients, and the",
            "certificate authority that signs them; also a token for administrators and one for data. Existing files are",
            "kept, so the command can be repeated to see when they end. --days renews the certificates. New tokens and a",
            "new authority take three steps, add, switch and drop; restart the nodes after each step, and no client is",
            "refused."
        },
        footer = {
            "  Create everything in a folder certs beside the topology:",
            "    kvctl cluster certs -f topology.yaml",
            "  Use another folder:",
            "    kvctl cluster certs -f topology.yaml --out secrets",
            "  Renew the certificates of nodes and clients:",
            "    kvctl cluster certs -f topology.yaml --days 365",
            "  Begin to change the tokens:",
            "    kvctl cluster certs -f topology.yaml --new-tokens add"
        })
final class CertsCommand implements Callable<Integer> {
    private static final String AUTHORITY = Certificates.CA_NAME;
    private static final List<String> TOKENS = List.of(AccessPolicy.ADMIN_TOKEN_FILE, AccessPolicy.DATA_TOKEN_FILE);
    private static final int USUAL_DAYS = 365;
    private static final int MOST_DAYS = 1_000_000;

    /**
     * A step in the zero-downtime rotation of a token or certificate authority. Every credential that is presented
     * during one step has been accepted by all parties since the previous step.
     */
    private enum Step {
        /** The new credential is accepted in addition to the old one. */
        ADD,
        /** The new credential is presented instead of the old one, and both are still accepted. */
        SWITCH,
        /** The old credential is no longer accepted. */
        DROP;

        String word() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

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
            description = "The folder to write to (default: the one in use, or certs beside the topology).")
    private Path out;

    @Option(
            names = "--days",
            paramLabel = "N",
            description = "For how many days the certificates are valid (default 365). Existing ones are renewed.")
    private Integer days;

    @Option(names = "--new-tokens", paramLabel = "STEP", description = "Change both tokens: add, switch or drop.")
    private String newTokens;

    @Option(
            names = "--new-authority",
            paramLabel = "STEP",
            description = "Change the authority and all certificates: add, switch or drop.")
    private String newAuthority;

    private Path folder;
    private Path tokensFolder;

    CertsCommand(Shell shell) {
        this.shell = shell;
    }

    @Override
    public Integer call() throws IOException {
        Step ofTokens = step("--new-tokens", newTokens);
        Step ofAuthority = step("--new-authority", newAuthority);
        checkDays(ofAuthority);
        Path beside = file.toAbsolutePath().getParent();
        Topology topology = topology();
        findFolders(topology.service(), beside.resolve("certs"));
        Map<String, List<String>> hosts = hosts(topology);
        hosts.put(Tls.CLIENT, List.of());
        Certificates certificates =
                new Certificates(folder, LocalDateTime.now().minusHours(1), days == null ? USUAL_DAYS : days);
        boolean isFirst = !Files.exists(folder.resolve(AUTHORITY + ".pem"));
        boolean isStep = ofTokens != null || ofAuthority != null;
        List<String> made = new ArrayList<>();
        try {
            if (ofAuthority != null) {
                made.addAll(changeAuthority(ofAuthority, certificates, hosts));
            } else if (days != null || !isStep) {
                checkAuthorityLasts(certificates, 0);
                ClusterDir.createDirectories(folder);
                made.addAll(days == null ? certificates.createMissing(hosts) : certificates.renew(hosts));
            }
            // Renewing certificates must not create tokens: adding a data token where there was none would lock clients
            // out.
            boolean addsTokens = !isStep && (isFirst || days == null);
            for (String name : TOKENS) {
                if (ofTokens != null
                        ? changeToken(ofTokens, name)
                        : addsTokens && ClusterDir.makeToken(tokensFolder.resolve(name))) {
                    made.add(name);
                }
            }
            show(made, hosts, certificates.authorityExpiryTimesMs());
        } catch (Certificates.MissingCaKeyException e) {
            throw new UserException(
                    ExitCode.CONFIG,
                    "The authority's key is not here: " + e.getMessage() + ".",
                    "run this command on the machine that has ca-key.pem, then copy the new files from there",
                    e);
        } catch (IOException e) {
            throw new UserException(
                    ExitCode.CONFIG, "Can't write to " + folder + ": " + FileError.reason(e) + ".", null, e);
        }
        if (isStep) {
            tellNextStep(
                    "--new-tokens", ofTokens, "admin.token and data.token", "the first line of their token's file");
            tellNextStep(
                    "--new-authority",
                    ofAuthority,
                    "ca.pem and each node's own certificate and key",
                    "ca.pem, client.pem and client-key.pem");
        } else if (isFirst) {
            tellFirstSteps(beside.relativize(folder).toString());
        } else if (!made.isEmpty()) {
            shell.note(
                    "next  copy the new files to the nodes and clients that need them, and restart those nodes one by one");
        }
        return 0;
    }

    /**
     * Determines the certificate and token directories that the cluster uses. An exported topology names directories on
     * other machines, which hold only copies without the CA's private key, so a directory that has the key is
     * preferred.
     */
    private void findFolders(Topology.Service service, Path usual) {
        if (out != null) {
            folder = out.toAbsolutePath().normalize();
            tokensFolder = folder;
            return;
        }
        Path tls = service.tls().isEmpty() ? usual : Path.of(service.tls());
        folder = firstWith(AUTHORITY + "-key.pem", tls, usual)
                .or(() -> firstWith(AUTHORITY + ".pem", tls, usual))
                .orElse(usual);
        Path tokens = service.tokens().isEmpty() || !folder.equals(tls) ? folder : Path.of(service.tokens());
        tokensFolder = firstWith(AccessPolicy.ADMIN_TOKEN_FILE, tokens).orElse(folder);
    }

    private static Optional<Path> firstWith(String name, Path... folders) {
        return Stream.of(folders)
                .filter(each -> Files.exists(each.resolve(name)))
                .findFirst();
    }

    private static Step step(String option, String word) {
        for (Step step : Step.values()) {
            if (step.word().equals(word)) {
                return step;
            }
        }
        if (word != null) {
            throw UserException.usage(option + " takes add, switch or drop, not '" + word + "'.", null);
        }
        return null;
    }

    private void checkDays(Step ofAuthority) {
        if (days != null && (days < 1 || days > MOST_DAYS)) {
            String range = days < 1 ? "1 or more" : MOST_DAYS + " or less";
            throw UserException.usage("--days must be " + range + ", not " + days + ".", null);
        }
        if (days != null && ofAuthority != null && ofAuthority != Step.SWITCH) {
            throw UserException.usage(
                    "--new-authority " + ofAuthority.word() + " renews no certificates, so it takes no --days.",
                    "give --days with the step switch");
        }
    }

    /**
     * Rejects a {@code --days} value that extends past the expiry of the certificate authority, because a certificate
     * is useless once its CA has expired.
     *
     * @param index the position of that CA in {@code ca.pem}
     */
    private void checkAuthorityLasts(Certificates certificates, int index) throws IOException {
        List<Long> ends = certificates.authorityExpiryTimesMs();
        if (days != null && !ends.isEmpty()) {
            long leftDays = TimeUnit.MILLISECONDS.toDays(ends.get(index) - System.currentTimeMillis());
            if (days > leftDays) {
                throw new UserException(
                        ExitCode.CONFLICT,
                        "The authority is valid only until " + Tls.Ends.day(ends.get(index))
                                + ", so its certificates can't last " + days + " days.",
                        index == 0
                                ? again("--new-authority", Step.ADD) + " begins the change to a new one"
                                : "ask for fewer days");
            }
        }
    }

    /**
     * Performs one step of rotating the certificate authority.
     *
     * @return the names of the certificates that were written
     */
    private List<String> changeAuthority(Step step, Certificates certificates, Map<String, List<String>> hosts)
            throws IOException {
        int count = certificates.authorityExpiryTimesMs().size();
        if (count == 0) {
            throw nothingToChange(AUTHORITY + ".pem");
        }
        if (!isDue("--new-authority", step, certificates.hasPendingAuthority(), count)) {
            return List.of();
        }
        List<String> made = new ArrayList<>(List.of(AUTHORITY));
        if (step == Step.ADD) {
            certificates.addPendingAuthority();
        } else if (step == Step.SWITCH) {
            checkAuthorityLasts(certificates, count - 1);
            certificates.activatePendingAuthority(hosts);
            made.addAll(hosts.keySet());
        } else {
            List<String> left = certificates.listSignedByOldAuthorities();
            if (!left.isEmpty()) {
                throw new UserException(
                        ExitCode.CONFLICT,
                        "The old authority is still needed for " + String.join(", ", left) + ". Nothing was changed.",
                        "add such nodes to " + file
                                + " and renew with --days 365, or delete their files if they are gone");
            }
            certificates.removeOldAuthorities();
        }
        return made;
    }

    /**
     * Performs one step of rotating a token and returns whether its file was written. The new token is also stored in a
     * hidden marker file until the old ones are dropped, because the order of lines in the token file does not show
     * which is new.
     */
    private boolean changeToken(Step step, String name) throws IOException {
        Path tokens = tokensFolder.resolve(name);
        Path note = tokensFolder.resolve("." + name + ".next");
        List<String> old = Files.exists(tokens) ? Tokens.parseAll(TextDecoder.readFile(tokens)) : List.of();
        if (old.isEmpty() && name.equals(AccessPolicy.DATA_TOKEN_FILE)) {
            return false; // Data access needs no token at present, and adding one would lock clients out.
        } else if (old.isEmpty()) {
            throw nothingToChange(name);
        }
        String added = Files.exists(note) ? Tokens.parseFirst(Files.readString(note)) : "";
        checkCanChange(step, name, old, added);
        boolean hasNext = !added.isEmpty() && !added.equals(old.get(0));
        if (!isDue("--new-tokens", step, hasNext, old.size())) {
            return false;
        }
        Set<String> lines = new LinkedHashSet<>();
        if (step == Step.ADD) {
            added = hasNext ? added : ClusterDir.newToken();
            write(note, List.of(added));
            lines.addAll(old);
        }
        lines.add(added);
        if (step == Step.SWITCH) {
            lines.addAll(old);
        }
        write(tokens, lines);
        if (step == Step.DROP) {
            Files.delete(note);
        }
        return true;
    }

    private void checkCanChange(Step step, String name, List<String> old, String added) {
        if (step != Step.ADD && old.size() > 1 && added.isEmpty()) {
            throw new UserException(
                    ExitCode.CONFLICT,
                    "Which token in " + name + " is the new one is not known: it was not added in this folder.",
                    "move and delete its lines by hand, or begin again with " + again("--new-tokens", Step.ADD));
        }
        if (Tokens.looksLikeComment(old.get(0))) {
            throw new UserException(
                    ExitCode.CONFLICT,
                    "The token in " + name + " begins with #, so it would be a comment beside a second one.",
                    "replace it by hand, and restart all nodes with --at-once");
        }
    }

    private static void write(Path file, Collection<String> lines) throws IOException {
        ClusterDir.writeAtomically(
                SymbolicLinks.resolve(file), (String.join("\n", lines) + "\n").getBytes(StandardCharsets.UTF_8));
    }

    /**
     * Returns whether a rotation step still has to be performed, or false if it has already been done.
     *
     * @param hasNext whether a new credential has been added but is not in use yet
     * @param accepted the number of accepted credentials, old and new
     * @throws UserException if the preceding step has not been done
     */
    private boolean isDue(String option, Step step, boolean hasNext, int accepted) {
        if (step == Step.SWITCH && accepted < 2 || step == Step.DROP && hasNext) {
            Step before = step == Step.SWITCH ? Step.ADD : Step.SWITCH;
            throw new UserException(
                    ExitCode.CONFLICT,
                    "The step " + step.word() + " comes after " + before.word() + " and a restart of all nodes.",
                    again(option, before));
        }
        return step == Step.ADD || (step == Step.SWITCH ? hasNext : accepted > 1);
    }

    private UserException nothingToChange(String name) {
        return new UserException(
                ExitCode.CONFIG,
                "There is no " + name + " in " + folder + " to change.",
                "name the cluster's folder of certificates and tokens with --out");
    }

    private String again(String option, Step step) {
        return "kvctl cluster certs -f " + file + (out == null ? "" : " --out " + out) + " " + option + " "
                + step.word();
    }

    /**
     * Prints a row for each certificate or token that was written, and a note with the expiry date of each unchanged
     * certificate.
     */
    private void show(List<String> made, Map<String, List<String>> hosts, List<Long> authorityEnds) throws IOException {
        Map<String, String> ends = new LinkedHashMap<>();
        if (!authorityEnds.isEmpty()) {
            ends.put(
                    AUTHORITY,
                    String.join(" ", authorityEnds.stream().map(Tls.Ends::day).toList()));
            for (String name : hosts.keySet()) {
                if (Files.exists(folder.resolve(name + ".pem"))) {
                    ends.put(name, Tls.Ends.day(Tls.ends(folder, name).certificateMs()));
                }
            }
        }
        try (Rows rows = shell.rows("certificates", Column.text("made"), Column.text("hosts"), Column.text("ends"))) {
            made.forEach(name -> rows.row(name, hosts.getOrDefault(name, List.of()), ends.remove(name)));
            rows.after("folder", folder.toString());
        }
        ends.forEach((name, day) -> shell.note("kept  " + name + ".pem, valid until " + day.replace(" ", " and ")));
    }

    private Topology topology() {
        try {
            return Topology.read(file);
        } catch (TopologyException e) {
            throw UpPlan.invalid(e);
        }
    }

    private static Map<String, List<String>> hosts(Topology topology) {
        Map<String, List<String>> hosts = new LinkedHashMap<>();
        for (Topology.Node node : topology.present()) {
            if (node.name().equals(AUTHORITY) || node.name().equals(Tls.CLIENT)) {
                throw new UserException(
                        ExitCode.CONFIG, "A node that uses certificates can't be called '" + node.name() + "'.", null);
            }
            hosts.put(node.name(), List.copyOf(namesOf(node.host())));
        }
        return hosts;
    }

    /**
     * Returns the subject alternative names for a node's certificate: the host as given in the topology, the addresses
     * that it resolves to on this machine, and the loopback names.
     */
    private static Set<String> namesOf(String host) {
        Set<String> names = new LinkedHashSet<>(List.of(host));
        try {
            for (InetAddress address : InetAddress.getAllByName(host)) {
                names.add(address.getHostAddress());
            }
        } catch (UnknownHostException e) {
            // The host name alone is sufficient.
        }
        // Clients connect through loopback when a container's port is published or a port is forwarded.
        names.addAll(List.of("localhost", Topology.DEFAULT_HOST));
        return names;
    }

    private void tellNextStep(String option, Step done, String forNodes, String forClients) {
        if (done != null) {
            shell.note("next  copy " + forNodes + " to the nodes, and restart the nodes one by one");
            shell.note("      give all clients " + forClients);
        }
        if (done == Step.ADD || done == Step.SWITCH) {
            shell.note("      only then: " + again(option, done == Step.ADD ? Step.SWITCH : Step.DROP));
        }
    }

    private void tellFirstSteps(String seenFromTopology) {
        shell.note(
                "next  add these lines to " + file + ", unless 'topology export' wrote it, and restart the cluster:");
        shell.note("        tls: " + seenFromTopology);
        shell.note("        tokens: " + seenFromTopology);
        shell.note("      a node on another machine needs ca.pem, its own certificate and key, and both tokens");
        shell.note("      clients on other machines need ca.pem, client.pem, client-key.pem and a token:");
        shell.note("        kvctl -c HOST:PORT --tls " + folder.getFileName() + " --token-file " + folder.getFileName()
                + "/" + AccessPolicy.DATA_TOKEN_FILE + " status");
    }
}
