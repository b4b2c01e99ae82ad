package kvctl.cli.command.repl;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import kvctl.cli.Commands;
import kvctl.cli.FakeNode;
import kvctl.cli.FakeShards;
import kvctl.cli.TestConsole;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.shell.Settings;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.Tokenizer;
import org.awaitility.Awaitility;
import org.jline.reader.Candidate;
import org.jline.reader.EOFError;
import org.jline.reader.History;
import org.jline.terminal.Terminal;
import org.jline.terminal.impl.DumbTerminal;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Assertions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the REPL on an in-memory dumb terminal. {@code ReplIT} tests it on a real terminal. */
final class ReplTest {
    private final FakeNode node = new FakeNode();
    private final ByteArrayOutputStream screen = new ByteArrayOutputStream();

    @TempDir
    Path home;

    @AfterEach
    void disconnect() throws IOException {
        node.close();
    }

    @Test
    void dumbTerminalRunsTheSameCommandsWithoutRedraw() throws IOException {
        String seen = type("put a 1", "append a 2", "get a", "get nobody", "\\format json", "get a", "\\q");
        assertThat(seen)
                .contains("ok  version 2", "> 12\n", "Key 'nobody' not found", "\"schema\":\"kvctl/get/1\"")
                .contains("ms  shard ", " @ solo  index 2")
                .doesNotContain("\u001b");
    }

    @Test
    void settingsKeepTheirReleasedJsonFields() throws IOException {
        assertThat(type("\\format json", "\\set notices"))
                .contains("\"schema\":\"kvctl/settings/1\"", "\"name\":\"notices\",\"value\":\"on\",\"default\":");
    }

    @Test
    void bannerHasAtMostThreeLinesAndThePromptNamesTheCluster() throws IOException {
        String seen = type("\\q");
        assertThat(seen.substring(0, seen.indexOf("1/1 s4/4> ")).lines().count())
                .isLessThanOrEqualTo(3);
        assertThat(seen)
                .contains("Type ? for help, 'help prompt' for the next line,")
                .contains(node.address() + " 1/1 s4/4> ");
    }

    @Test
    void linesContinueUntilTheyAreWhole() throws IOException {
        assertThat(type("put a 'one", "two'", "get a -o raw", "exit")).contains("one\ntwo\n");
    }

    /** If the pasted lines "delete a" and "get b" were parsed as one command, it would delete three keys. */
    @Test
    void linesThatAreEnteredAtOnceRunOneAfterTheOther() throws IOException {
        type("put a 1", "put b 2", "put get 3");
        assertThat(enter("delete a\n\n# the next\nget \\\nb\nput c 'one\ntwo'\nget c\n"))
                .containsSubsequence(
                        "> delete a\n", "> # the next\n", "> get \\\nb\n", "2\n", "> get c\n", "one\ntwo\n");
        assertThat(Files.readAllLines(home.resolve("history")).stream().map(line -> line.replaceFirst("^[0-9]+:", "")))
                .contains("put a 1", "put get 3");
        assertThat(enter("get b\nget a\nput b 3\n# a comment\nput b 4"))
                .contains("pasted:2:1: Key 'a' not found", "Stopped: 2 more lines were not run.")
                .doesNotContain("> put b");
        assertThat(enter("\\i nowhere.kv\nput b 3")).contains("Stopped: 1 more line was not run.");
        assertThat(enter("get get\nexit\nput b 3")).contains("3\n", "Stopped: 1 more line was not run.");
        assertThat(enter("get b")).contains("2\n").doesNotContain("> get b", "Stopped");
        assertThat(enter("demo 3/3 s4/4> \\timing off\ndemo 3/3 s4/4> exit\nput b 3"))
                .contains("timing is off", "Stopped: 1 more line was not run.");
    }

    @Test
    void hintsWorkAsTheyArePrinted() throws IOException {
        assertThat(type("kvctl put a 1; kvctl append a 2 ; kvctl get a", "put b 'x; kvctl'", "kvctl get b"))
                .contains("ok  version 1\n", "ok  version 2\n", "12\n", "x; kvctl\n");
    }

    @Test
    void endOfInputLeaves() throws IOException {
        assertThat(type("echo bye")).contains("bye");
    }

