package kvctl.protocol;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

// See HAZARDS A4.
/**
 * A request from a client to a node. Keys and values are byte arrays. Each request is sent in one frame, together with
 * its correlation id and the client's remaining timeout.
 */
public sealed interface Request {
    /** Returns the operation that this request performs on keys, or null if it is another kind of request. */
    default @Nullable Op op() {
        return null;
    }

    /** Returns the key that determines which shard this request is routed to, or null if there is none. */
    default byte @Nullable [] key() {
        return null;
    }

    /** Returns whether this request is a write, several puts or a transaction, each of which becomes a log entry. */
    default boolean isKeyWrite() {
        return this instanceof Write || this instanceof PutMany || this instanceof Transact;
    }

    /** Returns the total size of the keys and values in this request, which the receiver has to hold in memory. */
    default int payloadBytes() {
        return key() == null ? 0 : key().length;
    }

    /**
     * Returns the minimum protocol version that a node must support to receive this request. An older node would close
     * the connection. A leader proposes a write only once all nodes support that version.
     */
    default int leastVersion() {
        return Hello.OLDEST_VERSION;
    }

    /** A request that modifies one key. It takes effect at most once per (shard, session, sequence number). */
    sealed interface Write extends Request {
        WriteId tag();

        @Override
        byte[] key();

        /**
         * Returns the version that the key must have for the write to take effect. The meaning of 0 depends on the
         * {@link #op}, and some operations ignore the version.
         */
        default long expectedVersion() {
            return 0;
        }

        /** Returns the value to write, or an empty array if the operation has no value. */
        byte[] value();

        @Override
        default int payloadBytes() {
            return key().length + value().length;
        }

        /** Creates the write request for the given operation. Arguments that the operation does not use are ignored. */
        static Write of(Op op, WriteId tag, byte[] key, long expectedVersion, byte @Nullable [] value) {
            return switch (op) {
                case PUT -> new Put(tag, key, value);
                case APPEND -> new Append(tag, key, value);
                case DELETE -> new Delete(tag, key, expectedVersion);
                case CAS -> new Cas(tag, key, expectedVersion, value);
                case GET, SCAN -> throw new IllegalArgumentException(op.word() + " is not a write operation");
            };
        }
    }

    // See HAZARDS E1-E8.
    /**
     * A request id, which identifies one write so that retries of it are deduplicated.
     *
     * @param sessionMs the time at which the client opened the session for this shard, in epoch milliseconds on the
     *     client's clock. The shard uses it to distinguish new sessions from those evicted from a full session table,
     *     so a wrong clock costs a round trip but never affects safety
     * @param sessionRandom the random part of the session id
     * @param seq the sequence number of the write within its session, starting at 1
     * @param answeredBelow the client has received the responses to all writes with a lower sequence number, and will
     *     never retry them
     */
    record WriteId(long sessionMs, long sessionRandom, long seq, long answeredBelow) {
        private static final int CONTENT_HASH_BITS = 21;
        private static final long CONTENT_HASH_MASK = (1L << CONTENT_HASH_BITS) - 1;

        /**
         * Creates the request id of a write that has a client-chosen idempotency key instead of a sequence number in a
         * session, so that a stateless client can retry it.
         *
         * @param contentHash a hash of the write's content, of which only the low 21 bits are used
         * @param sentMs the send time in epoch milliseconds, which may differ in a retry
         */
        public static WriteId named(long idempotencyKeyHash, long contentHash, long sentMs) {
            return new WriteId(0, idempotencyKeyHash, sentMs << CONTENT_HASH_BITS | contentHash & CONTENT_HASH_MASK, 1);
        }

        /** Returns whether this is a client-chosen idempotency key, and not a sequence number in a session. */
        public boolean isNamed() {
            return sessionMs == 0;
        }

        /**
         * Returns the time at which the client sent the write, in epoch milliseconds. Valid only for a request id with
         * an idempotency key (see {@link #named}).
         */
        public long sentMs() {
            return seq >>> CONTENT_HASH_BITS;
        }

