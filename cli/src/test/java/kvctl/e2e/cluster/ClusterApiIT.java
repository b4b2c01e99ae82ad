package kvctl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.lang.reflect.Method;
import java.net.URI;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.tools.ToolProvider;
import kvctl.cli.BuildArtifacts;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Launch;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.process.LocalNodes;
import kvctl.e2e.JUnitLauncherProgram;
import org.apiguardian.api.API;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.engine.JupiterTestEngine;
import org.junit.platform.commons.annotation.Testable;
import org.junit.platform.engine.TestEngine;
import org.junit.platform.launcher.Launcher;
import org.opentest4j.AssertionFailedError;

/**
 * Checks that users can write their own tests with the test kit. Nodes start only from the packaged jar, so each
 * scenario runs in a separate JVM or class loader that has this jar first on its class path.
 */
final class ClusterApiIT {
    private static final Pattern EXAMPLE_TEST =
            Pattern.compile("(?s)```java\n([^`]*?class (\\w+) \\{[^`]*?@Test[^`]*)```");

    private static final String TEST_CLASS_PATH = System.getProperty("java.class.path");

    /** The jars that any project using JUnit has on its class path. */
    private static final String JUNIT_CLASS_PATH = Stream.of(
                    Test.class,
                    Testable.class,
                    API.class,
                    AssertionFailedError.class,
                    JupiterTestEngine.class,
                    TestEngine.class,
                    Launcher.class)
            .map(ClusterApiIT::locationOf)
            .collect(Collectors.joining(":"));

    @TempDir
    Path temp;

    /** The manual's example must run unmodified with only the packaged jar and JUnit on the class path. */
    @Test
    @Tag("soak")
    void documentedExampleTestPasses() throws Exception {
        Matcher example = EXAMPLE_TEST.matcher(Files.readString(Path.of("docs/java-testing.md")));
        assertThat(example.find()).isTrue();
        compile(example.group(2), example.group(1), JUNIT_CLASS_PATH);
        String classPath = temp + ":" + JUNIT_CLASS_PATH + ":" + locationOf(JUnitLauncherProgram.class);
        assertThat(run(classPath, JUnitLauncherProgram.class, example.group(2))).endsWith("1 passed, 0 failed\n");
    }

    @Test
    @Tag("soak")
    void extensionManagesOneClusterForFaultsAndReconfigurations() throws Exception {
        String output = runScenario(ClusterScenarios.SharedCluster.class);
        assertThat(output)
                .contains("FAILED failsWithBrokenCluster(")
                .containsOnlyOnce("kvctl node logs for")
                .containsPattern("kvctl node logs for failsWithBrokenCluster.*:\n--- n\\d node.log")
                .endsWith("7 passed, 1 failed\n");
    }

    @Test
    @Tag("soak")
    void clusterThatHasLostAllDisksDoesNotRestartEmpty() throws Exception {
        assertThat(runScenario(ClusterScenarios.LostDisks.class)).endsWith("1 passed, 0 failed\n");
    }

    @Test
    @Tag("soak")
    void cutsHoldAcrossRestartsAndPauses() throws Exception {
        assertThat(runScenario(ClusterScenarios.DurableCuts.class)).endsWith("4 passed, 0 failed\n");
    }

    @Test
    @Tag("soak")
    void inMemoryClusterSurvivesRestartAndIsResetAfterDataLoss() throws Exception {
        assertThat(runScenario(ClusterScenarios.InMemory.class)).endsWith("3 passed, 0 failed\n");
    }

    @Test
    @Tag("soak")
    void extensionInInstanceFieldStartsOneClusterPerTest() throws Exception {
        assertThat(runScenario(ClusterScenarios.InstanceField.class)).endsWith("2 passed, 0 failed\n");
    }

