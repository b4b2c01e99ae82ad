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
 */
public record DesiredMembership(
        SortedMap<Integer, Replicas> replicas,
        SortedMap<Integer, ShardMap.Node> added,
        SortedSet<Integer> removed,
        SortedMap<Integer, Long> incarnations) {
    /** The membership of a new cluster, which has no changes from the topology. */
    public static final DesiredMembership FIRST =
            new DesiredMembership(new TreeMap<>(), new TreeMap<>(), new TreeSet<>(), new TreeMap<>());

    public DesiredMembership {
        replicas = Collections.unmodifiableSortedMap(replicas);
        added = Collections.unmodifiableSortedMap(added);
        removed = Collections.unmodifiableSortedSet(removed);
        incarnations = Collections.unmodifiableSortedMap(incarnations);
    }

    /** Returns the number of groups with a membership change in progress. */
    int changing() {
        return (int) replicas.values().stream().filter(each -> !each.isDone()).count();
    }

    public boolean isDone() {
        return changing() == 0;
    }

    /**
     * Returns the replica assignment of a group.
     *
     * @param group a group of the latest shard map
     */
    public Replicas of(ShardMap.Group group) {
        Replicas changed = replicas.get(group.groupId());
        return changed == null ? Replicas.of(group.nodeIds()) : changed;
    }

    /**
     * Returns the current nodes of the cluster.
     *
     * @param initialNodes the nodes with which the cluster was created
     */
    List<ShardMap.Node> nodes(List<ShardMap.Node> first) {
        List<ShardMap.Node> all = new ArrayList<>(first);
        all.addAll(added.values());
        all.removeIf(node -> removed.contains(node.nodeId()));
        return all;
    }

    /** Returns a copy in which a group of the latest shard map is assigned to the given nodes. */
    DesiredMembership with(ShardMap.Group group, List<Integer> nodeIds, long index) {
        return with(group.groupId(), of(group).on(nodeIds, index));
    }

    private DesiredMembership with(int groupId, Replicas changed) {
        SortedMap<Integer, Replicas> all = new TreeMap<>(replicas);
        all.put(groupId, changed);
        return new DesiredMembership(all, added, removed, incarnations);
    }

    /**
     * Returns a copy in which the group's membership change from log index {@code requestIndex} is marked complete.
     * Returns this instance if a later change has superseded that one.
     */
    DesiredMembership done(int groupId, long since) {
        Replicas asked = replicas.get(groupId);
        return asked == null || asked.since() != since || asked.isDone() ? this : with(groupId, asked.done());
    }

    /** Returns a copy that retains the assignments of only the given groups. */
    DesiredMembership only(Set<Integer> groupIds) {
        SortedMap<Integer, Replicas> all = new TreeMap<>(replicas);
        all.keySet().retainAll(groupIds);
        return all.size() == replicas.size() ? this : new DesiredMembership(all, added, removed, incarnations);
    }

    DesiredMembership adding(ShardMap.Node node) {
        SortedMap<Integer, ShardMap.Node> all = new TreeMap<>(added);
        all.put(node.nodeId(), node);
        return new DesiredMembership(replicas, all, removed, incarnations);
    }

    DesiredMembership removing(int nodeId) {
        SortedSet<Integer> all = new TreeSet<>(removed);
        all.add(nodeId);
        return new DesiredMembership(replicas, added, all, incarnations);
    }

    /**
     * Returns a copy that readmits a node with an empty disk. In each group of that node, a replica with a new id
     * replaces the lost one.
     */
    DesiredMembership readmitting(int nodeId, long incarnation, List<ShardMap.Group> groups, long index) {
        SortedMap<Integer, Replicas> all = new TreeMap<>(replicas);
        for (ShardMap.Group group : groups) {
            if (of(group).on(nodeId) != null) {
                all.put(group.groupId(), of(group).replacing(nodeId, index));
            }
        }
        SortedMap<Integer, Long> known = new TreeMap<>(incarnations);
        known.put(nodeId, incarnation);
        return new DesiredMembership(all, added, removed, known);
    }

    /**
     * Encodes this membership. The initial membership is encoded as zero bytes, so that releases without membership
     * changes can still read the enclosing data.
     */
    public void write(BytesWriter out) {
        if (equals(FIRST)) {
            return;
        }
        out.varint(replicas.size());
        replicas.forEach((groupId, each) -> {
            out.varint(groupId);
            each.write(out);
        });
        out.varint(added.size());
        for (ShardMap.Node node : added.values()) {
            out.varint(node.nodeId());
            out.string(node.name());
            out.string(node.host());
            out.varint(node.port());
        }
        out.varint(removed.size());
        removed.forEach(out::varint);
        out.varint(incarnations.size());
        incarnations.forEach((nodeId, incarnation) -> {
            out.varint(nodeId);
            out.u64(incarnation);
        });
    }

    /** Decodes a membership from all remaining bytes of the reader. */
    public static DesiredMembership read(BytesReader in) throws ProtocolException {
        if (in.remaining() == 0) {
            return FIRST;
        }
        SortedMap<Integer, Replicas> replicas = readAll(in, 7, (id, rest) -> Replicas.read(rest));
        SortedMap<Integer, ShardMap.Node> added =
                readAll(in, 4, (id, rest) -> new ShardMap.Node(id, rest.string(), rest.string(), rest.varint(65535)));
        SortedMap<Integer, Boolean> removed = readAll(in, 1, (id, rest) -> true);
        SortedMap<Integer, Long> incarnations = readAll(in, 9, (id, rest) -> rest.u64());
        in.end();
        return new DesiredMembership(replicas, added, new TreeSet<>(removed.keySet()), incarnations);
    }

    /** Decodes the value that follows an id in an encoded map. */
    private interface Value<T> {
        T read(int id, BytesReader rest) throws ProtocolException;
    }

    private static <T> SortedMap<Integer, T> readAll(BytesReader in, int leastBytesEach, Value<T> value)
            throws ProtocolException {
        SortedMap<Integer, T> all = new TreeMap<>();
        for (int left = in.count(leastBytesEach); left > 0; left--) {
            int id = in.varint(Integer.MAX_VALUE);
            if (!all.isEmpty() && id <= all.lastKey()) {
                throw new ProtocolException("ids are not in their order");
            }
            all.put(id, value.read(id, in));
        }
        return all;
    }
}
