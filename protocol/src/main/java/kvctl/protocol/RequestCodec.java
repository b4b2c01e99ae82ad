package kvctl.protocol;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Encodes and decodes requests as a type byte followed by the record's components in declaration order. For operations
 * on keys, the type byte is {@link Op#wireCode}.
 */
final class RequestCodec {
    private static final int GET_MAP = 7;
    private static final int GET_STATUS = 8;
    private static final int TRANSFER_LEADERSHIP = 9;
    private static final int RECONFIGURE = 10;
    private static final int GET_CONFIGURATION = 11;
    private static final int CONTROL_MIGRATIONS = 12;
    private static final int GET_SHARDS = 13;
    private static final int INJECT_FAULT = 14;
    private static final int HEAL_FAULTS = 15;
    private static final int LIST_FAULTS = 16;
    private static final int SEND_PROBE = 17;
    private static final int GET_PROBES = 18;
    private static final int READ_WITH_FRESHNESS = 19;
    private static final int WRITE_WITH_ACK = 20;
    private static final int TRANSACT = 21;
    private static final int WATCH = 22;
    private static final int MERGED_SCAN = 23;
    private static final int POLL_STREAM = 24;
    private static final int INTERRUPT_POLL = 25;
    private static final int GET_MANY = 26;
    private static final int PUT_MANY = 27;
    private static final int GET_VERSION = 31;
    private static final int READ_SNAPSHOT = 32;
    private static final int RESTORE = 33;
    private static final int RESTORE_WITH_TTLS = 34;
    private static final int READ_SESSIONS = 36;
    private static final int RESTORE_SESSIONS = 37;
    private static final int GET_DIAGNOSTICS = 41;
    private static final int GET_ENTRY_SUMMARIES = 42;
    private static final int CAMPAIGN = 43;
    private static final int COMPACT_LOG = 44;
    private static final int EXPLAIN = 51;
    private static final int GET_TRACE = 52;
    private static final int CAS_VALUE = 61;
    private static final int SEND_TO_PROGRAM = 62;
    private static final int GET_HOST_HEALTH = 71;
    private static final int RECORD_BACKUP = 72;
    private static final int GET_MEMORY_USAGE = 73;
    private static final int CONTROL_MIGRATION_PHASES = 91;
    private static final int GET_MIGRATIONS = 92;
    private static final int CANCEL_MIGRATIONS = 93;

    private static final Freshness.Level[] LEVELS = Freshness.Level.values();
    private static final Ack[] ACKS = Ack.values();

    private static final int KEEP_PAUSE_STATE = 0;
    private static final int PAUSE = 1;
    private static final int RESUME = 2;

    private RequestCodec() {}

    static void write(BytesWriter out, Request request) {
        // A pattern switch is linked at run time, which would delay get, put, status and the prompt by many
        // milliseconds.
        if (request instanceof Request.Get get) {
            writeGet(out, get);
        } else if (request instanceof Request.Write write) {
            writeMutation(out, write);
        } else if (request instanceof Request.ReadAs readAs) {
            writeReadWithConsistency(out, readAs);
        } else if (request instanceof Request.GetMap) {
            out.u8(GET_MAP);
        } else if (request instanceof Request.GetStatus) {
            out.u8(GET_STATUS);
        } else if (request instanceof Request.GetVersion) {
            out.u8(GET_VERSION);
        } else {
            writeAny(out, request);
        }
    }

    private static void writeAny(BytesWriter out, Request request) {
        switch (request) {
            case Request.Get get -> writeGet(out, get);
            case Request.Write write -> writeMutation(out, write);
            case Request.ReadAs readAs -> writeReadWithConsistency(out, readAs);
            case Request.AckBy(var write, var ack) -> writeMutation(out.start(WRITE_WITH_ACK, ack.ordinal()), write);
            case Request.Transact(var tag, var txn) -> txn.write(writeRequestId(out.start(TRANSACT), tag));
            case Request.GetMany get -> writeGetMany(out, get);
            case Request.PutMany puts -> writePutMany(out, puts);
            case Request.Scan scan -> writeScan(out, scan);
            case Request.MergedScan scan -> writeMergedScan(out, scan);
            case Request.Watch watch -> WatchCodec.write(out.start(WATCH), watch);
            case Request.PollStream poll -> WatchCodec.write(out.start(POLL_STREAM), poll);
            case Request.InterruptPoll interrupt -> WatchCodec.write(out.start(INTERRUPT_POLL), interrupt);
            case Request.Explain explain -> writeTracedRequest(out, explain);
            case Request.GetTrace(long traceId) -> out.start(GET_TRACE).u64(traceId);
            case Request.ReadSnapshot read ->
                startSnapshotRead(out, READ_SNAPSHOT, read).bytes(read.from());
            case Request.ReadSessions read ->
                SavedSessions.writeId(startSnapshotRead(out, READ_SESSIONS, read), read.after());
            case Request.Restore restore -> writeRestore(out, restore);
            case Request.RestoreSessions(int shardId, var saved) -> saved.write(out.start(RESTORE_SESSIONS, shardId));
            case Request.GetMap _ -> out.u8(GET_MAP);
            case Request.GetStatus _ -> out.u8(GET_STATUS);
            case Request.GetShards _ -> out.u8(GET_SHARDS);
            case Request.GetVersion _ -> out.u8(GET_VERSION);
            case Request.GetMigrations _ -> out.u8(GET_MIGRATIONS);
            case Request.GetHostHealth _ -> out.u8(GET_HOST_HEALTH);
            case Request.GetMemoryUsage _ -> out.u8(GET_MEMORY_USAGE);
            case Request.NoteBackup _ -> out.u8(RECORD_BACKUP);
            case Request.TransferLeadership(int groupId, int to) -> out.start(TRANSFER_LEADERSHIP, groupId, to);
            case Request.Reconfigure reconfigure -> writeReconfigure(out, reconfigure);
            case Request.GetConfiguration(long number) -> out.start(GET_CONFIGURATION, number);
            case Request.SetMigrationSettings settings -> writeMigrationSettings(out, settings);
            case Request.CancelMigrations(long number) -> out.start(CANCEL_MIGRATIONS, number);
            case Request.GetDiagnostics(long after) -> out.start(GET_DIAGNOSTICS, after);
            case Request.GetEntryTexts(int count) -> out.start(GET_ENTRY_SUMMARIES, count);
            case Request.Campaign(int groupId) -> out.start(CAMPAIGN, groupId);
            case Request.CompactLog(int groupId) -> out.start(COMPACT_LOG, groupId);
            case Request.InjectFault inject -> FaultCodec.writeInjectRequest(out.start(INJECT_FAULT), inject);
            case Request.HealFaults(String id) -> out.start(HEAL_FAULTS).string(id);
            case Request.ListFaults _ -> out.u8(LIST_FAULTS);
            case Request.SendProbe(int to, long number) -> out.start(SEND_PROBE, to, number);
            case Request.GetProbes _ -> out.u8(GET_PROBES);
            case Request.CasValue cas -> writeCasValue(out, cas);
            case Request.Send(byte[] body) -> out.start(SEND_TO_PROGRAM).bytes(body);
        }
    }

    private static void writeGet(BytesWriter out, Request.Get get) {
        out.start(get.op().wireCode()).bytes(get.key());
    }

    private static void writeGetMany(BytesWriter out, Request.GetMany get) {
        out.start(GET_MANY).writeList(get.keys(), BytesWriter::bytes);
        out.bool(get.includesValues());
    }

    private static void writePutMany(BytesWriter out, Request.PutMany puts) {
        writeRequestId(out.start(PUT_MANY), puts.tag()).writeList(puts.keys(), BytesWriter::bytes);
        puts.values().forEach(out::bytes);
    }

    private static Request readPutMany(BytesReader in) throws ProtocolException {
        Request.WriteId tag = readRequestId(in);
        List<byte[]> keys = in.readList(1, Request.PutMany.MAX_PUTS, BytesReader::bytes);
        if (keys.isEmpty()) {
            throw new ProtocolException("a request for several puts has no keys");
        }
        byte[][] values = new byte[keys.size()][];
        for (int i = 0; i < values.length; i++) {
            values[i] = in.bytes();
        }
        return new Request.PutMany(tag, keys, List.of(values));
    }

    private static void writeReadWithConsistency(BytesWriter out, Request.ReadAs readAs) {
        Freshness freshness = readAs.freshness();
        out.start(READ_WITH_FRESHNESS).u8(freshness.level().ordinal());
        out.bool(freshness.here());
        out.varint(freshness.maxAgeMs());
        out.varint(freshness.minVersion());
        write(out, readAs.read());
    }

    private static void writeTracedRequest(BytesWriter out, Request.Explain explain) {
        out.start(EXPLAIN).u64(explain.traceId());
        write(out, explain.request());
    }

    private static BytesWriter startSnapshotRead(BytesWriter out, int kind, Request.OfSnapshot read) {
        out.start(kind, read.shardId()).u64(read.viewId());
        return out;
    }

    private static void writeRestore(BytesWriter out, Request.Restore restore) {
        boolean withTtls = Response.Row.anyEnds(restore.rows());
        writeRequestId(out.start(withTtls ? RESTORE_WITH_TTLS : RESTORE), restore.tag());
        out.varint(restore.shardId());
        out.varint(restore.version());
        ResponseCodec.writeRows(out, restore.rows(), withTtls);
    }

    private static void writeScan(BytesWriter out, Request.Scan scan) {
        out.start(Op.SCAN.wireCode(), scan.shardId()).bytes(scan.prefix());
        out.bytes(scan.from());
        out.varint(scan.limit());
    }

    private static void writeMergedScan(BytesWriter out, Request.MergedScan scan) {
        out.u8(MERGED_SCAN);
        out.writeList(scan.shardIds(), (writer, shardId) -> writer.varint(shardId));
        out.bytes(scan.prefix());
        out.bytes(scan.from());
        out.varint(scan.limit());
    }

    private static Request.MergedScan readMergedScan(BytesReader in) throws ProtocolException {
        return new Request.MergedScan(
                in.readList(1, Request.MergedScan.MAX_SHARDS, reader -> reader.varint(Limits.MAX_SHARDS - 1)),
                in.bytes(),
                in.bytes(),
                in.varintAsInt());
    }

    private static void writeReconfigure(BytesWriter out, Request.Reconfigure reconfigure) {
        out.start(RECONFIGURE, reconfigure.idMs()).u64(reconfigure.idRandom());
        out.varint(reconfigure.expectedNumber());
        out.bool(reconfigure.planOnly());
        ConfigurationCodec.writeChange(out, reconfigure.change());
    }

    private static void writeCasValue(BytesWriter out, Request.CasValue cas) {
        writeRequestId(out.start(CAS_VALUE), cas.tag());
        out.bytes(cas.key());
        out.bytes(cas.expected());
        out.bytes(cas.value());
    }

    private static void writeMutation(BytesWriter out, Request.Write write) {
        Op op = write.op();
        out.u8(op.wireCode());
        writeRequestId(out, write.tag());
        out.bytes(write.key());
        if (op.hasVersion()) {
            out.varint(write.expectedVersion());
        }
        if (op.hasValue()) {
            out.bytes(write.value());
        }
    }

    private static BytesWriter writeRequestId(BytesWriter out, Request.WriteId tag) {
        out.varint(tag.sessionMs());
        out.u64(tag.sessionRandom());
        out.varint(tag.seq());
        out.varint(tag.answeredBelow());
        return out;
    }

    static Request read(BytesReader in) throws ProtocolException {
        return read(in.u8(), in);
    }

    private static Request read(int kind, BytesReader in) throws ProtocolException {
        Op op = Op.fromWireCode(kind);
        if (op == null) {
            return readTxnWatchOrAdminRequest(kind, in);
        } else if (op.writes()) {
            return readMutation(op, in);
        }
        return op.readsKey()
                ? new Request.Get(op, in.bytes())
                : new Request.Scan(in.varint(Limits.MAX_SHARDS - 1), in.bytes(), in.bytes(), in.varintAsInt());
    }

    private static Request.Write readMutation(Op op, BytesReader in) throws ProtocolException {
        Request.WriteId tag = readRequestId(in);
        byte[] key = in.bytes();
        long expectedVersion = op.hasVersion() ? in.varint() : 0;
        return Request.Write.of(op, tag, key, expectedVersion, op.hasValue() ? in.bytes() : null);
    }

    private static Request readTxnWatchOrAdminRequest(int kind, BytesReader in) throws ProtocolException {
        return switch (kind) {
            case READ_SNAPSHOT -> new Request.ReadSnapshot(in.varint(Limits.MAX_SHARDS - 1), in.u64(), in.bytes());
            case TRANSACT -> new Request.Transact(readRequestId(in), Txn.read(in));
            case WATCH -> WatchCodec.readWatch(in);
            case POLL_STREAM -> WatchCodec.readPoll(in);
            case INTERRUPT_POLL -> WatchCodec.readInterrupt(in);
            case MERGED_SCAN -> readMergedScan(in);
            case PUT_MANY -> readPutMany(in);
            case GET_MANY ->
                new Request.GetMany(in.readList(1, Request.GetMany.MAX_KEYS, BytesReader::bytes), in.bool());
            case RESTORE, RESTORE_WITH_TTLS ->
                new Request.Restore(
                        readRequestId(in),
                        in.varint(Limits.MAX_SHARDS - 1),
                        in.varint(),
                        ResponseCodec.readRows(in, kind == RESTORE_WITH_TTLS));
            case READ_SESSIONS ->
                new Request.ReadSessions(in.varint(Limits.MAX_SHARDS - 1), in.u64(), SavedSessions.readId(in));
            case RESTORE_SESSIONS ->
                new Request.RestoreSessions(in.varint(Limits.MAX_SHARDS - 1), SavedSessions.read(in));
            case GET_MAP -> new Request.GetMap();
            case GET_STATUS -> new Request.GetStatus();
            case TRANSFER_LEADERSHIP -> new Request.TransferLeadership(in.varintAsInt(), in.varintAsInt());
            case RECONFIGURE ->
                new Request.Reconfigure(
                        in.varint(), in.u64(), in.varint(), in.bool(), ConfigurationCodec.readChange(in));
            case GET_CONFIGURATION -> new Request.GetConfiguration(in.varint());
            case CONTROL_MIGRATIONS -> new Request.SetMigrationSettings(readMigrationPauseSetting(in), in.varint() - 1);
            case CONTROL_MIGRATION_PHASES -> readMigrationPhaseSettings(in);
            case GET_MIGRATIONS -> new Request.GetMigrations();
            case CANCEL_MIGRATIONS -> new Request.CancelMigrations(in.varint());
            case GET_SHARDS -> new Request.GetShards();
            case GET_VERSION -> new Request.GetVersion();
            case GET_DIAGNOSTICS -> new Request.GetDiagnostics(in.varint());
            case GET_ENTRY_SUMMARIES -> new Request.GetEntryTexts(in.varint(Limits.MAX_ENTRY_SUMMARIES));
            case COMPACT_LOG -> new Request.CompactLog(in.varintAsInt());
            case CAMPAIGN -> new Request.Campaign(in.varintAsInt());
            case GET_HOST_HEALTH -> new Request.GetHostHealth();
            case RECORD_BACKUP -> new Request.NoteBackup();
            case GET_MEMORY_USAGE -> new Request.GetMemoryUsage();
            case GET_TRACE -> new Request.GetTrace(in.u64());
            case EXPLAIN -> readTracedRequest(in);
            case INJECT_FAULT -> FaultCodec.readInjectRequest(in);
            case HEAL_FAULTS -> new Request.HealFaults(in.string());
            case LIST_FAULTS -> new Request.ListFaults();
            case SEND_PROBE -> new Request.SendProbe(in.varintAsInt(), in.varint());
            case GET_PROBES -> new Request.GetProbes();
            case CAS_VALUE -> new Request.CasValue(readRequestId(in), in.bytes(), in.bytes(), in.bytes());
            case SEND_TO_PROGRAM -> new Request.Send(in.bytes());
            case READ_WITH_FRESHNESS -> readReadRequestWithConsistency(in);
            case WRITE_WITH_ACK -> readMutationWithAckLevel(in);
            default -> throw new ProtocolException("unknown kind of request: " + kind);
        };
    }

    private static Request.ReadAs readReadRequestWithConsistency(BytesReader in) throws ProtocolException {
        Freshness.Level level = LEVELS[in.varint(LEVELS.length - 1)];
        Freshness freshness = new Freshness(level, in.bool(), in.varint(), in.varint());
        int kind = in.u8();
        Op op = Op.fromWireCode(kind);
        boolean isRead = kind == READ_SNAPSHOT || kind == READ_SESSIONS || kind == MERGED_SCAN || kind == GET_MANY;
        if (!isRead && (op == null || op.writes())) {
            throw new ProtocolException("a request of kind " + kind + " is not a read");
        }
        return new Request.ReadAs(read(kind, in), freshness);
    }

    private static Request.AckBy readMutationWithAckLevel(BytesReader in) throws ProtocolException {
        Ack ack = ACKS[in.varint(ACKS.length - 1)];
        int kind = in.u8();
        Op op = Op.fromWireCode(kind);
        if (op == null || !op.writes() || op == Op.CAS) {
            throw new ProtocolException("a request of kind " + kind + " does not support an acknowledgement level");
        }
        return new Request.AckBy(readMutation(op, in), ack);
    }

    private static Request.Explain readTracedRequest(BytesReader in) throws ProtocolException {
        long traceId = in.u64();
        int kind = in.u8();
        Op op = Op.fromWireCode(kind);
        if (op != Op.GET && op != Op.PUT && op != Op.APPEND) {
            throw new ProtocolException("a request of kind " + kind + " cannot be traced");
        }
        return new Request.Explain(traceId, read(kind, in));
    }

    private static void writeMigrationSettings(BytesWriter out, Request.SetMigrationSettings change) {
        boolean hasPhases = change.controlsPhases();
        out.u8(hasPhases ? CONTROL_MIGRATION_PHASES : CONTROL_MIGRATIONS);
        out.u8(change.paused() == null ? KEEP_PAUSE_STATE : change.paused() ? PAUSE : RESUME);
        out.varint(Math.max(-1, change.bytesPerS()) + 1);
        if (hasPhases) {
            out.u8(MigrationPhase.toCode(change.pauseAt()));
            out.varint(Math.max(-1, change.phaseDelayMs()) + 1L);
        }
    }

    private static Request readMigrationPhaseSettings(BytesReader in) throws ProtocolException {
        Request.SetMigrationSettings request = new Request.SetMigrationSettings(
                readMigrationPauseSetting(in),
                in.varint() - 1,
                MigrationPhase.fromCode(in.u8()),
                in.varint(ShardMap.MigrationSettings.MAX_PHASE_DELAY_MS + 1) - 1);
        if (!request.controlsPhases()) {
            throw new ProtocolException("neither a pause phase nor a phase delay is set");
        }
        return request;
    }

    private static @Nullable Boolean readMigrationPauseSetting(BytesReader in) throws ProtocolException {
        int code = in.u8();
        return switch (code) {
            case KEEP_PAUSE_STATE -> null;
            case PAUSE -> true;
            case RESUME -> false;
            default -> throw new ProtocolException("unknown pause setting for migrations: " + code);
        };
    }

    private static Request.WriteId readRequestId(BytesReader in) throws ProtocolException {
        return new Request.WriteId(in.varint(), in.u64(), in.varint(), in.varint());
    }
}
