package kvctl.ops.diagnosis;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import kvctl.TestSet;
import kvctl.cli.SimulatedShell;
import kvctl.cli.SimulatedShell.CommandResult;
import kvctl.cluster.local.NodeRun;
import kvctl.node.health.GroupDiagnosis;
import kvctl.node.health.NodeCondition;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.MigrationPhase;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;
import kvctl.sim.SeedRange;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/**
 * Compares what kvctl says about generated broken clusters with what a put and a get in every shard do. See
 * {@link SeedRange#fromProperties} for how to select other seeds.
 */
class DiagnosisTruthTest {
    private static final int SOAK_SEEDS = 200;
    private static final String COMMAND = "kvctl -c \\S+ ";
    private static final Pattern REMEDY = Pattern.compile("'" + COMMAND + "([^']+)'(?=[^.]* (restores|lets) the)");

    private static final Pattern ELECTION_RESULT =
            Pattern.compile("(n\\d) (has won|has not won|has a majority in) term (\\d+)");
    private static final Pattern SUGGESTED_CAMPAIGN = Pattern.compile("hint: " + COMMAND + "(campaign (\\w+) \\w+)");
    private static final Pattern NAMED_CAUSES = Pattern.compile("Requests[^.]* wait or fail because of ('.*?')\\.");

    /** The conditions that need a slow start, or the handshake between real nodes. {@code NodeConditionsIT} has them. */
    private static final EnumSet<NodeCondition> CONDITIONS_OF_REAL_PROCESSES =
            EnumSet.of(NodeCondition.STARTING, NodeCondition.NEW, NodeCondition.WIPED, NodeCondition.FOREIGN);

    /** The ingredients that the seeds of this run have used. */
    private static final Set<Object> INGREDIENTS = new HashSet<>();

    private static int seedCount;

    @TempDir
    private Path home;

    private BrokenCluster cluster;
    private int keyNumber;

    /** The keys of the puts that have been reported as not written. */
    private final List<String> unwritten = new ArrayList<>();

    static LongStream seeds() {
        return SeedRange.fromProperties(System.getProperties(), TestSet.IS_SOAK ? SOAK_SEEDS : 30)
                .seeds();
    }

    @AfterAll
    static void seedsHaveUsedEveryKindOfFailure() {
        if (seedCount >= SOAK_SEEDS) {
            assertThat(INGREDIENTS)
                    .containsAll(EnumSet.complementOf(CONDITIONS_OF_REAL_PROCESSES))
                    .containsAll(EnumSet.complementOf(EnumSet.of(NodeRun.State.NEW)))
                    .containsAll(FaultCommands.KINDS)
                    .contains((Object[]) MigrationPhase.values())
                    .contains((Object[]) HiddenNodes.values())
                    .contains((Object[]) BrokenCluster.Situation.values())
                    .containsAll(IntStream.rangeClosed(BrokenCluster.MIN_NODES, BrokenCluster.MAX_NODES)
                            .boxed()
                            .toList());
        }
    }

    @Test
    void everyFaultCanBeGenerated() {
        assertThat(FaultCommands.KINDS)
                .allSatisfy(kind -> assertThat(FaultCommands.of(kind)).isNotEmpty());
    }

