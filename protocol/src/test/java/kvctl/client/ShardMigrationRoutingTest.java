package kvctl.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import kvctl.client.KvException.Code;
import kvctl.client.KvException.Outcome;
import kvctl.protocol.Change;
import kvctl.protocol.Configuration;
import kvctl.protocol.Placement;
import kvctl.protocol.RefusalFact;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Shards;
import kvctl.text.Suggestion;
import org.junit.jupiter.api.Test;

/** Tests in virtual time that the client routes requests correctly while shards migrate and groups change. */
class ShardMigrationRoutingTest {
    private static final int SHARDS = 4;

    private final FakeCluster cluster = new FakeCluster(SHARDS, 1, 2, 3, 4, 5, 6);
    private final VirtualTransport net = new VirtualTransport(cluster, 1);
    private final int shard = Shards.forKey(utf8("k"), SHARDS);
    private final KvClient client;

    ShardMigrationRoutingTest() {
        cluster.setGroupMembers(1, 1, 2, 3);
        cluster.addGroup(2, 4, 4, 5, 6);
        cluster.addGroup(0, 1, 1, 2, 3);
        client = createClient(net);
    }

    private static KvClient createClient(Transport transport) {
        return KvClient.builder()
                .endpoints(List.of("127.0.0.1:1001", "127.0.0.1:1004"))
                .build(transport);
    }

    @Test
    void G13_writesApplyExactlyOnceDuringRepeatedMigrations() {
        List<KvClient> clients =
                List.of(client, createClient(net.newClientTransport()), createClient(net.newClientTransport()));
        migrateShardEvery50Ms(net.nowMs + 60_000);
        List<CompletableFuture<Result>> appends = new ArrayList<>();
        int before = net.sentRequests;
        List<Long> latenciesMs = new ArrayList<>();
        for (int i = 0; i < 1500; i++) {
            List<CompletableFuture<Result>> round = new ArrayList<>();
            for (int c = 0; c < clients.size(); c++) {
                KvClient one = clients.get(c);
                round.add(one.appendAsync(utf8("k"), utf8(i + "." + c + ";")));
                round.add(one.getAsync(utf8("k")));
                round.add(one.scan(utf8("k"), utf8(""), 1).next().thenApply(rows -> null));
            }
            long startMs = net.nowMs;
            round.forEach(net::awaitResult);
            latenciesMs.add(net.nowMs - startMs);
            for (int c = 0; c < clients.size(); c++) {
                appends.add(round.get(3 * c));
            }
            net.runUntil(() -> false, net.random.nextInt(50));
        }
        String[] elements =
                new String(net.awaitResult(client.getAsync(utf8("k"))).value(), UTF_8).split(";");
        assertThat(elements).hasSize(4500).doesNotHaveDuplicates();
        Set<Integer> groups = new HashSet<>();
        appends.forEach(append -> groups.add(append.join().groupId()));
        assertThat(groups).containsExactlyInAnyOrder(1, 2);
        latenciesMs.sort(null);
        // No group serves the shard for 20 ms of every 50 ms, and a node's shard map may lag by a whole migration.
        assertThat(latenciesMs.get(750)).isLessThan(20);
        assertThat(latenciesMs.get(1350)).isLessThan(150);
        assertThat(net.sentRequests - before)
                .as("requests sent for 18,000 calls")
                .isBetween(18_000, 60_000);
    }

    /** Only the node's address changes, so the shard map keeps its revision. */
    @Test
    void M11_nodeRestartedOnDifferentPortIsFound() {
        cluster.leaderId = 2;
        assertThat(net.awaitResult(client.putAsync(utf8("k"), utf8("1"))).node())
                .isEqualTo("n2");
        net.restartNodeOnPort(2, 2002);
        assertThat(net.awaitResult(client.getAsync(utf8("k"))).node()).isEqualTo("n2");
    }

    /**
     * Migrates the shard between the two groups every 50 ms. The copy, freeze, install and publish steps each take
     * time, and the nodes' shard maps lag behind.
     */
    private void migrateShardEvery50Ms(long untilMs) {
        if (net.nowMs > untilMs) {
            return;
        }
        cluster.mapLag.put(1 + net.random.nextInt(6), net.random.nextInt(3));
        cluster.startMigration(shard, 3 - cluster.ownerGroupOf(shard));
        net.schedule(10, () -> cluster.freezeShard(shard));
        net.schedule(30, () -> cluster.installShardAtTarget(shard));
        net.schedule(40, () -> cluster.finishMigration(shard));
        net.schedule(50, () -> migrateShardEvery50Ms(untilMs));
    }

