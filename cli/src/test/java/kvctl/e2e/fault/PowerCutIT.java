package kvctl.e2e.fault;

import static kvctl.TestSet.IS_SOAK;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.e2e.KvctlRunner;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Simulates a power failure of all nodes at once, under load. The nodes store their data on a loop-mounted ext4 file
 * system, which is shut down abruptly so that all unsynced data is lost. Afterwards every node must start with its
 * persistent state intact, and every acknowledged write must be present.
 *
 * <p>Mounting the file system requires root. {@code -Dkvctl.tests=ci} simulates one power failure, and
 * {@code -Dkvctl.tests=soak} simulates four with longer workloads.
 */
@Timeout(value = 20, unit = TimeUnit.MINUTES)
final class PowerCutIT {
    private static final int ROUNDS = IS_SOAK ? 4 : 1;
    private static final Duration LOAD_DURATION = Duration.ofSeconds(IS_SOAK ? 40 : 3);
    private static final int WRITER_COUNT = 32;
    private static final int KEYS_PER_WRITER = 300;

    /** The timeout is long because a write may wait behind many others and for a leader election. */
    private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(60);

    /** A Perl script that issues {@code EXT4_IOC_SHUTDOWN} without flushing anything, not even the ext4 journal. */
    private static final String SHUTDOWN_FS_SCRIPT = "open(my $dir, '<', $ARGV[0]) or die $!; my $flags = pack('I', 2);"
            + " ioctl($dir, 0x8004587d, $flags) or die $!;";

    @TempDir
    Path temp;

    private Path diskImage;
    private Path mountPoint;
    private KvctlRunner kvctl;

    @BeforeEach
    void createLoopbackDisk() throws Exception {
        assumeTrue(
                "root".equals(System.getProperty("user.name"))
                        && tryRunCommand("mkfs.ext4", "-V")
                        && tryRunCommand("perl", "-v"),
                "skipped: simulating a power failure needs root, mkfs.ext4 and perl");
        diskImage = temp.resolve("disk");
        mountPoint = Files.createDirectories(temp.resolve("home/clusters"));
        assertThat(tryRunCommand("truncate", "-s", "4G", diskImage.toString())).isTrue();
        assertThat(tryRunCommand("mkfs.ext4", "-q", "-F", diskImage.toString())).isTrue();
        assumeTrue(mount(), "skipped: no loop device can be mounted here");
        kvctl = new KvctlRunner(temp.resolve("home"));
    }

    @AfterEach
    void killNodesAndUnmountDisk() throws Exception {
        if (kvctl != null) {
            kvctl.killNodes();
            unmount();
        }
    }

    @Test
    void allNodesRestartAndNoAcknowledgedWriteIsLost() throws Exception {
        kvctl.startCluster("--groups", "2");
        Map<String, Long> acknowledged = new HashMap<>();
        for (int round = 1; round <= ROUNDS; round++) {
            List<Writer> writers = startWriters(round);
            Awaitility.await()
                    .pollDelay(LOAD_DURATION)
                    .atMost(LOAD_DURATION.multipliedBy(10))
                    .until(() -> writers.stream().allMatch(writer -> writer.acknowledged.size() > 3));
            assertThat(tryRunCommand("perl", "-e", SHUTDOWN_FS_SCRIPT, mountPoint.toString()))
                    .isTrue();
            kvctl.killNodes();
            for (Writer writer : writers) {
                writer.stopAndJoin();
                acknowledged.putAll(writer.acknowledged);
            }
            unmount();
            replaceImageWithCopy();
            assertThat(mount()).isTrue();
            kvctl.startCluster();
            kvctl.run("wait", "healthy", "--timeout", "60s").assertSuccess();
            assertThat(findLostWrites(acknowledged)).as("round " + round).isEmpty();
            System.out.println("power cut " + round + ": " + acknowledged.size() + " keys as acknowledged");
        }
    }

    private List<Writer> startWriters(int round) {
        List<Writer> writers = new ArrayList<>();
        for (int i = 0; i < WRITER_COUNT; i++) {
            writers.add(new Writer(i, round * 1_000_000_000L));
        }
        writers.forEach(Thread::start);
        return writers;
    }

    /** Returns the keys that are missing or hold a lower number than the last acknowledged write. */
    private List<String> findLostWrites(Map<String, Long> acknowledged) {
        List<String> missing = new ArrayList<>();
        try (KvClient client = newClient()) {
            acknowledged.forEach((key, number) -> {
                String value = client.get(key);
                if (value == null || Long.parseLong(value.strip()) < number) {
                    missing.add(key + ": " + value + ", acknowledged " + number);
                }
            });
        }
        return missing;
    }

    private KvClient newClient() {
        return KvClient.builder()
                .endpoints(List.of("127.0.0.1:" + kvctl.basePort()))
                .requestTimeout(REQUEST_TIMEOUT)
                .build();
    }

    /**
     * Forces the next mount to recover the file system from the image. A mount namespace that another process has created
     * in the meantime keeps the shut-down file system alive, and mounting the same file again would reuse it.
     */
    private void replaceImageWithCopy() throws IOException, InterruptedException {
        Path copy = temp.resolve("copy");
        assertThat(tryRunCommand("cp", "--sparse=always", diskImage.toString(), copy.toString()))
                .isTrue();
        Files.move(copy, diskImage, StandardCopyOption.REPLACE_EXISTING);
    }

    private boolean mount() throws IOException, InterruptedException {
        return tryRunCommand("mount", "-o", "loop", diskImage.toString(), mountPoint.toString());
    }

    private void unmount() {
        Awaitility.await().atMost(Duration.ofMinutes(5)).until(() -> tryRunCommand("umount", mountPoint.toString()));
    }

    private static boolean tryRunCommand(String... command) throws InterruptedException {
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
        private final KvClient client = newClient();
        private final int id;
        private final long firstNumber;
        private volatile boolean stopped;

        Writer(int id, long firstNumber) {
            this.id = id;
            this.firstNumber = firstNumber;
            setDaemon(true);
        }

        @Override
        public void run() {
            String padding = " ".repeat(1_000);
            try {
                for (long number = firstNumber; !stopped; number++) {
                    String key = "writer" + id + ":" + number % KEYS_PER_WRITER;
                    client.put(key, number + padding);
                    acknowledged.put(key, number);
                }
            } catch (KvException e) {
                stopped = true; // The simulated power failure has happened.
            }
        }

        /** Stops the writer. Closes its client, because the request in flight will never get a response. */
        void stopAndJoin() throws InterruptedException {
            stopped = true;
            client.close();
            join(60_000);
            assertThat(isAlive()).isFalse();
        }
    }
}
