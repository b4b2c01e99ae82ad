package kvctl.node.kv;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.function.LongSupplier;
import kvctl.node.kv.command.ClockTickCommand;
import kvctl.node.kv.command.DeduplicatedCommand;
import kvctl.node.kv.command.EvictSessionsCommand;
import kvctl.node.kv.command.LogCommand;
import kvctl.node.kv.command.PutBatchCommand;
import kvctl.node.kv.command.RaiseKeyVersionsCommand;
import kvctl.node.kv.command.RestoreCommand;
import kvctl.node.kv.command.RestoreSessionsCommand;
import kvctl.node.kv.command.ShardFormatUpgradeCommand;
import kvctl.node.kv.command.TxnCommand;
import kvctl.node.kv.command.WriteCommand;
import kvctl.protocol.Limits;
import kvctl.protocol.Op;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.raft.Entry;
import kvctl.raft.UnappliedProposals;
import kvctl.storage.common.CodeProbe;

/**
 * Applies the log commands of a {@link KvStateMachine} that change keys: writes, transactions, restores, clock ticks
 * and evictions of sessions.
 * It also predicts the cost and the outcome of a write for the leader.
 *
 * <p>A write takes effect once per (shard, session, seq), however often it appears in the log, and retries get the
 * response of the first attempt (HAZARDS E1, E2, E8). Deduplication happens only here, when an entry is applied. Every
 * write that takes effect, including a delete, gets the next version of its shard, so a version never identifies two
 * different states of a key.
 *
 * <p>A write results in {@link Response.Written}, {@link Response.Unchanged} (a CAS or delete that found a different
 * version or no key) or {@link Response.Refused}. The rejection codes are WRONG_GROUP if the group does not serve the
 * shard at that entry, in which case the write has no effect at all (HAZARDS G4); BAD_REQUEST for an append that would
 * exceed {@link Limits#MAX_VALUE_BYTES} or for a reused request id; and SESSION_EXPIRED if the results of earlier
 * attempts have been evicted (HAZARDS E4). A corrupt row or an undecodable command throws an exception, which stops the
 * node.
 */
public final class WriteApplier {

    private static final Response REQUEST_ID_REUSED = new Response.Refused(
            Response.Code.BAD_REQUEST,
            "This request id was already used for another write, so nothing was written. Use a new id, or none.",
            0);

    private static final Comparator<ShardMetadata> MOST_SESSIONS_FIRST = Comparator.<ShardMetadata>comparingLong(
                    shard -> -shard.sessionCount)
            .thenComparingInt(shard -> shard.id);

    private final int groupId;
    private final ShardMetadataTable shards;
    private final SessionTable sessions;
    private final KeyTable keys;
    private final MigrationChangeLog changeLog;
    private final LongSupplier nowMs;
    private final WriteFingerprints fingerprints = new WriteFingerprints();
    private final RecentWriteOutcomes recentOutcomes = new RecentWriteOutcomes();

    /** The term of the entry that is being applied. */
    private long term;

    WriteApplier(
            int groupId,
            ShardMetadataTable shards,
            SessionTable sessions,
            KeyTable keys,
            MigrationChangeLog changeLog,
            LongSupplier nowMs) {
        this.groupId = groupId;
        this.shards = shards;
        this.sessions = sessions;
        this.keys = keys;
        this.changeLog = changeLog;
        this.nowMs = nowMs;
    }

    /** Applies the decoded command of an entry and returns its response, or for a batch the list of responses. */
    Object apply(Entry entry, LogCommand.DataCommand command) {
        long index = entry.index();
        term = entry.term();
        Object reply = switch (command) {
            case DeduplicatedCommand write -> applyWrite(index, write);
            case PutBatchCommand batch -> applyPuts(index, batch.puts());
            case ShardFormatUpgradeCommand upgrade -> upgradeShardFormatAndApplyWrite(index, upgrade.wrapped());
            case ClockTickCommand tick -> applyClockTick(tick);
            case EvictSessionsCommand evict -> evictSessions(evict.count());
            case RestoreSessionsCommand restore -> restoreSessions(index, restore);
            case RaiseKeyVersionsCommand raise -> applyRaiseMinKeyVersion(raise.floor());
        };
        recentOutcomes.recordIfRefused(index, reply);
        return reply;
    }

    private List<Response> applyPuts(long index, List<WriteCommand> puts) {
        List<Response> responses = new ArrayList<>(puts.size());
        for (int i = 0; i < puts.size(); i++) {
            responses.add(applyWrite(index, puts.get(i)));
        }
        return responses;
    }

    private Response applyRaiseMinKeyVersion(long floor) {
        for (ShardMetadata shard : List.copyOf(shards.all())) {
            if (shard.needsVersionFloorRaised(floor)) {
                shard.skipAheadToVersion(Math.max(floor, shard.version + 1));
                shard.versionFloor = shard.version;
                shard.isUpgraded = true;
                shards.markDirty(shard);
            }
        }
        return new Response.Ok();
    }

