package kvctl.storage.xodus;

import static kvctl.storage.xodus.CachePageChecksums.CACHE_PAGE_BYTES;
import static kvctl.storage.xodus.ChecksumTrailer.PAGE_BYTES;
import static kvctl.storage.xodus.XodusLogFiles.FILE_BYTES;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import kvctl.storage.engine.StorageEngine;
import kvctl.storage.engine.Tombstone;

/**
 * Generates the keys and values of one seed of the crash simulation. A seed uses only two key shapes and a few value
 * sizes, so that some seeds consist entirely of an unusual kind of row.
 */
final class CrashWorkload {
    private static final int MAX_KEY_BYTES = 1_024;

    /** A node must fit in a file together with its key and 256 children. */
    private static final int MAX_VALUE_BYTES = FILE_BYTES - 4_096;

    /** Values are slices of this array, which is faster than generating each one. */
    private static final byte[] RANDOM_BYTES = new byte[2 * FILE_BYTES];

    static {
        new SplittableRandom(0).nextBytes(RANDOM_BYTES);
    }

    private enum KeyShape {
        /** Keys of one or two arbitrary bytes, which give nodes up to 256 children. */
        BINARY,
        LONG_SUFFIX,
        /** Keys that share a prefix, whose length is near a power of two or near the limit. */
        SHARED_PREFIX,
        /** Most keys are prefixes of others. */
        NESTED,
        /** Each key is a prefix of all longer ones, beginning with the empty key. */
        CHAIN,
        /** Keys of the lowest and highest signed and unsigned bytes. */
        EXTREME_BYTES
    }

    private final SplittableRandom random;
    private final KeyShape[] shapes;
    private final int[] valueSizes;
    private final String sharedPrefix;
    private final int keyCount;
    private final int tableCount;

    CrashWorkload(SplittableRandom random) {
        this.random = random;
        shapes = random.ints(2, 0, KeyShape.values().length)
                .mapToObj(index -> KeyShape.values()[index])
                .toArray(KeyShape[]::new);
        int[] sizes = {
            0, 10, 128, CACHE_PAGE_BYTES, PAGE_BYTES, 5 * PAGE_BYTES, FILE_BYTES / 8, FILE_BYTES / 3, FILE_BYTES / 2
        };
        valueSizes = random.ints(3, 0, sizes.length).map(index -> sizes[index]).toArray();
        int keysInFourFiles = 12 * FILE_BYTES / (valueSizes[0] + valueSizes[1] + valueSizes[2] + 1);
        keyCount = Math.min(keysInFourFiles, 4 << random.nextInt(9));
        sharedPrefix = "x".repeat(Math.min(MAX_KEY_BYTES - 8, (32 << random.nextInt(6)) - random.nextInt(3) / 2));
        tableCount = 1 + random.nextInt(3);
    }

    String chooseStateTable() {
        return StorageEngine.STATE_TABLE_PREFIX + random.nextInt(tableCount);
    }

    String generateKey() {
        int number = random.nextInt(keyCount);
        return switch (shapes[random.nextInt(shapes.length)]) {
            case BINARY -> (char) (number * 37 % 256) + (number < 256 ? "" : String.valueOf((char) (number / 256)));
            case LONG_SUFFIX -> (number + "x".repeat(MAX_KEY_BYTES)).substring(0, MAX_KEY_BYTES - number % 3);
            case SHARED_PREFIX -> sharedPrefix + number;
            case NESTED -> Integer.toString(number, 3).replace("0", "aa");
            case CHAIN -> "a".repeat(number % 80);
            case EXTREME_BYTES ->
                Integer.toString(number, 4)
                        .replace('0', (char) 0)
                        .replace('1', (char) 0x7f)
                        .replace('2', (char) 0x80)
                        .replace('3', (char) 0xff);
        };
    }

    /** Returns a generated key, or a key that differs from one only in the last bytes. */
    String generateLookupKey() {
        String key = generateKey();
        String prefix = key.substring(0, Math.max(0, key.length() - random.nextInt(3)));
        return random.nextBoolean() ? prefix : prefix + (char) random.nextInt(256);
    }

    /**
     * Generates the changes of one flush to one table. They are usually in key order, as those of a memtable are.
     *
     * @param logEnd the end of the log, from which a value is sized to end near the end of a page or a file
     */
    List<Map.Entry<String, byte[]>> generateChanges(Collection<String> existingKeys, long logEnd) {
        List<Map.Entry<String, byte[]>> changes = new ArrayList<>();
        if (random.nextInt(6) == 0) {
            int unitBytes = random.nextBoolean() ? FILE_BYTES : PAGE_BYTES;
            String key = generateKey();
            int length = unitBytes - (int) (logEnd % unitBytes) - key.length() - random.nextInt(100);
            return List.of(Map.entry(key, generateValue(length)));
        }
        int maxRows = 1 + random.nextInt(random.nextBoolean() ? keyCount : 4);
        for (int bytes = 0; changes.size() < maxRows && bytes < FILE_BYTES; ) {
            String key = generateKey();
            int size = valueSizes[random.nextInt(valueSizes.length)];
            byte[] value = random.nextInt(10) == 0 ? Tombstone.VALUE : generateValue(size + random.nextInt(-16, 8));
            changes.add(Map.entry(key, value));
            bytes += key.length() + value.length;
        }
        int deletedPercent = new int[] {0, 0, 0, 0, 10, 50, 90, 100}[random.nextInt(8)];
        existingKeys.stream()
                .filter(key -> random.nextInt(100) < deletedPercent)
                .forEach(key -> changes.add(Map.entry(key, Tombstone.VALUE)));
        if (changes.size() > 50 || random.nextInt(4) > 0) {
            changes.sort(Comparator.comparing(Map.Entry::getKey));
        }
        return changes;
    }

    /** Generates changes to the metadata table, whose rows are small. */
    List<Map.Entry<String, byte[]>> generateMetadataChanges() {
        return random.ints(1 + random.nextInt(random.nextInt(8) == 0 ? 300 : 3), 0, 400)
                .mapToObj(group -> Map.entry("group" + group, group % 7 == 0 ? Tombstone.VALUE : generateValue(20)))
                .toList();
    }

    private byte[] generateValue(int length) {
        int start = random.nextInt(RANDOM_BYTES.length - MAX_VALUE_BYTES);
        return Arrays.copyOfRange(RANDOM_BYTES, start, start + Math.max(0, Math.min(MAX_VALUE_BYTES, length)));
    }
}