    @Test
    void backslashCommandsChangeSettings() throws IOException {
        String seen = type(
                "\\timing off",
                "put a 1",
                "\\set prompt 'kv> '",
                "\\x",
                "scan -o table",
                "\\set nonsense 1",
                "\\fromat",
                "\\?",
                "\\set",
                "\\! echo from the shell >/dev/null",
                "\\history");
        assertThat(seen)
                .contains("timing is off", "\nkv> ", "-- 1 --\nKEY      a\n", "There is no setting 'nonsense'")
                .contains("Unknown command '\\fromat'. Did you mean '\\format'?")
                .contains("\\watch [TIME] COMMAND", "NAME     notices\nVALUE    on");
        assertThat(type("\\?").lines()).allSatisfy(line -> assertThat(line).hasSizeLessThanOrEqualTo(80));
        assertThat(seen).doesNotContain(" ms  shard");
    }

    @Test
    void whatIsTypedAtOtherPromptsIsUnderstood() throws IOException {
        Path script = home.resolve("caps.kv");
        String seen = type(
                "PUT City Delhi",
                "record on " + script,
                "GET City",
                "Cluster List",
                "? PUT",
                "clear",
                "record off",
                "get '?'",
                "history 2",
                "histroy",
                "keys C*",
                "?",
                "put city New Delhi",
                "EXIT",
                "echo not reached");
        assertThat(seen)
                .contains("> Delhi\n", "Store a value under a key.", "get '?'\n", "All other commands")
                .contains("Did you mean 'history'?", "Key '?' not found", "  history 2\n", "prompt   TAB completes")
                .contains("No key begins with 'C*'. This takes a prefix, not a pattern: kvctl keys C\n")
                .contains("hint: a value with spaces goes in quotes: kvctl put city 'New Delhi'")
                .containsOnlyOnce("Unknown command")
                .doesNotContain("not reached\n");
        assertThat(Files.readString(script).lines().skip(2)).containsExactly("get City", "cluster list");
    }

    @Test
    void aTildeIsTheHomeFolderInNamesOfFilesOnly() throws IOException {
        Files.writeString(home.resolve("cities.csv"), "key,value\ncity,Agra\n");
        Files.writeString(home.resolve("x"), "from a file");
        String seen = type(
                "record on ~/tilde.kv",
                "import ~/cities.csv",
                "put a --from-file ~/x",
                "put b --from-file=~/x",
                "put ~/x ~",
                "get city a b ~/x",
                "export --out '~/out.tsv'",
                "\\o ~/o.txt",
                "echo written",
                "\\o",
                "record off",
                "\\i ~/tilde.kv");
        assertThat(seen).contains("Agra\nfrom a file\nfrom a file\n~\n").doesNotContain("Cannot");
        assertThat(home.resolve("out.tsv")).content().contains("city\t");
        assertThat(home.resolve("o.txt")).hasContent("written");
        assertThat(home.resolve("tilde.kv")).content().contains("\nput a --from-file ~/x\n");
        TestConsole kv = new TestConsole();
        kv.env.putAll(Map.of("KVCTL_CLUSTER", node.address(), "HOME", home.toString()));
        assertThat(kv.run("-f", "~/tilde.kv")).as(kv.err()).isZero();
        assertThat(kv.run("expect", "get", "~/x", "~")).as(kv.err()).isZero();
        try (ClusterPoll poll = poll()) {
            assertThat(complete(poll, "import ~")).containsExactly("~/");
            assertThat(complete(poll, "import ~/ci")).contains("~/cities.csv");
        }
    }

    @Test
    void consistencyHoldsForTheSession() throws IOException {
        String seen = type(
                "put a 1",
                "\\set read stale",
                "get a",
                "\\set read default",
                "\\set ack leader",
                "put a 2",
                "\\set ack nobody",
                "\\set read");
        assertThat(seen)
                .contains("stale: solo as of index 1, term 3, last contact with the leader 84 ms ago")
                .contains("on the disk of solo alone (index 2)", "not by 'nobody'")
                .contains("default");
    }

    @Test
    void resultsGoToAFileAndComeFromAFile() throws IOException {
        Path out = home.resolve("out.tsv");
        Path in = home.resolve("in.kv");
        Files.writeString(in, "put a 1\nput b 2\n");
        type("\\i " + in, "\\o " + out, "scan", "\\o", "get a");
        assertThat(Files.readString(out)).isEqualTo("key\tversion\tvalue\na\t1\t1\nb\t1\t2\n");
    }

