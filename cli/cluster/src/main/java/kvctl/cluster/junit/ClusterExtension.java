package kvctl.cluster.junit;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import kvctl.client.KvClient;
import kvctl.cluster.Cluster;
import kvctl.cluster.ClusterBuilder;
import kvctl.cluster.LocalCluster;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.opentest4j.TestAbortedException;

/**
 * A JUnit Jupiter extension that runs a {@link LocalCluster} for a test class and its {@code @Nested} classes.
 * {@code @ExtendWith(ClusterExtension.class)} starts three nodes. For other settings, register a static field:
 *
 * <pre>
 * &#64;RegisterExtension
 * static final ClusterExtension KVCTL = new ClusterExtension(Cluster.builder().nodes(5));
 * </pre>
 *
 * <p>If the extension is registered with a non-static field or on a method, each test gets its own cluster, unless the
 * class uses the {@code PER_CLASS} lifecycle.
 *
 * <p>Constructors, test methods and lifecycle methods can declare parameters of type {@link LocalCluster} and
 * {@link KvClient}. Each client parameter gets a new client. The extension closes it after the test or, if it was
 * passed to a constructor or a class-level method, after the class. Tests must not close the cluster.
 *
 * <p>After each test, the extension calls {@link LocalCluster#repair()}, so the next test starts with a healthy cluster.
 * Keys, joined groups and moved shards carry over to the next test. If the repair fails, so does the test, and the next
 * one gets a new cluster. If a test fails, the last 100 lines that each node logged during the test are printed to
 * {@code System.err}.
 *
 * <p>This class is thread-safe, but tests that share a cluster and inject faults must not run concurrently.
 */
public final class ClusterExtension
        implements BeforeAllCallback, BeforeEachCallback, AfterEachCallback, AfterAllCallback, ParameterResolver {
    private final ClusterBuilder builder;

    /**
     * The classes and tests that are using the cluster, by unique id. The cluster is closed when the last one ends. The
     * JUnit store is not used, because {@link #cluster()} has no context from which to reach it.
     */
    private final Map<String, Scope> scopes = new HashMap<>();

    private @Nullable LocalCluster cluster;

    /** The resources of one running test or test class. */
    private record Scope(NodeLogCapture logs, List<KvClient> clients) {}

    /** Creates an extension for a cluster with three nodes and one group. */
    public ClusterExtension() {
        this(Cluster.builder());
    }

    /**
     * Creates an extension that starts its cluster with the given builder.
     *
     * @throws NullPointerException if {@code builder} is null
     */
    public ClusterExtension(ClusterBuilder builder) {
        this.builder = Objects.requireNonNull(builder, "The builder must not be null; use Cluster.builder().");
    }

    /**
     * Returns the cluster, and starts it first if it is not running. This method can therefore be called before the
     * extension's own callbacks, for example from a static initializer or Spring's {@code @DynamicPropertySource}. The
     * result is valid until the current top-level test class ends, so a base class of several tests must not store it.
     *
     * @throws kvctl.text.UserException if a node fails to start
     */
    public synchronized LocalCluster cluster() {
        if (cluster == null) {
            cluster = builder.start();
        }
        return cluster;
    }

    /** Starts the cluster unless it is running. Called by JUnit. */
    @Override
    public void beforeAll(ExtensionContext context) {
        openScope(context);
    }

    /** Starts the cluster unless it is running, and begins to capture the nodes' logs. Called by JUnit. */
    @Override
    public void beforeEach(ExtensionContext context) {
        openScope(context);
    }

    /** Prints the logs if the test failed, closes the test's clients and repairs the cluster. Called by JUnit. */
    @Override
    public void afterEach(ExtensionContext context) {
        closeScope(context);
    }

    /** Closes the class's clients, and the cluster unless an enclosing class still uses it. Called by JUnit. */
    @Override
    public void afterAll(ExtensionContext context) {
        closeScope(context);
    }

    /** Returns true for parameters of type {@link LocalCluster} and {@link KvClient}. Called by JUnit. */
    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        Class<?> type = parameter.getParameter().getType();
        return type == LocalCluster.class || type == KvClient.class;
    }

    /** Returns the cluster or a new client. Called by JUnit. */
    @Override
    public synchronized Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        if (parameter.getParameter().getType() == LocalCluster.class) {
            return cluster();
        }
        KvClient client = cluster().client();
        openScope(context).clients().add(client);
        return client;
    }

    /** Returns the context's scope. It may exist already, because a constructor runs before the callbacks. */
    private synchronized Scope openScope(ExtensionContext context) {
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

    private synchronized void closeScope(ExtensionContext context) {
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
