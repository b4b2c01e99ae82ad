package kvctl.node.kv;

import com.dynatrace.hash4j.hashing.HashStream64;
import com.dynatrace.hash4j.hashing.Hashing;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.LongSupplier;
import kvctl.node.kv.command.DeduplicatedCommand;
import kvctl.node.kv.command.MoveCommand;
import kvctl.node.kv.command.RestoreCommand;
import kvctl.node.kv.command.ShardChunk;
import kvctl.node.kv.command.TickCommand;
import kvctl.node.kv.command.TxnCommand;
import kvctl.node.kv.command.UpgradeCommand;
import kvctl.node.kv.command.VersionFloorCommand;
import kvctl.node.kv.command.WriteCommand;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Limits;
import kvctl.protocol.Op;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.raft.Entry;
import kvctl.raft.Invariant;
import kvctl.raft.StateMachine;
import kvctl.storage.Tables;

/**
 * The keys of one group's shards.
 *
 * <p>A write takes effect once per (shard, session, seq), however often it stands in the log; its repeats get the first
 * try's reply (HAZARDS E1, E2, E8). That is decided here, when an entry is applied, and nowhere else. Every effective
 * write takes the next version of its shard, a delete too, so that a version never names two states of a key.
 *
 * <p>Replies are {@link Response.Written}, {@link Response.Unchanged} (a cas or delete that found another version or
 * no key) or {@link Response.Refused}: WRONG_GROUP if the group does not serve the shard at that entry, without any
 * effect (HAZARDS G4), BAD_REQUEST for an append beyond {@link Limits#VALUE_MAX_BYTES} or a reused request id,
 * SESSION_EXPIRED for a write whose earlier tries are forgotten (HAZARDS E4). A damaged row or an unreadable command
 * throws, which stops the node.
 *
 * <p>Keys end by the time of their shard, which only the stamps of entries move on (HAZARDS T1). The node's clock is used for what
 * is outside the replicated state: the next stamp, and the time left that clients are told.
 */
public final class KvMachine implements StateMachine {
    /** Sessions that a shard keeps; the same on all replicas, for ever (HAZARDS R15). */
    public static final int SESSIONS_PER_SHARD = 100_000;

    private static final String[] TABLES = {"kv", "sessions", "shards", "changes", "touched", "ends"};
    private static final byte[] NOTHING = new byte[0];

    private static final Response REQUEST_ID_REUSED = new Response.Refused(
            Response.Code.BAD_REQUEST,
            "This request id was already used for another write, so nothing was written. Use a new id, or none.",
            0);

    /** A batch ends when it has read so much: what it writes stays in memory until then (HAZARDS A1). */
    private static final int BATCH_READ_BYTES = 4 << 20;

    private final int groupId;
    private final Tables tables;
    private final Tables.Table kv;
    private final KvRows rows = new KvRows();
    private final SortedSet<Integer> firstShards;
    private final ShardTable shards;
    private final Sessions sessions;
    private final MigrationChangeLog changes;
    private final MigrationApplier moves;
    private final ChunkSource chunks;
    private final Keys keys;
    private final RecentEvents events;
    private final LongSupplier nowMs;
    private long lastApplied;
    private long lastAppliedTerm;
    private long moveSteps;

    /** The tables that are in memory; an installed snapshot makes others. */
    private long loadedGeneration = -1;

    /**
     * Opens a group's machine on its tables.
     *
     * @param firstShards shards that the group owns from the beginning, in configuration 1; all replicas pass the same.
     *     Of no more effect once something was applied
     * @param events of all groups of the node
     * @param nowMs the clock that the replicas are given
     */
    public KvMachine(
            int groupId, Tables tables, SortedSet<Integer> firstShards, RecentEvents events, LongSupplier nowMs) {
        this(groupId, tables, firstShards, events, nowMs, SESSIONS_PER_SHARD);
    }

    /** @param sessionsPerShard at least 1, for tests of a full table */
    KvMachine(
            int groupId,
            Tables tables,
            SortedSet<Integer> firstShards,
            RecentEvents events,
            LongSupplier nowMs,
            int sessionsPerShard) {
        this.events = events;
        this.nowMs = nowMs;
        this.groupId = groupId;
        this.tables = tables;
        this.firstShards = new TreeSet<>(firstShards);
        kv = tables.table("kv");
        Tables.Table sessionTable = tables.table("sessions");
        shards = new ShardTable(tables.table("shards"), rows);
        sessions = new Sessions(sessionTable, rows, sessionsPerShard);
        changes = new MigrationChangeLog(tables, rows);
        keys = new Keys(tables, rows, changes, events);
        moves = new MigrationApplier(tables, shards, keys, sessions);
        chunks = new ChunkSource(kv, sessionTable, changes, rows);
        loadIfReplaced();
    }

