package kvctl.ops.recovery;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import kvctl.cluster.view.ShardCopies;
import kvctl.node.OfflineNode;
import kvctl.node.kv.LoggedCommands;
import kvctl.node.kv.LoggedWrites;
import kvctl.node.kv.SalvagedSessions;
import kvctl.node.kv.SalvagedShard;
import kvctl.ops.KeyProgress;
import kvctl.ops.OperationContext;
import kvctl.ops.backup.BackupBlock;
import kvctl.ops.backup.BackupShardReader;
import kvctl.ops.backup.BackupWriter;
import kvctl.protocol.Limits;
import kvctl.protocol.Response;
import kvctl.protocol.SavedSessions;
import kvctl.protocol.ShardMap;
import kvctl.protocol.ShardStatus;
import kvctl.storage.MergedLog;
import org.jspecify.annotations.Nullable;

/** Saves each shard from its newest copy, or from a {@link ShardMerge} of all copies if that one may not be complete. */
final class ShardSalvage implements AutoCloseable {
    private static final List<String> PARTIAL_STATES = List.of("receiving", OfflineNode.DELETING);

    private final OperationContext context;
    private final ShardMap map;
    private final Map<Integer, OfflineNode> disks;
    private final @Nullable FallbackBackup backup;
    private final @Nullable BackupShardReader backupReader;
    private final KeyProgress progress;
    private final Map<Integer, MergedLog> logs;
    private final Map<Integer, LoggedCommands> decodedLogs = new HashMap<>();
    private final List<Integer> shardsWithGaps = new ArrayList<>();
    private List<ShardCopies.Replica> replicas;

    /**
     * Prepares the salvage.
     *
     * @param disks the disks of this cluster by node id
     * @param logs their logs by group id
     * @param replicas their replicas that hold data
     * @param backup a backup of this cluster, or null
     */
    ShardSalvage(
            OperationContext context,
            ShardMap map,
            Map<Integer, OfflineNode> disks,
            Map<Integer, MergedLog> logs,
            List<ShardCopies.Replica> replicas,
            @Nullable FallbackBackup backup) {
        this.context = context;
        this.map = map;
        this.disks = disks;
        this.logs = logs;
        this.replicas = replicas;
        this.backup = backup;
        this.backupReader = backup == null ? null : new BackupShardReader(backup.file(), backup.summary());
        this.progress = new KeyProgress(context, "saved");
    }

    /** Writes all shards, and returns those that were saved although some of their keys are unreadable everywhere. */
    List<Integer> save(BackupWriter out) throws IOException {
        for (ShardCopies.Copy copy : ShardCopies.findNewest(map, replicas).values()) {
            if (hasLaterWriteElsewhere(copy)) {
                distrustGroup(copy.replica().groupId());
            }
        }
        SortedMap<Integer, ShardCopies.Copy> newest = ShardCopies.findNewest(map, replicas);
        for (int shard = 0; shard < out.summary().header().shards(); shard++) {
            ShardCopies.Copy copy = newest.get(shard);
            if (copy == null || !copy.hasAllWrites() || !saveIntactCopy(copy, out)) {
                saveMerged(shard, copy, out);
            }
        }
        return shardsWithGaps;
    }

    /** Returns whether the backup or the target of a move has a write that a copy lacks, so that its disk is stale. */
    private boolean hasLaterWriteElsewhere(ShardCopies.Copy copy) throws IOException {
        int shard = copy.status().shardId();
        long version = open(copy, true).version();
        for (ShardCopies.Replica replica : replicas) {
            for (ShardStatus status : replica.shards()) {
                if (status.shardId() == shard
                        && status.state().equals("receiving")
                        && hasRowAfter(open(new ShardCopies.Copy(replica, status, false), false), version)) {
                    return true;
                }
            }
        }
        return backup != null && backup.summary().version(shard) > version;
    }

    private static boolean hasRowAfter(ShardSource source, long version) throws IOException {
        Response.Row row = source.next();
        while (row != null && row.version() <= version) {
            row = source.next();
        }
        return row != null;
    }

    /** Withdraws a group's proof of completeness. */
    private void distrustGroup(int groupId) {
        replicas = replicas.stream()
                .map(each -> each.groupId() == groupId
                        ? new ShardCopies.Replica(
                                each.nodeId(), groupId, each.term(), each.index(), false, each.shards())
                        : each)
                .toList();
    }