        /**
         * Returns the low bits of the hash of the write's content. Valid only for a request id with an idempotency key
         * (see {@link #named}).
         */
        public long what() {
            return seq & CONTENT_HASH_MASK;
        }
    }

    /**
     * Reads one key at the cluster's default consistency level, which is linearizable unless the topology configures a
     * weaker one.
     *
     * @param op the read operation; {@link Op#GET} returns the key's value
     */
    record Get(Op op, byte[] key) implements Request {
        /** Creates a request for the value of the key. */
        public Get(byte[] key) {
            this(Op.GET, key);
        }
    }

    /**
     * Reads several keys of one shard at a single point in time, at the same consistency level as a {@link Get}. The
     * response is a {@link Response.Page} with the keys that exist, whose rows may have an {@link AbsoluteExpiry}. A
     * read whose values are too large for one response is rejected with BAD_REQUEST.
     *
     * @param keys 1 to {@value #MAX_KEYS} keys
     * @param includesValues false to receive empty values
     */
    @Internal
    record GetMany(List<byte[]> keys, boolean includesValues) implements Request {
        public static final int MAX_KEYS = Limits.MAX_BULK_PAGE_ROWS;

        private static final int KEY_OVERHEAD_BYTES = 24;

        public GetMany {
            keys = List.copyOf(keys);
        }

        @Override
        public Op op() {
            return Op.GET;
        }

        @Override
        public byte[] key() {
            return keys.isEmpty() ? new byte[0] : keys.get(0);
        }

        @Override
        public int payloadBytes() {
            return keys.stream()
                    .mapToInt(key -> KEY_OVERHEAD_BYTES + key.length)
                    .sum();
        }
    }

    /** Sets the value of a key unconditionally. */
    record Put(WriteId tag, byte[] key, byte[] value) implements Write {
        @Override
        public Op op() {
            return Op.PUT;
        }
    }

    /**
     * Performs several puts in the given order and in one log entry, so that either all take effect or none does. Each
     * put has its own request id, version and watch event. The response is {@link Response.WrittenMany}. The leader
     * rejects the request with CONFLICT if it cannot be certain that the puts succeed together, for example because
     * their shards are in different groups.
     *
     * @param tag the request id of the first put; the others have the following sequence numbers
     * @param keys 1 to {@value #MAX_PUTS} keys, which may repeat
     * @param values one value for each key
     */
    @Internal
    record PutMany(WriteId tag, List<byte[]> keys, List<byte[]> values) implements Request {
        public static final int MAX_PUTS = 128;

        /** An upper bound on the bytes that a put takes in a log entry, besides its key and value. */
        private static final int PUT_OVERHEAD_BYTES = 64;

        public PutMany {
            keys = List.copyOf(keys);
            values = List.copyOf(values);
            if (keys.isEmpty() || keys.size() > MAX_PUTS || keys.size() != values.size()) {
                throw new IllegalArgumentException("expected 1 to " + MAX_PUTS + " keys with one value each");
            }
        }

        /** Returns the puts, each with its request id. */
        public List<Put> puts() {
            List<Put> puts = new ArrayList<>(keys.size());
            for (int i = 0; i < keys.size(); i++) {
                WriteId id = new WriteId(tag.sessionMs(), tag.sessionRandom(), tag.seq() + i, tag.answeredBelow());
                puts.add(new Put(id, keys.get(i), values.get(i)));
            }
            return puts;
        }

        @Override
        public byte[] key() {
            return keys.get(0);
        }

        @Override
        public int payloadBytes() {
            int bytes = 0;
            for (int i = 0; i < keys.size(); i++) {
                bytes += PUT_OVERHEAD_BYTES + keys.get(i).length + values.get(i).length;
            }
            return bytes;
        }
    }

    /** Appends {@code value} to the key's current value. A missing key is treated as empty. */
    record Append(WriteId tag, byte[] key, byte[] value) implements Write {
        @Override
        public Op op() {
            return Op.APPEND;
        }
    }

