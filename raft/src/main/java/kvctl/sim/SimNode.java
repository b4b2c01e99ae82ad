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

/** A simulated node that runs the production {@link MultiRaft} event loop over a simulated network and disk. */
public final class SimNode extends SimProcess {
    /** Creates the replicas of a node each time its process starts. */
    interface Program {
        void start(SimNode node, MultiRaft turn, long nowMs);
    }

    /** Receives a callback after each step of a node's event loop, and when a disk error crashes the node. */
    interface Watcher {
        void stepped(SimNode node);

        void diskFailed(SimNode node);
    }

    private final SimDisk disk;
    private final Outbox outbox;
    private final Program program;
    private final Watcher watcher;
    private final TreeMap<Integer, SimMachine> machines = new TreeMap<>();
    private MultiRaft turn;
    private Outbox witness = (groupId, to, message) -> {};

    SimNode(int nodeId, Simulation simulation, SimDisk disk, Outbox outbox, Program program, Watcher watcher) {
        super(simulation, nodeId, "S" + nodeId);
        this.disk = disk;
        this.outbox = outbox;
        this.program = program;
        this.watcher = watcher;
    }

    public SimDisk disk() {
        return disk;
    }

    /** Returns the status of this node's replica of a group. The node must be up. */
    public RaftStatus status(int groupId) {
        return turn.status(groupId);
    }

    /** Returns this node's replicas, for inspection only. The node must be up. */
    public MultiRaft replicas() {
        return turn;
    }

    /** Sets an observer that sees every outgoing message before it is passed to the network. */
    public void show(Outbox newWitness) {
        witness = newWitness;
    }

    /** Returns the risks of changing a group's membership to {@code next}; see {@link MultiRaft#risks}. */
    Set<MembershipRisk> risks(int groupId, Members next) {
        return turn.risks(groupId, members -> next, nowMs());
    }

    /** Returns the state machine that was created for a group when the node last started. */
    public SimMachine machine(int groupId) {
        return machines.get(groupId);
    }

    Map<Integer, SimMachine> machines() {
        return machines;
    }

    @Override
    public void start() {
        begin();
        machines.clear();
        turn = new MultiRaft(nodeId(), disk, (groupId, to, message) -> {
            witness.send(groupId, to, message);
            outbox.send(groupId, to, message);
        });
        program.start(this, turn, nowMs());
        begun();
    }

    /** Kills the process and leaves the disk in the state specified by {@code diskOutcome}. */
    void crash(SimDisk.Comeback comeback) {
        turn = null;
        end("crash; " + disk.crash(comeback));
    }

    /** Stops the process gracefully: pending requests are completed and no write is torn. */
    void stop() {
        turn.stop();
        crash(SimDisk.Comeback.WHOLE);
    }

    void receive(int groupId, int from, Message message) {
        if (!isFull()) {
            input(nowMs -> turn.receive(groupId, from, message, nowMs));
        }
    }

    /** Runs a client request in the next event-loop iteration. The request is dropped if the process is down. */
    public void execute(Consumer<MultiRaft> request) {
        input(nowMs -> request.accept(turn));
    }

    @Override
    protected void turn() {
        try {
            takeInputs(nowMs());
            turn.prepare(nowMs());
            turn.save();
        } catch (SimDisk.Failure failure) {
            diskFailed();
            return;
        }
        if (!disk.saving()) {
            finish();
            return;
        }
        watcher.stepped(this);
        await(disk.latencyUs(), disk::completed, this::finish);
    }

    private void finish() {
        turnEnds();
        try {
            turn.finish(nowMs());
        } catch (SimDisk.Failure failure) {
            diskFailed();
            return;
        }
        watcher.stepped(this);
        sleepUntil(turn.nextDeadlineMs());
    }

    private void diskFailed() {
        // Entries committed and applied in this iteration may have reached the disk, so the checker must see them.
        watcher.stepped(this);
        crash(SimDisk.Comeback.WHOLE);
        watcher.diskFailed(this);
    }
}
