package kvctl.e2e;

import static kvctl.Rounds.FULL;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Simulates a power failure of all nodes at once, under load. The nodes store their data on a loop-mounted ext4 file
 * system, which is shut down abruptly so that all unsynced data is lost. Afterwards every node must start with its
 * persistent state intact, and every acknowledged write must be present.
 *
 * <p>Mounting the file system requires root. Long rounds simulate one power failure, and {@code -Dkvctl.rounds=full}
 * simulates ten with longer workloads.
 */
@Tag("long")
@Timeout(value = 20, unit = TimeUnit.MINUTES)
final class PowerCutIT {
    private static final int ROUNDS = FULL ? 10 : 1;
    private static final Duration LOAD = Duration.ofSeconds(FULL ? 40 : 3);
    private static final int WRITERS = 32;
    private static final int KEYS = 300;

    /** The timeout is long because a write may wait behind many others and for a leader election. */
    private static final int PATIENCE_MS = 60_000;

    /** A Perl script that issues {@code EXT4_IOC_SHUTDOWN} without flushing anything, not even the ext4 journal. */
    private static final String STOP = "open(my $dir, '<', $ARGV[0]) or die $!; my $flags = pack('I', 2);"
            + " ioctl($dir, 0x8004587d, $flags) or die $!;";

    @TempDir
    Path temp;

    private Path disk;
    private Path mounted;
    private Kvctl kvctl;

    @BeforeEach
    void makeDisk() throws Exception {
        assumeTrue(
                "root".equals(System.getProperty("user.name")) && ran("mkfs.ext4", "-V") && ran("perl", "-v"),
                "skipped: cutting the power needs root, mkfs.ext4 and perl");
        disk = temp.resolve("disk");
        mounted = Files.createDirectories(temp.resolve("home/clusters"));
        assertThat(ran("truncate", "-s", "4G", disk.toString())).isTrue();
        assertThat(ran("mkfs.ext4", "-q", "-F", disk.toString())).isTrue();
        assumeTrue(mount(), "skipped: no loop device can be mounted here");
        kvctl = new Kvctl(temp.resolve("home"));
    }

    @AfterEach
    void removeDisk() throws Exception {
        if (kvctl != null) {
            kvctl.killNodes();
            unmount();
        }
    }

    @Test
    void everyNodeStartsAndNothingAcknowledgedIsLost() throws Exception {
        kvctl.up("--groups", "2");
        Map<String, Long> acknowledged = new HashMap<>();
        for (int round = 1; round <= ROUNDS; round++) {
            List<Writer> writers = write(round);
            Awaitility.await()
                    .pollDelay(LOAD)
                    .atMost(LOAD.multipliedBy(10))
                    .until(() -> writers.stream().allMatch(writer -> writer.acknowledged.size() > 3));
            assertThat(ran("perl", "-e", STOP, mounted.toString())).isTrue();
            kvctl.killNodes();
            for (Writer writer : writers) {
                writer.end();
                acknowledged.putAll(writer.acknowledged);
            }
            unmount();
            assertThat(mount()).isTrue();
            kvctl.up();
            kvctl.run("wait", "healthy", "--timeout", "60s").succeeds();
            assertThat(missing(acknowledged)).as("round " + round).isEmpty();
            System.out.println("power cut " + round + ": " + acknowledged.size() + " keys as acknowledged");
        }
    }

    private List<Writer> write(int round) {
        List<Writer> writers = new ArrayList<>();
        for (int i = 0; i < WRITERS; i++) {
            writers.add(new Writer(i, round * 1_000_000_000L));
        }
        writers.forEach(Thread::start);
        return writers;
    }

    /** Returns the keys that are missing or hold a lower number than the last acknowledged write. */
    private List<String> missing(Map<String, Long> acknowledged) {
        List<String> missing = new ArrayList<>();
        try (KvClient client = client()) {
            acknowledged.forEach((key, number) -> {
                String value = client.get(key);
                if (value == null || Long.parseLong(value.strip()) < number) {
                    missing.add(key + ": " + value + ", acknowledged " + number);
                }
            });
        }
        return missing;
    }

    private KvClient client() {
        return KvClient.builder()
                .endpoints(List.of("127.0.0.1:" + kvctl.basePort()))
                .requestTimeoutMs(PATIENCE_MS)
                .build();
    }

    private boolean mount() throws IOException, InterruptedException {
        return ran("mount", "-o", "loop", disk.toString(), mounted.toString());
    }

    private void unmount() {
        Awaitility.await().atMost(Duration.ofMinutes(5)).until(() -> ran("umount", mounted.toString()));
    }

    private static boolean ran(String... command) throws InterruptedException {
        try {
            return new ProcessBuilder(command)
                            .redirectErrorStream(true)
                            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                            .start()
                            .waitFor()
                    == 0;
        } catch (IOException e) {
            return false;
        }
    }

    /** Writes increasing numbers to its keys in round-robin order until a request fails. */
    private final class Writer extends Thread {
        private final Map<String, Long> acknowledged = Collections.synchronizedMap(new HashMap<>());
        private final KvClient client = client();
        private final int id;
        private final long first;
        private volatile boolean stop;

        Writer(int id, long first) {
            this.id = id;
            this.first = first;
            setDaemon(true);
        }

        @Override
        public void run() {
            String padding = " ".repeat(1_000);
            try {
                for (long number = first; !stop; number++) {
                    String key = "writer" + id + ":" + number % KEYS;
                    client.put(key, number + padding);
                    acknowledged.put(key, number);
                }
            } catch (KvException e) {
                stop = true; // The simulated power failure has happened.
            }
        }

        /** Stops the writer. Closes its client, because the request in flight will never get a response. */
        void end() throws InterruptedException {
            stop = true;
            client.close();
            join(60_000);
            assertThat(isAlive()).isFalse();
        }
    }
}
