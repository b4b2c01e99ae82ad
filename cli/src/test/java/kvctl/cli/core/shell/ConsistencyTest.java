package kvctl.cli.core.shell;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import kvctl.cli.FakeNodeTestBase;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests the options that request weaker consistency, and that the output reports the guarantee that was actually
 * provided.
 */
final class ConsistencyTest extends FakeNodeTestBase {
    private static final String STALE_NOTICE =
            "stale: solo as of index 1, term 3, last contact with the leader 84 ms ago\n";

    @BeforeEach
    void putInitialKey() {
        kv.run("put", "a", "1");
    }

    private void assertSucceeds(String out, String err, String... args) {
        assertThat(kv.run(args)).as(kv.err()).isZero();
        assertThat(kv.out()).isEqualTo(out);
        assertThat(kv.err()).isEqualTo(err);
    }

    private void assertUsageError(String message, String hint, String... args) {
        assertThat(kv.run(args)).isEqualTo(2);
        assertThat(kv.err()).startsWith(message + "\n").contains(hint);
    }

    @Test
    void C10_staleReadReportsItsFreshness() {
        assertSucceeds("1", "", "get", "a", "--read", "stale");
        assertSucceeds("1", "", "get", "a", "--read", "linearizable", "--from", "solo");
        // The selector is not split at the comma, which is part of the quoted key, so it selects a single node.
        assertSucceeds("1", "", "get", "a", "--from", "leader-of:'a,b'");
        kv.run("get", "a", "--read", "stale:500ms", "-o", "json");
        assertThat(kv.out())
                .endsWith(",\"index\":1,\"read\":\"stale\",\"node\":\"solo\",\"term\":3,\"heard_ms\":84}\n");
        kv.run("scan", "--read", "stale", "--from-node", "solo", "-o", "json");
        assertThat(kv.out()).endsWith(",\"more\":false,\"read\":\"stale\",\"heard_ms\":84}\n");

        kv.simulateTerminal();
        assertSucceeds("1\n", STALE_NOTICE, "get", "a", "--read", "stale");
        assertSucceeds("1\n", "", "get", "a");
        assertSucceeds("1\n", "", "get", "a", "--read", "linearizable");
        assertSucceeds(
                "1\n",
                STALE_NOTICE.replace("stale", "lease").replace("the leader", "a majority"),
                "get",
                "a",
                "--read",
                "lease");
        assertSucceeds("1\n", STALE_NOTICE, "scan", "--count", "--read", "stale");
        assertThat(kv.run("get", "nobody", "--read", "stale")).isEqualTo(3);
        assertThat(kv.err()).startsWith(STALE_NOTICE);
    }

    @Test
    void leaderAcknowledgedWriteWarnsThatItMayBeLost() {
        assertSucceeds("", "", "put", "a", "2", "--ack", "leader");
        kv.run("put", "a", "2", "--ack", "leader", "-o", "json");
        assertThat(kv.out())
                .contains("\"changed\":true,\"version\":null,")
                .endsWith(",\"index\":3,\"ack\":\"leader\",\"node\":\"solo\",\"term\":3,\"may_be_lost\":true}\n");
        kv.simulateTerminal();
        String lost =
                "ok  on the disk of solo alone (index %d): it is lost if another node takes over before it is replicated\n";
        assertSucceeds(lost.formatted(4), "", "append", "a", "2", "--ack", "leader");
        assertSucceeds(lost.formatted(5), "", "delete", "a", "--ack", "leader");
        assertSucceeds("ok  version 6\n", "", "put", "a", "2", "--ack", "quorum");
    }

    @Test
    void environmentVariablesSetDefaultConsistency() {
        kv.env.put("KVCTL_READ", "stale");
        kv.env.put("KVCTL_ACK", "leader");
        kv.simulateTerminal();
        assertSucceeds("1\n", STALE_NOTICE, "get", "a");
        assertSucceeds("1\n", "", "get", "a", "--read", "linearizable");
        kv.run("put", "a", "2");
        assertThat(kv.out()).contains("on the disk of solo alone");
        assertSucceeds("ok  version 3\n", "", "put", "a", "3", "--if-version", "2");
        assertSucceeds("ok  version 4\n", "", "delete", "a", "--must-exist");
        kv.env.put("KVCTL_READ", "fresh");
        assertUsageError("'fresh' is not a read consistency level.", "hint: linearizable, lease, stale", "get", "a");
    }

