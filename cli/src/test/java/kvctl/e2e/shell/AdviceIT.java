package kvctl.e2e.shell;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import kvctl.TestSet;
import kvctl.cli.Suggestions;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.KvctlRunner.CommandResult;
import kvctl.ops.syntax.Tokenizer;
import kvctl.text.ExitCode;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Provokes errors and diagnoses on the cluster {@code lab}, and runs every command that they suggest, while another cluster is
 * the current one. A suggestion must succeed or lead on without a cycle, keep the data, and leave the other cluster alone.
 */
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
final class AdviceIT {
    /** Each line has the commands that set up a situation, the one whose advice is followed, and those that clean up. */
    private static final String SITUATIONS = """
            pause n4 > start n4
            stop n4 > pause n4
            > kill n4
            kill n4 > doctor
            > isolate n1
            > heal f99
            > clock n1 soon
            > disk n1 slow
            > partition 'n1 | n1'
            > throttle all 1KiB/s
            > slow 0
            > log n1
            > move 99 g1
            > move g1 g2 > wait migrated
            > move g1 n2 > wait migrated; replica move g1 n4 n1 --wait
            > transfer g1 n4 > wait migrated; replica remove g1 n4 --yes --wait
            > campaign g1 n4
            > query 0
            > join g3 n1 n2 n3 > wait migrated
            migrate pause; join g3 n1 n2 n3 --no-wait > join g4 n1 > migrate resume; wait migrated; leave g3 --wait
            > migrate slow 2m > migrate resume
            > delete --prefix ''
            > put greeting good morning
            put count "1\\n" > incr count
            > export
            > checkpoint list
            > checkpoint save NAME
            > checkpoint restore missing > checkpoint delete NAME --yes
            > checkpoint save NAME > checkpoint delete NAME --yes
            kill n4 > checkpoint save NAME
            backup FILE > restore FILE > cluster down NEW --purge --yes; cluster use other
            > expect-error never get city
            kill n1 n2 > put street Janpath --timeout 1s
            kill n1 n2 > get city --timeout 1s
            kill n4 > cluster verify --timeout 1s
            pause n4 > faults --timeout 1s
            transfer g1 n1; slow 1000; kill n1; sleep 1s > status
            > cluster down > cluster use other
            cluster down > get city > cluster use other
            > cluster up lab --no-repl > cluster up lab --detach; cluster use other
            > node add n5 --empty > wait migrated; leave g3 --wait
            > leave n5
            """;

    /** CI runs only the first situations, because each one leaves the cluster to the next. */
    private static final int CI_SITUATIONS = 30;

    /** The values that a user would put in place of the placeholders. {@code FILE} is a new file in each situation. */
    private static final Map<String, String> PLACEHOLDERS = Map.of(
            "NAME", "before", "NEW", "copy", "GROUP", "g1", "SHARD", "0", "FROM", "n1", "TO", "n4", "LINK", "n1-n2");

    /** The kinds of suggestions that no situation here leads to, by the reason. */
    private static final Map<String, String> REASONS = Map.of(
            "It is an example of the syntax, or one step in a list that the user adapts.",
            "bench, bench compare, cas, check, check run, check start, cluster run, delete, demo, drop, export, import, isolate, lock, nemesis run, nemesis start, stop, topology init",
            "It needs TLS, several machines, failure domains or two releases.",
            "cluster certs, cluster restart, node add, node run, rebalance, topology export",
            "It needs a lost or corrupt disk, a stray process or an interrupted command.",
            "checkpoint list, cluster clean, cluster recover, cluster status, mend, node replace, restart, restore",
            "It needs nodes that keep their data in memory.",
            "kill",
            "It follows a failed simulation or a failed test of an external program.",
            "simulate, timeline, verify",
            "It is interactive, runs until it is stopped, or is only shown on a terminal.",
            "cluster list, cluster use, doctor, lesson, migrate slow, migrate throttle, ui, watch",
            "It follows an unknown outcome or a missed election, which depend on timing.",
            "campaign, get, transfer");

    private static final Set<String> CLUSTERLESS_KINDS = Set.of("help", "cluster use", "cluster list");
    private static final Set<String> FOLLOWED = new TreeSet<>();

    @TempDir
    private static Path home;

    private static KvctlRunner kvctl;
    private static String otherState;

    @TempDir
    private Path temp;

    private final StringBuilder transcript = new StringBuilder();