    @Test
    void migrationTargetIsTriedImmediatelyWhenSourceRejects() {
        cluster.startMigration(shard, 2);
        connectToAllNodes();
        cluster.freezeShard(shard);
        cluster.installShardAtTarget(shard); // The shard map still names the source group as the owner.
        int before = net.sentRequests;
        Result result = net.awaitResult(client.putAsync(utf8("k"), utf8("1")));
        assertThat(result.groupId()).isEqualTo(2);
        assertThat(result.attempts()).isEqualTo(2);
        // Expect three requests: one each to the migration's source and target groups, and one shard map refresh.
        assertThat(net.sentRequests - before).isEqualTo(3);
    }

    @Test
    void E2_retryAtMigrationTargetKeepsRequestId() {
        Set<Request.WriteId> tags = new HashSet<>();
        cluster.interceptor = (nodeId, request) -> {
            if (request instanceof Request.Write write) {
                tags.add(write.tag());
            }
            return null;
        };
        cluster.startMigration(shard, 2);
        cluster.dropResponses = true;
        CompletableFuture<Result> append = client.appendAsync(utf8("k"), utf8("1"));
        net.runUntil(() -> cluster.appliedWrites == 1, 1000);
        cluster.dropResponses = false;
        cluster.freezeShard(shard);
        cluster.installShardAtTarget(shard);
        net.dropConnections(net.nodeState(1));
        assertThat(net.awaitResult(append).node()).isEqualTo("n4");
        assertThat(tags).hasSize(1);
        assertThat(cluster.appliedWrites).isEqualTo(1);
    }

    @Test
    void callToUnresponsiveOwnerIsReroutedWhenMapChanges() {
        connectToAllNodes();
        net.nodeState(1).paused = true;
        CompletableFuture<Result> put = client.putAsync(utf8("k"), utf8("1"));
        net.runUntil(() -> false, 20);
        cluster.assignShard(shard, 2);
        long startMs = net.nowMs;
        net.awaitResult(client.admin().shardMapAsync());
        assertThat(net.awaitResult(put).groupId()).isEqualTo(2);
        assertThat(net.nowMs - startMs).isLessThan(30);
    }

    /**
     * Models a leader that becomes reachable again after its connection closes: a network partition heals, or a paused
     * node is killed and restarted.
     */
    @Test
    void unresponsiveLeaderIsRetriedOnceItsConnectionCloses() {
        connectToAllNodes();
        net.nodeState(1).paused = true;
        CompletableFuture<Result> put = client.putAsync(utf8("k"), utf8("1"));
        net.runUntil(() -> false, 600);
        net.nodeState(1).paused = false;
        net.dropConnections(net.nodeState(1));
        long startMs = net.nowMs;

        assertThat(net.awaitResult(put).node()).isEqualTo("n1");
        assertThat(net.nowMs - startMs).isLessThan(ClientConfig.RECONNECT_DELAY_MS + ClientConfig.MAX_BACKOFF_MS);
    }

    @Test
    void waitingCallSucceedsSoonAfterMigrationFinishes() {
        cluster.startMigration(shard, 2);
        cluster.freezeShard(shard);
        CompletableFuture<Result> put = client.putAsync(utf8("k"), utf8("1"));
        net.schedule(1000, () -> cluster.installShardAtTarget(shard));
        long startMs = net.nowMs;
        assertThat(net.awaitResult(put).groupId()).isEqualTo(2);
        assertThat(net.nowMs - startMs).isBetween(1000L, 1000L + 2 * ClientConfig.MAX_WRONG_GROUP_BACKOFF_MS + 10);
    }

