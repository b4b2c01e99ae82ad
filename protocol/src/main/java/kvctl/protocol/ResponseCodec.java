package kvctl.protocol;

import java.util.ArrayList;
import java.util.List;

/**
 * Encodes and decodes responses as a type byte followed by the record's components in declaration order. Lists are
 * written as a count followed by the items.
 */
final class ResponseCodec {
    private static final int VALUE = 1;
    private static final int NOT_FOUND = 2;
    private static final int WRITTEN = 3;
    private static final int UNCHANGED = 4;
    private static final int PAGE = 5;
    private static final int SHARD_MAP = 6;
    private static final int OK = 8;
    private static final int REFUSED = 9;
    private static final int RECONFIGURED = 10;
    private static final int CONFIGURATION = 11;
    private static final int SHARDS = 12;
    /**
     * Limits the number of rows decoded from one message, because small rows take far more heap than wire bytes. A
     * regular page holds only a small fraction of this number.
     */
    static final int MAX_DECODED_ROWS = 1 << 18;

    private static final int FAULTS = 13;
    private static final int PROBES = 14;
    private static final int RELAXED_READ = 15;
    private static final int ACCEPTED = 16;
    private static final int COUNTED = 17;
    private static final int VALUE_WITH_TTL = 18;
    private static final int PAGE_WITH_TTLS = 19;
    private static final int COMMITTED = 20;
    private static final int CONDITION_FAILED = 21;
    private static final int EVENTS = 22;
    private static final int MERGED_PAGE = 23;
    private static final int STREAM_UPDATE = 24;
    private static final int DUPLICATE = 25;
    private static final int WRITTEN_MANY = 27;
    private static final int VERSION = 31;
    private static final int SNAPSHOT_PAGE = 32;
    private static final int SNAPSHOT_PAGE_WITH_TTLS = 33;
    private static final int SESSION_PAGE = 36;
    private static final int DIAGNOSTICS = 41;
    private static final int ENTRY_SUMMARIES = 42;
    private static final int ENTRY_SUMMARIES_WITH_KEYS = 43;
    private static final int TRACE = 52;
    private static final int HOST_HEALTH = 71;
    private static final int MEMORY_USAGE = 73;
    private static final int MIGRATIONS = 92;
    private static final int SHARD_MAP_WITH_ZONES = 93;
    private static final int STATUS = 96;

    private static final Response.Code[] CODES = Response.Code.values();
    private static final Freshness.Level[] LEVELS = Freshness.Level.values();

    // The flags of a merged page.
    private static final int PAGE_HAS_TTLS = 1;
    private static final int PAGE_HAS_SPARE_NODE = 2;

    private ResponseCodec() {}