    @Test
    void invalidConsistencyOptionsAreExplained() {
        assertUsageError("'fresh' is not a read consistency level.", "stale:500ms", "get", "a", "--read", "fresh");
        assertUsageError(
                "'stale:5y' is not a read consistency level.", "stale:500ms", "get", "a", "--read", "stale:5y");
        assertUsageError("'stale:0' is not a read consistency level.", "stale:500ms", "get", "a", "--read", "stale:0");
        assertUsageError("There is no node 'n9'.", "leader-of:KEY", "get", "a", "--from", "n9");
        assertUsageError(
                "A write is acknowledged by the quorum or by the leader, not by 'me'.",
                "",
                "put",
                "a",
                "1",
                "--ack",
                "me");
        String quorum = " needs --ack quorum: the leader alone can't know yet whether it applies.";
        assertUsageError("A cas" + quorum, "--ack leader", "cas", "a", "1", "2", "--ack", "leader");
        assertUsageError(
                "A write with --if-version" + quorum, "", "put", "a", "1", "--if-version", "1", "--ack", "leader");
        assertUsageError("A delete with --must-exist" + quorum, "", "delete", "a", "--must-exist", "--ack", "leader");
        assertSucceeds("", "", "cas", "a", "1", "2", "--ack", "quorum");
    }

    @Test
    void demosAreListedAndUnknownNameGetsSuggestion() {
        assertThat(kv.run("demo", "--no-header")).isZero();
        assertThat(kv.out().lines().map(line -> line.split("\t")[0])).containsExactly("stale", "lost-write", "lease");
        assertUsageError("There is no demo 'stael'. Did you mean 'stale'?", "kvctl demo", "demo", "stael");
    }

    @Test
    @Tag("ci")
    void benchAndCheckSupportWeakerConsistency() throws IOException {
        String[] bench = {
            "bench",
            "--ops",
            "50",
            "--warmup",
            "0",
            "--read",
            "stale:2s",
            "--from",
            "each",
            "--ack",
            "leader",
            "-o",
            "json"
        };
        assertThat(kv.run(bench)).as(kv.err()).isZero();
        assertThat(kv.out()).contains(",\"fill\":false,\"read\":\"stale:2000ms\",\"ack\":\"leader\",");

        Path history = dir.resolve("history.jsonl");
        assertThat(kv.run(
                        "check",
                        "run",
                        "--for",
                        "5s",
                        "--read",
                        "stale",
                        "--min-ops",
                        "10",
                        "--history",
                        history.toString()))
                .as(kv.err())
                .isZero();
        assertThat(kv.out()).contains("\nok\t");
        Files.writeString(history, """
                {"process":1,"kind":"put","key":"k","argument":"x","startNs":0,"endNs":10,"outcome":"done","version":1}
                {"process":1,"kind":"put","key":"k","argument":"y","startNs":20,"endNs":30,"outcome":"done","version":2}
                {"process":2,"kind":"get","key":"k","startNs":900000000,"endNs":900000001,"outcome":"done","value":"x","version":1}
                """);
        assertThat(kv.run("check", history.toString())).isEqualTo(11);
        assertThat(kv.run("check", history.toString(), "--read", "stale")).isZero();
        assertThat(kv.run("check", history.toString(), "--read", "stale:1s")).isZero();
        Path page = dir.resolve("page.html");
        assertThat(kv.run("check", history.toString(), "--read", "stale:500ms", "--report", page.toString()))
                .isEqualTo(11);
        assertThat(kv.out()).contains("a read missed a write that is older than the staleness limit");
        assertThat(Files.readString(page)).contains("staleness guarantee violated");
    }
}
