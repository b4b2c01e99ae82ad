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
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import kvctl.cli.CommandDispatcher;
import kvctl.cli.FakeNode;
import kvctl.cli.FakeShardedCluster;
import kvctl.cli.HintChecker;
import kvctl.cli.TestConsole;
import kvctl.cli.core.shell.Shell;
import kvctl.ops.GlobalSettings;
import kvctl.ops.output.Console;
import kvctl.ops.syntax.CliText;
import kvctl.ops.syntax.Tokenizer;
import org.awaitility.Awaitility;
import org.jline.reader.Candidate;
import org.jline.reader.EOFError;
import org.jline.reader.History;
import org.jline.terminal.Terminal;
import org.jline.terminal.impl.DumbTerminal;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Assertions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/** Tests the REPL on an in-memory dumb terminal. {@code ReplIT} tests it on a real terminal. */
final class ReplTest {
    private final FakeNode node = new FakeNode();
    private final ByteArrayOutputStream screen = new ByteArrayOutputStream();
    private String editor = "false";

    @TempDir
    Path home;

    @AfterEach
    void closeFakeNode() throws IOException {
        node.close();
    }

    @Test
    void commandsWorkOnDumbTerminalWithoutEscapeSequences() throws IOException {
        String output = typeLines("put a 1", "append a 2", "get a", "get nobody", "\\format json", "get a", "\\q");
        assertThat(output)
                .contains("ok  version 2", "> 12\n", "Key 'nobody' not found", "\"schema\":\"kvctl/get/1\"")
                .contains("ms  shard ", " @ solo  index 2")
                .doesNotContain("\u001b");
    }

    @Test
    void lineThatFillsTheTerminalBufferIsRefused() throws IOException {
        String fits = "y".repeat(4094 - "put a ".length());
        assertThat(typeLines("put a " + fits + "y", "put b " + fits + "\ufffd", "put c " + fits, "get a", "get b"))
                .containsSubsequence("4,095 bytes", "4,095 bytes", "ok  version", "'a' not found", "'b' not found");
    }

    @Test
    void textThatWasNotUtf8IsRefused() throws IOException {
        assertThat(typeLines("put city K\ufffdln")).contains("not valid UTF-8");
        assertThat(node.writtenKeys()).isEmpty();
    }

    @Test
    @DisabledOnOs(OS.WINDOWS)
    void typedPipeStartsAShellAndIsNoKey() throws IOException {
        assertThat(typeLines(
                        "put cat Tom",
                        "DEL k | cat",
                        "get cat | tr a-z A-Z |sed \"s/\\(T\\)/\\1-/\"",
                        "history | grep -c cat"))
                .containsSubsequence("T-OM", "4\n");
        assertThat(node.writtenKeys()).containsExactlyInAnyOrder("cat", "k");
        Path file = home.resolve("started");
        assertThat(typeLines("partiton n1 | touch " + file, "get cat")).contains("Unknown command", "> Tom\n");
        assertThat(file).doesNotExist();
    }

    @Test
    void typedRedirectionChangesItsFileOnlyIfThereIsAResult() throws IOException {
        Path file = Files.writeString(home.resolve("a b"), "an older, longer text");
        String name = CliText.quote(file.toString());
        typeLines("put a 1", "get missing > " + name, "get > " + name);
        assertThat(file).hasContent("an older, longer text");
        typeLines("get a >" + name, "get a >> " + name + " # again");
        assertThat(file).hasContent("11");
        assertThat(typeLines("incr b > " + CliText.quote(home.resolve("none/x").toString())))
                .contains("Cannot write");
        assertThat(node.writtenKeys()).containsExactly("a");
        typeLines("keys none > " + name);
        assertThat(file).isEmptyFile();
    }

    @Test
    @DisabledOnOs(OS.WINDOWS)
    void typedOperatorsAreRecordedInTheSyntaxOfScripts() throws IOException {
        Path script = home.resolve("session.kv");
        typeLines("record on " + script, "echo a | cat", "echo b >> " + home.resolve("out"), "record off");
        assertThat(script).content().containsSubsequence("echo a \\| cat || true\n", "echo b \\| cat >> ", "out");
    }

