package kvctl.node.core;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import kvctl.node.kv.KvMachine;
import kvctl.node.kv.ShardState;
import kvctl.node.kv.command.CommandText;
import kvctl.node.migration.Migrator;
import kvctl.protocol.EntryText;
import kvctl.protocol.NodeSight;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;
import kvctl.protocol.ShardStatus;
import kvctl.raft.Entry;
import kvctl.raft.MultiRaft;
import kvctl.raft.RaftStatus;
import kvctl.storage.DiskUsage;

/**
 * Builds the status and diagnostic reports of a node, covering its process, replicas and shards. Only the node's event
 * loop thread uses this class.
 */
final class NodeReport {
    private final Core.Ports ports;
    private final MultiRaft turn;
    private final ReplicaManager groups;
    private final Migrator migrator;
    private final Leaders leaders;

    NodeReport(Core.Ports ports, MultiRaft turn, ReplicaManager groups, Migrator migrator, Leaders leaders) {
        this.ports = ports;
        this.turn = turn;
        this.groups = groups;
        this.migrator = migrator;
        this.leaders = leaders;
    }

    /**
     * Returns the status of the node's process, storage and replicas.
     *
     * @param nowMs the current time on the replica clock
     */
    NodeStatus status(long nowMs) {
        List<NodeStatus.Replica> replicas = new ArrayList<>();
        for (int groupId : turn.groupIds()) {
            KvMachine machine = groups.machines().get(groupId);
            replicas.add(replica(turn.status(groupId), machine == null ? 0 : machine.keys(), nowMs));
        }
        if (!groups.isKnown()) {
            Role role = isLost() ? Role.WIPED : Role.NEW;
            leaders.map().groups().stream()
                    .filter(group -> group.nodeIds().contains(groups.self().id()))
                    .map(group -> nothing(group, role))
                    .forEach(replicas::add);
        }
        Core.Facts process = ports.facts().get();
        DiskUsage usage = ports.storage().usage();
        return new NodeStatus(
                groups.self().id(),
                groups.self().name(),
                process.pid(),
                process.uptimeMs(),
                ports.storage().incarnation(),
                process.otherBytes() + (usage.durable() ? usage.bytes() : 0),
                process.rssBytes(),
                store(usage),
                replicas,
                process.faults());
    }

    /**
     * Returns diagnostics for each local replica, including a summary of its log.
     *
     * @param nowMs the current time on the replica clock
     */
    List<NodeSight.Replica> sight(long nowMs) {
        return turn.groupIds().stream().map(id -> sight(turn.status(id), nowMs)).toList();
    }

    private NodeSight.Replica sight(RaftStatus status, long nowMs) {
        KvMachine machine = groups.machines().get(status.groupId());
        List<ShardState> shards = machine == null ? List.of() : machine.shards();
        return ReplicaDiagnostics.of(
                turn,
                status,
                nowMs,
                shards.stream().mapToLong(ShardState::reads).sum(),
                shards.stream().mapToLong(ShardState::writes).sum(),
                peer -> leaders.isAlive(peer, nowMs));
    }

    /** Returns readable descriptions of the last {@code count} entries of each local Raft log. */
    List<EntryText> entryTexts(int count) {
        List<EntryText> texts = new ArrayList<>();
        for (int groupId : turn.groupIds()) {
            for (Entry entry : turn.lastEntries(groupId, count)) {
                String text = switch (entry.kind()) {
                    case NOOP -> "no-op";
                    case MEMBERS -> "members";
                    case COMMAND -> groupId == ShardMap.CONTROLLER ? "map" : CommandText.of(entry.command());
                };
                texts.add(new EntryText(groupId, entry.index(), entry.term(), text));
            }
        }
        return texts;
    }

    /**
     * Returns whether this node has lost its disk: its peers remember a different disk and have not readmitted the node
     * with the current one.
     */
    boolean isLost() {
        return !groups.isKnown() && ports.links().isRefused();
    }

    /** Returns a message that explains why this node, which has not been admitted to the cluster yet, holds no data. */
    String outside() {
        String name = groups.self().name();
        if (isLost()) {
            return name + " has lost its disk, and the other nodes have not accepted it with a new one yet.";
        }
        String absent = groups.neighbours(leaders.map()).stream()
                .filter(node ->
                        node.nodeId() != groups.self().id() && !ports.links().hasMet(node.nodeId()))
                .map(ShardMap.Node::name)
                .collect(Collectors.joining(", "));
        return name + " has an empty disk and waits for " + absent
                + ": a new cluster starts when all its nodes have been running.";
    }

    /** Returns the kvctl release that the node runs. */
    String version() {
        return ports.facts().get().version();
    }

    /**
     * Returns the name of a node that does not support this protocol version, or null if none is known. See
     * {@link kvctl.node.control.ControlSender#findOutdatedNode}.
     */
    String older(int version, boolean isThere) {
        return ports.links().older(version, isThere);
    }

    /**
     * Returns whether all other nodes are known to support this protocol version. See
     * {@link kvctl.node.control.ControlSender#allNodesSupport}.
     */
    boolean allNodesSupport(int version) {
        return ports.links().allNodesSupport(version);
    }

    /** Returns the word that messages use for the node's storage medium: disk or memory. */
    String place() {
        return ports.storage().usage().storageMedium();
    }

    private NodeStatus.Store store(DiskUsage usage) {
        return new NodeStatus.Store(
                usage.durable(),
                usage.bytes(),
                usage.livePercent(),
                usage.cleanedBytes(),
                groups.room().freeBytes(),
                groups.room().littleBytes());
    }

    private NodeStatus.Replica replica(RaftStatus status, long keys, long nowMs) {
        List<NodeStatus.Peer> peers = new ArrayList<>();
        for (RaftStatus.Peer peer : status.peers()) {
            peers.add(new NodeStatus.Peer(peer.nodeId(), peer.matchIndex(), leaders.isAlive(peer, nowMs)));
        }
        return new NodeStatus.Replica(
                status.groupId(),
                leaders.name(status.groupId()),
                ReplicaDiagnostics.role(status).word(),
                status.currentTerm(),
                status.leaderId(),
                status.groupCommitIndex(),
                status.lastApplied(),
                status.lastLogIndex(),
                status.firstLogIndex(),
                status.logBytes(),
                keys,
                peers);
    }

    /**
     * Returns a placeholder status for a replica that is assigned to this node but cannot start until the node's disk
     * is admitted to the cluster.
     */
    private static NodeStatus.Replica nothing(ShardMap.Group group, Role role) {
        return new NodeStatus.Replica(group.groupId(), group.name(), role.word(), 0, 0, 0, 0, 0, 1, 0, 0, List.of());
    }

    /** Returns the status of the shards of all local replicas, as of each replica's last applied entry. */
    List<ShardStatus> shards() {
        List<ShardStatus> shards = new ArrayList<>();
        groups.machines().forEach((groupId, machine) -> {
            for (ShardState state : machine.shards()) {
                boolean receiving = state.status() == ShardState.Status.RECEIVING;
                shards.add(new ShardStatus(
                        state.shardId(),
                        groupId,
                        state.status().name().toLowerCase(Locale.ROOT),
                        state.number(),
                        state.peerGroupId(),
                        state.keys(),
                        state.bytes(),
                        state.reads(),
                        state.writes(),
                        state.copiedBytes(),
                        state.totalBytes(),
                        receiving ? migrator.waitsFor(groupId, state.shardId()) : ""));
            }
        });
        return shards;
    }
}