    /**
     * The bytes to propose for a request whose key and value are within the {@link Limits}.
     *
     * @param shardId shard of the key
     * @throws IllegalArgumentException with a line for the user if its tag makes no sense; nothing was proposed
     */
    public static byte[] command(Request.Write write, int shardId) {
        return WriteCommand.encode(write, shardId);
    }

    /**
     * The entry after which a shard's changes are noted, so that it can be copied: SERVING under a lower number becomes
     * COPYING.
     *
     * @param number of the configuration that moves the shard
     */
    public static byte[] copy(int shardId, long number, int toGroupId) {
        return new MoveCommand(MoveCommand.Op.COPY, shardId, number, toGroupId, null).encode();
    }

    /** The entry after which the group serves the shard no more: COPYING under this number becomes FROZEN (HAZARDS G5). */
    public static byte[] freeze(int shardId, long number) {
        return new MoveCommand(MoveCommand.Op.FREEZE, shardId, number, 0, null).encode();
    }

    /**
     * The entry that takes a chunk in, if it begins where the last one ended (HAZARDS G8); after the last one the shard is
     * SERVING.
     *
     * @param fromGroupId group it comes from, 0 if nobody owned the shard
     */
    public static byte[] install(ShardChunk chunk, int fromGroupId) {
        return new MoveCommand(MoveCommand.Op.INSTALL, chunk.shardId(), chunk.number(), fromGroupId, chunk).encode();
    }

    /**
     * The entry that deletes some 2,000 rows of a shard that is FROZEN under this number; after the last ones it is GONE.
     * Its reply is BUSY if there is more to delete: propose it again. Only once the other group serves the shard for
     * certain (HAZARDS G9).
     */
    public static byte[] drop(int shardId, long number) {
        return new MoveCommand(MoveCommand.Op.DROP, shardId, number, 0, null).encode();
    }

    /** Takes everything that is in memory from the tables, if they were replaced. */
    private void loadIfReplaced() {
        if (loadedGeneration == tables.generation()) {
            return;
        }
        loadedGeneration = tables.generation();
        moveSteps++;
        lastApplied = tables.lastApplied();
        lastAppliedTerm = tables.lastAppliedTerm();
        sessions.forget();
        shards.load(nowMs.getAsLong());
        if (lastApplied == 0) {
            shards.begin(firstShards, nowMs.getAsLong());
        }
    }

    @Override
    public long lastApplied() {
        loadIfReplaced();
        return lastApplied;
    }

    @Override
    public long lastAppliedTerm() {
        loadIfReplaced();
        return lastAppliedTerm;
    }

    @Override
    public List<Object> apply(List<Entry> entries) {
        loadIfReplaced();
        List<Object> replies = new ArrayList<>(entries.size());
        long untilBytes = keys.readBytes + BATCH_READ_BYTES;
        for (int i = 0; i < entries.size() && keys.readBytes < untilBytes; i++) {
            Entry entry = entries.get(i);
            Invariant.check(entry.index() == lastApplied + 1, "entries follow each other", entry.index(), lastApplied);
            boolean isCommand = entry.kind() == Entry.Kind.COMMAND;
            lastApplied = entry.index();
            lastAppliedTerm = entry.term();
            replies.add(isCommand ? apply(entry.index(), entry.command()) : null);
        }
        sessions.flush();
        shards.flush();
        tables.applied(lastApplied, lastAppliedTerm);
        return replies;
    }

    private Response apply(long index, byte[] command) {
        if (MoveCommand.is(command)) {
            moveSteps++;
            return moves.apply(MoveCommand.decode(command), nowMs.getAsLong());
        }
        if (VersionFloorCommand.is(command)) {
            return applyVersionFloor(VersionFloorCommand.decode(command).floor());
        }
        if (UpgradeCommand.is(command)) {
            return upgradeAndWrite(index, DeduplicatedCommand.decode(UpgradeCommand.unwrap(command)));
        }
        return TickCommand.is(command)
                ? tick(TickCommand.decode(command))
                : write(index, DeduplicatedCommand.decode(command));
    }

