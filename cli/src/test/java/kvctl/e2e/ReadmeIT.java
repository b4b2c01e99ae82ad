package kvctl.e2e;

import static java.util.Map.entry;
import static kvctl.Rounds.FULL;
import static kvctl.Rounds.LONG;
import static kvctl.cli.Shipped.COMMAND;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import kvctl.cli.Shipped;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the documentation by pasting its commands into bash and zsh on a terminal, and into the REPL, as a new user
 * with an empty home directory would.
 *
 * <p>With {@code -Dkvctl.rounds=full}, all three run every page. Because that is slow, long rounds run each block in
 * only one shell, alternating between the two, and other builds do so only for the first page. Both shells and the REPL
 * always parse every block.
 */
@Timeout(value = 20, unit = TimeUnit.MINUTES)
final class ReadmeIT {
    private static final Path ROOT = Path.of("..").toAbsolutePath().normalize();
    private static final List<String> SHELLS = List.of("bash", "zsh");

    /** Prefixes of the command lines that this test never runs, each with the reason. */
    private static final Map<String, String> NOT_HERE = Map.ofEntries(
            entry("./install.sh", "builds all of this again"),
            entry("mvn", "is part of the build, or takes long"),
            entry("examples/scale-out.sh", "ExamplesIT does it"),
            entry("kvctl cluster up -f examples/nine-nodes.yaml", "ExamplesIT does it"),
            entry("kvctl cluster down nine-nodes", "was not started, see above"),
            entry("kvctl -f examples/tour.kv", "ExamplesIT does it"),
            entry("kvctl cluster up -f examples/class.yaml", "LessonIT does it"),
            entry("kvctl -f examples/lecture.kv", "waits for answers; LessonIT gives them"),
            entry("kvctl -c db1:7101", "db1 is another machine"),
            entry("docker", "ComposeIT does it"),
            entry("kvctl -c localhost:7101 --tls compose/certs", "ComposeIT does it"),
            entry("kvctl ui", "serves until Ctrl-C; PictureIT opens it"),
            entry("kvctl top", "draws until somebody ends it; TopIT has one"));

    /**
     * Prefixes of slow command lines, each with the tests that cover it. Except in a full run, this test only parses
     * them.
     */
    private static final Map<String, String> ELSEWHERE = Map.of(
            "kvctl -f examples/faults/isolate-leader.kv", "SimulatedScriptsTest, and FaultScriptsIT in long rounds",
            "kvctl check run", "CheckIT",
            "kvctl verify ReElection", "VerifyIT",
            "kvctl lesson minority", "PlaybackTest, and LessonIT in long rounds",
            "kvctl demo", "ConsistencyIT",
            "kvctl bench", "BenchTest and BenchIT",
            "kvctl cluster restart", "RollingRestartIT",
            "kvctl checkpoint restore", "CheckpointIT");

    /** Third-party programs that may not be installed. */
    private static final List<String> OTHERS = List.of("curl", "redis-cli", "jq");

    /**
     * A regular expression replacement that adapts a documented command to this test. {@code PORT} stands for the
     * test's base port.
     */
    private record Instead(String pattern, String typed) {}

    private static final List<Instead> INSTEAD = List.of(
            // Detach, or the REPL would consume the following lines.
            new Instead("cluster up(?! -f| --program)", "cluster up --base-port PORT"),
            new Instead("cluster up(.*?)( --detach)?$", "cluster up$1 --detach --wait 120s " + Kvctl.QUICK_NODES),
            // Use smaller workloads.
            new Instead("check run --for \\S+", "check run --for 2s --min-ops 4"),
            new Instead("--duration \\S+", "--duration 300ms"),
            new Instead("--keys \\d+", "--keys 500"),
            // Allow for slow elections on a busy machine.
            new Instead("(kvctl verify \\w+.*)", "$1 --patience 4"),
            new Instead("--seeds 1\\.\\.\\d+", "--seeds 1"),
            // Adjust ports and paths.
            new Instead("(kvctl cluster up --program .*)", "$1 --base-port 7105"),
            new Instead("~/\\.local/bin", COMMAND.getParent().toString()));

