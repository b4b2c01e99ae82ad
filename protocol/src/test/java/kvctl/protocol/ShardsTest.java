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
    void slotsAreThoseOfRedisCluster() {
        assertThat(slot("123456789")).isEqualTo(0x31c3);
        assertThat(slot("foo")).isEqualTo(12182);
        assertThat(slot("{user1000}.following")).isEqualTo(slot("user1000"));
    }

    @Test
    void aShardIsAStretchOfSlots() {
        assertThat(of("foo", 16)).isEqualTo(12182 / 1024);
        for (int shards : new int[] {1, 7, 16, 4096}) {
            int last = 0;
            for (int slot = 0; slot < Shards.SLOTS; slot++) {
                int shard = Shards.ofSlot(slot, shards);
                assertThat(shard).isBetween(last, last + 1);
                last = shard;
            }
            assertThat(last).isEqualTo(shards - 1);
        }
    }

    @Test
    void theFirstTagThatIsNotEmptyDecides() {
        int shard = of("user1", 4096);
        assertThat(of("{user1}:name", 4096)).isEqualTo(shard);
        assertThat(of("a{user1}{other}", 4096)).isEqualTo(shard);
        assertThat(slot("{}user1")).isEqualTo(6971);
        assertThat(slot("{user1")).isEqualTo(6548);
        assertThat(slot("}user1{")).isEqualTo(12_549);
    }

    @Test
    void aPrefixWithAWholeTagNamesOneShard() {
        assertThat(Shards.ofPrefix("{user1}:".getBytes(UTF_8), 4096)).isEqualTo(of("user1", 4096));
        assertThat(Shards.ofPrefix("{user1".getBytes(UTF_8), 4096)).isEqualTo(-1);
        assertThat(Shards.ofPrefix("{}a".getBytes(UTF_8), 4096)).isEqualTo(-1);
        assertThat(Shards.ofPrefix(new byte[0], 16)).isEqualTo(-1);
        assertThat(Shards.ofPrefix(new byte[0], 1)).isZero();
    }

    @Test
    void keysSpreadEvenly() {
        int[] keys = new int[16];
        for (int i = 0; i < 16_000; i++) {
            keys[of("key" + i, 16)]++;
        }
        assertThat(java.util.Arrays.stream(keys)).allMatch(count -> count > 850 && count < 1150);
    }

    private static int slot(String key) {
        return Shards.slot(key.getBytes(UTF_8));
    }

    private static int of(String key, int shards) {
        return Shards.of(key.getBytes(UTF_8), shards);
    }
}
