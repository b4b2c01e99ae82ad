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
 * Records the progress of requests for which the client asked for a trace. It inspects the Raft state of their groups
 * between the phases of an event-loop iteration, and does no work while no request is being traced. Only the node's
 * event loop thread uses this class.
 */
final class RequestTracer {
    /** The phases of an event-loop iteration. The tracer inspects the Raft state at the end of each phase. */
    enum Part {
        /** The messages from other nodes have been processed. */
        HEARD,
        /** The messages that need not wait for the disk write have been sent. */
        SENT,
        /** The log entries of this iteration are durable. */
        SAVED,
        /** Committed entries have been applied, and their responses have been created. */
        APPLIED,
        /** The responses are about to be flushed to clients. */
        ANSWERED
    }

    /** The number of most recent traces that are retained. */
    private static final int MOST = 64;

    /**
     * The maximum duration of a trace. A trace continues after the response, while slow followers are still replicating
     * the entry.
     */
    private static final long LONGEST_NS = 60_000_000_000L;

    private final Core core;
    private final ArrayDeque<Watched> known = new ArrayDeque<>();
    private final List<Watched> open = new ArrayList<>();

    RequestTracer(Core core) {
        this.core = core;
    }

    /** Passes the request to the core and starts tracing it, unless it is a write that is rejected immediately. */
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

    /** Returns the trace of the most recent request with this trace id, or {@link Way#UNKNOWN} if none is retained. */
    Way of(long wayId) {
        for (Iterator<Watched> newest = known.descendingIterator(); newest.hasNext(); ) {
            Watched each = newest.next();
            if (each.wayId == wayId) {
                return new Way(each.groupId, each.index, each.term, each.steps);
            }
        }
        return Way.UNKNOWN;
    }

    /** The trace of one request. It also wraps the request's response sink in order to detect the response. */
    private static final class Watched implements PendingRequest.ResponseSink {
        private final long wayId;
        private final int groupId;
        private final long sinceNs;
        private final List<Way.Step> steps = new ArrayList<>();

        /** The log index of the request's entry, or 0 if the request is a read. */
        private long index;

        private long term;

        /** The original response sink, or null once the response has been delivered. */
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

        /** Records the steps that the request completed in this phase, and returns true once the trace is finished. */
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
                // If not recorded yet, the leader's own disk write completed the quorum.
                noteFirst("committed", 0, savedNs);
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