    private Response evictSessions(int count) {
        CodeProbe.SESSIONS_TOO_LARGE.hit();
        PriorityQueue<ShardMetadata> fullest = new PriorityQueue<>(MOST_SESSIONS_FIRST);
        fullest.addAll(shards.served());
        for (int i = 0; i < count && !fullest.isEmpty() && fullest.element().sessionCount > 0; i++) {
            ShardMetadata shard = fullest.remove();
            List<SessionId> evicted = sessions.evictLowest(shard);
            if (shard.status == ShardState.Status.COPYING) {
                evicted.forEach(row -> changeLog.recordSessionChange(shard, row));
            }
            shards.markDirty(shard);
            fullest.add(shard);
        }
        return new Response.Ok();
    }

    private Response restoreSessions(long index, RestoreSessionsCommand command) {
        ShardMetadata shard = shards.getOrDefault(command.shardId());
        if (!shard.isServed()) {
            return shard.wrongGroupResponse();
        }
        List<SessionId> changed;
        try {
            changed = sessions.restore(shard, command.saved());
        } catch (ProtocolException e) {
            return new Response.Refused(
                    Response.Code.BAD_REQUEST,
                    "The request ids of shard " + shard.id + " can't be restored: " + e.getMessage() + ".",
                    0);
        }
        if (shard.status == ShardState.Status.COPYING) {
            changed.forEach(row -> changeLog.recordSessionChange(shard, row));
        }
        shards.markDirty(shard);
        return new Response.Written(shard.version, 0, groupId, index);
    }

    private Response upgradeShardFormatAndApplyWrite(long index, DeduplicatedCommand command) {
        ShardMetadata shard = shards.getOrDefault(command.shardId());
        if (shard.isServed()) {
            shard.isUpgraded = true;
            shards.markDirty(shard);
        }
        return applyWrite(index, command);
    }

    private Response applyClockTick(ClockTickCommand tick) {
        ShardMetadata shard = shards.getOrDefault(tick.shardId());
        if (shard.isServed()) {
            advanceShardClock(shard, tick.timestampMs());
            shard.setWallClock(tick.wallClockMs());
            keys.sweepExpired(shard, tick.maxRows());
            shards.markDirty(shard);
        }
        return new Response.Ok();
    }

    /**
     * Advances the shard clock to the timestamp of a log entry. A leader does not reset its estimate of that clock to
     * timestamps that it issued itself, because the estimate would fall behind by their commit latency.
     */
    private void advanceShardClock(ShardMetadata shard, long timestampMs) {
        shard.timeMs = Math.max(shard.timeMs, timestampMs);
        if (shard.local.timestampTerm != term) {
            shard.resetClockEstimate(nowMs.getAsLong());
        }
    }

    private Response applyWrite(long index, DeduplicatedCommand command) {
        Request.WriteId tag = command.tag();
        ShardMetadata shard = shards.getOrDefault(command.shardId());
        if (!shard.isServed()) {
            // This check precedes the session lookup, because a write to the wrong group must not be recorded in a
            // session (HAZARDS E2, G4).
            return shard.wrongGroupResponse();
        }
        boolean isNamed = tag.isNamed();
        tag = sessions.resolveIdempotencyKey(shard, tag);
        Session session = sessions.find(shard, tag);
        List<SessionId> evicted = List.of();
        if (session == null) {
            if (!tag.isNamed() && SessionTable.mayHaveBeenEvicted(shard, tag)) {
                return sessionExpiredResponse(shard, "The session of " + tag.sessionMs());
            }
            evicted = sessions.evictIfFull(shard);
            if (tag.isNamed()) {
                tag = sessions.registerIdempotencyKey(shard, tag);
            }
            session = sessions.createSession(shard, tag);
        } else if (isNamed && session.findResult(tag.seq()) == null) {
            return REQUEST_ID_REUSED;
        } else if (!isNamed && session.isBelowSequenceWindow(tag.seq())) {
            return sessionExpiredResponse(shard, "Write " + tag.seq() + " of its session");
        } else {
            CachedWriteResult cached = session.findResult(tag.seq());
            if (cached != null && !fingerprints.matchesCachedWrite(command, cached)) {
                return REQUEST_ID_REUSED;
            } else if (cached != null) {
                recentOutcomes.recordDuplicate(index, command);
                return cached.toResponse(groupId);
            }
        }
        CachedWriteResult result = executeWrite(index, command, shard);
        recentOutcomes.recordResult(index, command, result);
        sessions.cacheResult(
                session, tag, shard.isUpgraded ? result.withFingerprint(fingerprints.of(command)) : result);
        if (shard.status == ShardState.Status.COPYING) {
            if (result.tookEffect()) {
                command.keys().forEach(key -> changeLog.recordKeyChange(shard, key));
            }
            changeLog.recordSessionChange(shard, session.id);
            if (isNamed) {
                changeLog.recordSessionChange(shard, session.id.idempotencyKeyRowId());
            }
            evicted.forEach(row -> changeLog.recordSessionChange(shard, row));
        }
        shard.local.writes++;
        shards.markDirty(shard);
        return result.toResponse(groupId);
    }

