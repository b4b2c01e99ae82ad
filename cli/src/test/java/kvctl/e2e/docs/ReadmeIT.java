package kvctl.e2e.docs;

import static java.util.Map.entry;
import static kvctl.TestSet.IS_SOAK;
import static kvctl.cli.BuildArtifacts.COMMAND;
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
import kvctl.cli.BuildArtifacts;
import kvctl.e2e.KvctlRunner;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the documentation by pasting its commands into bash and zsh on a terminal, and into the REPL, as a new user
 * with an empty home directory would.
 *
 * <p>CI runs a sample of the pages, and the soak set runs every page, also in the REPL. Both shells and the REPL always
 * parse every block, and the shells take turns running the blocks.
 */
@Timeout(value = 20, unit = TimeUnit.MINUTES)
final class ReadmeIT {
    private static final Path ROOT = Path.of("..").toAbsolutePath().normalize();
    private static final List<String> SHELLS = List.of("bash", "zsh");

    /** Matches the pages whose blocks CI runs. The soak set runs all pages. */
    private static final String CI_PAGES = "README.md|cli/docs/(getting-started|data|scripts|http|redis).md";

    /** Prefixes of the command lines that this test never runs, each with the reason. */
    private static final Map<String, String> SKIPPED_COMMANDS = Map.ofEntries(
            entry("./install.sh", "rebuilds the whole project"),
            entry("mvn", "is part of the build, or takes long"),
            entry("examples/scale-out.sh", "ExamplesIT does it"),
            entry("kvctl cluster up -f examples/nine-nodes.yaml", "ExamplesIT does it"),
            entry("kvctl cluster down nine-nodes", "that cluster was not started, see above"),
            entry("kvctl -f examples/tour.kv", "ExamplesIT does it"),
            entry("kvctl lesson raft", "takes minutes; LectureIT runs its lessons"),
            entry("kvctl lesson sharding", "takes minutes; LectureIT does it"),
            entry("kvctl -c db1:7101,db2:7101,db3:7101", "the nodes are on other machines"),
            entry("docker", "ComposeIT does it"),
            entry("kvctl -c localhost:7101 --tls compose/certs", "ComposeIT does it"),
            entry("kvctl ui", "runs until Ctrl-C; VisualizationIT covers it"),
            entry("kvctl top", "runs until the user quits; TopIT covers it"));

    /**
     * Prefixes of slow documented command lines, each mapped to the other tests that cover it. Except with
     * {@code -Dkvctl.tests=soak}, this test only parses these commands.
     */
    private static final Map<String, String> SLOW_COMMANDS = Map.of(
            "kvctl -f examples/faults/isolate-leader.kv", "SimulatedScriptsTest",
            "kvctl check run", "LinearizabilityCheckIT",
            "kvctl verify ReElection", "VerifyIT",
            "kvctl lesson minority", "LectureIT",
            "kvctl demo", "ConsistencyIT",
            "kvctl bench", "BenchTest and BenchIT",
            "kvctl cluster run", "ClusterRunIT",
            "kvctl cluster restart", "RollingRestartIT",
            "kvctl checkpoint restore", "CheckpointIT");

    /** Third-party programs that may not be installed. */
    private static final List<String> OPTIONAL_PROGRAMS = List.of("curl", "redis-cli", "jq");

    /**
     * A regular expression replacement that adapts a documented command to this test. {@code PORT} stands for the
     * test's base port.
     */
    private record CommandRewriteRule(String pattern, String replacement) {}

    private static final List<CommandRewriteRule> SUBSTITUTIONS = List.of(
            // Run "cluster up" detached, or its REPL would consume the following lines.
            new CommandRewriteRule("cluster up(?! -f| --program)", "cluster up --base-port PORT"),
            new CommandRewriteRule(
                    "cluster up(.*?)( --detach)?$",
                    "cluster up$1 --detach --wait 120s " + KvctlRunner.FAST_STARTUP_ARG),
            // Shrink the workloads of the documented commands.
            new CommandRewriteRule("check run --for \\S+", "check run --for 2s --min-ops 4"),
            // No fault fits into the shortened run, and a check does not pass without the requested faults.
            new CommandRewriteRule(" --nemesis \\S+", ""),
            new CommandRewriteRule("--duration \\S+", "--duration 300ms"),

            // Allow for slow elections on a busy machine.
            new CommandRewriteRule("(kvctl verify \\w+.*)", "$1 --patience 4"),
            new CommandRewriteRule("--seeds 1\\.\\.\\d+", "--seeds 1"),
            // Adapt the ports and paths in the documented commands to the test environment.
            new CommandRewriteRule("(kvctl cluster up --program .*)", "$1 --base-port 7105"),
            new CommandRewriteRule("~/\\.local/bin", "'" + COMMAND.getParent() + "'"));

