package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.platform.RawArgumentReader;
import kvctl.ops.GlobalSettings;
import kvctl.ops.output.Console;
import kvctl.ops.syntax.CliText;
import kvctl.text.Bytes;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import picocli.CommandLine.Model.CommandSpec;

/**
 * Tests the contract of the CLI commands: which output goes to standard output and standard error, its format, and the
 * exit code.
 */
final class CommandContractTest extends FakeNodeTestBase {

    @Test
    void pipedGetPrintsExactBytesOfValue() {
        assertOutput(0, "", "put", "a", "1");
        assertOutput(0, "", "append", "a", "2");
        assertOutput(0, "12", "get", "a");
        assertThat(kv.err()).isEmpty();
    }

    @Test
    void fastPathAndFullParserGiveSameResults() {
        for (String[] args : new String[][] {
            {"put", "a", "1"}, {"append", "a", "2"}, {"get", "a"}, {"delete", "a"}, {"get", "a"}, {"put", "", "1"}
        }) {
            int fastPathCode = kv.run(args);
            String fastPathOutput = kv.out() + kv.err();
            String[] parsedArgs = new String[args.length + 1];
            parsedArgs[0] = "--color=auto";
            System.arraycopy(args, 0, parsedArgs, 1, args.length);
            if (args[0].equals("delete")) {
                kv.run("put", "a", "1");
            } else if (args[0].equals("append")) {
                kv.run("put", "a", "1");
            }
            assertThat(kv.run(parsedArgs)).as(args[0]).isEqualTo(fastPathCode);
            assertThat(kv.out() + kv.err()).as(args[0]).isEqualTo(fastPathOutput);
        }
    }

    @Test
    void terminalOutputEscapesUnprintableBytes() {
        kv.simulateTerminal();
        assertOutput(0, "ok  version 1\n", "put", "a", "tab\tbell\u0007");
        assertOutput(0, "tab\tbell\\x07\n", "get", "a");
        assertThat(kv.err()).isEqualTo("unprintable bytes are shown as \\xHH; -o raw prints them as they are\n");
        assertOutput(0, "tab\tbell\u0007", "get", "a", "-o", "raw");
    }

    @Test
    void jsonOutputHasSchemaAndEncodesBinaryAsBase64() throws IOException {
        Path file = dir.resolve("value");
        Files.write(file, new byte[] {(byte) 0x80, 1});
        assertOutput(0, "", "put", "a", "--from-file", file.toString());
        assertOutput(
                0,
                "{\"schema\":\"kvctl/get/1\",\"key\":\"a\",\"value_base64\":\"gAE=\",\"version\":1,\"shard\":"
                        + kvctl.protocol.Shards.forKey(Bytes.fromText("a"), FakeNode.SHARDS)
                        + ",\"group\":\"g1\",\"index\":1}\n",
                "get",
                "a",
                "-o",
                "json");
        assertThat(Base64.getDecoder().decode("gAE=")).isEqualTo(Files.readAllBytes(file));
    }

    @Test
    void writesPrintVersionWhenOutputFormatIsSet() {
        assertOutput(
                0,
                "key\tchanged\tversion\tshard\tgroup\tindex\na\ttrue\t1\t" + shardOf("a") + "\tg1\t1\n",
                "put",
                "a",
                "1",
                "-o",
                "tsv");
        assertOutput(0, "b,false,," + shardOf("b") + ",g1,2\n", "delete", "b", "-o", "csv", "--no-header");
    }

    @Test
    void valueIsReadFromStandardInput() {
        kv.setInput("line 1\nline 2\n");
        assertOutput(0, "", "put", "a", "-");
        assertOutput(0, "line 1\nline 2\n", "get", "a");
        assertOutput(0, "", "put", "a", "--", "-");
        assertOutput(0, "-", "get", "a");
    }

    @Test
    void putWithoutValueFailsInsteadOfWaitingForInput() {
        kv.simulateTerminal();
        assertThat(kv.run("put", "a")).isEqualTo(2);
        assertThat(kv.out()).isEmpty();
        assertThat(kv.err()).startsWith("'put' needs a VALUE").endsWith("hint: kvctl help put\n");
    }

