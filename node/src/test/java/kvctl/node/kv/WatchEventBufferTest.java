package kvctl.node.kv;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.management.ManagementFactory;
import java.lang.management.MemoryMXBean;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import kvctl.protocol.KeyEvent;
import org.junit.jupiter.api.Test;

class WatchEventBufferTest {
    @Test
    void A1_shardsThatWereBusyKeepNoMemory() {
        int eventsPerShard = 10_000;
        WatchEventBuffer buffer = new WatchEventBuffer(1 << 20);
        List<ShardMetadata> shards = new ArrayList<>();
        long heapBytesAfterFirstShard = 0;
        for (int id = 0; id <= 100; id++) {
            shards.add(new ShardMetadata(id));
            byte[] key = ShardMetadata.rowKey(id, new byte[1]);
            for (int version = 1; version <= eventsPerShard; version++) {
                buffer.add(shards.get(id), KeyEvent.Kind.PUT, key, key, 0, version);
            }
            heapBytesAfterFirstShard = id == 0 ? liveHeapBytes() : heapBytesAfterFirstShard;
        }
        assertThat(liveHeapBytes() - heapBytesAfterFirstShard).isLessThan(2 << 20);
        assertThat(shards.get(0).local.events.historyStartVersion()).isEqualTo(eventsPerShard);
        assertThat(buffer.sizeBytes()).isBetween(1L << 19, 1L << 20);
    }

    private static long liveHeapBytes() {
        MemoryMXBean memory = ManagementFactory.getMemoryMXBean();
        memory.gc();
        return memory.getHeapMemoryUsage().getUsed();
    }

    @Test
    void T5_retainedEventsAreIntactWhileTheirMemoryIsReused() {
        Random random = new Random(1);
        WatchEventBuffer buffer = new WatchEventBuffer(200_000);
        List<ShardMetadata> shards = List.of(new ShardMetadata(0), new ShardMetadata(1));
        List<List<KeyEvent>> published = List.of(new ArrayList<>(), new ArrayList<>());
        for (int step = 1; step <= 10_000; step++) {
            ShardMetadata shard = shards.get(random.nextInt(5) == 0 ? 0 : 1);
            byte[] key = KvFixture.bytes("key" + step);
            byte[] value = new byte[random.nextInt(random.nextInt(40) == 0 ? 9_000 : 200)];
            random.nextBytes(value);
            List<KeyEvent> all = published.get(shard.id);
            all.add(new KeyEvent(KeyEvent.Kind.PUT, key, value, all.size() + 1));
            buffer.add(shard, KeyEvent.Kind.PUT, ShardMetadata.rowKey(shard.id, key), value, 0, all.size());
            if (step % 250 == 0) {
                WatchEventBuffer.RecentEventBatch recent =
                        shard.local.events.eventsForMigration(0, Long.MAX_VALUE, Long.MAX_VALUE);
                assertThat(recent.events()).hasSize(all.size() - (int) recent.completeAfter());
                for (KeyEvent event : recent.events()) {
                    KeyEvent expected = all.get((int) event.version() - 1);
                    assertThat(event.key()).isEqualTo(expected.key());
                    assertThat(event.value()).isEqualTo(expected.value());
                }
            }
        }
        assertThat(shards.get(1).local.events.historyStartVersion()).isBetween(7_000L, 7_900L);
    }
}
