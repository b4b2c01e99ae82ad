package kvctl.protocol;

import java.nio.charset.StandardCharsets;
import java.util.List;

/**
 * A node's response to a request. Where present, {@code groupId} is the group that produced the response, and
 * {@code index} is the position in that group's Raft log that the response reflects.
 */
public sealed interface Response {
    /** Returns the id of the group that produced this response, or -1 if the response does not identify a group. */
    default int groupId() {
        return -1;
    }

    /** Returns the Raft log index that this response reflects, or 0 if there is none. */
    default long index() {
        return 0;
    }

    /**
     * Returns the shard version, a counter of the shard's changes that lets clients order responses from the same
     * shard. Returns 0 if the key's version serves that purpose or the response has no version.
     */
    default long shardVersion() {
        return 0;
    }

    /**
     * The response to a read of an existing key.
     *
     * @param ttlMs the remaining time until the key expires, or 0 if it has no TTL
     */
    record Value(byte[] value, long version, int groupId, long index, long ttlMs) implements Response {
        /** Creates the response to a read of an existing key that has no TTL. */
        public Value(byte[] value, long version, int groupId, long index) {
            this(value, version, groupId, index, 0);
        }

        @Override
        public String toString() {
            return "Value[value=" + ByteArrayFormat.format(value) + ", version=" + version + ", groupId=" + groupId
                    + ", index=" + index + ", ttlMs=" + ttlMs + "]";
        }
    }

    /**
     * The response to a transaction whose conditions held and whose writes took effect.
     *
     * @param version the shard's new version, which is also the version of every key that the transaction wrote; for a
     *     {@linkplain Txn#isTtlUpdate TTL update} of an existing key, the key's version, even if nothing changed
     * @param sum the result of the transaction's last increment, or 0 if it has none
     */
    record Committed(long version, long sum, int groupId, long index) implements Response {}

    /**
     * The response to a transaction that wrote nothing because one of its conditions did not hold.
     *
     * @param condition the zero-based index of the first condition that failed
     * @param version the current version of that condition's key, or 0 if the key does not exist
     */
    record Unmet(int condition, long version, long shardVersion, int groupId, long index) implements Response {}

    /**
     * The response to a {@link Request.Watch}.
     *
     * @param events the events in version order; events with the same version are never split across responses
     * @param shardVersion the shard version up to which the list is complete; the next request continues after it
     */
    record Events(List<KeyEvent> events, long shardVersion, int groupId, long index) implements Response {}

    /**
     * The response to a {@link Request.PollStream}. This type is internal to the client and the node.
     *
     * @param token the token for the next poll, or {@link Request.PollStream#NO_TOKEN} if the leader does not have the
     *     stream any more
     * @param ranges the shards that have advanced, or all shards if a report was requested
     * @param movedShards the shards that were removed from the stream, because their next events are in another group
     * @param nextWaitMs the time for which the next poll should wait at least, which grows with the number of streams
     * @param refusal why the leader has added none of the poll's targets and shards, or empty if it has added them
     */
    record StreamUpdate(long token, List<Range> ranges, List<Integer> movedShards, long nextWaitMs, String refusal)
            implements Response {
        /**
         * All events of the stream between two versions of a shard.
         *
         * @param afterVersion the end of the shard's previous range, unless the events since then have been discarded
         * @param currentVersion the shard's version, or {@link Request.Watch#NOW} if the group does not serve the shard
         */
        public record Range(
                int shardId, long afterVersion, long upToVersion, long currentVersion, List<KeyEvent> events) {}
    }

    /**
     * The response to a read of a key that does not exist.
     *
     * @param shardVersion the shard version, which lets clients order responses from the same shard, as in
     *     {@link Unchanged} and {@link Page}
     */
    record NotFound(long shardVersion, int groupId, long index) implements Response {}

