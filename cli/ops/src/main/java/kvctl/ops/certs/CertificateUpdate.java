package kvctl.ops.certs;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.StoredTopology;
import kvctl.node.certs.CertificateGenerator;
import kvctl.node.topology.NodeFiles;
import kvctl.node.topology.Topology;
import kvctl.node.topology.TopologyException;
import kvctl.ops.OperationListener;
import kvctl.platform.PlatformFiles;
import kvctl.protocol.SymbolicLinks;
import kvctl.protocol.Tls;
import kvctl.text.AccessTokenParser;
import kvctl.text.ExitCode;
import kvctl.text.FileErrorMessages;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/** Creates, renews and rotates a cluster's TLS certificates, certificate authority (CA) and access tokens. */
public final class CertificateUpdate {
    private static final String CA_NAME = CertificateGenerator.CA_NAME;
    private static final List<String> TOKEN_FILES =
            List.of(NodeFiles.ADMIN_TOKEN_FILE, NodeFiles.DATA_TOKEN_FILE, NodeFiles.READ_TOKEN_FILE);

    private static final int MAX_VALIDITY_DAYS = 1_000_000;

    /**
     * A step in the zero-downtime rotation of a token or certificate authority. Every credential that is presented
     * during one step has been accepted by all parties since the previous step.
     */
    private enum RotationStep {
        /** The first rotation step: the new credential is accepted in addition to the old one. */
        ADD,
        /**
         * The second rotation step: the new credential is presented instead of the old one, and both are still
         * accepted.
         */
        SWITCH,
        /** The last rotation step: the old credential is no longer accepted. */
        DROP;

        String argumentName() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /**
     * The requested changes. Without any, the missing files are created.
     *
     * @param file the topology file
     * @param out the directory for the files, or null for the one in use
     * @param days the validity with which to renew the certificates
     * @param tokenStep the step of a rotation of the tokens: add, switch or drop
     * @param authorityStep the step of a rotation of the certificate authority
     */
    public record Request(
            Path file,
            @Nullable Path out,
            @Nullable Integer days,
            @Nullable String tokenStep,
            @Nullable String authorityStep) {}

    /**
     * The files after an update.
     *
     * @param written the names of the certificates and tokens that were written
     * @param hosts the host names of each certificate
     * @param expiries the days on which each certificate expires, separated by spaces
     * @param outdated describes each certificate that lacks a host name and could not be reissued
     * @param nextSteps the lines that tell the user how to put the files to use
     */
    public record Result(
            Path directory,
            List<String> written,
            Map<String, List<String>> hosts,
            Map<String, String> expiries,
            List<Text> outdated,
            List<CharSequence> nextSteps) {}

    private final OperationListener listener;
    private final Path home;
    private final Request request;
    private final Path file;
    private final @Nullable Integer days;
    private final @Nullable RotationStep tokenStep;
    private final @Nullable RotationStep caStep;
    private final Topology topology;
    private final List<CharSequence> nextSteps = new ArrayList<>();
    private Path certsDir;
    private Path tokensDir;

    /**
     * Validates the request and reads its topology, without writing anything.
     *
     * @param home the directory of the local clusters, whose added nodes also need certificates
     */
    public CertificateUpdate(OperationListener listener, Path home, Request request) {
        this.listener = listener;
        this.home = home;
        this.request = request;
        this.file = request.file();
        this.days = request.days();
        this.tokenStep = parseRotationStep("--new-tokens", request.tokenStep());
        this.caStep = parseRotationStep("--new-authority", request.authorityStep());
        validateDays();
        this.topology = readTopology();
    }