    private ShardSource.OnDisk open(ShardCopies.Copy copy, boolean isWhole) {
        OfflineNode disk = disks.get(copy.replica().nodeId());
        SalvagedShard keys = disk.openKeys(
                copy.replica().groupId(), copy.replica().index(), copy.status().shardId());
        return new ShardSource.OnDisk(disk, copy, copy.describeSource(map), isWhole, keys.version(), keys);
    }

    /** Writes a copy, and returns false if it has turned out to be damaged. The shard must then be written again. */
    private boolean saveIntactCopy(ShardCopies.Copy copy, BackupWriter out) throws IOException {
        ShardSource source = open(copy, true);
        out.write(new BackupBlock.ShardStart(copy.status().shardId(), source.version()));
        if (!source.readSessions(out::writeSessions)) {
            return false;
        }
        ShardMerge merge = new ShardMerge(List.of(source));
        saveRows(merge, out, true);
        return merge.hasAllWrites();
    }

    private void saveMerged(int shard, ShardCopies.@Nullable Copy newest, BackupWriter out) throws IOException {
        List<ShardSource> sources = openAllCopies(shard);
        boolean usesLogs = isAnyDiskDamaged();
        LoggedWrites logged =
                new LoggedWrites(shard, usesLogs ? decodeLogs(findLatestOwners(shard, newest)) : List.of());
        SalvagedSessions sessions = new SalvagedSessions(shard);
        boolean hasAllSessions = mergeSessions(shard, sources, sessions, logged);
        long version = sources.stream().mapToLong(ShardSource::version).max().orElse(0);
        ShardMerge merge = new ShardMerge(sources);
        merge.addLoggedWrites(logged.resolve(sessions, version + 1));
        out.write(new BackupBlock.ShardStart(shard, version));
        for (SavedSessions page : sessions.toPages()) {
            out.writeSessions(page);
        }
        long keys = saveRows(merge, out, false);
        if (!merge.hasAllWrites() && !usesLogs && isAnyDiskDamaged()) {
            saveMerged(shard, newest, out); // The damage was found only now, and the logs may make up for it.
        } else if (merge.hasGaps() && keys == 0) {
            out.write(new BackupBlock.MissingShard(shard));
        } else if (!merge.hasAllWrites() || !hasAllSessions) {
            String source = sources.isEmpty() ? "a log" : sources.getFirst().describe();
            out.write(new BackupBlock.IncompleteShard(shard, source + (merge.hasGaps() ? ", with gaps" : "")));
            if (merge.hasGaps()) {
                shardsWithGaps.add(shard);
            }
        }
    }

    /** Returns the group of a shard's newest copy, followed by those that may have served the shard after it. */
    private Set<Integer> findLatestOwners(int shard, ShardCopies.@Nullable Copy newest) {
        Set<Integer> groupIds = new LinkedHashSet<>();
        if (newest != null) {
            groupIds.add(newest.replica().groupId());
            groupIds.add(newest.status().peerGroupId());
        }
        if (newest == null || map.number() > newest.status().number()) {
            map.dataGroups().stream()
                    .map(ShardMap.Group::groupId)
                    .filter(groupId -> map.shardsOf(groupId).contains(shard))
                    .forEach(groupIds::add);
            ShardMap.Group target = map.taker(shard);
            if (target != null) {
                groupIds.add(target.groupId());
            }
        }
        return groupIds;
    }

    private boolean isAnyDiskDamaged() {
        return disks.values().stream().anyMatch(disk -> !disk.damage().isEmpty());
    }

    private List<LoggedCommands> decodeLogs(Set<Integer> groupIds) {
        return groupIds.stream()
                .filter(groupId -> groupId != ShardMap.CONTROLLER && logs.containsKey(groupId))
                .map(groupId -> decodedLogs.computeIfAbsent(
                        groupId,
                        _ -> new LoggedCommands(groupId, logs.get(groupId).entries())))
                .toList();
    }

