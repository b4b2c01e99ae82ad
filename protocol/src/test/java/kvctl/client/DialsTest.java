package kvctl.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.stream.IntStream;
import kvctl.client.KvException.Code;
import kvctl.protocol.Ack;
import kvctl.protocol.Freshness;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import org.junit.jupiter.api.Test;

/**
 * Tests the weaker read consistency and write acknowledgement levels in virtual time: which replica serves a request,
 * and which results must never be returned.
 */
class DialsTest {
    private final ToyCluster cluster = new ToyCluster(1, 1, 2, 3);
    private final VirtualTransport net = new VirtualTransport(cluster, 1);
    private final KvClient client =
            KvClient.builder().endpoints(List.of("127.0.0.1:1001")).build(net);
    private final KvClient stale = client.with(Reads.STALE);

    @Test
    void staleReadsGoToTheReplicasInTurnAndTellWhatTheyStandOn() {
        net.result(client.putAsync(b("k"), b("1")));
        cluster.heardMs.put(3, 84L);
        TreeSet<String> nodes = new TreeSet<>();
        for (int i = 0; i < 6; i++) {
            Result read = net.result(stale.getAsync(b("k")));
            assertThat(text(read)).isEqualTo("1");
            assertThat(read.relaxed().level()).isEqualTo(Freshness.Level.STALE);
            assertThat(read.relaxed().heardMs()).isEqualTo(read.node().equals("n3") ? 84 : 0);
            assertThat(read.attempts()).isEqualTo(1);
            nodes.add(read.node());
            Result plain = net.result(client.getAsync(b("k")));
            assertThat(plain.relaxed()).isNull();
            assertThat(plain.attempts())
                    .as("who answers a stale read is not taken for the leader")
                    .isEqualTo(1);
        }
        assertThat(nodes).containsExactly("n1", "n2", "n3");
    }

    @Test
    void C10_aClientNeverGoesBackAndReadsItsOwnWrites() {
        net.result(client.putAsync(b("k"), b("1")));
        cluster.behind.put(2, 1);
        cluster.behind.put(3, 2);
        for (int i = 2; i < 20; i++) {
            net.result(client.putAsync(b("k"), b("" + i)));
            assertThat(text(net.result(stale.getAsync(b("k"))))).isEqualTo("" + i);
        }
        KvClient other = another().with(Reads.STALE);
        long version = 0;
        for (int i = 0; i < 20; i++) {
            Result read = net.result(other.getAsync(b("k")));
            assertThat(read.version()).isGreaterThanOrEqualTo(version);
            version = read.version();
        }
        assertThat(version).isEqualTo(19);
    }

    @Test
    void C10_whatWasFoundMissingOrMayBeLostIsNotForgottenEither() {
        KvClient other = another();
        for (int i = 0; i < 10; i++) {
            net.result(other.putAsync(b("k"), b("1")));
            net.result(other.deleteAsync(b("k")));
            cluster.behind.put(2, 1);
            cluster.behind.put(3, 1);
            assertThat(net.result(client.getAsync(b("k"))).done()).isFalse();
            assertThat(net.result(stale.getAsync(b("k"))).done()).isFalse();

            cluster.behind.clear();
            Result accepted = net.result(client.with(Ack.LEADER).putAsync(b("k"), b("" + i)));
            assertThat(accepted.mayBeLost()).isTrue();
            cluster.behind.put(2, 1);
            cluster.behind.put(3, 1);
            assertThat(text(net.result(stale.getAsync(b("k"))))).isEqualTo("" + i);
        }
    }

    @Test
    void C10_whatALeaderAcceptedAndLostKeepsNobodyFromReading() {
        net.result(client.putAsync(b("k"), b("1")));
        cluster.trouble = (nodeId, request) -> new Response.Accepted(1, 1, 110);
        assertThat(net.result(client.with(Ack.LEADER).putAsync(b("k"), b("2"))).mayBeLost())
                .isTrue();
        cluster.trouble = (nodeId, request) -> null;
        assertThat(net.failure(stale.getAsync(b("k"))).code()).isEqualTo(Code.TOO_OLD);
        cluster.term = 2;
        assertThat(text(net.result(stale.getAsync(b("k"))))).isEqualTo("1");
    }