    public Result run() throws IOException {
        Path topologyDir = file.toAbsolutePath().normalize().getParent();
        resolveCertAndTokenDirs(topology.service(), topologyDir);
        List<Topology.Node> nodes = listNodes();
        Map<String, List<String>> hosts = hostNamesByCertificate(nodes);
        CertificateGenerator certificates = NodeCertificates.createGenerator(
                certsDir, Objects.requireNonNullElse(days, NodeCertificates.DEFAULT_VALIDITY_DAYS));
        boolean isFirstRun = !Files.exists(certsDir.resolve(CA_NAME + ".pem"));
        boolean isRotation = tokenStep != null || caStep != null;
        List<String> written = new ArrayList<>();
        List<Text> outdated = new ArrayList<>();
        Map<String, String> expiries;
        try {
            if (caStep != null) {
                written.addAll(rotateCa(caStep, certificates, hosts));
            } else if (days != null || !isRotation) {
                written.addAll(issueCertificates(certificates, hosts, isFirstRun));
                written.addAll(NodeCertificates.addMissingNames(
                        outdated::add, certificates, topology, nodes, CertsHint.command(file)));
            }
            // Renewing certificates must not create tokens: adding a data token where there was none would lock clients
            // out.
            boolean addsTokens = !isRotation && (isFirstRun || days == null);
            written.addAll(updateTokens(tokenStep, addsTokens));
            expiries = readExpiries(hosts.keySet(), certificates.caExpiryTimesMs());
        } catch (CertificateGenerator.MissingCaKeyException e) {
            throw new UserException(
                    ExitCode.CONFIG,
                    "The certificate authority's private key is missing: " + e.getMessage() + ".",
                    "run this command on the machine that has ca-key.pem, then copy the new files from there",
                    e);
        } catch (IOException e) {
            throw new UserException(
                    ExitCode.CONFIG,
                    "Can't create the files in " + certsDir + ": " + FileErrorMessages.reason(e) + ".",
                    null,
                    e);
        }

        if (isRotation) {
            addNextRotationSteps();
        } else if (isFirstRun) {
            addSetupInstructions(topology.service(), topologyDir);
        } else if (!written.isEmpty()) {
            addCopyInstructions();
        }
        return new Result(certsDir, written, hosts, expiries, outdated, nextSteps);
    }

    /** Creates the missing certificates, or renews all for {@code --days}. Returns the names of those written. */
    private List<String> issueCertificates(
            CertificateGenerator certificates, Map<String, List<String>> hosts, boolean createsCa) throws IOException {
        Suggestion rotate = rotationCommand("--new-authority", RotationStep.ADD);
        checkValidityWithinCaExpiry(certificates, 0, Text.of(rotate, " starts rotating to a new authority"));
        if (createsCa) {
            NodeCertificates.requireNoKeys(certsDir, hosts.keySet());
        }
        ClusterDir.createDirectories(certsDir);
        return days == null
                ? NodeCertificates.createMissing(certsDir, certificates, hosts)
                : certificates.renewCertificates(hosts);
    }

    /** Rotates the tokens, or creates the missing ones if {@code addsTokens} is true. Returns the files written. */
    private List<String> updateTokens(@Nullable RotationStep step, boolean addsTokens) throws IOException {
        List<String> written = new ArrayList<>();
        for (String name : TOKEN_FILES) {
            if (step != null ? rotateToken(step, name) : addsTokens && ClusterDir.makeToken(tokensDir.resolve(name))) {
                written.add(name);
            }
        }
        return written;
    }

    private void addNextRotationSteps() {
        addNextRotationStep("--new-tokens", tokenStep, "the token files", "the first line of their token file");
        addNextRotationStep(
                "--new-authority",
                caStep,
                "ca.pem and each node's own certificate and key",
                "ca.pem, client.pem and client-key.pem");
    }

    /**
     * Determines the certificate and token directories that the cluster uses. An exported topology names directories on
     * other machines, which hold only copies without the CA's private key, so a directory that has the key is
     * preferred. A directory that does not exist yet is created only if it is inside the topology file's directory.
     */
    private void resolveCertAndTokenDirs(Topology.Service service, Path topologyDir) {
        if (request.out() != null) {
            certsDir = request.out().toAbsolutePath().normalize();
            tokensDir = certsDir;
            return;
        }
        Path defaultDir = topologyDir.resolve("certs");
        Path tls = service.tls().isEmpty() ? defaultDir : Path.of(service.tls());
        certsDir = firstDirContaining(CA_NAME + "-key.pem", tls, defaultDir)
                .or(() -> firstDirContaining(CA_NAME + ".pem", tls, defaultDir))
                .orElse(tls.startsWith(topologyDir) ? tls : defaultDir);
        Path tokens = service.tokens().isEmpty() || !certsDir.equals(tls) ? certsDir : Path.of(service.tokens());
        tokensDir = Files.isDirectory(tokens) || tokens.startsWith(topologyDir) ? tokens : certsDir;
    }