    /** Matches commands that modify the cluster, after which the next documentation page needs a new cluster. */
    private static final Pattern MODIFIES_CLUSTER =
            Pattern.compile("kvctl (cluster (up -f|down)|node|join|leave|move|replica|rebalance|checkpoint)\\b");

    private static final Pattern SHELL_SYNTAX = Pattern.compile("[|<>;&$]");

    @TempDir
    Path temp;

    private KvctlRunner kvctl;
    private List<MarkdownPage> pages = List.of();
    private boolean hasDefaultCluster;

    @BeforeEach
    void setUp() throws Exception {
        kvctl = new KvctlRunner(temp.resolve("home"));
        pages = MarkdownPage.loadAll(ROOT);
    }

    @AfterEach
    void tearDown() throws Exception {
        kvctl.cleanUp();
    }

    @Test
    void everyDocumentedCommandBlockRunsWhenPasted() throws Exception {
        Path directory = createWorkingDir("typed");
        List<InteractiveShell> shells = new ArrayList<>();
        try {
            for (String name : SHELLS) {
                shells.add(new InteractiveShell(name, directory, shellEnvironment()));
            }
            int next = 0;
            for (MarkdownPage page : runnablePages()) {

                prepareCluster(page);
                for (MarkdownPage.CommandBlock block : page.commandBlocks()) {
                    pasteBlockAndCheckOutput(block, shells.get(next++ % shells.size()));
                }
            }
        } finally {
            for (InteractiveShell shell : shells) {
                shell.close();
            }
        }
    }

    private void pasteBlockAndCheckOutput(MarkdownPage.CommandBlock block, InteractiveShell shell) {
        List<String> lines = adaptCommandsForTest(block.lines()).stream()
                .filter(line ->
                        IS_SOAK || SLOW_COMMANDS.keySet().stream().noneMatch(start -> startsWithTokens(line, start)))
                .toList();
        if (!lines.isEmpty()) {
            String output = shell.paste(String.join("\n", lines));
            assertThat(output).as("%s: %s", block.location(), lines).doesNotContain("=failed=");
            if (lines.size() == block.lines().size() && !block.expectedOutput().isEmpty()) {
                assertThat(maskVaryingOutput(output.lines()))
                        .as("%s: %s%n%s", block.location(), lines, output)
                        .containsSubsequence(maskVaryingOutput(block.expectedOutput().stream()));
            }
        }
    }

    @Test
    void bashAndZshTokenizeDocumentedCommandsIdentically() throws Exception {
        assertShellsTokenizeIdentically(
                pages.stream().flatMap(page -> page.commandBlocks().stream()).toList());
    }

    /** Covers only shell parsing. {@code HelpExamplesTest} checks the content of each help example. */
    @Test
    void bashAndZshTokenizeHelpExamplesIdentically() throws Exception {
        String names = Files.readAllLines(ROOT.resolve("cli/docs/commands.md")).stream()
                .filter(line -> line.startsWith("### "))
                .map(line -> "help " + line.substring(4) + "\n")
                .collect(Collectors.joining());
        String help = kvctl.run(
                        "-f", Files.writeString(temp.resolve("help.kv"), names).toString())
                .assertSuccess()
                .out();
        List<String> examples = Pattern.compile("(?ms)^Examples:$(.*?)^Usage:")
                .matcher(help)
                .results()
                .flatMap(match -> match.group(1).lines())
                .filter(line -> line.contains("kvctl ") && !line.endsWith(":"))
                .map(String::strip)
                // Skip "eval" lines, which would execute the arguments that this test only echoes.
                .filter(line -> !line.startsWith("eval "))
                .toList();
        assertThat(examples).hasSizeGreaterThan(100);
        assertShellsTokenizeIdentically(List.of(new MarkdownPage.CommandBlock("help", examples, List.of())));
    }

    private void assertShellsTokenizeIdentically(List<MarkdownPage.CommandBlock> blocks) throws Exception {
        Map<String, String> tokens = new TreeMap<>();
        for (String shell : SHELLS) {
            tokens.put(shell, tokenizeWithShell(shell, blocks));
        }
        assertThat(tokens.get("zsh")).isEqualTo(tokens.get("bash")).doesNotContain("[#");
        assertThat(tokens.get("zsh").lines())
                .containsAll(
                        blocks.stream().map(MarkdownPage.CommandBlock::location).toList());
    }