    @BeforeAll
    static void startClusters() throws Exception {
        kvctl = new KvctlRunner(home);
        Path file = Files.writeString(
                home.resolve("lab.yaml"),
                "{ base_port: " + kvctl.basePort()
                        + ", nodes: 4, shards: 4, groups: { g1: [n1, n2, n3], g2: [n1, n2, n4] } }");
        kvctl.startCluster("-f", file.toString());
        kvctl.run("put", "city", "Delhi").assertSuccess();
        kvctl.run("cluster", "up", "--detach", "--name", "other", "--nodes", "1", "--base-port", "auto")
                .assertSuccess();
        otherState = captureOtherCluster();
    }

    @AfterAll
    static void stopClusters() throws Exception {
        kvctl.cleanUp();
    }

    private static String captureOtherCluster() throws Exception {
        return kvctl.run("-c", "other", "-e", "keys", "-e", "faults", "-e", "query", "-e", "checkpoint list")
                        .assertSuccess()
                        .out()
                + kvctl.clusterDir("other").run("n1");
    }

    static Stream<String> situations() {
        return SITUATIONS.lines().limit(TestSet.IS_SOAK ? Long.MAX_VALUE : CI_SITUATIONS);
    }

    @ParameterizedTest
    @MethodSource("situations")
    @Order(1)
    void adviceWorksWhenPasted(String situation) throws Exception {
        String[] parts = (situation + " > ").split(" ?> ", -1);
        try {
            runAll(parts[0]);
            CommandResult result = runOnLab("-o table " + parts[1]);
            assertThat(findSuggestions(result)).as("%s", transcript).isNotEmpty();
            followAll(result, List.of(parts[1]));
        } finally {
            runAll(parts[2]);
            runOnLab("mend");
        }
        assertThat(runOnLab("get city").out()).as("%s", transcript).isEqualTo("Delhi");
        assertThat(captureOtherCluster()).as("%s", transcript).isEqualTo(otherState);
    }

    @Test
    @Order(2)
    @Tag("soak")
    void everyKindOfSuggestionIsFollowedOrHasAReason() throws Exception {
        Set<String> kinds = Suggestions.findKindsInSources();
        List<String> excused = REASONS.values().stream()
                .flatMap(names -> Stream.of(names.split(", ")))
                .toList();
        System.out.println(
                FOLLOWED.size() + " kinds of suggestions were followed, and " + excused.size() + " have a reason");
        assertThat(kinds).containsAll(excused).allMatch(kind -> FOLLOWED.contains(kind) || excused.contains(kind));
    }

    private static List<List<String>> findSuggestions(CommandResult result) {
        return Suggestions.findInOutput(result.out() + "\n" + result.err());
    }

    /** Follows the suggestions in a result, given the commands that have led to it. */
    private void followAll(CommandResult result, List<String> chain) throws Exception {
        for (List<String> args : findSuggestions(result)) {
            String kind = Suggestions.kindOf(args);
            String line = String.join(" ", args).replaceFirst("^-c lab ", "");
            assertThat(chain).as("a cycle in%n%s", transcript).doesNotContain(line);
            if (!CLUSTERLESS_KINDS.contains(kind) && !args.contains("NEW")) {
                assertThat(args).as("the cluster in%n%s", transcript).contains("lab");
            }
            // A user would leave the REPL of 'cluster up' open.
            CommandResult next =
                    run(kind.equals("cluster up") && !args.contains("-d") ? append(args, "--detach") : args);
            FOLLOWED.add(kind);
            // A command that would destroy something has announced it if it waits for a confirmation.
            if (next.code() != 0
                    && next.code() != ExitCode.NOT_FOUND.code()
                    && !next.err().contains("--yes")) {
                assertThat(findSuggestions(next))
                        .as("a dead end in%n%s", transcript)
                        .isNotEmpty();
                followAll(next, append(chain, line));
            }
        }
    }

    private static List<String> append(List<String> words, String last) {
        return Stream.concat(words.stream(), Stream.of(last)).toList();
    }

    private void runAll(String lines) throws Exception {
        for (String line : lines.isEmpty() ? new String[0] : lines.split("; ", -1)) {
            assertThat(runOnLab(line).code()).as("%s", transcript).isZero();
        }
    }

    private CommandResult runOnLab(String line) throws Exception {
        List<String> args = new ArrayList<>(
                line.contains("cluster down NEW") || line.contains("cluster use") ? List.of() : List.of("-c", "lab"));
        args.addAll(List.of(Tokenizer.tokenize(line).args()));
        return run(args);
    }

    private CommandResult run(List<String> args) throws Exception {
        String[] filledIn = args.stream()
                .map(arg -> arg.equals("FILE") ? temp.resolve("file").toString() : PLACEHOLDERS.getOrDefault(arg, arg))
                .toArray(String[]::new);
        CommandResult result = kvctl.run(filledIn);
        transcript
                .append("$ ")
                .append(String.join(" ", filledIn))
                .append('\n')
                .append(result.out())
                .append(result.err());
        return result;
    }
}
