package kvctl.cli.core.diagnosis;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import kvctl.Rounds;
import kvctl.cli.SimulatedShell.CommandResult;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;
import kvctl.sim.SeedRange;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Compares what kvctl says about generated broken clusters with what is true of them. See
 * {@link SeedRange#fromProperties} for how to select other seeds.
 */
class DiagnosisTruthTest {
    private static final String COMMAND = "kvctl -c \\S+ ";
    private static final Pattern REMEDY = Pattern.compile("'" + COMMAND + "([^']+)'(?=[^.]* (restores|lets) the)");
    private static final Pattern UNDO = Pattern.compile("undo: " + COMMAND + "(.+)");

    @TempDir
    private Path home;

    private BrokenCluster cluster;
    private int keyNumber;

    /** The keys of the puts that have been reported as not written. */
    private final List<String> unwritten = new ArrayList<>();

    static LongStream seeds() {
        return SeedRange.fromProperties(System.getProperties(), Rounds.QUICK ? 15 : 200)
                .seeds();
    }

    @ParameterizedTest
    @MethodSource("seeds")
    @ValueSource(
            longs = {
                482, // The network fails around a node that is in no group.
                1516 // Two nodes are connected only through a full one.
            })
    void whatKvctlSaysAboutABrokenClusterIsTrue(long seed) {
        try (BrokenCluster broken = new BrokenCluster(seed, home)) {
            cluster = broken;
            try {
                checkCluster();
            } catch (AssertionError e) {
                throw new AssertionError(e.getMessage() + "\n" + broken.transcript, e);
            }
        }
    }

    private void checkCluster() {
        Diagnosis diagnosis = cluster.kvctl.diagnose();
        checkNodes(diagnosis);
        assertThat(String.join(" ", new DiagnosisText(diagnosis, "").causes()).contains("Check the network"))
                .as("a failure of the network is mentioned")
                .isEqualTo(countBrokenLinks(diagnosis) > 0);
        String availability = new DiagnosisText(diagnosis, "").availability();
        if (availability.contains("moves are paused")) {
            assertThat(new DiagnosisText(diagnosis, "").causes()).anyMatch(line -> line.endsWith("migrate resume"));
        }
        TerminalViews.checkAgreement(cluster, diagnosis);
        Map<Integer, CommandResult> failures = checkAvailabilityPredictsPuts(diagnosis);
        if (!failures.isEmpty()) {
            assertThat(availability).doesNotContain("All keys are available");
            List<Integer> shards = List.copyOf(failures.keySet());
            int shard = shards.get(cluster.random().nextInt(shards.size()));
            checkHintRepairs(diagnosis, shard, failures.get(shard));
        }
        checkUndoRestoresHealth();
        for (String key : unwritten) {
            assertThat(cluster.run("get " + key).code())
                    .as("exit code of get %s", key)
                    .isEqualTo(3);
        }
    }

    private void checkNodes(Diagnosis diagnosis) {
        for (NodeDiagnosis node : diagnosis.nodes()) {
            assertThat(node.condition() == NodeCondition.DOWN)
                    .as("%s", node)
                    .isEqualTo(cluster.down.contains(node.name()));
            assertThat(node.condition() == NodeCondition.PAUSED)
                    .as("%s", node)
                    .isEqualTo(cluster.paused.contains(node.name()));
        }
    }

    /** Writes to one shard of each group, and to a shard that is moving. Returns the failed puts by shard. */
    private Map<Integer, CommandResult> checkAvailabilityPredictsPuts(Diagnosis diagnosis) {
        ShardMap map = diagnosis.map();
        Map<Integer, CommandResult> failures = new LinkedHashMap<>();
        List<Integer> tested = new ArrayList<>();
        for (int shard = 0; shard < map.shardGroups().length; shard++) {
            GroupDiagnosis group = diagnosis.group(map.shardGroups()[shard]);
            boolean isMoving = map.taker(shard) != null;
            if (isMoving || !tested.contains(group.group().groupId())) {
                assertThat(group.state())
                        .as("%s once it has settled", group)
                        .isNotEqualTo(GroupDiagnosis.State.ELECTING);
                CommandResult put = put(shard);
                if (put.code() != 0) {
                    failures.put(shard, put);
                }
                if (!isMoving) {
                    tested.add(group.group().groupId());
                    assertThat(put.code() == 0)
                            .as("a put to %s succeeds", group)
                            .isEqualTo(!group.needsRepair());
                }
            }
        }
        return failures;
    }

    private CommandResult put(int shard) {
        int shardCount = cluster.kvctl.cluster().map().shardGroups().length;
        String key = Stream.generate(() -> "k" + ++keyNumber)
                .filter(each -> Shards.forKey(each.getBytes(UTF_8), shardCount) == shard)
                .findFirst()
                .orElseThrow();
        CommandResult put = cluster.run("put " + key + " 1");
        if (put.code() == 6) {
            assertThat(put.err()).startsWith("Outcome unknown");
        } else if (put.code() != 0) {
            assertThat(put.err()).startsWith("Not written. '" + key + "' is ");
            unwritten.add(key);
        }
        return put;
    }

    /** Runs one of the commands that the error recommends, and checks that the same put then succeeds. */
    private void checkHintRepairs(Diagnosis before, int shard, CommandResult failure) {
        List<String> remedies = REMEDY.matcher(failure.err().replaceAll("\\s+", " "))
                .results()
                .map(match -> match.group(1))
                .toList();
        if (remedies.isEmpty()) {
            assertThat(cluster.hasBrokenLinks()).as("no command is recommended").isTrue();
            return;
        }
        String remedy = remedies.get(cluster.random().nextInt(remedies.size()));
        cluster.run(remedy);
        cluster.kvctl.cluster().runFor(BrokenCluster.SETTLE_MS);
        CommandResult retry = put(shard);
        Diagnosis after = cluster.kvctl.diagnose();
        // A failure of the network cannot be seen behind a fault on the same link, or while one end is down.
        boolean hasRevealedFailure = cluster.hasBrokenLinks() && countBrokenLinks(after) > countBrokenLinks(before);
        if (after.map().taker(shard) == null && !hasRevealedFailure) {
            assertThat(retry.code()).as("exit code of a put after '%s'", remedy).isZero();
        }
    }

    private static long countBrokenLinks(Diagnosis diagnosis) {
        return diagnosis.nodes().stream()
                .flatMap(node -> node.unreachablePeers().stream()
                        .filter(peer -> diagnosis.network().isBroken(node.nodeId(), peer)))
                .count();
    }

    private void checkUndoRestoresHealth() {
        cluster.repairLinks();
        // A resumed or started node reports the faults that the others could not know of.
        for (int round = 0; round < 3; round++) {
            String causes = String.join("\n", cluster.kvctl.describeDiagnosis().causes());
            cluster.transcript.append(causes).append('\n');
            for (MatchResult undo : UNDO.matcher(causes).results().toList()) {
                cluster.run(undo.group(1));
            }
        }
        cluster.kvctl.cluster().runFor(BrokenCluster.SETTLE_MS);
        assertThat(cluster.kvctl.diagnose().isHealthy())
                .as("healthy after every undo")
                .isTrue();
        cluster.run("migrate resume").assertSuccess();
        cluster.run("wait migrated").assertSuccess();
    }
}