    @Test
    void aSessionBecomesAScriptThatRunsTheSameWay() throws IOException {
        Path script = home.resolve("s.kv");
        String seen = type(
                "put before 0",
                "record on " + script,
                "record on",
                "# A key and its end",
                "put a 'one",
                "two'",
                "ptu a 2",
                "get nobody",
                "help put",
                "scan \\| grep nothing",
                "\\i nowhere.kv",
                " put secret 1",
                "\\timing off",
                "\\set read stale",
                "delete --prefix a --yes",
                "record");
        assertThat(seen)
                .contains("Recording is on already: " + script + " has 0 lines.", "on: " + script + " has 5 lines\n")
                .contains("recorded 5 lines; to run them again, on a fresh cluster: kvctl -f " + script);
        assertThat(Files.readString(script).lines().skip(2))
                .containsExactly(
                        "# A key and its end",
                        "put a 'one",
                        "two'",
                        "expect-error NOT_FOUND get nobody",
                        "scan \\| grep nothing || true",
                        "# failed: \\i nowhere.kv",
                        "# \\set read stale     (in a script each line has its own --read, --ack and --timeout)",
                        "delete --prefix a --yes");
        TestConsole kv = new TestConsole();
        kv.env.put("KVCTL_CLUSTER", node.address());
        assertThat(kv.run("-f", script.toString())).as(kv.err()).isZero();
        assertThat(type("record on " + script)).contains("The file " + script + " exists already.");
        assertThat(kv.run("record", "on")).isEqualTo(2);
        assertThat(kv.err()).contains("'record' works at the prompt, where it writes down what you type.");
    }

    @Test
    void historyHasEachPastedCommandThatIsNotIndented() {
        CommandHistory history = new CommandHistory();
        history.add("put a 1\n\n put secret 1\nput b 'one\n two'\n\tput secret 'x\ny'\nget a\n");
        history.add(" put secret 2\nget secret");
        assertThat(history).extracting(History.Entry::line).containsExactly("put a 1", "put b 'one\n two'", "get a");
    }

    @Test
    void indentedPastedCommandIsNotRecorded() throws IOException {
        Path script = home.resolve("pasted.kv");
        enter("record on " + script + "\nput user ann\n put secret 1\n\tput secret 2\nrecord off");
        assertThat(script).content().contains("put user ann").doesNotContain("secret");
    }

    @Test
    void recordingFollowsADanglingLink() throws IOException {
        Path link = Files.createSymbolicLink(home.resolve("link.kv"), Path.of("target.kv"));
        type("record on " + link, "put user ann", "record off");
        assertThat(home.resolve("target.kv")).content().contains("put user ann");
    }

    @Test
    void endsOfLinesArriveInManyWays() {
        assertThat(Paste.lines("a\rb 'c\rd'")).isEqualTo("a\nb 'c\nd'");
        assertThat(Paste.lines("a\r\nb 'c\r\nd'")).isEqualTo("a\nb 'c\nd'");
        assertThat(Paste.lines("a\r\r\r\rb 'c\r\rd'\r\r")).isEqualTo("a\n\nb 'c\nd'\n");
        assertThat(Paste.lines("put a 'one\r\rtwo'\r")).isEqualTo("put a 'one\n\ntwo'\n");
    }

    @Test
    void historyIsPrivateAndSkipsWhatBeginsWithABlank() throws IOException {
        type("put a 1", " put secret 2", "put a 1", "get a");
        Path file = home.resolve("history");
        assertThat(Files.readAllLines(file).stream().map(line -> line.replaceFirst("^[0-9]+:", "")))
                .containsExactly("put a 1", "get a");
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
                .isEqualTo("rw-------");
    }

    /**
     * If the REPL did not stay bound to its cluster, starting another cluster in another terminal would redirect the
     * next write.
     */
    @Test
    void aPromptStaysWithItsCluster() throws IOException {
        Path lab = Files.createDirectories(home.resolve("clusters/lab"));
        Files.writeString(
                lab.resolve("cluster.properties"), """
                cluster.id=lab
                shards=4
                started_ms=1
                nodes=1
                node.1.id=1
                node.1.name=solo
                node.1.host=127.0.0.1
                node.1.port=%s
                """.formatted(node.address().replaceFirst(".*:", "")));
        TestConsole streams = new TestConsole();
        streams.env.putAll(Map.of("KVCTL_HOME", home.toString(), "HOME", home.toString()));
        streams.env.put("TERM", "dumb");
        try (Shell shell = new Shell(streams.console(), Settings.of(streams.env));
                Terminal terminal =
                        new DumbTerminal(new ByteArrayInputStream("\\q\n".getBytes(StandardCharsets.UTF_8)), screen)) {
            assertThat(shell.base().cluster()).isNull();
            assertThat(new Repl(shell, new Commands(shell), terminal).loop()).isZero();
            assertThat(shell.base().cluster()).isEqualTo("lab");
            try (ClusterPoll poll = poll()) {
                assertThat(complete(poll, "cluster use ")).containsExactly("lab");
                assertThat(complete(poll, "cluster up ")).containsExactly("lab");
            }
        }
    }

