package kvctl.e2e.fault;

import static java.nio.charset.StandardCharsets.UTF_8;
import static kvctl.TestSet.IS_SOAK;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Result;
import kvctl.e2e.KvctlRunner;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests real node processes under continuous writes while leaders are killed, all nodes are killed at once, or leaders
 * are paused. Each writer appends 1, 2, 3, ... to its own key. At the end, each key must contain every acknowledged
 * number in order, and no number twice. The test prints the longest time without an acknowledged write.
 *
 * <p>Only a few rounds run by default. {@code -Dkvctl.tests=soak} kills a leader 20 times, kills all nodes 5 times and
 * pauses a leader 10 times.
 */
@Timeout(value = 20, unit = TimeUnit.MINUTES)
final class FaultsUnderLoadIT {
    private static final int WRITER_COUNT = 6;
    private static final long PAUSE_NS = 10_000_000;
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private static KvctlRunner kvctl;

    private final List<Writer> writers = new ArrayList<>();
    private final AtomicLong acknowledged = new AtomicLong();
    private final AckGapTracker ackGaps = new AckGapTracker();
    private KvClient client;

    @BeforeAll
    static void startCluster(@TempDir Path temp) throws Exception {
        kvctl = new KvctlRunner(temp.resolve("home"));
        kvctl.startCluster("--groups", "2");
    }

    @AfterAll
    static void stopCluster() throws Exception {
        kvctl.cleanUp();
    }

    @BeforeEach
    void startWriters(TestInfo test) throws Exception {
        int port = kvctl.basePort();
        client = KvClient.builder()
                .endpoints(List.of("127.0.0.1:" + port, "127.0.0.1:" + (port + 1), "127.0.0.1:" + (port + 2)))
                .requestTimeout(Duration.ofSeconds(30))
                .build();
        for (int i = 0; i < WRITER_COUNT; i++) {
            writers.add(new Writer(test.getDisplayName() + i));
        }
        writers.forEach(Thread::start);
        awaitMoreAcknowledgedWrites();
    }

    @AfterEach
    void stopWriters() {
        writers.forEach(writer -> writer.stopped = true);
        client.close();
    }

    @Tag("short")
    @Test
    void killingLeadersLosesNoAcknowledgedWrite() throws Exception {
        for (int round = 0; round < (IS_SOAK ? 20 : 2); round++) {
            String leader = awaitLeader(round % 2 == 0 ? "g1" : "g2");
            kvctl.run("kill", leader).assertSuccess();
            awaitMoreAcknowledgedWrites();
            kvctl.run("start", leader).assertSuccess();
            awaitHealthy();
        }
        stopWritersAndVerify("kill -9 of the leader", IS_SOAK ? 20 : 2);
    }

    @Tag("short")
    @Test
    void killingAllNodesLosesNoAcknowledgedWrite() throws Exception {
        for (int round = 0; round < (IS_SOAK ? 5 : 1); round++) {
            kvctl.run("kill", "all").assertSuccess();
            kvctl.run("start", "all").assertSuccess();
            awaitHealthy();
            awaitMoreAcknowledgedWrites();
        }
        stopWritersAndVerify("kill -9 of all nodes", IS_SOAK ? 5 : 1);
    }

    @Test
    void pausingLeadersLosesNoAcknowledgedWrite() throws Exception {
        for (int round = 0; round < (IS_SOAK ? 10 : 1); round++) {
            String leader = awaitLeader(round % 2 == 0 ? "g1" : "g2");
            kvctl.run("pause", leader).assertSuccess();
            awaitMoreAcknowledgedWrites();
            kvctl.run("resume", leader).assertSuccess();
            awaitHealthy();
        }
        stopWritersAndVerify("SIGSTOP of the leader", IS_SOAK ? 10 : 1);
    }