    @Test
    void missingKeyExitsWithCode3() {
        assertError(3, "Key 'a' not found (shard " + shardOf("a") + ").", "get", "a");
        assertOutput(0, "", "delete", "a");
        assertError(3, "Key 'a' not found (shard " + shardOf("a") + ").", "delete", "a", "--must-exist");
    }

    @Test
    void wildcardInKeyIsLiteralAndPrintsHint() {
        kv.run("put", "my user:1", "x");
        assertThat(kv.run("delete", "my user:*")).isZero();
        assertThat(kv.err())
                .isEqualTo(
                        "Nothing was deleted because there is no key 'my user:*': keys are matched by prefix, not by pattern:"
                                + " kvctl keys 'my user:' lists all keys that start with 'my user:'.\n");
        assertOutput(0, "key\tversion\nmy user:1\t1\n", "-e", "kvctl scan 'my user:' --keys-only");
        assertThat(kv.run("get", "my user:?")).isEqualTo(3);
        assertThat(kv.err())
                .contains("\nhint: keys are matched by prefix, not by pattern: kvctl keys 'my user:' lists");
        assertThat(kv.run("delete", "*")).isZero();
        assertThat(kv.err()).contains(": kvctl keys lists all");

        kv.run("put", "my user:*", "x");
        assertOutput(0, "", "delete", "my user:*");
        assertOutput(0, "1\n", "scan", "--count");
    }

    @Test
    void similarKeysAreSuggestedOnTerminal() {
        kv.run("put", "usr:10", "x");
        kv.run("put", "usr:11", "x");
        kv.simulateTerminal();
        assertThat(kv.run("get", "usr:1")).isEqualTo(3);
        assertThat(kv.err()).contains("hint: similar keys: usr:10, usr:11");
    }

    @Test
    void versionConflictExitsWithCode7() {
        assertOutput(0, "", "cas", "a", "0", "x");
        assertError(7, "Key 'a' already exists, with version 1; nothing was changed.", "cas", "a", "0", "y");
        assertError(7, "Key 'a' has version 1, not 5; nothing was changed.", "put", "a", "y", "--if-version", "5");
        assertError(
                7, "Key 'b' does not exist, so it does not have version 2; nothing was changed.", "cas", "b", "2", "y");
        assertOutput(0, "x", "get", "a");
    }

    @Test
    void waitForReadyAcceptsNameOfOneNode() {
        assertOutput(0, "", "wait", "ready:solo");
        assertError(2, "There is no node 'n9'.", "wait", "ready:n9");
    }

    @Test
    void writeWithoutLeaderExitsWithCode5AndIsNotApplied() {
        node.setResponseMode(FakeNode.ResponseMode.LEADERLESS);
        Awaitility.await() // Repeat until the exit code is 5 (no quorum). If a retry is in flight at the timeout, the
                // command reports an unknown outcome instead.
                .untilAsserted(() -> assertThat(kv.connectAndRun("put a 1 --timeout 1s -o json"))
                        .isEqualTo(5));
        assertThat(kv.err())
                .startsWith("{\"schema\":\"kvctl/error/1\",\"code\":\"NO_QUORUM\",\"exit_code\":5,\"message\":\"Shard ")
                .contains("\"retryable\":true,\"outcome\":\"not_applied\"}");
    }

    @Test
    void timedOutWriteExitsWithCode6AndPrintsRequestId() {
        node.setResponseMode(FakeNode.ResponseMode.UNRESPONSIVE);
        assertThat(kv.connectAndRun("put a 1 --timeout 300ms")).isEqualTo(6);
        assertThat(kv.err()).contains("it may still be applied (request ", "hint: repeat with --request-id ");
        String id = kv.err().replaceAll("(?s).*\\(request ([^)]+)\\).*", "$1");
        node.setResponseMode(FakeNode.ResponseMode.OK);
        assertOutput(0, "", "put", "a", "1", "--request-id", id);
        assertThat(kv.run("put", "a", "1", "--request-id", "two words")).isEqualTo(2);
    }

