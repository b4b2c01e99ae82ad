package kvctl.e2e.backup;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.List;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import kvctl.e2e.backup.WriteHistory.StoredValue;

/**
 * The damage to one of a node's files.
 *
 * @param fileKind the file's path in the node's directory, with {@code #} in place of a number
 * @param seed chooses the file among those of its kind, and the position
 */
record FileDamage(String node, String fileKind, Type type, int seed) {
    static final String TABLES = "data/env/#.xd";
    static final String JOURNAL = "data/journal/#";

    /** {@link #listFiles} fails for a file of any other kind. */
    static final List<String> FILE_KINDS = List.of(
            TABLES,
            JOURNAL,
            "data/promises",
            "data/peers",
            "data/mark",
            "data/map",
            "data/map.copy",
            "data/founded",
            "data/founded.copy",
            "data/late",
            "data/late.copy",
            "data/build",
            "data/lock",
            "data/last-backup",
            "data/reserve",
            "data/reserve-#",
            "data/data-version",
            "data/data-version.copy",
            "origin",
            "origin.copy",
            "origin.disk");

    enum Type {
        DELETED,
        EMPTIED,
        TRUNCATED,
        UNREADABLE,
        FLIPPED
    }

    /** Returns damage such that consecutive turns go through all pairs of a kind of file and a type. */
    static FileDamage inTurn(long turn, String node, RandomGenerator random) {
        int pair = Math.floorMod(turn, FILE_KINDS.size() * Type.values().length);
        int kind = pair % FILE_KINDS.size();
        Type type = Type.values()[(pair / FILE_KINDS.size() + kind) % Type.values().length];
        return new FileDamage(node, FILE_KINDS.get(kind), type, random.nextInt());
    }

    /** Draws damage, mostly to the files that hold keys, and mostly of a type that leaves a part of the file. */
    static FileDamage draw(String node, RandomGenerator random) {
        List<String> kinds = random.nextInt(3) == 0 ? FILE_KINDS : List.of(TABLES, JOURNAL);
        Type type = random.nextBoolean() ? Type.FLIPPED : Type.values()[random.nextInt(Type.values().length)];
        return new FileDamage(node, kinds.get(random.nextInt(kinds.size())), type, random.nextInt());
    }

    boolean hasSameFiles(FileDamage other) {
        return node.equals(other.node) && fileKind.equals(other.fileKind);
    }

    /** Returns the files of one kind in a node's directory. */
    static List<Path> listFiles(Path nodeDir, String kind) throws IOException {
        try (Stream<Path> paths = Files.walk(nodeDir)) {
            // A killed node may leave a file that it was about to rename.
            List<Path> files = paths.filter(Files::isRegularFile)
                    .filter(file -> !file.startsWith(nodeDir.resolve("log"))
                            && !file.toString().endsWith(".new"))
                    .sorted()
                    .toList();
            assertThat(files.stream().map(file -> kindOf(nodeDir, file)).filter(each -> !FILE_KINDS.contains(each)))
                    .as("kinds of file that are never damaged")
                    .isEmpty();
            return files.stream()
                    .filter(file -> kindOf(nodeDir, file).equals(kind))
                    .toList();
        }
    }

    private static String kindOf(Path nodeDir, Path file) {
        return nodeDir.relativize(file).toString().replaceAll("\\d[0-9a-v]*", "#");
    }

    /**
     * Damages the file, and removes the values that can no longer be read and verified from {@code intact}.
     *
     * @param intact the values in the node's files of this kind
     * @return what was done, for the message of a failure
     */
    String apply(Path nodeDir, List<StoredValue> intact) throws IOException {
        RandomGenerator random = new SplittableRandom(seed);
        List<Path> files = listFiles(nodeDir, fileKind);
        if (files.isEmpty()) {
            return node + " has no " + fileKind;
        }
        Path file = intact.isEmpty() || random.nextInt(6) == 0
                ? files.get(random.nextInt(files.size()))
                : intact.get(random.nextInt(intact.size())).file();
        byte[] bytes = Files.readAllBytes(file);
        List<StoredValue> values =
                intact.stream().filter(value -> value.file().equals(file)).toList();
        int position = type == Type.TRUNCATED || type == Type.FLIPPED ? drawPosition(bytes, values, random) : 0;
        intact.removeAll(findLost(bytes, values, position));
        if (type == Type.DELETED || type == Type.UNREADABLE) {
            Files.delete(file);
            if (type == Type.UNREADABLE) {
                Files.createSymbolicLink(file, file.getFileName()); // Unlike permissions, a loop also stops root.
            }
        } else {
            try (RandomAccessFile out = new RandomAccessFile(file.toFile(), "rw")) {
                if (type != Type.FLIPPED) {
                    out.setLength(position);
                } else if (bytes.length > 0) {
                    out.seek(position);
                    out.write(bytes[position] ^ (1 << random.nextInt(Byte.SIZE)));
                }
            }
        }
        boolean isInValue = values.stream().anyMatch(value -> value.contains(position));
        return "%s/%s %s at %d%s"
                .formatted(node, nodeDir.relativize(file), type, position, isInValue ? " in a value" : "");
    }

    /** Draws a byte of a value, or another byte that is in use. Most of a file is preallocated zeros. */
    private static int drawPosition(byte[] bytes, List<StoredValue> values, RandomGenerator random) {
        if (!values.isEmpty() && random.nextInt(3) > 0) {
            return values.get(random.nextInt(values.size())).start() + random.nextInt(WriteHistory.VALUE_BYTES);
        }
        BitSet used = new BitSet();
        for (int i = 0; i < bytes.length; i++) {
            if (bytes[i] != 0) {
                used.set(i);
            }
        }
        values.forEach(value -> used.clear(value.start(), value.start() + WriteHistory.VALUE_BYTES));
        int[] positions = used.stream().toArray();
        return positions.length == 0 ? bytes.length / 2 : positions[random.nextInt(positions.length)];
    }

    /**
     * Returns the values that the damage takes with it. The log has a checksum for each batch, and the tables have one
     * for each row. The rest of a table file is the index, which holds the keys and may lead to any row.
     */
    private List<StoredValue> findLost(byte[] bytes, List<StoredValue> values, int position) {
        if (fileKind.equals(JOURNAL) && !values.isEmpty()) {
            return findLostInLog(bytes, values, position, type != Type.FLIPPED);
        }
        List<Integer> hit = values.stream()
                .filter(value -> type == Type.FLIPPED && value.contains(position))
                .map(StoredValue::write)
                .toList();
        return values.stream()
                .filter(value -> hit.isEmpty() || hit.contains(value.write()))
                .toList();
    }

    /** Returns the values in the batch at a position of a log file, and if the rest is lost also those in later batches. */
    static List<StoredValue> findLostInLog(byte[] bytes, List<StoredValue> values, int position, boolean isRestLost) {
        ByteBuffer log = ByteBuffer.wrap(bytes);
        int start = 0;
        while (start + log.getInt(start) <= position) {
            assertThat(log.getInt(start)).as("length of the batch at %d", start).isPositive();
            start += log.getInt(start);
        }
        int from = start;
        int to = isRestLost ? bytes.length : start + log.getInt(start);
        return values.stream()
                .filter(value -> value.start() >= from && value.start() < to)
                .toList();
    }
}