    /**
     * After a migration, the source group may still have the deleted key, and it knows nothing of the target group's
     * log.
     */
    @Test
    void C10_whatWasFoundMissingStaysSoAfterAMove() {
        Seen missing = Seen.NOTHING.and(result(new Response.NotFound(60, 2, 5)));
        Response old = new Response.Value(b("1"), 40, 1, 900);
        assertThat(missing.isAheadOf(result(new Response.Relaxed(Freshness.Level.STALE, old, 1, 0, 59))))
                .isTrue();
        assertThat(missing.isAheadOf(result(new Response.Relaxed(Freshness.Level.STALE, old, 1, 0, 60))))
                .isFalse();
    }

    private static Result result(Response response) {
        Response.Relaxed relaxed = response instanceof Response.Relaxed weaker ? weaker : null;
        return new Result(relaxed == null ? response : relaxed.answer(), relaxed, 0, 1, "n1", 1, null);
    }

    @Test
    void C10_anAnswerBehindWhatTheClientSawIsNotTakenWhoeverGivesIt() {
        net.result(client.putAsync(b("k"), b("1")));
        net.result(client.putAsync(b("k"), b("2")));
        List<Integer> asked = new ArrayList<>();
        cluster.trouble = (nodeId, request) -> {
            if (!(request instanceof Request.Get) || asked.size() > 2) {
                return null;
            }
            asked.add(nodeId);
            Response old = new Response.Value(b("1"), 1, 1, 1);
            return new Response.Relaxed(Freshness.Level.STALE, old, 1, 0, 1);
        };
        assertThat(text(net.result(client.getAsync(b("k"))))).isEqualTo("2");
        assertThat(asked).hasSize(3);
    }

    @Test
    void aReplicaThatIsTooOldIsPassedOver() {
        net.result(client.putAsync(b("k"), b("1")));
        cluster.heardMs.put(2, 600L);
        cluster.heardMs.put(3, 600L);
        KvClient bounded = client.with(Reads.stale(500));
        for (int i = 0; i < 5; i++) {
            Result read = net.result(bounded.getAsync(b("k")));
            assertThat(read.node()).isEqualTo("n1");
            assertThat(read.attempts()).isLessThanOrEqualTo(3);
        }
        cluster.heardMs.put(1, 700L);
        KvException e = net.failure(bounded.getAsync(b("k")));
        assertThat(e.code()).isEqualTo(Code.TOO_OLD);
        assertThat(e.getMessage())
                .matches("No replica of shard 0 is as fresh as requested: n\\d: heard the leader \\d00 ms ago\\. "
                        + "Waited 2\\.0 s\\.");
        net.at(100, () -> cluster.heardMs.clear());
        assertThat(text(net.result(bounded.getAsync(b("k"))))).isEqualTo("1");
    }

    @Test
    void staleReadsNeedNoLeaderAndGoAroundNodesThatAreDownOrSilent() {
        net.result(client.putAsync(b("k"), b("1")));
        cluster.leaderId = 0;
        net.kill(net.node(1));
        net.node(2).paused = true;
        for (int i = 0; i < 5; i++) {
            assertThat(net.result(stale.getAsync(b("k"))).node()).isEqualTo("n3");
        }
    }