    /**
     * The response to a write that took effect.
     *
     * @param version the key's new version; for a delete, the version that was assigned to the delete
     * @param valueBytes the size of the key's value after the write; 0 after a delete
     */
    record Written(long version, int valueBytes, int groupId, long index) implements Response {}

    /**
     * The response to a {@link Request.PutMany} that took effect.
     *
     * @param versions the version that each put gave its key
     */
    @Internal
    record WrittenMany(List<Long> versions, int groupId, long index) implements Response {}

    /**
     * The response to a compare-and-set or delete that did not take effect. {@code version} is the key's current
     * version, or 0 if the key does not exist.
     */
    record Unchanged(long version, long shardVersion, int groupId, long index) implements Response {}

    /**
     * Wraps the response to a read that was served with a weaker guarantee than linearizability, and describes how
     * fresh it is.
     *
     * @param answer the wrapped {@link Value}, {@link NotFound}, {@link Page} or {@link Counted}
     * @param term the term of the last entry that the responding replica has applied; the wrapped response contains its
     *     index
     * @param heardMs the time since the replica last heard from the leader or, if it is the leader, from a majority; -1
     *     if it has not since it started
     * @param shardVersion the shard's version on that replica; see {@link Freshness#minVersion}
     */
    record WeakRead(Freshness.Level level, Response answer, long term, long heardMs, long shardVersion)
            implements Response {}

    /**
     * The response to a write that is on the leader's disk but is still being replicated, so it may yet be lost (see
     * {@link Ack#LEADER}).
     */
    record Accepted(long term, int groupId, long index) implements Response {}

    /**
     * Wraps the response to the retry of a write that had already been executed, so that the retry changed nothing.
     *
     * @param first the {@link Written}, {@link Unchanged}, {@link Committed} or {@link Unmet} of the first attempt
     */
    record Duplicate(Response first) implements Response {}

    /** One page of scan results in key order. {@code more} is true if a limit truncated the page. */
    record Page(List<Row> rows, boolean more, long shardVersion, int groupId, long index) implements Response {}

    /**
     * The response to a {@link Request.MergedScan}. This type is internal to the client and the node.
     *
     * @param rows the rows in key order; there may be none even if the scan is not complete
     * @param next the key at which the next page starts, or empty if the served shards have no more keys
     * @param shardVersions the version of each requested shard, or {@link #NOT_SERVED}
     * @param spareNodeId the follower that a busy leader recommends for the group's next pages, or 0
     */
    record MergedPage(List<Row> rows, byte[] next, List<Long> shardVersions, int groupId, long index, int spareNodeId)
            implements Response {
        /** The version of a shard that the group does not serve, and that the page therefore does not cover. */
        public static final long NOT_SERVED = -1;

        public MergedPage withSpareNode(int nodeId) {
            return new MergedPage(rows, next, shardVersions, groupId, index, nodeId);
        }
    }

    /**
     * The response to a {@linkplain Request.Scan#COUNT counting scan}, with the number of rows found.
     *
     * @param next the key at which another request must continue counting, or empty if the count is complete
     */
    record Counted(long rows, byte[] next, long shardVersion, int groupId, long index) implements Response {}

    /**
     * A key with its value and version, as returned by a scan.
     *
     * <p>The arrays are not copied, and {@code equals} compares them by identity. A row is thread-safe as long as they
     * are not modified.
     *
     * @param key the complete key, including any prefix that the scan selected
     * @param value the value, which may be empty but is never null
     * @param version the version of the last write to the key, which a compare-and-set can expect
     * @param ttlMs the time in milliseconds that was left until the key expires when it was read, or 0 if it has no TTL
     */
    record Row(byte[] key, byte[] value, long version, long ttlMs) {
        /** Creates the row of a key that has no TTL. */
        public Row(byte[] key, byte[] value, long version) {
            this(key, value, version, 0);
        }