    @Test
    @DisabledOnOs(OS.WINDOWS)
    void editorRunsOnlySavedText() throws IOException {
        editor = "true";
        assertThat(typeLines("append a x", "\\e", "get a")).contains("nothing was run", "> x\n");
        editor = "touch"; // Saves the text unchanged.
        assertThat(typeLines("append b x", "\\e", "get b")).contains("> xx\n");
        editor = "echo append c y >";
        assertThat(typeLines("append c x", "\\e", "get c")).contains("> xy\n");
    }

    @Test
    void emptyScanIsExplainedAndRedisOptionsAreAccepted() throws IOException {
        assertThat(typeLines("scan", "SET s v NX")).contains("There are no keys.", "> ok  version 1\n");
    }

    @Test
    void settingsJsonKeepsBackwardCompatibleFields() throws IOException {
        assertThat(typeLines("\\format json", "\\set notices"))
                .contains("\"schema\":\"kvctl/settings/1\"", "\"name\":\"notices\",\"value\":\"on\",\"default\":");
    }

    @Test
    void bannerHasAtMostThreeLinesAndThePromptNamesTheCluster() throws IOException {
        String output = typeLines("\\q");
        assertThat(output.substring(0, output.indexOf(node.address() + "> "))
                        .lines()
                        .count())
                .isLessThanOrEqualTo(3);
        assertThat(output)
                .contains("Type ? for help, 'help prompt' to explain the prompt,")
                .contains(node.address() + "> ");
    }

    @Test
    void openQuoteContinuesCommandOnNextLine() throws IOException {
        assertThat(typeLines("put a 'one", "two'", "get a -o raw", "exit")).contains("one\ntwo\n");
    }

    /** If the pasted lines "delete a" and "get b" were parsed as one command, it would delete three keys. */
    @Test
    void pastedLinesRunInOrderUntilOneFails() throws IOException {
        typeLines("put a 1", "put b 2", "put get 3");
        assertThat(pasteText("delete a\n\n# the next\nget \\\nb\nput c 'one\ntwo'\nget c\n"))
                .containsSubsequence(
                        "> delete a\n", "> # the next\n", "> get \\\nb\n", "2\n", "> get c\n", "one\ntwo\n");
        assertThat(Files.readAllLines(home.resolve("history")).stream().map(line -> line.replaceFirst("^[0-9]+:", "")))
                .contains("put a 1", "put get 3");
        assertThat(pasteText("get b\nget a\nput b 3\n# a comment\nput b 4"))
                .contains("pasted:2:1: Key 'a' not found", "Stopped: 2 more lines were not run.")
                .doesNotContain("> put b");
        assertThat(pasteText("\\i nowhere.kv\nput b 3")).contains("Stopped: 1 more line was not run.");
        assertThat(pasteText("get get\nexit\nput b 3")).contains("3\n", "Stopped: 1 more line was not run.");
        assertThat(pasteText("get b")).contains("2\n").doesNotContain("> get b", "Stopped");
        assertThat(pasteText("demo 3/3 s4/4> \\timing off\ndemo 3/3 s4/4> exit\nput b 3"))
                .contains("timing is off", "Stopped: 1 more line was not run.");
    }

    @Test
    void commandsCopiedFromHintsRunUnchanged() throws IOException {
        assertThat(typeLines("kvctl put a 1; kvctl append a 2 ; kvctl get a", "put b 'x; kvctl'", "kvctl get b"))
                .contains("ok  version 1\n", "ok  version 2\n", "12\n", "x; kvctl\n");
    }

    @Test
    void setAndDelAreAliasesOfPutAndDelete() throws IOException {
        assertThat(typeLines("SET city Agra", "get city", "del city", "get city"))
                .containsSubsequence("ok  version 1", "Agra\n", "Key 'city' not found")
                .doesNotContain("Unknown command");
    }

    @Test
    void hintsOmitProgramNameButKeepQuotedValues() throws IOException {
        assertThat(typeLines("get", "put a kvctl get b"))
                .contains("To learn more: help get\n", "goes in quotes: put a 'kvctl get b'\n");
    }