    @Test
    void unreachableClusterExitsWithCode4() throws IOException {
        node.close();
        int code = kv.run("get", "a");
        assertThat(kv.err()).contains(node.address(), "refused the connection");
        assertThat(code).isEqualTo(4);
        kv.env.remove("KVCTL_CLUSTER");
        assertError(4, "No cluster is running here.", "get", "a");
        assertError(4, "No cluster 'demo' is running here.", "-c", "demo", "get", "a");
        assertThat(kv.err()).contains("hint: kvctl cluster up");
    }

    @Test
    void invalidKeyOrValueSizeExitsWithCode2() throws IOException {
        assertError(2, "Key has 1025 bytes; limit is 1024.", "get", "k".repeat(1025));
        assertError(2, "A key cannot be empty.", "get", "");
        Path file = dir.resolve("big");
        Files.write(file, new byte[(4 << 20) + 1]);
        assertThat(kv.run("put", "a", "--from-file", file.toString())).isEqualTo(2);
        assertThat(kv.err()).startsWith("Value is ").contains("limit is 4 MiB.");
    }

    @Test
    void usageErrorsExitWithCode2AndSuggestCorrections() {
        assertError(2, "Unknown command 'stauts'. Did you mean 'status'?", "stauts");
        assertError(2, "Unknown option '--tiemout'. Did you mean '--timeout'?", "get", "a", "--tiemout", "1s");
        assertError(
                2,
                "'josn' is not valid for --output: it takes auto, table, json, ndjson, csv, tsv or raw.",
                "get",
                "a",
                "-o",
                "josn");
        assertError(2, "'5y' is not a duration.", "get", "a", "--timeout", "5y");
        assertError(2, "'get' needs KEY.", "get");
        assertError(2, "Too many arguments for 'scan': 'b'.", "scan", "a", "b");
        assertError(2, "'scan' cannot be written as raw.", "scan", "-o", "raw");
        assertError(2, "'cluster down' cannot be written as raw.", "cluster", "down", "-o", "raw");
        assertError(2, "'x' is not a valid VERSION: it must be a number.", "cas", "a", "x", "v");
    }

    @Test
    void scanReturnsKeysInOrderAndReportsNextKey() {
        for (int i = 0; i < 30; i++) {
            kv.run("put", "k" + (char) ('a' + i % 26) + i / 26, "v" + i);
        }
        kv.run("put", "other", "x");
        assertThat(kv.run("scan", "k", "--keys-only", "--no-header")).isZero();
        assertThat(kv.out().lines()).hasSize(30).isSorted();
        assertThat(kv.run("scan", "k", "--limit", "2", "-o", "json")).isZero();
        assertThat(kv.out()).contains("\"more\":true,\"next\":\"kb0\"}");
        assertThat(kv.run("scan", "k", "--from", "kb0", "--limit", "1", "-o", "csv"))
                .isZero();
        assertThat(kv.out()).isEqualTo("key,version,value\nkb0,1,v1\n");
        assertOutput(0, "key\tversion\tvalue\n", "scan", "nothing");
        assertThat(kv.err()).isEmpty();
        for (String line : List.of("scan", "scan --count", "keys", "keys -o json", "export", "delete --prefix")) {
            assertThat(kv.run((line + " k1*").split(" "))).isZero();
            assertThat(kv.err())
                    .as(line)
                    .startsWith("No key begins with 'k1*'. This takes a prefix, not a pattern: kvctl keys k1\n");
        }
    }

    @Test
    void terminalScanIsLimitedTo100RowsButCountIsNot() {
        for (int i = 0; i < 103; i++) {
            kv.run("put", "k" + (1000 + i), "v");
        }
        assertOutput(0, "103\n", "scan", "k", "--count");
        assertOutput(0, "2\n", "scan", "--count", "--from", "k1100", "--limit", "2");
        assertOutput(0, "{\"schema\":\"kvctl/count/1\",\"keys\":0}\n", "scan", "nothing", "--count", "-o", "json");
        assertOutput(0, "keys\n103\n", "scan", "--count", "-o", "tsv");
        kv.simulateTerminal();
        assertOutput(0, "103\n", "scan", "k", "--count");
        assertThat(kv.run("scan", "k", "--no-pager")).isZero();
        assertThat(kv.out().lines()).hasSize(101);
        assertThat(kv.err())
                .isEqualTo("-- more: kvctl scan k --from k1100\nTo search the values: kvctl scan k | grep TEXT\n");
    }