    /** Matches commands that modify the cluster, so that the next page needs a new one. */
    private static final Pattern CHANGES_THE_CLUSTER =
            Pattern.compile("kvctl (cluster (up -f|down)|node|join|leave|move|replica|rebalance|checkpoint)\\b");

    private static final Pattern FOR_A_SHELL = Pattern.compile("[|<>;&$]");

    @TempDir
    Path temp;

    private Kvctl kvctl;
    private List<Manual> pages = List.of();
    private boolean hasDemo;

    @BeforeEach
    void takeAHome() throws Exception {
        kvctl = new Kvctl(temp.resolve("home"));
        pages = Manual.all(ROOT);
    }

    @AfterEach
    void leaveNothing() throws Exception {
        kvctl.cleanUp();
    }

    @Test
    void everyBlockRunsAsPasted() throws Exception {
        Path folder = folder("typed");
        List<TypedShell> shells = new ArrayList<>();
        try {
            for (String name : SHELLS) {
                shells.add(new TypedShell(name, folder, setting()));
            }
            int next = 0;
            for (Manual page : LONG ? typed() : typed().subList(0, 1)) {
                if (FULL) {
                    for (TypedShell shell : shells) {
                        begin(page);
                        page.blocks().forEach(block -> paste(block, shell));
                    }
                } else {
                    begin(page);
                    for (Manual.Block block : page.blocks()) {
                        paste(block, shells.get(next++ % shells.size()));
                    }
                }
            }
        } finally {
            for (TypedShell shell : shells) {
                shell.close();
            }
        }
    }

    private void paste(Manual.Block block, TypedShell shell) {
        List<String> lines = here(block.lines()).stream()
                .filter(line -> FULL || ELSEWHERE.keySet().stream().noneMatch(start -> begins(line, start)))
                .toList();
        if (!lines.isEmpty()) {
            String said = shell.paste(String.join("\n", lines));
            assertThat(said).as("%s: %s", block.place(), lines).doesNotContain("=failed=");
            if (lines.size() == block.lines().size() && !block.result().isEmpty()) {
                assertThat(masked(said.lines()))
                        .as("%s: %s%n%s", block.place(), lines, said)
                        .containsSubsequence(masked(block.result().stream()));
            }
        }
    }

    @Test
    void bothShellsReadTheSameWords() throws Exception {
        readAlike(pages.stream().flatMap(page -> page.blocks().stream()).toList());
    }

    /** Covers only shell parsing. {@code ExamplesInHelpTest} checks the content of each help example. */
    @Test
    void bothShellsReadTheSameWordsInHelp() throws Exception {
        String names = Files.readAllLines(ROOT.resolve("cli/commands.md")).stream()
                .filter(line -> line.startsWith("### "))
                .map(line -> "help " + line.substring(4) + "\n")
                .collect(Collectors.joining());
        String help = kvctl.run(
                        "-f", Files.writeString(temp.resolve("help.kv"), names).toString())
                .succeeds()
                .out();
        List<String> examples = Pattern.compile("(?ms)^Examples:$(.*?)^Usage:")
                .matcher(help)
                .results()
                .flatMap(found -> found.group(1).lines())
                .filter(line -> line.contains("kvctl ") && !line.endsWith(":"))
                .map(String::strip)
                .filter(line -> !line.startsWith("source ")) // "source" would execute the echoed arguments.
                .toList();
        assertThat(examples).hasSizeGreaterThan(100);
        readAlike(List.of(new Manual.Block("help", examples, List.of())));
    }

    private void readAlike(List<Manual.Block> blocks) throws Exception {
        Map<String, String> words = new TreeMap<>();
        for (String shell : SHELLS) {
            words.put(shell, words(shell, blocks));
        }
        assertThat(words.get("zsh")).isEqualTo(words.get("bash")).doesNotContain("[#");
        assertThat(words.get("zsh").lines())
                .containsAll(blocks.stream().map(Manual.Block::place).toList());
    }