    @Test
    void aNamedNodeAloneAnswersAndHasTimeToCatchUp() {
        net.result(client.putAsync(b("k"), b("1")));
        cluster.behind.put(3, 1);
        KvClient third = client.with(Reads.STALE.from(3));
        net.at(300, () -> cluster.behind.clear());
        Result read = net.result(third.getAsync(b("k")));
        assertThat(read.node()).isEqualTo("n3");
        assertThat(text(read)).isEqualTo("1");
        assertThat(read.shardId()).isZero();
        Result follower = net.result(client.with(Reads.LINEARIZABLE.from(2)).getAsync(b("k")));
        assertThat(follower.node()).isEqualTo("n2");
        assertThat(follower.relaxed()).isNull();

        cluster.behind.put(3, 1);
        KvException old = net.failure(third.getAsync(b("k")));
        assertThat(old.code()).isEqualTo(Code.TOO_OLD);
        assertThat(old).hasMessage("n3: heard the leader 0 ms ago. Waited 2.0 s.");
        net.kill(net.node(3));
        long startMs = net.nowMs;
        KvException down = net.failure(third.getAsync(b("k")));
        assertThat(down.code()).isEqualTo(Code.UNREACHABLE);
        assertThat(net.nowMs - startMs).isLessThan(100);
        assertThat(net.failure(client.with(Reads.STALE.from(9)).getAsync(b("k"))))
                .hasMessage("There is no node 9.");
    }

    @Test
    void linearizableReadsCanBeSpreadOverTheReplicas() {
        net.result(client.putAsync(b("k"), b("1")));
        KvClient spread = client.with(Reads.LINEARIZABLE.from(Reads.EACH));
        assertThat(IntStream.range(0, 6)
                        .mapToObj(i -> net.result(spread.getAsync(b("k"))).node())
                        .distinct())
                .hasSize(3);
    }

    @Test
    void scansAreAsStaleAsGetsAndTellTheOldestPage() {
        for (int i = 0; i < 300; i++) {
            net.result(client.putAsync(b("k" + (1000 + i)), b("1")));
        }
        cluster.heardMs.putAll(java.util.Map.of(1, 10L, 2, 20L, 3, 30L));
        Scan scan = stale.scan(b("k"), new byte[0], Long.MAX_VALUE);
        assertThat(net.result(scan.rest())).hasSize(300);
        assertThat(scan.oldest().relaxed().heardMs()).isIn(20L, 30L);
        Scan plain = client.scan(b("k"), new byte[0], Long.MAX_VALUE);
        assertThat(net.result(plain.rest())).hasSize(300);
        assertThat(plain.oldest()).isNull();

        for (boolean counts : new boolean[] {true, false}) {
            cluster.counts = counts;
            Scan counted = stale.scan(b("k"), new byte[0], Long.MAX_VALUE);
            assertThat(net.result(counted.count())).isEqualTo(300);
            assertThat(counted.oldest().relaxed().heardMs()).isIn(20L, 30L);
            assertThat(net.result(counted.next())).isEmpty();
            assertThat(net.result(client.scan(b("k"), b("k1290"), 100).count())).isEqualTo(10);
            assertThat(net.result(client.scan(b("k"), b("k1100"), 25).count())).isEqualTo(25);
            Scan begun = client.scan(b("k"), b("k1100"), Long.MAX_VALUE);
            int taken = net.result(begun.next()).size();
            assertThat(net.result(begun.count())).isEqualTo(200 - taken);
        }
    }

    @Test
    void aWriteThatTheLeaderAloneHasSaysSoAndACasWaitsForTheQuorum() {
        KvClient quick = client.with(Ack.LEADER);
        Result put = net.result(quick.putAsync(b("k"), b("1")));
        assertThat(put.mayBeLost()).isTrue();
        assertThat(put.done()).isTrue();
        assertThat(put.version()).isZero();
        assertThat(put.index()).isEqualTo(1);
        assertThat(put.groupId()).isEqualTo(1);
        Result cas = net.result(quick.casAsync(b("k"), 1, b("2")));
        assertThat(cas.mayBeLost()).isFalse();
        assertThat(cas.version()).isEqualTo(2);
        assertThat(net.result(client.with(Ack.QUORUM).deleteAsync(b("k"))).version())
                .isEqualTo(3);
    }

    private KvClient another() {
        return KvClient.builder().endpoints(List.of("127.0.0.1:1001")).build(net.another());
    }

    private static String text(Result read) {
        return new String(read.value(), UTF_8);
    }

    private static byte[] b(String text) {
        return text.getBytes(UTF_8);
    }
}
