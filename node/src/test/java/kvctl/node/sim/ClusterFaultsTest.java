package kvctl.node.sim;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.node.core.PendingRequest;
import kvctl.node.topology.Topology;
import kvctl.protocol.Change;
import kvctl.protocol.Configuration;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.raft.RaftStatus;
import kvctl.sim.LinkFaults;
import kvctl.sim.Simulation;
import kvctl.storage.MemoryDisk;

/**
 * Rows of the fault matrix on whole nodes with real clients: damage, wiped data, bytes that change on their
 * way, moves and administrators that meet. Each ends with the judgement of everything that the clients saw.
 */
class ClusterFaultsTest {
    private static final int GROUP = 1;
    /** Longest election timeout of simulated clusters. */
    private static final int ET = 400;

    private static final long SOON_MS = 3_000;
    private static final long LONG_MS = 60_000;
    private static final Load.Options BUSY = new Load.Options(3, 8, 5, 0.3, 0.2);

    private static KvCluster cluster(long seed, int shards, int nodes, List<List<Integer>> groups) {
        List<Topology.Group> made = IntStream.range(0, groups.size())
                .mapToObj(i -> new Topology.Group(i + 1, "g" + (i + 1), groups.get(i)))
                .toList();
        return new KvCluster(new Simulation(seed), ShardSwarm.topology(shards, nodes, 5_000, 16 << 20, made), false)
                .startAll();
    }

    private static KvCluster oneGroup(long seed) {
        return cluster(seed, 2, 3, List.of(List.of(1, 2, 3)));
    }

    private static void end(KvCluster cluster, Load load) {
        load.stop();
        cluster.awaitQuiet(LONG_MS);
        load.verify();
    }

    // --- what a disk may have done ---

    private static RaftStatus status(SimServer server) {
        return server.core().status(GROUP);
    }

    /** A record below what was acknowledged is damaged, or the end of the file is gone; the leader's, too. */
    @Seeds
    void D4_D5_whatWasDamagedOrCutIsFetchedFromOthersAndNeverVotedWith(long seed) {
        KvCluster cluster = oneGroup(seed);
        Load load = new Load(cluster, BUSY).start();
        int forgetful = 0;
        for (int round = 0; round < 9; round++) {
            cluster.runFor(400);
            SimServer server = cluster.server(1 + round % 3);
            if (round % 2 == 0) {
                server.crash();
                assertThat(server.disk().damage(round / 4)).isTrue();
            } else {
                assertThat(server.forget(3)).isPositive();
            }
            server.start();
            forgetful += status(server).forgetful() ? 1 : 0;
            boolean[] campaigned = {false};
            cluster.await(
                    "repair",
                    () -> {
                        RaftStatus now = status(server);
                        campaigned[0] |= now.forgetful() && now.role() != RaftStatus.Role.FOLLOWER;
                        return server.core().groups().stream()
                                .noneMatch(id -> server.core().status(id).forgetful());
                    },
                    SOON_MS);
            assertThat(campaigned[0]).isFalse();
        }
        assertThat(forgetful).as("rounds that took something away").isGreaterThanOrEqualTo(4);
        end(cluster, load);
    }

    /** An entry was on the leader's and one more disk, and that one is wiped: the third must not find a majority. */
    @Seeds
    void D11_aWipedNodeCopiesEverythingBeforeItVotesAgain(long seed) {
        KvCluster cluster = oneGroup(seed);
        Load load = new Load(cluster, new Load.Options(1, 4, 10, 0.3, 0));
        cluster.await(load.put("k", "1"), SOON_MS);
        cluster.runFor(500); // Nobody else believes to lead.
        int leader = cluster.leader(GROUP);
        int wiped = leader % 3 + 1;
        int behind = wiped % 3 + 1;
        cluster.network().isolate(behind);
        cluster.await(load.put("k", "2"), SOON_MS);
        cluster.server(wiped).wipe();
        cluster.crash(leader);
        cluster.network().healAll();
        cluster.start(wiped);
        assertThat(cluster.until(() -> cluster.leader(GROUP) != 0, 5_000))
                .as("a leader without what was acknowledged; %s", cluster)
                .isFalse();

        cluster.start(leader);
        load.start();
        cluster.runFor(1_000);
        load.stop();
        assertThat(cluster.await(load.get("k"), SOON_MS).value()).isEqualTo(Load.bytes("2"));
        cluster.awaitQuiet(LONG_MS);
        assertThat(status(cluster.server(wiped)).members().voters())
                .as("another replica has taken the place of the lost one")
                .hasSize(3)
                .anyMatch(member -> member.nodeId() == wiped && member.replica() != 0);
        cluster.crash(behind);
        cluster.await(load.put("k", "3"), SOON_MS);
        load.verify();
    }