    private static Optional<Path> firstDirContaining(String name, Path... dirs) {
        return Stream.of(dirs).filter(each -> Files.exists(each.resolve(name))).findFirst();
    }

    private static @Nullable RotationStep parseRotationStep(String option, @Nullable String argument) {
        for (RotationStep step : RotationStep.values()) {
            if (step.argumentName().equals(argument)) {
                return step;
            }
        }
        if (argument != null) {
            throw UserException.usage(option + " takes add, switch or drop, not '" + argument + "'.", null);
        }
        return null;
    }

    private void validateDays() {
        if (days != null && (days < 1 || days > MAX_VALIDITY_DAYS)) {
            String range = days < 1 ? "1 or more" : MAX_VALIDITY_DAYS + " or less";
            throw UserException.usage("--days must be " + range + ", not " + days + ".", null);
        }
        if (days != null && caStep != null && caStep != RotationStep.SWITCH) {
            throw UserException.usage(
                    "--new-authority " + caStep.argumentName() + " renews no certificates, so it takes no --days.",
                    "use --days with the switch step");
        }
    }

    /**
     * Rejects a {@code --days} value that extends past the expiry of the certificate authority, because a certificate
     * is useless once its CA has expired.
     *
     * @param index the position of that CA in {@code ca.pem}
     */
    private void checkValidityWithinCaExpiry(CertificateGenerator certificates, int index, CharSequence hint)
            throws IOException {
        List<Long> expiries = certificates.caExpiryTimesMs();
        if (days != null && !expiries.isEmpty()) {
            long remainingDays = TimeUnit.MILLISECONDS.toDays(expiries.get(index) - System.currentTimeMillis());
            if (days > remainingDays) {
                throw new UserException(
                        ExitCode.CONFLICT,
                        "The authority is valid only until " + Tls.Expiry.day(expiries.get(index))
                                + ", so its certificates can't last " + days + " days.",
                        hint);
            }
        }
    }

    /**
     * Performs one step of rotating the certificate authority.
     *
     * @return the names of the certificates that were written
     */
    private List<String> rotateCa(RotationStep step, CertificateGenerator certificates, Map<String, List<String>> hosts)
            throws IOException {
        int count = certificates.caExpiryTimesMs().size();
        if (count == 0) {
            throw nothingToRotateError(CA_NAME + ".pem");
        }
        if (!isRotationStepPending("--new-authority", step, certificates.hasPendingCa(), count)) {
            return List.of();
        }
        List<String> written = new ArrayList<>(List.of(CA_NAME));
        if (step == RotationStep.ADD) {
            certificates.addPendingCa();
        } else if (step == RotationStep.SWITCH) {
            checkValidityWithinCaExpiry(certificates, count - 1, "use a smaller value for --days");
            certificates.activatePendingCa(hosts);
            written.addAll(hosts.keySet());
        } else {
            List<String> stillOnOldCa = certificates.listCertificatesSignedByOldCa();
            if (!stillOnOldCa.isEmpty()) {
                throw new UserException(
                        ExitCode.CONFLICT,
                        "The old authority is still needed for " + String.join(", ", stillOnOldCa)
                                + ". Nothing was changed.",
                        "add such nodes to " + file
                                + " and renew with --days 365, or delete their files if they are gone");
            }
            certificates.removeOldCaCertificates();
        }
        return written;
    }

