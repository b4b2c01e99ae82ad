package kvctl.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import kvctl.protocol.Response;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs the client under seeded random faults. Checks that every call completes exactly once, and that the outcome
 * reported for a write remains true after the faults are removed.
 */
class ClientChaosTest {
    @ParameterizedTest
    @ValueSource(ints = {0, 100, 200, 300, 400, 500, 600, 700, 800, 900})
    void E9_E10_reportedWriteOutcomeMatchesStoredData(int firstSeed) {
        int[] outcomeCounts = new int[3];
        for (int seed = firstSeed; seed < firstSeed + 30; seed++) {
            String outcomes = runWithSeed(seed);
            for (int i = 0; i < 3; i++) {
                char wanted = "+-?".charAt(i);
                outcomeCounts[i] +=
                        (int) outcomes.chars().filter(c -> c == wanted).count();
            }
        }
        assertThat(outcomeCounts).doesNotContain(0);
    }

    /** Runs one seed and returns one character per append: + for applied, - for not applied and ? for unknown. */
    static String runWithSeed(long seed) {
        FakeCluster cluster = new FakeCluster(2, 1, 2, 3);
        VirtualTransport net = new VirtualTransport(cluster, seed);
        SplittableRandom random = new SplittableRandom(seed ^ 0x5eed);
        KvClient client = KvClient.builder()
                .endpoints(List.of("127.0.0.1:1002", "127.0.0.1:1003"))
                .maxInFlight(20)
                .build(net);
        List<CompletableFuture<Result>> appends = new ArrayList<>();
        AtomicInteger completions = new AtomicInteger();
        for (int i = 0; i < 200; i++) {
            String element = i + ";";
            CompletableFuture<Result> append = client.appendAsync(key(i), element.getBytes(UTF_8));
            append.whenComplete((result, e) -> completions.incrementAndGet());
            appends.add(append);
            injectRandomFault(cluster, net, random);
            net.runUntil(() -> false, random.nextInt(100));
        }
        net.runUntil(() -> completions.get() == appends.size(), 60_000);
        assertThat(completions).as("seed %d", seed).hasValue(appends.size());

        removeAllFaults(cluster, net);
        net.runUntil(() -> false, 10_000); // Let the resumed nodes process their backlogs.
        String lists = readValue(net, client, 0) + readValue(net, client, 1);
        StringBuilder outcomes = new StringBuilder();
        for (int i = 0; i < appends.size(); i++) {
            int occurrences = (";" + lists).split(";" + i + ";", -1).length - 1;
            KvException e = failureOf(appends.get(i));
            String description = "seed " + seed + ", append " + i + ", " + (e == null ? "done" : e.getMessage());
            if (e == null) {
                assertThat(occurrences).as(description).isEqualTo(1);
            } else if (e.outcome() == KvException.Outcome.NOT_APPLIED) {
                assertThat(occurrences).as(description).isZero();
            } else {
                assertThat(occurrences).as(description).isLessThanOrEqualTo(1);
            }
            outcomes.append(e == null ? '+' : e.outcome() == KvException.Outcome.UNKNOWN ? '?' : '-');
        }
        assertThat(client.inFlight()).isZero();
        return outcomes.toString();
    }

    private static void injectRandomFault(FakeCluster cluster, VirtualTransport net, SplittableRandom random) {
        VirtualTransport.NodeNetworkState node = net.nodeState(1 + random.nextInt(3));
        switch (random.nextInt(30)) {
            case 0, 1 -> cluster.leaderId = random.nextInt(4);
            case 2 -> net.killNode(node);
            case 3 -> node.down = false;
            case 4 -> node.paused = !node.down;
            case 5, 6 -> net.resumeNode(node);
            case 7, 8 -> net.dropConnections(node);
            case 9 -> cluster.dropResponses = true;
            case 10, 11 -> cluster.dropResponses = false;
            case 12 -> rejectRequestsRandomly(cluster, random.nextInt(1000));
            case 13, 14 -> cluster.interceptor = (nodeId, request) -> null;
            case 15 -> net.maxDelayMs = 1 + random.nextInt(600);
            case 16, 17 -> net.maxDelayMs = 3;
            case 18 -> cluster.sessionEvictionFloorMs = net.epochMs() - random.nextInt(20_000);
            default -> {}
        }
    }

    private static void rejectRequestsRandomly(FakeCluster cluster, int seed) {
        SplittableRandom random = new SplittableRandom(seed);
        Response.Code[] codes = {
            Response.Code.BUSY,
            Response.Code.EXPIRED,
            Response.Code.STOPPING,
            Response.Code.LOST_LEADERSHIP,
            Response.Code.WRONG_GROUP
        };
        cluster.interceptor = (nodeId, request) -> random.nextInt(3) > 0
                ? null
                : random.nextInt(4) == 0
                        ? FakeCluster.NO_RESPONSE
                        : new Response.Refused(codes[random.nextInt(codes.length)], "by chance", 0);
    }

    private static void removeAllFaults(FakeCluster cluster, VirtualTransport net) {
        cluster.interceptor = (nodeId, request) -> null;
        cluster.dropResponses = false;
        cluster.leaderId = 1;
        net.maxDelayMs = 3;
        for (int nodeId = 1; nodeId <= 3; nodeId++) {
            net.nodeState(nodeId).down = false;
            net.resumeNode(net.nodeState(nodeId));
        }
    }

    private static String readValue(VirtualTransport net, KvClient client, int i) {
        CompletableFuture<Result> get = client.getAsync(key(i));
        net.runUntil(get::isDone, 60_000);
        byte[] value = get.join().value();
        return value == null ? "" : new String(value, UTF_8);
    }

    private static byte[] key(int i) {
        return ("key" + i % 2).getBytes(UTF_8);
    }

    private static KvException failureOf(CompletableFuture<Result> future) {
        try {
            future.join();
            return null;
        } catch (java.util.concurrent.CompletionException e) {
            return KvClient.failure(e);
        }
    }
}