    /** The others let it in again, each at its own time, and may do so before they tell it what has become of the cluster. */
    @Seeds
    void D19_aNodeThatIsLetInAgainBeginsNothing(long seed) {
        KvCluster cluster = oneGroup(seed);
        Load load = new Load(cluster, BUSY).start();
        cluster.runFor(500);
        int wiped = 1 + (int) (seed % 3);
        cluster.server(wiped).wipe();
        cluster.start(wiped);
        cluster.await(
                "another replica",
                () -> cluster.server(wiped).storage().groups().stream().anyMatch(groupId -> groupId == GROUP),
                LONG_MS);
        assertThat(cluster.server(wiped).storage().replica(GROUP))
                .as("its number")
                .isNotZero();
        end(cluster, load);
    }

    /** Two of three disks are gone. The empty nodes must not begin the group anew beside the one that has everything. */
    @Seeds
    void D19_nodesWithEmptyDisksFoundNoSecondCluster(long seed) {
        KvCluster cluster = oneGroup(seed);
        Load load = new Load(cluster, new Load.Options(1, 4, 10, 0.3, 0));
        cluster.await(load.put("k", "1"), SOON_MS);
        int left = 1 + (int) (seed % 3);
        List<Integer> wiped =
                cluster.nodeIds().stream().filter(id -> id != left).toList();
        cluster.crash(left);
        wiped.forEach(id -> cluster.server(id).wipe());
        wiped.forEach(cluster::start);
        assertThat(cluster.until(() -> cluster.leader(GROUP) != 0, 5_000))
                .as("a leader while the node that has everything is away; %s", cluster)
                .isFalse();
        cluster.start(left);
        assertThat(cluster.until(() -> cluster.leader(GROUP) != 0, 5_000))
                .as("a leader beside the node that has everything; %s", cluster)
                .isFalse();
        assertThat(cluster.server(left).storage().groups()).contains(GROUP);
    }

    /** One disk comes back as it was earlier, promises and all: it was only behind. */
    @Seeds
    void D20_aNodeWithADiskOfEarlierCatchesUp(long seed) {
        KvCluster cluster = oneGroup(seed);
        Load load = new Load(cluster, BUSY).start();
        cluster.runFor(500);
        int restored = 1 + (int) (seed % 3);
        MemoryDisk earlier = cluster.server(restored).disk().copy();
        cluster.runFor(500);
        cluster.server(restored).putBack(earlier);
        cluster.start(restored);
        cluster.runFor(500);
        end(cluster, load);
    }

    /** Two of three disks come back as they were earlier, while the third node is away, which knows what came after that. */
    @Seeds
    void D20_whatAMajorityWithDisksOfEarlierAcknowledgesStays(long seed) {
        KvCluster cluster = oneGroup(seed);
        Load load = new Load(cluster, new Load.Options(1, 4, 10, 0.3, 0));
        cluster.await(load.put("k", "1"), SOON_MS);
        int third = 1 + (int) (seed % 3);
        List<Integer> restored =
                cluster.nodeIds().stream().filter(id -> id != third).toList();
        List<MemoryDisk> earlier =
                restored.stream().map(id -> cluster.server(id).disk().copy()).toList();
        for (int i = 0; i < 10; i++) {
            cluster.await(load.put("k", "lost with the disks"), SOON_MS);
        }
        cluster.runFor(500);
        cluster.crash(third);
        for (int i = 0; i < restored.size(); i++) {
            cluster.server(restored.get(i)).putBack(earlier.get(i));
            cluster.start(restored.get(i));
        }
        cluster.await(load.put("k", "2"), LONG_MS);
        cluster.runFor(500);
        cluster.start(third);
        cluster.runFor(2_000);
        assertThat(status(cluster.server(third)).leaderId()).as("%s", cluster).isZero();
        cluster.server(cluster.leader(GROUP))
                .execute(nowMs -> cluster.server(cluster.leader(GROUP)).core().handOver(nowMs));
        cluster.runFor(2_000);
        assertThat(cluster.leader(GROUP)).as("%s", cluster).isNotEqualTo(third);
        assertThat(cluster.await(load.get("k"), LONG_MS).value()).isEqualTo(Load.bytes("2"));
        cluster.await(load.put("k", "3"), LONG_MS);
    }

