package kvctl.cluster.local;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.Properties;
import java.util.stream.Stream;
import kvctl.client.Credentials;
import kvctl.node.auth.Access;
import kvctl.text.AtomicFile;
import kvctl.text.ExitCode;
import kvctl.text.TextDecoder;
import kvctl.text.Tokens;
import kvctl.text.UserException;

/**
 * Where one cluster of this machine keeps what must survive its launcher:
 *
 * <pre>
 * HOME/clusters/NAME/topology.yaml         the effective topology
 *                    cluster.properties    {@link Endpoints}
 *                    launch.properties     {@link Launch}; only while the cluster is meant to be up
 *                    lock                  held by the command that changes the cluster
 *                    tokens/admin.token    opens what changes or breaks the cluster
 *                    run/NODE.properties   {@link NodeRun}
 *                    nodes/NODE/data, log
 *                    stage                 {@link ProgramHostDir}
 *                    checkpoints/NAME      {@link Checkpoint}
 *                    restored              name of the checkpoint that it was put back to last
 * </pre>
 *
 * <p>Directories are 0700 and files 0600; files are replaced as a whole (written beside, synced, renamed), so a reader
 * sees the old or the new content, and each has its {@link MirroredFile}. It is no lock: commands that change something take one.
 *
 * @param root HOME/clusters/NAME
 */
public record ClusterDir(Path root) {
    /** The same rule as for the names in a topology, so that a name is always a safe file name. */
    private static final String NAME = "[A-Za-z0-9][A-Za-z0-9._-]{0,62}";

    /** HOME/current: the name of the cluster that was chosen. */
    private static final String CHOICE = "current";

    private static final int TOKEN_BYTES = 32;

    /**
     * The directory of that name, whether it exists or not.
     *
     * @param home see {@link Home}
     * @throws UserException (usage) if no cluster may have the name
     */
    public static ClusterDir of(Path home, String name) {
        if (!name.matches(NAME)) {
            throw UserException.usage(
                    "'" + name + "' is not a valid name for a cluster.",
                    "use 1 to 63 of A-Z a-z 0-9 . _ - and begin with a letter or a digit");
        }
        return new ClusterDir(clusters(home).resolve(name));
    }

