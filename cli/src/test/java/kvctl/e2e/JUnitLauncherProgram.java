package kvctl.e2e;

import java.util.Map;
import java.util.stream.Stream;
import kvctl.cluster.local.ProcessRef;
import org.junit.platform.engine.DiscoverySelector;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.launcher.TagFilter;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.junit.platform.launcher.listeners.SummaryGeneratingListener;
import org.junit.platform.launcher.listeners.TestExecutionSummary;

/** A test program that runs the named JUnit test classes or packages, and prints the failures and a summary. */
public final class JUnitLauncherProgram {
    private JUnitLauncherProgram() {}

    public static void main(String[] args) {
        SummaryGeneratingListener listener = new SummaryGeneratingListener();
        LauncherFactory.create()
                .execute(
                        LauncherDiscoveryRequestBuilder.request()
                                .selectors(Stream.of(args)
                                        .<DiscoverySelector>map(name -> name.matches(".*[A-Z].*")
                                                ? DiscoverySelectors.selectClass(name)
                                                : DiscoverySelectors.selectPackage(name))
                                        .toList())
                                .filters(TagFilter.excludeTags(System.getProperty("excludedTags", "none")))
                                .configurationParameters(Map.of(
                                        "junit.jupiter.execution.parallel.enabled",
                                        String.valueOf(args[0].endsWith("Parallel")),
                                        "junit.jupiter.execution.parallel.config.strategy",
                                        "fixed",
                                        "junit.jupiter.execution.parallel.config.fixed.parallelism",
                                        "8"))
                                .build(),
                        listener);
        TestExecutionSummary summary = listener.getSummary();
        for (TestExecutionSummary.Failure failure : summary.getFailures()) {
            System.out.println("FAILED " + failure.getTestIdentifier().getDisplayName());
            failure.getException().printStackTrace(System.out);
        }
        // The shutdown hook of a cluster would hide a leak, so check for one before the JVM exits.
        if (ProcessHandle.current()
                .children()
                .filter(child -> !child.info().command().orElse("").matches(".*(conhost|explorer)\\.exe"))
                .flatMap(child -> ProcessRef.of(child.pid()).stream())
                .anyMatch(child -> child.life() != ProcessRef.Life.GONE)) {
            throw new AssertionError("Node processes are still running after the tests.");
        }
        System.out.println(summary.getTestsSucceededCount() + " passed, " + summary.getTotalFailureCount() + " failed");
    }
}
