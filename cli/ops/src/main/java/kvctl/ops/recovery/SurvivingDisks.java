package kvctl.ops.recovery;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import kvctl.cluster.local.CheckpointStagingDir;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.NodeRun;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.process.ProcessFreezer;
import kvctl.cluster.view.ShardCopies;
import kvctl.node.DiskRecord;
import kvctl.node.NodeMain;
import kvctl.node.OfflineNode;
import kvctl.node.topology.Topology;
import kvctl.ops.OperationContext;
import kvctl.ops.backup.BackupWriter;
import kvctl.protocol.Configuration;
import kvctl.protocol.ShardMap;
import kvctl.storage.MergedLog;
import kvctl.storage.common.StorageException;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/**
 * Reads the data directories that a local cluster still has, whether or not their nodes run, and changes none of them.
 * Those of running nodes are read from temporary copies, which {@link #close} deletes. The caller must hold the cluster's lock.
 */
final class SurvivingDisks implements AutoCloseable {
    private static final int MAX_LISTED_DAMAGES = 3;

    private final OperationContext context;
    private final ClusterDir dir;
    private final Topology topology;
    private final CheckpointStagingDir staging;
    private final Set<String> copiedNodes = new HashSet<>();
    private final Map<Integer, OfflineNode> disks = new TreeMap<>();

    /** The nodes whose disk may not have their latest state, although it is intact. */
    private final Set<Integer> staleNodeIds = new HashSet<>();

    private final List<String> warnings = new ArrayList<>();
    private Map<Integer, MergedLog> logs = Map.of();
    private long lifetimeId;

    private SurvivingDisks(OperationContext context, ClusterDir dir, Topology topology) throws IOException {
        this.context = context;
        this.dir = dir;
        this.topology = topology;
        this.staging = new CheckpointStagingDir(dir, context.cancellation()::throwIfCancelled);
    }

    /** Reads all data directories. Running nodes are paused briefly, so that their copies are consistent. */
    static SurvivingDisks read(OperationContext context, ClusterDir dir, Topology topology) throws IOException {
        NodeMain.disableLogging();
        SurvivingDisks disks = new SurvivingDisks(context, dir, topology);
        try {
            disks.copyRunningNodes();
            for (Topology.Node node : topology.present()) {
                context.cancellation().throwIfCancelled();
                disks.readNode(node);
            }
            disks.checkOrigins();
            disks.logs = OfflineNode.applyLogs(disks.disks.values(), context.cancellation()::throwIfCancelled);
            return disks;
        } catch (IOException | RuntimeException e) {
            disks.close();
            throw e;
        }
    }

    private void copyRunningNodes() throws IOException {
        List<Topology.Node> alive = topology.present().stream()
                .filter(node -> dir.state(node.name()).alive())
                .toList();
        alive.forEach(this::copy);
        List<ProcessRef> running = alive.stream()
                .filter(node -> dir.state(node.name()) == NodeRun.State.RUNNING)
                .flatMap(node -> dir.run(node.name()).map(NodeRun::process).stream())
                .toList();
        if (!running.isEmpty()) {
            ProcessFreezer freezer = new ProcessFreezer(running);
            try (freezer) {
                alive.forEach(this::copy);
            }
        }
        alive.stream().filter(node -> !copiedNodes.contains(node.name())).forEach(node -> {
            staleNodeIds.add(node.id());
            warnings.add("The files of " + node.name() + " can't be copied, so they are read while it runs.");
        });
    }

    private void copy(Topology.Node node) {
        try {
            staging.copyNodeFiles(List.of(node.name()));
            copiedNodes.add(node.name());
        } catch (IOException e) {
            copiedNodes.remove(node.name()); // The original is read instead, as far as that is possible.
        }
    }

    private Path locate(String node) {
        return copiedNodes.contains(node) ? staging.dataDir(node) : dir.dataDir(node);
    }

    private void readNode(Topology.Node node) {
        if (Files.notExists(dir.dataDir(node.name()), LinkOption.NOFOLLOW_LINKS)) {
            warnings.add(node.name() + " has no data directory.");
            return;
        }
        try {
            if (OfflineNode.needsUpgrade(locate(node.name()))) {
                if (!copiedNodes.contains(node.name())) {
                    staging.copyNodeFiles(List.of(node.name()));
                    copiedNodes.add(node.name());
                }
                OfflineNode.upgrade(topology, node, staging.dataDir(node.name()));
            }
            OfflineNode disk = new OfflineNode(topology, node, locate(node.name()));
            if (disk.incarnation() == 0) {
                warnings.add(node.name() + " has no readable data in " + dir.dataDir(node.name()) + ".");
            } else {
                disks.put(node.id(), disk);
            }
        } catch (StorageException | IOException e) {
            // The advice in the message is meant for a single node.
            String cause = withOriginalPath(StorageException.summarize(e).split("; ", 2)[0], node.name()) + ".";
            if (e instanceof StorageException failure && failure.needsNewerRelease()) {
                throw new UserException(
                        ExitCode.CONFIG, "Nothing was changed: " + cause, "run the command with the newer release", e);
            }
            warnings.add("The data of " + node.name() + " is not used: " + cause);
        }
    }

