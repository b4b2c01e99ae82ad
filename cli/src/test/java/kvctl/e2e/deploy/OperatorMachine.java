package kvctl.e2e.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import kvctl.cli.BuildArtifacts;
import kvctl.e2e.VirtualHosts;
import org.jspecify.annotations.Nullable;

/** The machine from which an operator administers a cluster on {@link VirtualHosts}, and on which an application runs. */
final class OperatorMachine {
    private static final Path MANUAL = Path.of("docs");
    private static final Duration TIMEOUT = Duration.ofMinutes(3);

    private final Path home;
    private final List<String> commandPrefix;
    private final Map<String, String> exported = new HashMap<>();
    private @Nullable Process load;
    private @Nullable BufferedReader loadOutput;

    OperatorMachine(Path home, List<String> commandPrefix) throws IOException {
        this.home = Files.createDirectories(home);
        this.commandPrefix = commandPrefix;
    }

    Path resolve(String path) {
        return home.resolve(path);
    }

    /** Returns the command after checking that a page of the manual shows it. */
    static String fromManual(String page, String command) throws IOException {
        assertThat(Files.readAllLines(MANUAL.resolve(page)))
                .as("%s shows: %s", page, command)
                .anyMatch(line -> line.replaceFirst("^\\w*\\$ ", "").equals(command));
        return command;
    }

    /** Returns the first command in the output of kvctl that contains the given text. */
    static String fromOutput(String output, String text) {
        return output.lines()
                .map(line -> line.replaceFirst("^next ", "").strip())
                .filter(line -> line.matches("(kvctl|systemctl) .*") && line.contains(text))
                .findFirst()
                .orElseThrow(() -> new AssertionError("no command with '" + text + "' in:\n" + output));
    }

    /** Runs a command that must succeed, and returns its standard output and error. */
    String run(String line) throws IOException, InterruptedException {
        if (line.startsWith("export ")) {
            for (String assignment : line.substring("export ".length()).split(" ")) {
                exported.put(assignment.split("=")[0], assignment.split("=")[1]);
            }
            return "";
        }
        return run(line, 0);
    }

    String run(String line, int expectedCode) throws IOException, InterruptedException {
        Path output = home.resolve("output");
        ProcessBuilder builder = newProcess("sh", "-c", "cd \"$HOME\" && " + line);
        builder.environment().putAll(exported);
        Process process = builder.redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        try {
            process.getOutputStream().close();
            boolean hasExited = process.waitFor(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
            String text = Files.readString(output);
            assertThat(hasExited).as("%s ends:%n%s", line, text).isTrue();
            assertThat(process.exitValue()).as("%s%n%s", line, text).isEqualTo(expectedCode);
            return text;
        } finally {
            process.descendants().forEach(ProcessHandle::destroyForcibly);
            process.destroyForcibly();
        }
    }

    /** Opens a new shell, in which the variables of earlier {@code export} commands are not set. */
    void unsetVariables() {
        exported.clear();
    }

    private ProcessBuilder newProcess(String... args) {
        List<String> command = new ArrayList<>(commandPrefix);
        command.addAll(List.of(args));
        ProcessBuilder builder = new ProcessBuilder(command);
        Map<String, String> variables = builder.environment();
        variables.keySet().removeIf(name -> name.startsWith("KVCTL_"));
        variables.put("HOME", home.toString());
        variables.put("KVCTL_HOME", home.resolve("state").toString());
        variables.put("KVCTL_TIMEOUT", "60s");
        variables.put("XDG_CACHE_HOME", BuildArtifacts.cdsCacheDir().toString());
        variables.put("PATH", BuildArtifacts.COMMAND.getParent() + ":" + System.getenv("PATH"));
        return builder;
    }

    /** Starts an {@link AppendLoadProgram}, and waits for its first write. */
    void startLoad(String endpoints, String certs, String key) throws IOException {
        load = newProcess(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-XX:TieredStopAtLevel=1",
                        "-XX:+UseSerialGC",
                        "-cp",
                        System.getProperty("java.class.path"),
                        AppendLoadProgram.class.getName(),
                        endpoints,
                        home.resolve(certs).toString(),
                        key)
                .redirectError(home.resolve("load.err").toFile())
                .start();
        loadOutput = load.inputReader(StandardCharsets.UTF_8);
        awaitWrite();
    }

    /** Waits until the load has completed another write. Fails if any of its requests has failed. */
    void awaitWrite() throws IOException {
        int before = readAcknowledgedCount();
        await().atMost(TIMEOUT).until(() -> readAcknowledgedCount() > before);
    }

    private int readAcknowledgedCount() throws IOException {
        load.getOutputStream().write('\n');
        load.getOutputStream().flush();
        return readCount();
    }

    private int readCount() throws IOException {
        String line = loadOutput.readLine();
        assertThat(line).as(Files.readString(home.resolve("load.err"))).isNotNull();
        return Integer.parseInt(line);
    }

    /** Stops the load, which checks that each of its appends was applied once, and returns their number. */
    int stopLoad() throws IOException {
        load.getOutputStream().close();
        return readCount();
    }

    void close() throws InterruptedException {
        if (load != null) {
            load.destroyForcibly().waitFor();
        }
    }
}