    /** Both histories had as many elections since, so that their terms are the same. One is longer than the other. */
    @Seeds
    void D20_aHistoryThatEndedIsNotMixedWithOneOfTheSameTerms(long seed) {
        KvCluster cluster = oneGroup(seed);
        Load load = new Load(cluster, new Load.Options(1, 4, 10, 0.3, 0));
        int third = 1 + (int) (seed % 3);
        beginAnotherHistory(cluster, load, third);
        for (int i = 0; i < seed % 5 * 5; i++) {
            cluster.await(load.put("k", "after"), LONG_MS);
        }
        cluster.await(load.put("k", "2"), LONG_MS);
        cluster.runFor(500);
        cluster.start(third);
        cluster.runFor(2_000);
        assertThat(status(cluster.server(third)).leaderId()).as("%s", cluster).isZero();
        SimServer leader = cluster.server(cluster.leader(GROUP));
        leader.execute(nowMs -> leader.core().handOver(nowMs));
        cluster.runFor(2_000);
        assertThat(cluster.leader(GROUP)).isNotEqualTo(third);
        assertThat(cluster.await(load.get("k"), LONG_MS).value()).isEqualTo(Load.bytes("2"));
    }

    /** The third node may have more entries than the one that is left of the majority, which votes for it, and follows it no further. */
    @Seeds
    void D20_aHistoryThatEndedIsNotMixedWithOneThatHasLostItsLeader(long seed) {
        KvCluster cluster = oneGroup(seed);
        Load load = new Load(cluster, new Load.Options(1, 4, 10, 0.3, 0));
        int third = 1 + (int) (seed % 3);
        beginAnotherHistory(cluster, load, third);
        cluster.await(load.put("k", "2"), LONG_MS);
        cluster.runFor(500);
        int leader = cluster.leader(GROUP);
        cluster.crash(leader);
        cluster.start(third);
        cluster.runFor(3_000);
        cluster.start(leader);
        assertThat(cluster.await(load.get("k"), LONG_MS).value()).isEqualTo(Load.bytes("2"));
        cluster.await(load.put("k", "3"), LONG_MS);
        cluster.runFor(2_000);
        assertThat(cluster.leader(GROUP)).as("%s", cluster).isNotEqualTo(third);
    }

    /** All nodes but one have their disks of before the last start; both histories have elected one leader since. */
    private void beginAnotherHistory(KvCluster cluster, Load load, int third) {
        cluster.await(load.put("k", "1"), SOON_MS);
        cluster.runFor(500);
        cluster.nodeIds().forEach(cluster::crash);
        List<MemoryDisk> earlier = cluster.nodeIds().stream()
                .map(id -> cluster.server(id).disk().copy())
                .toList();
        cluster.startAll();
        for (int i = 0; i < 10; i++) {
            cluster.await(load.put("k", "lost with the disks"), LONG_MS);
        }
        cluster.runFor(500);
        cluster.nodeIds().forEach(cluster::crash);
        for (int id : cluster.nodeIds()) {
            if (id != third) {
                cluster.server(id).putBack(earlier.get(id - 1));
                cluster.start(id);
            }
        }
    }

    // --- what links may do ---

    /** One message of twenty comes with a flipped bit. */
    @Seeds
    void A6_aFlippedBitEndsTheConnectionAndIsNeverApplied(long seed) {
        KvCluster cluster = oneGroup(seed);
        Load load = new Load(cluster, BUSY).start();
        cluster.runFor(500);
        cluster.network().flip(0.05);
        for (int second = 0; second < 4; second++) {
            long before = load.done();
            cluster.runFor(1_000);
            assertThat(load.done()).as("%s", cluster).isGreaterThan(before);
        }
        assertThat(cluster.network().flips()).isGreaterThan(100);
        cluster.network().flip(0);
        end(cluster, load);
    }

    /** Between nodes three of ten messages are lost and half come twice, late and old ones; clients lose connections. */
    @Seeds
    void A5_E2_eachAppendTakesEffectOnceWhateverLinksDo(long seed) {
        KvCluster cluster = oneGroup(seed);
        Load load = new Load(cluster, BUSY).start();
        cluster.network().faults(new LinkFaults(200, 3_000, 0.3, 0.5, 1, 0.1, 0.3));
        LinkFaults ofClients = new LinkFaults(100, 3_000, 0.05, 0, 0, 0, 0);
        cluster.clients().forEach(client -> client.transport().faults(ofClients));
        for (int second = 0; second < 12; second += 4) {
            long before = load.done();
            cluster.runFor(4_000);
            assertThat(load.done()).as("%s", cluster).isGreaterThan(before);
        }
        cluster.healLinks();
        end(cluster, load);
    }

    // --- processes ---

