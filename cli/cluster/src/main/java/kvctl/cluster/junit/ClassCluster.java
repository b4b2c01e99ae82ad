package kvctl.cluster.junit;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import kvctl.client.KvClient;
import kvctl.cluster.ClusterBuilder;
import kvctl.cluster.LocalCluster;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.opentest4j.TestAbortedException;

/** The cluster of one top-level test class, which starts on first use. This class is thread-safe. */
final class ClassCluster {
    private final ClusterBuilder builder;

    /** The classes and tests that are using the cluster, by unique id. The cluster is closed when the last one ends. */
    private final Map<String, Scope> scopes = new ConcurrentHashMap<>();

    private @Nullable LocalCluster cluster;

    /** The resources of one running test or test class. */
    record Scope(NodeLogCapture logs, List<KvClient> clients) {}

    ClassCluster(ClusterBuilder builder) {
        this.builder = builder;
    }

    synchronized LocalCluster cluster() {
        if (cluster == null) {
            cluster = builder.start();
        }
        return cluster;
    }

    boolean isInUse() {
        return !scopes.isEmpty();
    }

    /** Creates a client that is closed at the end of the context's scope. */
    synchronized KvClient createClient(ExtensionContext context) {
        KvClient client = cluster().client();
        openScope(context).clients().add(client);
        return client;
    }

    /** Returns the context's scope. It may exist already, because a constructor runs before the callbacks. */
    synchronized Scope openScope(ExtensionContext context) {
        LocalCluster running = cluster();
        return scopes.computeIfAbsent(context.getUniqueId(), id -> {
            NodeLogCapture logs = new NodeLogCapture();
            for (String node : running.nodes()) {
                for (Path file : running.logFiles(node)) {
                    logs.add(node + " " + file.getFileName(), file);
                }
            }
            return new Scope(logs, new ArrayList<>());
        });
    }

    synchronized void closeScope(ExtensionContext context) {
        String id = context.getUniqueId();
        Scope scope = scopes.get(id);
        if (scope != null && hasFailed(context)) {
            printLogs(context, scope);
        }
        // Nested scopes are closed too, because JUnit skips the callbacks of a test whose constructor has failed.
        for (String each : List.copyOf(scopes.keySet())) {
            if (each.equals(id) || each.startsWith(id + "/")) {
                scopes.remove(each).clients().forEach(KvClient::close);
            }
        }
        if (cluster == null) {
            return;
        }
        if (scopes.isEmpty()) {
            closeCluster();
            return;
        }
        try {
            cluster.repair();
        } catch (RuntimeException e) {
            if (scope != null) {
                printLogs(context, scope);
            }
            closeCluster(); // The next test gets a new cluster instead of failing too.
            throw e;
        }
    }

    private void closeCluster() {
        LocalCluster unused = cluster;
        cluster = null;
        unused.close();
    }

    private static void printLogs(ExtensionContext context, Scope scope) {
        System.err.print("kvctl node logs for " + context.getDisplayName() + ":\n"
                + scope.logs().report());
    }

    private static boolean hasFailed(ExtensionContext context) {
        return context.getExecutionException()
                .filter(e -> !(e instanceof TestAbortedException))
                .isPresent();
    }
}
