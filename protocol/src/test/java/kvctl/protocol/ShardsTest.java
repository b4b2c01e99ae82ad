package kvctl.protocol;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** Tests how {@link Shards} maps keys to hash slots and shards. */
class ShardsTest {
    /**
     * Verifies the hash slots, which determine where data is stored and so must never change. 0x31c3 is the published
     * CRC-16 check value of "123456789".
     */
    @Test
    void hashSlotsMatchRedisCluster() {
        assertThat(slotOf("123456789")).isEqualTo(0x31c3);
        assertThat(slotOf("foo")).isEqualTo(12182);
        assertThat(slotOf("{user1000}.following")).isEqualTo(slotOf("user1000"));
    }

    @Test
    void eachShardCoversContiguousSlotRange() {
        assertThat(shardOf("foo", 16)).isEqualTo(12182 / 1024);
        for (int shards : new int[] {1, 7, 16, 4096}) {
            int last = 0;
            for (int slot = 0; slot < Shards.SLOT_COUNT; slot++) {
                int shard = Shards.forSlot(slot, shards);
                assertThat(shard).isBetween(last, last + 1);
                last = shard;
            }
            assertThat(last).isEqualTo(shards - 1);
        }
    }

    @Test
    void firstHashTagDeterminesShardUnlessEmpty() {
        int shard = shardOf("user1", 4096);
        assertThat(shardOf("{user1}:name", 4096)).isEqualTo(shard);
        assertThat(shardOf("a{user1}{other}", 4096)).isEqualTo(shard);
        assertThat(slotOf("{}user1")).isEqualTo(6971);
        assertThat(slotOf("{user1")).isEqualTo(6548);
        assertThat(slotOf("}user1{")).isEqualTo(12_549);
    }

    @Test
    void prefixWithCompleteHashTagMapsToOneShard() {
        assertThat(Shards.forPrefix("{user1}:".getBytes(UTF_8), 4096)).isEqualTo(shardOf("user1", 4096));
        assertThat(Shards.forPrefix("{user1".getBytes(UTF_8), 4096)).isEqualTo(-1);
        assertThat(Shards.forPrefix("{}a".getBytes(UTF_8), 4096)).isEqualTo(-1);
        assertThat(Shards.forPrefix(new byte[0], 16)).isEqualTo(-1);
        assertThat(Shards.forPrefix(new byte[0], 1)).isZero();
    }

    @Test
    void keysAreDistributedEvenly() {
        int[] keys = new int[16];
        for (int i = 0; i < 16_000; i++) {
            keys[shardOf("key" + i, 16)]++;
        }
        assertThat(java.util.Arrays.stream(keys)).allMatch(count -> count > 850 && count < 1150);
    }

    private static int slotOf(String key) {
        return Shards.hashSlot(key.getBytes(UTF_8));
    }

    private static int shardOf(String key, int shards) {
        return Shards.forKey(key.getBytes(UTF_8), shards);
    }
}