    /** A load on two groups that share a node, while one node after the other is killed and started again. */
    @Seeds
    void aRollingRestartHoldsUpClientsForAnElectionAtMost(long seed) {
        KvCluster cluster = cluster(seed, 4, 5, List.of(List.of(1, 2, 3), List.of(3, 4, 5)));
        Load load = new Load(cluster, new Load.Options(4, 8, 2, 0.3, 0.2)).start();
        cluster.runFor(1_000);
        for (int nodeId : cluster.nodeIds()) {
            cluster.crash(nodeId);
            assertThat(longestGapMs(cluster, load, 300)).isLessThan(2 * ET);
            cluster.start(nodeId);
            assertThat(longestGapMs(cluster, load, 1_000)).isLessThan(2 * ET);
        }
        end(cluster, load);
        assertThat(load.failed() + load.unknown()).as("requests that failed").isZero();
    }

    /** As the command does it: a node that is to stop hands over before. */
    @Seeds
    void aRollingRestartThatHandsOverHoldsUpNoWriteForLong(long seed) {
        KvCluster cluster = cluster(seed, 4, 3, List.of(List.of(1, 2, 3), List.of(1, 2, 3)));
        cluster.runFor(1_000);
        List<Writer> writers = Stream.of("a", "b", "c", "d", "e", "f")
                .map(key -> new Writer(cluster, key))
                .toList();
        for (int nodeId : cluster.nodeIds()) {
            for (ShardMap.Group group : cluster.map().groups()) {
                if (cluster.leader(group.groupId()) == nodeId) {
                    int next = nodeId % 3 + 1;
                    cluster.client().kv().transferAsync(group.groupId(), next);
                    cluster.await("next leader", () -> cluster.leader(group.groupId()) == next, SOON_MS);
                }
            }
            cluster.crash(nodeId);
            cluster.runFor(300);
            cluster.start(nodeId);
            cluster.runFor(1_000);
        }
        writers.forEach(writer -> writer.stopped = true);
        cluster.awaitQuiet(SOON_MS);
        assertThat(writers).allSatisfy(writer -> {
            assertThat(writer.failed).isZero();
            assertThat(writer.longestUs).isLessThan(100_000);
        });
    }

    /** Commands ask again and again until the other one leads. */
    @Seeds
    void handingOverToANodeThatIsDownHoldsUpNoWrite(long seed) {
        KvCluster cluster = cluster(seed, 4, 3, List.of(List.of(1, 2, 3)));
        cluster.runFor(1_000);
        int leaderId = cluster.leader(1);
        int downId = leaderId % 3 + 1;
        cluster.crash(downId);
        cluster.runFor(2 * ET);
        Writer writer = new Writer(cluster, "a");
        for (int i = 0; i < 10; i++) {
            cluster.client().kv().transferAsync(1, downId);
            cluster.runFor(100);
        }
        cluster.start(downId);
        writer.stopped = true;
        cluster.awaitQuiet(SOON_MS);
        assertThat(writer.failed).isZero();
        assertThat(writer.longestUs).isLessThan(100_000);
    }

    /** Puts one value after the other. */
    private static final class Writer {
        private final KvCluster cluster;
        private final KvClient client;
        private final byte[] key;
        private boolean stopped;
        private long longestUs;
        private int failed;

        Writer(KvCluster cluster, String key) {
            this.cluster = cluster;
            this.client = cluster.client().kv();
            this.key = key.getBytes(UTF_8);
            put();
        }

        private void put() {
            long fromUs = cluster.simulation().nowUs();
            client.putAsync(key, key).whenComplete((result, thrown) -> {
                longestUs = Math.max(longestUs, cluster.simulation().nowUs() - fromUs);
                failed += thrown == null ? 0 : 1;
                if (!stopped) {
                    put();
                }
            });
        }
    }

    private static long longestGapMs(KvCluster cluster, Load load, int forMs) {
        long longest = 0;
        long gap = 0;
        long done = load.done();
        for (int ms = 0; ms < forMs || gap > 0; ms += 5) {
            cluster.runFor(5);
            gap = load.done() == done ? gap + 5 : 0;
            longest = Math.max(longest, gap);
            done = load.done();
            assertThat(gap).as("%s", cluster).isLessThan(LONG_MS);
        }
        return longest;
    }

    // --- moves ---