    /** Returns the whole copies of a shard from the newest to the oldest, followed by the partial ones. */
    private List<ShardSource> openAllCopies(int shard) throws IOException {
        List<ShardSource> sources = new ArrayList<>();
        List<ShardCopies.Replica> rest = new ArrayList<>(replicas);
        rest.replaceAll(replica -> withShards(
                replica,
                replica.shards().stream()
                        .filter(each -> each.shardId() == shard)
                        .toList()));
        for (ShardCopies.Copy copy; (copy = ShardCopies.findNewest(map, rest).get(shard)) != null; ) {
            sources.add(open(copy, true));
            rest.set(
                    rest.indexOf(copy.replica()),
                    withShards(copy.replica(), List.of(ShardCopies.markUnreadable(copy.status()))));
        }
        if (backup != null && backup.summary().version(shard) >= 0) {
            ShardSource saved = new ShardSource.InBackup(backup, backupReader, shard);
            sources.add(
                    (int) sources.stream()
                            .takeWhile(source -> source.version() >= saved.version())
                            .count(),
                    saved);
        }
        rest.sort(Comparator.comparingLong(
                        (ShardCopies.Replica replica) -> replica.shards().isEmpty()
                                ? 0
                                : replica.shards().getFirst().number())
                .thenComparing(ShardCopies.BY_POSITION)
                .reversed());
        for (ShardCopies.Replica replica : rest) {
            replica.shards().stream()
                    .filter(status -> PARTIAL_STATES.contains(status.state()))
                    .forEach(status ->
                            addPartialCopy(sources, open(new ShardCopies.Copy(replica, status, false), false)));
        }
        return sources;
    }

    /**
     * Adds a partial copy last, unless it is the target of a move and has received all keys. It then precedes the copies
     * from before that move, because a key that only they have has been deleted since.
     */
    private static void addPartialCopy(List<ShardSource> sources, ShardSource.OnDisk partial) {
        ShardStatus status = partial.copy().status();
        boolean hasAllKeys =
                status.state().equals("receiving") && partial.keys().hasReceivedAllKeys();
        for (int i = 0; hasAllKeys && i < sources.size(); i++) {
            if (sources.get(i) instanceof ShardSource.OnDisk older
                    && !older.hasAllWrites()
                    && older.copy().status().number() < status.number()) {
                sources.add(
                        i,
                        new ShardSource.OnDisk(
                                partial.disk(),
                                partial.copy(),
                                partial.describe(),
                                true,
                                older.version(),
                                partial.keys()));
                return;
            }
        }
        sources.add(partial);
    }

    private static ShardCopies.Replica withShards(ShardCopies.Replica replica, List<ShardStatus> shards) {
        return new ShardCopies.Replica(
                replica.nodeId(), replica.groupId(), replica.term(), replica.index(), replica.hasAllWrites(), shards);
    }

    /**
     * Checks the logged writes against the sessions of every copy, and merges those of the copies up to the first one that
     * can read them all. It returns whether the merged sessions reflect all writes.
     */
    private static boolean mergeSessions(
            int shard, List<ShardSource> sources, SalvagedSessions merged, LoggedWrites logged) throws IOException {
        ShardSource firstReadable = null;
        for (ShardSource source : sources) {
            List<SavedSessions> pages = new ArrayList<>();
            boolean isReadable = source.readSessions(pages::add);
            SalvagedSessions own = new SalvagedSessions(shard);
            pages.forEach(own::add);
            logged.checkAgainst(own, source::includes);
            if (firstReadable == null) {
                pages.forEach(merged::add);
                firstReadable = isReadable ? source : null;
            }
        }
        return firstReadable != null && firstReadable.hasAllWrites();
    }

    /** Writes the keys in pages, and returns their number. */
    private long saveRows(ShardMerge merge, BackupWriter out, boolean stopsAtGap) throws IOException {
        long earlierKeys = out.summary().keys();
        long keys = 0;
        Response.Row row = merge.next();
        while (row != null && !(stopsAtGap && merge.hasGaps())) {
            context.cancellation().throwIfCancelled();
            List<Response.Row> page = new ArrayList<>();
            long bytes = 0;
            while (row != null && bytes < Limits.TARGET_PAGE_BYTES && page.size() < Limits.MAX_BULK_PAGE_ROWS) {
                page.add(row);
                bytes += row.key().length + row.value().length;
                row = merge.next();
            }
            out.write(new BackupBlock.Rows(page));
            keys += page.size();
            progress.update(earlierKeys + keys, KeyProgress.UNKNOWN_TOTAL);
        }
        return keys;
    }

    @Override
    public void close() throws IOException {
        if (backupReader != null) {
            backupReader.close();
        }
    }
}
