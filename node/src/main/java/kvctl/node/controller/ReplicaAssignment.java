package kvctl.node.controller;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.ProtocolException;
import kvctl.raft.Members.Member;
import org.jspecify.annotations.Nullable;

/**
 * The immutable assignment of a group's replicas to nodes. The group's leader changes the Raft membership towards it
 * one step at a time, and reports to the controller when it has finished.
 *
 * @param initialNodeIds the nodes with which the group was created
 * @param members the voters that the group should have
 * @param outgoing the former members that may still be in the group. They keep running until the change is complete,
 *     because it may need their votes (HAZARDS M5)
 * @param requestIndex the log index of the last controller entry that changed this assignment, or 0 if it has never
 *     changed
 * @param isComplete false while the membership change is in progress
 */
public record ReplicaAssignment(
        List<Integer> initialNodeIds,
        List<Member> members,
        List<Member> outgoing,
        long requestIndex,
        boolean isComplete) {
    public ReplicaAssignment {
        initialNodeIds = List.copyOf(initialNodeIds);
        members = List.copyOf(members);
        outgoing = List.copyOf(outgoing);
    }

    /** Returns the assignment of a group whose membership has never changed. */
    static ReplicaAssignment createInitial(List<Integer> nodeIds) {
        List<Member> members = nodeIds.stream().map(id -> new Member(id, 0)).toList();
        return new ReplicaAssignment(nodeIds, members, List.of(), 0, true);
    }

    /** Returns an assignment of the group to the given nodes. A node that already has a replica keeps it. */
    ReplicaAssignment reassignTo(List<Integer> nodeIds, long index) {
        List<Member> next = new ArrayList<>();
        for (int nodeId : nodeIds) {
            Member existing = memberOn(nodeId);
            next.add(existing == null ? new Member(nodeId, index) : existing);
        }
        return withMembers(next, index);
    }

    /**
     * Returns an assignment in which a replica with a new id replaces the node's lost replica. An outgoing replica on
     * that node is dropped instead, and never votes again.
     */
    ReplicaAssignment withLostReplicaReplaced(int nodeId, long index) {
        List<Member> next = members.stream()
                .map(member -> member.nodeId() == nodeId ? new Member(nodeId, index) : member)
                .toList();
        List<Member> leaving =
                outgoing.stream().filter(member -> member.nodeId() != nodeId).toList();
        return new ReplicaAssignment(initialNodeIds, next, leaving, index, false);
    }

    private ReplicaAssignment withMembers(List<Member> next, long index) {
        List<Member> leaving = new ArrayList<>(members);
        outgoing.stream().filter(member -> !leaving.contains(member)).forEach(leaving::add);
        leaving.removeAll(next);
        return new ReplicaAssignment(initialNodeIds, next, leaving, index, false);
    }

    ReplicaAssignment withChangeCompleted() {
        return new ReplicaAssignment(initialNodeIds, members, List.of(), requestIndex, true);
    }

    List<Integer> nodeIds() {
        return members.stream().map(Member::nodeId).toList();
    }

    /** Returns the nodes whose replicas existed before the latest change, while that is in progress. */
    public List<Integer> previousNodeIds() {
        return Stream.concat(members.stream(), outgoing.stream())
                .filter(member -> member.replicaId() != requestIndex)
                .map(Member::nodeId)
                .sorted()
                .toList();
    }

    /** Returns the assigned or outgoing replica on the given node, or null if there is none. */
    public @Nullable Member memberOn(int nodeId) {
        for (List<Member> each : List.of(members, outgoing)) {
            for (Member member : each) {
                if (member.nodeId() == nodeId) {
                    return member;
                }
            }
        }
        return null;
    }

    /** Returns whether the group may still need the replica, because it is an assigned or outgoing member. */
    public boolean needsMember(Member member) {
        return members.contains(member) || outgoing.contains(member);
    }

    void write(BytesWriter out) {
        out.varint(initialNodeIds.size());
        initialNodeIds.forEach(out::varint);
        writeMembers(out, members);
        writeMembers(out, outgoing);
        out.varint(requestIndex);
        out.bool(isComplete);
    }

    private static void writeMembers(BytesWriter out, List<Member> members) {
        out.varint(members.size());
        for (Member member : members) {
            out.varint(member.nodeId());
            out.varint(member.replicaId());
        }
    }

    static ReplicaAssignment read(BytesReader in) throws ProtocolException {
        List<Integer> initialNodeIds = new ArrayList<>();
        for (int remaining = in.count(1); remaining > 0; remaining--) {
            initialNodeIds.add(in.varint(Integer.MAX_VALUE));
        }
        return new ReplicaAssignment(initialNodeIds, readMembers(in), readMembers(in), in.varint(), in.bool());
    }

    private static List<Member> readMembers(BytesReader in) throws ProtocolException {
        List<Member> members = new ArrayList<>();
        for (int remaining = in.count(2); remaining > 0; remaining--) {
            members.add(new Member(in.varint(Integer.MAX_VALUE), in.varint()));
        }
        return members;
    }
}