    /**
     * A read waits for its round when its leader stands still, and another comes meanwhile; the shard moves and is written
     * elsewhere. The first read began before that and may still be answered as it was then; the second one must not.
     */
    @Seeds
    void C5_aReadInAPausedLeaderIsNotAnsweredFromAShardThatHasMoved(long seed) {
        for (int waitUs : new int[] {0, 100, 300, 600, 1_000}) {
            KvCluster cluster = cluster(seed, 1, 6, List.of(List.of(4, 5, 6), List.of(1, 2, 3)));
            Load load = new Load(cluster, new Load.Options(1, 2, 10, 0.3, 0));
            cluster.await(load.put("k", "old"), SOON_MS);
            cluster.runFor(500);
            SimServer leader = cluster.server(cluster.leader(GROUP));
            Answer first = read(leader);
            cluster.simulation().runFor(waitUs);
            leader.pause();
            cluster.reconfigure(new Change.Move(0, "g2"), LONG_MS);
            cluster.awaitComplete(LONG_MS);
            cluster.await(load.put("k", "new"), SOON_MS);
            Answer second = read(leader);
            leader.resume();
            cluster.await("answers", () -> first.response != null && second.response != null, SOON_MS);
            if (first.response instanceof Response.Value value) {
                assertThat(value.value()).isEqualTo(Load.bytes("old"));
            }
            assertThat(second.response)
                    .as("the first was asked %d us before the pause", waitUs)
                    .isInstanceOf(Response.Refused.class);
            end(cluster, load);
        }
    }

    private static Answer read(SimServer server) {
        Answer answer = new Answer();
        server.take(new PendingRequest(answer, 1, new Request.Get(Load.bytes("k")), Long.MAX_VALUE, 100));
        return answer;
    }

    private static final class Answer implements PendingRequest.ResponseSink {
        private Response response;

        @Override
        public void answer(PendingRequest pending, Response answered) {
            response = answered;
        }

        @Override
        public boolean isFull() {
            return false;
        }
    }

    /** Each group gives what the other one takes, again and again; nobody waits for somebody who waits for him. */
    @Seeds
    void G7_twoGroupsThatSwapShardsAllTheTimeNeverWaitForEachOther(long seed) {
        KvCluster cluster = cluster(seed, 2, 6, List.of(List.of(1, 2, 3), List.of(4, 5, 6)));
        Load load = new Load(cluster, BUSY).fill(12, 5_000).start();
        for (int round = 0; round < 10; round++) {
            for (int shard = 0; shard < 2; shard++) {
                String to = (round + shard) % 2 == 0 ? "g2" : "g1";
                cluster.reconfigure(new Change.Move(shard, to), SOON_MS);
                cluster.awaitComplete(SOON_MS);
            }
        }
        assertThat(cluster.map().number()).isEqualTo(21);
        end(cluster, load);
    }

    /** Both want to make configuration 2, and the leader who should decide is killed about then. */
    @Seeds
    void G3_oneOfTwoAdministratorsWinsAndWhoeverLeadsFinishes(long seed) {
        for (int afterUs : new int[] {300, 900, 2_000, 4_000}) {
            KvCluster cluster = cluster(seed, 4, 6, List.of(List.of(1, 2, 3)));
            Load load = new Load(cluster, BUSY).start();
            cluster.runFor(500);
            List<CompletableFuture<Response.Reconfigured>> asked = List.of(
                    cluster.client().kv().reconfigureAsync(KvCluster.join("g2", 4, 5, 6), 1, false),
                    cluster.client().kv().reconfigureAsync(KvCluster.join("g3", 4, 5, 6), 1, false));
            cluster.simulation().runFor(afterUs);
            int leader = cluster.leader(ShardMap.CONTROLLER);
            cluster.crash(leader);
            cluster.await("both answers", () -> asked.stream().allMatch(CompletableFuture::isDone), LONG_MS);
            cluster.awaitComplete(LONG_MS);
            cluster.start(leader);

            Configuration second = cluster.await(cluster.client().kv().configurationAsync(2), SOON_MS)
                    .configuration();
            assertThat(cluster.map().number()).isEqualTo(2);
            List<String> names =
                    second.groups().stream().map(Configuration.Group::name).toList();
            assertThat(names).as("after %d us", afterUs).isIn(List.of("g1", "g2"), List.of("g1", "g3"));
            assertTold(asked.get(0), names.contains("g2"));
            assertTold(asked.get(1), names.contains("g3"));
            end(cluster, load);
        }
    }

    /** Who won and whose leader was lost may not know it; who lost never hears that he won. */
    private static void assertTold(CompletableFuture<Response.Reconfigured> asked, boolean won) {
        KvException why = asked.handle((made, thrown) -> thrown == null ? null : KvClient.failure(thrown))
                .join();
        if (why == null) {
            assertThat(won).isTrue();
        } else {
            assertThat(why.outcome() == KvException.Outcome.UNKNOWN || !won && why.code() == KvException.Code.CONFLICT)
                    .as("%s, won: %s", why, won)
                    .isTrue();
        }
    }
}
