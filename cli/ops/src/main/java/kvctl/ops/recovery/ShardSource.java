package kvctl.ops.recovery;

import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import kvctl.cluster.view.ShardCopies;
import kvctl.node.OfflineNode;
import kvctl.node.kv.LoggedCommands;
import kvctl.node.kv.SalvagedShard;
import kvctl.node.kv.ShardSnapshot;
import kvctl.ops.backup.BackupBlock;
import kvctl.ops.backup.BackupShardReader;
import kvctl.protocol.Limits;
import kvctl.protocol.Response;
import kvctl.protocol.SavedSessions;
import kvctl.storage.common.StorageException;
import org.jspecify.annotations.Nullable;

/** One copy of a shard, whose readable keys are read once, in order. */
interface ShardSource {
    /** Returns where the copy is from, for the user. */
    String describe();

    long version();

    /** Returns whether the copy is known to reflect all acknowledged writes. */
    boolean hasAllWrites();

    /** Returns whether the copy is known to reflect a log entry. */
    boolean includes(LoggedCommands.Position entry);

    /** Reads the client sessions, before the first key. It returns false if some are unreadable. */
    boolean readSessions(SessionConsumer out) throws IOException;

    /** Returns the next key, or null after the last one. */
    Response.@Nullable Row next() throws IOException;

    /** Returns whether the last call of {@link #next} may have passed over keys of the shard. */
    boolean followsGap();

    /** Receives the sessions of a copy in pages. */
    interface SessionConsumer {
        void accept(SavedSessions page) throws IOException;
    }

    /**
     * A replica's copy.
     *
     * @param isWhole false if the replica is receiving or deleting the shard, so that a missing key proves nothing
     * @param version a version of the shard that the copy reflects
     */
    record OnDisk(
            OfflineNode disk, ShardCopies.Copy copy, String describe, boolean isWhole, long version, SalvagedShard keys)
            implements ShardSource {
        @Override
        public boolean hasAllWrites() {
            return copy.hasAllWrites();
        }

        @Override
        public boolean includes(LoggedCommands.Position entry) {
            ShardCopies.Replica replica = copy.replica();
            return hasAllWrites()
                    || (entry.groupId() == replica.groupId() && !entry.isAfter(replica.term(), replica.index()));
        }

        @Override
        public boolean readSessions(SessionConsumer out) throws IOException {
            try (ShardSnapshot snapshot = disk.openShard(
                    copy.replica().groupId(),
                    copy.replica().index(),
                    copy.status().shardId())) {
                SavedSessions.Id last = SavedSessions.Id.ZERO;
                for (boolean hasMore = snapshot != null; hasMore; ) {
                    ShardSnapshot.SessionPage page = snapshot.readSessions(last, Limits.TARGET_PAGE_BYTES / 4);
                    out.accept(page.saved());
                    hasMore = page.hasMore();
                    last = hasMore ? page.saved().sessions().getLast().id() : last;
                }
                return snapshot != null;
            } catch (StorageException e) {
                disk.damage().add("some request ids can't be read");
                return false;
            }
        }

        @Override
        public Response.@Nullable Row next() {
            return keys.next();
        }

        @Override
        public boolean followsGap() {
            return !isWhole || keys.followsGap();
        }
    }

    /** The copy in a backup of this cluster. */
    final class InBackup implements ShardSource {
        private final FallbackBackup backup;
        private final BackupShardReader in;
        private final int shard;
        private final Deque<Response.Row> rows = new ArrayDeque<>();
        private boolean isAtEnd;

        InBackup(FallbackBackup backup, BackupShardReader in, int shard) throws IOException {
            this.backup = backup;
            this.in = in;
            this.shard = shard;
            in.seek(shard);
        }

        @Override
        public String describe() {
            return backup.describe();
        }

        @Override
        public long version() {
            return backup.summary().version(shard);
        }

        @Override
        public boolean hasAllWrites() {
            return false;
        }

        @Override
        public boolean includes(LoggedCommands.Position entry) {
            return false;
        }

        @Override
        public boolean readSessions(SessionConsumer out) throws IOException {
            BackupBlock block = in.next();
            for (; block instanceof BackupBlock.Sessions sessions; block = in.next()) {
                out.accept(sessions.saved());
            }
            accept(block);
            return true;
        }

        @Override
        public Response.@Nullable Row next() throws IOException {
            while (rows.isEmpty() && !isAtEnd) {
                accept(in.next());
            }
            return rows.poll();
        }

        private void accept(@Nullable BackupBlock block) {
            isAtEnd = block == null;
            if (block instanceof BackupBlock.Rows page) {
                rows.addAll(page.rows());
            }
        }

        @Override
        public boolean followsGap() {
            return false;
        }
    }
}