    @Test
    void lostConnectionKeepsTheRepl() throws IOException {
        node.close();
        assertThat(type("get a", "echo still here"))
                .contains("refused the connection", "still here", "(not connected)> ");
    }

    @Test
    void promptTellsWhatIsWrong() {
        ClusterPoll.Seen nothing = new ClusterPoll.Seen(null, null, System.nanoTime());
        assertThat(ReplPrompt.text(nothing, ReplSettings.PROMPT)).isEqualTo("(not connected)> ");
        ClusterPoll.Seen silent = new ClusterPoll.Seen("demo", null, System.nanoTime());
        assertThat(ReplPrompt.text(silent, ReplSettings.PROMPT)).isEqualTo("demo (not connected)> ");
        try (ClusterPoll poll = poll()) {
            assertThat(text(poll, 0)).isEqualTo("demo 1/1 s4/4> ");
            assertThat(text(poll, 5_000)).isEqualTo("~demo 1/1 s4/4> ");
            node.mood(FakeNode.Mood.LEADERLESS);
            Awaitility.await()
                    .ignoreExceptions()
                    .until(() -> poll.latest().view().servedShards() == 0);
            assertThat(text(poll, 0)).isEqualTo("demo 1/1 s0/4 NO-QUORUM> ");
        }
    }

    @Test
    void theFirstLookIsOverWhenNodesHaveAnswered() {
        Settings nobody = Settings.of(Map.of("KVCTL_CLUSTER", "127.0.0.1:1"));
        try (ClusterPoll poll = new ClusterPoll(Map.of("KVCTL_HOME", home.toString()), nobody, news -> {})) {
            Awaitility.await().until(() -> poll.latest().name() != null);
            poll.follow(to(node)); // Takes effect at the next poll.
            poll.awaitFirst(5_000);
            assertThat(poll.latest().view()).isNotNull();
        }
    }

    @Test
    void changesAreNoticed() {
        List<String> news = new CopyOnWriteArrayList<>();
        try (ClusterPoll poll = new ClusterPoll(Map.of("KVCTL_HOME", home.toString()), to(node), news::addAll)) {
            poll.awaitFirst(5_000);
            node.mood(FakeNode.Mood.LEADERLESS);
            Awaitility.await().until(() -> news.contains("g1: leader solo -> none"));
            node.mood(FakeNode.Mood.OK);
            Awaitility.await().until(() -> news.contains("g1: leader none -> solo (term 3)"));
        }
    }

    @Test
    void shardsOfNobodyAreNotServed() {
        node.withShards().owners = new int[] {1, 0, 0, 2};
        try (ClusterPoll poll = poll()) {
            assertThat(text(poll, 0)).isEqualTo("demo 1/2 s2/4 NO-QUORUM> ");
        }
    }

    @Test
    void movesAreNoticed() {
        FakeShards shards = node.withShards();
        List<String> news = new CopyOnWriteArrayList<>();
        try (ClusterPoll poll = new ClusterPoll(Map.of("KVCTL_HOME", home.toString()), to(node), news::addAll)) {
            poll.awaitFirst(5_000);
            shards.number = 4;
            shards.moveShardOne("copying", 0, 0, "");
            Awaitility.await().until(() -> news.contains("configuration 4: 1 shard to move"));
            shards.arrive();
            Awaitility.await().until(() -> news.contains("configuration 4: all shards have moved"));
        }
    }