    @Test
    void statusShowsNodesAndLeaders() {
        assertOutput(
                0,
                "node\tstate\tpid\taddr\tgroups\tterm\tcommit\tapplied\tlag\tdata_bytes\tlive_percent"
                        + "\tleads\tfollows\tapart\tversion\tbuild\nsolo\tup\t4711\t"
                        + node.address() + "\t1/1\t3\t10\t10\t0\t4096\t61\tg1\t\t\t0.2.0\t0.2.0\n",
                "status");
        kv.simulateTerminal();
        assertThat(kv.run("status")).isZero();
        assertThat(kv.out()).contains("solo  up     leader of g1").contains("\ng1     solo");
        assertThat(kv.run("status", "-o", "json")).isZero();
        assertThat(kv.out())
                .startsWith("{\"schema\":\"kvctl/status/1\",\"cluster\":\"" + node.address() + "\"")
                .contains("\"healthy\":true", "\"incarnation\":1,\"incarnation_text\":\"1\",");
    }

    @Test
    void typedPrefixDeleteIsRefusedIfItsQuestionCannotBeShown() {
        assertOutput(0, "", "put", "a", "1");
        kv.terminals = new Console.TtyFlags(true, false, false);

        assertThat(kv.run("delete", "--prefix", "a")).isEqualTo(9);

        assertThat(kv.err()).contains("--yes");
        assertOutput(0, "1", "get", "a");
    }

    @Test
    void clientAtCommandAcceptsNodeNameOrRole() {
        assertOutput(0, "", "-e", "client at solo");
        assertOutput(0, "", "-e", "client at 'leader-of:any key'");
        assertError(2, "-e:1:1: There is no node 'n9'.", "-e", "client at n9");
        assertError(2, "-e:1:1: There is no group 'g9'.", "-e", "client at leader:g9");
    }

    @Test
    void waitCommandReturnsWhenConditionHoldsOrTimesOut() {
        assertOutput(0, "", "wait", "healthy");
        assertOutput(0, "", "wait", "leader(g1)");
        assertOutput(0, "", "wait", "leader(3)");
        assertOutput(0, "", "wait", "leader:g1");
        assertOutput(0, "", "wait", "leader-of:any key");
        node.setResponseMode(FakeNode.ResponseMode.LEADERLESS);
        assertThat(kv.connectAndRun("wait leader(g1) --timeout 200ms")).isEqualTo(10);
        assertThat(kv.err()).contains("Waited 200 ms for 'leader(g1)': g1 has no leader.");
        assertError(2, "There is no group 'g9'.", "wait", "leader(g9)");
        assertError(2, "'sunshine' is not a state to wait for.", "wait", "sunshine");
    }

    @Test
    void failedExpectCommandExitsWithCode10() {
        kv.run("put", "a", "1");
        assertOutput(0, "", "expect", "get", "a", "1");
        assertError(10, "Expected '2' from 'get a', got '1'.", "expect", "get", "a", "2");
        assertOutput(0, "", "expect-error", "NOT_FOUND", "get", "b");
        assertOutput(0, "", "expect-error", "3", "get", "b");
        assertOutput(0, "", "expect-error", "NO_QUORUM,NOT_FOUND", "get", "b");
        assertError(2, "'' is not an exit code.", "expect-error", "NOT_FOUND,", "get", "b");
        assertError(10, "Expected NOT_FOUND from 'get a', but it succeeded.", "expect-error", "NOT_FOUND", "get", "a");
        assertThat(kv.run("expect", "get", "b", "1")).isEqualTo(10);
        assertThat(kv.err()).startsWith("Expected '1' from 'get b', but it failed: Key 'b' not found");
        node.setResponseMode(FakeNode.ResponseMode.LEADERLESS);
        assertOutput(0, "", "expect-error", "--timeout", "1s", "NO_QUORUM,UNKNOWN_OUTCOME", "put", "k", "v");
    }