    /**
     * Deletes the key if its version is {@code expectedVersion}. An expected version of 0 makes the delete
     * unconditional.
     */
    record Delete(WriteId tag, byte[] key, long expectedVersion) implements Write {
        private static final byte[] EMPTY_VALUE = new byte[0];

        /** Creates an unconditional delete. */
        public Delete(WriteId tag, byte[] key) {
            this(tag, key, 0);
        }

        @Override
        public Op op() {
            return Op.DELETE;
        }

        @Override
        public byte[] value() {
            return EMPTY_VALUE;
        }
    }

    /**
     * A compare-and-set, which writes {@code value} if the key's version is {@code expectedVersion}. An expected
     * version of 0 means that the key must not exist.
     */
    record Cas(WriteId tag, byte[] key, long expectedVersion, byte[] value) implements Write {
        @Override
        public Op op() {
            return Op.CAS;
        }
    }

    /**
     * Executes a transaction. Like a {@link Write}, it takes effect at most once. The response is
     * {@link Response.Committed} or {@link Response.Unmet}.
     */
    record Transact(WriteId tag, Txn txn) implements Request {
        @Override
        public byte[] key() {
            return txn.firstKey();
        }

        @Override
        public int payloadBytes() {
            return (int) txn.bytes();
        }
    }

    /**
     * Long-polls a shard's leader for the next {@link Response.Events}. Nodes retain only recent events, and reject the
     * request with CONFLICT if some of the requested ones have been discarded.
     *
     * @param watched the watched key or prefix
     * @param afterVersion the shard version after which events are requested, or {@link #NOW}, which gets an immediate
     *     response
     * @param waitMs how long to wait for the first event before responding with an empty list
     */
    record Watch(int shardId, KeyEvent.Scope scope, byte[] watched, long afterVersion, long waitMs) implements Request {
        /** A value for a watch request's {@code afterVersion} that means the shard's current version. */
        public static final long NOW = -1;

        @Override
        public int payloadBytes() {
            return watched.length;
        }
    }

    /**
     * Changes a watch stream, which a group's leader keeps for all watches of one client, and requests its next
     * {@link Response.StreamUpdate}. The stream delivers the events of its shards that match any of its targets.
     * This type is internal to the client and the node.
     *
     * @param streamId a random number that identifies the stream
     * @param token the token of the previous update, or {@link #NO_TOKEN} to replace the stream with a new one; a new
     *     stream without targets is closed
     * @param addedShards the shards to add, with the versions after which their events are requested
     * @param waitMs how long the leader may wait for an event; with 0, it confirms its leadership and reports the current
     *     version of every shard of the stream
     */
    record PollStream(
            int groupId,
            long streamId,
            long token,
            List<ShardPosition> addedShards,
            List<WatchTarget> addedTargets,
            List<WatchTarget> removedTargets,
            long waitMs)
            implements Request {
        /** The token of a stream that the leader does not have. */
        public static final long NO_TOKEN = 0;

        /** The longest time for which a leader holds a poll. */
        public static final long MAX_WAIT_MS = 10_000;

        /**
         * The point in a shard at which a stream starts.
         *
         * @param afterVersion a shard version, or {@link Watch#NOW}
         */
        public record ShardPosition(int shardId, long afterVersion) {}

        /** Returns whether the leader may hold this poll, which it does only if the poll changes nothing. */
        public boolean mayWait() {
            return waitMs > 0
                    && token != NO_TOKEN
                    && addedShards.isEmpty()
                    && addedTargets.isEmpty()
                    && removedTargets.isEmpty();
        }
    }

    /**
     * Makes the leader respond at once to the {@link PollStream} with the given token, so that the client can change the
     * stream. The response is {@link Response.Ok}, or a {@link Response.StreamUpdate} without a token if the leader does
     * not have the stream. This type is internal to the client and the node.
     */
    record InterruptPoll(int groupId, long streamId, long token) implements Request {}

