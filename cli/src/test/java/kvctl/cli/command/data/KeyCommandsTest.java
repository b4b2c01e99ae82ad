package kvctl.cli.command.data;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import kvctl.cli.FakeNodeTestBase;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests {@code get}, {@code delete} and {@code keys} with one key, several keys and a prefix, on a terminal and in
 * pipes.
 */
final class KeyCommandsTest extends FakeNodeTestBase {

    @Test
    void keysCommandPrintsOneKeyPerLine() {
        for (String key : List.of("user:2", "user:1", "C:\\new", "other", "two words")) {
            kv.run("put", key, "x");
        }
        assertOutput(0, "C:\\new\nother\ntwo words\nuser:1\nuser:2\n", "keys");
        assertOutput(0, "user:1\nuser:2\n", "keys", "user:");
        assertOutput(0, "user:1\0user:2\0", "keys", "user:", "-0");
        assertOutput(0, "", "keys", "nothing");
        assertOutput(0, "{\"schema\":\"kvctl/keys/1\",\"rows\":[{\"key\":\"other\"}]}\n", "keys", "o", "-o", "json");
        kv.run("put", "user:\n1", "x");
        assertThat(kv.run("keys", "user:")).isEqualTo(13);
        assertThat(kv.out()).isEqualTo("user:1\nuser:2\n");
        assertThat(kv.err()).startsWith("1 key with a line feed left out.\nhint: -0 ");
        kv.simulateTerminal();
        assertOutput(0, "user:\\x0a1\nuser:1\nuser:2\n", "keys", "user:");
    }

    @Test
    void keysAreMatchedLimitedAndCounted() {
        List.of("order:ann", "user:ann", "user:anna", "user:bob").forEach(key -> kv.run("put", key, "x"));
        assertOutput(0, "order:ann\nuser:ann\nuser:anna\n", "keys", "--match", "*ann*");
        assertOutput(0, "user:ann\n", "keys", "user:", "--match", "*ann");
        assertOutput(0, "", "keys", "order:", "--match", "user:*");
        assertOutput(0, "user:bob\n", "keys", "--match", "u*[b-c]", "--limit", "1");
        assertOutput(0, "key\norder:ann\n", "keys", "--limit", "1", "-o", "tsv");
        assertOutput(0, "3\n", "keys", "user:", "--count");
        assertOutput(0, "2\n", "keys", "--match", "user:a*", "--count");
        assertError(2, "--limit must be 1 or more, not 0.", "keys", "--limit", "0");
        assertError(2, "Give only one of --count, --summary and -0.", "keys", "--count", "--summary");
        assertError(2, "A pattern can have at most 256 bytes.", "keys", "--match", "*".repeat(257));
        kv.simulateTerminal();
        assertOutput(0, "user:bob\n", "keys", "user:b", "--limit", "1");
        kv.run("keys", "--limit", "1");
        assertThat(kv.err()).startsWith("There are more keys;");
        kv.run("keys", "--match", "bob");
        assertThat(kv.err()).contains("kvctl keys --match '*bob*'");
    }

    @Test
    void summaryCountsKeysOfEachNextLevel() {
        List.of("a", "a/1", "u:1:name", "u:1:tel", "u:2", "u:3:name", "z").forEach(key -> kv.run("put", key, "x"));
        assertOutput(0, "prefix\tkeys\na/\t1\nu:\t4\n\t2\n", "keys", "--summary");
        assertOutput(0, "prefix\tkeys\nu:1:\t2\nu:3:\t1\nu:\t1\n", "keys", "u:", "--summary");
        assertOutput(0, "prefix\tkeys\nu:\t2\n", "keys", "--summary", "--match", "*name");
        kv.run("keys", "--summary", "--limit", "2", "-o", "json");
        assertThat(kv.out()).endsWith("{\"prefix\":\"u:\",\"keys\":4}],\"more\":true}\n");
    }

