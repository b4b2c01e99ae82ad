package kvctl.e2e.lesson;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.URI;
import java.net.URL;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Endpoints;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.PseudoTerminal;
import kvctl.e2e.SharedCluster;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs the interactive lessons to completion, one after another, on a cluster that is started as a user would start it.
 */
@Timeout(value = 20, unit = TimeUnit.MINUTES)
final class LessonIT {
    private static final Pattern SNAPSHOTS_RECEIVED = Pattern.compile("(?m)^kvctl_snapshots_received_total (\\d+)$");

    /**
     * Matches a placeholder that the lesson has not substituted. The hash tag in the lesson's lock key also uses braces
     * and is excluded.
     */
    private static final Pattern UNRESOLVED_PLACEHOLDER = Pattern.compile("\\{(?!lesson[.\\w]*}:lock)");

    private static final Path LECTURE = Path.of("../examples/lecture.kv");

    private KvctlRunner kvctl;

    @BeforeEach
    void acquireCluster() throws Exception {
        kvctl = SharedCluster.acquire();
    }

    @AfterEach
    void releaseCluster() throws Exception {
        SharedCluster.release();
    }

    @Tag("short")
    @Test
    void wrongAnswerIsCorrectedAndUserCanQuitLesson(@TempDir Path home) throws Exception {
        // Slowing the clocks and pausing the leader leaves the group without a leader for several seconds.
        String first = "\"$KVCTL\" -e 'clock all rate 0.2' -e 'pause leader-of:lesson'";
        Path script = Files.writeString(
                home.resolve("guess.sh"), "printf '\\n3\\n\\n2\\nq\\n' | " + first + " -e 'lesson retry'\n");
        assertThat(kvctl.runScript(script).assertSuccess().out())
                .contains("Not quite. The answer is 1: x\n", "Right. The answer is 2: xx\n", "1 of 2 right")
                .doesNotContain("Not quite. The answer is 2");
    }

    /** The delay keeps the followers' shard maps behind the change with which each step ends. */
    @Test
    void ownChangeIsNotMistakenForAnExperiment(@TempDir Path temp) throws Exception {
        String steps = """

                Migrations are paused.
                $ migrate pause

                Migrations continue.
                $ migrate resume
                """;
        String start = """
                == own: Changes of the shard map
                The links are slow.
                $ delay all 100ms
                """;
        Path file = Files.writeString(temp.resolve("own.lesson"), start + steps.repeat(4));
        assertThat(kvctl.run("lesson", file.toString(), "--auto")
                        .assertSuccess()
                        .out())
                .contains("Migrations continue.")
                .doesNotContain("The cluster has changed.");
    }

    @Test
    void ctrlCStopsCurrentCommandAndRestoresCluster(@TempDir Path temp) throws Exception {
        // Without a majority, the read lasts until the signal arrives.
        Path file = Files.writeString(temp.resolve("blocked.lesson"), """
                == blocked: A read that waits
                The majority is lost.
                $ cut {half}-{rest}
                $ kill {leader}
                $ get {key} --timeout 10m => exit 5

                The read has ended.
                """);
        // A build in the background ignores SIGINT, and its child processes would inherit that.
        KvctlRunner.RunningCommand lesson = kvctl.withHomeAndEnvironment(
                        "", List.of("env", "--default-signal=INT"), Map.of())
                .startCommand("lesson", file.toString(), "--auto");
        try {
            await().until(() -> Files.readString(lesson.out()).contains("--timeout 10m")
                    || !lesson.process().isAlive());
            new ProcessBuilder("kill", "-INT", "" + lesson.process().pid())
                    .start()
                    .waitFor();
            await().until(() -> !lesson.process().isAlive());
            assertThat(lesson.awaitExit().assertExitCode(130).out())
                    .contains("\tkilled\t")
                    .doesNotContain("The read has ended.");
        } finally {
            lesson.process().destroyForcibly();
        }
        assertThat(kvctl.run("cluster", "status", "--no-header").assertSuccess().out())
                .doesNotContain("killed");
        assertThat(kvctl.run("faults", "--no-header").assertSuccess().out()).isEmpty();
    }

    /** Returns the total number of snapshots that the nodes have received from their leaders since they started. */
    private static long countReceivedSnapshots(ClusterDir cluster) throws Exception {
        long total = 0;
        for (Endpoints.Node node : cluster.endpoints().nodes()) {
            HttpRequest request = HttpRequest.newBuilder(URI.create("http://" + node.address() + "/metrics"))
                    .build();
            String metrics = HttpClient.newHttpClient()
                    .send(request, HttpResponse.BodyHandlers.ofString())
                    .body();
            Matcher count = SNAPSHOTS_RECEIVED.matcher(metrics);
            assertThat(count.find()).as(metrics).isTrue();
            total += Long.parseLong(count.group(1));
        }
        return total;
    }

