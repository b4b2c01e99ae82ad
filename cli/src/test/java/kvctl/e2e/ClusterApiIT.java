package kvctl.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.lang.reflect.Method;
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
import kvctl.cluster.local.ProcessRef;
import org.apiguardian.api.API;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.platform.commons.annotation.Testable;
import org.opentest4j.AssertionFailedError;

/**
 * Checks that users can write their own tests with the embedded cluster API. The manual's example test must run
 * unmodified with only the packaged jar and JUnit on the class path.
 */
final class ClusterApiIT {
    private static final Pattern EXAMPLE_TEST =
            Pattern.compile("(?s)```java\n([^`]*?class (\\w+) \\{[^`]*?@Test[^`]*)```");

    /** The jars that any project using JUnit has on its class path. */
    private static final List<Path> JUNIT_JARS = Stream.of(
                    Test.class, Testable.class, API.class, AssertionFailedError.class)
            .map(type -> Path.of(
                    type.getProtectionDomain().getCodeSource().getLocation().getPath()))
            .toList();

    @TempDir
    Path temp;

    @Test
    void documentedExampleTestPasses() throws Exception {
        Matcher example = EXAMPLE_TEST.matcher(Files.readString(Path.of("docs/java.md")));
        assertThat(example.find()).isTrue();
        compileAndRun(example.group(2), example.group(1));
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
    void lifecycleMethodsWorkInEveryStateAndPausedNodeExitsWithJvm() throws Exception {
        BuildArtifacts.cdsCacheDir();
        Path log = temp.resolve("program.log");
        Process program = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-XX:TieredStopAtLevel=1",
                        "-XX:+UseSerialGC",
                        "-Duser.language=ar",
                        "-Duser.country=EG",
                        "-Djava.io.tmpdir=" + temp,
                        "-cp",
                        BuildArtifacts.COMMAND + ":" + System.getProperty("java.class.path"),
                        NodeLifecycleTestProgram.class.getName())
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

    /**
     * Compiles the given Java source, invokes each method of its class, and asserts that no cluster directory is left
     * behind.
     */
    private void compileAndRun(String name, String code) throws Exception {
        Path source = Files.writeString(temp.resolve(name + ".java"), code);
        List<Path> jars = Stream.concat(Stream.of(BuildArtifacts.COMMAND, temp), JUNIT_JARS.stream())
                .toList();
        String path = jars.stream().map(Path::toString).collect(Collectors.joining(":"));
        String[] compilerArgs = {"-cp", path, "-d", temp.toString(), source.toString()};
        assertThat(ToolProvider.getSystemJavaCompiler().run(null, null, null, compilerArgs))
                .isZero();
        // Create the class data sharing (CDS) cache directory that the build configured in this process's environment.
        BuildArtifacts.cdsCacheDir();
        List<Path> before = listTestClusterDirs();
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
        assertThat(listTestClusterDirs()).isEqualTo(before);
    }

    private static Object newInstanceByReflection(Class<?> type) throws ReflectiveOperationException {
        var constructor = type.getDeclaredConstructor();
        constructor.setAccessible(true);
        return constructor.newInstance();
    }

    /** Lists the temporary directories of test clusters. */
    private static List<Path> listTestClusterDirs() throws IOException {
        try (var all = Files.list(Path.of(System.getProperty("java.io.tmpdir")))) {
            return all.filter(each -> each.getFileName().toString().startsWith("kvctl-test-"))
                    .sorted()
                    .toList();
        }
    }
}
