package kvctl.protocol;

/**
 * Maps keys to shards. Keys are hashed to the {@value #SLOT_COUNT} hash slots of Redis Cluster (CRC16 of the key or its
 * hash tag), and each shard covers a contiguous range of slots, so Redis Cluster clients can route keys to the right
 * node by themselves.
 */
public final class Shards {
    /** The number of hash slots, which is the same as in Redis Cluster. */
    public static final int SLOT_COUNT = 16_384;

    private static final int CRC16_POLYNOMIAL = 0x1021;
    private static final char[] CRC16_TABLE = buildCrc16Table();

    private Shards() {}

    /** Builds the lookup table for computing CRC-16/XMODEM one byte at a time. */
    private static char[] buildCrc16Table() {
        char[] table = new char[256];
        for (int i = 0; i < table.length; i++) {
            int crc = i << 8;
            for (int bit = 0; bit < 8; bit++) {
                crc = (crc & 0x8000) == 0 ? crc << 1 : crc << 1 ^ CRC16_POLYNOMIAL;
            }
            table[i] = (char) crc;
        }
        return table;
    }

    /**
     * Returns the shard that a key belongs to.
     *
     * <p>The whole key is hashed unless it has a hash tag, which is the non-empty text between the first <code>{</code>
     * and the next <code>}</code>. In that case only the tag is hashed, so <code>{user1}:name</code> and
     * <code>{user1}:age</code> are in the same shard.
     *
     * @param shardCount the number of shards, at least 1
     */
    public static int forKey(byte[] key, int shardCount) {
        return forSlot(hashSlot(key), shardCount);
    }

    /** Returns the hash slot of a key, which is the same value that {@code CLUSTER KEYSLOT} returns. */
    public static int hashSlot(byte[] key) {
        int from = 0;
        int to = key.length;
        int open = indexOfByte(key, '{', 0);
        if (open >= 0) {
            int close = indexOfByte(key, '}', open + 1);
            if (close > open + 1) {
                from = open + 1;
                to = close;
            }
        }
        char crc = 0;
        for (int i = from; i < to; i++) {
            crc = (char) (crc << 8 ^ CRC16_TABLE[(crc >> 8 ^ key[i]) & 0xff]);
        }
        return crc % SLOT_COUNT;
    }

    /** Returns the shard that a hash slot belongs to. Each shard covers a contiguous range of slots. */
    public static int forSlot(int slot, int shardCount) {
        return slot * shardCount / SLOT_COUNT;
    }

    /**
     * Returns the only shard that can contain keys with this prefix, which is known if the prefix contains a complete
     * hash tag or there is just one shard. Returns -1 if the keys can be in any shard.
     */
    public static int forPrefix(byte[] prefix, int shardCount) {
        if (shardCount == 1) {
            return 0;
        }
        int open = indexOfByte(prefix, '{', 0);
        int close = open < 0 ? -1 : indexOfByte(prefix, '}', open + 1);
        return close > open + 1 ? forKey(prefix, shardCount) : -1;
    }

    private static int indexOfByte(byte[] bytes, char target, int from) {
        for (int i = from; i < bytes.length; i++) {
            if (bytes[i] == target) {
                return i;
            }
        }
        return -1;
    }
}