    static void write(BytesWriter out, Response response) {
        switch (response) {
            case Response.Value value -> writeValueResponse(out, value);
            case Response.Written written -> {
                out.start(WRITTEN).varint(written.version());
                writeVarintAndLogPosition(out, written.valueBytes(), written.groupId(), written.index());
            }
            case Response.NotFound(long shardVersion, int groupId, long index) ->
                writeVarintAndLogPosition(out.start(NOT_FOUND), shardVersion, groupId, index);
            case Response.Accepted(long term, int groupId, long index) ->
                writeVarintAndLogPosition(out.start(ACCEPTED), term, groupId, index);
            case Response.Unchanged(long version, long shardVersion, int groupId, long index) ->
                out.start(UNCHANGED, version, shardVersion, groupId, index);
            case Response.Committed(long version, long sum, int groupId, long index) ->
                out.start(COMMITTED, version, sum, groupId, index);
            case Response.Unmet(int condition, long version, long shardVersion, int groupId, long index) ->
                out.start(CONDITION_FAILED, condition, version, shardVersion, groupId, index);
            case Response.WrittenMany written -> writeWrittenMany(out, written);
            case Response.Duplicate(var first) -> write(out.start(DUPLICATE), first);
            case Response.WeakRead read -> writeWeakReadResponse(out, read);
            case Response.Refused refused -> writeErrorResponse(out, refused);
            case Response.Ok _ -> out.u8(OK);
            case Response.Page page ->
                writeScanPage(out.start(Response.Row.anyEnds(page.rows()) ? PAGE_WITH_TTLS : PAGE), page);
            case Response.MergedPage page -> writeMergedPage(out, page);
            case Response.ViewPage page -> writeSnapshotPage(out, page);
            case Response.SessionPage page -> writeSessionPage(out, page);
            case Response.Counted counted -> writeRowCountResponse(out, counted);
            case Response.Events events -> writeEvents(out, events);
            case Response.StreamUpdate update -> WatchCodec.write(out.start(STREAM_UPDATE), update);
            case Response.MapReply(var map) ->
                ShardMapCodec.writeWithZones(
                        out.start(ShardMapCodec.hasZones(map) ? SHARD_MAP_WITH_ZONES : SHARD_MAP), map);
            case Response.StatusReply(var status) -> writeNodeStatus(out.start(STATUS), status);
            case Response.VersionReply(var version) -> out.start(VERSION).string(version);
            case Response.DiagnosticsReply(var report) -> DiagnosticsCodec.write(out.start(DIAGNOSTICS), report);
            case Response.EntryTextsReply(var entries) -> writeEntrySummaries(out, entries);
            case Response.TraceReply(var trace) -> DiagnosticsCodec.write(out.start(TRACE), trace);
            case Response.Reconfigured reply -> writeReconfigured(out, reply);
            case Response.ConfigurationReply(var configuration, int movesLeft) -> {
                ConfigurationCodec.write(out.start(CONFIGURATION), configuration);
                out.varint(movesLeft);
            }
            case Response.HostHealthReply(var health) -> health.encode(out.start(HOST_HEALTH));
            case Response.MemoryUsageReply(var shares) ->
                out.start(MEMORY_USAGE).writeList(shares, (writer, share) -> share.encode(writer));
            case Response.ShardsReply reply -> writeShardStatuses(out, reply);
            case Response.MigrationsReply(var all) -> out.start(MIGRATIONS).writeList(all, MigrationStatus::write);
            case Response.FaultsReply reply -> FaultCodec.writeFaultsReply(out.start(FAULTS), reply);
            case Response.ProbesReply reply -> FaultCodec.writeConnectivityProbesReply(out.start(PROBES), reply);
        }
    }

    private static void writeValueResponse(BytesWriter out, Response.Value value) {
        out.u8(value.ttlMs() == 0 ? VALUE : VALUE_WITH_TTL);
        out.bytes(value.value());
        writeVarintAndLogPosition(out, value.version(), value.groupId(), value.index());
        if (value.ttlMs() != 0) {
            out.varint(value.ttlMs());
        }
    }

    private static void writeWrittenMany(BytesWriter out, Response.WrittenMany written) {
        out.start(WRITTEN_MANY).writeList(written.versions(), BytesWriter::varint);
        out.varint(written.groupId());
        out.varint(written.index());
    }

    private static Response readWrittenMany(BytesReader in) throws ProtocolException {
        return new Response.WrittenMany(
                in.readList(1, Request.PutMany.MAX_PUTS, BytesReader::varint), in.varintAsInt(), in.varint());
    }

    private static void writeSnapshotPage(BytesWriter out, Response.ViewPage snapshot) {
        out.u8(Response.Row.anyEnds(snapshot.page().rows()) ? SNAPSHOT_PAGE_WITH_TTLS : SNAPSHOT_PAGE);
        out.u64(snapshot.viewId());
        writeScanPage(out, snapshot.page());
    }

    private static void writeSessionPage(BytesWriter out, Response.SessionPage page) {
        page.saved().write(out.start(SESSION_PAGE));
        out.bool(page.hasMoreSessions());
        writeSnapshotPage(out, page.keys());
    }

    private static void writeEvents(BytesWriter out, Response.Events events) {
        out.start(EVENTS).writeList(events.events(), (writer, event) -> event.write(writer));
        writeVarintAndLogPosition(out, events.shardVersion(), events.groupId(), events.index());
    }

    private static void writeReconfigured(BytesWriter out, Response.Reconfigured reply) {
        ConfigurationCodec.write(out.start(RECONFIGURED), reply.before());
        ConfigurationCodec.write(out, reply.after());
        out.string(reply.why());
    }

