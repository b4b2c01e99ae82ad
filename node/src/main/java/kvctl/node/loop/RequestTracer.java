package kvctl.node.loop;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import kvctl.node.core.Core;
import kvctl.node.core.PendingRequest;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Way;
import kvctl.raft.RaftStatus;

/**
 * Notes when the requests that somebody wants to have explained get on, by looking at their groups between the parts of a
 * turn. While there are none it looks at nothing. One thread uses it: the node's loop.
 */
final class RequestTracer {
    /** The parts of a turn, at whose ends it looks. */
    enum Part {
        /** Messages of other nodes were taken. */
        HEARD,
        /** What may go before the disk has left for them. */
        SENT,
        /** The turn's entries are durable. */
        SAVED,
        /** What is committed was applied, and has its answers. */
        APPLIED,
        /** The answers are about to leave. */
        ANSWERED
    }

    /** Ways that are remembered: the newest. */
    private static final int MOST = 64;

    /** So long a follower may take to get an entry that was answered long ago. */
    private static final long LONGEST_NS = 60_000_000_000L;

    private final Core core;
    private final ArrayDeque<Watched> known = new ArrayDeque<>();
    private final List<Watched> open = new ArrayList<>();

    RequestTracer(Core core) {
        this.core = core;
    }

    /** Passes the request on to the core, and watches it from now on unless it is a write that is refused at once. */
    void take(PendingRequest pending, long realMs, long nowMs) {
        Request request = pending.request();
        boolean writes = request instanceof Request.Write;
        Watched watched = new Watched(pending, core.groupOf(request.key()));
        watched.note("taken", 0, System.nanoTime());
        core.take(pending.through(watched), realMs, nowMs);
        if (watched.door == null && writes || !core.groups().contains(watched.groupId)) {
            return;
        }
        if (known.size() == MOST) {
            open.remove(known.remove());
        }
        RaftStatus status = core.status(watched.groupId);
        watched.index = writes ? status.lastLogIndex() : 0;
        watched.term = status.currentTerm();
        known.add(watched);
        open.add(watched);
    }

    void after(Part part) {
        if (!open.isEmpty()) {
            long nowNs = System.nanoTime();
            open.removeIf(each ->
                    !core.groups().contains(each.groupId) || each.isOver(part, core.status(each.groupId), nowNs));
        }
    }

    /** The way of the newest request with this id. */
    Way of(long wayId) {
        for (Iterator<Watched> newest = known.descendingIterator(); newest.hasNext(); ) {
            Watched each = newest.next();
            if (each.wayId == wayId) {
                return new Way(each.groupId, each.index, each.term, each.steps);
            }
        }
        return Way.UNKNOWN;
    }

    /** One request, and the door through which its answer passes. */
    private static final class Watched implements PendingRequest.ResponseSink {
        private final long wayId;
        private final int groupId;
        private final long sinceNs;
        private final List<Way.Step> steps = new ArrayList<>();

        /** Of its entry; 0: it is a read. */
        private long index;

        private long term;

        /** Null once it is answered. */
        private PendingRequest.ResponseSink door;

        private boolean hasLeft;
        private long heardNs;
        private long savedNs;

        Watched(PendingRequest pending, int groupId) {
            this.door = pending.door();
            this.wayId = pending.wayId();
            this.groupId = groupId;
            this.sinceNs = pending.sinceNs();
        }

        @Override
        public void answer(PendingRequest pending, Response response) {
            door.answer(pending, response);
            door = null;
        }

        @Override
        public boolean isFull() {
            return door.isFull();
        }

        private void note(String kind, int nodeId, long nowNs) {
            steps.add(new Way.Step(kind, nodeId, Math.max(0, nowNs - sinceNs) / 1_000));
        }

        private boolean knows(String kind, int nodeId) {
            return steps.stream().anyMatch(step -> step.kind().equals(kind) && step.nodeId() == nodeId);
        }

        private void noteFirst(String kind, int nodeId, long nowNs) {
            if (!knows(kind, nodeId)) {
                note(kind, nodeId, nowNs);
            }
        }

        /** Notes what has changed; true once nothing more will. */
        boolean isOver(Part part, RaftStatus status, long nowNs) {
            boolean answered = door == null && !hasLeft;
            boolean leads = status.role() == RaftStatus.Role.LEADER && status.currentTerm() == term;
            switch (part) {
                case HEARD -> {
                    heardNs = nowNs;
                    if (index != 0 && leads) {
                        heard(status, nowNs);
                    }
                }
                case SENT -> {
                    boolean leaves = status.peers().stream().anyMatch(peer -> index == 0 || peer.nextIndex() > index);
                    if (door != null && leaves) {
                        noteFirst("sent", 0, nowNs);
                    }
                }
                case SAVED -> {
                    savedNs = nowNs;
                    if (index != 0) {
                        noteFirst("saved", 0, nowNs);
                    }
                }
                case APPLIED -> {
                    if (answered) {
                        applied(status, nowNs);
                    }
                }
                case ANSWERED -> {
                    if (answered) {
                        note(index == 0 || leads || knows("applied", 0) ? "answered" : "steps-down", 0, nowNs);
                        hasLeft = true;
                    }
                    return hasLeft && isComplete(status, leads) || nowNs - sinceNs > LONGEST_NS;
                }
            }
            return false;
        }

        private void heard(RaftStatus status, long nowNs) {
            for (RaftStatus.Peer peer : status.peers()) {
                if (peer.matchIndex() >= index) {
                    noteFirst("has", peer.nodeId(), nowNs);
                }
            }
            if (status.commitIndex() >= index) {
                noteFirst("committed", 0, nowNs);
            }
        }

        private void applied(RaftStatus status, long nowNs) {
            if (index == 0) {
                if (knows("sent", 0) && heardNs != 0) {
                    note("confirmed", 0, heardNs);
                }
                note("read", 0, nowNs);
            } else if (status.lastApplied() >= index) {
                noteFirst("committed", 0, savedNs); // By this node's own copy.
                note("applied", 0, nowNs);
            }
        }

        private boolean isComplete(RaftStatus status, boolean leads) {
            return index == 0
                    || !leads
                    || knows("committed", 0) && status.peers().stream().allMatch(peer -> knows("has", peer.nodeId()));
        }
    }
}
