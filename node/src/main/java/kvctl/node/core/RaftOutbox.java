package kvctl.node.core;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.IntPredicate;
import kvctl.node.control.DiskSpaceTracker;
import kvctl.node.flow.BackgroundBudget;
import kvctl.node.flow.CopyPacer;
import kvctl.node.flow.JobProgressMonitor;
import kvctl.node.flow.JobProgressMonitor.Progress;
import kvctl.node.flow.JobProgressMonitor.Writers;
import kvctl.node.flow.ReplicationWindow;
import kvctl.raft.Message;
import kvctl.raft.Outbox;

/** Passes Raft's messages to the transport, and applies flow control. Only the node's event loop thread uses this class. */
final class RaftOutbox implements Outbox {
    private final Outbox transport;
    private final DiskSpaceTracker watermarks;
    private final CopyPacer pacer;
    private final ReplicationWindow window;
    private final IntPredicate isSlowPeer;

    /** The peers that keep falling behind. Their copies never end, so these get only short slices of the event loop. */
    private final Set<Integer> unsteadyPeers = new HashSet<>();

    private Outbox observer = (groupId, to, message) -> {};

    RaftOutbox(
            Outbox transport,
            DiskSpaceTracker watermarks,
            CopyPacer pacer,
            ReplicationWindow window,
            IntPredicate isSlowPeer) {
        this.transport = transport;
        this.watermarks = watermarks;
        this.pacer = pacer;
        this.window = window;
        this.isSlowPeer = isSlowPeer;
    }

    /** Sets an observer that sees each message before it is sent. */
    void setObserver(Outbox newObserver) {
        observer = newObserver;
    }

    @Override
    public void send(int groupId, int to, Message message) {
        send(groupId, to, message, false);
    }

    @Override
    public void sendDeferrable(int groupId, int to, Message message) {
        send(groupId, to, message, true);
    }

    /**
     * Sends a Raft message unless the recipient has no disk space for it. Raft treats such a drop like any other
     * message loss (HAZARDS D12).
     */
    private void send(int groupId, int to, Message message, boolean isDeferrable) {
        if (watermarks.shouldSendRaftMessage(to, message)) {
            observer.send(groupId, to, message);
            long bytes = message.payloadBytes();
            if (pacer.shouldMeasure(to, bytes)) {
                pacer.sendAndMeasure(to, bytes, () -> passToTransport(groupId, to, message, isDeferrable));
            } else {
                passToTransport(groupId, to, message, isDeferrable);
            }
        }
    }

    private void passToTransport(int groupId, int to, Message message, boolean isDeferrable) {
        if (isDeferrable) {
            transport.sendDeferrable(groupId, to, message);
        } else {
            transport.send(groupId, to, message);
        }
    }

    @Override
    public int pieceBytes(int to, int usualBytes, int maxBytes) {
        int wantedBytes = unsteadyPeers.contains(to)
                ? Math.min(usualBytes, BackgroundBudget.SLICE_BYTES)
                : CopyPacer.bytesForDistance(pacer.roundTripMs(to), usualBytes, maxBytes);
        return Math.min(pacer.maxPieceBytes(to, 1), wantedBytes);
    }

    @Override
    public boolean tryStartPiece(int groupId, int to) {
        List<Integer> copy = List.of(groupId, to);
        return pacer.tryStartPiece(copy, to)
                && (!unsteadyPeers.contains(to) || pacer.budget().tryStartSlice(copy));
    }

    @Override
    public boolean tryStartSnapshotChunk(int groupId, int to) {
        return unsteadyPeers.contains(to)
                ? tryStartPiece(groupId, to)
                : pacer.tryStartBackgroundPiece(List.of(groupId, to), to);
    }

    @Override
    public void chargePiece(int to, long bytes, boolean isMissedByVoter) {
        if (!canStoreEntries(to)) {
            return; // A piece for a full node is dropped, and must not hold up the other copies.
        }
        if (isMissedByVoter) {
            pacer.chargeMissedEntries(to, bytes);
        } else {
            pacer.chargePiece(to, bytes);
        }
    }

    /**
     * Writers are not slowed for a follower whose own disk or link is the obstacle. A follower that would fall behind
     * again does not get a larger share of the event loop either.
     */
    @Override
    public void onCopyProgress(int groupId, int to, long confirmedBytes, long appendedBytes, boolean isSteady) {
        JobProgressMonitor jobs = pacer.budget().progress();
        List<Integer> copy = List.of(groupId, to);
        if (isSteady) {
            unsteadyPeers.remove(to);
            boolean isHealthy = isWorthWaitingFor(to) && !pacer.isOnlyNarrowLink(to);
            jobs.report(
                    copy, new Progress(0, confirmedBytes, appendedBytes), isHealthy ? Writers.ofGroup(groupId) : null);
        } else {
            unsteadyPeers.add(to);
            jobs.forget(copy);
        }
    }

    @Override
    public int reserveEntryBytes(int groupId, int to, long bytesInFlight, int maxBytes) {
        return window.reserve(groupId, to, bytesInFlight, maxBytes);
    }

    @Override
    public long capacityBytes(int to) {
        return transport.capacityBytes(to);
    }

    @Override
    public boolean canStoreEntries(int nodeId) {
        return watermarks.freeSpaceLevelOf(nodeId) != DiskSpaceTracker.Level.NONE;
    }

    @Override
    public boolean isWorthWaitingFor(int peerId) {
        return canStoreEntries(peerId) && !isSlowPeer.test(peerId);
    }
}