    @Test
    void missingValueHintExplainsComments() throws IOException {
        assertThat(typeLines("put color #ff0000")).contains("# starts a comment");
    }

    @Test
    void completionOnEmptyLineOffersOnlyBasicCommands() {
        try (ReplClusterPoller poller = startPoller()) {
            assertThat(completionsFor(poller, ""))
                    .contains("put", "get", "status", "kill", "mend", "help", "exit")
                    .hasSizeLessThan(15);
            assertThat(completionsFor(poller, "th")).contains("throttle");
        }
    }

    @Test
    void endOfInputExitsRepl() throws IOException {
        assertThat(typeLines("echo bye")).contains("bye");
    }

    @Test
    void backslashCommandsChangeSettings() throws IOException {
        String output = typeLines(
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
        assertThat(output)
                .contains("timing is off", "\nkv> ", "-- 1 --\nKEY      a\n", "There is no setting 'nonsense'")
                .contains("Unknown command '\\fromat'. Did you mean '\\format'?")
                .contains("\\watch [TIME] COMMAND", "NAME     notices\nVALUE    on");
        assertThat(typeLines("\\?").lines()).allSatisfy(line -> assertThat(line).hasSizeLessThanOrEqualTo(80));
        assertThat(output).doesNotContain(" ms  shard");
    }

    @Test
    void acceptsUpperCaseCommandsAndAliasesFromOtherShells() throws IOException {
        Path script = home.resolve("caps.kv");
        String output = typeLines(
                "PUT City Delhi",
                "record on " + script,
                "GET City",
                "Cluster ls",
                "? PUT",
                "clear",
                "record off",
                "get '?'",
                "history 2",
                "histroy",
                "keys X*y",
                "?",
                "put city New Delhi",
                "EXIT",
                "echo not reached");
        assertThat(output)
                .contains("> Delhi\n", "Store a value under a key.", "get '?'\n", "More commands")
                .contains("Did you mean 'history'?", "Key '?' not found", "  history 2\n", "prompt      TAB completes")
                .contains("No key begins with 'X*y'. This takes a prefix, not a pattern: keys X\n")
                .contains("hint: a value with spaces goes in quotes: put city 'New Delhi'")
                .containsOnlyOnce("Unknown command")
                .doesNotContain("not reached\n");
        assertThat(Files.readString(script).lines().skip(2)).containsExactly("get City", "cluster list");
    }

    @Test
    void tildeExpandsToHomeDirectoryOnlyInFileNames() throws IOException {
        Files.writeString(home.resolve("cities.csv"), "key,value\ncity,Agra\n");
        Files.writeString(home.resolve("x"), "from a file");
        String output = typeLines(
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
        assertThat(output).contains("Agra\nfrom a file\nfrom a file\n~\n").doesNotContain("Cannot");
        assertThat(home.resolve("out.tsv")).content().contains("city\t");
        assertThat(home.resolve("o.txt")).hasContent("written");
        assertThat(home.resolve("tilde.kv")).content().contains("\nput a --from-file ~/x\n");
        TestConsole kv = new TestConsole();
        kv.env.putAll(Map.of("KVCTL_CLUSTER", node.address(), "HOME", home.toString()));
        assertThat(kv.run("-f", "~/tilde.kv")).as(kv.err()).isZero();
        assertThat(kv.run("expect", "get", "~/x", "~")).as(kv.err()).isZero();
        try (ReplClusterPoller poller = startPoller()) {
            assertThat(completionsFor(poller, "import ~")).containsExactly("~/");
            assertThat(completionsFor(poller, "import ~/ci")).contains("~/cities.csv");
        }
    }

    @Test
    void readAndAckSettingsApplyToLaterCommands() throws IOException {
        String output = typeLines(
                "put a 1",
                "\\set read stale",
                "get a",
                "\\set read default",
                "\\set ack leader",
                "put a 2",
                "\\set ack nobody",
                "\\set read");
        assertThat(output)
                .contains("stale: solo as of index 1, term 3, last contact with the leader 84 ms ago")
                .contains("on the disk of solo alone (index 2)", "not by 'nobody'")
                .contains("default");
    }

    @Test
    void outputRedirectionReplacesOnlyItsOwnFile() throws IOException {
        Path script = Files.writeString(home.resolve("tour.kv"), "get a");

        assertThat(typeLines("\\o ~/tour.kv", "\\o ~/out", "echo one", "\\o ~/out", "echo two", "\\o"))
                .containsOnlyOnce("already exists");

        assertThat(script).hasContent("get a");
        assertThat(home.resolve("out")).hasContent("two");
    }

    @Test
    void backslashCommandsRunScriptFileAndRedirectOutput() throws IOException {
        Path out = home.resolve("out.tsv");
        Path in = home.resolve("in.kv");
        Files.writeString(in, "put a 1\nput b 2\n");
        typeLines("\\i " + in, "\\o " + out, "scan", "\\o", "get a");
        assertThat(Files.readString(out)).isEqualTo("key\tversion\tvalue\na\t1\t1\nb\t1\t2\n");
    }

    @Test
    void recordedSessionReplaysAsScript() throws IOException {
        Path script = home.resolve("s.kv");
        String output = typeLines(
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
        assertThat(output)
                .contains("Recording is already on: " + script + " has 0 lines.", "on: " + script + " has 5 lines\n")
                .contains("recorded 5 lines; to replay on a fresh cluster: kvctl -f " + script);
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
        assertThat(typeLines("record on " + script)).contains("The file " + script + " already exists.");
        assertThat(kv.run("record", "on")).isEqualTo(2);
        assertThat(kv.err()).contains("'record' works only in the REPL, where it records what you type.");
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
        pasteText("record on " + script + "\nput user ann\n put secret 1\n\tput secret 2\nrecord off");
        assertThat(script).content().contains("put user ann").doesNotContain("secret");
    }

    @Test
    void recordingFollowsDanglingSymlink() throws IOException {
        Path link = Files.createSymbolicLink(home.resolve("link.kv"), Path.of("target.kv"));
        typeLines("record on " + link, "put user ann", "record off");
        assertThat(home.resolve("target.kv")).content().contains("put user ann");
    }

    @Test
    void pastedLineEndingsAreNormalized() {
        assertThat(BracketedPaste.normalizeLineEndings("a\rb 'c\rd'")).isEqualTo("a\nb 'c\nd'");
        assertThat(BracketedPaste.normalizeLineEndings("a\r\nb 'c\r\nd'")).isEqualTo("a\nb 'c\nd'");
        assertThat(BracketedPaste.normalizeLineEndings("a\r\r\r\rb 'c\r\rd'\r\r"))
                .isEqualTo("a\n\nb 'c\nd'\n");
        assertThat(BracketedPaste.normalizeLineEndings("put a 'one\r\rtwo'\r")).isEqualTo("put a 'one\n\ntwo'\n");
    }

    @Test
    void historyFileIsOwnerOnlyAndOmitsIndentedCommands() throws IOException {
        typeLines("put a 1", " put secret 2", "put a 1", "get a");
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
    void replStaysBoundToItsInitialCluster() throws IOException {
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
        try (Shell shell = new Shell(streams.console(), GlobalSettings.fromEnvironment(streams.env));
                Terminal terminal =
                        new DumbTerminal(new ByteArrayInputStream("\\q\n".getBytes(StandardCharsets.UTF_8)), screen)) {
            assertThat(shell.session().baseSettings().cluster()).isNull();
            assertThat(new Repl(shell, new CommandDispatcher(shell), terminal).runLoop())
                    .isZero();
            assertThat(shell.session().baseSettings().cluster()).isEqualTo("lab");
            try (ReplClusterPoller poller = startPoller()) {
                assertThat(completionsFor(poller, "cluster use ")).containsExactly("lab");
                assertThat(completionsFor(poller, "cluster up ")).containsExactly("lab");
            }
        }
    }

    @Test
    void replKeepsRunningAfterConnectionLoss() throws IOException {
        node.close();
        assertThat(typeLines("get a", "echo still here"))
                .contains("refused the connection", "still here", "(not connected)> ");
    }

    @Test
    void promptShowsDisconnectedStaleAndNoQuorumStates() {
        ReplClusterPoller.PollResult noCluster = new ReplClusterPoller.PollResult(null, null, null, System.nanoTime());
        assertThat(ReplPrompt.renderPlain(noCluster, ReplSettings.DEFAULT_PROMPT))
                .isEqualTo("(not connected)> ");
        ReplClusterPoller.PollResult unresponsive =
                new ReplClusterPoller.PollResult("demo", null, null, System.nanoTime());
        assertThat(ReplPrompt.renderPlain(unresponsive, ReplSettings.DEFAULT_PROMPT))
                .isEqualTo("demo (not connected)> ");
        try (ReplClusterPoller poller = startPoller()) {
            assertThat(renderPrompt(poller, 0)).isEqualTo("demo> ");
            assertThat(renderPrompt(poller, 5_000)).isEqualTo("demo (status is stale)> ");
            assertThat(ReplPrompt.renderPlain(poller.latest(), "{up}/{nodes} s{served}/{shards}{problems}> "))
                    .isEqualTo("1/1 s4/4> ");
            node.setResponseMode(FakeNode.ResponseMode.LEADERLESS);
            Awaitility.await()
                    .ignoreExceptions()
                    .until(() -> poller.latest().view().leaderId(1) == 0);
            assertThat(renderPrompt(poller, 0)).isEqualTo("demo (electing a leader)> ");
        }
    }

    @Test
    void awaitFirstResultWaitsUntilNodesRespond() {
        GlobalSettings unreachable = GlobalSettings.fromEnvironment(Map.of("KVCTL_CLUSTER", "127.0.0.1:1"));
        try (ReplClusterPoller poller =
                new ReplClusterPoller(Map.of("KVCTL_HOME", home.toString()), unreachable, notices -> {})) {
            Awaitility.await().until(() -> poller.latest().name() != null);
            poller.switchCluster(settingsFor(node)); // The poller switches to the new cluster at its next poll.
            poller.awaitFirstResult(5_000);
            assertThat(poller.latest().view()).isNotNull();
        }
    }

    @Test
    void nodeThatMissesOnePollGetsMoreTimeBeforeItIsReported() {
        try (ReplClusterPoller poller = startPoller()) {
            node.setResponseMode(FakeNode.ResponseMode.SLOW_STATUS);
            poller.refresh(60_000);
            assertThat(renderPrompt(poller, 0)).isEqualTo("demo> ");
        }
    }

    @Test
    void leaderChangesProduceNotices() {
        List<String> notices = new CopyOnWriteArrayList<>();
        try (ReplClusterPoller poller =
                new ReplClusterPoller(Map.of("KVCTL_HOME", home.toString()), settingsFor(node), notices::addAll)) {
            poller.awaitFirstResult(5_000);
            node.setResponseMode(FakeNode.ResponseMode.LEADERLESS);
            Awaitility.await().until(() -> notices.contains("g1: leader solo -> none"));
            node.setResponseMode(FakeNode.ResponseMode.OK);
            Awaitility.await().until(() -> notices.contains("g1: leader none -> solo (term 3)"));
        }
    }

    @Test
    void promptCountsUnassignedShardsAsNotServed() {
        node.enableSharding().owners = new int[] {1, 0, 0, 2};
        try (ReplClusterPoller poller = startPoller()) {
            assertThat(renderPrompt(poller, 0)).isEqualTo("demo (n2 down, 2 shards unassigned)> ");
        }
    }

    @Test
    void shardMigrationsProduceNotices() {
        FakeShardedCluster shards = node.enableSharding();
        List<String> notices = new CopyOnWriteArrayList<>();
        try (ReplClusterPoller poller =
                new ReplClusterPoller(Map.of("KVCTL_HOME", home.toString()), settingsFor(node), notices::addAll)) {
            poller.awaitFirstResult(5_000);
            shards.configNumber = 4;
            shards.startMigratingShard1("copying", 0, 0, "");
            Awaitility.await().until(() -> notices.contains("configuration 4: 1 shard to move"));
            shards.completeMigrations();
            Awaitility.await().until(() -> notices.contains("configuration 4: all shards have moved"));
        }
    }

    @Test
    void promptShowsTheEffectOfThePreviousCommand() throws IOException {
        FakeShardedCluster shards = node.enableSharding();
        shards.controller = request -> {
            shards.owners = new int[] {1, 0, 0, 2};
            shards.configNumber++;
            return shards.createReconfiguredResponse(shards.owners, "");
        };
        assertThat(typeLines("leave g2 --yes", "\\q")).contains("2 shards unassigned)> ");
    }

    @Test
    void migrationThatTheCommandReportedProducesNoNotice() throws IOException {
        FakeShardedCluster shards = node.enableSharding();
        shards.remainingMigrations.addAll(0, Collections.nCopies(8, 1));
        shards.controller = request -> {
            shards.configNumber++;
            shards.startMigratingShard1("copying", 0, 0, "");
            return shards.createReconfiguredResponse(new int[] {1, 2, 2, 2}, "");
        };
        assertThat(typeLines("move 1 g2 --yes", "\\q"))
                .contains("Moved 1 shard")
                .doesNotContain("shard to move");
    }

    @Test
    void completionOffersShardsShapesAndNodesForFaults() {
        node.enableSharding();
        try (ReplClusterPoller poller = startPoller()) {
            assertThat(completionsFor(poller, "move ")).containsExactly("0", "1", "2", "3");
            assertThat(completionsFor(poller, "move 1 ")).containsExactly("g1", "g2");
            assertThat(completionsFor(poller, "partition ")).contains("halves", "bridge", "ring", "n2");
            assertThat(completionsFor(poller, "partition n2 ")).doesNotContain("ring");
            for (String command : List.of("heal ", "mend ", "cut ", "cut solo ", "delay ", "drop ")) {
                assertThat(completionsFor(poller, command)).as(command).contains("n2");
            }
        }
    }

    @Test
    void completionWalksTheCommandTree() {
        new FakeNodeDataLoader("put user:1 x", "put 'user 2' y");
        try (ReplClusterPoller poller = startPoller()) {
            assertThat(completionsFor(poller, "ge")).contains("get", "cluster", "exit");
            assertThat(completionsFor(poller, "cluster "))
                    .contains("up", "down")
                    .doesNotContain("get");
            assertThat(completionsFor(poller, "put k --")).contains("--if-version", "--timeout");
            assertThat(completionsFor(poller, "get -o ")).contains("json", "raw");
            assertThat(completionsFor(poller, "get a --read ")).contains("lease", "stale:500ms");
            assertThat(completionsFor(poller, "get a --from ")).contains("solo", "leader:g1");
            assertThat(completionsFor(poller, "put a 1 --ack ")).containsExactly("quorum", "leader");
            assertThat(completionsFor(poller, "\\set read ")).contains("linearizable", "stale");
            assertThat(completionsFor(poller, "kill ")).contains("solo", "leader:g1", "leader-of:");
            assertThat(completionsFor(poller, "wait ")).contains("healthy", "leader:g1");
            assertThat(completionsFor(poller, "\\")).contains("\\watch");
            assertThat(completionsFor(poller, "\\i " + home + "/")).contains(home + "/home/");
            assertThat(completionsFor(poller, "help ex")).contains("expect", "exit-codes");
        }
    }

    /**
     * Key completion has a short timeout, so the assertions are retried, just as a user on a busy machine would press
     * Tab again.
     */
    @Test
    void completionOffersKeys() {
        new FakeNodeDataLoader("put user:1 x", "put 'user 2' y");
        try (ReplClusterPoller poller = startPoller()) {
            for (String typed : List.of("get us", "expect get us", "\\watch 1 get us", "put a 1\n$ kvctl get us")) {
                Awaitility.await()
                        .untilAsserted(
                                () -> assertThat(completionsFor(poller, typed)).containsExactly("user 2", "user:1"));
            }
            Awaitility.await()
                    .untilAsserted(
                            () -> assertThat(completionsFor(poller, "txn if ")).contains("user:1", "absent", "put"));
            for (String typed : List.of("leader-of:", "n1>leader-of:")) {
                Awaitility.await()
                        .untilAsserted(() -> assertThat(completionsFor(poller, "cut " + typed))
                                .contains(typed + "user:1"));
            }
        }
    }

    @Test
    void completionOffersGroupsAndNodes() {
        node.enableSharding();
        try (ReplClusterPoller poller = startPoller()) {
            assertThat(completionsFor(poller, "leave ")).containsExactly("g1", "g2");
            assertThat(completionsFor(poller, "move 1 ")).containsExactly("g1", "g2");
            assertThat(completionsFor(poller, "join ")).isEmpty();
            assertThat(completionsFor(poller, "partition solo,")).contains("solo,n2", "solo,leader:g1");
            assertThat(completionsFor(poller, "cut solo>")).contains("solo>n2", "solo>all");
            assertThat(completionsFor(poller, "disk solo "))
                    .containsExactly("slow", "slow-reads", "full", "error", "lose");
            assertThat(completionsFor(poller, "client ")).containsExactly("at", "anywhere");
            assertThat(completionsFor(poller, "check run --nemesis kill,")).contains("kill,pause", "kill,one-way");
            assertThat(completionsFor(poller, "join g3 ")).containsExactly("solo", "n2");
            assertThat(completionsFor(poller, "join g3 solo --")).contains("--plan", "--expect", "--weight", "--wait");
            assertThat(completionsFor(poller, "migrate "))
                    .containsExactly("pause", "resume", "slow", "throttle", "cancel");
            assertThat(completionsFor(poller, "wait ")).contains("migrated", "leader:controller", "leader:g1");
            assertThat(completionsFor(poller, "kill ")).contains("n2", "leader:controller");
        }
    }

    @Test
    void completionsAreQuotedWhenNecessary() {
        ReplParser.CompletionLine bare = new ReplParser.CompletionLine("get us", 6);
        assertThat(bare.escape("user 2", true)).hasToString("'user 2'");
        assertThat(bare.escape("user ", false)).hasToString("'user ");
        assertThat(bare.escape("user:1", true)).hasToString("user:1");
        assertThat(new ReplParser.CompletionLine("wait ", 5).escape("", false)).hasToString("");
        assertThat(new ReplParser.CompletionLine("get '", 5).escape("", false)).hasToString("'");
        assertThat(new ReplParser.CompletionLine("get 'us", 7).escape("user:1", true))
                .hasToString("'user:1'");
        assertThat(bare.rawWordLength()).isEqualTo(2);
        Assertions.assertThrows(
                EOFError.class,
                () -> new ReplParser().parse("put a 'x", 8, org.jline.reader.Parser.ParseContext.ACCEPT_LINE));
    }

    @Test
    void highlighterDoesNotChangeText() {
        Shell shell = new Shell(new TestConsole().console(), GlobalSettings.fromEnvironment(Map.of()));
        CommandLine root = new CommandDispatcher(shell).commandTree();
        ReplHighlighter highlighter = new ReplHighlighter(() -> root);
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

    private final class FakeNodeDataLoader {
        FakeNodeDataLoader(String... lines) {
            TestConsole kv = new TestConsole();
            kv.env.put("KVCTL_CLUSTER", node.address());
            for (String line : lines) {
                assertThat(kv.run("-e", line)).isZero();
            }
        }
    }

    private ReplClusterPoller startPoller() {
        ReplClusterPoller poller =
                new ReplClusterPoller(Map.of("KVCTL_HOME", home.toString()), settingsFor(node), notices -> {});
        poller.awaitFirstResult(5_000);
        Awaitility.await().ignoreExceptions().until(() -> poller.latest().view().upNodeCount() > 0);
        return poller;
    }

    private static GlobalSettings settingsFor(FakeNode node) {
        return GlobalSettings.fromEnvironment(Map.of("KVCTL_CLUSTER", node.address()));
    }

    private static String renderPrompt(ReplClusterPoller poller, long ageMs) {
        ReplClusterPoller.PollResult result = new ReplClusterPoller.PollResult(
                "demo", poller.latest().view(), poller.latest().diagnosis(), System.nanoTime() - ageMs * 1_000_000);
        return ReplPrompt.renderPlain(result, ReplSettings.DEFAULT_PROMPT);
    }

    private List<String> completionsFor(ReplClusterPoller poller, String text) {
        home.resolve("home").toFile().mkdirs();
        TestConsole streams = new TestConsole();
        streams.env.putAll(Map.of("KVCTL_HOME", home.toString(), "HOME", home.toString()));
        Shell shell = new Shell(streams.console(), GlobalSettings.fromEnvironment(streams.env));
        List<Candidate> candidates = new ArrayList<>();
        new ReplCompleter(shell, new CommandDispatcher(shell).commandTree(), poller)
                .complete(null, new ReplParser.CompletionLine(text, text.length()), candidates);
        return candidates.stream().map(Candidate::value).toList();
    }

    /**
     * Types the lines into a new REPL and returns the screen output, with prompts, results and errors in the order
     * printed.
     */
    private String typeLines(String... lines) throws IOException {
        return runRepl(
                String.join("\n", lines) + "\n",
                repl -> assertThat(repl.runLoop()).isZero());
    }

    /**
     * Submits the text to a new REPL as a single input, like a paste followed by Enter, and returns the screen output.
     */
    private String pasteText(String text) throws IOException {
        screen.reset();
        return runRepl("", repl -> repl.runInput(text));
    }

    private String runRepl(String typed, Consumer<Repl> action) throws IOException {
        TestConsole streams = new TestConsole();
        streams.env.putAll(Map.of("KVCTL_HOME", home.toString(), "HOME", home.toString()));
        streams.env.putAll(Map.of("TERM", "dumb", "EDITOR", editor));
        Console console = new Console(
                streams.console().in(), screen, screen, new Console.TtyFlags(true, true, true), streams.env);
        GlobalSettings settings = GlobalSettings.fromEnvironment(streams.env).withCluster(node.address());
        byte[] input = typed.getBytes(StandardCharsets.UTF_8);
        try (Shell shell = new Shell(console, settings);
                Terminal terminal = new DumbTerminal(
                        "test", Terminal.TYPE_DUMB, new ByteArrayInputStream(input), screen, StandardCharsets.UTF_8)) {
            action.accept(new Repl(shell, new CommandDispatcher(shell), terminal));
            terminal.flush();
        }
        String text = screen.toString(StandardCharsets.UTF_8).replace("\r", "");
        HintChecker.checkReplScreen(text);
        return text;
    }

    @Test
    void recorderRecognizesPurgeCommandThatNamesNoCluster() {
        assertThat(SessionRecorder.isImplicitClusterPurge("cluster", "down", "--purge"))
                .isTrue();
        assertThat(SessionRecorder.isImplicitClusterPurge("cluster", "down", "--yes", "--purge"))
                .isTrue();
        assertThat(SessionRecorder.isImplicitClusterPurge("cluster", "down", "lab", "--purge"))
                .isFalse();
        assertThat(SessionRecorder.isImplicitClusterPurge("cluster", "down")).isFalse();
        assertThat(SessionRecorder.isImplicitClusterPurge("put", "cluster")).isFalse();
    }

    /** A replayed script cannot answer a confirmation prompt, so the recorded command must include {@code --yes}. */
    @Test
    void confirmedCommandIsRecordedWithYesOption() {
        Map.of(
                        "delete --prefix a", "delete --yes --prefix a",
                        "kvctl cluster clean", "kvctl cluster clean --yes",
                        "-c lab checkpoint restore 'a b'", "-c lab checkpoint restore --yes 'a b'")
                .forEach((typed, written) -> assertThat(
                                SessionRecorder.insertOptionAfterCommandName("--yes", typed, Tokenizer.tokenize(typed)))
                        .isEqualTo(written));
    }
}
