package kvctl.node.kv;

import static kvctl.node.kv.KvFixture.deleteRequest;
import static kvctl.node.kv.KvFixture.putRequest;
import static kvctl.node.kv.KvFixture.requestId;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.TreeSet;
import java.util.stream.IntStream;
import kvctl.node.kv.command.MigrationCommand;
import kvctl.node.memory.CoreLimits;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests that the key counts of two replicas agree, although a restart has made one of them flush at a different time.
 */
class ShardCountsTest {
    private static final int KEYS = 1_000;
    private static final int SHARD = KvFixture.shardOf(key(0));
    private static final Request.Scan COUNT = new Request.Scan(SHARD, new byte[0], new byte[0], Request.Scan.COUNT);

    private final KvFixture restarted = new KvFixture();
    private final KvFixture reference = new KvFixture();
    private long seq;

    @BeforeEach
    void overwriteHalfOfTheKeysAndAddMore() {
        putOnBoth(0, KEYS, "first");
        restarted.restart();
        putOnBoth(KEYS / 2, KEYS * 3 / 2, "second value");
    }

    @Test
    void putDoesNotLookUpTheRowThatItReplaces() {
        assertThat(restarted.machine().shardState(SHARD).estimatedKeys())
                .as("every put counts as a new key in the estimate")
                .isEqualTo(2 * KEYS);
    }

    @Test
    void countIsPreparedInStepsAndIsExact() {
        int steps = 1;
        while (!restarted.machine().reader().prepareCount(COUNT)) {
            putOnBoth(0, 200, "written meanwhile");
            assertThat(++steps).isLessThan(20);
        }
        assertThat(steps).isGreaterThan(1);
        assertThat(restarted.machine().reader().countKeys(COUNT))
                .isInstanceOf(Response.Counted.class)
                .usingRecursiveComparison()
                .isEqualTo(reference.machine().reader().countKeys(COUNT));
        assertThat(restarted.machine().keyCount(SHARD)).isEqualTo(KEYS * 3 / 2);
    }

    @Test
    void R15_stateAndSnapshotsDoNotDependOnEarlierLookups() {
        restarted.machine().refreshEstimatedCounts(100);
        Request.Delete delete = deleteRequest(requestId(1, ++seq, seq), key(KEYS - 1));
        restarted.apply(delete);
        reference.apply(delete);
        KvFixture copy = new KvFixture();
        copy.installSnapshotFrom(restarted, 1 << 16);
        long expected = reference.machine().stateHash();
        assertThat(copy.machine().stateHash()).isEqualTo(expected);
        assertThat(restarted.machine().stateHash()).isEqualTo(expected);
        restarted.restart();
        assertThat(restarted.machine().stateHash()).isEqualTo(expected);
    }

    @Test
    void lastMigrationChunkCarriesExactCounts() {
        KvFixture target = new KvFixture(8, CoreLimits.MAX_SESSIONS_PER_SHARD, new TreeSet<>());
        restarted.apply(restarted.entriesForCommands(List.of(
                MigrationCommand.encodeCopyCommand(SHARD, 2, 8), MigrationCommand.encodeFreezeCommand(SHARD, 2))));
        var chunk = restarted.machine().readMigrationChunk(SHARD, 2, new byte[0], 1 << 20);
        target.applyOne(MigrationCommand.encodeInstallCommand(chunk, KvFixture.GROUP));
        assertThat(target.machine().keyCount(SHARD)).isEqualTo(KEYS * 3 / 2);
        assertThat(target.machine().shardSizeBytes(SHARD))
                .isEqualTo(reference.machine().shardSizeBytes(SHARD));
    }

    @Test
    void droppedShardIsEmptyEvenIfItsExactCountsWereNeverRead() {
        var commands = List.of(
                MigrationCommand.encodeCopyCommand(SHARD, 2, 8),
                MigrationCommand.encodeFreezeCommand(SHARD, 2),
                MigrationCommand.encodeDropCommand(SHARD, 2));
        restarted.apply(restarted.entriesForCommands(commands));
        reference.apply(reference.entriesForCommands(commands));
        assertThat(restarted.machine().keyCount(SHARD)).isZero();
        assertThat(restarted.machine().stateHash())
                .isEqualTo(reference.machine().stateHash());
    }

    @Test
    void reportedCountIsExactAfterAFlush() {
        restarted.runStorageMaintenance();
        restarted.runStorageMaintenance();
        assertThat(restarted.machine().estimateKeyCount(0)).isEqualTo(KEYS * 3 / 2);
    }

    @Test
    void estimateSamplesNewKeysAsWellAsOverwrites() {
        assertThat(restarted.machine().estimateKeyCount(100)).isBetween(KEYS * 14L / 10, KEYS * 16L / 10);
    }

    @Test
    void reportLooksUpFewerPutsInALargeGroup() {
        String megabyte = "x".repeat(1 << 20);
        for (int i = 0; i < 33; i++) {
            restarted.apply(putRequest(requestId(1, ++seq, seq), key(-1 - i), megabyte));
        }
        restarted.restart();
        reference.restart();
        restarted.disableAutomaticMaintenance();
        reference.disableAutomaticMaintenance();
        putOnBoth(0, KEYS, "third value");
        int lookupsForAllPuts = KEYS * reference.machine().shardStates().size();

        assertThat(reference.machine().estimateKeyCount(lookupsForAllPuts)).isEqualTo(KEYS * 3 / 2);
        assertThat(restarted.machine().estimateKeyCount(lookupsForAllPuts)).isEqualTo(KEYS * 3 / 2 + 33);
        assertThat(reference.machine().reader().prepareCount(COUNT))
                .as("the small group needs no more lookups")
                .isTrue();
        assertThat(restarted.machine().reader().prepareCount(COUNT))
                .as("the large group needs no more lookups")
                .isFalse();
    }

    private void putOnBoth(int from, int to, String value) {
        Request.Write[] puts = IntStream.range(from, to)
                .mapToObj(i -> putRequest(requestId(1, ++seq, seq), key(i), value))
                .toArray(Request.Write[]::new);
        restarted.apply(puts);
        reference.apply(puts);
    }

    private static String key(int number) {
        return "{tag}" + number;
    }
}