    @Test
    void thePromptTakesEveryCommand() throws Exception {
        Path folder = folder("prompt");
        String run = "cd %s; PATH=%s:$PATH; kvctl -f page.kv ".formatted(folder, COMMAND.getParent());
        if (FULL) {
            for (Manual page : typed()) {
                begin(page);
                Files.writeString(folder.resolve("page.kv"), forThePrompt(page));
                runs(folder, run + "--echo");
            }
        } else {
            Files.writeString(
                    folder.resolve("page.kv"),
                    typed().stream().map(this::forThePrompt).collect(Collectors.joining()));
            runs(folder, run + "--dry-run");
        }
    }

    private void runs(Path folder, String line) throws Exception {
        kvctl.script("sh", Files.writeString(folder.resolve("page.sh"), line + "\n"))
                .succeeds();
    }

    private String forThePrompt(Manual page) {
        StringBuilder script = new StringBuilder();
        for (Manual.Block block : page.blocks()) {
            script.append("# ").append(block.place()).append('\n');
            for (String line : here(block.lines())) {
                boolean isLast = line.equals(block.lines().get(block.lines().size() - 1));
                if (isLast && line.matches("kvctl get \\S+") && block.result().size() == 1) {
                    script.append("expect %s '%s'%n"
                            .formatted(line.substring(6), block.result().get(0)));
                } else if (line.startsWith("kvctl ") && isForThePrompt(line)) {
                    script.append(line).append('\n');
                }
            }
        }
        return script.toString();
    }

    @Test
    void whatIsLeftOutOrChangedIsOnThePages() {
        List<String> lines = pages.stream()
                .flatMap(page -> page.blocks().stream())
                .flatMap(block -> block.lines().stream())
                .distinct()
                .toList();
        assertThat(lines).hasSizeGreaterThan(50);
        Stream.concat(NOT_HERE.keySet().stream(), ELSEWHERE.keySet().stream())
                .forEach(start -> assertThat(lines).as(start).anyMatch(line -> begins(line, start)));
        for (Instead rule : INSTEAD) {
            Pattern pattern = Pattern.compile(rule.pattern());
            assertThat(lines)
                    .as(rule.pattern())
                    .anyMatch(line -> pattern.matcher(line).find());
        }
    }

    /**
     * Returns the pages that have commands to run: the first page, then the pages that leave the cluster unchanged,
     * then the rest. {@code -Dkvctl.page=cli/data.md} selects a single page.
     */
    private List<Manual> typed() {
        String only = System.getProperty("kvctl.page", ".*");
        return pages.stream()
                .filter(page -> page.file().matches(only))
                .filter(page -> !page.file().equals(RunningItIT.PAGE)) // That page needs an older release and clients.
                .filter(page -> page.blocks().stream()
                        .anyMatch(block -> !here(block.lines()).isEmpty()))
                .sorted(Comparator.comparing(page -> !page.equals(pages.get(0)) && changesTheCluster(page)))
                .toList();
    }

    private static boolean changesTheCluster(Manual page) {
        return page.blocks().stream()
                .flatMap(block -> block.lines().stream())
                .anyMatch(line -> CHANGES_THE_CLUSTER.matcher(line).find());
    }

    /**
     * Prepares the cluster for a page. The first page starts without a cluster, and every other page starts with the
     * default cluster of {@code cluster up}.
     */
    private void begin(Manual page) throws Exception {
        if (!hasDemo) {
            kvctl.run("cluster", "down", "--all", "--purge", "--yes");
        }
        if (!hasDemo && !page.equals(pages.get(0))) {
            kvctl.up();
            hasDemo = true;
        }
        if (changesTheCluster(page)) {
            hasDemo = false;
        }
    }

    /**
     * Creates a working directory with a copy of {@code examples/}, as in a checkout, and with the files that the pages
     * tell the reader to save.
     */
    private Path folder(String name) throws IOException, InterruptedException {
        Path folder = Files.createDirectories(temp.resolve(name));
        int copied = new ProcessBuilder("cp", "-r", ROOT.resolve("examples").toString(), folder.toString())
                .start()
                .waitFor();
        assertThat(copied).isZero();
        for (Manual page : pages) {
            for (Manual.Sample sample : page.samples()) {
                String patient = withPorts(sample.text())
                        .replaceAll(
                                "KvClient\\.connect\\((\"[^\"]+\")\\)",
                                "KvClient.builder().endpoints(java.util.List.of($1)).requestTimeoutMs(30_000).build()");
                Files.writeString(folder.resolve(sample.name()), patient);
            }
        }
        return folder;
    }

