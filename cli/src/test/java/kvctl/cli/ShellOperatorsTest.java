package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import kvctl.cli.core.shell.Shell;
import kvctl.ops.GlobalSettings;
import kvctl.ops.syntax.CliText;
import kvctl.ops.syntax.ClusterEffect;
import kvctl.ops.syntax.CommandInfo;
import kvctl.ops.syntax.Tokenizer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

/** Checks that the operators of a system shell become keys or values only if they are quoted. */
final class ShellOperatorsTest extends FakeNodeTestBase {
    @ParameterizedTest
    @ValueSource(
            strings = {
                " | cat",
                " |cat",
                "| cat",
                "|tee cat",
                " || cat",
                " \\|cat",
                " > cat",
                " >cat",
                " >> cat",
                " 2> cat",
                " < cat",
                " <cat",
                " && get cat",
                "&&get cat",
                " & get cat",
                "; get cat",
                " ; get cat",
                ";get cat"
            })
    void deleteWithAnOperatorDeletesNothing(String rest) {
        assertOutput(0, "", "-e", "put k 1", "-e", "put cat Tom");

        for (String command : new String[] {"delete", "kvctl delete", "kvctl -q delete", "expect-error 3 delete"}) {
            assertThat(kv.run("-e", command + " k" + rest)).as(command).isEqualTo(2);
            assertThat(kv.err()).contains("An unquoted ", "quote the argument");
        }

        assertOutput(0, "1\nTom\n", "get", "k", "cat");
    }

    @Test
    void everyCommandThatMayTakeAKeyOrFileRefusesAPipe() {
        Stream.of(CommandInfo.values())
                .filter(command -> command.effect() != ClusterEffect.BREAKS)
                .filter(command -> command != CommandInfo.ECHO && command != CommandInfo.HELP)
                .forEach(command -> {
                    assertThat(kv.run("--dry-run", "-e", command.fullName() + " a b | cat"))
                            .isEqualTo(2);
                    assertThat(kv.err()).as(command.fullName()).contains("An unquoted |", "\\|");
                });
    }

    @ParameterizedTest
    @ValueSource(strings = {"|", ">", ">>", "<file", "&", ";"})
    void valueWithAnOperatorIsStoredOnlyIfItIsQuoted(String value) {
        assertThat(kv.run("-e", "put k " + value)).isEqualTo(2);
        assertThat(node.writtenKeys()).isEmpty();

        assertOutput(0, value, "-e", "put k " + CliText.quote(value), "-e", "get k");
    }

    @ParameterizedTest
    @ValueSource(strings = {"a|b", "a->b", "a&&b", "<i>", "<i>x", "blue;", "a|", "|b", ">=3", "R&"})
    void operatorInAValueIsTextInAScript(String value) {
        assertOutput(0, value, "-e", "put k " + value, "-e", "get k");
        assertOutput(0, "", "-e", "set j " + value, "-e", "expect get j " + value);
    }

    @ParameterizedTest
    @ValueSource(strings = {"put k v; get k", "txn put a 1; put b 2", "txn delete k;", "expect get k; v"})
    void semicolonThatEndsACommandIsRefusedInAScript(String line) {
        assertThat(Tokenizer.tokenize(line).error()).contains("does not end a command");
    }

    @Test
    void commandThatStoresAValueTakesNoTypedRedirection() {
        Stream<String> names =
                Stream.of(CommandInfo.values()).filter(CommandInfo::storesValue).map(CommandInfo::fullName);
        Stream<String> spellings = Stream.of("SET", "--json write", "explain -q put", "expect-error 7 setnx");
        assertThat(Stream.concat(names, spellings)).allSatisfy(command -> {
            for (String rest : List.of(" > 5", " >5", " >> 5", " | b", "|b")) {
                Tokenizer.TokenizedLine line = Tokenizer.tokenizeTyped(command + " k a" + rest);
                assertThat(line.isRedirected()).isFalse();
                assertThat(line.error()).contains("quote the whole value");
            }
            assertThat(Tokenizer.tokenizeTyped(command + " --help | less").pipe())
                    .isEqualTo("less");
        });
    }

    @Test
    void everyWriteWithAValueParameterIsKnownToStoreIt() {
        CommandLine root =
                new CommandDispatcher(new Shell(kv.console(), GlobalSettings.fromEnvironment(Map.of()))).commandTree();
        for (CommandInfo command : CommandInfo.values()) {
            CommandLine parser = root;
            for (String word : command.fullName().split(" ", -1)) {
                parser = parser.getSubcommands().get(word);
            }
            boolean hasValue = parser.getCommandSpec().positionalParameters().stream()
                    .anyMatch(parameter -> (parameter.paramLabel() + String.join(" ", parameter.description()))
                            .matches("(?s).*(VALUE|BODY).*"));
            assertThat(command.storesValue())
                    .as(command.fullName())
                    .isEqualTo(hasValue && command.effect() == ClusterEffect.WRITES);
        }
    }

    @Test
    void onlyATypedLineStartsAShellOrWritesAFile() throws IOException {
        Path file = dir.resolve("written");
        for (String operator : List.of(" > ", " >> ", " | cat > ")) {
            String line = "incr k" + operator + CliText.quote(file.toString());
            assertThat(Tokenizer.tokenizeTyped(line).isRedirected()).isTrue();
            assertThat(Tokenizer.tokenize(line).isRedirected()).isFalse();
            kv.setInput(line);
            assertThat(kv.run()).isEqualTo(2);
            assertThat(kv.run(
                            "-f", Files.writeString(dir.resolve("script"), line).toString()))
                    .isEqualTo(2);
        }
        assertThat(file).doesNotExist();
        assertThat(node.writtenKeys()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "put k a|b",
                "put k a->b",
                "expect get k {\"a\":\"x | y\"}",
                "get k || cat",
                "get k |",
                "get k >",
                "get k > a b",
                "get k > a|b",
                "get k >&2",
                "get k 2> a",
                "get k > a \\| cat",
                "delete k; get a | cat"
            })
    void ambiguousTypedOperatorIsRefused(String line) {
        assertThat(Tokenizer.tokenizeTyped(line).error()).isNotNull();
        assertThat(Tokenizer.tokenizeTyped(line).isRedirected()).isFalse();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "partition n1 | n2",
                "cut n1 >n2",
                "\\watch 2 partition n1 | n2",
                "expect --field id --contains partition n1 | n2 f",
                "demo (n1 | n2 n3)> get a",
                "> get a",
                "put k '| b' \">\"",
                "echo n1 -> n2"
            })
    void typedOperatorIsTextInFaultsPromptsAndQuotes(String line) {
        assertThat(Tokenizer.tokenizeTyped(line)).isEqualTo(Tokenizer.tokenize(line));
        assertThat(Tokenizer.tokenizeTyped(line).error()).isNull();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "partition n1 | n2,n3",
                "-c lab PARTITION n1|n2",
                "expect-error 2 partition n1 | n1",
                "expect cut n1>n2 ''",
                "kvctl heal; kvctl cut n1>n2",
                "demo (n1 | n2 n3)> get a",
                "anna@host> kvctl get a",
                "echo n1 -> n2; then <wait>",
                "put url /?a=1&b=2;c<3",
                "scan --from='a|b' # a | b",
                "scan \\| sort | head > file",
                "\\! ls | wc -l",
                "\\set prompt kv>"
            })
    void operatorIsAcceptedWhereItCannotBeASlip(String line) {
        assertThat(Tokenizer.tokenize(line).error()).isNull();
    }
}