    @Test
    void brokenPipeIsIgnoredUnlessScriptHasMoreCommands() {
        for (int i = 0; i < 50; i++) {
            kv.run("put", "k" + i, "v".repeat(1000));
        }
        assertThat(Main.run(brokenPipeConsole(), "scan")).isZero();
        assertThat(kv.err()).isEmpty();
        assertThat(Main.run(brokenPipeConsole(), "-e", "scan\n# the end\n")).isZero();
        assertThat(kv.err()).isEmpty();
        assertThat(Main.run(brokenPipeConsole(), "-e", "scan", "-e", "put done yes"))
                .isEqualTo(13);
        assertThat(kv.err())
                .isEqualTo(
                        "-e#2:1:1: The program that reads the output has exited, so the remaining commands were not run.\n");
    }

    @Test
    void outputWriteFailureExitsWithCode13() {
        kv.run("put", "a", "1");
        for (String[] args : new String[][] {
            {"get", "a"}, {"scan"}, {"status"}, {"get", "a", "-o", "csv"}, {"help"}, {"status", "-o", "json"}
        }) {
            assertThat(Main.run(bufferedConsole(createDiskFullStream()), args))
                    .as(args[0])
                    .isEqualTo(13);
            assertThat(kv.err()).as(args[0]).isEqualTo("Cannot write the output: No space left on device.\n");
        }
    }

    private static OutputStream createDiskFullStream() {
        return new OutputStream() {
            @Override
            public void write(int b) throws IOException {
                throw new IOException("No space left on device");
            }
        };
    }

    private Console brokenPipeConsole() {
        // Any write failure on a pipe counts as a broken pipe, regardless of its cause.
        return bufferedConsole(new Console.PipeOutputStream(createDiskFullStream()));
    }

    /** Creates a console whose standard output is buffered like that of a real process. */
    private Console bufferedConsole(OutputStream to) {
        kv.errBytes.reset();
        OutputStream out = new BufferedOutputStream(to, 1 << 16);
        return new Console(java.io.InputStream.nullInputStream(), out, kv.errBytes, Console.TtyFlags.NONE, kv.env);
    }

    @Test
    void internalErrorWritesBugReportAndExitsWithCode1() throws IOException {
        Shell shell = new Shell(kv.console(), GlobalSettings.fromEnvironment(kv.env));
        assertThat(shell.errorReporter().report(new IllegalStateException("boom")))
                .isEqualTo(1);
        assertThat(kv.err())
                .startsWith("Internal error: java.lang.IllegalStateException: boom. Report: ")
                .contains("--debug");
        String file = kv.err().replaceAll("(?s).*Report: (\\S+)\\n.*", "$1");
        assertThat(Files.readString(Path.of(file)))
                .contains("IllegalStateException: boom", "internalErrorWritesBugReport");
    }

    @Test
    void exitCodeNamesAndNumbersAreStable() {
        assertThat(kv.run("help", "exit-codes")).isZero();
        assertThat(kv.out()
                        .lines()
                        .map(line ->
                                line.strip().split(" +")[0] + " " + line.strip().split(" +")[1]))
                .containsExactly(
                        "0 OK",
                        "1 INTERNAL",
                        "2 USAGE",
                        "3 NOT_FOUND",
                        "4 UNREACHABLE",
                        "5 NO_QUORUM",
                        "6 UNKNOWN_OUTCOME",
                        "7 CONFLICT",
                        "8 CONFIG",
                        "9 UNSAFE",
                        "10 EXPECTATION",
                        "11 VIOLATED",
                        "12 UNDECIDED",
                        "13 OUTPUT",
                        "130 INTERRUPTED",
                        "143 TERMINATED");
    }

    @Test
    void everyCommandHasHelpWithExamplesFirst() {
        CommandDispatcher commands =
                new CommandDispatcher(new Shell(new TestConsole().console(), GlobalSettings.fromEnvironment(Map.of())));
        for (String name : commands.commandTree().getSubcommands().keySet()) {
            assertThat(kv.run(name, "--help")).as(name).isZero();
            assertThat(kv.out())
                    .as(name)
                    .contains("\nExamples:\n")
                    .containsSubsequence("Examples:", "Usage: kvctl " + name);
            // Reuse one dispatcher so that the full command tree is built only once.
            assertThat(commands.run("help", name)).as(name).isZero();
        }
        assertError(2, "Unknown command 'pit'. Did you mean 'put'?", "help", "pit");
    }

