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
 * The power fails for all nodes at once, under load. Their data is on an ext4 file system in a file, which is told to
 * stop where it stands: what was not on the disk is gone. Then every node starts, none has forgotten anything, and
 * every acknowledged write is there.
 *
 * <p>Needs root, for the file system. One cut in long rounds, ten with longer loads by {@code -Dkvctl.rounds=full}.
 */
@Tag("long")
@Timeout(value = 20, unit = TimeUnit.MINUTES)
final class PowerCutIT {
    private static final int ROUNDS = FULL ? 10 : 1;
    private static final Duration LOAD = Duration.ofSeconds(FULL ? 40 : 3);
    private static final int WRITERS = 32;
    private static final int KEYS = 300;

    /** A write may wait for many others, and for a leader. */
    private static final int PATIENCE_MS = 60_000;

    /** {@code EXT4_IOC_SHUTDOWN} without writing anything more, not even the journal. */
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

    /** Keys that hold less than was acknowledged. */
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

    /** Writes growing numbers to its keys in turn, until an answer fails to come. */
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
                stop = true; // The power is gone.
            }
        }

        /** What it waits for now, nobody will answer. */
        void end() throws InterruptedException {
            stop = true;
            client.close();
            join(60_000);
            assertThat(isAlive()).isFalse();
        }
    }
}