    /**
     * Performs one step of rotating a token and returns whether its file was written. The new token is also stored in a
     * hidden marker file until the old ones are dropped, because the order of lines in the token file does not show
     * which is new.
     */
    private boolean rotateToken(RotationStep step, String name) throws IOException {
        Path tokens = tokensDir.resolve(name);
        Path markerFile = tokensDir.resolve("." + name + ".next");
        if (Files.notExists(tokens) && !name.equals(NodeFiles.ADMIN_TOKEN_FILE)) {
            return false; // The other tokens are optional, and adding a data token would lock clients out.
        } else if (Files.notExists(tokens)) {
            throw nothingToRotateError(name);
        }
        String text = AccessTokenParser.readFile(tokens);
        List<String> old = AccessTokenParser.parseAllTokens(text);
        if (name.equals(NodeFiles.READ_TOKEN_FILE) && old.size() < (step == RotationStep.ADD ? 1 : 2)) {
            return false; // The file may be empty, or may have been created after this rotation began.
        }
        AccessTokenParser.requireToken(name, text);
        String added = Files.exists(markerFile)
                ? AccessTokenParser.parseFirstToken(AccessTokenParser.readFile(markerFile))
                : "";
        checkTokenCanRotate(step, name, old, added);
        boolean hasNext = !added.isEmpty() && !added.equals(old.get(0));
        if (!isRotationStepPending("--new-tokens", step, hasNext, old.size())) {
            return false;
        }
        Set<String> lines = new LinkedHashSet<>();
        if (step == RotationStep.ADD) {
            added = hasNext ? added : ClusterDir.newToken();
            writeLines(markerFile, List.of(added));
            lines.addAll(old);
        }
        lines.add(added);
        if (step == RotationStep.SWITCH) {
            lines.addAll(old);
        }
        writeLines(tokens, lines);
        if (step == RotationStep.DROP) {
            PlatformFiles.delete(markerFile);
        }
        return true;
    }

    private void checkTokenCanRotate(RotationStep step, String name, List<String> old, String added) {
        if (step != RotationStep.ADD && old.size() > 1 && added.isEmpty()) {
            throw new UserException(
                    ExitCode.CONFLICT,
                    "Can't tell which token in " + name + " is the new one: it was not added in this directory.",
                    Text.of(
                            "reorder and delete its lines by hand, or start over with ",
                            rotationCommand("--new-tokens", RotationStep.ADD)));
        }
    }