    private Response applyVersionFloor(long floor) {
        for (Shard shard : List.copyOf(shards.all())) {
            if (shard.needsVersionFloor(floor)) {
                shard.jumpToVersion(Math.max(floor, shard.version + 1));
                shard.versionFloor = shard.version;
                shard.isUpgraded = true;
                shards.touch(shard);
            }
        }
        return new Response.Ok();
    }

    private Response upgradeAndWrite(long index, DeduplicatedCommand command) {
        Shard shard = shards.find(command.shardId());
        if (shard.serves()) {
            shard.isUpgraded = true;
            shards.touch(shard);
        }
        return write(index, command);
    }

    private Response tick(TickCommand tick) {
        Shard shard = shards.find(tick.shardId());
        if (shard.serves()) {
            advance(shard, tick.stampMs());
            keys.sweep(shard, tick.mostRows());
            shards.touch(shard);
        }
        return new Response.Ok();
    }

    /** A leader that counted on from its own stamps would lose the time that each of them takes to be committed. */
    private void advance(Shard shard, long stampMs) {
        shard.timeMs = Math.max(shard.timeMs, stampMs);
        if (shard.stampedTerm != lastAppliedTerm) {
            shard.countFrom(nowMs.getAsLong());
        }
    }

    private Response write(long index, DeduplicatedCommand command) {
        Request.Tag tag = command.tag();
        Shard shard = shards.find(command.shardId());
        if (!shard.serves()) {
            return wrongGroup(shard); // Before the sessions are asked: it must leave no trace (HAZARDS E2, G4).
        }
        boolean isNamed = tag.isNamed();
        tag = sessions.known(shard, tag);
        Session session = sessions.find(shard, tag);
        List<SessionId> pushedOut = List.of();
        if (session == null) {
            if (!tag.isNamed() && Sessions.isExpired(shard, tag)) {
                return expired(shard, "The session of " + tag.sessionMs());
            }
            pushedOut = sessions.makeRoom(shard);
            tag = tag.isNamed() ? sessions.name(shard, tag) : tag;
            session = sessions.open(shard, tag);
        } else if (isNamed && session.earlier(tag.seq()) == null) {
            return REQUEST_ID_REUSED;
        } else if (!isNamed && session.isStale(tag.seq())) {
            return expired(shard, "Write " + tag.seq() + " of its session");
        } else {
            CachedResult earlier = session.earlier(tag.seq());
            if (earlier != null && !Fingerprints.isRetry(command, earlier)) {
                return REQUEST_ID_REUSED;
            } else if (earlier != null) {
                return earlier.response(groupId);
            }
        }
        CachedResult result = execute(index, command, shard);
        sessions.keep(session, tag, shard.isUpgraded ? result.withFingerprint(Fingerprints.of(command)) : result);
        if (shard.status == ShardState.Status.COPYING) {
            if (result.tookEffect()) {
                command.keys().forEach(key -> changes.noteKey(shard, key));
            }
            changes.noteSession(shard, session.id);
            if (isNamed) {
                changes.noteSession(shard, session.id.name());
            }
            pushedOut.forEach(row -> changes.noteSession(shard, row));
        }
        shard.writes++;
        shards.touch(shard);
        return result.response(groupId);
    }

    private Response wrongGroup(Shard shard) {
        return new Response.Refused(
                Response.Code.WRONG_GROUP,
                "Group %d does not serve shard %d: there it is %s."
                        .formatted(groupId, shard.id, shard.status.name().toLowerCase(Locale.ROOT)),
                0);
    }

    private static Response expired(Shard shard, String what) {
        return Response.Refused.expired(
                what + " is no longer known in shard " + shard.id
                        + ": an earlier try may or may not have been applied.",
                shard.floorMs);
    }

    private CachedResult execute(long index, DeduplicatedCommand command, Shard shard) {
        if (command instanceof WriteCommand write) {
            return execute(index, write.write(), shard);
        }
        if (command.stampMs() > 0) {
            advance(shard, command.stampMs());
        }
        if (shard.nextEndMs <= shard.timeMs) {
            keys.sweep(shard, command.keys().size() + 1); // So rows go at least as fast as they come.
        }
        return command instanceof TxnCommand txn
                ? new TxnExecutor(keys, shard, index).run(txn.txn())
                : keys.restore(shard, (RestoreCommand) command, index);
    }