    /**
     * Reads one page of a shard's keys in unsigned byte order. The page reflects a single point in time within the
     * shard, at the same consistency level as a {@link Get}.
     *
     * @param prefix only keys that start with this prefix are returned
     * @param from the first key to return (inclusive), or empty to start at the beginning
     * @param limit the maximum number of rows in the page, or {@link #COUNT}
     */
    record Scan(int shardId, byte[] prefix, byte[] from, int limit) implements Request {
        /**
         * A special {@code limit} that counts the rows instead of returning them; the response is
         * {@link Response.Counted}.
         */
        public static final int COUNT = Integer.MAX_VALUE;

        @Override
        public Op op() {
            return Op.SCAN;
        }

        @Override
        public int payloadBytes() {
            return prefix.length + from.length;
        }
    }

    /**
     * Reads one page of the keys of several shards linearizably, merged in unsigned byte order. The group that serves
     * the first shard responds with a {@link Response.MergedPage} of all requested shards that it serves. A cluster
     * whose default read consistency is weaker rejects the request with BAD_REQUEST. This type is internal to the client
     * and the node.
     *
     * @param shardIds 1 to {@value #MAX_SHARDS} shards, in ascending order
     * @param from the first key to return (inclusive), or empty to start at the beginning
     */
    record MergedScan(List<Integer> shardIds, byte[] prefix, byte[] from, int limit) implements Request {
        /** Limits the work of one request, which has to seek in every shard. */
        public static final int MAX_SHARDS = 256;

        public MergedScan {
            shardIds = List.copyOf(shardIds);
        }

        @Override
        public Op op() {
            return Op.SCAN;
        }

        @Override
        public int payloadBytes() {
            return prefix.length + from.length;
        }
    }

    /** Wraps a {@link Get}, a scan or an {@link OfSnapshot} with an explicit consistency requirement. */
    record ReadAs(Request read, Freshness freshness) implements Request {
        @Override
        public int payloadBytes() {
            return read.payloadBytes();
        }

        @Override
        public int leastVersion() {
            return read.leastVersion();
        }
    }

    /** Wraps a write with an explicit acknowledgement level. A compare-and-set cannot be wrapped. */
    record AckBy(Write write, Ack ack) implements Request {
        @Override
        public int payloadBytes() {
            return write.payloadBytes();
        }
    }

    /**
     * Wraps a get, put or append to enable request tracing. The response is the same as without the wrapper, and the
     * trace can be fetched afterwards.
     *
     * @param traceId the trace id, chosen by the client for use with {@link GetTrace}; if it is 0, the trace is not
     *     retained
     */
    record Explain(long traceId, Request request) implements Request {
        @Override
        public int payloadBytes() {
            return request.payloadBytes();
        }
    }

    /** Fetches the trace of an earlier {@link Explain} request. A node retains only the most recent traces. */
    record GetTrace(long traceId) implements Request {}

    /** A request for a page of a shard snapshot. The snapshot id 0 opens a new one. */
    sealed interface OfSnapshot extends Request {
        int shardId();

        long viewId();
    }

    /**
     * Reads one page of a point-in-time snapshot of a shard, for callers that need all pages to be consistent. The node
     * that serves the first page keeps the snapshot open while it is being read, and no other node can serve the later
     * pages. A follower can serve a snapshot too: it responds once it has all writes that were acknowledged before the
     * request, or immediately if a stale snapshot is requested.
     *
     * @param viewId the snapshot id that was returned with the first page, or 0 to open a new snapshot
     * @param from the first key to return (inclusive), or empty to start at the beginning
     */
    record ReadSnapshot(int shardId, long viewId, byte[] from) implements Request, OfSnapshot {}

    /**
     * Reads one page of the client sessions in a snapshot of a shard, with the same rules as {@link ReadSnapshot}. The
     * response is a {@link Response.SessionPage}.
     *
     * @param after the id of the last session of the previous page, or {@link SavedSessions.Id#ZERO} for the first page
     */
    record ReadSessions(int shardId, long viewId, SavedSessions.Id after) implements OfSnapshot {}

