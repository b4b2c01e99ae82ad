package kvctl.cli.verify.bench;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.stream.Collectors;
import kvctl.protocol.Shards;
import kvctl.text.UserException;

/**
 * Generates the keys of a benchmark. Each key is the prefix followed by digits, all keys have the same length, and runs
 * with the same options use the same keys. Keys are addressed by an index that starts at 0, and inserts extend the
 * range. This class is thread-safe.
 */
final class KeySpace {
    private final Plan.Data data;
    private final byte[] prefix;
    private final long digitsEnd;
    private final boolean[] wanted;

    /** The sequential keys generated so far, in index order. Random keys are not cached. */
    private final List<byte[]> keys = new ArrayList<>();

    private final TreeSet<Integer> underWay = new TreeSet<>();
    private Zipf newest = Zipf.of(1);
    private long digits;
    private int count;

    private KeySpace(Plan.Data data, boolean[] wanted) {
        this.data = data;
        this.prefix = data.prefixBytes();
        this.digitsEnd = (long) Math.pow(10, Math.min(data.keyBytes() - prefix.length, 18));
        this.wanted = wanted;
        this.count = data.keys();
    }

    /**
     * Creates a key space from the first keys that belong to the selected shards.
     *
     * @param shardCount the number of shards in the cluster
     * @throws UserException a usage error, if a selected shard does not exist or the key length allows too few keys
     */
    static KeySpace of(Plan.Data data, int shardCount) {
        KeySpace space = new KeySpace(data, wanted(data, shardCount));
        while (space.keys.size() < data.keys()) {
            if (!space.grow()) {
                throw UserException.usage(
                        "--key-size " + data.keyBytes() + " allows only " + space.keys.size() + " keys, not "
                                + data.keys() + ".",
                        "use a larger --key-size, or fewer --keys");
            }
        }
        return space;
    }

    private static boolean[] wanted(Plan.Data data, int shardCount) {
        boolean[] wanted = new boolean[shardCount];
        for (int shard : data.shards()) {
            if (shard >= shardCount) {
                throw UserException.usage(
                        "There is no shard " + shard + "; shards are 0 to " + (shardCount - 1) + ".", null);
            }
            wanted[shard] = true;
        }
        if (data.shards().isEmpty()) {
            Arrays.fill(wanted, true);
        }
        int only = Shards.forPrefix(data.prefixBytes(), shardCount);
        if (only >= 0 && !wanted[only]) {
            // Without this check, the search for keys in the selected shards would never finish.
            throw UserException.usage(
                    "All keys with --prefix '" + data.prefix() + "' belong to shard " + only + ", none to "
                            + data.shards().stream().map(String::valueOf).collect(Collectors.joining(", ")) + ".",
                    null);
        }
        return wanted;
    }

    /**
     * Generates the next sequential key that belongs to a selected shard. Returns false if all digit combinations are
     * used up.
     */
    private boolean grow() {
        while (digits < digitsEnd) {
            byte[] key = key(digits++);
            if (wanted[shard(key)]) {
                keys.add(key);
                return true;
            }
        }
        return false;
    }

    private byte[] key(long number) {
        byte[] key = Arrays.copyOf(prefix, data.keyBytes());
        long rest = number;
        for (int i = key.length - 1; i >= prefix.length; i--) {
            key[i] = (byte) ('0' + rest % 10);
            rest /= 10;
        }
        return key;
    }

    /**
     * Returns the key at an index. If the key length allows no more distinct keys, the index wraps around to the
     * existing ones.
     */
    synchronized byte[] get(int number) {
        if (data.keys() == Plan.Data.RANDOM) {
            return byChance(number);
        }
        while (keys.size() <= number && grow()) {}
        return keys.get(number % keys.size());
    }

    private byte[] byChance(int number) {
        SplittableRandom random = new SplittableRandom(mixed(data.seed()) + number);
        byte[] key = key(random.nextLong(digitsEnd));
        for (int tries = 0; !wanted[shard(key)] && tries < Shards.SLOT_COUNT; tries++) {
            key = key(random.nextLong(digitsEnd));
        }
        return key;
    }

    int shard(byte[] key) {
        return Shards.forKey(key, wanted.length);
    }

    /**
     * Returns the number of keys available for reading, which are those below the first insert that is still in flight.
     */
    synchronized int count() {
        return underWay.isEmpty() ? count : underWay.first();
    }

    /** Allocates the index of a new key. The key becomes available for reading after {@link #inserted} is called. */
    synchronized int insert() {
        underWay.add(count);
        return count++;
    }

    synchronized void inserted(int number) {
        underWay.remove(number);
    }

    /** Picks the index of an existing key according to the given distribution. Returns 0 if there are no keys yet. */
    int choose(Workload.Choice choice, SplittableRandom random) {
        int there = Math.max(1, count());
        return switch (choice) {
            case UNIFORM -> random.nextInt(there);
            // Hash over the initial keys only; otherwise every insert would change which keys are popular.
            case ZIPF ->
                (int) Math.floorMod(mixed(Zipf.HUGE.rank(random.nextDouble())), (long) Math.max(1, data.keys()));
            case LATEST -> (int) Math.max(0, there - 1 - newest(there).rank(random.nextDouble()));
        };
    }

    private synchronized Zipf newest(int there) {
        if (newest.count() < there) {
            newest = newest.upTo(there);
        }
        return newest;
    }

    /** Hashes a number so that consecutive inputs produce unrelated outputs. */
    private static long mixed(long number) {
        long mixed = (number + 1) * 0x9e3779b97f4a7c15L;
        mixed = (mixed ^ mixed >>> 32) * 0xd6e8feb86659fd93L;
        return mixed ^ mixed >>> 32;
    }
}
