package kvctl.node.kv;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import kvctl.node.kv.command.LogCommand;
import kvctl.node.kv.command.MigrationCommand;
import kvctl.node.kv.command.RestoreSessionsCommand;
import kvctl.protocol.BytesReader;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.SavedSessions;
import kvctl.raft.Entry;
import kvctl.storage.RowChecksum;
import org.jspecify.annotations.Nullable;

/**
 * The commands in the log of a data group that use request ids, by shard: the writes of clients, and the sessions that a
 * restore or a migration has added. The log may have gaps. Writes that follow the freeze of their shard are left out,
 * because they were refused without using their ids.
 */
public final class LoggedCommands {
    private final int groupId;
    private final Map<Integer, List<Command>> byShard = new HashMap<>();
    private final Set<Integer> frozenShards = new HashSet<>();

    /** For each shard, the last configuration that has made the group serve it. A delayed freeze has no effect then. */
    private final Map<Integer, Long> servedConfigNumbers = new HashMap<>();

    /** The position of an entry in the log of a group. */
    public record Position(int groupId, long term, long index) {
        public boolean isAfter(long otherTerm, long otherIndex) {
            return term > otherTerm || (term == otherTerm && index > otherIndex);
        }
    }

    record Command(Position position, LogCommand command) {}

    public LoggedCommands(int groupId, List<Entry> entries) {
        this.groupId = groupId;
        long nextIndex = 0;
        for (Entry entry : entries) {
            if (entry.index() != nextIndex) {
                frozenShards.clear(); // A missing entry may have ended the freeze.
            }
            try {
                if (entry.kind() == Entry.EntryKind.COMMAND) {
                    add(entry);
                }
                nextIndex = entry.index() + 1;
            } catch (IllegalStateException | ProtocolException e) {
                // An entry that cannot be decoded is one more gap.
            }
        }
    }

    /** Returns the commands of a shard in the order of the log. */
    List<Command> find(int shardId) {
        return byShard.getOrDefault(shardId, List.of());
    }

    private void add(Entry entry) throws ProtocolException {
        switch (LogCommand.decode(entry.command())) {
            case MigrationCommand step -> addMigrationStep(entry, step);
            case RestoreSessionsCommand restore -> add(entry, restore.shardId(), restore);
            default -> LogCommand.decodeWrites(entry.command()).forEach(write -> add(entry, write.shardId(), write));
        }
    }

    private void add(Entry entry, int shardId, LogCommand command) {
        if (!frozenShards.contains(shardId)) {
            byShard.computeIfAbsent(shardId, _ -> new ArrayList<>())
                    .add(new Command(new Position(groupId, entry.term(), entry.index()), command));
        }
    }

    private void addMigrationStep(Entry entry, MigrationCommand step) throws ProtocolException {
        int shardId = step.shardId();
        if (step.configNumber() > servedConfigNumbers.getOrDefault(shardId, 0L)) {
            switch (step.op()) {
                case FREEZE -> frozenShards.add(shardId);
                case INSTALL, CANCEL, UNFREEZE -> {
                    frozenShards.remove(shardId);
                    servedConfigNumbers.put(shardId, step.configNumber());
                }
                case COPY, DROP, DISCARD -> {}
            }
        }
        if (step.chunk() != null) {
            SessionCollector collector = new SessionCollector(shardId, new ArrayList<>());
            MigrationChunkCodec.read(step.chunk().rows(), collector);
            SavedSessions saved = new SavedSessions(SavedSessions.Id.ZERO, collector.sessions());
            add(entry, shardId, new RestoreSessionsCommand(shardId, saved));
        }
    }

    private record SessionCollector(int shardId, List<SavedSessions.Session> sessions)
            implements MigrationChunkCodec.ChunkRecordVisitor {
        @Override
        public void visitSession(byte[] plainKey, byte @Nullable [] row) {
            SessionId id = SessionId.fromRowKey(ShardMetadata.rowKey(shardId, plainKey));
            if (row != null && !id.equals(id.idempotencyKeyRowId())) {
                byte[] results = Arrays.copyOfRange(row, RowChecksum.BYTES, row.length);
                sessions.add(new SavedSessions.Session(id.toSavedId(), false, results));
            }
        }

        @Override
        public void visitKey(byte[] plainKey, byte @Nullable [] row) {}

        @Override
        public void visitShardCounters(BytesReader counters) throws ProtocolException {
            new ShardMetadata(shardId).decodeCounters(counters);
        }

        @Override
        public void visitClockAndWatchEvents(long timeMs, WatchEventBuffer.RecentEventBatch events) {}

        @Override
        public void visitMinKeyVersion(long versionFloor) {}

        @Override
        public void visitWallClock(long wallClockMs) {}
    }
}
