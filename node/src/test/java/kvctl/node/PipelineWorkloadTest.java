package kvctl.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import kvctl.check.History;
import kvctl.check.Linearizability;
import kvctl.check.Operation;
import kvctl.check.Verdict;
import kvctl.client.KvClient;
import kvctl.protocol.Change;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs generated RESP and HTTP pipelines against three nodes under faults, and checks linearizability and
 * per-connection order. The random seed determines the commands and the faults, but not their timing. Use
 * {@code -Dkvctl.seed=N} to try another seed.
 */
@Tag("ci")
final class PipelineWorkloadTest {
    private static final String SETTINGS = "{ heartbeat: 50ms, election: 300ms, faults: true }\nanswer_within: 400ms";

    /** The number of pipelines that each client sends in a test phase in which the cluster is available. */
    private static final int PIPELINES_PER_PHASE = 20;

    /** The number of pipelines that each client sends in a phase in which some commands time out. */
    private static final int PIPELINES_PER_OUTAGE = 2;

    @TempDir
    Path directory;

    private TestCluster cluster;
    private KvClient admin;
    private TestFaultInjector injector;
    private PipelineWorkload workload;

    private enum Fault {
        DELAY_LINK,
        CUT_LINK,
        ISOLATE_LEADER,
        TRANSFER_LEADERSHIP,
        MOVE_SHARD
    }

    @Test
    void E13_generatedPipelinesKeepTheirOrderUnderFaults() throws Exception {
        runWorkloadAndCheckHistory(Long.getLong("kvctl.seed", 1));
    }

    @ParameterizedTest
    @ValueSource(longs = {2, 3, 4})
    @Tag("soak")
    void generatedPipelinesKeepTheirOrderWithMoreSeeds(long seed) throws Exception {
        runWorkloadAndCheckHistory(seed);
    }

    private void runWorkloadAndCheckHistory(long seed) throws Exception {
        List<Operation> operations = recordHistory(new SplittableRandom(seed));
        Verdict verdict = Linearizability.check(new History(operations));
        assertThat(verdict.kind()).as("seed %d: %s", seed, verdict).isNotEqualTo(Verdict.Kind.VIOLATED);
        assertThat(verdict.counts().undecided()).isLessThan(verdict.counts().keys() / 4);
        assertThat(ConnectionOrderChecker.findViolation(operations.stream()
                        .filter(PipelineWorkload::isOnSingleWriterKey)
                        .toList()))
                .as("seed %d: operations that violate the order of their connections", seed)
                .isEmpty();
        assertThat(operations.stream()
                        .filter(operation -> operation.outcome() == Operation.Outcome.DONE)
                        .count())
                .isGreaterThan(500);
    }

    private List<Operation> recordHistory(SplittableRandom random) throws Exception {
        List<Fault> faults = new ArrayList<>(List.of(Fault.values()));
        Collections.shuffle(faults, new Random(random.nextLong()));
        cluster = TestCluster.ofThreeNodes(directory, SETTINGS);
        try (TestCluster nodes = cluster.startAll();
                KvClient client = nodes.createClient(30_000);
                TestFaultInjector faultInjector = new TestFaultInjector(nodes)) {
            admin = client;
            injector = faultInjector;
            transferLeadership(2, otherNode(cluster.awaitLeader(1), random));
            try (PipelineWorkload clients = new PipelineWorkload(cluster.topology.nodes(), random)) {
                workload = clients;
                for (Fault fault : faults) {
                    injectFault(fault, random);
                    injector.heal("");
                    cluster.awaitLeader(1);
                    cluster.awaitLeader(2);
                    workload.awaitPipelines(PIPELINES_PER_PHASE);
                }
                return workload.stopAndCollectHistory();
            }
        }
    }

    private void injectFault(Fault fault, SplittableRandom random) throws Exception {
        int groupId = random.nextInt(1, 3);
        int leader = cluster.awaitLeader(groupId);
        int other = otherNode(leader, random);
        switch (fault) {
            case DELAY_LINK -> {
                injector.inject("delay", "delay n" + other + ">n" + leader + " 10ms");
                workload.awaitPipelines(PIPELINES_PER_PHASE);
            }
            case CUT_LINK -> {
                injector.inject("cut", "cut n" + leader + ">n" + other);
                workload.awaitPipelines(PIPELINES_PER_OUTAGE);
            }
            case ISOLATE_LEADER -> {
                int third = 6 - leader - other;
                injector.inject(
                        "isolate",
                        formatCutLinkRule(leader, other),
                        formatCutLinkRule(other, leader),
                        formatCutLinkRule(leader, third),
                        formatCutLinkRule(third, leader));
                workload.awaitPipelines(PIPELINES_PER_OUTAGE);
            }
            case TRANSFER_LEADERSHIP -> transferLeadership(groupId, other);
            case MOVE_SHARD ->
                moveShard(PipelineWorkload.HASH_TAGS.get(random.nextInt(PipelineWorkload.HASH_TAGS.size())));
        }
    }

    private static String formatCutLinkRule(int from, int to) {
        return "cut n" + from + ">n" + to;
    }

    private static int otherNode(int nodeId, SplittableRandom random) {
        return (nodeId + random.nextInt(2)) % 3 + 1;
    }

    private void transferLeadership(int groupId, int nodeId) {
        retryUntil(() -> {
            admin.await(admin.admin().transferLeadershipAsync(groupId, nodeId));
            return cluster.awaitLeader(groupId) == nodeId;
        });
    }

    /** Moves the shard to the other group and back, so that later phases still use both groups. */
    private void moveShard(String tag) {
        ShardMap map = admin.await(admin.admin().shardMapAsync());
        int shardId = Shards.forKey(TestCluster.utf8Bytes(tag), map.shardGroups().length);
        int owner = map.shardGroups()[shardId];
        for (int groupId : List.of(3 - owner, owner)) {
            retryUntil(() -> {
                admin.await(admin.admin().reconfigureAsync(new Change.Move(shardId, "g" + groupId), 0, false));
                return true;
            });
            retryUntil(() -> admin.await(admin.admin().shardMapAsync()).shardGroups()[shardId] == groupId);
        }
    }

    private static void retryUntil(Callable<Boolean> attempt) {
        await().atMost(Duration.ofSeconds(60)).ignoreExceptions().until(attempt);
    }
}
