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
 * What has become of nodes and replicas since the cluster began; a value. What the topology says holds for all others.
 *
 * @param replicas of the groups whose members have ever changed, by group id
 * @param added nodes that came later, by id
 * @param removed ids of nodes that are gone for good; never used again (HAZARDS M6)
 * @param incarnations of nodes that lost their disk and were let in again (HAZARDS D11)
 */
public record DesiredMembership(
        SortedMap<Integer, Replicas> replicas,
        SortedMap<Integer, ShardMap.Node> added,
        SortedSet<Integer> removed,
        SortedMap<Integer, Long> incarnations) {
    /** As it began. */
    public static final DesiredMembership FIRST =
            new DesiredMembership(new TreeMap<>(), new TreeMap<>(), new TreeSet<>(), new TreeMap<>());

    public DesiredMembership {
        replicas = Collections.unmodifiableSortedMap(replicas);
        added = Collections.unmodifiableSortedMap(added);
        removed = Collections.unmodifiableSortedSet(removed);
        incarnations = Collections.unmodifiableSortedMap(incarnations);
    }

    /** Groups whose members change. */
    int changing() {
        return (int) replicas.values().stream().filter(each -> !each.isDone()).count();
    }

    public boolean isDone() {
        return changing() == 0;
    }

    /** @param group of the newest map */
    public Replicas of(ShardMap.Group group) {
        Replicas changed = replicas.get(group.groupId());
        return changed == null ? Replicas.of(group.nodeIds()) : changed;
    }

    /** @param first nodes that began the cluster */
    List<ShardMap.Node> nodes(List<ShardMap.Node> first) {
        List<ShardMap.Node> all = new ArrayList<>(first);
        all.addAll(added.values());
        all.removeIf(node -> removed.contains(node.nodeId()));
        return all;
    }

    /** The group, as the newest map has it, goes to these nodes. */
    DesiredMembership with(ShardMap.Group group, List<Integer> nodeIds, long index) {
        return with(group.groupId(), of(group).on(nodeIds, index));
    }

    private DesiredMembership with(int groupId, Replicas changed) {
        SortedMap<Integer, Replicas> all = new TreeMap<>(replicas);
        all.put(groupId, changed);
        return new DesiredMembership(all, added, removed, incarnations);
    }

    /** The group's members are as asked for by that entry; nothing changes if another one came since. */
    DesiredMembership done(int groupId, long since) {
        Replicas asked = replicas.get(groupId);
        return asked == null || asked.since() != since || asked.isDone() ? this : with(groupId, asked.done());
    }

    /** Without groups that are gone. */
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

    /** A node that lost its disk is let in with an empty one: in each of the groups another replica takes its place. */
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

    /** Nothing at all for one that is as it began: who knows no rosters can read on. */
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

    /** Reads to the end. */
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

    /** Reads what stands behind an id. */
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
