package kvctl.client;

import java.util.Arrays;
import java.util.stream.Collectors;
import kvctl.protocol.Request;
import org.jspecify.annotations.Nullable;

/**
 * The position of a watch. Its text has one version per watched shard and then, optionally, the lifetime id of the
 * cluster, joined by dots. Versions start again in every new cluster, so only that id shows where they are from.
 */
final class WatchPosition {
    private static final int LIFETIME_ID_DIGITS = 10;

    final long[] versions;

    /** The lifetime id of the cluster that issued the versions, or 0 if it is not known. */
    final long lifetimeId;

    WatchPosition(long[] versions, long lifetimeId) {
        this.versions = versions;
        this.lifetimeId = lifetimeId;
    }

    /**
     * Parses the position of a watch on the given number of shards. Null stands for the current versions.
     *
     * @throws KvException with {@code BAD_REQUEST} if the text is not such a position
     */
    static WatchPosition parse(@Nullable String text, int shards) {
        long[] versions = new long[shards];
        if (text == null || text.equals("0")) {
            Arrays.fill(versions, text == null ? Request.Watch.NOW : 0);
            return new WatchPosition(versions, 0);
        }
        String[] parts = text.split("\\.", -1);
        boolean hasLifetimeId = parts.length == shards + 1 && parts[shards].length() == LIFETIME_ID_DIGITS;
        if (parts.length != shards && !hasLifetimeId
                || !Arrays.stream(parts).allMatch(part -> part.matches("\\d{1,18}"))) {
            String expected = shards == 1
                    ? "the version to start after, such as 17"
                    : "a version for each of its " + shards
                            + " shards, joined by dots, as reported by an earlier watch";
            throw KvException.notAppliedError(
                    KvException.Code.BAD_REQUEST,
                    "'" + text + "' is not a valid position for this watch: give " + expected + ".");
        }
        Arrays.setAll(versions, shardIndex -> Long.parseLong(parts[shardIndex]));
        return new WatchPosition(versions, hasLifetimeId ? Long.parseLong(parts[shards]) : 0);
    }

    @Override
    public String toString() {
        return Arrays.stream(versions).mapToObj(Long::toString).collect(Collectors.joining("."))
                + (lifetimeId == 0 ? "" : "." + lifetimeId);
    }
}