    /**
     * Returns the environment for the shells, with kvctl on the path and a timeout that is long enough for a busy
     * machine.
     */
    private Map<String, String> setting() {
        return Map.of(
                "PATH",
                COMMAND.getParent() + ":" + System.getenv("PATH"),
                "KVCTL_HOME",
                temp.resolve("home").toString(),
                "KVCTL_TIMEOUT",
                "30s",
                "KVCTL_NO_PAGER",
                "1",
                "KVCTL_JAVA_OPTS",
                "-XX:TieredStopAtLevel=1",
                "XDG_CACHE_HOME",
                Shipped.cache().toString());
    }

    /**
     * Returns how the shell tokenizes the blocks, with each argument in brackets. Only shell built-ins are actually
     * executed.
     */
    private String words(String shell, List<Manual.Block> blocks) throws Exception {
        Path folder = Files.createDirectories(temp.resolve("words-" + shell));
        StringBuilder text = new StringBuilder("""
                said() { printf '[%s]' "$@"; echo; }
                command_not_found_handle() { said "$@"; }
                command_not_found_handler() { said "$@"; }
                PATH=/nowhere
                """);
        for (Manual.Block block : blocks) {
            // A command name that contains a slash bypasses the PATH lookup and the not-found handler.
            block.lines()
                    .forEach(line -> text.append(line.replaceFirst("^\\.?[\\w-]*/", "said "))
                            .append('\n'));
            text.append("echo ").append(block.place()).append('\n');
        }
        Path input = Files.writeString(folder.resolve("lines"), text);
        Path out = folder.resolve("words");
        List<String> command = new ArrayList<>(List.of(shell));
        command.addAll(shell.equals("zsh") ? List.of("-f") : List.of("--norc", "--noprofile"));
        command.add("-i");
        ProcessBuilder builder = new ProcessBuilder(command)
                .directory(folder.toFile())
                .redirectInput(input.toFile())
                .redirectOutput(out.toFile())
                .redirectError(ProcessBuilder.Redirect.DISCARD);
        builder.environment().put("HOME", temp.toString()); // Some lines write to files in the home directory.
        builder.start().waitFor();
        return Files.readString(out);
    }

    /** Returns the lines as this test runs them, without the skipped commands and with the substitutions applied. */
    private List<String> here(List<String> lines) {
        return lines.stream()
                .filter(line -> NOT_HERE.keySet().stream().noneMatch(start -> begins(line, start)))
                .filter(line -> isInstalled(line.split(" ")[0]))
                .map(this::here)
                .toList();
    }

    private String here(String line) {
        String typed = line;
        for (Instead rule : INSTEAD) {
            typed = typed.replaceAll(rule.pattern(), rule.typed());
        }
        return withPorts(typed);
    }

    private String withPorts(String text) {
        return Pattern.compile("\\b71(\\d\\d)\\b")
                .matcher(text)
                .replaceAll(port -> "" + (kvctl.basePort() + Integer.parseInt(port.group(1)) - 1))
                .replace("PORT", "" + kvctl.basePort());
    }

    private static boolean begins(String line, String words) {
        return (line + " ").startsWith(words + " ");
    }

    private static boolean isInstalled(String program) {
        return !OTHERS.contains(program)
                || Stream.of(System.getenv("PATH").split(":"))
                        .anyMatch(folder -> Files.isExecutable(Path.of(folder, program)));
    }

    /**
     * Returns whether the line is free of pipes, redirections and variables, which the REPL would treat as plain text.
     */
    private static boolean isForThePrompt(String line) {
        return !FOR_A_SHELL.matcher(line.replaceAll("'[^']*'", "")).find();
    }

    /**
     * Masks the parts of the output that vary between runs: times, counts, column widths and which node is the leader.
     */
    private static List<String> masked(Stream<String> lines) {
        return lines.map(line -> line.replaceAll("\\d+(\\.\\d+)?( (ms|s|B|KiB|MiB)\\b)?", "0")
                        .replaceAll("[ *]+", " ")
                        .strip())
                .filter(line -> !line.isEmpty())
                .collect(Collectors.toList());
    }
}
