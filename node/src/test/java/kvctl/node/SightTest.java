package kvctl.node;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import kvctl.client.KvClient;
import kvctl.protocol.NodeSight;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests the diagnostics ({@link NodeSight}) that real nodes report to monitoring clients. */
@Timeout(600)
class SightTest {
    private static final int GROUP = 1;

    @TempDir
    Path directory;

    private KvClient client;

    private NodeSight sight(int nodeId, long after) throws Exception {
        return client.sightAsync(nodeId, after, 20_000).get(30, TimeUnit.SECONDS);
    }

    private static NodeSight.Replica replica(NodeSight sight) {
        return sight.replicas().stream()
                .filter(each -> each.groupId() == GROUP)
                .findFirst()
                .orElseThrow();
    }

    private static List<NodeSight.Event> of(NodeSight sight, String kind) {
        return sight.events().stream()
                .filter(event -> event.groupId() == GROUP && event.kind().equals(kind))
                .toList();
    }

    private static void await(Callable<Boolean> condition) {
        Awaitility.await().atMost(Duration.ofSeconds(40)).until(condition);
    }

    /** Uses a long election timeout so that a busy machine does not trigger an unintended election. */
    @Test
    void nodesTellHowTheyLostALeaderAndChoseAnother() throws Exception {
        long startNanos = System.nanoTime();
        try (TestCluster cluster = TestCluster.obeyingFaults(directory, 3, "3s").startAll();
                Breaker breaker = new Breaker(cluster);
                KvClient open = cluster.client(20_000)) {
            client = open;
            client.put("a", "1");
            int old = cluster.awaitLeader(GROUP);
            int other = old % 3 + 1;
            int third = other % 3 + 1;
            breaker.awaitLink(old, other);
            breaker.awaitLink(old, third);
            breaker.awaitLink(other, third);

            NodeSight before = sight(old, 0);
            NodeSight.Replica leading = replica(before);
            assertThat(leading.role()).isEqualTo("leader");
            assertThat(leading.electionMs()).isZero();
            assertThat(leading.writes()).isEqualTo(1);
            assertThat(leading.termAt(leading.lastIndex())).isEqualTo(leading.term());
            assertThat(leading.peers()).extracting(NodeSight.Peer::nodeId).containsExactlyInAnyOrder(other, third);
            assertThat(of(before, "leads")).extracting(NodeSight.Event::term).endsWith(leading.term());
            NodeSight.Replica following = replica(sight(other, 0));
            assertThat(following.electionMs()).isBetween(3_000L, 5_999L);
            assertThat(following.electionLeftMs()).isBetween(1L, following.electionMs());
            long known = before.events().get(before.events().size() - 1).number();
            assertThat(sight(old, known).events()).allMatch(event -> event.number() > known);

            breaker.inject(
                    "f1",
                    "cut n%d>n%d".formatted(old, other),
                    "cut n%d>n%d".formatted(other, old),
                    "cut n%d>n%d".formatted(old, third),
                    "cut n%d>n%d".formatted(third, old));
            await(() -> !of(sight(old, known), "steps-down").isEmpty());
            assertThat(sight(old, known).events()).anySatisfy(event -> {
                assertThat(event.kind()).isEqualTo("fault");
                assertThat(event.text()).isEqualTo("f1 of a test");
            });
            assertThat(of(sight(old, known), "steps-down").get(0).text()).isEqualTo("no-majority");
            await(() -> replica(sight(other, 0)).role().equals("leader")
                    || replica(sight(third, 0)).role().equals("leader"));

            int next = replica(sight(other, 0)).role().equals("leader") ? other : third;
            int voter = other + third - next;
            NodeSight won = sight(next, 0);
            long term = replica(won).term();
            assertThat(of(won, "silence")).anySatisfy(silence -> {
                assertThat(silence.peerId()).isEqualTo(old);
                assertThat(silence.value())
                        .isBetween(3_000L, TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos));
            });
            assertThat(of(won, "stands")).extracting(NodeSight.Event::term).contains(term);
            assertThat(of(won, "leads")).extracting(NodeSight.Event::term).endsWith(term);
            assertThat(of(sight(voter, 0), "votes")).anySatisfy(vote -> {
                assertThat(vote.peerId()).isEqualTo(next);
                assertThat(vote.term()).isEqualTo(term);
            });
        }
    }
}