    @Test
    void moveToAnIsolatedLeaderIsNotReportedAsQueued() {
        try (SimulatedShell kvctl = new SimulatedShell(1, 3, home)) {
            // With slow clocks, n2 does not step down, and n3 votes for no successor.
            Stream.of(
                            "join g2 n2 n1 n3 --wait",
                            "transfer controller n1",
                            "transfer g1 n1",
                            "transfer g2 n2",
                            "clock n2,n3 rate 0.01",
                            "isolate n2",
                            "move 0 g2 --no-wait --yes")
                    .forEach(command -> kvctl.run(command).assertSuccess());
            assertThat(kvctl.run("migrations").out()).contains("the leader of g2");
        }
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void whatKvctlSaysAboutABrokenClusterIsTrue(long seed) throws IOException {
        try (BrokenCluster broken = new BrokenCluster(seed, home)) {
            cluster = broken;
            seedCount++;
            INGREDIENTS.addAll(broken.ingredients);
            try {
                checkCluster();
            } catch (AssertionError e) {
                throw new AssertionError("seed " + seed + ": " + e.getMessage() + "\n" + broken.transcript, e);
            }
        }
    }

    private void checkCluster() throws IOException {
        Diagnosis diagnosis = cluster.observer.diagnose();
        checkNodes(diagnosis);
        checkCampaignReport();
        if (cluster.isSteady()) {
            TerminalViews.checkAgreement(cluster, diagnosis);
        }
        Map<String, String> views = new LinkedHashMap<>();
        views.put("top or the web UI", LiveViews.check(cluster, diagnosis));
        for (String command : List.of("doctor", "faults", "shards", "migrations", "status")) {
            CommandResult result = cluster.observe(command);
            views.put(command, result.out() + result.err());
        }
        if (cluster.prediction != null) {
            views.put("the prediction", cluster.prediction);
        }
        JsonNode json = new ObjectMapper()
                .readTree(cluster.observer.run("status -o json").assertSuccess().out());
        Map<Integer, Integer> canLoseMetrics = readCanLoseMetrics();
        ShardMap map = cluster.kvctl.diagnose().map();
        ShardProbe probe = ShardProbe.run(cluster.kvctl.cluster());
        cluster.transcript.append(probe).append('\n');
        Promises promises = new Promises(cluster, map, probe);
        views.forEach(promises::checkText);
        new SideStatements(cluster, probe).check(views);
        promises.checkStatusJson(json);
        if (cluster.prediction != null && cluster.prediction.startsWith("{")) {
            new ObjectMapper().readTree(cluster.prediction).path("rows").forEach(promises::checkLostMajorities);
        }
        canLoseMetrics.forEach((groupId, canLose) -> promises.checkCanLose("the metric", groupId, canLose));
        checkCausesAreMentioned(diagnosis, map, views);
        checkColocatedClient();
        promises.checkTolerance(views.get("status"));
        checkSlowMotionAdvice(views.get("status").replaceAll("\\s+", " "), diagnosis);
        if (!probe.failedPuts().isEmpty()) {
            checkHintRepairs(cluster.pickOne(probe.failedPuts()));
        }
        checkUndoRestoresHealth();
        for (String key : unwritten) {
            assertThat(cluster.run("get " + key).code())
                    .as("exit code of get %s", key)
                    .isEqualTo(3);
        }
    }

    /** Checks the reported results against the leader that g1 has once all votes have arrived. */
    private void checkCampaignReport() {
        for (MatchResult result :
                ELECTION_RESULT.matcher(cluster.campaignReport).results().toList()) {
            NodeStatus status = cluster.kvctl
                    .cluster()
                    .look(List.of(result.group(1)), 1_000)
                    .answers()
                    .get(result.group(1));
            boolean leads = status.replicas().stream()
                    .anyMatch(replica -> replica.groupId() == 1
                            && replica.is(Role.LEADER)
                            && replica.term() == Long.parseLong(result.group(3)));
            assertThat(leads).as(result.group()).isEqualTo(!result.group(2).equals("has not won"));
        }
    }

    /** Follows a suggested campaign, or removes the faults that are blamed for a missing leader. Either must produce one. */
    private void checkSlowMotionAdvice(String status, Diagnosis diagnosis) {
        List<MatchResult> campaigns =
                SUGGESTED_CAMPAIGN.matcher(status).results().toList();
        boolean isStaged = cluster.transcript.indexOf("> slow 1000") >= 0;
        if (!isStaged || !cluster.hidden.isEmpty() || diagnosis.group(1).leaderId() != 0) {
            return;
        }
        assertThat(campaigns)
                .as("suggested campaigns")
                .anyMatch(campaign -> campaign.group(2).equals("g1"));
        String causes = NAMED_CAUSES
                .matcher(status)
                .results()
                .map(match -> match.group(1))
                .findFirst()
                .orElse("");
        if (causes.isEmpty() || cluster.random().nextBoolean()) {
            campaigns.forEach(campaign -> typeHint(campaign.group(1)));
        } else {
            diagnosis.faults().stream()
                    .filter(fault -> causes.contains(DiagnosisText.faultName(fault)))
                    .forEach(fault -> typeHint("heal " + fault.id()));
        }
        cluster.kvctl.cluster().runFor(BrokenCluster.SETTLE_MS);
        assertThat(cluster.kvctl.diagnose().group(1).leaderId())
                .as("the leader of g1 after the advice")
                .isNotZero();
    }

    /** Checks that {@code status} promises a client at a node exactly what that client gets. */
    private void checkColocatedClient() {
        List<String> running =
                cluster.nodes().stream().filter(cluster::isRunning).toList();
        if (cluster.hasTimingFaults() || cluster.hasBrokenLinks() || running.isEmpty()) {
            return;
        }
        String node = running.get(cluster.transcript.length() % running.size());
        cluster.run("client at " + node).assertSuccess();
        String status = cluster.run("status").out().replaceAll("\\s+", " ");
        cluster.run("client anywhere").assertSuccess();
        if (status.contains("All keys are available")) {
            assertThat(ShardProbe.run(cluster.kvctl.cluster(), node).hasNoFailure())
                    .as("requests succeed at %s", node)
                    .isEqualTo(!status.contains("That is for other clients"));
        }
    }

    private void checkNodes(Diagnosis diagnosis) {
        for (NodeDiagnosis node : diagnosis.nodes()) {
            INGREDIENTS.addAll(List.of(node.condition(), cluster.stateOf(node.name())));
            if (cluster.isRunning(node.name())) {
                assertThat(node.condition()).as("%s", node).isNotIn(NodeCondition.PAUSED, NodeCondition.DOWN);
            } else if (cluster.observer.equals(cluster.kvctl)) {
                boolean isPaused = cluster.stateOf(node.name()) == NodeRun.State.PAUSED;
                assertThat(node.condition()).isEqualTo(isPaused ? NodeCondition.PAUSED : NodeCondition.DOWN);
            }
            if (node.condition() == NodeCondition.CUT_OFF) {
                assertThat(diagnosis.groups())
                        .as("groups that %s leads", node)
                        .noneMatch(group -> group.leaderId() == node.nodeId());
            }
        }
    }

    /**
     * Returns the highest value of the metric for each group, which is what the alerting rules use. Each node computes it
     * from the peers that it reaches, and knows only its own faults, so under timing faults only leaderless groups count.
     */
    private Map<Integer, Integer> readCanLoseMetrics() {
        Diagnosis truth = cluster.kvctl.diagnose();
        Map<Integer, Integer> highest = new TreeMap<>();
        List<String> running =
                cluster.nodes().stream().filter(cluster::isRunning).toList();
        Collection<NodeStatus> statuses =
                cluster.kvctl.cluster().look(running, 1_000).answers().values();
        for (NodeStatus own : statuses) {
            List<NodeStatus> reached = statuses.stream()
                    .filter(peer -> truth.network().areConnected(own.nodeId(), peer.nodeId()))
                    .toList();
            List<FaultStatus> faults = truth.faults().stream()
                    .filter(fault -> own.faults().contains(fault.id()))
                    .toList();
            for (ShardMap.Group group : truth.map().groups()) {
                highest.merge(
                        group.groupId(),
                        GroupDiagnosis.of(group, truth.map(), reached, faults).marginSeenBy(own.nodeId()),
                        Math::max);
            }
        }
        highest.forEach((groupId, canLose) -> {
            if (statuses.stream()
                    .flatMap(status -> status.replicas().stream())
                    .noneMatch(replica -> replica.groupId() == groupId && replica.is(Role.LEADER))) {
                assertThat(canLose)
                        .as("the metric of group %d, which has no leader", groupId)
                        .isNotPositive();
            }
        });
        return cluster.hasTimingFaults() ? Map.of() : highest;
    }

    private void checkCausesAreMentioned(Diagnosis diagnosis, ShardMap mapAfterViews, Map<String, String> views) {
        String status = views.get("status").replaceAll("\\s+", " ");
        if (cluster.hidden.isEmpty()) {
            for (FaultStatus fault : cluster.kvctl.diagnose().faults()) {
                assertThat(status)
                        .as("the undo of %s", fault.description())
                        .containsPattern("heal( \\w+)* " + fault.id());
            }
        }
        if (diagnosis.map().moves() > 0 && mapAfterViews.moves() > 0) {
            assertThat(status).containsPattern("move of (shard|\\d+ shards)");
            assertThat(views.get("migrations")).doesNotContain("its turn");
        }
        if (!cluster.hasBrokenLinks()) {
            assertThat(status).doesNotContain("Check the network");
        } else if (countBrokenLinks(diagnosis) > 0) {
            assertThat(status).contains("Check the network");
        }
    }

    private CommandResult put(int shard) {
        String key =
                ShardProbe.keyIn(shard, cluster.kvctl.cluster().map().shardGroups().length, "k" + ++keyNumber + "-");
        CommandResult put = cluster.run("put " + key + " 1");
        if (put.code() == 6) {
            assertThat(put.err()).startsWith("Outcome unknown");
        } else if (put.code() != 0) {
            assertThat(put.err()).startsWith("Not written. '" + key + "' is ");
            unwritten.add(key);
        }
        return put;
    }

    /** Runs one of the commands that the error of a put recommends, and checks that the same put then succeeds. */
    private void checkHintRepairs(int shard) {
        Diagnosis before = cluster.kvctl.diagnose();
        CommandResult failure = put(shard);
        List<String> remedies = REMEDY.matcher(failure.err().replaceAll("\\s+", " "))
                .results()
                .map(match -> match.group(1))
                .toList();
        if (remedies.isEmpty()) {
            assertThat(cluster.hasBrokenLinks()
                            || failure.code() == 0
                            || failure.err().contains("undo: "))
                    .as("a command is recommended")
                    .isTrue();
            return;
        }
        String remedy = cluster.pickOne(remedies);
        typeHint(remedy);
        cluster.kvctl.cluster().runFor(BrokenCluster.SETTLE_MS);
        CommandResult retry = put(shard);
        Diagnosis after = cluster.kvctl.diagnose();
        // A failure of the network cannot be seen behind a fault on the same link, or while one end is down.
        boolean hasRevealedFailure = cluster.hasBrokenLinks() && countBrokenLinks(after) > countBrokenLinks(before);
        boolean wasQualified = failure.err().replaceAll("\\s+", " ").contains("unless the pause hides")
                && remedy.startsWith("resume")
                && countRules(after) > countRules(before);

        if (after.map().taker(shard) == null && !hasRevealedFailure && !wasQualified && !cluster.hasTimingFaults()) {
            assertThat(retry.code()).as("exit code of a put after '%s'", remedy).isZero();
        }
    }

    /** Runs a recommended command, which must succeed unless it names what else is in the way. */
    private void typeHint(String command) {
        CommandResult result = cluster.run(command);
        boolean isAnyPaused = cluster.nodes().stream().anyMatch(cluster.kvctl.cluster()::isPaused);
        if (!(isAnyPaused && result.err().contains("resume all"))
                && !(cluster.hasBrokenLinks() && result.err().contains("Check the network"))) {
            result.assertSuccess();
        }
    }

    private static int countRules(Diagnosis diagnosis) {
        return diagnosis.faults().stream()
                .mapToInt(fault -> fault.rules().size())
                .sum();
    }

    private static long countBrokenLinks(Diagnosis diagnosis) {
        return diagnosis.nodes().stream()
                .flatMap(node -> node.unreachablePeers().stream()
                        .filter(peer -> diagnosis.network().isBroken(node.nodeId(), peer)))
                .count();
    }

    private List<Suggestion> findRemedies() {
        return cluster.kvctl.describeDiagnosis().causeFinder().allExcept(List.of()).stream()
                .flatMap(cause -> cause.remedy().suggestions().stream())
                .toList();
    }

    private void checkUndoRestoresHealth() {
        cluster.repairLinks();
        // A resumed or started node reports the faults that the others could not know of.
        for (int round = 0; round < 3; round++) {
            cluster.transcript
                    .append(Text.join("\n", cluster.kvctl.describeDiagnosis().describeCauses()))
                    .append('\n');
            for (Suggestion undo : findRemedies()) {
                // An earlier command may have healed the same fault.
                if (findRemedies().contains(undo)) {
                    typeHint(undo.commandLine());
                }
            }
        }
        cluster.kvctl.cluster().runFor(BrokenCluster.SETTLE_MS);
        assertThat(cluster.run("faults").out()).as("after every undo").contains("The cluster is healthy.");
        assertThat(ShardProbe.run(cluster.kvctl.cluster()).hasNoFailure())
                .as("requests succeed after every undo")
                .isTrue();
        cluster.run("migrate resume").assertSuccess();
        cluster.run("wait migrated").assertSuccess();
    }
}
