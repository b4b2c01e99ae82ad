package kvctl.node.controller;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.ShardMap;

/**
 * The desired set of nodes and replicas, stored as an immutable record of the changes since the cluster was created.
 * The topology applies to every node and group that is not listed here.
 *
 * @param assignments the replica assignment of each group whose membership has ever changed, by group id
 * @param addedNodes the nodes that were added later, by id
 * @param removedNodeIds the ids of permanently removed nodes, which are never reused (HAZARDS M6)
 * @param incarnations the current disk incarnation of each node that lost its disk and was readmitted (HAZARDS D11)
 * @param migrations what nodes must know about the current migrations in addition to the shard map
 * @param clusterVersion the protocol version that all nodes have been found to support, or 0 if none is recorded
 */
public record DesiredMembership(
        SortedMap<Integer, ReplicaAssignment> assignments,
        SortedMap<Integer, ShardMap.Node> addedNodes,
        SortedSet<Integer> removedNodeIds,
        SortedMap<Integer, Long> incarnations,
        MigrationAmendment migrations,
        int clusterVersion) {
    /** The membership of a new cluster, which has no changes from the topology. */
    public static final DesiredMembership INITIAL = new DesiredMembership(
            new TreeMap<>(), new TreeMap<>(), new TreeSet<>(), new TreeMap<>(), MigrationAmendment.NONE, 0);

    public DesiredMembership {
        assignments = Collections.unmodifiableSortedMap(assignments);
        addedNodes = Collections.unmodifiableSortedMap(addedNodes);
        removedNodeIds = Collections.unmodifiableSortedSet(removedNodeIds);
        incarnations = Collections.unmodifiableSortedMap(incarnations);
    }

    /** Returns the number of groups with a membership change in progress. */
    int changingGroupCount() {
        return (int)
                assignments.values().stream().filter(each -> !each.isComplete()).count();
    }

    public boolean areAllChangesComplete() {
        return changingGroupCount() == 0;
    }

    /**
     * Returns the replica assignment of a group.
     *
     * @param group a group of the latest shard map
     */
    public ReplicaAssignment assignmentOf(ShardMap.Group group) {
        ReplicaAssignment changed = assignments.get(group.groupId());
        return changed == null ? ReplicaAssignment.createInitial(group.nodeIds()) : changed;
    }

    /**
     * Returns the current nodes of the cluster.
     *
     * @param initialNodes the nodes with which the cluster was created
     */
    List<ShardMap.Node> currentNodes(List<ShardMap.Node> initialNodes) {
        List<ShardMap.Node> all = new ArrayList<>(initialNodes);
        all.addAll(addedNodes.values());
        all.removeIf(node -> removedNodeIds.contains(node.nodeId()));
        return all;
    }

    /** Returns a copy in which a group of the latest shard map is assigned to the given nodes. */
    DesiredMembership withAssignment(ShardMap.Group group, List<Integer> nodeIds, long index) {
        return withAssignment(group.groupId(), assignmentOf(group).reassignTo(nodeIds, index));
    }

    private DesiredMembership withAssignment(int groupId, ReplicaAssignment changed) {
        SortedMap<Integer, ReplicaAssignment> all = new TreeMap<>(assignments);
        all.put(groupId, changed);
        return new DesiredMembership(all, addedNodes, removedNodeIds, incarnations, migrations, clusterVersion);
    }

    /**
     * Returns a copy in which the group's membership change from log index {@code requestIndex} is marked complete.
     * Returns this instance if a later change has superseded that one.
     */
    DesiredMembership withChangeCompleted(int groupId, long requestIndex) {
        ReplicaAssignment assignment = assignments.get(groupId);
        return assignment == null || assignment.requestIndex() != requestIndex || assignment.isComplete()
                ? this
                : withAssignment(groupId, assignment.withChangeCompleted());
    }

    /** Returns a copy that retains the assignments of only the given groups. */
    DesiredMembership retainGroups(Set<Integer> groupIds) {
        SortedMap<Integer, ReplicaAssignment> all = new TreeMap<>(assignments);
        all.keySet().retainAll(groupIds);
        return all.size() == assignments.size()
                ? this
                : new DesiredMembership(all, addedNodes, removedNodeIds, incarnations, migrations, clusterVersion);
    }

    DesiredMembership withMigrations(MigrationAmendment amendment) {
        return new DesiredMembership(assignments, addedNodes, removedNodeIds, incarnations, amendment, clusterVersion);
    }

    DesiredMembership withClusterVersionAtLeast(int version) {
        return new DesiredMembership(
                assignments, addedNodes, removedNodeIds, incarnations, migrations, Math.max(clusterVersion, version));
    }

    DesiredMembership withNodeAdded(ShardMap.Node node) {
        SortedMap<Integer, ShardMap.Node> all = new TreeMap<>(addedNodes);
        all.put(node.nodeId(), node);
        return new DesiredMembership(assignments, all, removedNodeIds, incarnations, migrations, clusterVersion);
    }

    DesiredMembership withNodeRemoved(int nodeId) {
        SortedSet<Integer> all = new TreeSet<>(removedNodeIds);
        all.add(nodeId);
        return new DesiredMembership(assignments, addedNodes, all, incarnations, migrations, clusterVersion);
    }

    /**
     * Returns a copy that readmits a node with an empty disk. In each group of that node, a replica with a new id
     * replaces the lost one.
     */
    DesiredMembership withNodeReadmittedAfterDiskLoss(
            int nodeId, long incarnation, List<ShardMap.Group> groups, long index) {
        SortedMap<Integer, ReplicaAssignment> all = new TreeMap<>(assignments);
        for (ShardMap.Group group : groups) {
            if (assignmentOf(group).memberOn(nodeId) != null) {
                all.put(group.groupId(), assignmentOf(group).withLostReplicaReplaced(nodeId, index));
            }
        }
        SortedMap<Integer, Long> newIncarnations = new TreeMap<>(incarnations);
        newIncarnations.put(nodeId, incarnation);
        return new DesiredMembership(all, addedNodes, removedNodeIds, newIncarnations, migrations, clusterVersion);
    }

    /**
     * Encodes this membership. The initial membership is encoded as zero bytes.
     */
    public void write(BytesWriter out) {
        if (equals(INITIAL)) {
            return;
        }
        out.varint(assignments.size());
        assignments.forEach((groupId, each) -> {
            out.varint(groupId);
            each.write(out);
        });
        out.varint(addedNodes.size());
        for (ShardMap.Node node : addedNodes.values()) {
            out.varint(node.nodeId());
            out.string(node.name());
            out.string(node.host());
            out.varint(node.port());
        }
        out.varint(removedNodeIds.size());
        removedNodeIds.forEach(out::varint);
        out.varint(incarnations.size());
        incarnations.forEach((nodeId, incarnation) -> {
            out.varint(nodeId);
            out.u64(incarnation);
        });
        // The remaining fields are written only if they are needed, so that old log entries replay to the same rows.
        boolean hasMore = !migrations.equals(MigrationAmendment.NONE) || clusterVersion > 0;
        if (hasMore || hasZones()) {
            addedNodes.values().forEach(node -> out.string(node.zone()));
        }
        if (hasMore) {
            migrations.write(out);
        }
        if (clusterVersion > 0) {
            out.varint(clusterVersion);
        }
    }

    private boolean hasZones() {
        return addedNodes.values().stream().anyMatch(node -> !node.zone().isEmpty());
    }

    /** Decodes a membership from all remaining bytes of the reader. */
    public static DesiredMembership read(BytesReader in) throws ProtocolException {
        if (in.remaining() == 0) {
            return INITIAL;
        }
        SortedMap<Integer, ReplicaAssignment> assignments =
                readIdMap(in, 7, (id, rest) -> ReplicaAssignment.read(rest));
        SortedMap<Integer, ShardMap.Node> addedNodes =
                readIdMap(in, 4, (id, rest) -> new ShardMap.Node(id, rest.string(), rest.string(), rest.varint(65535)));
        SortedMap<Integer, Boolean> removedNodesById = readIdMap(in, 1, (id, rest) -> true);
        SortedMap<Integer, Long> incarnations = readIdMap(in, 9, (id, rest) -> rest.u64());
        if (in.remaining() > 0) {
            readZones(in, addedNodes);
        }
        MigrationAmendment migrations = in.remaining() > 0 ? MigrationAmendment.read(in) : MigrationAmendment.NONE;
        int clusterVersion = 0;
        if (in.remaining() > 0) {
            clusterVersion = in.varint(Integer.MAX_VALUE);
            if (clusterVersion == 0) {
                throw new ProtocolException("the cluster version is 0");
            }
        }
        in.end();
        return new DesiredMembership(
                assignments,
                addedNodes,
                new TreeSet<>(removedNodesById.keySet()),
                incarnations,
                migrations,
                clusterVersion);
    }

    private static void readZones(BytesReader in, SortedMap<Integer, ShardMap.Node> nodes) throws ProtocolException {
        for (ShardMap.Node node : List.copyOf(nodes.values())) {
            nodes.put(
                    node.nodeId(),
                    new ShardMap.Node(node.nodeId(), node.name(), node.host(), node.port(), in.string()));
        }
        if (in.remaining() == 0
                && nodes.values().stream().allMatch(node -> node.zone().isEmpty())) {
            throw new ProtocolException("the list of zones names none");
        }
    }

    /** Decodes the value that follows an id in an encoded map. */
    private interface ValueReader<T> {
        T read(int id, BytesReader rest) throws ProtocolException;
    }

    private static <T> SortedMap<Integer, T> readIdMap(BytesReader in, int minEntryBytes, ValueReader<T> valueReader)
            throws ProtocolException {
        SortedMap<Integer, T> all = new TreeMap<>();
        for (int remaining = in.count(minEntryBytes); remaining > 0; remaining--) {
            int id = in.varint(Integer.MAX_VALUE);
            if (!all.isEmpty() && id <= all.lastKey()) {
                throw new ProtocolException("ids are not in ascending order");
            }
            all.put(id, valueReader.read(id, in));
        }
        return all;
    }
}