    private static void writeErrorResponse(BytesWriter out, Response.Refused refused) {
        out.u8(REFUSED);
        out.u8(refused.code().code());
        out.string(refused.message());
        out.varint(refused.leaderId());
    }

    private static void writeWeakReadResponse(BytesWriter out, Response.WeakRead relaxed) {
        out.u8(RELAXED_READ);
        out.u8(relaxed.level().ordinal());
        out.varint(relaxed.term());
        out.varint(relaxed.heardMs() + 1);
        out.varint(relaxed.shardVersion());
        write(out, relaxed.answer());
    }

    static Response read(BytesReader in) throws ProtocolException {
        return read(in.u8(), in);
    }

    private static Response read(int kind, BytesReader in) throws ProtocolException {
        return switch (kind) {
            case VALUE -> new Response.Value(in.bytes(), in.varint(), in.varintAsInt(), in.varint());
            case NOT_FOUND -> new Response.NotFound(in.varint(), in.varintAsInt(), in.varint());
            case WRITTEN ->
                new Response.Written(in.varint(), in.varint(Limits.MAX_VALUE_BYTES), in.varintAsInt(), in.varint());
            case UNCHANGED -> new Response.Unchanged(in.varint(), in.varint(), in.varintAsInt(), in.varint());
            case VALUE_WITH_TTL ->
                new Response.Value(in.bytes(), in.varint(), in.varintAsInt(), in.varint(), readTtl(in, 1));
            case WRITTEN_MANY -> readWrittenMany(in);
            case COMMITTED -> new Response.Committed(in.varint(), in.varint(), in.varintAsInt(), in.varint());
            case CONDITION_FAILED ->
                new Response.Unmet(in.varintAsInt(), in.varint(), in.varint(), in.varintAsInt(), in.varint());
            case EVENTS ->
                new Response.Events(
                        in.readList(4, MAX_DECODED_ROWS, KeyEvent::read), in.varint(), in.varintAsInt(), in.varint());
            case STREAM_UPDATE -> WatchCodec.readUpdate(in);
            case PAGE, PAGE_WITH_TTLS -> readScanPage(in, kind == PAGE_WITH_TTLS);
            case SNAPSHOT_PAGE, SNAPSHOT_PAGE_WITH_TTLS ->
                new Response.ViewPage(in.u64(), readScanPage(in, kind == SNAPSHOT_PAGE_WITH_TTLS));
            case SESSION_PAGE -> readSessionPage(in);
            case MERGED_PAGE -> readMergedPage(in);
            case SHARD_MAP -> new Response.MapReply(ShardMapCodec.read(in));
            case SHARD_MAP_WITH_ZONES -> new Response.MapReply(ShardMapCodec.readWithZones(in));
            case STATUS -> new Response.StatusReply(readNodeStatus(in));
            case VERSION -> new Response.VersionReply(in.string());
            case DIAGNOSTICS -> new Response.DiagnosticsReply(DiagnosticsCodec.read(in));
            case ENTRY_SUMMARIES -> new Response.EntryTextsReply(in.readList(4, DiagnosticsCodec::readLogEntrySummary));
            case ENTRY_SUMMARIES_WITH_KEYS -> readEntrySummariesWithKeys(in);
            case TRACE -> new Response.TraceReply(DiagnosticsCodec.readRequestTrace(in));
            case OK -> new Response.Ok();
            case RECONFIGURED ->
                new Response.Reconfigured(ConfigurationCodec.read(in), ConfigurationCodec.read(in), in.string());
            case CONFIGURATION ->
                new Response.ConfigurationReply(ConfigurationCodec.read(in), in.varint(Limits.MAX_SHARDS));
            case SHARDS -> new Response.ShardsReply(in.readList(12, ResponseCodec::readShardStatus));
            case MIGRATIONS -> new Response.MigrationsReply(in.readList(7, MigrationStatus::read));
            case HOST_HEALTH -> new Response.HostHealthReply(HostHealth.decode(in));
            case MEMORY_USAGE -> new Response.MemoryUsageReply(in.readList(4, MemoryUsage::decode));
            case FAULTS -> FaultCodec.readFaultsReply(in);
            case PROBES -> FaultCodec.readConnectivityProbesReply(in);
            case DUPLICATE -> readDuplicate(in);
            case RELAXED_READ -> readWeakReadResponse(in);
            case COUNTED -> new Response.Counted(in.varint(), in.bytes(), in.varint(), in.varintAsInt(), in.varint());
            case ACCEPTED -> new Response.Accepted(in.varint(), in.varintAsInt(), in.varint());
            case REFUSED -> new Response.Refused(readErrorCode(in), in.string(), in.varintAsInt());
            default -> throw new ProtocolException("unknown kind of response: " + kind);
        };
    }