    /**
     * Adds the client sessions of a backup to those of a shard. It is idempotent. The response is
     * {@link Response.Written}, with the shard's version.
     */
    record RestoreSessions(int shardId, SavedSessions saved) implements Request {
        @Override
        public int payloadBytes() {
            return saved.sizeBytes();
        }
    }

    /**
     * Restores keys from a backup, each with a new version. Like a {@link Write}, it takes effect at most once. An
     * existing key is left unchanged, because it was written after the backup. The response is
     * {@link Response.Written}, with the number of restored rows in place of the value size. If there are no rows and
     * the shard is not empty, the response is {@link Response.Unchanged}, with the shard's key count in place of the
     * version.
     *
     * @param version the shard's new version, unless its version is already higher; restored keys and later writes get
     *     higher versions. If this raises the shard's version, its watches fail
     * @param rows the rows to restore into this shard; an empty list only checks whether the shard is empty
     */
    record Restore(WriteId tag, int shardId, long version, List<Response.Row> rows) implements Request {
        public Restore {
            rows = List.copyOf(rows);
        }

        @Override
        public int payloadBytes() {
            int bytes = 0;
            for (Response.Row row : rows) {
                bytes += row.key().length + row.value().length;
            }
            return bytes;
        }
    }

    /** Requests the shard map and the known group leaders from any node. */
    record GetMap() implements Request {}

    /** Requests the status of a node and its replicas. */
    record GetStatus() implements Request {}

    /**
     * Requests a leadership transfer to another replica. It takes effect only if the receiving node leads the group.
     */
    record TransferLeadership(int groupId, int toNodeId) implements Request {}

    // See HAZARDS G3.
    /**
     * Requests a configuration change from the controller's leader. A retry with the same id receives the original
     * response.
     *
     * @param idMs the first part of the request id: the creation time in epoch milliseconds
     * @param idRandom the second, random part of the request id
     * @param expectedNumber the change is applied only if the latest configuration has this number; 0 applies it
     *     unconditionally
     * @param planOnly whether this is a dry run, which returns the plan and changes nothing
     */
    record Reconfigure(long idMs, long idRandom, long expectedNumber, boolean planOnly, Change change)
            implements Request {}

    /**
     * Reads the cluster configuration with the given number linearizably. The number 0 selects the latest
     * configuration.
     */
    record GetConfiguration(long number) implements Request {}

    /**
     * Requests that the controller's leader pause, resume or throttle shard migrations.
     *
     * @param paused whether migrations are paused, or null to keep the current setting
     * @param bytesPerS the bandwidth limit; 0 means unlimited, and a negative value keeps the current setting
     * @param pauseAt the phase in which migrations pause; null removes that pause, unless {@code paused} is also null
     * @param phaseDelayMs the time that is added to each phase; a negative value keeps the current setting
     */
    record SetMigrationSettings(
            @Nullable Boolean paused,
            long bytesPerS,
            @Nullable MigrationPhase pauseAt,
            int phaseDelayMs) implements Request {
        /** Creates a request that sets no pause phase and keeps the current phase delay. */
        public SetMigrationSettings(@Nullable Boolean paused, long bytesPerS) {
            this(paused, bytesPerS, null, -1);
        }

        /** Returns whether the request sets a pause phase or changes the phase delay. */
        public boolean controlsPhases() {
            return pauseAt != null || phaseDelayMs >= 0;
        }
    }

    /**
     * Requests that the controller cancel the migrations that were in progress in configuration {@code number}. The
     * request has no effect once they have ended, so it can be repeated.
     */
    @Internal
    record CancelMigrations(long number) implements Request {}

    /** Requests what a node knows about the progress of shard migrations. */
    record GetMigrations() implements Request {}

    /** A request that concerns the machine that a node runs on, such as its health report. */
    sealed interface OfMachine extends Request {}

    /** Requests a node's host health report ({@link HostHealth}). */
    record GetHostHealth() implements OfMachine {}

    /** Notifies a node that a backup of its cluster has completed. */
    record NoteBackup() implements OfMachine {}

