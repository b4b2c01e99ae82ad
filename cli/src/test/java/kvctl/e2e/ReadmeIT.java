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
 * Pastes what the pages show, as somebody does whose home is empty, into bash and zsh on a terminal, and into the prompt. With
 * {@code -Dkvctl.rounds=full} each of the three runs all pages. That takes long, so in long rounds each block runs in one of the
 * shells, by turns, and in other builds those of the first page do. Both shells and the prompt always read all of them.
 */
@Timeout(value = 20, unit = TimeUnit.MINUTES)
final class ReadmeIT {
    private static final Path ROOT = Path.of("..").toAbsolutePath().normalize();
    private static final List<String> SHELLS = List.of("bash", "zsh");

    /** Lines that are not run here by how they begin, and why. */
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

    /** Lines that take long, by how they begin, and who runs them: unless all is to run, they are only read here. */
    private static final Map<String, String> ELSEWHERE = Map.of(
            "kvctl -f examples/faults/isolate-leader.kv", "SimulatedScriptsTest, and FaultScriptsIT in long rounds",
            "kvctl check run", "CheckIT",
            "kvctl verify ReElection", "VerifyIT",
            "kvctl lesson minority", "PlaybackTest, and LessonIT in long rounds",
            "kvctl demo", "ConsistencyIT",
            "kvctl bench", "BenchTest and BenchIT",
            "kvctl cluster restart", "RollingRestartIT",
            "kvctl checkpoint restore", "CheckpointIT");

    /** Programs of others, which not every machine has. */
    private static final List<String> OTHERS = List.of("curl", "redis-cli", "jq");

    /** What is typed differently here. {@code PORT} is the first of this test's ports. */
    private record Instead(String pattern, String typed) {}

    private static final List<Instead> INSTEAD = List.of(
            // A prompt would take the lines behind it.
            new Instead("cluster up(?! -f| --program)", "cluster up --base-port PORT"),
            new Instead("cluster up(.*?)( --detach)?$", "cluster up$1 --detach --wait 120s " + Kvctl.QUICK_NODES),
            // Less of the same.
            new Instead("check run --for \\S+", "check run --for 2s --min-ops 4"),
            new Instead("--duration \\S+", "--duration 300ms"),
            new Instead("--keys \\d+", "--keys 500"),
            // A machine that has much to do elects late.
            new Instead("(kvctl verify \\w+.*)", "$1 --patience 4"),
            new Instead("--seeds 1\\.\\.\\d+", "--seeds 1"),
            // Where things are.
            new Instead("(kvctl cluster up --program .*)", "$1 --base-port 7105"),
            new Instead("~/\\.local/bin", COMMAND.getParent().toString()));

    /** After such a command the next page gets a cluster of its own. */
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

    /** ExamplesInHelpTest looks at what each of them says. */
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
                .filter(line -> !line.startsWith("source ")) // It would run what is only words here.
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
     * The pages with something to run here, behind the first one those first that leave the cluster as it is;
     * {@code -Dkvctl.page=cli/data.md} picks one.
     */
    private List<Manual> typed() {
        String only = System.getProperty("kvctl.page", ".*");
        return pages.stream()
                .filter(page -> page.file().matches(only))
                .filter(page -> !page.file().equals(RunningItIT.PAGE)) // It needs an older release, and clients.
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

    /** The first page begins with nothing, each other one with a cluster as {@code cluster up} makes it. */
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

    /** With the examples in it, as a checkout has them, and with the files that the pages have their reader save. */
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

    /** With the command on the path, and with patience for a machine that has much to do. */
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

    /** What a shell makes of all blocks, with each command's words in brackets. No command runs, but for the shell's own. */
    private String words(String shell, List<Manual.Block> blocks) throws Exception {
        Path folder = Files.createDirectories(temp.resolve("words-" + shell));
        StringBuilder text = new StringBuilder("""
                said() { printf '[%s]' "$@"; echo; }
                command_not_found_handle() { said "$@"; }
                command_not_found_handler() { said "$@"; }
                PATH=/nowhere
                """);
        for (Manual.Block block : blocks) {
            // A command with a folder in its name is looked for nowhere else.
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
        builder.environment().put("HOME", temp.toString()); // Some lines write into files there.
        builder.start().waitFor();
        return Files.readString(out);
    }

    /** The lines as they are typed here. */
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

    /** A shell's pipes, files and variables are text there. */
    private static boolean isForThePrompt(String line) {
        return !FOR_A_SHELL.matcher(line.replaceAll("'[^']*'", "")).find();
    }

    /** Times, counts, widths of columns, and which node leads are others each time. */
    private static List<String> masked(Stream<String> lines) {
        return lines.map(line -> line.replaceAll("\\d+(\\.\\d+)?( (ms|s|B|KiB|MiB)\\b)?", "0")
                        .replaceAll("[ *]+", " ")
                        .strip())
                .filter(line -> !line.isEmpty())
                .collect(Collectors.toList());
    }
}
