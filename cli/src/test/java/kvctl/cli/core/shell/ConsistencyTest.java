package kvctl.cli.core.shell;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import kvctl.cli.AtFakeNode;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests the options that request weaker consistency, and that the output reports the guarantee that was actually
 * provided.
 */
final class ConsistencyTest extends AtFakeNode {
    private static final String STALE = "stale: solo as of index 1, term 3, last contact with the leader 84 ms ago\n";

    @BeforeEach
    void putAKey() {
        kv.run("put", "a", "1");
    }

    private void assertRun(String out, String err, String... words) {
        assertThat(kv.run(words)).as(kv.err()).isZero();
        assertThat(kv.out()).isEqualTo(out);
        assertThat(kv.err()).isEqualTo(err);
    }

    private void assertUsage(String message, String hint, String... words) {
        assertThat(kv.run(words)).isEqualTo(2);
        assertThat(kv.err()).startsWith(message + "\n").contains(hint);
    }

    @Test
    void C10_aStaleReadSaysWhatItStandsOn() {
        assertRun("1", "", "get", "a", "--read", "stale");
        assertRun("1", "", "get", "a", "--read", "linearizable", "--from", "solo");
        // This selects a single node, because the comma is part of the quoted key.
        assertRun("1", "", "get", "a", "--from", "leader-of:'a,b'");
        kv.run("get", "a", "--read", "stale:500ms", "-o", "json");
        assertThat(kv.out())
                .endsWith(",\"index\":1,\"read\":\"stale\",\"node\":\"solo\",\"term\":3,\"heard_ms\":84}\n");
        kv.run("scan", "--read", "stale", "--from-node", "solo", "-o", "json");
        assertThat(kv.out()).endsWith(",\"more\":false,\"read\":\"stale\",\"heard_ms\":84}\n");

        kv.onTerminal();
        assertRun("1\n", STALE, "get", "a", "--read", "stale");
        assertRun("1\n", "", "get", "a");
        assertRun("1\n", "", "get", "a", "--read", "linearizable");
        assertRun(
                "1\n",
                STALE.replace("stale", "lease").replace("the leader", "a majority"),
                "get",
                "a",
                "--read",
                "lease");
        assertRun("1\n", STALE, "scan", "--count", "--read", "stale");
        assertThat(kv.run("get", "nobody", "--read", "stale")).isEqualTo(3);
        assertThat(kv.err()).startsWith(STALE);
    }

    @Test
    void aWriteThatMayBeLostSaysSo() {
        assertRun("", "", "put", "a", "2", "--ack", "leader");
        kv.run("put", "a", "2", "--ack", "leader", "-o", "json");
        assertThat(kv.out())
                .contains("\"changed\":true,\"version\":null,")
                .endsWith(",\"index\":3,\"ack\":\"leader\",\"node\":\"solo\",\"term\":3,\"may_be_lost\":true}\n");
        kv.onTerminal();
        String lost =
                "ok  on the disk of solo alone (index %d): it is lost if another node takes over before it has a copy\n";
        assertRun(lost.formatted(4), "", "append", "a", "2", "--ack", "leader");
        assertRun(lost.formatted(5), "", "delete", "a", "--ack", "leader");
        assertRun("ok  version 6\n", "", "put", "a", "2", "--ack", "quorum");
    }

    @Test
    void theEnvironmentSaysHowConsistent() {
        kv.env.put("KVCTL_READ", "stale");
        kv.env.put("KVCTL_ACK", "leader");
        kv.onTerminal();
        assertRun("1\n", STALE, "get", "a");
        assertRun("1\n", "", "get", "a", "--read", "linearizable");
        kv.run("put", "a", "2");
        assertThat(kv.out()).contains("on the disk of solo alone");
        assertRun("ok  version 3\n", "", "put", "a", "3", "--if-version", "2");
        assertRun("ok  version 4\n", "", "delete", "a", "--must-exist");
        kv.env.put("KVCTL_READ", "fresh");
        assertUsage("'fresh' is not a way to read.", "hint: linearizable, lease, stale", "get", "a");
    }

    @Test
    void wrongWordsAreExplained() {
        assertUsage("'fresh' is not a way to read.", "stale:500ms", "get", "a", "--read", "fresh");
        assertUsage("'stale:5y' is not a way to read.", "stale:500ms", "get", "a", "--read", "stale:5y");
        assertUsage("'stale:0' is not a way to read.", "stale:500ms", "get", "a", "--read", "stale:0");
        assertUsage("There is no node 'n9'.", "leader-of:KEY", "get", "a", "--from", "n9");
        assertUsage(
                "A write is acknowledged by the quorum or by the leader, not by 'me'.",
                "",
                "put",
                "a",
                "1",
                "--ack",
                "me");
        String quorum = " needs --ack quorum: the leader alone can't know yet whether it applies.";
        assertUsage("A cas" + quorum, "--ack leader", "cas", "a", "1", "2", "--ack", "leader");
        assertUsage("A write with --if-version" + quorum, "", "put", "a", "1", "--if-version", "1", "--ack", "leader");
        assertUsage("A delete with --must-exist" + quorum, "", "delete", "a", "--must-exist", "--ack", "leader");
        assertRun("", "", "cas", "a", "1", "2", "--ack", "quorum");
    }

    @Test
    void demosAreListedAndAWrongNameIsExplained() {
        assertThat(kv.run("demo", "--no-header")).isZero();
        assertThat(kv.out().lines().map(line -> line.split("\t")[0])).containsExactly("stale", "lost-write", "lease");
        assertUsage("There is no demo 'stael'. Did you mean 'stale'?", "kvctl demo", "demo", "stael");
    }

    @Test
    void loadsCanAskForLessToo() throws IOException {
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
        assertThat(kv.out()).contains("a write that is older than the limit is missing in what was read");
        assertThat(Files.readString(page)).contains("older than promised");
    }
}
