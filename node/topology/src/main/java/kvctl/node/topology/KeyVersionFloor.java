package kvctl.node.topology;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import kvctl.protocol.Limits;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * Computes and stores the version floor, which is the lowest key version that a cluster assigns after a restore
 * (HAZARDS T6).
 *
 * <p>Versions assigned after a backup or checkpoint may be lost with their cluster, so the floor is derived from the
 * clock: it is the number of microseconds since 2020. A shard assigns fewer than a million versions per second, so its
 * counter never overtakes the clock, and the floor of every restore is higher than all earlier versions. Floors have 15
 * digits until 2051 and are rejected above 2^52, so versions stay exact as JavaScript numbers.
 *
 * <p>A checkpoint restore writes the floor to a file next to each node's data, which the node reads when it starts.
 */
public final class KeyVersionFloor {
    private static final long EPOCH_MS = 1_577_836_800_000L; // 2020-01-01T00:00:00Z

    /**
     * The amount added to the highest known key version to get the minimum version after a restore, if the minimum
     * derived from the clock would be lower.
     */
    private static final long FALLBACK_INCREMENT = 1_000_000_000;

    private KeyVersionFloor() {}

    /**
     * Returns the version floor (the lowest key version to assign) for a restore at the given time.
     *
     * @param knownVersion the highest version or floor that is known to have been used
     * @throws UserException if the clock is more than a century ahead
     */
    public static long computeForRestore(long knownVersion, long epochMs) {
        long clockFloor = (epochMs - EPOCH_MS) * 1000;
        if (clockFloor > Limits.MAX_RESTORED_VERSION) {
            throw new UserException(
                    ExitCode.CONFIG,
                    "This machine's clock shows " + Instant.ofEpochMilli(epochMs)
                            + ", and a restore derives new versions from it. Nothing was restored.",
                    "correct the clock and try again");
        }
        return clockFloor > knownVersion ? clockFloor : knownVersion + FALLBACK_INCREMENT;
    }

    /**
     * Returns the file that holds, as a decimal number, a node's version floor: the lowest key version to assign after
     * a restore.
     */
    public static Path filePath(Path dataDirectory) {
        return NodeFiles.resolveMetadataFile(dataDirectory, "version-floor");
    }

    /**
     * Returns a node's version floor (the lowest key version to assign after a restore), or 0 if the node was never
     * restored from a checkpoint.
     */
    public static long read(Path dataDirectory) throws IOException {
        Path file = filePath(dataDirectory);
        if (Files.notExists(file)) {
            return 0;
        }
        String text = Files.readString(file, StandardCharsets.ISO_8859_1).strip();
        if (!text.matches("\\d{1,16}") || Long.parseLong(text) > Limits.MAX_RESTORED_VERSION) {
            throw new IOException(file + " is corrupt; copy it from another node, or restore the checkpoint again");
        }
        return Long.parseLong(text);
    }
}
