package kvctl.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import kvctl.client.KvClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Increments counters through HTTP and RESP clients while nodes are restarted or killed and shards migrate, then
 * compares the acknowledged increments with the stored values.
 */
@Timeout(value = 20, unit = TimeUnit.MINUTES)
@Tag("long")
final class GuestsIT {
    private static final int NODES = 3;

    @TempDir
    Path temp;

    private Kvctl kvctl;
    private List<CountingGuest> guests;

    @BeforeEach
    void up() throws Exception {
        kvctl = new Kvctl(temp.resolve("home"));
        Path file = Files.writeString(temp.resolve("guests.yaml"), """
                cluster: guests
                base_port: %d
                nodes: { n1: , n2: , n3: }
                groups: { g1: [n1, n2, n3], g2: [n1, n2, n3] }
                """.formatted(kvctl.basePort()));
        kvctl.up("-f", file.toString());
        int port = kvctl.basePort();
        guests = List.of(
                new CountingGuest("jedis", CountingGuest::jedis, port, NODES),
                new CountingGuest("lettuce", CountingGuest::lettuce, port, NODES),
                new CountingGuest("http", CountingGuest::http, port, NODES));
    }

    @AfterEach
    void leaveNothing() throws Exception {
        kvctl.cleanUp();
    }

    @Test
    void whatGuestsCountedIsThere() throws Exception {
        counting(() -> {
            kvctl.run("cluster", "restart").succeeds();
        });
        guests.forEach(guest -> assertThat(counted(guest))
                .as("%s, who has answers to all that was begun, and %s were unknown", guest.name, guest.unknown)
                .isBetween(guest.acknowledged.get(), guest.acknowledged.get() + guest.unknown.get()));
        counting(() -> {
            kvctl.run("kill", "leader:g1").succeeds();
            awaitProgress();
            kvctl.run("start", "all").succeeds();
            kvctl.run("move", "0", "g2").succeeds();
            kvctl.run("wait", "migrated").succeeds();
            awaitProgress();
            kvctl.run("kill", "leader:g2").succeeds();
            awaitProgress();
        });
        guests.forEach(guest -> assertThat(counted(guest))
                .as("%s, with %s unknown and %s without an answer", guest.name, guest.unknown, guest.lost)
                .isBetween(
                        guest.acknowledged.get(), guest.acknowledged.get() + guest.unknown.get() + guest.lost.get()));
    }

    private interface Step {
        void run() throws Exception;
    }

    /** Runs {@code step} while all workloads are incrementing their counters. */
    private void counting(Step step) throws Exception {
        guests.forEach(CountingGuest::start);
        try {
            awaitProgress();
            step.run();
            awaitProgress();
        } finally {
            guests.forEach(CountingGuest::stop);
        }
    }

    private void awaitProgress() {
        for (CountingGuest guest : guests) {
            int before = guest.acknowledged.get();
            await().atMost(Duration.ofMinutes(2)).until(() -> guest.acknowledged.get() > before + 20);
        }
    }

    private int counted(CountingGuest guest) {
        int port = kvctl.basePort();
        try (KvClient client = Kvctl.client(port, port + 1, port + 2)) {
            // List all nodes, because any of them may have been killed.
            return IntStream.range(0, CountingGuest.KEYS)
                    .mapToObj(i -> client.get(guest.key(i)))
                    .mapToInt(value ->
                            value == null ? 0 : value.startsWith(".") ? value.length() : Integer.parseInt(value))
                    .sum();
        }
    }
}