    /** Requests the use of each share of a node's memory budget. */
    record GetMemoryUsage() implements OfMachine {}

    /** Requests the status of the shards that a node's replicas hold. */
    record GetShards() implements Request {}

    /** Requests the release that a node is running. */
    record GetVersion() implements Request {}

    /**
     * Requests a diagnostics snapshot ({@link NodeDiagnostics}) of a node's replicas.
     *
     * @param after the sequence number of the last event that the client has already received, or 0 if there is none
     */
    record GetDiagnostics(long after) implements Request {}

    /**
     * Requests summaries of the latest entries in each of a node's Raft logs.
     *
     * @param count the number of entries per log, at most {@value Limits#MAX_ENTRY_SUMMARIES}
     */
    record GetEntryTexts(int count) implements Request {}

    /** Makes a node discard the applied entries of a group's log. */
    @Internal
    record CompactLog(int groupId) implements Request {}

    /**
     * Forces a voter to start an election immediately, even if its leader is healthy. This does not wait for the
     * leader's lease to expire, so only nodes with fault injection enabled accept it.
     */
    record Campaign(int groupId) implements Request {}

    /** A request for a node that runs a user's external program. Regular kvctl nodes reject it. */
    sealed interface OfPrograms extends Request {}

    /**
     * A compare-and-set by value for a user's external program, which has no key versions: writes {@code value} if the
     * key's current value is {@code expected}. Like a {@link Write}, it takes effect at most once. If the comparison
     * fails, the response is {@link Response.Unchanged}, with version 0 if the key does not exist and version 1
     * otherwise.
     */
    record CasValue(WriteId tag, byte[] key, byte[] expected, byte[] value) implements OfPrograms {
        @Override
        public int payloadBytes() {
            return key.length + expected.length + value.length;
        }
    }

    /**
     * Delivers a client message to the user's external program that the node runs. The response is a
     * {@link Response.Value} that contains the body of the program's reply.
     *
     * @param body a JSON object, encoded as UTF-8
     */
    record Send(byte[] body) implements OfPrograms {
        @Override
        public int payloadBytes() {
            return body.length;
        }
    }

    /**
     * A fault injection request. Each node handles these requests for itself, and only if it was started with fault
     * injection enabled and the request comes from its own host; otherwise it responds with
     * {@link Response.Code#FORBIDDEN}. The node responds even while its disk or its replicas are stalled.
     */
    sealed interface OfFaults extends Request {}

    /**
     * Injects a fault, which is active by the time it is acknowledged with {@link Response.FaultsReply}. It replaces
     * any fault with the same id. Faults are not persisted, so they also end when the process exits.
     *
     * @param id the fault id: 1 to {@value Limits#MAX_FAULT_ID_LENGTH} letters, digits, dots, hyphens and underscores
     * @param description a description of the requested fault, at most {@value Limits#MAX_FAULT_DESCRIPTION_LENGTH}
     *     characters
     * @param rules the rules that {@link Fault#concerns concern} the receiving node; a link rule is sent to the nodes
     *     at both ends
     * @param forMs the time after which the fault heals automatically, or 0 for never
     * @param seed the seed of the fault's random number generator
     */
    record InjectFault(String id, String description, List<Fault> rules, long forMs, long seed) implements OfFaults {
        public InjectFault {
            rules = List.copyOf(rules);
        }
    }

    /**
     * Removes the injected fault with the given id, or all faults if {@code id} is empty. An unknown id is treated as
     * already healed.
     */
    record HealFaults(String id) implements OfFaults {}

    /** Requests the injected faults that are active on a node. */
    record ListFaults() implements OfFaults {}

    /**
     * Makes a node send a connectivity probe to another node over their regular link. {@link Response.Ok} does not mean
     * that the probe arrived; send {@link GetProbes} to the target node to find out.
     *
     * @param number a non-negative probe id chosen by the client
     */
    record SendProbe(int toNodeId, long number) implements OfFaults {}

    /** Requests the connectivity probes that a node has received recently. */
    record GetProbes() implements OfFaults {}
}
