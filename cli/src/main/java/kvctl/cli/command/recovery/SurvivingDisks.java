package kvctl.cli.command.recovery;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import kvctl.cli.command.backup.BackupBlock;
import kvctl.cli.command.backup.BackupWriter;
import kvctl.cli.command.launch.SupersededDisks;
import kvctl.cli.core.shell.KeyProgress;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.local.CheckpointStagingDir;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.NodeRun;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.process.ProcessFreezer;
import kvctl.cluster.view.ShardCopies;
import kvctl.node.NodeMain;
import kvctl.node.OfflineNode;
import kvctl.node.kv.ShardSnapshot;
import kvctl.node.topology.NodeFiles;
import kvctl.node.topology.Topology;
import kvctl.protocol.Limits;
import kvctl.protocol.Response;
import kvctl.protocol.SavedSessions;
import kvctl.protocol.ShardMap;
import kvctl.storage.common.StorageException;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * Reads the data directories that a local cluster still has, whether or not their nodes run. It works on temporary
 * copies, which {@link #close} deletes. The caller must hold the cluster's lock.
 */
final class SurvivingDisks implements AutoCloseable {
    private final Shell shell;
    private final ClusterDir dir;
    private final Topology topology;
    private final CheckpointStagingDir staging;
    private final List<OfflineNode.Replica> replicas = new ArrayList<>();
    private final List<String> warnings = new ArrayList<>();
    private final List<String> lostNodes = new ArrayList<>();
    private ShardMap map;
    private long lifetimeId;

    private SurvivingDisks(Shell shell, ClusterDir dir, Topology topology) throws IOException {
        this.shell = shell;
        this.dir = dir;
        this.topology = topology;
        this.map = topology.shardMap();
        this.staging = new CheckpointStagingDir(dir, shell.cancellation()::throwIfCancelled);
    }

    /** Copies and reads all data directories. Running nodes are paused briefly, so that the copies are consistent. */
    static SurvivingDisks read(Shell shell, ClusterDir dir, Topology topology) throws IOException {
        NodeMain.disableLogging();
        SurvivingDisks disks = new SurvivingDisks(shell, dir, topology);
        try {
            disks.copyFiles();
            for (Topology.Node node : topology.present()) {
                shell.cancellation().throwIfCancelled();
                disks.readNode(node);
            }
            return disks;
        } catch (IOException | RuntimeException e) {
            disks.close();
            throw e;
        }
    }

    private void copyFiles() throws IOException {
        List<String> nodes =
                topology.present().stream().map(Topology.Node::name).toList();
        staging.copyNodeFiles(nodes);
        List<ProcessRef> running = nodes.stream()
                .filter(node -> dir.state(node) == NodeRun.State.RUNNING)
                .flatMap(node -> dir.run(node).map(NodeRun::process).stream())
                .toList();
        if (!running.isEmpty()) {
            ProcessFreezer freezer = new ProcessFreezer(running);
            try (freezer) {
                staging.copyNodeFiles(nodes);
            }
        }
    }

    private void readNode(Topology.Node node) throws IOException {
        if (NodeFiles.isDataMissing(staging.dataDir(node.name()))) {
            lostNodes.add(node.name());
        } else if (SupersededDisks.isSuperseded(dir, node.name())) {
            lostNodes.add(node.name());
            warnings.add(node.name() + " has data from before the last recovery, which is not used.");
        } else {
            try (OfflineNode disk = open(node.id())) {
                replicas.addAll(disk.replicas());
                if (lifetimeId == 0 && !disk.replicas().isEmpty()) {
                    lifetimeId = SupersededDisks.readLifetimeId(dir, node.name());
                }
                if (disk.shardMap().revision() > map.revision()) {
                    map = disk.shardMap();
                }
            } catch (StorageException e) {
                if (e.needsNewerRelease()) {
                    throw new UserException(
                            ExitCode.CONFIG,
                            "Nothing was changed: " + describe(e, node.name()),
                            "run the command with the newer release",
                            e);
                }
                lostNodes.add(node.name());
                warnings.add("The data of " + node.name() + " can't be read: " + describe(e, node.name()));
            }
        }
    }

    private OfflineNode open(int nodeId) {
        Topology.Node node = topology.node(nodeId);
        return OfflineNode.open(topology, node, staging.dataDir(node.name()));
    }

    /** Returns the cause of a failure with the original path, and without the advice for a single node. */
    private String describe(StorageException failure, String node) {
        String cause = failure.getMessage().split("; ", 2)[0];
        return cause.replace(staging.dataDir(node).toString(), dir.dataDir(node).toString()) + ".";
    }

    /** Returns the newest shard map on any disk. */
    ShardMap shardMap() {
        return map;
    }

    /** Returns the names of the nodes that have no usable data directory. */
    List<String> lostNodes() {
        return lostNodes;
    }

    /** Returns a sentence for each directory or copy that was found to be unusable. */
    List<String> warnings() {
        return warnings;
    }

    /** Returns the names of the groups that could not elect a leader even if all nodes were running. */
    List<String> findLostGroups() {
        return map.groups().stream()
                .filter(group -> !new SurvivingVoters(replicas, group.groupId()).isMajority())
                .map(ShardMap.Group::name)
                .toList();
    }

    /** Writes the header and the newest readable copy of each shard, but not the end marker. */
    void save(BackupWriter out) throws IOException {
        out.writeHeader(topology.cluster(), lifetimeId, topology.shards());
        Set<List<Integer>> corruptCopies = new HashSet<>();
        Set<Integer> remaining = new TreeSet<>();
        for (int shard = 0; shard < topology.shards(); shard++) {
            remaining.add(shard);
        }
        KeyProgress progress = new KeyProgress(shell, "saved");
        while (true) {
            List<ShardCopies.Copy> copies = ShardCopies.findNewest(map, findCandidates(corruptCopies)).values().stream()
                    .filter(copy -> remaining.contains(copy.status().shardId()))
                    .toList();
            if (copies.isEmpty()) {
                break;
            }
            // Only one directory is open at a time, which bounds the memory.
            int nodeId = copies.get(0).replica().nodeId();
            ShardCopies.Copy current = copies.get(0);
            try (OfflineNode disk = open(nodeId)) {
                for (ShardCopies.Copy copy : copies) {
                    if (copy.replica().nodeId() == nodeId) {
                        current = copy;
                        saveCopy(disk, copy, out, progress);
                        remaining.remove(copy.status().shardId());
                    }
                }
            } catch (StorageException e) {
                String node = map.nodeName(nodeId);
                int shard = current.status().shardId();
                corruptCopies.add(List.of(nodeId, shard));
                warnings.add("Shard " + shard + " on " + node + " can't be read: " + describe(e, node));
            }
        }
        for (int shard : remaining) {
            out.write(new BackupBlock.MissingShard(shard));
        }
    }

    /** Returns the replicas that hold data. The unreadable copies are listed by node id and shard id. */
    private List<ShardCopies.Replica> findCandidates(Set<List<Integer>> excluded) {
        return replicas.stream()
                .filter(replica -> replica.lastEntry().index() > 0)
                .map(replica -> new ShardCopies.Replica(
                        replica.member().nodeId(),
                        replica.groupId(),
                        replica.lastEntry().term(),
                        replica.lastEntry().index(),
                        new SurvivingVoters(replicas, replica.groupId()).provesComplete(replica),
                        replica.shards().stream()
                                .map(shard -> excluded.contains(
                                                List.of(replica.member().nodeId(), shard.shardId()))
                                        ? ShardCopies.markUnreadable(shard)
                                        : shard)
                                .toList()))
                .toList();
    }

    private void saveCopy(OfflineNode disk, ShardCopies.Copy copy, BackupWriter out, KeyProgress progress)
            throws IOException {
        int shard = copy.status().shardId();
        long keys = out.summary().keys();
        try (ShardSnapshot snapshot = disk.openShard(copy.replica().groupId(), shard)) {
            Response.Page page = snapshot.readPage(new byte[0], Limits.TARGET_PAGE_BYTES);
            out.write(new BackupBlock.ShardStart(shard, page.shardVersion()));
            saveSessions(snapshot, out);
            while (true) {
                shell.cancellation().throwIfCancelled();
                out.write(new BackupBlock.Rows(page.rows()));
                keys += page.rows().size();
                progress.update(keys, KeyProgress.UNKNOWN_TOTAL);
                if (!page.more()) {
                    break;
                }
                byte[] last = page.rows().getLast().key();
                page = snapshot.readPage(Arrays.copyOf(last, last.length + 1), Limits.TARGET_PAGE_BYTES);
            }
        }
        if (!copy.hasAllWrites()) {
            out.write(new BackupBlock.IncompleteShard(shard, copy.describeSource(map)));
        }
    }

    private void saveSessions(ShardSnapshot snapshot, BackupWriter out) throws IOException {
        SavedSessions.Id last = SavedSessions.Id.ZERO;
        while (true) {
            shell.cancellation().throwIfCancelled();
            ShardSnapshot.SessionPage page = snapshot.readSessions(last, Limits.TARGET_PAGE_BYTES / 4);
            out.writeSessions(page.saved());
            if (!page.hasMore()) {
                return;
            }
            last = page.saved().sessions().getLast().id();
        }
    }

    @Override
    public void close() throws IOException {
        staging.close();
    }
}