    /** Waits until every writer has had three more writes acknowledged. */
    private void awaitMoreAcknowledgedWrites() {
        List<Integer> before =
                writers.stream().map(writer -> writer.acknowledgedCount.get()).toList();
        Awaitility.await().atMost(TIMEOUT).until(() -> {
            for (int i = 0; i < writers.size(); i++) {
                if (writers.get(i).acknowledgedCount.get() < before.get(i) + 3) {
                    return false;
                }
            }
            return true;
        });
    }

    private void awaitHealthy() throws Exception {
        kvctl.run("-e", "wait healthy --timeout 60s").assertSuccess();
    }

    private String awaitLeader(String group) throws Exception {
        String[] found = {""};
        Awaitility.await().atMost(TIMEOUT).until(() -> {
            for (int id = 1; id <= 3; id++) {
                var status = client.await(client.admin().statusAsync(id));
                for (var replica : status.replicas()) {
                    if (replica.group().equals(group) && replica.role().equals("leader")) {
                        found[0] = status.name();
                    }
                }
            }
            return !found[0].isEmpty();
        });
        return found[0];
    }

    private void stopWritersAndVerify(String fault, int rounds) throws InterruptedException {
        for (Writer writer : writers) {
            writer.stopped = true;
        }
        int unknown = 0;
        for (Writer writer : writers) {
            writer.join();
            writer.verifyAppendedSequence();
            unknown += writer.unknownNumbers.size();
        }
        System.out.printf(
                "%s, %d rounds: %d acknowledged writes, %d unknown, longest gap in service %d ms%n",
                fault, rounds, acknowledged.get(), unknown, ackGaps.longestGapMs());
        assertThat(acknowledged.get()).isGreaterThan((long) rounds * WRITER_COUNT);
    }

    /**
     * Tracks the longest time between two acknowledgements across all writers. The time before the first
     * acknowledgement, while the cluster starts, is not counted.
     */
    private static final class AckGapTracker {
        private long lastNanos;
        private long longestNanos;

        synchronized void recordAck() {
            long now = System.nanoTime();
            longestNanos = lastNanos == 0 ? 0 : Math.max(longestNanos, now - lastNanos);
            lastNanos = now;
        }

        synchronized long longestGapMs() {
            return TimeUnit.NANOSECONDS.toMillis(longestNanos);
        }
    }

    private final class Writer extends Thread {
        private final byte[] key;
        private final TreeSet<Integer> acknowledgedNumbers = new TreeSet<>();
        private final TreeSet<Integer> unknownNumbers = new TreeSet<>();
        private final AtomicInteger acknowledgedCount = new AtomicInteger();
        private volatile boolean stopped;
        private volatile Throwable failure;

        Writer(String key) {
            this.key = key.getBytes(UTF_8);
            setDaemon(true);
        }

        @Override
        public void run() {
            try {
                for (int number = 1; !stopped; number++) {
                    append(number);
                    LockSupport.parkNanos(PAUSE_NS); // Leave CPU time for the nodes.
                }
            } catch (RuntimeException e) {
                failure = e;
            }
        }

        private void append(int number) {
            try {
                client.append(key, (number + ";").getBytes(UTF_8));
                acknowledgedNumbers.add(number);
                ackGaps.recordAck();
                acknowledged.incrementAndGet();
                acknowledgedCount.incrementAndGet();
            } catch (KvException e) {
                if (e.outcome() == KvException.Outcome.UNKNOWN) {
                    unknownNumbers.add(number);
                }
            }
        }

        void verifyAppendedSequence() {
            assertThat(failure).isNull();
            Result result = client.get(key);
            List<Integer> stored = new String(result.value(), UTF_8)
                    .lines()
                    .flatMap(line -> List.of(line.split(";")).stream())
                    .map(Integer::valueOf)
                    .toList();
            assertThat(stored).as("in order, none twice").isSorted().doesNotHaveDuplicates();
            assertThat(stored).as("no acknowledged write is missing").containsAll(acknowledgedNumbers);
            TreeSet<Integer> possible = new TreeSet<>(acknowledgedNumbers);
            possible.addAll(unknownNumbers);
            assertThat(possible).as("no rejected write was applied").containsAll(stored);
        }
    }
}