    private CachedResult execute(long index, Request.Write write, Shard shard) {
        byte[] key = Shard.rowKey(shard.id, write.key());
        if (write.op() == Op.PUT) {
            keys.put(shard, key, write.value());
            return new CachedResult(CachedResult.WRITTEN, shard.version, index, write.value().length);
        }
        byte[] old = keys.readToWrite(shard, key);
        long version = shard.versionOf(old);
        boolean isAsExpected = switch (write.op()) {
            case CAS -> version == write.expectedVersion();
            case DELETE -> old != null && (write.expectedVersion() == 0 || version == write.expectedVersion());
            default -> true;
        };
        if (!isAsExpected) {
            return new CachedResult(CachedResult.UNCHANGED, version, index, shard.version);
        }
        boolean appends = write.op() == Op.APPEND;
        byte[] value = appends ? KvRows.appended(old, write.value()) : write.value();
        if (value.length > Limits.VALUE_MAX_BYTES) {
            return new CachedResult(CachedResult.TOO_LARGE, value.length, index);
        }
        shard.version++;
        if (write.op() == Op.DELETE) {
            keys.delete(shard, key, old);
        } else {
            keys.replace(shard, key, old, value, appends ? KvRows.endMs(old) : KvRows.NEVER);
        }
        return new CachedResult(CachedResult.WRITTEN, shard.version, index, value.length);
    }

    /**
     * Reads what is asked of one key in the state as it is now; whether a client may be told is the caller's to know (HAZARDS C4).
     *
     * @return {@link Response.Value}, {@link Response.NotFound}, or {@link Response.Refused} with WRONG_GROUP if the
     *     shard is not served here (HAZARDS G5)
     */
    public Response get(int shardId, Request.Get asked) {
        loadIfReplaced();
        Shard shard = shards.find(shardId);
        if (!shard.serves()) {
            return wrongGroup(shard);
        }
        shard.reads++;
        byte[] row = keys.read(shard, Shard.rowKey(shardId, asked.key()));
        if (row == null) {
            return new Response.NotFound(shard.version, groupId, lastApplied);
        }
        long ttlMs = KvRows.ttlMs(row, shard.timeAt(nowMs.getAsLong()));
        return new Response.Value(KvRows.value(row), shard.versionOf(row), groupId, lastApplied, ttlMs);
    }

    /**
     * Reads one page of a shard: at most {@link Limits#PAGE_ROWS_MAX} rows, ended by the row that passes
     * {@link Limits#PAGE_BYTES}. The next page begins right after the last key of this one.
     *
     * @return {@link Response.Page}; {@link Response.Counted} with the key to go on from if only ended keys were met; or
     *     {@link Response.Refused} if the limit is below 1 or, with WRONG_GROUP, if the shard is not served here (HAZARDS G5)
     */
    public Response scan(Request.Scan scan) {
        loadIfReplaced();
        if (scan.limit() < 1) {
            return new Response.Refused(
                    Response.Code.BAD_REQUEST, "A page has at least 1 row, not " + scan.limit() + ".", 0);
        }
        Shard shard = shards.find(scan.shardId());
        if (!shard.serves()) {
            return wrongGroup(shard);
        }
        shard.reads++;
        PageReader page = read(shard, scan, Math.min(scan.limit(), Limits.PAGE_ROWS_MAX), false);
        return page.hasMore() && page.count == 0 // Clients go on behind the last row of a page, so this can't be one.
                ? new Response.Counted(0, page.next, shard.version, groupId, lastApplied)
                : new Response.Page(page.found, page.hasMore(), shard.version, groupId, lastApplied);
    }

    private PageReader read(Shard shard, Request.Scan scan, int limit, boolean counts) {
        byte[] prefix = Shard.rowKey(shard.id, scan.prefix());
        byte[] from = Shard.rowKey(shard.id, scan.from());
        PageReader.Bounds bounds = new PageReader.Bounds(limit, Limits.PAGE_BYTES, counts);
        PageReader page =
                new PageReader(rows, prefix, bounds, shard.timeMs, shard.timeAt(nowMs.getAsLong()), shard.versionFloor);
        kv.scan(Arrays.compareUnsigned(from, prefix) < 0 ? prefix : from, page);
        return page;
    }

