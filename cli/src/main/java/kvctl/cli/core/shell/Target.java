package kvctl.cli.core.shell;

import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import kvctl.client.Credentials;
import kvctl.client.KvClient;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Endpoints;
import kvctl.cluster.local.Home;
import kvctl.text.ExitCode;
import kvctl.text.FileError;
import kvctl.text.TextDecoder;
import kvctl.text.Tokens;
import kvctl.text.UserException;

/**
 * A cluster that commands can talk to.
 *
 * @param name of the cluster, or the address that the user gave
 * @param clusterId that its nodes must have; empty if not known
 * @param addresses {@code host:port} of its nodes
 * @param dir its state on this machine; null if the user gave addresses
 * @param credentials what its nodes are shown
 */
public record Target(String name, String clusterId, List<String> addresses, ClusterDir dir, Credentials credentials) {
    /**
     * The cluster that the settings name, or {@code host:port[,host:port...]}; else the cluster of this machine.
     *
     * @throws UserException if there is no such cluster, or no such file with a token
     */
    public static Target find(Map<String, String> env, Settings settings) {
        String asked = settings.cluster();
        if (asked != null && asked.indexOf(':') >= 0) {
            String[] addresses = asked.split(",");
            for (int i = 0; i < addresses.length; i++) {
                addresses[i] = Endpoints.address(addresses[i]);
            }
            return new Target(
                    String.join(",", addresses),
                    "",
                    List.of(addresses),
                    null,
                    given(
                            settings,
                            credentials(env, addresses[0], !settings.access().onlyData())));
        }
        try {
            ClusterDir dir = asked == null ? current(Home.of(env)) : ClusterDir.of(Home.of(env), asked);
            if (!dir.exists()) {
                throw ClusterDir.noneRuns(Home.of(env), asked, null);
            }
            Endpoints endpoints = dir.endpoints();
            String[] addresses = new String[endpoints.nodes().size()];
            for (int i = 0; i < addresses.length; i++) {
                addresses[i] = endpoints.nodes().get(i).address();
            }
            Credentials credentials = given(
                    settings, dir.credentials(endpoints, !settings.access().onlyData()));
            return new Target(dir.name(), endpoints.clusterId(), List.of(addresses), dir, credentials);
        } catch (UncheckedIOException e) {
            String hint = Home.hint(Home.of(env), e.getCause());
            throw new UserException(ExitCode.CONFIG, FileError.sentence(e.getCause()), hint, e);
        } catch (InvalidPathException e) {
            throw e; // Errors knows what to do about it.
        } catch (IllegalArgumentException e) {
            throw UserException.usage(e.getMessage(), null);
        }
    }

    /** What the user named goes before what was found. */
    private static Credentials given(Settings settings, Credentials found) {
        String file = settings.access().tokenFile();
        try {
            return new Credentials(
                    file == null ? found.token() : Tokens.first(TextDecoder.read(Path.of(file))),
                    settings.access().tls() == null
                            ? found.folder()
                            : Path.of(settings.access().tls()));
        } catch (IOException | InvalidPathException e) {
            throw new UserException(ExitCode.CONFIG, "Can't read the token in " + file + ".", null, e);
        }
    }

    /**
     * For nodes that were named by address: of the environment, which is that of a node in its container, else of the cluster of
     * this machine that has it.
     */
    private static Credentials credentials(Map<String, String> env, String address, boolean admin) {
        String token = Tokens.first(env.getOrDefault("KVCTL_TOKEN", ""));
        String tls = env.getOrDefault("KVCTL_TLS", "");
        String tokens = env.getOrDefault("KVCTL_TOKENS", "");
        token = token.isEmpty() && !tokens.isEmpty() ? ClusterDir.token(Path.of(tokens), admin) : token;
        if (!token.isEmpty() || !tls.isEmpty()) {
            return new Credentials(token, tls.isEmpty() ? null : Path.of(tls));
        }
        List<ClusterDir> dirs = ClusterDir.having(Home.of(env), address);
        ClusterDir dir =
                dirs.size() > 1 ? ClusterDir.running(Home.of(env), address) : dirs.isEmpty() ? null : dirs.get(0);
        return dir == null ? Credentials.NONE : dir.credentials(dir.endpoints(), admin);
    }

    /** The only cluster of this machine needs no look at its processes; of several the one that runs is meant. */
    private static ClusterDir current(Path home) {
        File[] dirs = home.resolve("clusters").toFile().listFiles();
        ClusterDir only = null;
        int count = 0;
        for (File each : dirs == null ? new File[0] : dirs) {
            ClusterDir dir = new ClusterDir(each.toPath());
            if (dir.exists()) {
                only = dir;
                count++;
            }
        }
        if (count > 1) {
            return ClusterDir.current(home).orElse(only);
        }
        if (only == null) {
            throw ClusterDir.noneRuns(home, null, null);
        }
        return only;
    }

    /** It is a cluster of this machine, and no process of it runs. */
    public boolean isDown() {
        try {
            return dir != null && !dir.running();
        } catch (UncheckedIOException e) {
            return false;
        }
    }

    public KvClient connect(long timeoutMs) {
        return connect(timeoutMs, 0);
    }

    /** @param place node beside which the client counts as being; 0: none */
    public KvClient connect(long timeoutMs, int place) {
        return KvClient.builder()
                .at(place)
                .credentials(credentials)
                .endpoints(addresses)
                .clusterId(clusterId)
                .name("kvctl")
                .requestTimeoutMs(timeoutMs)
                .giveUpWhenAllRefuse(true)
                .build();
    }
}