    /** Picocli treats help texts as format strings and prints a warning on the terminal if one is invalid. */
    @Test
    void helpTextsAreValidFormatStrings() {
        Deque<CommandSpec> pending = new ArrayDeque<>();
        pending.add(new CommandDispatcher(new Shell(kv.console(), GlobalSettings.fromEnvironment(Map.of())))
                .commandTree()
                .getCommandSpec());
        int texts = 0;
        while (!pending.isEmpty()) {
            CommandSpec spec = pending.remove();
            spec.subcommands().values().forEach(each -> pending.add(each.getCommandSpec()));
            List<String> all = new ArrayList<>(List.of(spec.usageMessage().footer()));
            all.addAll(List.of(spec.usageMessage().description()));
            for (String text : all) {
                assertThatCode(() -> String.format(text)).as(text).doesNotThrowAnyException();
                texts++;
            }
            // Picocli has already formatted these descriptions, so a remaining format specifier means that formatting
            // failed.
            spec.args()
                    .forEach(each -> assertThat(each.description())
                            .allSatisfy(text -> assertThat(text).doesNotContain("%%", "%n")));
        }
        assertThat(texts).isGreaterThan(150);
    }

    @Test
    void commandNamesFromOtherToolsSuggestKvctlEquivalent() {
        Map<String, String> equivalents = Map.of("del", "delete", "partitions", "shards", "multi", "txn");
        equivalents.forEach((foreign, equivalent) ->
                assertError(2, "Unknown command '" + foreign + "'. Did you mean '" + equivalent + "'?", foreign, "a"));
        assertThat(kv.run("version")).isZero();
        assertThat(kv.out()).startsWith("kvctl ");
    }

    /** A user who accepts a "Did you mean" suggestion must not lose a node or a key as a result. */
    @Test
    @Tag("ci")
    void destructiveCommandsAreSuggestedOnlyForCloseTypos() {
        for (String name : List.of("lease", "more", "mode", "head", "step", "flushall", "shop2")) {
            assertError(2, "Unknown command '" + name + "'.", name);
            if (!name.equals("lease")) { // The help explains this term.
                assertError(2, "Unknown command '" + name + "'.", "help", name);
            }
        }
        assertError(2, "Unknown command 'clear'.", "cluster", "clear");
        assertError(2, "Unknown command 'rm'.", "cluster", "rm");
        assertError(2, "Unknown command 'stat'.", "nemesis", "stat");
        assertError(2, "Unknown option '--urge'.", "cluster", "down", "--urge");
        Map.of("stpo", "stop", "kil", "kill", "leav", "leave", "restrat", "restart", "ptu", "put", "KIL", "kill")
                .forEach((typed, suggested) ->
                        assertError(2, "Unknown command '" + typed + "'. Did you mean '" + suggested + "'?", typed));
        assertError(2, "Unknown option '--purg'. Did you mean '--purge'?", "cluster", "down", "--purg");
        assertThat(CliText.unknownNodeMessage("n4", List.of("n1", "n2", "n3"))).isEqualTo("There is no node 'n4'.");
        assertThat(CliText.formatNodeList(List.of("n1", "n2"))).isEqualTo("nodes: n1, n2");
        assertThat(CliText.formatNodeList(
                        IntStream.rangeClosed(1, 200).mapToObj(i -> "n" + i).toList()))
                .isEqualTo("nodes: n1, n2, n3, n4, n5, n6, n7, n8, n9, n10 and 190 more");
        assertThat(CliText.unknownNodeMessage("dehli", List.of("delhi"))).endsWith("Did you mean 'delhi'?");
    }

    @Test
    void versionAndCompletionScriptArePrinted() {
        assertThat(kv.run("--version")).isZero();
        assertThat(kv.out()).startsWith("kvctl ");
        assertThat(kv.run("--version", "-o", "json")).isZero();
        assertThat(kv.out()).startsWith("{\"schema\":\"kvctl/version/1\",\"version\":\"");
        for (String shell : new String[] {"bash", "zsh", "fish"}) {
            assertThat(kv.run("completion", shell)).isZero();
            assertThat(kv.out()).contains("__complete " + shell);
        }
        assertThat(kv.run("completion", "cmd")).isEqualTo(2);
    }