    /**
     * Counts the rows that {@link #scan} would find, whatever its limit. All of a shard are known; of others one piece is
     * counted, so that it takes no longer than a page does.
     *
     * @return {@link Response.Counted}, or {@link Response.Refused} as above
     */
    public Response count(Request.Scan scan) {
        loadIfReplaced();
        Shard shard = shards.find(scan.shardId());
        if (!shard.serves()) {
            return wrongGroup(shard);
        }
        shard.reads++;
        if (scan.prefix().length == 0 && scan.from().length == 0) {
            return new Response.Counted(shard.keys, NOTHING, shard.version, groupId, lastApplied);
        }
        PageReader page = read(shard, scan, Limits.PAGE_ROWS_MAX, true);
        return new Response.Counted(page.count, page.next, shard.version, groupId, lastApplied);
    }

    /**
     * The next events of a watch, which may be none. A shard that has left still gives those that it has.
     *
     * @param afterVersion in place of the watch's own
     * @return {@link Response.Events}, or {@link Response.Refused}: CONFLICT if some are gone, WRONG_GROUP if the next are elsewhere
     */
    public Response events(Request.Watch watch, long afterVersion) {
        loadIfReplaced();
        events.watched();
        Shard shard = shards.find(watch.shardId());
        long after = afterVersion == Request.Watch.NOW ? shard.events.lastVersion() : afterVersion;
        if (!shard.serves() && (after < shard.events.completeAfter() || after >= shard.events.lastVersion())) {
            return wrongGroup(shard);
        }
        if (after < shard.events.completeAfter()
                && watch.scope() == KeyEvent.Scope.KEY
                && keys.hasVersion(shard, Shard.rowKey(shard.id, watch.watched()), after)) {
            after = shard.events.completeAfter(); // The key is unchanged, so no discarded event concerned it.
        }
        return shard.events.answer(watch, after, groupId, lastApplied);
    }

    /** The times of the shards as this replica counts them. */
    public ShardClocks clocks() {
        loadIfReplaced();
        return new ShardClocks(shards, keys, lastAppliedTerm, nowMs.getAsLong());
    }

    /** A shard as it is now, to be read later; null if it is not served here. Not inside {@link #apply}. */
    public ShardView view(int shardId) {
        loadIfReplaced();
        Shard shard = shards.find(shardId);
        return shard.serves()
                ? new ShardView(tables.openView(), rows, shard, groupId, lastApplied, nowMs.getAsLong())
                : null;
    }

    /** The shard as this replica has it; GONE with number 0 if it was never here. */
    public ShardState shard(int shardId) {
        loadIfReplaced();
        return shards.find(shardId).state();
    }

    /** All shards that are not GONE, in order. */
    public List<ShardState> shards() {
        loadIfReplaced();
        return shards.all().stream()
                .filter(shard -> shard.status != ShardState.Status.GONE)
                .map(Shard::state)
                .toList();
    }

    /** Grows whenever the status of a shard may have changed; counts from when the machine was opened. */
    public long moveSteps() {
        loadIfReplaced();
        return moveSteps;
    }

    /** Whether the shard is read and written here, as of the last applied entry. */
    public boolean serves(int shardId) {
        loadIfReplaced();
        return shards.find(shardId).serves();
    }

    /**
     * Whether a write will take effect if it is proposed now, so that the leader may vouch for it alone. False if that
     * depends on what is there, if the shard may be frozen before, if the session is forgotten, or if the request id may
     * belong to another write.
     */
    public boolean isSure(Request.Write write, int shardId) {
        loadIfReplaced();
        Shard shard = shards.find(shardId);
        if (shard.status != ShardState.Status.SERVING
                || write.tag().isNamed()
                || Sessions.isExpired(shard, write.tag())
                || isRequestIdUsed(shard, write.tag())) {
            return false;
        }
        if (write.op() == Op.APPEND) {
            byte[] old = kv.get(Shard.rowKey(shardId, write.key()));
            int sizeBytes = write.value().length + (old == null ? 0 : old.length);
            return sizeBytes < Limits.VALUE_MAX_BYTES / 2; // There may be others on their way.
        }
        return write.op() == Op.PUT || write.op() == Op.DELETE && write.expectedVersion() == 0;
    }