    /** Every directory in HOME/clusters, by name; also those without a cluster in it. */
    public static List<ClusterDir> all(Path home) {
        List<ClusterDir> all = new ArrayList<>();
        try (DirectoryStream<Path> paths = Files.newDirectoryStream(clusters(home), Files::isDirectory)) {
            paths.forEach(path -> all.add(new ClusterDir(path)));
        } catch (NoSuchFileException e) {
            return List.of();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        all.sort(Comparator.comparing(ClusterDir::name));
        return all;
    }

    /**
     * The cluster that a command without a name means: the one that was {@link #choose chosen}; else, of those that
     * were not brought down, the one that was started last, also if all its nodes were killed; else the last of all.
     *
     * @return empty if there is none at all
     */
    public static Optional<ClusterDir> current(Path home) {
        List<ClusterDir> known = known(home);
        String chosen = chosen(home);
        for (ClusterDir dir : known) {
            if (dir.name().equals(chosen)) {
                return Optional.of(dir);
            }
        }
        List<ClusterDir> running = known.stream().filter(ClusterDir::isUp).toList();
        return (running.isEmpty() ? known : running)
                .stream().max(Comparator.comparingLong(dir -> dir.endpoints().startedMs()));
    }

    private static List<ClusterDir> known(Path home) {
        return all(home).stream().filter(ClusterDir::exists).toList();
    }

    private static String chosen(Path home) {
        try {
            return Files.readString(home.resolve(CHOICE)).strip();
        } catch (IOException e) {
            return ""; // None was, as a rule.
        }
    }

    /** Makes it the current one until another one is chosen or started. */
    public void choose() throws IOException {
        writeAtomically(home().resolve(CHOICE), (name() + "\n").getBytes(StandardCharsets.US_ASCII));
    }

    /** The one that was started last is the current one again. */
    public static void chooseNone(Path home) throws IOException {
        Files.deleteIfExists(home.resolve(CHOICE));
    }

    /**
     * The cluster of that name, running or not.
     *
     * @throws UserException (usage) naming those that there are
     */
    public static ClusterDir known(Path home, String name) {
        ClusterDir dir = of(home, name);
        if (dir.exists()) {
            return dir;
        }
        List<String> names = known(home).stream().map(ClusterDir::name).toList();
        throw UserException.usage(
                "There is no cluster '" + name + "' here"
                        + (names.isEmpty() ? "." : ", only " + String.join(", ", names) + "."),
                "kvctl cluster up --name " + name
                        + " starts a new one; with -f FILE it starts the cluster in that file");
    }

    /** The clusters of this machine that have a node at that address, up or down; many begin at the same port. */
    public static List<ClusterDir> having(Path home, String address) {
        return all(home).stream().filter(dir -> dir.nodeAt(address) != null).toList();
    }

    /** The one whose node at that address runs; null if there is none. */
    public static ClusterDir running(Path home, String address) {
        return having(home, address).stream()
                .filter(dir -> dir.state(dir.nodeAt(address)).alive())
                .findFirst()
                .orElse(null);
    }

    /** Its name; null if there is no such node. */
    private String nodeAt(String address) {
        String wanted = Endpoints.address(address).replace("localhost", "127.0.0.1");
        try {
            for (Endpoints.Node node : endpoints().nodes()) {
                if (node.address().equals(wanted)) {
                    return node.name();
                }
            }
            return null;
        } catch (UncheckedIOException e) {
            return null; // There is no cluster in this directory, or none any more.
        }
    }

    /**
     * The cluster of that name, or the current one if {@code name} is null.
     *
     * @param name also the address of a node that runs
     * @throws UserException (unreachable) if there is none
     */
    public static ClusterDir selected(Path home, String name) {
        if (name != null && name.indexOf(':') >= 0) {
            ClusterDir dir = running(home, name.split(",")[0]);
            if (dir == null) {
                throw UserException.usage(
                        "None of your nodes on this machine runs at " + name.split(",")[0] + ".",
                        "name the cluster as 'kvctl cluster list' shows it; if its nodes run elsewhere, use the tools there,"
                                + " such as docker, kubectl or systemctl");
            }
            return dir;
        }
        Optional<ClusterDir> dir =
                name == null ? current(home) : Optional.of(of(home, name)).filter(ClusterDir::exists);
        return dir.orElseThrow(() -> noneRuns(home, name, null));
    }

    /**
     * What is said when the cluster does not run here. Whoever has one with data is told how to start that one and no
     * other.
     *
     * @param name null if there is none at all
     */
    public static UserException noneRuns(Path home, String name, Throwable cause) {
        List<String> others =
                new ArrayList<>(known(home).stream().map(ClusterDir::name).toList());
        boolean isKnown = others.remove(name);
        String start = "kvctl cluster up" + (name == null ? "" : isKnown ? " " + name : " --name " + name);
        if (isKnown && of(home, name).isUp()) {
            boolean isCurrent =
                    current(home).filter(dir -> dir.name().equals(name)).isPresent();
            start = "kvctl " + (isCurrent ? "" : "-c " + name + " ") + "start all"; // Only its nodes were killed.
        }
        return new UserException(
                ExitCode.UNREACHABLE,
                name == null ? "No cluster is running here." : "No cluster '" + name + "' is running here.",
                start
                        + (isKnown || name == null ? "" : " starts a new one")
                        + (others.isEmpty() ? "" : "; other clusters here: " + String.join(", ", others)),
                cause);
    }

    /** Deletes everything of the cluster. @throws IOException if something is left */
    public void delete() throws IOException {
        // The endpoints go first: what is left after a crash in between is no cluster any more, only a leftover.
        MirroredFile.delete(endpointsFile());
        deleteTree(root);
    }

    /** Deletes all that a node has here; it does not run. */
    public void forgetNode(String node) throws IOException {
        forgetRun(node);
        deleteTree(nodeDir(node));
    }

    /** As if it had never been started. */
    public void forgetRun(String node) throws IOException {
        MirroredFile.delete(runFile(node));
    }

    /** Deletes everything of a node but its log. @return false if there was nothing */
    public boolean forgetData(String node) throws IOException {
        if (Files.exists(dataDir(node).resolve("env"))) {
            return false; // It was on the disk: the node will say that the topology is another one now.
        }
        List<Path> found = new ArrayList<>();
        try (DirectoryStream<Path> paths =
                Files.newDirectoryStream(nodeDir(node), path -> !path.equals(logDir(node)))) {
            paths.forEach(found::add);
        } catch (NoSuchFileException e) {
            return false;
        }
        for (Path path : found) {
            deleteTree(path);
        }
        return !found.isEmpty();
    }

    /** Deletes a file, or a folder with all that is in it, if it is there. */
    public static void deleteTree(Path top) throws IOException {
        if (Files.notExists(top, LinkOption.NOFOLLOW_LINKS)) {
            return;
        }
        try (Stream<Path> paths = Files.walk(top)) {
            for (Path path : paths.sorted(Comparator.reverseOrder()).toList()) {
                Files.deleteIfExists(path);
            }
        }
    }

    private static Path clusters(Path home) {
        return home.resolve("clusters");
    }

    public String name() {
        return root.getFileName().toString();
    }

    private Path home() {
        return root.getParent().getParent();
    }

    /** It holds a cluster's endpoints. */
    public boolean exists() {
        return MirroredFile.exists(endpointsFile());
    }

    /** Also if all its nodes were killed; but not after the machine was started anew, which killed them all. */
    private boolean isUp() {
        boolean wanted = launch().map(Launch::launcher)
                .filter(launcher -> launcher.isEmpty() || launcher.get().life() != ProcessRef.Life.GONE)
                .isPresent();
        boolean sinceBoot = endpoints().nodes().stream()
                .flatMap(node -> run(node.name()).stream())
                .anyMatch(run -> run.process().isOfThisBoot());
        return wanted && sinceBoot || running();
    }

    /** A process of at least one node exists. */
    public boolean running() {
        for (Endpoints.Node node : endpoints().nodes()) {
            Optional<NodeRun> run = run(node.name());
            if (run.isPresent() && run.get().now().alive()) {
                return true;
            }
        }
        return false;
    }

    public Path topologyFile() {
        return root.resolve("topology.yaml");
    }

    /** The last topology that the running cluster was brought to; may be missing. */
    public Path appliedFile() {
        return root.resolve("applied.yaml");
    }

    Path restoredFile() {
        return root.resolve("restored");
    }

    /** When it was last put back to a checkpoint, ms since 1970; 0: never. What clients saw before that may not be there. */
    public long restoredMs() {
        return restoredFile().toFile().lastModified();
    }

    Path endpointsFile() {
        return root.resolve("cluster.properties");
    }

    Path launchFile() {
        return root.resolve("launch.properties");
    }

    public Path runFile(String node) {
        return root.resolve("run").resolve(node + ".properties");
    }

    Path nodeDir(String node) {
        return root.resolve("nodes").resolve(node);
    }

    public Path tokensDir() {
        return root.resolve("tokens");
    }

    public boolean hasToken() {
        mendToken();
        return Files.exists(tokensDir().resolve(Access.ADMIN_FILE));
    }

    private void mendToken() {
        Path file = tokensDir().resolve(Access.ADMIN_FILE);
        try {
            if (!Files.exists(file) && !(exists() && running())) {
                Files.deleteIfExists(
                        MirroredFile.copy(file)); // Somebody wants another one, and no node knows the old one.
                return;
            }
            MirroredFile.mend(file);
        } catch (IOException e) {
            // It is another user's, and stays as it is.
        }
    }

    /** Draws the administrator's token, unless there is one. Nodes that run already do not know it. */
    public void makeToken() throws IOException {
        if (!hasToken()) {
            makeToken(tokensDir().resolve(Access.ADMIN_FILE));
            mendToken();
        }
    }

    /** False: there is one already. */
    public static boolean makeToken(Path file) throws IOException {
        if (Files.exists(file)) {
            return false;
        }
        writeAtomically(file, (newToken() + "\n").getBytes(StandardCharsets.US_ASCII));
        return true;
    }

    public static String newToken() {
        byte[] chance = new byte[TOKEN_BYTES];
        new SecureRandom().nextBytes(chance);
        return HexFormat.of().formatHex(chance);
    }

    /** For commands that may change the cluster or break it. */
    public Credentials credentials(Endpoints endpoints) {
        return credentials(endpoints, true);
    }

    /**
     * What its nodes accept from this user.
     *
     * @param admin the administrator's token if this user may read it; else that of data, or none if that is open
     */
    public Credentials credentials(Endpoints endpoints, boolean admin) {
        Path tls = endpoints.tls().isEmpty() ? null : Path.of(endpoints.tls());
        boolean isOurs = endpoints.tokens().isEmpty();
        if (isOurs && admin) {
            mendToken();
        }
        return new Credentials(token(isOurs ? tokensDir() : Path.of(endpoints.tokens()), admin), tls);
    }

    /** The token in a folder of tokens that opens most of what is needed; empty if this user may read none. */
    public static String token(Path folder, boolean admin) {
        for (String name :
                admin ? new String[] {Access.ADMIN_FILE, Access.DATA_FILE} : new String[] {Access.DATA_FILE}) {
            Path file = folder.resolve(name);
            try {
                if (file.toFile().exists()) {
                    return Tokens.first(TextDecoder.read(file));
                }
            } catch (IOException e) {
                continue;
            }
        }
        return "";
    }

    public Path dataDir(String node) {
        return nodeDir(node).resolve("data");
    }

    public Path logDir(String node) {
        return nodeDir(node).resolve("log");
    }

    /** @throws UncheckedIOException if the file cannot be read or is damaged */
    public Endpoints endpoints() {
        try {
            return MirroredFile.read(endpointsFile(), content -> Endpoints.of(PropertyFiles.parse(content)));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (RuntimeException e) {
            throw damaged(endpointsFile(), e);
        }
    }

    public void write(Endpoints endpoints) throws IOException {
        PropertyFiles.store(endpointsFile(), endpoints.toProperties());
    }

    /** The node's last run; empty if it has none. @throws UncheckedIOException if the file is damaged */
    public Optional<NodeRun> run(String node) {
        try {
            return Optional.of(
                    MirroredFile.read(runFile(node), content -> NodeRun.of(PropertyFiles.parseOwn(content, root))));
        } catch (NoSuchFileException e) {
            return Optional.empty();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (RuntimeException e) {
            throw damaged(runFile(node), e);
        }
    }

    /** What the node does now. */
    public NodeRun.State state(String node) {
        return run(node).map(NodeRun::now).orElse(NodeRun.State.NEW);
    }

    public void write(String node, NodeRun run) throws IOException {
        PropertyFiles.storeOwn(runFile(node), run.toProperties(), root);
    }

    /** How the cluster was brought up; empty if it was brought down since, or never up. */
    public Optional<Launch> launch() {
        try {
            return Optional.of(
                    MirroredFile.read(launchFile(), content -> Launch.of(PropertyFiles.parseOwn(content, root))));
        } catch (NoSuchFileException e) {
            return Optional.empty();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (RuntimeException e) {
            throw damaged(launchFile(), e);
        }
    }

    public void write(Launch launch) throws IOException {
        PropertyFiles.storeOwn(launchFile(), launch.toProperties(), root);
    }

    public void forgetLaunch() throws IOException {
        MirroredFile.delete(launchFile());
    }

    static Properties processProperties(ProcessRef process) {
        Properties properties = new Properties();
        properties.setProperty("pid", Long.toString(process.pid()));
        properties.setProperty("start_ms", Long.toString(process.startMs()));
        properties.setProperty("born", process.born());
        return properties;
    }

    static ProcessRef process(Properties properties) {
        return new ProcessRef(
                Long.parseLong(properties.getProperty("pid")),
                Long.parseLong(properties.getProperty("start_ms")),
                properties.getProperty("born", ""));
    }

    /** Makes the directory and what is missing above it, for this user only. */
    public static void createDirectories(Path dir) throws IOException {
        Files.createDirectories(dir, attributes("rwx------"));
    }

    /** Replaces the file as a whole: after a crash it has the old or the new content. */
    public static void writeAtomically(Path file, byte[] content) throws IOException {
        createDirectories(file.getParent());
        Path temp = Files.createTempFile(file.getParent(), "." + file.getFileName(), ".tmp", attributes("rw-------"));
        try {
            AtomicFile.replaceDurably(file, content, temp);
        } finally {
            Files.deleteIfExists(temp);
        }
    }

    private static FileAttribute<?>[] attributes(String permissions) {
        return posix()
                ? new FileAttribute<?>[] {
                    PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString(permissions))
                }
                : new FileAttribute<?>[0];
    }

    private static boolean posix() {
        return FileSystems.getDefault().supportedFileAttributeViews().contains("posix");
    }

    private static UncheckedIOException damaged(Path file, RuntimeException cause) {
        return new UncheckedIOException(new IOException(file + " is damaged: " + cause.getMessage(), cause));
    }
}