    private static void writeLines(Path file, Collection<String> lines) throws IOException {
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
    private boolean isRotationStepPending(String option, RotationStep step, boolean hasNext, int accepted) {
        if (step == RotationStep.SWITCH && accepted < 2 || step == RotationStep.DROP && hasNext) {
            RotationStep previous = RotationStep.values()[step.ordinal() - 1];
            throw new UserException(
                    ExitCode.CONFLICT,
                    "The step " + step.argumentName() + " comes after " + previous.argumentName()
                            + " and a restart of all nodes.",
                    rotationCommand(option, previous));
        }
        return step == RotationStep.ADD || (step == RotationStep.SWITCH ? hasNext : accepted > 1);
    }

    private UserException nothingToRotateError(String name) {
        return new UserException(
                ExitCode.CONFIG,
                "There is no " + name + " in " + certsDir + " to rotate.",
                "use --out to name the directory with the cluster's certificates and tokens");
    }

    private Suggestion rotationCommand(String option, RotationStep step) {
        return CertsHint.command(file)
                .with(request.out() == null ? List.of() : List.of("--out", request.out()), option, step.argumentName());
    }

    private Map<String, String> readExpiries(Set<String> names, List<Long> caExpiries) throws IOException {
        Map<String, String> expiries = new LinkedHashMap<>();
        if (!caExpiries.isEmpty()) {
            expiries.put(
                    CA_NAME,
                    String.join(" ", caExpiries.stream().map(Tls.Expiry::day).toList()));
            for (String name : names) {
                if (Files.exists(certsDir.resolve(name + ".pem"))) {
                    expiries.put(name, Tls.Expiry.day(Tls.expiry(certsDir, name).certificateMs()));
                }
            }
        }
        return expiries;
    }

    private Topology readTopology() {
        try {
            return Topology.read(file);
        } catch (TopologyException e) {
            throw new UserException(ExitCode.CONFIG, e.getMessage(), null, e);
        }
    }

    /**
     * Returns the nodes in the topology file, and those that {@code node add} added to a local cluster with the same
     * certificate directory. Their certificates must be renewed and rotated too.
     */
    private List<Topology.Node> listNodes() {
        Map<String, Topology.Node> nodes = new LinkedHashMap<>();
        topology.present().forEach(node -> nodes.put(node.name(), node));
        for (ClusterDir dir : ClusterDir.all(home)) {
            try {
                if (dir.exists() && isCertsDir(dir.endpoints().tls())) {
                    StoredTopology.read(dir).present().stream()
                            .filter(Topology.Node::added)
                            .forEach(node -> nodes.putIfAbsent(node.name(), node));
                }
            } catch (UncheckedIOException | TopologyException e) {
                continue; // A corrupt cluster directory must not prevent a renewal.
            }
        }
        return List.copyOf(nodes.values());
    }

    private boolean isCertsDir(String directory) {
        try {
            return !directory.isEmpty() && Files.isSameFile(Path.of(directory), certsDir);
        } catch (IOException e) {
            return false;
        }
    }

    private Map<String, List<String>> hostNamesByCertificate(List<Topology.Node> nodes) {
        topology.service().names().stream()
                .filter(name -> !CertificateGenerator.isValidHost(name))
                .forEach(name -> listener.note(
                        "'" + name + "' is left out, because it is not a valid host name for a certificate."));
        Map<String, List<String>> hosts = new LinkedHashMap<>();
        nodes.forEach(node -> hosts.put(node.name(), NodeCertificates.subjectAltNames(topology, node)));
        hosts.put(Tls.CLIENT, List.of());
        return hosts;
    }

    private void addCopyInstructions() throws IOException {
        if (days == null) {
            nextSteps.add("next  copy the new files to the nodes and clients that need them, and restart those"
                    + " nodes one by one");
            return;
        }
        String prefix = "next  ";
        for (String step : RenewalInstructions.list(file, topology, certsDir)) {
            nextSteps.add(prefix + step);
            prefix = "      ";
        }
        nextSteps.add(prefix + "give the new client.pem and client-key.pem to the clients that use them");
    }

    private void addNextRotationStep(String option, @Nullable RotationStep done, String forNodes, String forClients) {
        if (done != null) {
            nextSteps.add("next  copy " + forNodes + " to the nodes, and restart the nodes one by one");
            nextSteps.add("      give all clients " + forClients);
        }
        if (done == RotationStep.ADD || done == RotationStep.SWITCH) {
            RotationStep next = RotationStep.values()[done.ordinal() + 1];
            nextSteps.add(Text.of("      only then: ", rotationCommand(option, next)));
        }
    }

    private void addSetupInstructions(Topology.Service service, Path topologyDir) {
        Path relativeDir =
                Objects.equals(topologyDir.getRoot(), certsDir.getRoot()) ? topologyDir.relativize(certsDir) : certsDir;
        if (service.tls().isEmpty() || service.tokens().isEmpty()) {
            nextSteps.add("next  add these lines to " + file + ", unless 'topology export' wrote it:");
            nextSteps.add("        tls: " + relativeDir);
            nextSteps.add("        tokens: " + relativeDir);
            nextSteps.add("      if the cluster is running on this machine, apply them:");
            nextSteps.add(Text.of("        ", Suggestion.of("cluster up -f", file, "--apply")));
        } else {
            nextSteps.add("next  start the nodes");
        }
        nextSteps.add("      a node on another machine needs ca.pem, its own certificate and key, and the tokens");
        nextSteps.add("      clients on other machines need ca.pem and a token:");
        nextSteps.add(Text.of(
                "        ",
                Suggestion.of(
                                "--tls",
                                String.valueOf(certsDir.getFileName()),
                                "--token-file",
                                certsDir.getFileName() + "/" + NodeFiles.DATA_TOKEN_FILE,
                                "status")
                        .on("HOST:PORT")));
    }
}