    private static Response readDuplicate(BytesReader in) throws ProtocolException {
        int kind = in.u8();
        if (kind != WRITTEN && kind != UNCHANGED && kind != COMMITTED && kind != CONDITION_FAILED) {
            throw new ProtocolException("a response of kind " + kind + " is not a write response");
        }
        return new Response.Duplicate(read(kind, in));
    }

    private static void writeEntrySummaries(BytesWriter out, List<EntryText> entries) {
        if (entries.isEmpty() || entries.stream().anyMatch(entry -> entry.keys() == null)) {
            out.start(ENTRY_SUMMARIES).writeList(entries, DiagnosticsCodec::writeLogEntrySummary);
        } else {
            out.start(ENTRY_SUMMARIES_WITH_KEYS).writeList(entries, DiagnosticsCodec::writeLogEntrySummaryWithKeys);
        }
    }

    private static Response readEntrySummariesWithKeys(BytesReader in) throws ProtocolException {
        List<EntryText> entries = in.readList(5, DiagnosticsCodec::readLogEntrySummaryWithKeys);
        if (entries.isEmpty()) {
            throw new ProtocolException("an empty list of entries is marked as having keys");
        }
        return new Response.EntryTextsReply(entries);
    }

    private static Response.WeakRead readWeakReadResponse(BytesReader in) throws ProtocolException {
        Freshness.Level level = LEVELS[in.varint(LEVELS.length - 1)];
        long term = in.varint();
        long sinceContactMs = in.varint() - 1;
        long shardVersion = in.varint();
        int kind = in.u8();
        boolean hasTtl = kind == VALUE_WITH_TTL || kind == PAGE_WITH_TTLS;
        if (kind != VALUE && kind != NOT_FOUND && kind != PAGE && kind != COUNTED && !hasTtl) {
            throw new ProtocolException("a response of kind " + kind + " is not a read response");
        }
        return new Response.WeakRead(level, read(kind, in), term, sinceContactMs, shardVersion);
    }

    private static void writeVarintAndLogPosition(BytesWriter out, long number, int groupId, long index) {
        out.varint(number);
        out.varint(groupId);
        out.varint(index);
    }

    private static Response.SessionPage readSessionPage(BytesReader in) throws ProtocolException {
        SavedSessions saved = SavedSessions.read(in);
        boolean hasMoreSessions = in.bool();
        int kind = in.u8();
        if (kind != SNAPSHOT_PAGE && kind != SNAPSHOT_PAGE_WITH_TTLS) {
            throw new ProtocolException("a response of kind " + kind + " is not a page of a snapshot");
        }
        return new Response.SessionPage(saved, hasMoreSessions, (Response.ViewPage) read(kind, in));
    }

    private static void writeScanPage(BytesWriter out, Response.Page page) {
        writeRows(out, page.rows(), Response.Row.anyEnds(page.rows()));
        out.bool(page.more());
        writeVarintAndLogPosition(out, page.shardVersion(), page.groupId(), page.index());
    }

    private static Response.Page readScanPage(BytesReader in, boolean withTtls) throws ProtocolException {
        return new Response.Page(readRows(in, withTtls), in.bool(), in.varint(), in.varintAsInt(), in.varint());
    }

