package kvctl.client;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Optional;
import kvctl.protocol.Freshness;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import org.jspecify.annotations.Nullable;

/**
 * The result of a request: the response, and details of the node that served it. A result can be shared between
 * threads as long as none of them modifies the array that {@link #value} returns.
 *
 * @param response the node's response, which is never a rejection and excludes the consistency metadata in
 *     {@code relaxed}
 * @param relaxed the consistency level, term and age of a read that is weaker than linearizable; otherwise null
 * @param shardId the shard of the key, or -1 if the request has none
 * @param nodeId the id of the node that responded
 * @param node the name of the node that responded
 * @param attempts the number of times that the request was sent
 * @param tag the request id of a write, or null if the request is not a write
 * @param isDuplicate whether an earlier attempt of the write had already been executed, and this is its result
 */
public record Result(
        Response response,
        Response.@Nullable WeakRead relaxed,
        int shardId,
        int nodeId,
        String node,
        int attempts,
        Request.@Nullable WriteId tag,
        boolean isDuplicate) {
    /** The value of {@link #groupId} for a response that does not come from a particular Raft group. */
    public static final int NO_GROUP = -1;

    /** Returns the value that was read, or null if the key does not exist. */
    public byte @Nullable [] value() {
        return response instanceof Response.Value value ? value.value() : null;
    }

    /**
     * Returns the value that was read, decoded as UTF-8, or null if the key does not exist. Malformed bytes are replaced
     * with U+FFFD.
     */
    public @Nullable String valueAsString() {
        byte[] value = value();
        return value == null ? null : new String(value, StandardCharsets.UTF_8);
    }

    /**
     * Returns whether the operation succeeded. For a get, this means that the key exists. For a write, it means that
     * the write took effect, or will unless it is lost ({@link #mayBeLost}). A compare-and-set, delete or transaction
     * may complete without taking effect.
     */
    public boolean done() {
        return response instanceof Response.Value
                || response instanceof Response.Written
                || response instanceof Response.Committed
                || mayBeLost();
    }

    /**
     * Returns whether the write is so far only on the leader's disk. Such a write has no version yet, and can be lost
     * if the leader changes.
     */
    public boolean mayBeLost() {
        return response instanceof Response.Accepted;
    }

    /**
     * Returns the key's version as reported in the response, or 0 if the key does not exist or its version is not known
     * yet.
     */
    public long version() {
        if (response instanceof Response.Value value) {
            return value.version();
        }
        if (response instanceof Response.Written written) {
            return written.version();
        }
        if (response instanceof Response.Unchanged unchanged) {
            return unchanged.version();
        }
        if (response instanceof Response.Committed committed) {
            return committed.version();
        }
        return response instanceof Response.Unmet unmet ? unmet.version() : 0;
    }

    /**
     * Returns the remaining TTL of the key that was read, in milliseconds, or 0 if the key has no TTL or does not
     * exist.
     */
    public long ttlMs() {
        return response instanceof Response.Value value ? value.ttlMs() : 0;
    }

    /** Returns the remaining TTL of the key that was read, or nothing if the key has no TTL or does not exist. */
    public Optional<Duration> ttl() {
        return ttlMs() == 0 ? Optional.empty() : Optional.of(Duration.ofMillis(ttlMs()));
    }

    /** Returns the new value after an increment. For a transaction, this is the result of its last increment. */
    public long sum() {
        return response instanceof Response.Committed committed ? committed.sum() : 0;
    }

    /**
     * Returns the size of the key's value in bytes, or 0 if the key does not exist or the response does not report the
     * size.
     */
    public int valueBytes() {
        if (response instanceof Response.Written written) {
            return written.valueBytes();
        }
        return response instanceof Response.Value value ? value.value().length : 0;
    }

    boolean isStale() {
        return relaxed != null && relaxed.level() == Freshness.Level.STALE;
    }

    /**
     * Returns a version of the shard that is at least as new as the data in this response, or 0 if the response reports
     * no version.
     */
    long shardVersion() {
        long reported = relaxed == null ? response.shardVersion() : relaxed.shardVersion();
        return reported == 0 ? version() : reported;
    }

    /** Returns the id of the Raft group that served the request, or {@link #NO_GROUP} if the response names none. */
    public int groupId() {
        return response.groupId();
    }

    /** Returns the Raft log index that the response is based on, or 0 if there is none. */
    public long index() {
        return response.index();
    }
}