    @Test
    void replAcceptsEveryDocumentedCommand() throws Exception {
        Path directory = createWorkingDir("prompt");
        String run = "cd %s; PATH='%s':$PATH; kvctl -f page.kv ".formatted(directory, COMMAND.getParent());
        if (IS_SOAK) {
            for (MarkdownPage page : runnablePages()) {
                prepareCluster(page);
                Files.writeString(directory.resolve("page.kv"), toReplScript(page));
                assertShellLineSucceeds(directory, run + "--echo");
            }
        } else {
            Files.writeString(
                    directory.resolve("page.kv"),
                    runnablePages().stream().map(this::toReplScript).collect(Collectors.joining()));
            assertShellLineSucceeds(directory, run + "--dry-run");
        }
    }

    private void assertShellLineSucceeds(Path directory, String line) throws Exception {
        kvctl.runScript("sh", Files.writeString(directory.resolve("page.sh"), line + "\n"))
                .assertSuccess();
    }

    private String toReplScript(MarkdownPage page) {
        StringBuilder script = new StringBuilder();
        for (MarkdownPage.CommandBlock block : page.commandBlocks()) {
            if (block.lines().stream().anyMatch(line -> line.matches("(curl|redis-cli|java) .*"))) {
                continue; // Its commands would read what another program has written.
            }
            script.append("# ").append(block.location()).append('\n');
            for (String line : adaptCommandsForTest(block.lines())) {
                boolean isLast = line.equals(block.lines().get(block.lines().size() - 1));
                if (isLast
                        && line.matches("kvctl get \\S+")
                        && block.expectedOutput().size() == 1) {
                    script.append("expect %s '%s'%n"
                            .formatted(line.substring(6), block.expectedOutput().get(0)));
                } else if (line.startsWith("kvctl ") && isReplCompatible(line)) {
                    script.append(line).append('\n');
                }
            }
        }
        return script.toString();
    }

    @Test
    void everySkipAndSubstitutionRuleMatchesDocumentedCommand() {
        List<String> lines = pages.stream()
                .flatMap(page -> page.commandBlocks().stream())
                .flatMap(block -> block.lines().stream())
                .distinct()
                .toList();
        assertThat(lines).hasSizeGreaterThan(50);
        Stream.concat(SKIPPED_COMMANDS.keySet().stream(), SLOW_COMMANDS.keySet().stream())
                .forEach(start -> assertThat(lines).as(start).anyMatch(line -> startsWithTokens(line, start)));
        for (CommandRewriteRule rule : SUBSTITUTIONS) {
            Pattern pattern = Pattern.compile(rule.pattern());
            assertThat(lines)
                    .as(rule.pattern())
                    .anyMatch(line -> pattern.matcher(line).find());
        }
    }

    /**
     * Returns the documentation pages that have commands to run: the top-level README, then the pages that leave the
     * cluster unchanged, then the rest. {@code -Dkvctl.page=cli/docs/data.md} selects a single page.
     */
    private List<MarkdownPage> runnablePages() {
        String only = System.getProperty("kvctl.page", IS_SOAK ? ".*" : CI_PAGES);
        return pages.stream()
                .filter(page -> page.file().matches(only))
                // Skip the pages that need an older release and running clients.
                .filter(page -> !OperationsGuideIT.PAGES.contains(page.file()))
                .filter(page -> page.commandBlocks().stream()
                        .anyMatch(block -> !adaptCommandsForTest(block.lines()).isEmpty()))
                .sorted(Comparator.comparing(page -> !page.equals(pages.get(0)) && modifiesCluster(page)))
                .toList();
    }

    private static boolean modifiesCluster(MarkdownPage page) {
        return page.commandBlocks().stream()
                .flatMap(block -> block.lines().stream())
                .anyMatch(line -> MODIFIES_CLUSTER.matcher(line).find());
    }

    /**
     * Prepares the cluster for a documentation page. The first page starts without a cluster, and every other page
     * starts with the default cluster of {@code cluster up}.
     */
    private void prepareCluster(MarkdownPage page) throws Exception {
        if (!hasDefaultCluster) {
            kvctl.run("cluster", "down", "--all", "--purge", "--yes");
        }
        if (!hasDefaultCluster && !page.equals(pages.get(0))) {
            kvctl.startCluster();
            hasDefaultCluster = true;
        }
        if (modifiesCluster(page)) {
            hasDefaultCluster = false;
        }
    }

    /**
     * Creates a working directory with a copy of {@code examples/}, as in a checkout, and with the files that the pages
     * tell the reader to save.
     */
    private Path createWorkingDir(String name) throws IOException, InterruptedException {
        Path directory = Files.createDirectories(temp.resolve(name));
        int copied = new ProcessBuilder("cp", "-r", ROOT.resolve("examples").toString(), directory.toString())
                .start()
                .waitFor();
        assertThat(copied).isZero();
        for (MarkdownPage page : pages) {
            for (MarkdownPage.SampleFile sample : page.sampleFiles()) {
                String adapted = replacePorts(sample.text())
                        .replaceAll(
                                "KvClient\\.connect\\((\"[^\"]+\")\\)",
                                "KvClient.builder().endpoints($1).requestTimeout(java.time.Duration.ofSeconds(30)).build()");
                Files.writeString(directory.resolve(sample.name()), adapted);
            }
        }
        return directory;
    }