    private static void writeMergedPage(BytesWriter out, Response.MergedPage page) {
        boolean withTtls = Response.Row.anyEnds(page.rows());
        out.u8(MERGED_PAGE);
        out.u8((withTtls ? PAGE_HAS_TTLS : 0) | (page.spareNodeId() != 0 ? PAGE_HAS_SPARE_NODE : 0));
        if (page.spareNodeId() != 0) {
            out.varint(page.spareNodeId() - 1);
        }
        writeRows(out, page.rows(), withTtls);
        out.bytes(page.next());
        out.writeList(page.shardVersions(), (writer, version) -> writer.varint(version + 1));
        out.varint(page.groupId());
        out.varint(page.index());
    }

    private static Response.MergedPage readMergedPage(BytesReader in) throws ProtocolException {
        int flags = in.u8();
        if (flags > (PAGE_HAS_TTLS | PAGE_HAS_SPARE_NODE)) {
            throw new ProtocolException("unknown flags of a merged page: " + flags);
        }
        int spareNodeId = (flags & PAGE_HAS_SPARE_NODE) == 0 ? 0 : in.varint(Integer.MAX_VALUE - 1) + 1;
        return new Response.MergedPage(
                readRows(in, (flags & PAGE_HAS_TTLS) != 0),
                in.bytes(),
                in.readList(1, Request.MergedScan.MAX_SHARDS, reader -> reader.varint() - 1),
                in.varintAsInt(),
                in.varint(),
                spareNodeId);
    }

    static void writeRows(BytesWriter out, List<Response.Row> rows, boolean withTtls) {
        out.varint(rows.size());
        for (Response.Row row : rows) {
            out.bytes(row.key());
            out.bytes(row.value());
            out.varint(row.version());
            if (withTtls) {
                out.varint(row.ttlMs());
            }
        }
    }

    private static long readTtl(BytesReader in, long minMs) throws ProtocolException {
        long ttlMs = in.varint();
        if (ttlMs < minMs) {
            throw new ProtocolException("invalid TTL: " + ttlMs + " ms");
        }
        return ttlMs;
    }

    private static void writeRowCountResponse(BytesWriter out, Response.Counted counted) {
        out.u8(COUNTED);
        out.varint(counted.rows());
        out.bytes(counted.next());
        writeVarintAndLogPosition(out, counted.shardVersion(), counted.groupId(), counted.index());
    }