    private static Response sessionExpiredResponse(ShardMetadata shard, String subject) {
        return Response.Refused.expired(
                subject + " is no longer known in shard " + shard.id
                        + ": an earlier try may or may not have been applied.",
                shard.sessionFloorMs);
    }

    private CachedWriteResult executeWrite(long index, DeduplicatedCommand command, ShardMetadata shard) {
        if (command instanceof WriteCommand write) {
            return executeWrite(index, write.write(), shard);
        }
        if (command.timestampMs() > 0) {
            advanceShardClock(shard, command.timestampMs());
        }
        shard.setWallClock(command.wallClockMs());
        if (shard.hasExpiredRows()) {
            // Delete up to one more expired key than the command writes, so that expired rows are removed at least as
            // fast as new rows are added.
            keys.sweepExpired(shard, command.keys().size() + 1);
        }
        return command instanceof TxnCommand txn
                ? new TxnExecutor(keys, shard, index).execute(txn.txn())
                : keys.restoreMissingKeys(shard, (RestoreCommand) command, index);
    }

    private CachedWriteResult executeWrite(long index, Request.Write write, ShardMetadata shard) {
        byte[] key = ShardMetadata.rowKey(shard.id, write.key());
        if (write.op() == Op.PUT) {
            keys.put(shard, key, write.value());
            return new CachedWriteResult(CachedWriteResult.WRITTEN, shard.version, index, write.value().length);
        }
        int extendedBytes = write.op() == Op.APPEND ? keys.tryExtendAppendedRow(shard, key, write.value()) : -1;
        if (extendedBytes >= 0) {
            return new CachedWriteResult(CachedWriteResult.WRITTEN, shard.version, index, extendedBytes);
        }
        byte[] old = keys.readForUpdate(shard, key);
        long version = shard.keyVersionOf(old);
        boolean conditionHolds = switch (write.op()) {
            case CAS -> version == write.expectedVersion();
            case DELETE -> old != null && (write.expectedVersion() == 0 || version == write.expectedVersion());
            case PUT, APPEND -> true;
            case GET, SCAN -> throw new IllegalArgumentException(write.op() + " is not a write");
        };
        if (!conditionHolds) {
            return new CachedWriteResult(CachedWriteResult.UNCHANGED, version, index, shard.version);
        }
        boolean extendsOldValue = old != null && write.op() == Op.APPEND;
        int valueBytes = write.value().length + (extendsOldValue ? old.length - KvRowCodec.valueOffset(old) : 0);
        if (valueBytes > Limits.MAX_VALUE_BYTES) {
            return new CachedWriteResult(CachedWriteResult.VALUE_TOO_LARGE, valueBytes, index);
        }
        shard.version++;
        if (write.op() == Op.DELETE) {
            keys.delete(shard, key, old);
        } else if (extendsOldValue) {
            keys.append(shard, key, old, write.value());
        } else {
            keys.replaceValue(shard, key, old, write.value(), KvRowCodec.NO_EXPIRY);
        }
        return new CachedWriteResult(CachedWriteResult.WRITTEN, shard.version, index, valueBytes);
    }

    public RecentWriteOutcomes recentOutcomes() {
        return recentOutcomes;
    }

    /** Estimates the size of the rows that applying a write, transaction or restore would read now. */
    public long estimateReadBytes(int shardId, Request write) {
        return write instanceof Request.RestoreSessions
                ? 0
                : keys.estimateReadBytes(shards.getOrDefault(shardId), write);
    }

    /**
     * Returns whether a write is certain to take effect if it is proposed now, so that the leader may acknowledge it
     * before it is replicated. The result is false if the outcome depends on the stored data, if the shard may be
     * frozen first, if the session may be evicted first, or if the request id may belong to another write.
     *
     * @param backlog the commands that will be applied before the write
     * @param pendingEvictions the number of sessions that the {@link EvictSessionsCommand}s in the backlog evict
     */
    public boolean isWriteCertainToSucceed(
            Request.Write write, int shardId, UnappliedProposals backlog, int pendingEvictions) {
        ShardMetadata shard = shards.getOrDefault(shardId);
        if (shard.status != ShardState.Status.SERVING
                || write.tag().isNamed()
                || !sessions.survivesBacklog(shard, write.tag(), backlog.commands(), pendingEvictions)
                || isRequestIdUsed(shard, write.tag())) {
            return false;
        }
        if (write.op().extendsValue()) {
            // Half of the size limit is left to the commands in the backlog, which may all enlarge this key's value.
            int sizeBytes = write.value().length + keys.rowBytes(shard, write.key());
            return Math.max(sizeBytes, backlog.bytes()) < Limits.MAX_VALUE_BYTES / 2;
        }
        return write.op() == Op.PUT || write.op() == Op.DELETE && write.expectedVersion() == 0;
    }

    private boolean isRequestIdUsed(ShardMetadata shard, Request.WriteId tag) {
        Session session = sessions.find(shard, tag);
        return session != null && (session.isBelowSequenceWindow(tag.seq()) || session.findResult(tag.seq()) != null);
    }
}