    @Test
    void completionWalksTheCommandTree() {
        new TestRun("put user:1 x", "put 'user 2' y");
        try (ClusterPoll poll = poll()) {
            assertThat(complete(poll, "ge")).contains("get", "cluster", "exit");
            assertThat(complete(poll, "cluster ")).contains("up", "down").doesNotContain("get");
            assertThat(complete(poll, "put k --")).contains("--if-version", "--timeout");
            assertThat(complete(poll, "get -o ")).contains("json", "raw");
            assertThat(complete(poll, "get a --read ")).contains("lease", "stale:500ms");
            assertThat(complete(poll, "get a --from ")).contains("solo", "leader:g1");
            assertThat(complete(poll, "put a 1 --ack ")).containsExactly("quorum", "leader");
            assertThat(complete(poll, "\\set read ")).contains("linearizable", "stale");
            assertThat(complete(poll, "kill ")).contains("solo", "leader:g1", "leader-of:");
            assertThat(complete(poll, "wait ")).contains("healthy", "leader:g1");
            assertThat(complete(poll, "\\")).contains("\\watch");
            assertThat(complete(poll, "\\i " + home + "/")).contains(home + "/home/");
            assertThat(complete(poll, "help ex")).contains("expect", "exit-codes");
        }
    }

    /**
     * Key completion has a short timeout, so the assertions are retried, just as a user on a busy machine would press
     * Tab again.
     */
    @Test
    void completionKnowsKeys() {
        new TestRun("put user:1 x", "put 'user 2' y");
        try (ClusterPoll poll = poll()) {
            for (String typed : List.of("get us", "expect get us", "\\watch 1 get us", "put a 1\n$ kvctl get us")) {
                Awaitility.await()
                        .untilAsserted(() -> assertThat(complete(poll, typed)).containsExactly("user 2", "user:1"));
            }
            Awaitility.await()
                    .untilAsserted(() -> assertThat(complete(poll, "txn if ")).contains("user:1", "absent", "put"));
            for (String typed : List.of("leader-of:", "n1>leader-of:")) {
                Awaitility.await()
                        .untilAsserted(
                                () -> assertThat(complete(poll, "cut " + typed)).contains(typed + "user:1"));
            }
        }
    }

    @Test
    void completionKnowsGroupsAndNodes() {
        node.withShards();
        try (ClusterPoll poll = poll()) {
            assertThat(complete(poll, "leave ")).containsExactly("g1", "g2");
            assertThat(complete(poll, "move 1 ")).containsExactly("g1", "g2");
            assertThat(complete(poll, "join ")).isEmpty();
            assertThat(complete(poll, "partition solo,")).contains("solo,n2", "solo,leader:g1");
            assertThat(complete(poll, "cut solo>")).contains("solo>n2", "solo>all");
            assertThat(complete(poll, "disk solo ")).containsExactly("slow", "full", "error");
            assertThat(complete(poll, "client ")).containsExactly("at", "anywhere");
            assertThat(complete(poll, "check run --nemesis kill,")).contains("kill,pause", "kill,one-way");
            assertThat(complete(poll, "join g3 ")).containsExactly("solo", "n2");
            assertThat(complete(poll, "join g3 solo --")).contains("--plan", "--expect", "--weight", "--wait");
            assertThat(complete(poll, "migrate ")).containsExactly("pause", "resume", "throttle");
            assertThat(complete(poll, "wait ")).contains("migrated", "leader:controller", "leader:g1");
            assertThat(complete(poll, "kill ")).contains("n2", "leader:controller");
        }
    }

    @Test
    void completedWordsAreQuotedWhereTheyMustBe() {
        ReplParser.Line bare = new ReplParser.Line("get us", 6);
        assertThat(bare.escape("user 2", true)).hasToString("'user 2'");
        assertThat(bare.escape("user ", false)).hasToString("'user ");
        assertThat(bare.escape("user:1", true)).hasToString("user:1");
        assertThat(new ReplParser.Line("wait ", 5).escape("", false)).hasToString("");
        assertThat(new ReplParser.Line("get '", 5).escape("", false)).hasToString("'");
        assertThat(new ReplParser.Line("get 'us", 7).escape("user:1", true)).hasToString("'user:1'");
        assertThat(bare.rawWordLength()).isEqualTo(2);
        Assertions.assertThrows(
                EOFError.class,
                () -> new ReplParser().parse("put a 'x", 8, org.jline.reader.Parser.ParseContext.ACCEPT_LINE));
    }

    @Test
    void highlighterKeepsTheText() {
        Shell shell = new Shell(new TestConsole().console(), Settings.of(Map.of()));
        ReplHighlighter highlighter = new ReplHighlighter(new Commands(shell).tree());
        for (String text : List.of(
                "1. kvctl get a\n\\timing",
                "delete a # b\nget 'b\nc'\n",
                "put a 'x' # c",
                "ptu a",
                "\\watch 1 get a",
                "put a \"\\q\" b",
                "cluster up -f x",
                "",
                "-o")) {
            assertThat(highlighter.highlight(null, text).toString()).isEqualTo(text);
        }
    }

