package kvctl.sim;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.random.RandomGenerator;
import kvctl.raft.Entry;
import kvctl.raft.HardState;
import kvctl.raft.Invariant;
import kvctl.raft.Members;
import kvctl.raft.StateMachine;
import kvctl.raft.Store;

/**
 * The simulated disk of one node. A write starts with {@link #save}, is in flight for {@link #nextLatencyUs}, and
 * becomes durable at {@link #completeSave}. A crash during that time keeps, loses or tears the write. A torn commit
 * would be detected by its checksum and discarded, so it is treated as lost. A crash can also lose any suffix of the
 * {@link #apply} commits made since the last durable save.
 *
 * <p>After a crash, the disk may also be rolled back by several durable commits. Like the real store, it then still has
 * the latest hard state, which is kept separately from the data, and reports its replicas as recovering (HAZARDS D4).
 */
public final class SimDisk implements Store {
    /** The maximum number of durable commits that a rollback can undo. */
    private static final int HISTORY = 12;

    /** Thrown when a simulated write fails. The caller cannot know whether the data reached the disk (HAZARDS D8). */
    public static final class Failure extends UncheckedIOException {
        Failure(int nodeId) {
            super("simulated write error on the disk of S" + nodeId, new IOException("EIO"));
        }
    }

    /**
     * Receives a callback when a write starts, when log entries become durable, and when a replica finishes recovering.
     */
    interface Watcher {
        void saving(int groupId, int nodeId, DiskImage.Change change);

        void durable(int groupId, int nodeId, List<Entry> entries);

        void recovered(int groupId, int nodeId);
    }

    /** The state in which a disk is found after a crash. */
    public enum Comeback {
        /** All durable commits are still on the disk. */
        WHOLE,
        /**
         * Some durable commits are lost, but the separately stored hard state and the marker that reveals the rollback
         * survive (HAZARDS D4).
         */
        ROLLED_BACK,
        /** The disk is empty, so a node started on it has a new replica id (HAZARDS D11). */
        WIPED,
        /**
         * Some durable commits are lost and the node cannot detect it. No correct system survives this; it exists to
         * test the invariant checks.
         */
        ROLLED_BACK_UNNOTICED
    }

    private final int nodeId;
    private final RandomGenerator random;
    private final Watcher watcher;

    /**
     * Three views of the disk: before the oldest commit in {@code commits}, as of the last durable commit, and as the
     * running process sees it.
     */
    private final DiskImage old = new DiskImage();

    private final DiskImage durable = new DiskImage();
    private final DiskImage current = new DiskImage();
    /** The commits made after {@link #oldest}. The first {@link #durableCommits} of them are durable. */
    private final ArrayList<List<DiskImage.Change>> commits = new ArrayList<>();

    private int durableCommits;
    private boolean saving;
    private final TreeMap<Integer, HardState> fence = new TreeMap<>();
    private final TreeSet<Integer> forgetful = new TreeSet<>();
    private final TreeSet<Integer> recovering = new TreeSet<>();
    private List<DiskImage.Change> applying;

    private long latencyMinUs = 100;
    private long latencyMeanUs = 300;
    private int failingWrite;
    private long saves;
    /** The replica id of the replicas on this disk; 0 if they are initial members of their groups. */
    private int replica;

    SimDisk(int nodeId, RandomGenerator random, Watcher watcher) {
        this.nodeId = nodeId;
        this.random = random;
        this.watcher = watcher;
    }

    // --- contents ---

    /** Returns the number of saves that have become durable. */
    public long saves() {
        return saves;
    }

    /** Returns the size in bytes of a group's durable log and hard state, excluding the state machine. */
    public long raftBytes(int groupId) {
        long size = 16;
        for (Entry entry : durable.group(groupId).entries) {
            size += entry.sizeBytes();
        }
        return size;
    }

    /** Returns a group's data as the running process sees it, including a save that is still in flight. */
    DiskImage.Group current(int groupId) {
        return current.group(groupId);
    }

    /** Returns the part of a group's data that is guaranteed to survive a crash now. */
    DiskImage.Group durable(int groupId) {
        return durable.group(groupId);
    }

    /**
     * Assigns a new replica id, which marks the replicas on this disk as joining existing groups rather than being
     * initial members.
     */
    void joins() {
        replica++;
    }

    /** Returns the replica id of the replicas on this disk; see {@link Restored#replica}. */
    int replica() {
        return replica;
    }

    boolean forgetful(int groupId) {
        return forgetful.contains(groupId) && !recovering.contains(groupId);
    }

    /** Returns true from the time of a rollback until the replica's recovery has been saved durably. */
    boolean everForgetful(int groupId) {
        return forgetful.contains(groupId);
    }

    // --- faults ---

    /** Sets the latency of a save to {@code minUs} plus an exponentially distributed time with mean {@code meanUs}. */
    public void latency(long minUs, long meanUs) {
        latencyMinUs = minUs;
        latencyMeanUs = meanUs;
    }

    /** Makes the {@code n}-th write from now fail. A value of 0 cancels a pending failure. */
    public void failWrite(int n) {
        failingWrite = n;
    }

    /** Stores a hard state and log entries on the disk before its node starts, for scripted tests. */
    public void preload(int groupId, HardState hardState, List<Entry> entries) {
        DiskImage.Change change = new DiskImage.Change(groupId, hardState, null, entries, null, null);
        for (DiskImage image : List.of(old, durable, current)) {
            image.redo(List.of(change));
        }
        fence.put(groupId, hardState);
        watcher.durable(groupId, nodeId, entries);
    }

    // --- Store implementation ---