    @Test
    void lectureScriptsListAllLessonsInOrder() throws Exception {
        assertThat(kvctl.run("lesson", "--no-header")
                        .assertSuccess()
                        .out()
                        .lines()
                        .map(line -> line.split("\t")[0]))
                .containsExactlyElementsOf(readLessonNames(LECTURE, LECTURE.resolveSibling("sharding.kv")));
    }

    private static List<String> readLessonNames(Path... scripts) throws Exception {
        List<String> lines = new ArrayList<>();
        for (Path script : scripts) {
            lines.addAll(Files.readAllLines(script));
        }
        return lines.stream()
                .filter(line -> line.startsWith("lesson "))
                .map(line -> line.substring("lesson ".length()))
                .toList();
    }

    @Test
    @Tag("soak")
    void lessonsCompleteOnTwoGroupsAndLeaveExistingKeysUnchanged() throws Exception {
        for (String key : List.of("lesson", "{lesson.tmp1}:lock", "lesson.tmp1:0001", "check:1042")) {
            kvctl.run("put", key, "mine").assertSuccess();
        }
        String rowsBefore = kvctl.run("scan").assertSuccess().out();
        kvctl.run("join", "g2", "n1", "n2", "n3", "--wait").assertSuccess();
        List<String> lessons = new ArrayList<>(readLessonNames(LECTURE));
        lessons.remove("figure-8"); // It needs five nodes.
        lessons.addAll(List.of("locate", "move", "handover", "hot-key"));
        for (String lesson : lessons) {
            assertThat(kvctl.run("lesson", lesson, "--auto").assertSuccess().out())
                    .doesNotContainPattern(UNRESOLVED_PLACEHOLDER)
                    .contains("\nThe answer is ", "\nTakeaway: ");
        }
        kvctl.run("leave", "g2", "--wait").assertSuccess();
        assertThat(kvctl.run("scan").assertSuccess().out()).isEqualTo(rowsBefore);
        assertThat(kvctl.run("faults", "--no-header").assertSuccess().out()).isEmpty();
    }

    @Test
    @Tag("soak")
    void lessonGetsATemporaryClusterIfTheCurrentOneCannotShowIt() throws Exception {
        for (String name : List.of("join", "redirect", "group-down", "controller-down")) {
            KvctlRunner.CommandResult result = kvctl.run("lesson", name, "--auto");
            assertThat(result.assertSuccess().err()).contains("temporary cluster of 6 nodes");
            assertThat(result.out()).contains("\nTakeaway: ");
        }
    }

    @Test
    void migrationLessonDoesNotStartWhileMigrationsArePaused() throws Exception {
        kvctl.run("join", "g2", "n1", "n2", "n3", "--wait").assertSuccess();
        kvctl.run("migrate", "pause").assertSuccess();
        KvctlRunner.CommandResult result = kvctl.run("lesson", "move", "--auto");
        kvctl.run("migrate", "resume").assertSuccess();
        kvctl.run("leave", "g2", "--wait").assertSuccess();

        assertThat(result.assertExitCode(7).out()).isEmpty();
        assertThat(result.err())
                .isEqualTo(
                        "This lesson moves a shard, but migrations are paused.\nhint: kvctl -c demo migrate resume\n");
    }

    @Test
    @Tag("soak")
    void lessonFileGetsATemporaryClusterIfNoneIsRunning(@TempDir Path temp) throws Exception {
        KvctlRunner newcomer = new KvctlRunner(temp.resolve("home"));

        KvctlRunner.CommandResult result = newcomer.run("lesson", "../examples/quorum.lesson", "--auto");

        assertThat(result.assertSuccess().err()).contains("temporary cluster of 5 nodes");
        assertThat(result.out()).contains("three of the five nodes are enough", "Takeaway: A write needs a majority");
        assertThat(newcomer.run("cluster", "list", "--no-header").out()).isEmpty();
    }

    @Test
    @Tag("soak")
    void webUiStartsTemporaryClusterForOneLessonOnlyIfNoneIsRunningOrNamed(@TempDir Path temp) throws Exception {
        KvctlRunner newcomer = new KvctlRunner(temp.resolve("home"));
        newcomer.run("-c", "missing", "ui", "--lesson", "move").assertExitCode(4);

        assertThat(presentUntilFirstStep(newcomer, "locate")).contains("temporary cluster of 6 nodes");
        assertThat(newcomer.run("cluster", "list", "--no-header").out()).isEmpty();
        assertThat(presentUntilFirstStep(kvctl, "crash")).doesNotContain("temporary");
    }