    private boolean isRequestIdUsed(Shard shard, Request.Tag tag) {
        Session session = sessions.find(shard, tag);
        return session != null && (session.isStale(tag.seq()) || session.earlier(tag.seq()) != null);
    }

    /** Returns whether the shard has applied an {@link UpgradeCommand} or a {@link VersionFloorCommand}. */
    public boolean isUpgraded(int shardId) {
        loadIfReplaced();
        return shards.find(shardId).isUpgraded;
    }

    /** Returns whether an upgraded shard has been in this group since the node started. */
    public boolean hasUpgradedShard() {
        loadIfReplaced();
        return shards.hasUpgradedShard();
    }

    /** Returns whether a {@link VersionFloorCommand} with this floor would change the shard. */
    public boolean needsVersionFloor(int shardId, long floor) {
        loadIfReplaced();
        return shards.find(shardId).needsVersionFloor(floor);
    }

    /** Returns whether a {@link VersionFloorCommand} with this floor would change any shard. */
    public boolean needsVersionFloor(long floor) {
        loadIfReplaced();
        return shards.all().stream().anyMatch(shard -> shard.needsVersionFloor(floor));
    }

    /**
     * The next piece of a shard that is on its way; not inside {@link #apply}. Any replica may be asked, each time
     * another one: a chunk is right for its cursor whatever state it is read from.
     *
     * @param number of the configuration that moves the shard
     * @param cursor where the target is; empty: at the beginning
     * @param maxBytes most bytes of rows, except that one row that is larger goes alone
     * @return null if this replica did not apply the copy under that number yet, or if the shard is being dropped or gone,
     *     or if the cursor is of another version
     */
    public ShardChunk chunk(int shardId, long number, byte[] cursor, int maxBytes) {
        loadIfReplaced();
        Shard shard = shards.find(shardId);
        boolean leaves = shard.status == ShardState.Status.COPYING || shard.status == ShardState.Status.FROZEN;
        if (!leaves || shard.dropping || shard.number != number) {
            return null;
        }
        try {
            return chunks.read(shard, Cursor.read(cursor), cursor, maxBytes);
        } catch (ProtocolException e) {
            return null;
        }
    }

    /** All of a shard that nobody owned, in one piece. */
    public static ShardChunk emptyChunk(int shardId, long number) {
        return ChunkSource.empty(shardId, number);
    }

    /** Whether all rows were copied before a cursor, and what comes after it are changes. */
    public static boolean isAmongChanges(byte[] cursor) {
        try {
            return Cursor.read(cursor).phase() == Cursor.Phase.CHANGES;
        } catch (ProtocolException e) {
            return false;
        }
    }

    /** Version that the last effective write in a shard took; moves with the shard and never goes back. */
    public long version(int shardId) {
        loadIfReplaced();
        return shards.find(shardId).version;
    }

    /** Keys in all shards that the group serves. */
    public long keys() {
        loadIfReplaced();
        return shards.all().stream()
                .filter(Shard::serves)
                .mapToLong(shard -> shard.keys)
                .sum();
    }

    /** Keys in one shard. */
    public long keys(int shardId) {
        loadIfReplaced();
        return shards.find(shardId).keys;
    }

    /** Bytes of keys and values in one shard. */
    public long bytes(int shardId) {
        loadIfReplaced();
        return shards.find(shardId).bytes;
    }

    /**
     * A hash of every row: keys, versions, sessions and counters. Equal on all replicas that applied the same entries
     * (HAZARDS R15). Reads everything, so it is for tests and comparisons, not for each turn.
     */
    public long stateHash() {
        loadIfReplaced();
        HashStream64 hash = Hashing.xxh3_64().hashStream();
        hash.putLong(lastApplied).putLong(lastAppliedTerm);
        for (String name : TABLES) {
            hash.putString(name);
            tables.table(name).scan(NOTHING, Integer.MAX_VALUE, (key, row) -> {
                hash.putByteArray(key).putByteArray(row);
                return true;
            });
        }
        return hash.getAsLong();
    }

    int sessionsInMemory() {
        return sessions.inMemory();
    }

    @Override
    public Source openSnapshot() {
        return tables.openSnapshot();
    }

    @Override
    public Sink receiveSnapshot(long lastIncludedIndex, long lastIncludedTerm) {
        return tables.receiveSnapshot(lastIncludedIndex, lastIncludedTerm);
    }
}