    @Override
    public Restored restore(int groupId) {
        DiskImage.Group group = current.group(groupId);
        HardState promised = later(group.hardState, fence.getOrDefault(groupId, HardState.INITIAL));
        group.hardState = promised;
        durable.group(groupId).hardState = promised;
        fence.put(groupId, promised);
        return new Restored(
                group.hardState, group.start, List.copyOf(group.entries), forgetful.contains(groupId), replica, 0);
    }

    private static HardState later(HardState a, HardState b) {
        if (a.currentTerm() != b.currentTerm()) {
            return a.currentTerm() > b.currentTerm() ? a : b;
        }
        return a.votedFor() != HardState.NOBODY ? a : b;
    }

    @Override
    public void recovered(int groupId) {
        Invariant.check(forgetful.contains(groupId), "only a forgetful replica recovers");
        recovering.add(groupId);
        watcher.recovered(groupId, nodeId);
    }

    @Override
    public void save(List<Save> changes) {
        Invariant.check(!saving, "one save at a time");
        List<DiskImage.Change> commit = new ArrayList<>();
        for (Save save : changes) {
            DiskImage.Change installed = save.install() == null ? null : installed(save.install());
            commit.add(new DiskImage.Change(
                    save.groupId(),
                    save.hardState(),
                    save.logStart(),
                    List.copyOf(save.entries()),
                    installed == null ? null : installed.state(),
                    installed == null ? null : installed.members()));
        }
        for (DiskImage.Change change : commit) {
            watcher.saving(change.groupId(), nodeId, change);
        }
        saving = true;
        current.redo(commit);
        commits.add(commit);
        mayFail();
    }

    private DiskImage.Change installed(StateMachine.Sink sink) {
        List<DiskImage.Change> written = new ArrayList<>();
        applying = written;
        sink.install();
        applying = null;
        return written.get(0);
    }

    @Override
    public void apply(Runnable effects) {
        List<DiskImage.Change> commit = new ArrayList<>();
        applying = commit;
        effects.run();
        applying = null;
        current.redo(commit);
        commits.add(commit);
        mayFail();
    }

    /**
     * Adds a state machine update to the current transaction. Must be called from within {@link #apply} or
     * {@link #save}.
     *
     * @param members the new membership, or null if it is unchanged
     */
    void write(int groupId, SimMachine.State state, Members members) {
        Invariant.check(applying != null, "state changes inside a transaction");
        applying.add(new DiskImage.Change(groupId, null, null, List.of(), state, members));
    }

    @Override
    public void members(int groupId, Members members) {
        write(groupId, null, members);
    }

    @Override
    public Members members(int groupId) {
        return current.group(groupId).members;
    }

    SimMachine.State state(int groupId) {
        return current.group(groupId).state;
    }

    @Override
    public void close() {
        // There is nothing to release, and the contents must remain for the next start.
    }

    private void mayFail() {
        if (failingWrite > 0 && --failingWrite == 0) {
            throw new Failure(nodeId);
        }
    }

    // --- write completion and crashes ---

    boolean saving() {
        return saving;
    }

    long latencyUs() {
        return latencyMinUs + Simulation.exponential(random, latencyMeanUs);
    }

    /** Completes the in-flight save, which makes it and all earlier commits durable. */
    void completed() {
        Invariant.check(saving, "a save is on its way");
        saving = false;
        saves++;
        List<DiskImage.Change> last = commits.get(commits.size() - 1);
        while (durableCommits < commits.size()) {
            durable.redo(commits.get(durableCommits++));
        }
        for (DiskImage.Change change : last) {
            if (change.hardState() != null) {
                fence.put(change.groupId(), change.hardState());
            }
            watcher.durable(change.groupId(), nodeId, change.entries());
        }
        forgetful.removeAll(recovering);
        recovering.clear();
        while (durableCommits > HISTORY) {
            old.redo(commits.remove(0));
            durableCommits--;
        }
    }

    /**
     * Simulates a process crash by deciding which commits remain on the disk. Returns a description of the outcome for
     * the trace.
     */
    String crash(Comeback comeback) {
        int survivors = durableCommits + random.nextInt(commits.size() - durableCommits + 1);
        String inFlight =
                saving ? (survivors == commits.size() ? "kept" : random.nextBoolean() ? "lost" : "torn") : "none";
        saving = false;
        recovering.clear();
        if (comeback != Comeback.WHOLE && durableCommits > 0) {
            int undone = 1 + random.nextInt(durableCommits);
            survivors = durableCommits - undone;
        }
        if (comeback == Comeback.ROLLED_BACK && survivors < durableCommits) {
            forgetful.addAll(durable.groupIds());
        }
        if (comeback == Comeback.WIPED) {
            wipe();
            return "disk wiped";
        }
        boolean rolledBack = survivors < durableCommits;
        commits.subList(survivors, commits.size()).clear();
        for (int i = durableCommits; i < commits.size(); i++) {
            for (DiskImage.Change change : commits.get(i)) {
                watcher.durable(change.groupId(), nodeId, change.entries());
            }
        }
        durable.copyFrom(old);
        commits.forEach(durable::redo);
        durableCommits = commits.size();
        current.copyFrom(durable);
        if (rolledBack && comeback == Comeback.ROLLED_BACK_UNNOTICED) {
            fence.clear();
        }
        return "write on its way: " + inFlight + (rolledBack ? ", disk rolled back" : "");
    }

    private void wipe() {
        DiskImage nothing = new DiskImage();
        List.of(old, durable, current).forEach(image -> image.copyFrom(nothing));
        commits.clear();
        durableCommits = 0;
        fence.clear();
        forgetful.clear();
        replica++;
    }
}