    private final class TestRun {
        TestRun(String... lines) {
            TestConsole kv = new TestConsole();
            kv.env.put("KVCTL_CLUSTER", node.address());
            for (String line : lines) {
                assertThat(kv.run("-e", line)).isZero();
            }
        }
    }

    private ClusterPoll poll() {
        ClusterPoll poll = new ClusterPoll(Map.of("KVCTL_HOME", home.toString()), to(node), news -> {});
        poll.awaitFirst(5_000);
        Awaitility.await().ignoreExceptions().until(() -> poll.latest().view().up() > 0);
        return poll;
    }

    private static Settings to(FakeNode node) {
        return Settings.of(Map.of("KVCTL_CLUSTER", node.address()));
    }

    private static String text(ClusterPoll poll, long ageMs) {
        ClusterPoll.Seen seen =
                new ClusterPoll.Seen("demo", poll.latest().view(), System.nanoTime() - ageMs * 1_000_000);
        return ReplPrompt.text(seen, ReplSettings.PROMPT);
    }

    private List<String> complete(ClusterPoll poll, String text) {
        home.resolve("home").toFile().mkdirs();
        TestConsole streams = new TestConsole();
        streams.env.putAll(Map.of("KVCTL_HOME", home.toString(), "HOME", home.toString()));
        Shell shell = new Shell(streams.console(), Settings.of(streams.env));
        List<Candidate> candidates = new ArrayList<>();
        new ReplCompleter(shell, new Commands(shell).tree(), poll)
                .complete(null, new ReplParser.Line(text, text.length()), candidates);
        return candidates.stream().map(Candidate::value).toList();
    }

    /**
     * Types the lines into a new REPL and returns the screen output, with prompts, results and errors in the order
     * printed.
     */
    private String type(String... lines) throws IOException {
        return prompt(
                String.join("\n", lines) + "\n", repl -> assertThat(repl.loop()).isZero());
    }

    /**
     * Submits the text to a new REPL as a single input, like a paste followed by Enter, and returns the screen output.
     */
    private String enter(String text) throws IOException {
        screen.reset();
        return prompt("", repl -> repl.runText(text));
    }

    private String prompt(String typed, Consumer<Repl> user) throws IOException {
        TestConsole streams = new TestConsole();
        streams.env.putAll(Map.of("KVCTL_HOME", home.toString(), "HOME", home.toString()));
        streams.env.put("TERM", "dumb");
        Console console = new Console(
                streams.console().in(), screen, screen, new Console.Terminals(true, true, true), streams.env);
        Settings settings = Settings.of(streams.env).withCluster(node.address());
        byte[] input = typed.getBytes(StandardCharsets.UTF_8);
        try (Shell shell = new Shell(console, settings);
                Terminal terminal = new DumbTerminal(
                        "test", Terminal.TYPE_DUMB, new ByteArrayInputStream(input), screen, StandardCharsets.UTF_8)) {
            user.accept(new Repl(shell, new Commands(shell), terminal));
            terminal.flush();
        }
        return screen.toString(StandardCharsets.UTF_8).replace("\r", "");
    }

    @Test
    void aRecordedScriptPurgesOnlyWhatItNames() {
        assertThat(Recorder.purgesWhatIsThere("cluster", "down", "--purge")).isTrue();
        assertThat(Recorder.purgesWhatIsThere("cluster", "down", "--yes", "--purge"))
                .isTrue();
        assertThat(Recorder.purgesWhatIsThere("cluster", "down", "lab", "--purge"))
                .isFalse();
        assertThat(Recorder.purgesWhatIsThere("cluster", "down")).isFalse();
        assertThat(Recorder.purgesWhatIsThere("put", "cluster")).isFalse();
    }

    /** A replayed script cannot answer a confirmation prompt, so the recorded command must include {@code --yes}. */
    @Test
    void whatWasAnsweredStandsInARecordedLine() {
        Map.of(
                        "delete --prefix a", "delete --yes --prefix a",
                        "kvctl cluster clean", "kvctl cluster clean --yes",
                        "-c lab checkpoint restore 'a b'", "-c lab checkpoint restore --yes 'a b'")
                .forEach((typed, written) -> assertThat(Recorder.with("--yes", typed, Tokenizer.split(typed)))
                        .isEqualTo(written));
    }
}