    /**
     * Returns the environment for the shells, with kvctl on the path and a timeout that is long enough for a busy
     * machine.
     */
    private Map<String, String> shellEnvironment() {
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
                BuildArtifacts.cdsCacheDir().toString());
    }

    /**
     * Returns how the shell tokenizes the blocks, with each argument in brackets. Only shell built-ins are actually
     * executed.
     */
    private String tokenizeWithShell(String shell, List<MarkdownPage.CommandBlock> blocks) throws Exception {
        Path directory = Files.createDirectories(temp.resolve("words-" + shell));
        StringBuilder text = new StringBuilder("""
                said() { printf '[%s]' "$@"; echo; }
                command_not_found_handle() { said "$@"; }
                command_not_found_handler() { said "$@"; }
                PATH=/nowhere
                """);
        for (MarkdownPage.CommandBlock block : blocks) {
            // Replace a leading directory in the command name, because a name with a slash would be executed directly
            // instead of reaching the shell's command-not-found handler.
            block.lines()
                    .forEach(line -> text.append(line.replaceFirst("^\\.?[\\w-]*/", "said "))
                            .append('\n'));
            text.append("echo ").append(block.location()).append('\n');
        }
        Path input = Files.writeString(directory.resolve("lines"), text);
        Path out = directory.resolve("words");
        List<String> command = new ArrayList<>(List.of(shell));
        command.addAll(shell.equals("zsh") ? List.of("-f") : List.of("--norc", "--noprofile"));
        command.add("-i");
        ProcessBuilder builder = new ProcessBuilder(command)
                .directory(directory.toFile())
                .redirectInput(input.toFile())
                .redirectOutput(out.toFile())
                .redirectError(ProcessBuilder.Redirect.DISCARD);
        // Use a temporary home directory, because some documented commands write to files in it.
        builder.environment().put("HOME", temp.toString());
        builder.start().waitFor();
        return Files.readString(out);
    }

    /**
     * Returns the documented command lines as this test runs them, without the skipped commands and with the
     * substitutions applied.
     */
    private List<String> adaptCommandsForTest(List<String> lines) {
        return lines.stream()
                .filter(line -> SKIPPED_COMMANDS.keySet().stream().noneMatch(start -> startsWithTokens(line, start)))
                .filter(line -> isInstalled(line.split(" ")[0]))
                .map(this::adaptCommandsForTest)
                .toList();
    }

    private String adaptCommandsForTest(String line) {
        String adapted = line;
        for (CommandRewriteRule rule : SUBSTITUTIONS) {
            adapted = adapted.replaceAll(rule.pattern(), rule.replacement());
        }
        return replacePorts(adapted);
    }

    private String replacePorts(String text) {
        return Pattern.compile("\\b71(\\d\\d)\\b")
                .matcher(text)
                .replaceAll(port -> "" + (kvctl.basePort() + Integer.parseInt(port.group(1)) - 1))
                .replace("PORT", "" + kvctl.basePort());
    }

    private static boolean startsWithTokens(String line, String prefix) {
        return (line + " ").startsWith(prefix + " ");
    }

    private static boolean isInstalled(String program) {
        return !OPTIONAL_PROGRAMS.contains(program)
                || Stream.of(System.getenv("PATH").split(":"))
                        .anyMatch(directory -> Files.isExecutable(Path.of(directory, program)));
    }

    /**
     * Returns whether the line is free of pipes, redirections and variables, which the REPL would treat as plain text.
     */
    private static boolean isReplCompatible(String line) {
        return !line.startsWith("kvctl lock ")
                && !line.startsWith("kvctl cluster run ")
                && !SHELL_SYNTAX.matcher(line.replaceAll("'[^']*'", "")).find();
    }

    /**
     * Masks the parts of the output that vary between runs: announced waits, durations, column widths,
     * a watched version, which depends on
     * the earlier pages, and nodes that an election has chosen. All other numbers must match.
     */
    private static List<String> maskVaryingOutput(Stream<String> lines) {
        return lines.map(line -> line.replaceAll("\\d+(\\.\\d+)? m?s\\b", "DURATION")
                        .replaceAll("^version \\d+", "VERSION")
                        .replaceAll("\\b(from|isolate|at|g\\d) +n\\d\\b", "$1 NODE")
                        .replaceAll("[ *]+", " ")
                        .strip())
                .filter(line -> !line.isEmpty() && !line.startsWith("Waiting for "))
                .collect(Collectors.toList());
    }
}