    static List<Response.Row> readRows(BytesReader in, boolean withTtls) throws ProtocolException {
        int count = in.count(3);
        if (count > MAX_DECODED_ROWS) {
            throw new ProtocolException(count + " rows in one message; the limit is " + MAX_DECODED_ROWS);
        }
        List<Response.Row> rows = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            rows.add(new Response.Row(in.bytes(), in.bytes(), in.varint(), withTtls ? readTtl(in, 0) : 0));
        }
        if (withTtls && !Response.Row.anyEnds(rows)) {
            throw new ProtocolException("rows are marked as having TTLs, but none has one");
        }
        return rows;
    }

    private static Response.Code readErrorCode(BytesReader in) throws ProtocolException {
        int number = in.u8();
        for (Response.Code code : CODES) {
            if (code.code() == number) {
                return code;
            }
        }
        throw new ProtocolException("unknown error code: " + number);
    }

    private static void writeShardStatuses(BytesWriter out, Response.ShardsReply reply) {
        out.u8(SHARDS);
        out.varint(reply.shards().size());
        for (ShardStatus shard : reply.shards()) {
            out.varint(shard.shardId());
            out.varint(shard.groupId());
            out.string(shard.state());
            out.varint(shard.number());
            out.varint(shard.peerGroupId());
            out.varint(shard.keys());
            out.varint(shard.bytes());
            out.varint(shard.reads());
            out.varint(shard.writes());
            out.varint(shard.copiedBytes());
            out.varint(shard.totalBytes());
            out.string(shard.waitsFor());
        }
    }

    private static ShardStatus readShardStatus(BytesReader in) throws ProtocolException {
        return new ShardStatus(
                in.varint(Limits.MAX_SHARDS - 1),
                in.varintAsInt(),
                in.string(),
                in.varint(),
                in.varintAsInt(),
                in.varint(),
                in.varint(),
                in.varint(),
                in.varint(),
                in.varint(),
                in.varint(),
                in.string());
    }

    private static void writeNodeStatus(BytesWriter out, NodeStatus status) {
        out.varint(status.nodeId());
        out.string(status.name());
        out.varint(status.pid());
        out.varint(status.uptimeMs());
        out.varint(status.incarnation());
        out.varint(status.dataBytes());
        out.varint(status.rssBytes());
        writeStorageUsage(out, status.store());
        out.varint(status.replicas().size());
        for (NodeStatus.Replica replica : status.replicas()) {
            out.varint(replica.groupId());
            out.string(replica.group());
            out.string(replica.role());
            out.varint(replica.term());
            out.varint(replica.leaderId());
            out.varint(replica.commitIndex());
            out.varint(replica.lastApplied());
            out.varint(replica.lastLogIndex());
            out.varint(replica.firstLogIndex());
            out.varint(replica.logBytes());
            out.varint(replica.keys());
            out.varint(replica.peers().size());
            for (NodeStatus.Peer peer : replica.peers()) {
                out.varint(peer.nodeId());
                out.varint(peer.matchIndex());
                out.bool(peer.alive());
            }
        }
        out.writeList(status.faults(), BytesWriter::string);
        out.bool(status.hasSlowDisk());
        ConfigurationCodec.writeNodeIds(out, status.pinnedGroupIds());
        out.writeList(status.placementTasks(), ResponseCodec::writePlacementTask);
        out.writeList(status.changingGroups(), (writer, group) -> {
            writer.varint(group.groupId());
            ConfigurationCodec.writeNodeIds(writer, group.nodeIds());
        });
        out.writeList(status.slowNodes(), (writer, slow) -> {
            writer.varint(slow.nodeId());
            writer.varint(slow.cause().ordinal());
            writer.varint(slow.latencyMs());
            writer.varint(slow.peerLatencyMs());
        });
    }

    private static SlowNode readSlowNode(BytesReader in) throws ProtocolException {
        SlowNode.Cause[] causes = SlowNode.Cause.values();
        return new SlowNode(in.varintAsInt(), causes[in.varint(causes.length - 1)], in.varintAsInt(), in.varintAsInt());
    }

    private static void writePlacementTask(BytesWriter out, PlacementTask task) {
        out.varint(task.groupId());
        out.string(task.activity());
        out.string(task.reason());
        out.varint(task.durationMs());
        out.bool(task.isOverdue());
    }

    private static PlacementTask readPlacementTask(BytesReader in) throws ProtocolException {
        return new PlacementTask(in.varintAsInt(), in.string(), in.string(), in.varint(), in.bool());
    }

    private static void writeStorageUsage(BytesWriter out, NodeStatus.Store store) {
        out.bool(store.isDurable());
        out.varint(store.bytes());
        out.varint(store.livePercent());
        out.varint(store.cleanedBytes());
        out.varint(store.freeBytes());
        out.varint(store.minFreeBytes());
    }

    private static NodeStatus.Store readStorageUsage(BytesReader in) throws ProtocolException {
        return new NodeStatus.Store(in.bool(), in.varint(), in.varint(100), in.varint(), in.varint(), in.varint());
    }

    private static NodeStatus readNodeStatus(BytesReader in) throws ProtocolException {
        return new NodeStatus(
                in.varintAsInt(),
                in.string(),
                in.varint(),
                in.varint(),
                in.varint(),
                in.varint(),
                in.varint(),
                readStorageUsage(in),
                in.readList(12, ResponseCodec::readReplicaStatus),
                in.readList(1, BytesReader::string),
                in.bool(),
                ConfigurationCodec.readNodeIds(in),
                in.readList(5, ResponseCodec::readPlacementTask),
                in.readList(2, each -> new GroupVoters(each.varintAsInt(), ConfigurationCodec.readNodeIds(each))),
                in.readList(4, ResponseCodec::readSlowNode));
    }

    private static NodeStatus.Replica readReplicaStatus(BytesReader in) throws ProtocolException {
        return new NodeStatus.Replica(
                in.varintAsInt(),
                in.string(),
                in.string(),
                in.varint(),
                in.varintAsInt(),
                in.varint(),
                in.varint(),
                in.varint(),
                in.varint(),
                in.varint(),
                in.varint(),
                in.readList(3, each -> new NodeStatus.Peer(each.varintAsInt(), each.varint(), each.bool())));
    }
}
