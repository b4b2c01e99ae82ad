package kvctl.ops;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import kvctl.client.Credentials;
import kvctl.client.InternalClientBuilder;
import kvctl.client.KvClient;
import kvctl.client.StarvationMonitor;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Endpoints;
import kvctl.cluster.local.KvctlHome;
import kvctl.cluster.local.LocalNodeVerifier;
import kvctl.text.AccessTokenParser;
import kvctl.text.ExitCode;
import kvctl.text.FileErrorMessages;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/**
 * The addresses and credentials of a cluster that commands can connect to.
 *
 * @param name the cluster name, or the addresses that the user specified
 * @param clusterId the cluster id that the nodes must report; empty if unknown
 * @param addresses the {@code host:port} addresses of the nodes
 * @param dir the cluster's directory on this machine; null if the user specified addresses
 * @param credentials the credentials to present to the nodes
 */
public record Target(
        String name,
        String clusterId,
        List<String> addresses,
        @Nullable ClusterDir dir,
        Credentials credentials) {
    /**
     * Resolves the cluster that the settings specify by name or as {@code host:port[,host:port...]}. Defaults to the
     * local cluster.
     *
     * @throws UserException if the cluster does not exist or the token file cannot be read
     */
    public static Target resolve(Map<String, String> env, GlobalSettings settings) {
        String requested = settings.cluster();
        if (requested != null && requested.indexOf(':') >= 0) {
            String[] addresses = requested.split(",");
            for (int i = 0; i < addresses.length; i++) {
                addresses[i] = Endpoints.address(addresses[i]);
            }
            return new Target(
                    String.join(",", addresses),
                    "",
                    List.of(addresses),
                    null,
                    applyCredentialOverrides(
                            settings,
                            findCredentials(env, addresses[0], !settings.auth().isDataOnly())));
        }
        try {
            String name = requested == null ? findDefaultClusterName(KvctlHome.locate(env)) : requested;
            ClusterDir dir = name == null ? null : ClusterDir.of(KvctlHome.locate(env), name);
            if (dir == null || !dir.exists()) {
                throw ClusterDir.noneRuns(KvctlHome.locate(env), requested, null);
            }
            return ofLocalCluster(dir, settings);
        } catch (UncheckedIOException e) {
            CharSequence hint = KvctlHome.hintForError(KvctlHome.locate(env), e.getCause());
            throw new UserException(ExitCode.CONFIG, FileErrorMessages.describe(e.getCause()), hint, e);
        } catch (InvalidPathException e) {
            throw e; // Rethrow the invalid path error unchanged, because ErrorReporter has a specific message for it.
        } catch (IllegalArgumentException e) {
            throw UserException.usage(e.getMessage(), null);
        }
    }

    public static Target ofLocalCluster(ClusterDir dir, GlobalSettings settings) {
        Endpoints endpoints = dir.endpoints();
        String[] addresses = new String[endpoints.nodes().size()];
        for (int i = 0; i < addresses.length; i++) {
            addresses[i] = endpoints.nodes().get(i).address();
        }
        Credentials credentials = applyCredentialOverrides(
                settings, dir.credentials(endpoints, !settings.auth().isDataOnly()));
        return new Target(dir.name(), endpoints.clusterId(), List.of(addresses), dir, credentials);
    }

    /** Overrides the discovered credentials with the token file and certificate directory that the user specified. */
    private static Credentials applyCredentialOverrides(GlobalSettings settings, Credentials found) {
        String file = settings.auth().tokenFile();
        try {
            return new Credentials(
                    file == null ? found.token() : readToken(file),
                    settings.auth().tls() == null
                            ? found.folder()
                            : Path.of(settings.auth().tls()));
        } catch (IOException | InvalidPathException e) {
            String hint = e instanceof IOException cause ? FileErrorMessages.reason(cause) : null;
            throw new UserException(ExitCode.CONFIG, "Can't read the token in " + file + ".", hint, e);
        }
    }

    private static String readToken(String file) throws IOException {
        String text = AccessTokenParser.readFile(Path.of(file));
        return text.isBlank() ? "" : AccessTokenParser.parseFirstToken(AccessTokenParser.requireToken(file, text));
    }

    /**
     * Finds the credentials for nodes that are specified by address. They come from environment variables, which are
     * set inside a node's container, or else from the local cluster that has the address.
     */
    private static Credentials findCredentials(Map<String, String> env, String address, boolean admin) {
        String token = AccessTokenParser.parseFirstToken(env.getOrDefault("KVCTL_TOKEN", ""));
        String tls = env.getOrDefault("KVCTL_TLS", "");
        String tokens = env.getOrDefault("KVCTL_TOKENS", "");
        token = token.isEmpty() && !tokens.isEmpty() ? ClusterDir.token(Path.of(tokens), admin) : token;
        if (!token.isEmpty() || !tls.isEmpty()) {
            return new Credentials(token, tls.isEmpty() ? null : Path.of(tls));
        }
        List<ClusterDir> dirs = ClusterDir.having(KvctlHome.locate(env), address);
        ClusterDir dir = dirs.size() > 1
                ? ClusterDir.running(KvctlHome.locate(env), address)
                : dirs.isEmpty() ? null : dirs.get(0);
        return dir == null ? Credentials.NONE : dir.credentials(dir.endpoints(), admin);
    }

    /** Returns the name of the current local cluster, or null if there is none. */
    public static @Nullable String findDefaultClusterName(Path home) {
        ClusterDir current = ClusterDir.current(home).orElse(null);
        return current == null ? null : current.name();
    }

    /** Returns whether this is a local cluster with no running process. */
    public boolean isDown() {
        try {
            return dir != null && !dir.running();
        } catch (UncheckedIOException e) {
            return false;
        }
    }

    public KvClient connect(long timeoutMs) {
        return connect(timeoutMs, 0, null);
    }

    /**
     * Creates a client for this cluster.
     *
     * @param colocatedNodeId the node whose network faults also apply to the client, or 0 for none
     * @param monitor extends the timeouts while the nodes are starved of CPU time, or null to keep them fixed
     */
    public KvClient connect(long timeoutMs, int colocatedNodeId, @Nullable StarvationMonitor monitor) {
        return new InternalClientBuilder(KvClient.builder()
                        .credentials(credentials)
                        .endpoints(addresses)
                        .clusterId(clusterId)
                        .name("kvctl")
                        .requestTimeout(Duration.ofMillis(timeoutMs))
                        .logging(false))
                .at(colocatedNodeId)
                .nodeVerifier(dir == null ? null : new LocalNodeVerifier(dir))
                .starvationMonitor(monitor)
                .giveUpWhenAllRefuse()
                .build();
    }
}