        /** Returns the key decoded as UTF-8. Malformed bytes are replaced with U+FFFD. */
        public String keyAsString() {
            return new String(key, StandardCharsets.UTF_8);
        }

        /** Returns the value decoded as UTF-8. Malformed bytes are replaced with U+FFFD. */
        public String valueAsString() {
            return new String(value, StandardCharsets.UTF_8);
        }

        /**
         * Returns whether any of the rows has a TTL. If none does, the rows are encoded without that field.
         */
        public static boolean anyEnds(List<Row> rows) {
            for (Row row : rows) {
                if (row.ttlMs != 0) {
                    return true;
                }
            }
            return false;
        }

        @Override
        public String toString() {
            return "Row[key=" + ByteArrayFormat.format(key) + ", value=" + ByteArrayFormat.format(value) + ", version="
                    + version + ", ttlMs=" + ttlMs + "]";
        }
    }

    /**
     * One page of a shard snapshot, in response to {@link Request.ReadSnapshot}. The node releases the snapshot after the
     * last page.
     *
     * @param viewId the snapshot id to use when requesting the next page
     */
    record ViewPage(long viewId, Page page) implements Response {}

    /**
     * One page of the client sessions in a shard snapshot, in response to {@link Request.ReadSessions}.
     *
     * @param keys with the last sessions, the first page of the snapshot's keys, so that a small shard takes one round
     *     trip; otherwise a page without rows
     */
    record SessionPage(SavedSessions saved, boolean hasMoreSessions, ViewPage keys) implements Response {}

    /** The shard map, in response to {@link Request.GetMap}. */
    record MapReply(ShardMap map) implements Response {}

    /** The node's status, in response to {@link Request.GetStatus}. */
    record StatusReply(NodeStatus status) implements Response {}

    /** The node's diagnostics snapshot, in response to {@link Request.GetDiagnostics}. */
    record DiagnosticsReply(NodeDiagnostics diagnostics) implements Response {}

    /** Summaries of the latest log entries, in response to {@link Request.GetEntryTexts}. */
    record EntryTextsReply(List<EntryText> entries) implements Response {}

    /** A request trace, in response to {@link Request.GetTrace}. */
    record TraceReply(RequestTrace trace) implements Response {}

    /** The build that a node is running, in the format of {@link BuildInfo#versionWithCommit}. */
    record VersionReply(String version) implements Response {}

    /**
     * The response to a cluster configuration change, or to a dry run of one.
     *
     * @param why a one-line explanation of why the change cannot be made with fewer shard migrations; empty if no shard
     *     is migrated
     */
    record Reconfigured(Configuration before, Configuration after, String why) implements Response {}

    /**
     * A cluster configuration, in response to {@link Request.GetConfiguration}.
     *
     * @param movesLeft the number of shard migrations and group membership changes still in progress; 0 if the
     *     configuration is fully applied or is not the latest one
     */
    record ConfigurationReply(Configuration configuration, int movesLeft) implements Response {}

    /** The node's host health report, in response to {@link Request.GetHostHealth}. */
    record HostHealthReply(HostHealth hostHealth) implements Response {}

    /** The use of the node's memory budget, in response to {@link Request.GetMemoryUsage}. */
    record MemoryUsageReply(List<MemoryUsage> shares) implements Response {}

    /** The status of the node's shards, in response to {@link Request.GetShards}. */
    record ShardsReply(List<ShardStatus> shards) implements Response {}

    /** The node's view of shard migrations, in response to {@link Request.GetMigrations}. */
    record MigrationsReply(List<MigrationStatus> migrations) implements Response {}

    /** The injected faults that are active on the node, in the order of their injection. */
    record FaultsReply(List<FaultStatus> faults) implements Response {}

    /** The connectivity probes that the node has received, oldest first. */
    record ProbesReply(List<Probe> probes) implements Response {}

    /**
     * A connectivity probe that was received from another node.
     *
     * @param ageMs the time since the probe arrived
     */
    record Probe(int fromNodeId, long number, long ageMs) {}

