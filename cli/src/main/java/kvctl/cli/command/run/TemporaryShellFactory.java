package kvctl.cli.command.run;

import java.io.OutputStream;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.local.ClusterDir;
import kvctl.ops.GlobalSettings;
import kvctl.ops.output.Console;

/**
 * Creates shells for the cluster of {@code cluster run}, which ignore the user's own cluster, credentials and output
 * settings.
 *
 * @param parent the user's shell
 * @param home the state directory of the temporary cluster
 */
record TemporaryShellFactory(Shell parent, Path home, ClusterDir cluster) {
    /** Returns a shell that prints to the given streams. The caller must close it. */
    Shell create(OutputStream out, OutputStream err) {
        Map<String, String> overrides = Map.of(
                "KVCTL_HOME",
                home.toString(),
                "KVCTL_CLUSTER",
                cluster.name(),
                "KVCTL_COLOR",
                "never",
                "COLUMNS",
                "160");
        Map<String, String> env = new HashMap<>(parent.env());
        env.keySet().removeAll(List.of("KVCTL_TLS", "KVCTL_TOKEN", "KVCTL_TOKENS"));
        env.putAll(overrides);
        GlobalSettings settings = GlobalSettings.fromEnvironment(overrides);
        if (parent.settings().timeoutMs() != null) {
            settings = settings.withTimeout(parent.requestTimeoutMs());
        }
        return new Shell(Console.withCapturedOutput(out, err, env), settings);
    }
}
