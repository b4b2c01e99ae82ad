package kvctl.e2e.security;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import kvctl.cluster.local.ClusterDir;
import kvctl.e2e.KvctlRunner;
import kvctl.ops.syntax.ClusterEffect;
import kvctl.ops.syntax.CommandInfo;
import kvctl.ops.syntax.CommandTable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs every command that changes something with the read token, as a user on another machine would. */
final class ReadTokenIT {
    private static final String REFUSED = """
            put k 2; append k 2; delete k; cas k 1 2; incr k; ttl k 1m; persist k; txn put k 2
            import DIR/keys.tsv; explain put k 2; explain append k 2; partition n1; isolate n1; cut n1-n2; delay n1 1ms
            drop n1 1%; clog n1; duplicate n1 1%; reorder n1 1%; disk n1 full; clock n1 +1s
            campaign g1 n3; snapshot g1; heal; mend; check run --for 2s; check start; nemesis start --faults cut
            nemesis run --faults cut --for 2s
            bench --ops 100; slow 2; demo stale; backup DIR/b; restore DIR/backup --missing
            replica add g2 n3; replica remove g1 n3 --yes; replica move g2 n2 n3; transfer g2 n2; join g3; leave g2
            move 0 g2; migrate pause; migrate resume; migrate slow 1s; migrate throttle 1MiB/s; node remove n3 --yes
            lesson commit --auto; migrate cancel
            """;

    /** These commands act on local processes and files, need an external program or a terminal, or only group other commands. */
    private static final String UNAFFECTED =
            "(cluster|checkpoint|topology)( .*)?|kill|stop|start|restart|pause|resume|setup|record|edit|client|send|throttle|verify|node( (add|replace|run))?|check( stop)?|nemesis( stop)?|explain( join)?|replica|migrate|bench compare|rebalance";

    @TempDir
    Path temp;

    @Test
    void refusedCommandsExitWith9AndNameTheToken() throws Exception {
        KvctlRunner owner = new KvctlRunner(temp.resolve("owner"));
        Path tokens = temp.resolve("tokens");
        for (String role : List.of("admin", "data", "read")) {
            ClusterDir.writeAtomically(
                    tokens.resolve(role + ".token"), role.repeat(8).getBytes(StandardCharsets.UTF_8));
        }
        Path topology = Files.writeString(
                temp.resolve("t.yaml"),
                "nodes: 3\ngroups: {g1: [n1, n2, n3], g2: [n1, n2]}\nnode: {faults: true}\ntokens: tokens\nbase_port: "
                        + owner.basePort());
        Files.writeString(temp.resolve("keys.tsv"), "key\tvalue\nk\t2\n");
        Set<String> tested = new HashSet<>();
        List<String> problems = new ArrayList<>();
        try {
            owner.startCluster("-f", topology.toString());
            prepareCluster(owner);
            KvctlRunner reader = new KvctlRunner(temp.resolve("reader"));
            for (String line : REFUSED.replace("DIR", temp.toString()).strip().split("; |\n", -1)) {
                if (line.startsWith("demo")) {
                    owner.run("heal").assertSuccess(); // Until here, heal and mend had a fault to remove.
                } else if (line.startsWith("lesson")) {
                    owner.run("leave", "g2", "--wait").assertSuccess(); // A lesson needs a group of three nodes.
                } else if (line.equals("migrate cancel")) {
                    owner.run("-e", "migrate pause", "-e", "join g4 n1 --no-wait")
                            .assertSuccess();
                }
                tested.add(CommandTable.lookup(line.split(" ")).fullName());
                List<String> args = new ArrayList<>(
                        List.of("-c", "127.0.0.1:" + owner.basePort(), "--token-file", tokens + "/read.token"));
                args.addAll(line.matches("(check|nemesis) start.*") ? List.of("-e", line) : List.of(line.split(" ")));
                KvctlRunner.CommandResult result = reader.run(args.toArray(String[]::new));
                if (result.code() != 9 || !result.err().matches("(?s).*hint: [^\n]*token.*")) {
                    problems.add(line + " exited with " + result.code() + ": " + result.err());
                }
            }
            reader.runInSubprocess(
                            "-c",
                            "127.0.0.1:" + owner.basePort(),
                            "--token-file",
                            tokens + "/read.token",
                            "lock",
                            "l",
                            "--",
                            "true")
                    .assertExitCode(9);
            tested.add("lock");
            assertThat(owner.run("get", "k").out()).isEqualTo("1");
        } finally {
            owner.cleanUp();
        }
        assertThat(problems).isEmpty();
        assertThat(CommandTable.helpGroups().stream()
                        .flatMap(group -> group.commands().stream())
                        .flatMap(name -> Stream.concat(
                                Stream.of(CommandTable.lookup(name)), CommandTable.subcommandsOf(name).stream()))
                        .filter(row -> row.effect() != ClusterEffect.READS)
                        .map(CommandInfo::fullName))
                .allMatch(name -> tested.contains(name) || name.matches(UNAFFECTED));
    }

    private void prepareCluster(KvctlRunner owner) throws Exception {
        owner.run(
                        "-e",
                        "put k 1",
                        "-e",
                        "backup " + temp.resolve("backup"),
                        "-e",
                        "duplicate n1 1%",
                        "-e",
                        "transfer g1 n1",
                        "-e",
                        "transfer g2 n1")
                .assertSuccess();
    }
}
