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
 * The keys of a load: the prefix and digits, all of one length, the same for every run with the same options. They are
 * numbered from 0 on, and a load that inserts goes on behind the last. Safe to use from any thread.
 */
final class KeySpace {
    private final Plan.Data data;
    private final byte[] prefix;
    private final long digitsEnd;
    private final boolean[] wanted;

    /** In order; none of those whose digits are by chance. */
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
     * The first keys of the shards that are asked for.
     *
     * @param shardCount how many shards the cluster has
     * @throws UserException (usage) if there is no such shard, or there are not so many keys of that length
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
        int only = Shards.ofPrefix(data.prefixBytes(), shardCount);
        if (only >= 0 && !wanted[only]) { // Else the search for keys would never end.
            throw UserException.usage(
                    "All keys with --prefix '" + data.prefix() + "' belong to shard " + only + ", none to "
                            + data.shards().stream().map(String::valueOf).collect(Collectors.joining(", ")) + ".",
                    null);
        }
        return wanted;
    }

    /** Adds the next key; false if all digits are used. */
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

    /** The key of a number; where there is no room for more, those that are there come again. */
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
        for (int tries = 0; !wanted[shard(key)] && tries < Shards.SLOTS; tries++) {
            key = key(random.nextLong(digitsEnd));
        }
        return key;
    }

    int shard(byte[] key) {
        return Shards.of(key, wanted.length);
    }

    /** How many keys there are: all below the first whose put is not answered. */
    synchronized int count() {
        return underWay.isEmpty() ? count : underWay.first();
    }

    /** The number of a key that was not there yet, and is once {@link #inserted} is called. */
    synchronized int insert() {
        underWay.add(count);
        return count++;
    }

    synchronized void inserted(int number) {
        underWay.remove(number);
    }

    /** The number of a key that is there, if any is. */
    int choose(Workload.Choice choice, SplittableRandom random) {
        int there = Math.max(1, count());
        return switch (choice) {
            case UNIFORM -> random.nextInt(there);
            // Over the keys of the beginning, or each insert would make others popular.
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

    /** Neighbours get numbers that have nothing to do with each other. */
    private static long mixed(long number) {
        long mixed = (number + 1) * 0x9e3779b97f4a7c15L;
        mixed = (mixed ^ mixed >>> 32) * 0xd6e8feb86659fd93L;
        return mixed ^ mixed >>> 32;
    }
}
