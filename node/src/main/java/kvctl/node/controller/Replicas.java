package kvctl.node.controller;

import java.util.ArrayList;
import java.util.List;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.ProtocolException;
import kvctl.raft.Members.Member;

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
public record Replicas(List<Integer> founders, List<Member> members, List<Member> before, long since, boolean isDone) {
    public Replicas {
        founders = List.copyOf(founders);
        members = List.copyOf(members);
        before = List.copyOf(before);
    }

    /** Returns the assignment of a group whose membership has never changed. */
    static Replicas of(List<Integer> nodeIds) {
        List<Member> members = nodeIds.stream().map(id -> new Member(id, 0)).toList();
        return new Replicas(nodeIds, members, List.of(), 0, true);
    }

    /** Returns an assignment of the group to the given nodes. A node that already has a replica keeps it. */
    Replicas on(List<Integer> nodeIds, long index) {
        List<Member> next = new ArrayList<>();
        for (int nodeId : nodeIds) {
            Member there = on(nodeId);
            next.add(there == null ? new Member(nodeId, index) : there);
        }
        return changed(next, index);
    }

    /**
     * Returns an assignment in which a replica with a new id replaces the node's lost replica. An outgoing replica on
     * that node is dropped instead, and never votes again.
     */
    Replicas replacing(int nodeId, long index) {
        List<Member> next = members.stream()
                .map(member -> member.nodeId() == nodeId ? new Member(nodeId, index) : member)
                .toList();
        List<Member> others =
                before.stream().filter(member -> member.nodeId() != nodeId).toList();
        return new Replicas(founders, next, others, index, false);
    }

    private Replicas changed(List<Member> next, long index) {
        List<Member> others = new ArrayList<>(members);
        before.stream().filter(member -> !others.contains(member)).forEach(others::add);
        others.removeAll(next);
        return new Replicas(founders, next, others, index, false);
    }

    Replicas done() {
        return new Replicas(founders, members, List.of(), since, true);
    }

    List<Integer> nodeIds() {
        return members.stream().map(Member::nodeId).toList();
    }

    /** Returns the assigned or outgoing replica on the given node, or null if there is none. */
    public Member on(int nodeId) {
        for (List<Member> each : List.of(members, before)) {
            for (Member member : each) {
                if (member.nodeId() == nodeId) {
                    return member;
                }
            }
        }
        return null;
    }

    /** Returns whether the group may still need the replica, because it is an assigned or outgoing member. */
    public boolean keeps(Member member) {
        return members.contains(member) || before.contains(member);
    }

    void write(BytesWriter out) {
        out.varint(founders.size());
        founders.forEach(out::varint);
        write(out, members);
        write(out, before);
        out.varint(since);
        out.bool(isDone);
    }

    private static void write(BytesWriter out, List<Member> members) {
        out.varint(members.size());
        for (Member member : members) {
            out.varint(member.nodeId());
            out.varint(member.replicaId());
        }
    }

    static Replicas read(BytesReader in) throws ProtocolException {
        List<Integer> founders = new ArrayList<>();
        for (int left = in.count(1); left > 0; left--) {
            founders.add(in.varint(Integer.MAX_VALUE));
        }
        return new Replicas(founders, readMembers(in), readMembers(in), in.varint(), in.bool());
    }

    private static List<Member> readMembers(BytesReader in) throws ProtocolException {
        List<Member> members = new ArrayList<>();
        for (int left = in.count(2); left > 0; left--) {
            members.add(new Member(in.varint(Integer.MAX_VALUE), in.varint()));
        }
        return members;
    }
}
