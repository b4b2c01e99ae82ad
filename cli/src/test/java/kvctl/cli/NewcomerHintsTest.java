package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests that a command line guessed from other tools leads to the kvctl command for the same task. */
final class NewcomerHintsTest extends FakeNodeTestBase {
    @ParameterizedTest
    @CsvSource(
            delimiter = ';',
            quoteCharacter = '"',
            value = {
                "put s x EX 10; kvctl put s x --ttl 10s",
                "put s x px 500; kvctl put s x --ttl 500ms",
                "put s my ex wife; kvctl put s 'my ex wife'",
                "get user/ --prefix; kvctl scan user/",
                "get --prefix user/; kvctl scan user/",
                "group add g3 n4 n5; Did you mean 'join'?",
                "group remove g3; Did you mean 'leave'?",
                "put s v NX; kvctl put s v --if-version 0",
                "put s v ex 10 nx; kvctl put s v --ttl 10s --if-version 0",
                "put s v ttl 5m; kvctl put s v --ttl 5m",
                "add node n6; kvctl node add n6",
                "-c lab add node n6; kvctl -c lab node add n6",
                "member remove n2; kvctl node remove n2",
                "add replica g1 n4; kvctl replica add g1 n4",
                "add group g3 n1 n2; kvctl join g3 n1 n2",
                "create group g3; Did you mean 'join'?",
                "remove group g2; kvctl leave g2",
                "remove g2; for a group: kvctl leave g2",
                "add n6; for a node: kvctl node add n6",
                "save checkpoint a; kvctl checkpoint save a",
                "help add node; Did you mean 'node add'?",
                "crash n2; Did you mean 'kill'?",
                "freeze n2; Did you mean 'pause'?",
                "decr k; kvctl incr k -1",
                "decrby k 5; kvctl incr k -5",
                "setex k 10 v; kvctl put k v --ttl 10s",
                "setnx k v; kvctl put k v --if-version 0",
                "elect; kvctl lock NAME -- COMMAND",
                "elect leader; kvctl transfer GROUP NODE",
                "scan --bogus x; kvctl help scan",
                "repair; Did you mean 'mend'?",
                "fix; Did you mean 'mend'?",
                "partition solo all --one-way; kvctl partition 'solo | all' --one-way"
            })
    void usageErrorSuggestsIntendedCommand(String line, String suggestion) {
        assertThat(kv.run(line.split(" "))).isEqualTo(2);
        assertThat(kv.err()).contains(suggestion);
    }

    @ParameterizedTest
    @CsvSource({
        "scan, There are no keys.",
        "keys, There are no keys.",
        "scan user:, No key begins with 'user:'.",
        "scan --from x, No keys match.",
        "scan --shard 1, No keys match."
    })
    void emptyListIsExplainedOnlyOnTerminal(String line, String note) {
        assertThat(kv.run(line.split(" "))).isZero();
        assertThat(kv.err()).isEmpty();
        kv.simulateTerminal();
        assertThat(kv.run(line.split(" "))).isZero();
        assertThat(kv.err()).isEqualTo(note + "\n");
    }

    @Test
    void longErrorsWrapBetweenWordsButNotWithinCommands() {
        kv.env.put("COLUMNS", "40");
        String[] args = {"put", "a-rather-long-key", "the", "value", "has", "many", "words"};
        kv.run(args);
        assertThat(kv.err().lines()).as("output for programs is not wrapped").hasSize(2);
        kv.simulateTerminal();
        kv.run(args);
        assertThat(kv.err()).isEqualTo("""
                Too many arguments for 'put': 'value'.
                hint: a value with spaces goes in
                      quotes:
                      kvctl put a-rather-long-key 'the value has many words'
                """);
        kv.run("get", "a", "--read", "sometimes");
        assertThat(kv.err().lines()).hasSizeGreaterThan(2).allMatch(line -> line.length() < 40);
    }

    @Test
    void healAllIsAccepted() {
        assertThat(kv.run("heal", "all")).as(kv.err()).isZero();
    }

    @Test
    void wildcardAloneExplainsHowToListAllKeys() {
        assertThat(kv.run("keys", "*")).isZero();
        assertThat(kv.err()).contains("not a pattern. To list all keys, omit the prefix: kvctl keys\n");
    }

    @Test
    void emptyPercentageIsAUsageError() {
        assertError(2, "'drop' needs nodes or links, followed by a percentage.", "drop", "n1-n2", "");
    }

    @ParameterizedTest
    @CsvSource({"scan --prefix id:", "scan id: --prefix", "keys --prefix id:", "export --prefix id:"})
    void commandThatTakesPrefixAcceptsPrefixOption(String line) {
        assertThat(kv.run("-e", "put id:1 a", "-e", "put other b")).isZero();
        assertThat(kv.run(line.split(" "))).as(kv.err()).isZero();
        assertThat(kv.out()).contains("id:1").doesNotContain("other");
    }

    @Test
    void lessonListOnTerminalSaysHowToStartOne() {
        assertThat(kv.run("lesson")).isZero();
        assertThat(kv.err()).isEmpty();
        kv.simulateTerminal();
        assertThat(kv.run("lesson")).isZero();
        assertThat(kv.err()).isEqualTo("To start a lesson: kvctl lesson NAME\n");
    }
}
