package kvctl.node.kv;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.IntStream;
import kvctl.node.kv.command.WriteCommand;
import kvctl.node.memory.CoreLimits;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Shards;
import kvctl.raft.Entry;
import kvctl.raft.RaftStore;
import kvctl.storage.Storage;
import kvctl.storage.common.DiskFaultHook;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.common.StorageIdentity;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests merged scans on real table files, whose cursors know bounds on their next keys, against a sorted map. */
class MergedScanTest implements DiskFaultHook {
    private static final int GROUP = 1;
    private static final List<Integer> SHARD_IDS =
            IntStream.range(0, 32).boxed().toList();

    private final SplittableRandom random = new SplittableRandom(1);
    private final NavigableMap<String, Integer> valueLengths = new TreeMap<>();
    private final Thread readingThread = Thread.currentThread();

    @TempDir
    Path dir;

    private Storage storage;
    private KvStateMachine machine;
    private int diskReads;

    @Override
    public void beforeIo(String operation) {}

    @Override
    public void beforeRead() {
        diskReads += readingThread.equals(Thread.currentThread()) ? 1 : 0;
    }

    @BeforeEach
    void open() {
        storage = Storage.open(dir, new StorageIdentity("cluster", "n1", 1), StorageConfig.DEFAULT, this);
        storage.loadRaftState(GROUP);
        machine = new KvStateMachine(
                GROUP,
                storage.groupTables(GROUP),
                new TreeSet<>(SHARD_IDS),
                new WatchEventBuffer(KvFixture.EVENT_BYTES),
                () -> 0,
                CoreLimits.MAX_SESSIONS_PER_SHARD);
    }

    @AfterEach
    void close() {
        storage.close();
    }

    private void flush() {
        close();
        open();
    }

    /** Writes random numbers as keys, so that many are prefixes of others. A length of 0 stands for a deletion. */
    private void write(int count, int keyRange, int minLength, int maxLength) {
        List<Entry> entries = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            long index = machine.lastApplied() + i + 1;
            Request.WriteId id = new Request.WriteId(1, 1, index, index);
            String key = Integer.toString(random.nextInt(keyRange));
            int length = random.nextInt(minLength, maxLength + 1);
            Request.Write write = length == 0
                    ? new Request.Delete(id, key.getBytes(UTF_8))
                    : new Request.Put(id, key.getBytes(UTF_8), new byte[length]);
            entries.add(Entry.ofCommand(
                    index, 1, WriteCommand.encode(write, Shards.forKey(write.key(), SHARD_IDS.size()))));
            valueLengths.compute(key, (_, _) -> length == 0 ? null : length);
        }
        storage.save(List.of(new RaftStore.RaftStateUpdate(GROUP, null, null, entries, null)));
        storage.applyAtomically(() -> machine.apply(entries));
    }

    private void assertPageIsRight(String prefix, String from, int limit) {
        Request.MergedScan scan =
                new Request.MergedScan(SHARD_IDS, prefix.getBytes(UTF_8), from.getBytes(UTF_8), limit);
        Response.MergedPage page = (Response.MergedPage) machine.reader().scan(scan);
        List<String> keys = valueLengths.tailMap(from).keySet().stream()
                .filter(key -> key.startsWith(prefix))
                .limit(limit + 1L)
                .toList();

        assertThat(page.rows()).map(Response.Row::keyAsString).isEqualTo(keys.subList(0, Math.min(limit, keys.size())));
        assertThat(page.rows()).allMatch(row -> row.value().length == valueLengths.get(row.keyAsString()));
        if (keys.size() > limit) {
            assertThat(new String(page.next(), UTF_8))
                    .isGreaterThan(keys.get(limit - 1))
                    .isLessThanOrEqualTo(keys.get(limit));
        }
    }

    @Test
    void pagesMatchTheKeysInTheTablesAndTheMemtables() {
        for (int round = 0; round < 4; round++) {
            flush();
            write(1_500, 4_000, 0, 3);
            storage.groupTables(GROUP).openView().close(); // Freezes the memtable, so that scans merge two.
            write(300, 4_000, 0, 1);
            for (int i = 0; i < 150; i++) {
                String prefix = i % 3 == 0 ? Integer.toString(random.nextInt(60)) : "";
                assertPageIsRight(prefix, Integer.toString(random.nextInt(4_000)), random.nextInt(1, 130));
            }
        }
    }

    @Test
    void shortPageDoesNotReadARowOfEveryShard() {
        for (int i = 0; i < 4; i++) {
            write(1_000, Integer.MAX_VALUE, 3_000, 3_000);
        }
        flush();
        List<String> starts = random.ints(100, 0, Integer.MAX_VALUE)
                .mapToObj(Integer::toString)
                .toList();
        starts.forEach(from -> assertPageIsRight("", from, 1)); // Fills the cache of inner nodes.

        diskReads = 0;
        starts.forEach(from -> assertPageIsRight("", from, 1));

        assertThat(diskReads).isLessThan(starts.size() * SHARD_IDS.size() / 2);
    }
}