    @Test
    void missingKeyFirstSuggestsKeysThatBeginWithIt() {
        List.of("u:1", "u:2", "u:3", "u:7:name").forEach(key -> kv.run("put", key, "x"));
        kv.simulateTerminal();
        kv.run("get", "u:7");
        assertThat(kv.err()).endsWith("similar keys: u:7:name\n");
        kv.run("get", "u:8");
        assertThat(kv.err()).contains("similar keys: u:1, u:2, u:3\n", "kvctl keys u:\n");
    }

    @Test
    void jsonIsIndentedOnlyOnTerminalAndKeepsItsTokens() {
        String json = "{\"n\":1.10e+400, \"n\":[{},[ ],-0],\r\n\"s\":\"\\u00e9\\\"{,\u009b\\\\\"}";
        kv.run("put", "k", json);
        assertOutput(0, json, "get", "k");
        kv.simulateTerminal();
        assertOutput(0, json, "get", "k", "-o", "raw");
        assertOutput(0, """
                {
                  "n": 1.10e+400,
                  "n": [
                    {},
                    [],
                    -0
                  ],
                  "s": "\\u00e9\\"{,\\xc2\\x9b\\\\"
                }
                """, "get", "k");
        kv.run("get", "k", "--color", "always");
        assertThat(kv.out()).contains("\u001b[36m\"n\"\u001b[0m: \u001b[33m1.10e+400");
        String deep = "[".repeat(400) + "0,".repeat(10_000) + "0" + "]".repeat(400);
        for (String other : List.of("{\"a\":1} x", "{\"a\":1}{}", "[1,", "{\"a\":01}", deep)) {
            kv.run("put", "k", other);
            assertOutput(0, other + "\n", "get", "k");
        }
    }

    @Test
    void searchForValueLeadsToScanAndGrep() {
        kv.simulateTerminal();
        for (String line : List.of("keys --match *Ann*", "grep Ann", "search Ann", "find Ann")) {
            kv.run(line.split(" "));
            assertThat(kv.err()).as(line).contains("kvctl scan | grep TEXT");
        }
    }

    @Test
    void unquotedJsonGetsAdvice() {
        String advice = "JSON value in single quotes";
        for (String line : List.of("put k {\"a\": \"b\"}", "put k { \"a\" : 1 }", "put k {\"a\": 1} --ttl 1s")) {
            assertThat(kv.run("-e", line)).isEqualTo(2);
            assertThat(kv.err()).contains(advice);
        }
        assertThat(kv.run("put", "k", "a:1", "b:2")).isEqualTo(2);
        assertThat(kv.err()).contains(advice);
        kv.simulateTerminal();
        assertThat(kv.run("put", "k", "{a:1}")).isZero();
        assertThat(kv.err()).contains("removed its quotes");
        assertOutput(0, "{a:1}\n", "get", "k");
    }

    @Test
    void getOfSeveralKeysPrintsAllValuesAndReportsMissingKeys() {
        kv.run("put", "a", "1");
        kv.run("put", "b", "2\n");
        kv.run("put", "e", "");
        assertOutput(0, "1\n2\n\n1\n", "get", "a", "b", "e", "a");
        assertOutput(0, "12\n", "get", "a", "b", "-o", "raw");
        assertThat(kv.run("get", "a", "missing", "b")).isEqualTo(3);
        assertThat(kv.out()).isEqualTo("1\n\n2\n");
        assertThat(kv.err()).startsWith("Key 'missing' not found");
        assertThat(kv.run("get", "a", "missing", "-o", "ndjson")).isEqualTo(3);
        assertThat(kv.out()).contains("{\"schema\":\"kvctl/get/1\",\"key\":\"missing\",\"value\":null,\"version\":0,");
        assertError(2, "A key cannot be empty.", "get", "a", "");
        kv.simulateTerminal();
        assertThat(kv.run("get", "a", "missing", "b")).isEqualTo(3);
        assertThat(kv.out()).isEqualTo("1\n2\n");
    }