    @Test
    void stalledMigrationIsRetriedWithBackoffAndReportedOnTimeout() {
        cluster.startMigration(shard, 2);
        cluster.freezeShard(shard);
        AtomicInteger maps = new AtomicInteger();
        cluster.interceptor = (nodeId, request) -> {
            maps.addAndGet(request instanceof Request.GetMap ? 1 : 0);
            return null;
        };
        int before = net.sentRequests;
        List<CompletableFuture<Result>> gets = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
            gets.add(client.getAsync(utf8("k")));
        }
        KvException e = net.awaitFailure(client.putAsync(utf8("k"), utf8("1")));
        gets.forEach(get -> assertThat(net.awaitFailure(get)).hasMessageContaining("is moving from g1 to g2"));
        assertThat(e.code()).isEqualTo(Code.NO_LEADER);
        assertThat(e.outcome()).isEqualTo(Outcome.NOT_APPLIED);
        assertThat(e.getMessage())
                .matches("Shard " + shard + " is moving from g1 to g2 \\(last response: n\\d: shard " + shard
                        + " is not here\\)\\. Waited 2\\.0 s\\.");
        assertThat(e.hint()).contains("kvctl migrations");
        // Limit the number of requests: the retry interval of each call backs off to at most 50 ms.
        assertThat(net.sentRequests - before).isLessThan(21 * 100);
        // The calls share shard map refreshes instead of each sending its own.
        assertThat(maps).hasValueLessThan(2000 / 50 + 2);
        assertThat(net.awaitFailure(client.admin().scanPageAsync(shard, utf8(""), utf8(""), 1)))
                .hasMessageContaining("is moving from g1 to g2");
    }

    @Test
    void E10_writeSentBeforeShardFrozeHasUnknownOutcome() {
        AtomicInteger puts = new AtomicInteger();
        cluster.interceptor = (nodeId, request) ->
                request instanceof Request.Put && puts.incrementAndGet() == 1 ? FakeCluster.NO_RESPONSE : null;
        cluster.startMigration(shard, 2);
        CompletableFuture<Result> put = client.putAsync(utf8("k"), utf8("1"));
        net.runUntil(() -> puts.get() == 1, 1000);
        cluster.freezeShard(shard);
        net.dropConnections(net.nodeState(1));
        assertThat(net.awaitFailure(put).code()).isEqualTo(Code.UNKNOWN);
    }

    @Test
    void callToUnownedShardWaitsForOwnerOrTimesOut() {
        cluster.removeGroup(2);
        for (int s = 0; s < SHARDS; s++) {
            cluster.assignShard(s, 0);
        }
        cluster.removeGroup(1);
        KvException e = net.awaitFailure(client.putAsync(utf8("k"), utf8("1")));
        assertThat(e.code()).isEqualTo(Code.NO_LEADER);
        assertThat(e.outcome()).isEqualTo(Outcome.NOT_APPLIED);
        assertThat(e).hasMessage("Shard " + shard + " belongs to no group: there are no groups yet. Waited 2.0 s.");
        assertThat(e.hint()).contains("kvctl join GROUP NODE...");

        CompletableFuture<Result> put = client.putAsync(utf8("k"), utf8("1"));
        net.schedule(1000, () -> {
            cluster.addGroup(2, 4, 4, 5, 6);
            cluster.startMigration(shard, 2);
        });
        net.schedule(1200, () -> cluster.installShardAtTarget(shard));
        long startMs = net.nowMs;
        assertThat(net.awaitResult(put).groupId()).isEqualTo(2);
        assertThat(net.nowMs - startMs).isLessThan(1300);
    }

    @Test
    void callIsReroutedWhenItsGroupIsRemovedFromMap() {
        connectToAllNodes();
        for (int nodeId = 1; nodeId <= 3; nodeId++) {
            net.killNode(net.nodeState(nodeId));
        }
        CompletableFuture<Result> put = client.putAsync(utf8("k"), utf8("1"));
        net.runUntil(() -> false, 300);
        for (int s = 0; s < SHARDS; s++) {
            cluster.assignShard(s, 2);
        }
        cluster.removeGroup(1);
        net.awaitResult(client.admin().shardMapAsync());
        long startMs = net.nowMs;
        assertThat(net.awaitResult(put).groupId()).isEqualTo(2);
        assertThat(net.nowMs - startMs).isLessThan(20);
    }

    @Test
    void mapRefreshDetectsRemovedGroupWhoseNodesAreDown() {
        connectToAllNodes();
        for (int s = 0; s < SHARDS; s++) {
            cluster.assignShard(s, 2);
        }
        cluster.removeGroup(1);
        for (int nodeId = 1; nodeId <= 3; nodeId++) {
            net.killNode(net.nodeState(nodeId));
        }
        long startMs = net.nowMs;
        assertThat(net.awaitResult(client.putAsync(utf8("k"), utf8("1"))).groupId())
                .isEqualTo(2);
        assertThat(net.nowMs - startMs).isLessThan(100);
    }

    @Test
    void mapRefreshDetectsRemovedGroupWhoseNodesAreUnresponsive() {
        connectToAllNodes();
        for (int s = 0; s < SHARDS; s++) {
            cluster.assignShard(s, 2);
        }
        cluster.removeGroup(1);
        for (int nodeId = 1; nodeId <= 3; nodeId++) {
            net.nodeState(nodeId).paused = true;
        }
        assertThat(net.awaitResult(client.putAsync(utf8("k"), utf8("1"))).groupId())
                .isEqualTo(2);
    }

    @Test
    void configChangeIsRoutedToControllerAndRetriedWithSameId() {
        cluster.addGroup(0, 5, 5, 6);
        List<Request> received = new ArrayList<>();
        cluster.controller = request -> {
            received.add(request);
            return newConfigChangeResponse();
        };
        cluster.dropResponses = true;
        CompletableFuture<Response.Reconfigured> change =
                client.admin().reconfigureAsync(new Change.Move(1, "g2"), 0, false);
        net.runUntil(() -> received.size() == 1, 1000);
        cluster.dropResponses = false;
        net.dropConnections(net.nodeState(5));
        assertThat(net.awaitResult(change).after().number()).isEqualTo(2);
        assertThat(received).hasSizeGreaterThan(1);
        assertThat(Set.copyOf(received)).as("one change has one id").hasSize(1);
        received.clear();
        net.awaitResult(client.admin().reconfigureAsync(new Change.Move(1, "g2"), 0, false));
        net.awaitResult(client.admin().reconfigureAsync(new Change.Move(1, "g2"), 0, false));
        assertThat(Set.copyOf(received)).as("two changes have two ids").hasSize(2);
    }

    @Test
    void timedOutConfigChangeHasUnknownOutcome() {
        cluster.dropResponses = true;
        KvException e = net.awaitFailure(client.admin().reconfigureAsync(new Change.Leave(List.of("g2")), 0, false));
        assertThat(e.code()).isEqualTo(Code.UNKNOWN);
        assertThat(e.outcome()).isEqualTo(Outcome.UNKNOWN);
        assertThat(e).hasMessage("leave timed out after 2.0 s; it may still take effect.");
        assertThat(e.hint()).contains("kvctl query");
        KvException plan = net.awaitFailure(client.admin().reconfigureAsync(new Change.Leave(List.of("g2")), 0, true));
        assertThat(plan.code()).as("a plan changes nothing").isEqualTo(Code.TIMED_OUT);
        cluster.addGroup(0, 0, 1, 2, 3);
        assertThat(net.awaitFailure(client.admin().reconfigureAsync(new Change.Leave(List.of("g2")), 0, false)))
                .hasMessageStartingWith("The controller has no leader: 3 of 3 replicas respond");
    }

    @Test
    void factsOfAConflictSelectItsAdvice() {
        assertThat(failWith(
                        Response.Refused.conflict("Busy.", RefusalFact.MOVES_UNFINISHED, RefusalFact.ONE_MOVE_LEFT)))
                .hasMessage("Busy. Wait for it with 'kvctl wait migrated', then try again.");
        assertThat(failWith(Response.Refused.conflict("Busy.", RefusalFact.MOVES_BEING_CANCELLED))
                        .explanation()
                        .suggestions())
                .containsExactly(Suggestion.of("migrate cancel"));
    }

    private KvException failWith(Response refusal) {
        cluster.controller = request -> refusal;
        return net.awaitFailure(client.admin().reconfigureAsync(new Change.Leave(List.of("g2")), 3, false));
    }

    @Test
    void G3_rejectedConfigChangeFailsImmediatelyWithConflict() {
        cluster.controller =
                request -> new Response.Refused(Response.Code.CONFLICT, "The newest configuration is 4, not 3.", 0);
        long startMs = net.nowMs;
        KvException e = net.awaitFailure(client.admin().reconfigureAsync(new Change.Leave(List.of("g2")), 3, false));
        assertThat(e.code()).isEqualTo(Code.CONFLICT);
        assertThat(e.code().exitCode()).isEqualTo(7);
        assertThat(e.outcome()).isEqualTo(Outcome.NOT_APPLIED);
        assertThat(e).hasMessage("The newest configuration is 4, not 3.");
        assertThat(net.nowMs - startMs).isLessThan(50);
    }

    @Test
    void configQueryFailsIfClusterHasNoController() {
        cluster.removeGroup(0);
        assertThat(net.awaitFailure(client.admin().configurationAsync(0)))
                .hasMessage("This cluster has no controller, so its shards can't move.");
    }

    private static Response newConfigChangeResponse() {
        Configuration before = new Configuration(1, new int[SHARDS], List.of(), Placement.BALANCED);
        return new Response.Reconfigured(
                before, new Configuration(2, new int[SHARDS], List.of(), Placement.BALANCED), "");
    }

    /** Connects the client to all nodes and lets it discover the leader. */
    private void connectToAllNodes() {
        net.awaitResult(client.putAsync(utf8("k"), utf8("0")));
        for (int nodeId = 1; nodeId <= 6; nodeId++) {
            net.awaitResult(client.admin().statusAsync(nodeId));
        }
        net.runUntil(() -> false, 100);
    }

    private static byte[] utf8(String text) {
        return text.getBytes(UTF_8);
    }
}