    private String withOriginalPath(String text, String node) {
        return text.replace(staging.dataDir(node).toString(), dir.dataDir(node).toString());
    }

    private void checkOrigins() {
        Map<Topology.Node, Long> incarnations = new LinkedHashMap<>();
        disks.forEach((nodeId, disk) -> incarnations.put(topology.node(nodeId), disk.incarnation()));
        DiskOrigins origins = new DiskOrigins(dir, topology, incarnations);
        lifetimeId = origins.lifetimeId();
        for (Topology.Node node : incarnations.keySet()) {
            if (origins.isForeign(node)) {
                disks.remove(node.id());
                warnings.add(origins.describeForeign(node));
            } else if (DiskRecord.read(dir.dataDir(node.name())).isNewerThan(dir.dataDir(node.name()))) {
                staleNodeIds.add(node.id());
                warnings.add("The data of " + node.name() + " may be a copy from before its last start.");
            }
        }
    }

    /** Returns the newest shard map on any disk. */
    ShardMap shardMap() {
        return disks.values().stream()
                .map(OfflineNode::shardMap)
                .max(Comparator.comparingLong(ShardMap::revision))
                .orElseGet(topology::shardMap);
    }

    /** Returns the newest configuration of any controller replica, or null if none is readable. */
    @Nullable
    Configuration configuration() {
        return disks.values().stream()
                .map(OfflineNode::configuration)
                .filter(Objects::nonNull)
                .max(Comparator.comparingLong(Configuration::number))
                .orElse(null);
    }

    /** Returns the names of the nodes that can't be expected to start with their data directory. */
    List<String> lostNodes() {
        return topology.present().stream()
                .filter(node -> !disks.containsKey(node.id())
                        || (isDamaged(node.id()) && !dir.state(node.name()).alive()))
                .map(Topology.Node::name)
                .toList();
    }

    private boolean isDamaged(int nodeId) {
        return !disks.get(nodeId).damage().isEmpty();
    }

    /** Returns a sentence for each directory that is left out or has been found to be damaged. */
    List<String> warnings() {
        List<String> all = new ArrayList<>(warnings);
        disks.forEach((nodeId, disk) -> {
            String node = topology.node(nodeId).name();
            List<String> listed =
                    disk.damage().stream().limit(MAX_LISTED_DAMAGES).toList();
            if (!listed.isEmpty()) {
                all.add("The data of " + node + " is damaged, and its readable part is used: "
                        + withOriginalPath(String.join("; ", listed), node)
                        + (listed.size() < disk.damage().size() ? "; and more." : "."));
            }
        });
        return all;
    }

    private List<OfflineNode.Replica> listReplicas() {
        return disks.values().stream().flatMap(disk -> disk.replicas().stream()).toList();
    }

    /** Returns the names of the groups that could not elect a leader even if all nodes were running. */
    List<String> findLostGroups() {
        List<OfflineNode.Replica> replicas = listReplicas();
        Set<Integer> damaged = disks.keySet().stream().filter(this::isDamaged).collect(Collectors.toSet());
        return shardMap().groups().stream()
                .filter(group -> !new SurvivingVoters(replicas, group.groupId(), damaged).isMajority())
                .map(ShardMap.Group::name)
                .toList();
    }

    /** Writes the header of the backup. */
    void saveHeader(BackupWriter out) throws IOException {
        out.writeHeader(topology.cluster(), lifetimeId, topology.shards());
    }

    /**
     * Writes all readable keys, and returns the shards of which only a part could be read.
     *
     * @param backup a backup of this cluster that supplies what the disks have lost, or null
     */
    List<Integer> saveShards(BackupWriter out, @Nullable FallbackBackup backup) throws IOException {
        try (ShardSalvage salvage = new ShardSalvage(context, shardMap(), disks, logs, findCandidates(), backup)) {
            return salvage.save(out);
        }
    }

    /** Returns the replicas that hold data. Among those with the same log, the ones that prove more come first. */
    private List<ShardCopies.Replica> findCandidates() {
        List<OfflineNode.Replica> replicas = listReplicas();
        return replicas.stream()
                .filter(replica -> replica.lastEntry().index() > 0)
                .map(replica -> new ShardCopies.Replica(
                        replica.member().nodeId(),
                        replica.groupId(),
                        replica.lastEntry().term(),
                        replica.lastEntry().index(),
                        disks.get(replica.member().nodeId()).isVerified(replica.groupId())
                                && new SurvivingVoters(replicas, replica.groupId(), staleNodeIds)
                                        .provesComplete(replica),
                        replica.shards()))
                .sorted(Comparator.comparing(replica -> !replica.hasAllWrites()))
                .toList();
    }

    @Override
    public void close() throws IOException {
        staging.close();
    }
}
