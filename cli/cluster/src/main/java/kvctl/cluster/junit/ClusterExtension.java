package kvctl.cluster.junit;

import java.lang.reflect.Constructor;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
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
import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.InvocationInterceptor;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.jupiter.api.extension.ReflectiveInvocationContext;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.platform.commons.support.AnnotationSupport;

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
        implements BeforeAllCallback,
                BeforeEachCallback,
                AfterEachCallback,
                AfterAllCallback,
                ParameterResolver,
                ExecutionCondition,
                InvocationInterceptor {
    private final ClusterBuilder builder;

    /**
     * The clusters of the running top-level classes, by unique id. There are several if parallel classes inherit the
     * extension's field. The JUnit store is not used, because {@link #cluster()} has no context from which to reach it.
     */
    private final Map<String, Running> clusters = new HashMap<>();

    private final InheritableThreadLocal<String> currentClassId = new InheritableThreadLocal<>();

    /** The clusters that were requested before JUnit named their classes. */
    private final List<Unclaimed> unclaimed = new ArrayList<>();

    /** A cluster for the next test class that is {@code owner} or a subclass of it. */
    private record Unclaimed(Class<?> owner, ClassCluster cluster) {}

    private record Running(Class<?> testClass, ClassCluster cluster) {}

    /** An action for the end of a class. JUnit closes only a {@code CloseableResource} before version 5.13. */
    @SuppressWarnings("deprecation")
    private interface Cleanup extends ExtensionContext.Store.CloseableResource, AutoCloseable {
        @Override
        void close();
    }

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
     * @throws IllegalStateException if several classes are running, and none of them has created the calling thread
     */
    public LocalCluster cluster() {
        return findCurrent(findInitializingTestClass()).cluster();
    }

    /** Starts the cluster unless it is running. Called by JUnit. */
    @Override
    public void beforeAll(ExtensionContext context) {
        enter(context).openScope(context);
    }

    /** Starts the cluster unless it is running, and begins to capture the nodes' logs. Called by JUnit. */
    @Override
    public void beforeEach(ExtensionContext context) {
        enter(context).openScope(context);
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
    public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        ClassCluster current = enter(context);
        return parameter.getParameter().getType() == LocalCluster.class
                ? current.cluster()
                : current.createClient(context);
    }

    /** Tells {@link #cluster()} the current class before any extension's callback runs. Called by JUnit. */
    @Override
    public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
        enter(context);
        return ConditionEvaluationResult.enabled("kvctl disables no tests");
    }

    /** Tells {@link #cluster()} the current class on the thread that creates a test instance. Called by JUnit. */
    @Override
    public <T> T interceptTestClassConstructor(
            Invocation<T> invocation, ReflectiveInvocationContext<Constructor<T>> constructor, ExtensionContext context)
            throws Throwable {
        enter(context);
        return invocation.proceed();
    }

    /** Tells {@link #cluster()} the current class, because the thread may have run other tests since. Called by JUnit. */
    @Override
    public void interceptAfterAllMethod(
            Invocation<Void> invocation, ReflectiveInvocationContext<Method> method, ExtensionContext context)
            throws Throwable {
        enter(context);
        invocation.proceed();
    }

    /** Returns the cluster of the context's top-level class, and makes it the current thread's. */
    private synchronized ClassCluster enter(ExtensionContext context) {
        ExtensionContext topLevel = context;
        while (topLevel.getParent().flatMap(ExtensionContext::getTestClass).isPresent()) {
            topLevel = topLevel.getParent().orElseThrow();
        }
        String id = topLevel.getUniqueId();
        currentClassId.set(id);
        if (!clusters.containsKey(id)) {
            Class<?> testClass = topLevel.getRequiredTestClass();
            clusters.put(id, new Running(testClass, claim(testClass)));
            topLevel.getStore(ExtensionContext.Namespace.create(this)).put(id, (Cleanup) () -> releaseIfSkipped(id));
        }
        return clusters.get(id).cluster();
    }

    /** Passes on the cluster of a class that has ended without callbacks. A base class may have started and stored it. */
    private synchronized void releaseIfSkipped(String id) {
        Running skipped = clusters.remove(id);
        if (skipped != null) {
            unclaimed.add(new Unclaimed(Object.class, skipped.cluster()));
        }
    }

    /** Removes and returns the unclaimed cluster with the most specific owner that fits a class, or returns a new one. */
    private ClassCluster claim(Class<?> testClass) {
        Unclaimed best = null;
        for (Unclaimed candidate : unclaimed) {
            boolean isMoreSpecific = best == null || !candidate.owner().isAssignableFrom(best.owner());
            if (isMoreSpecific && candidate.owner().isAssignableFrom(testClass)) {
                best = candidate;
            }
        }
        unclaimed.remove(best);
        return best == null ? new ClassCluster(builder) : best.cluster();
    }

    /** Returns the cluster that a class will claim when JUnit starts it. */
    private ClassCluster reserve(Class<?> owner) {
        Unclaimed reserved = new Unclaimed(owner, claim(owner));
        unclaimed.add(0, reserved);
        return reserved.cluster();
    }

    /**
     * Returns the top-level test class whose static initializer the current thread is running, or null. JUnit
     * initializes a class before any callback, and on a thread that may last have worked for another class.
     */
    private static @Nullable Class<?> findInitializingTestClass() {
        return StackWalker.getInstance(StackWalker.Option.RETAIN_CLASS_REFERENCE)
                .walk(frames -> frames.filter(frame -> frame.getMethodName().equals("<clinit>"))
                        .map(StackWalker.StackFrame::getDeclaringClass)
                        .filter(ClusterExtension::isTopLevelTestClass)
                        .findFirst())
                .orElse(null);
    }

    private static boolean isTopLevelTestClass(Class<?> type) {
        boolean isNested = type.isMemberClass() && !Modifier.isStatic(type.getModifiers());
        return !isNested
                && AnnotationSupport.findAnnotatedFields(type, RegisterExtension.class).stream()
                        .anyMatch(field -> field.getType() == ClusterExtension.class);
    }

    private synchronized ClassCluster findCurrent(@Nullable Class<?> initializing) {
        Running current = clusters.get(currentClassId.get());
        if (current != null && (initializing == null || initializing.isAssignableFrom(current.testClass()))) {
            return current.cluster();
        }
        if (initializing != null) {
            return reserve(initializing);
        }
        List<ClassCluster> running = clusters.values().stream()
                .map(Running::cluster)
                .filter(ClassCluster::isInUse)
                .toList();
        if (running.size() > 1) {
            throw new IllegalStateException("Several test classes are running, and this thread belongs to none of them."
                    + " Call cluster() on the test's thread, or declare a LocalCluster parameter.");
        }
        return running.isEmpty() ? reserve(Object.class) : running.get(0);
    }

    private void closeScope(ExtensionContext context) {
        ClassCluster current = enter(context);
        current.closeScope(context);
        synchronized (this) {
            if (!current.isInUse()) {
                clusters.values().removeIf(each -> each.cluster() == current);
            }
        }
    }
}
