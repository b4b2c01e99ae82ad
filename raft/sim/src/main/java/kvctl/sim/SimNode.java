package kvctl.sim;

import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import kvctl.raft.Members;
import kvctl.raft.MembershipRisk;
import kvctl.raft.Message;
import kvctl.raft.MultiRaft;
import kvctl.raft.Outbox;
import kvctl.raft.RaftStatus;
import org.jspecify.annotations.Nullable;

/** A simulated node that runs the production {@link MultiRaft} event loop over a simulated network and disk. */
public final class SimNode extends SimProcess {
    /** Creates the replicas of a node each time its process starts. */
    interface ReplicaInitializer {
        void initialize(SimNode node, MultiRaft multiRaft, long nowMs);
    }

    /** Receives a callback after each step of a node's event loop, and when a disk error crashes the node. */
    interface EventLoopListener {
        void afterEventLoopStep(SimNode node);

        /** Called when an iteration is complete, so that all of its changes have been saved. */
        void afterIteration(SimNode node);

        void onDiskFailed(SimNode node);
    }

    private final SimDisk disk;
    private final Outbox outbox;
    private final ReplicaInitializer initializer;
    private final EventLoopListener listener;
    private final TreeMap<Integer, SimStateMachine> stateMachines = new TreeMap<>();
    private @Nullable MultiRaft multiRaft;
    private Outbox messageObserver = (groupId, to, message) -> {};

    SimNode(
            int nodeId,
            Simulation simulation,
            SimDisk disk,
            Outbox outbox,
            ReplicaInitializer initializer,
            EventLoopListener listener) {
        super(simulation, nodeId, "S" + nodeId);
        this.disk = disk;
        this.outbox = outbox;
        this.initializer = initializer;
        this.listener = listener;
    }

    public SimDisk disk() {
        return disk;
    }

    /** Returns the status of this node's replica of a group. The node must be up. */
    public RaftStatus status(int groupId) {
        return multiRaft.replicaStatus(groupId);
    }

    /** Returns this node's replicas, for inspection only. The node must be up. */
    public @Nullable MultiRaft replicas() {
        return multiRaft;
    }

    /** Sets an observer that sees every outgoing message before it is passed to the network. */
    public void setMessageObserver(Outbox observer) {
        messageObserver = observer;
    }

    /** Returns the risks of changing a group's membership to {@code next}; see {@link MultiRaft#assessMembershipRisks}. */
    Set<MembershipRisk> assessMembershipRisks(int groupId, Members next) {
        return multiRaft.assessMembershipRisks(groupId, members -> next, nowMs());
    }

    /** Returns the state machine that was created for a group when the node last started. */
    public SimStateMachine stateMachine(int groupId) {
        return stateMachines.get(groupId);
    }

    Map<Integer, SimStateMachine> stateMachines() {
        return stateMachines;
    }

    @Override
    public void start() {
        beginStartup();
        stateMachines.clear();
        multiRaft = new MultiRaft(nodeId(), disk, (groupId, to, message) -> {
            messageObserver.send(groupId, to, message);
            outbox.send(groupId, to, message);
        });
        initializer.initialize(this, multiRaft, nowMs());
        finishStartup();
    }

    /** Kills the process and leaves the disk in the state specified by {@code diskOutcome}. */
    void crash(SimDisk.CrashOutcome diskOutcome) {
        multiRaft = null;
        terminate("crash; " + disk.crash(diskOutcome));
    }

    void receive(int groupId, int from, Message message) {
        if (!isInboxFull()) {
            enqueueInput(nowMs -> multiRaft.receive(groupId, from, message, nowMs));
        }
    }

    /** Runs a client request in the next event-loop iteration. The request is dropped if the process is down. */
    public void submitClientRequest(Consumer<MultiRaft> request) {
        enqueueInput(nowMs -> request.accept(multiRaft));
    }

    @Override
    protected void runIteration() {
        try {
            processInputs(nowMs());
            multiRaft.tickAndCollectSaves(nowMs());
            multiRaft.save();
        } catch (SimDisk.WriteFailedException failure) {
            handleDiskFailure();
            return;
        }
        if (!disk.isSaveInFlight()) {
            finishIteration();
            return;
        }
        listener.afterEventLoopStep(this);
        awaitDisk(disk.nextLatencyUs(), disk::completeSave, this::finishIteration);
    }

    private void finishIteration() {
        markIdle();
        try {
            multiRaft.finishIteration(nowMs());
        } catch (SimDisk.WriteFailedException failure) {
            handleDiskFailure();
            return;
        }
        listener.afterEventLoopStep(this);
        listener.afterIteration(this);
        sleepUntil(multiRaft.nextDeadlineMs());
    }

    private void handleDiskFailure() {
        // Entries committed and applied in this iteration may have reached the disk, so the invariant checker must see
        // them.
        listener.afterEventLoopStep(this);
        crash(SimDisk.CrashOutcome.INTACT);
        listener.onDiskFailed(this);
    }
}