    @Test
    void deleteAcceptsSeveralKeys() {
        for (String key : List.of("a", "b", "c")) {
            kv.run("put", key, "x");
        }
        assertOutput(0, "", "delete", "a", "b", "missing");
        assertOutput(0, "c\n", "keys");
        assertThat(kv.run("delete", "c", "missing", "--must-exist")).isEqualTo(3);
        assertThat(kv.err()).startsWith("Key 'missing' not found");
        assertOutput(0, "", "keys");
        assertOutput(0, "deleted\tmissing\n0\t2\n", "delete", "a", "b", "-o", "tsv");
        kv.simulateTerminal();
        assertThat(kv.run("delete", "a", "b")).isZero();
        assertThat(kv.err()).isEqualTo("0 keys deleted, 2 not found.\n");
    }

    @Test
    @Tag("ci")
    void deleteByPrefixAsksForConfirmationOnTerminal() {
        for (int i = 0; i < 1200; i++) {
            kv.run("put", "user:" + i, "x");
        }
        kv.run("put", "other", "x");
        kv.simulateTerminal();
        kv.setInput("no\n");
        assertThat(kv.run("delete", "--prefix", "user:")).isEqualTo(9);
        assertThat(kv.err())
                .startsWith(
                        "Delete 1,200 keys that begin with 'user:'? Type yes to continue:\nNot confirmed: nothing ");
        kv.setInput("yes\n");
        assertThat(kv.run("delete", "--prefix", "user:")).isZero();
        assertThat(kv.err()).endsWith("\n1,200 keys deleted.\n");
        kv.simulatePipes();
        assertOutput(0, "other\n", "keys");
        assertThat(kv.run("delete", "--prefix", "o")).isZero();
        assertThat(kv.err()).isEqualTo("1 key deleted.\n");
        assertOutput(0, "", "-q", "delete", "--prefix", "o");
        assertError(3, "There are no keys that begin with 'o'.", "delete", "--prefix", "o", "--must-exist");
        assertError(2, "An empty prefix would match every key.", "delete", "--prefix", "");
        assertError(2, "--prefix takes one prefix, not 2.", "delete", "--prefix", "a", "b");
        assertError(
                2, "--prefix takes no value: leave out '=o', or put a space in place of '='.", "delete", "--prefix=o");
    }

    @Test
    void clusterAddressMayBeAnHttpUrl() {
        kv.run("put", "a", "1");
        String address = kv.env.remove("KVCTL_CLUSTER");
        for (String each :
                List.of("http://" + address, "http://" + address + "/", " " + address + ", http://" + address)) {
            assertOutput(0, "1", "-c", each, "get", "a");
        }
        assertError(2, "Endpoint '127.0.0.1' is not host:port.", "-c", "http://127.0.0.1", "get", "a");
    }

    @Test
    void keyThatLooksLikeAnOptionGetsDoubleDashHint() {
        assertError(
                2,
                "Unknown option '-5'. A key or value that begins with - goes after --: kvctl put -- -5 'a b'",
                "put",
                "-5",
                "a b");
        assertError(
                2,
                "Unknown option '-5'. A key or value that begins with - goes after --: kvctl put --ack leader -- -5 5",
                "put",
                "-5",
                "5",
                "--ack",
                "leader");
        assertError(
                2,
                "Unknown option '-1'. A key or value that begins with - goes after --: kvctl put -- KEY VALUE",
                "put",
                "-1",
                "v".repeat(300));
        for (String key : List.of("-foo", "-count", "-old")) {
            // Picocli could mistake the start of some of these keys for a short option.
            assertThat(kv.run("get", key)).isEqualTo(2);
            assertThat(kv.err()).contains("goes after --: kvctl get -- " + key + "\n");
        }
        assertOutput(0, "", "put", "--", "-5", "5");
        assertOutput(0, "5", "get", "--", "-5");
    }

    @Test
    void valueThatLooksLikeAnOptionGetsDoubleDashHint() {
        assertError(
                2,
                "Unknown option '-5'. A key or value that begins with - goes after --: kvctl put k -- -5",
                "put",
                "k",
                "-5");
        assertOutput(0, "", "put", "k", "--", "-5");
        assertOutput(0, "-5", "get", "k");
    }
}
