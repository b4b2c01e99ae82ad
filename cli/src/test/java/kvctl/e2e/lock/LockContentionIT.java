package kvctl.e2e.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.platform.Platform;
import kvctl.e2e.KvctlRunner;
import kvctl.protocol.Shards;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Lets {@code kvctl lock} processes contend for one lock over TLS, while leaders and holders are killed and paused,
 * process groups are signalled and the lock's shard migrates. Every holder keeps appending its token to one file, so the order of the lines shows an overlap without the help of a clock.
 */
@Tag("soak")
@Tag("alone") // Its 50 processes starve the nodes of other tests.
final class LockContentionIT {
    private static final int CONTENDERS = 50;
    private static final Duration MIN_DURATION = Duration.ofMinutes(2);

    private static final int SHARD_COUNT = 4;

    /** Ignores SIGTERM, and writes until a file tells it to finish or two minutes have passed. */
    private static final String WORKER = """
            trap '' TERM
            for i in $(seq 2400); do
              echo "$KVCTL_LOCK_TOKEN $2" >> "$1/writes"
              [ -e "$1/finish-$KVCTL_LOCK_TOKEN" ] && break
              sleep 0.05
            done
            """;

    /** Runs the worker in another session, so that a signal to kvctl's process group leaves it as an orphan. */
    private static final String JOB = "sh -c \"$1\" sh sh -c \"$2\" sh \"$3\" $PPID & wait";

    private enum Fault {
        NONE,
        KILL_HOLDER,
        TERMINATE_PROCESS_GROUP,
        KILL_PROCESS_GROUP,
        MIGRATE_SHARD,
        PAUSE_HOLDER_BRIEFLY,
        KILL_LEADER,
        PAUSE_HOLDER_BEYOND_TTL,
        PAUSE_LEADER,
        PAUSE_ALL_NODES
    }

    /** One line of the shared file: a fencing token, and the pid of the kvctl process that received it. */
    private record Write(long token, long pid) {}

    @TempDir
    Path temp;

    private KvctlRunner kvctl;
    private KvctlRunner smallHeapKvctl;
    private final Map<Long, KvctlRunner.RunningCommand> contenders = new TreeMap<>();
    private final Set<Write> pausedBeyondTtl = new HashSet<>();

    @AfterEach
    void stopProcesses() throws Exception {
        contenders.values().forEach(each -> each.process().destroyForcibly());
        for (KvctlRunner.RunningCommand each : contenders.values()) {
            each.process().waitFor();
        }
        kvctl.cleanUp();
    }

    @Test
    void tokensOnlyRiseAndHoldersDoNotOverlap() throws Exception {
        kvctl = new KvctlRunner(temp.resolve("home"));
        startClusterWithTls();
        List<String> inNewSession =
                Platform.CURRENT.isolate(Platform.Isolation.DETACHED, List.of()).command();
        smallHeapKvctl = kvctl.withHomeAndEnvironment(".", inNewSession, Map.of("JAVA_TOOL_OPTIONS", "-Xmx32m"));
        Files.createFile(temp.resolve("writes"));
        replaceExitedContenders();

        Map<Fault, Integer> faults = new EnumMap<>(Fault.class);
        Write holder = awaitHolderAfter(0);
        long startNs = System.nanoTime();
        for (int i = 0; i < Fault.values().length || System.nanoTime() - startNs < MIN_DURATION.toNanos(); i++) {
            Fault fault = Fault.values()[i % Fault.values().length];
            inject(fault, holder);
            faults.merge(fault, 1, Integer::sum);
            holder = awaitHolderAfter(holder.token());
            replaceExitedContenders();
        }

        List<Write> writes = readWrites();
        List<Write> holders = writes.stream().distinct().toList();
        Map<Integer, Integer> exitCodes = countExitCodes();
        Set<Write> overlapping = findOverlappingHolders(writes);
        System.out.printf(
                "%d contenders, %d holders, %d writes, %d overlapping holders, faults %s, exit codes %s%n",
                CONTENDERS, holders.size(), writes.size(), overlapping.size(), faults, exitCodes);
        assertThat(holders.stream().map(Write::token).toList()).isSorted().doesNotHaveDuplicates();
        assertThat(holders.stream().map(Write::pid)).doesNotHaveDuplicates();
        assertThat(overlapping).isSubsetOf(pausedBeyondTtl);
        // Code 7 means that a process stalled between acquiring the lock and starting its command.
        assertThat(exitCodes.keySet()).contains(0, 6).isSubsetOf(0, 6, 7, 137, 143);
    }

    private void startClusterWithTls() throws Exception {
        String settings = "nodes: 3\ngroups: 2\nshards: " + SHARD_COUNT + "\nbase_port: " + kvctl.basePort() + "\n";
        Path topology = Files.writeString(temp.resolve("topology.yaml"), settings);
        kvctl.run("cluster", "certs", "-f", topology.toString()).assertSuccess();
        Files.writeString(topology, settings + "tls: certs\n");
        kvctl.startCluster("-f", topology.toString());
        kvctl.run("migrate", "slow", "300ms").assertSuccess();
    }