    @Test
    void argumentsKeepTheirBytesInAnyLocale() {
        byte[] line = "java\0-jar\0kvctl.jar\0put\0k\0gr\u00fcn\0".getBytes(StandardCharsets.UTF_8);
        assertThat(RawArgumentReader.splitAtNulBytes(line)).endsWith("put", "k", "grün");
        assertThat(Bytes.fromText(RawArgumentReader.splitAtNulBytes(new byte[] {'a', (byte) 0xff, 0})
                        .get(0)))
                .containsExactly('a', 0xff);
    }

    private static int shardOf(String key) {
        return kvctl.protocol.Shards.forKey(Bytes.fromText(key), FakeNode.SHARDS);
    }

    @Test
    void simulateReportsNumberOfPassedSeeds() {
        assertThat(kv.run("simulate", "--seeds", "3..5", "-o", "json")).isZero();
        assertThat(kv.out()).startsWith("{\"schema\":\"kvctl/simulate/1\",\"seeds\":3,\"failed\":0,\"events\":");
        assertThat(kv.run("simulate", "--seed", "3", "--trace", "--rows", "5")).isZero();
        assertThat(kv.out().lines().count()).isGreaterThanOrEqualTo(5);
        assertThat(kv.err()).contains("seed 3 passed");
        assertThat(kv.run("simulate", "--seeds", "9..1")).isEqualTo(2);
        assertThat(kv.run("simulate", "--trace")).isEqualTo(2);
        assertError(2, "--nodes must be from 3 to 9, not 2.", "simulate", "--nodes", "2");
        assertError(2, "--groups must be from 1 to 8, not 9.", "simulate", "--seed", "3", "--trace", "--groups", "9");
    }

    @Test
    void simulateReportsCoverageOfOperationFaultPairs() {
        assertThat(kv.run("simulate", "--seeds", "3..5", "-o", "json")).isZero();
        assertThat(kv.out())
                .contains(",\"pairs_covered\":", ",\"pairs\":", "{\"operation\":\"get\",\"fault\":\"kill\",\"seeds\":")
                .doesNotContain("shortest");
        assertThat(kv.run("simulate", "--seeds", "3..5")).isZero();
        assertThat(kv.out()).startsWith("seeds\tfailed\t").contains("\tpairs_covered\tpairs\n");
        assertThat(kv.run("simulate", "--seeds", "3..5", "--coverage")).isZero();
        assertThat(kv.out()).startsWith("operation\tfault\tseeds\nget\tkill\t");
        assertThat(kv.err()).contains("3 seeds, 0 failed; operations × faults seen together: ");
        kv.simulateTerminal();
        assertThat(kv.run("simulate", "--seeds", "3..5")).isZero();
        assertThat(kv.out()).contains("RATIO\n").contains("operations × faults seen together: ");
        assertThat(kv.run("simulate", "--seeds", "3..5", "--coverage")).isZero();
        assertThat(kv.out().lines().filter(line -> line.startsWith("power-cut ")))
                .hasSize(2);
        assertThat(kv.out().lines()).allSatisfy(line -> assertThat(line).hasSizeLessThan(120));
    }

    @Test
    @Tag("ci")
    void simulateCanReplaySeedWithSubsetOfFaults() {
        assertThat(kv.run("simulate", "--seed", "3", "--only", "none", "-o", "json"))
                .isZero();
        assertThat(kv.out()).contains("\"pairs_covered\":0,");
        assertThat(kv.run("simulate", "--seed", "3", "--only", "1,2", "--trace"))
                .isZero();
        assertError(2, "--only needs --seed N, because each seed numbers its own faults.", "simulate", "--only", "1");
        assertError(2, "'x' is not a list of fault numbers.", "simulate", "--seed", "3", "--only", "x");
        assertThat(kv.run("simulate", "--seed", "3", "--only", "1,9999")).isEqualTo(2);
        assertThat(kv.err()).startsWith("Seed 3 has ").contains(" faults; there is no fault 9999.");
        assertThat(kv.run("simulate", "--seed", "3", "--shrink")).isZero();
        assertThat(kv.run("simulate", "--seed", "3", "--shrink", "--trace")).isEqualTo(2);
    }
}