    @Test
    @Tag("soak")
    void parallelClassesWithACommonBaseHaveTheirOwnClusters() throws Exception {
        assertThat(run(
                        TEST_CLASS_PATH,
                        JUnitLauncherProgram.class,
                        ClusterScenarios.FirstParallel.class.getName(),
                        ClusterScenarios.SecondParallel.class.getName()))
                .endsWith("4 passed, 0 failed\n");
    }

    @Test
    void classAfterASkippedOneTakesOverItsCluster() throws Exception {
        assertThat(run(
                        TEST_CLASS_PATH,
                        JUnitLauncherProgram.class,
                        ClusterScenarios.Skipped.class.getName(),
                        ClusterScenarios.AfterSkipped.class.getName()))
                .endsWith("1 passed, 0 failed\n");
    }

    @Test
    @Tag("soak")
    void failedRepairFailsOnlyOneTest() throws Exception {
        assertThat(runScenario(ClusterScenarios.Unrepairable.class))
                .contains("FAILED closesTheCluster(")
                .endsWith("1 passed, 1 failed\n");
    }

    @Test
    void closeWorksInConcurrentShutdownHooks() throws Exception {
        assertThat(run(TEST_CLASS_PATH, ClusterScenarios.ShutdownHooks.class))
                .contains("closed\nclosed\n")
                .doesNotContain("Exception");
    }

    @Test
    void clusterRecoversFromKillIsolationAndPause() throws Exception {
        compileAndRun("Verbs", """
                import kvctl.client.KvClient;
                import kvctl.cluster.Cluster;
                import kvctl.cluster.LocalCluster;

                class Verbs {
                    void all() {
                        try (LocalCluster cluster = Cluster.start(3); KvClient client = cluster.client()) {
                            String first = cluster.leaderOf("a");
                            cluster.kill(first);
                            client.put("a", "1");
                            cluster.restart(first);
                            cluster.awaitHealthy();
                            String second = cluster.leaderOf("a");
                            cluster.isolate(second);
                            client.put("a", "2");
                            if (cluster.leaderOf("a").equals(second)) {
                                throw new AssertionError("a node that is cut off still leads");
                            }
                            cluster.heal();
                            cluster.pause(second);
                            cluster.resume(second);
                            cluster.awaitHealthy();
                        }
                    }
                }
                """);
    }

    /**
     * Runs {@link NodeLifecycleTestProgram} in a JVM whose locale uses Arabic digits, and kills that JVM while its node is
     * paused.
     */
    @Test
    @Tag("soak")
    void lifecycleMethodsWorkInEveryStateAndPausedNodeExitsWithJvm() throws Exception {
        Path log = temp.resolve("program.log");
        Process program = javaProcess(TEST_CLASS_PATH, NodeLifecycleTestProgram.class)
                .redirectError(log.toFile())
                .start();
        List<ProcessRef> children = new ArrayList<>();
        try {
            String line = program.inputReader(StandardCharsets.UTF_8).readLine();
            program.children().forEach(child -> ProcessRef.of(child.pid()).ifPresent(children::add));
            assertThat(line).as(Files.readString(log)).isEqualTo("paused");
            assertThat(children).anyMatch(child -> child.life() == ProcessRef.Life.PAUSED);
            program.destroyForcibly().waitFor();
            await().atMost(Duration.ofSeconds(60))
                    .until(() -> children.stream().allMatch(child -> child.life() == ProcessRef.Life.GONE));
        } finally {
            program.destroyForcibly();
            children.forEach(ProcessRef::kill);
        }
    }

    private String runScenario(Class<?> testClass) throws Exception {
        return run(TEST_CLASS_PATH, JUnitLauncherProgram.class, testClass.getName());
    }

    /** Runs a program, asserts that it succeeds and leaves no cluster directory behind, and returns its output. */
    private String run(String classPath, Class<?> mainClass, String... args) throws Exception {
        Path log = temp.resolve("program.log");
        Process program = javaProcess(classPath, mainClass, args)
                .redirectErrorStream(true)
                .redirectOutput(log.toFile())
                .start();
        try {
            assertThat(program.waitFor()).as(Files.readString(log)).isZero();
        } finally {
            program.destroyForcibly();
        }
        assertThat(listTestClusterDirs(temp)).isEmpty();
        return Files.readString(log);
    }