    /** Runs {@code ui --lesson} until the lesson waits for the user, and returns its error output. */
    private static String presentUntilFirstStep(KvctlRunner runner, String lesson) throws Exception {
        KvctlRunner.RunningCommand ui = runner.startCommand("ui", "--lesson", lesson);
        try {
            await().atMost(Duration.ofMinutes(2))
                    .until(() -> Files.size(ui.out()) > 0 || !ui.process().isAlive());
            assertThat(ui.out()).as(Files.readString(ui.err())).isNotEmptyFile();
            URL events =
                    URI.create(Files.readString(ui.out()).strip() + "events").toURL();
            try (BufferedReader lines = new BufferedReader(new InputStreamReader(events.openStream(), UTF_8))) {
                assertThat(lines.lines()
                                .filter(line -> line.matches(".*\"waits\":\"(next|guess|failed)\".*"))
                                .findFirst())
                        .hasValueSatisfying(slide -> assertThat(slide).doesNotContain("\"failed\""));
            }
        } finally {
            ui.process().destroy();
        }
        return ui.awaitExit().err();
    }

    @Test
    @Tag("soak")
    void outputOfCommandsOnTemporaryClusterFitsTheTerminal(@TempDir Path temp) throws Exception {
        Path file = Files.writeString(temp.resolve("mine.lesson"), "== mine: Mine\nText\n$ kill {one}\n");
        try (PseudoTerminal terminal = new PseudoTerminal()) {
            KvctlRunner.RunningCommand lesson =
                    terminal.startCommand(new KvctlRunner(temp.resolve("home")), 40, "lesson", file.toString());
            try {
                String output = terminal.awaitOutput("Enter:");
                assertThat(output).contains("Reads and writes");
                assertThat(output.lines()).allMatch(line -> line.length() <= 40);
                terminal.enter("q");
                lesson.awaitExit();
            } finally {
                lesson.process().destroy();
            }
        }
    }

    @Test
    @Tag("soak")
    void authorEditsFileAndStartsOverOnTemporaryCluster(@TempDir Path temp) throws Exception {
        String text = "== mine: Mine\nDraft\n$ kill {one}\n\nText\n$ delay {leader}-{two} fast\n";
        Path file = Files.writeString(temp.resolve("mine.lesson"), text);
        try (PseudoTerminal terminal = new PseudoTerminal()) {
            KvctlRunner.RunningCommand lesson =
                    terminal.startCommand(new KvctlRunner(temp.resolve("home")), "lesson", file.toString());
            try {
                assertThat(terminal.awaitOutput("Enter: next")).contains("Draft", " was killed.");
                Files.writeString(file, text.replace("Draft", "Edited"));
                terminal.enter("a");
                terminal.awaitOutput("Edited.*Enter: next");
                terminal.enter("");
                terminal.awaitOutput("mine.lesson:6:\\s+The\\s+lesson's\\s+command");
                lesson.awaitExit().assertExitCode(10);
            } finally {
                lesson.process().destroy();
            }
        }
    }

    @Test
    @Tag("soak")
    void lectureCompletesInSlowMotionDespiteLeftoverFaults(@TempDir Path temp) throws Exception {
        KvctlRunner teacher = new KvctlRunner(temp.resolve("home"));
        try {
            String topology = Pattern.compile("port: 730(\\d)")
                    .matcher(Files.readString(LECTURE.resolveSibling("class.yaml")))
                    .replaceAll(port -> "port: " + (teacher.basePort() + Integer.parseInt(port.group(1))));
            teacher.startCluster(
                    "-f",
                    Files.writeString(temp.resolve("class.yaml"), topology).toString());
            teacher.run("-e", "slow", "-e", "cut n1-n2", "-e", "pause n3").assertSuccess();
            String output =
                    teacher.run("-f", LECTURE.toString()).assertSuccess().out();
            assertThat(output)
                    .startsWith("The cluster is not ready for a lesson: n3 does not respond. Repairing it first");
            assertThat(output)
                    .doesNotContainPattern(UNRESOLVED_PLACEHOLDER)
                    .doesNotContain("Not quite")
                    .containsOnlyOnce("not ready for a lesson");
            assertThat(Pattern.compile("\nThe answer is [123]: ")
                            .matcher(output)
                            .results())
                    .as("one answer per question")
                    .hasSize(36);
            assertThat(countReceivedSnapshots(teacher.clusterDir("class")))
                    .as("snapshots sent in lesson 'behind'")
                    .isPositive();
            assertThat(teacher.run("faults", "--no-header")
                            .assertSuccess()
                            .out()
                            .lines())
                    .as("slow motion that was enabled before the lecture stays active")
                    .singleElement()
                    .asString()
                    .startsWith("slow\tslow 10\t");
            assertThat(teacher.run("query", "--no-header").assertSuccess().out())
                    .contains("g1\t1\tn1 n2 n3 n4 n5\t16\t");
        } finally {
            teacher.cleanUp();
        }
    }
}
