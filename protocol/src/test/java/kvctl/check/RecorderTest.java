package kvctl.check;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import kvctl.client.FlakyClusterFixture;
import kvctl.client.KvClient;
import kvctl.client.Result;
import org.junit.jupiter.api.Test;

/** Records histories of real clients that talk to fake nodes in virtual time, and checks them for linearizability. */
class RecorderTest {
    @Test
    void historyOfCorrectClusterIsLinearizable() {
        for (int seed = 0; seed < 40; seed++) {
            Verdict verdict = runWorkloadAndCheck(seed, new FlakyClusterFixture(seed, false));
            assertThat(verdict.kind()).as("seed %d: %s", seed, verdict).isEqualTo(Verdict.Kind.OK);
        }
    }

    @Test
    void E1_detectsClusterThatLosesClientSessions() {
        int violated = 0;
        for (int seed = 0; seed < 40; seed++) {
            violated += runWorkloadAndCheck(seed, new FlakyClusterFixture(seed, true))
                                    .kind()
                            == Verdict.Kind.VIOLATED
                    ? 1
                    : 0;
        }
        assertThat(violated).isGreaterThan(20);
    }

    @Test
    void E11_inFlightOperationIsRecordedWithUnknownOutcome() {
        FlakyClusterFixture cluster = new FlakyClusterFixture(1, false);
        Recorder recorder = new Recorder(cluster::nowNs);
        byte[] key = {'k'};
        CompletableFuture<Result> put = recorder.put(cluster.newClient(), 1, key, key);
        assertThat(recorder.history().operations())
                .containsExactly(Call.put(1, "k", "k", cluster.nowNs()).unknown());
        cluster.runFor(60_000);
        assertThat(put).isCompleted();
        assertThat(recorder.history().operations()).singleElement().satisfies(op -> {
            assertThat(op.hasCompletedWithResult()).isTrue();
            assertThat(op.index()).isEqualTo(put.join().index());
            assertThat(op.groupId()).isEqualTo(put.join().groupId());
        });
    }

    private static Verdict runWorkloadAndCheck(long seed, FlakyClusterFixture cluster) {
        SplittableRandom random = new SplittableRandom(seed);
        Recorder recorder = new Recorder(cluster::nowNs);
        KvClient client = cluster.newClient();
        int process = 0;
        CompletableFuture<Result> last = null;
        for (int i = 0; i < 300; i++) {
            byte[] key = {(byte) ('a' + random.nextInt(3))};
            byte[] value = ("<" + i + ">").getBytes(java.nio.charset.StandardCharsets.UTF_8);
            last = switch (random.nextInt(6)) {
                case 0 -> recorder.put(client, process++, key, value);
                case 1, 2 -> recorder.append(client, process++, key, value);
                case 3 ->
                    random.nextInt(4) > 0
                            ? recorder.cas(client, process++, key, random.nextInt(50), value)
                            : recorder.delete(client, process++, key);
                default -> recorder.get(client, process++, key);
            };
            cluster.injectRandomFault();
            cluster.runFor(random.nextInt(40));
        }
        cluster.runFor(60_000);
        assertThat(last).isDone();
        History history = recorder.history();
        assertThat(history.operations()).hasSize(300);
        return Linearizability.check(history);
    }
}