    /** A successful response that carries no data. */
    record Ok() implements Response {}

    /**
     * An error response to a request that the node rejected or could not complete.
     *
     * @param code the type of error
     * @param message a single human-readable line
     * @param leaderId the id of the group's leader, or 0 if unknown. With BUSY, it is the target of a leadership
     *     transfer, or else 0. SESSION_EXPIRED and CONFLICT use this field differently; see {@link #expired} and
     *     {@link #conflict}
     */
    record Refused(Code code, String message, int leaderId) implements Response {
        private static final long MINUTE_MS = 60_000;

        /** Creates a CONFLICT error, whose facts are carried as bits in the {@code leaderId} field. */
        public static Refused conflict(String message, RefusalFact... facts) {
            int bits = 0;
            for (RefusalFact fact : facts) {
                bits |= fact.bit();
            }
            return new Refused(Code.CONFLICT, message, bits);
        }

        /** Returns whether this error states the fact. */
        public boolean states(RefusalFact fact) {
            return code == fact.code && (leaderId & fact.bit()) != 0;
        }

        /**
         * Creates a SESSION_EXPIRED error that includes the earliest minute at which the client's next session may
         * start. The minute is carried in the {@code leaderId} field. It may
         * be in the future, because session ids are based on client clocks, and another client's clock may have been
         * far ahead.
         *
         * @param evictedUpToMs the shard has evicted the sessions that were opened up to this time
         */
        public static Refused expired(String message, long evictedUpToMs) {
            int minute = (int) Math.min(Integer.MAX_VALUE, evictedUpToMs / MINUTE_MS + 1);
            return new Refused(Code.SESSION_EXPIRED, message, minute);
        }

        /**
         * Returns the earliest start time, in epoch milliseconds, of a client session that the shard does not treat as
         * evicted from its session table. Valid only for SESSION_EXPIRED.
         */
        public long rememberedFromMs() {
            return leaderId * MINUTE_MS;
        }
    }

    // See HAZARDS E10.
    /**
     * The error codes of rejected requests. Only a definite error proves that a write was not applied and never will
     * be.
     */
    enum Code {
        /** Another node leads the shard's group; {@code leaderId} identifies it. */
        NOT_LEADER(1, true),
        /** The node's group does not currently serve the shard. The client should refresh its shard map. */
        WRONG_GROUP(2, true),
        /** Too many requests are queued. The client should retry later. */
        BUSY(3, true),
        /** The key, the value or another field is invalid or exceeds its limit. */
        BAD_REQUEST(4, true),
        /** The client's timeout elapsed before the request was proposed. */
        EXPIRED(5, true),
        /**
         * The client's session was evicted from the shard's deduplication table, so it is unknown whether an earlier
         * attempt of the write was applied.
         */
        SESSION_EXPIRED(6, false),
        /** The node lost leadership while the write was in flight, so the write may or may not be applied. */
        LOST_LEADERSHIP(7, false),
        /** The node is shutting down, so the write may or may not be applied. */
        STOPPING(8, false),
        /**
         * The request conflicts with the current state: for example, it expected a different cluster configuration, or
         * another change is in progress. Nothing was changed.
         */
        CONFLICT(9, true),
        /** The access token in the client's handshake does not authorize this request. Nothing was changed. */
        FORBIDDEN(10, true),
        /**
         * This replica's data is too stale for the requested freshness. Another replica may be able to serve the read.
         */
        TOO_OLD(11, true);

        private final int code;
        private final boolean definite;

        Code(int code, boolean definite) {
            this.code = code;
            this.definite = definite;
        }

        /** Returns the number that represents this error on the wire. */
        public int code() {
            return code;
        }

        /** Returns whether this error proves that the rejected attempt was not applied and never will be. */
        public boolean definite() {
            return definite;
        }
    }
}