    /** Prepares a JVM that has the packaged jar first on its class path, and a locale that uses Arabic digits. */
    private ProcessBuilder javaProcess(String classPath, Class<?> mainClass, String... args) {
        BuildArtifacts.cdsCacheDir();
        ProcessBuilder builder = new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1",
                "-XX:+UseSerialGC",
                "-Dfile.encoding=UTF-8",
                "-Duser.language=ar",
                "-Duser.country=EG",
                "-Djava.io.tmpdir=" + temp,
                "-cp",
                BuildArtifacts.COMMAND + ":" + classPath,
                mainClass.getName());
        builder.command().addAll(List.of(args));
        return builder;
    }

    private void compile(String name, String code, String classPath) throws IOException {
        Path source = Files.writeString(temp.resolve(name + ".java"), code);
        String[] args = {"-cp", BuildArtifacts.COMMAND + ":" + classPath, "-d", temp.toString(), source.toString()};
        assertThat(ToolProvider.getSystemJavaCompiler().run(null, null, null, args))
                .isZero();
    }

    private static String locationOf(Class<?> type) {
        return URI.create(
                        type.getProtectionDomain().getCodeSource().getLocation().toString())
                .getPath();
    }

    /**
     * Compiles the given Java source, invokes each method of its class without JUnit on the class path, and asserts that
     * no cluster directory is left behind.
     */
    private void compileAndRun(String name, String code) throws Exception {
        compile(name, code, temp.toString());
        List<Path> jars = List.of(BuildArtifacts.COMMAND, temp);
        Path systemTempDir = Path.of(System.getProperty("java.io.tmpdir"));
        // Create the class data sharing (CDS) cache directory that the build configured in this process's environment.
        BuildArtifacts.cdsCacheDir();
        List<Path> before = listTestClusterDirs(systemTempDir);
        List<URL> urls = new ArrayList<>();
        for (Path each : jars) {
            urls.add(each.toUri().toURL());
        }
        try (URLClassLoader loader =
                new URLClassLoader(urls.toArray(URL[]::new), ClassLoader.getPlatformClassLoader())) {
            Class<?> test = loader.loadClass(name);
            Object instance = newInstanceByReflection(test);
            for (Method method : test.getDeclaredMethods()) {
                if (!method.isSynthetic()) {
                    method.setAccessible(true);
                    method.invoke(instance);
                }
            }
        }
        // Starting a cluster also deletes the directories that killed test runs have left behind.
        // Concurrent tests share the directory, and their clusters briefly have no owner while they start or close.
        await().atMost(Duration.ofSeconds(60))
                .untilAsserted(() -> assertThat(listTestClusterDirs(systemTempDir))
                        .filteredOn(home -> !belongsToAnotherProcess(home))
                        .isSubsetOf(before));
    }

    private static boolean belongsToAnotherProcess(Path home) {
        return ClusterDir.of(home, LocalNodes.CLUSTER_NAME)
                .launch()
                .flatMap(Launch::launcher)
                .filter(launcher -> launcher.pid() != ProcessHandle.current().pid())
                .isPresent();
    }

    private static Object newInstanceByReflection(Class<?> type) throws ReflectiveOperationException {
        var constructor = type.getDeclaredConstructor();
        constructor.setAccessible(true);
        return constructor.newInstance();
    }

    /** Lists the temporary directories of test clusters. */
    private static List<Path> listTestClusterDirs(Path parent) throws IOException {
        try (var all = Files.list(parent)) {
            return all.filter(each -> each.getFileName().toString().startsWith("kvctl-test-"))
                    .sorted()
                    .toList();
        }
    }
}