    /** Injects a fault that ends the holder's tenure, or lets the holder finish during the fault. */
    private void inject(Fault fault, Write holder) throws Exception {
        Process process = contenders.get(holder.pid()).process();
        switch (fault) {
            case NONE -> finish(holder);
            case KILL_HOLDER -> {
                awaitMoreWrites(holder, 10);
                process.destroyForcibly();
            }
            case TERMINATE_PROCESS_GROUP -> {
                signalGroup("TERM", process);
                awaitMoreWrites(holder, 20);
                finish(holder);
            }
            case KILL_PROCESS_GROUP -> signalGroup("KILL", process);
            case MIGRATE_SHARD -> handOverDuringMigration(holder);
            case PAUSE_HOLDER_BRIEFLY -> {
                signal("STOP", process);
                awaitMoreWrites(holder, 5);
                signal("CONT", process);
                finish(holder);
            }
            case PAUSE_HOLDER_BEYOND_TTL -> {
                pausedBeyondTtl.add(holder);
                signal("STOP", process);
                awaitHolderAfter(holder.token());
                signal("CONT", process);
                assertLockWasLost(holder);
            }
            case KILL_LEADER -> handOverDuring("kill leader-of:job", "start all", holder);
            case PAUSE_LEADER -> handOverDuring("pause leader-of:job", "resume all", holder);
            case PAUSE_ALL_NODES -> {
                kvctl.run("pause", "all").assertSuccess();
                assertLockWasLost(holder);
                kvctl.run("-e", "resume all", "-e", "wait healthy").assertSuccess();
            }
        }
    }

    private void handOverDuring(String fault, String repair, Write holder) throws Exception {
        kvctl.run("-e", fault).assertSuccess();
        finish(holder);
        awaitHolderAfter(holder.token());
        kvctl.run("-e", repair, "-e", "wait healthy").assertSuccess();
    }

    /** Moves the lock's shard to the other group, and lets one holder after another finish until it has arrived. */
    private void handOverDuringMigration(Write first) throws Exception {
        String shard = Integer.toString(Shards.forKey("job".getBytes(StandardCharsets.UTF_8), SHARD_COUNT));
        String target = kvctl.run("locate", "job").assertSuccess().out().contains("g1") ? "g2" : "g1";
        KvctlRunner.RunningCommand move = kvctl.startCommand("move", shard, target, "--wait");
        Write holder = first;
        while (move.process().isAlive()) {
            finish(holder);
            holder = awaitHolderAfter(holder.token());
            replaceExitedContenders();
        }
        move.awaitExit().assertSuccess();
        finish(holder);
        awaitHolderAfter(holder.token());
    }

    private void assertLockWasLost(Write holder) throws InterruptedException {
        assertThat(contenders.get(holder.pid()).awaitExit().assertExitCode(6).err())
                .contains("The command was terminated");
    }

    private void finish(Write holder) throws IOException {
        Files.createFile(temp.resolve("finish-" + holder.token()));
    }

    /** Sends a signal to kvctl only, so that its command continues to write, as during a long garbage collection. */
    private static void signal(String name, Process process) throws IOException {
        new ProcessBuilder("sh", "-c", "kill -s " + name + " " + process.pid())
                .start()
                .onExit()
                .join();
    }

    private static void signalGroup(String name, Process process) throws IOException {
        ProcessRef ref = ProcessRef.of(process.pid()).orElse(null);
        if (ref != null) {
            ref.signalGroup(name);
        }
    }

    private void replaceExitedContenders() throws IOException {
        long running = contenders.values().stream()
                .filter(each -> each.process().isAlive())
                .count();
        for (; running < CONTENDERS; running++) {
            KvctlRunner.RunningCommand contender = smallHeapKvctl.startCommand(
                    "lock",
                    "job",
                    "--ttl",
                    "3s",
                    "--",
                    "sh",
                    "-c",
                    JOB,
                    "sh",
                    Platform.CURRENT
                            .isolate(Platform.Isolation.DETACHED, List.of())
                            .command()
                            .get(2),
                    WORKER,
                    temp.toString());
            contenders.put(contender.process().pid(), contender);
        }
    }

    private Write awaitHolderAfter(long token) throws IOException {
        awaitCondition(() -> readWrites().stream().anyMatch(write -> write.token() > token));
        return readWrites().stream().max(Comparator.comparingLong(Write::token)).orElseThrow();
    }

    /** Waits for further writes of the holder, unless it loses the lock first because the machine is overloaded. */
    private void awaitMoreWrites(Write holder, int count) throws IOException {
        long target = countWrites(holder) + count;
        Process process = contenders.get(holder.pid()).process();
        awaitCondition(() -> countWrites(holder) >= target
                || !process.isAlive()
                || readWrites().stream().anyMatch(write -> write.token() > holder.token()));
    }

    private long countWrites(Write holder) throws IOException {
        return readWrites().stream().filter(holder::equals).count();
    }

    private static void awaitCondition(Callable<Boolean> condition) {
        await().atMost(Duration.ofSeconds(90)).until(condition);
    }

    private List<Write> readWrites() throws IOException {
        String text = Files.readString(temp.resolve("writes"));
        List<Write> writes = new ArrayList<>();
        text.substring(0, text.lastIndexOf('\n') + 1).lines().forEach(line -> {
            int space = line.indexOf(' ');
            writes.add(new Write(Long.parseLong(line.substring(0, space)), Long.parseLong(line.substring(space + 1))));
        });
        return writes;
    }

    /** Returns the holders that wrote after a later holder had begun to write. */
    private static Set<Write> findOverlappingHolders(List<Write> writes) {
        Set<Write> overlapping = new HashSet<>();
        long highestToken = 0;
        for (Write write : writes) {
            if (write.token() < highestToken) {
                overlapping.add(write);
            }
            highestToken = Math.max(highestToken, write.token());
        }
        return overlapping;
    }

    private Map<Integer, Integer> countExitCodes() {
        Map<Integer, Integer> counts = new TreeMap<>();
        contenders.values().stream()
                .map(KvctlRunner.RunningCommand::process)
                .filter(process -> !process.isAlive())
                .forEach(process -> counts.merge(process.exitValue(), 1, Integer::sum));
        return counts;
    }
}
