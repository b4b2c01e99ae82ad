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
import kvctl.raft.RaftStore;
import kvctl.raft.StateMachine;
import org.jspecify.annotations.Nullable;

/**
 * The simulated disk of one node. A write starts with {@link #save}, is in flight for {@link #nextLatencyUs}, and
 * becomes durable at {@link #completeSave}. A crash during that time keeps, loses or tears the write. A torn commit
 * would be detected by its checksum and discarded, so it is treated as lost. A crash can also lose any suffix of the
 * {@link #applyAtomically} commits made since the last durable save.
 *
 * <p>After a crash, the disk may also be rolled back by several durable commits. Like the real store, it then still has
 * the latest hard state, which is kept separately from the data, and reports its replicas as recovering (HAZARDS D4).
 */
public final class SimDisk implements RaftStore {
    /** The maximum number of durable disk transactions that a simulated disk rollback can undo. */
    private static final int MAX_ROLLBACK_COMMITS = 12;

    /** Thrown when a simulated write fails. The caller cannot know whether the data reached the disk (HAZARDS D8). */
    public static final class WriteFailedException extends UncheckedIOException {
        WriteFailedException(int nodeId) {
            super("simulated write error on the disk of S" + nodeId, new IOException("EIO"));
        }
    }

    /**
     * Receives a callback when a write starts, when log entries become durable, and when a replica finishes recovering.
     */
    interface DiskEventListener {
        void onSaveStarting(int groupId, int nodeId, DiskImage.GroupDiskWrite change);

        void onEntriesDurable(int groupId, int nodeId, List<Entry> entries);

        void onReplicaRecovered(int groupId, int nodeId);
    }

    /** The state in which a disk is found after a crash. */
    public enum CrashOutcome {
        /** All writes that had become durable are still on the disk after the crash. */
        INTACT,
        /**
         * Some durable writes are lost in the crash, but the separately stored hard state and the marker that reveals
         * the rollback survive (HAZARDS D4).
         */
        ROLLED_BACK,
        /** The disk is empty, so a node started on it has a new replica id (HAZARDS D11). */
        WIPED,
        /**
         * Some durable writes are lost in the crash and the node cannot detect the loss. No correct system survives
         * this; it exists to test the invariant checks.
         */
        ROLLED_BACK_UNDETECTED
    }

    private final int nodeId;
    private final RandomGenerator random;
    private final DiskEventListener listener;

    /**
     * Three views of the disk: before the oldest commit in {@code commits}, as of the last durable commit, and as the
     * running process sees it.
     */
    private final DiskImage oldest = new DiskImage();

    private final DiskImage durable = new DiskImage();
    private final DiskImage current = new DiskImage();
    /**
     * The disk transactions committed after the image {@link #oldest}. The first {@link #durableCommits} of them are
     * durable.
     */
    private final ArrayList<List<DiskImage.GroupDiskWrite>> commits = new ArrayList<>();

    private int durableCommits;
    private boolean saveInFlight;
    private final TreeMap<Integer, HardState> latestHardStates = new TreeMap<>();
    private final TreeSet<Integer> rolledBackGroups = new TreeSet<>();
    private final TreeSet<Integer> recoveredButUnsaved = new TreeSet<>();
    private @Nullable List<DiskImage.GroupDiskWrite> openTransaction;

    private long latencyMinUs = 100;
    private long latencyMeanUs = 300;
    private int writesUntilFailure;
    /** The replica id of the replicas on this disk; 0 if they are initial members of their groups. */
    private int replicaId;

    SimDisk(int nodeId, RandomGenerator random, DiskEventListener listener) {
        this.nodeId = nodeId;
        this.random = random;
        this.listener = listener;
    }

    // --- accessors for the disk's contents ---

    /** Returns the size in bytes of a group's durable log and hard state, excluding the state machine. */
    public long raftStateBytes(int groupId) {
        long size = 16;
        for (Entry entry : durable.group(groupId).entries) {
            size += entry.sizeBytes();
        }
        return size;
    }

    /** Returns a group's data as the running process sees it, including a save that is still in flight. */
    DiskImage.GroupDiskState currentState(int groupId) {
        return current.group(groupId);
    }

    /** Returns the part of a group's data that is guaranteed to survive a crash now. */
    DiskImage.GroupDiskState durableState(int groupId) {
        return durable.group(groupId);
    }

    /**
     * Assigns a new replica id, which marks the replicas on this disk as joining existing groups rather than being
     * initial members.
     */
    void assignNewReplicaId() {
        replicaId++;
    }

    /** Returns the replica id of the replicas on this disk; see {@link RestoredState#replicaId}. */
    int replicaId() {
        return replicaId;
    }

    boolean isRecovering(int groupId) {
        return rolledBackGroups.contains(groupId) && !recoveredButUnsaved.contains(groupId);
    }

    /** Returns true from the time of a disk rollback until the end of the replica's recovery has been saved durably. */
    boolean hasDurableRecoveryFlag(int groupId) {
        return rolledBackGroups.contains(groupId);
    }

    // --- faults ---

    /** Sets the latency of a save to {@code minUs} plus an exponentially distributed time with mean {@code meanUs}. */
    public void setLatency(long minUs, long meanUs) {
        latencyMinUs = minUs;
        latencyMeanUs = meanUs;
    }

    /** Makes the {@code n}-th write from now fail. A value of 0 cancels a pending failure. */
    public void failNthWrite(int n) {
        writesUntilFailure = n;
    }

    /** Stores a hard state and log entries on the disk before its node starts, for scripted tests. */
    public void preloadRaftState(int groupId, HardState hardState, List<Entry> entries) {
        DiskImage.GroupDiskWrite change = new DiskImage.GroupDiskWrite(groupId, hardState, null, entries, null, null);
        for (DiskImage image : List.of(oldest, durable, current)) {
            image.applyDiskWrites(List.of(change));
        }
        latestHardStates.put(groupId, hardState);
        listener.onEntriesDurable(groupId, nodeId, entries);
    }

    // --- Store implementation ---

    @Override
    public RestoredState loadRaftState(int groupId) {
        DiskImage.GroupDiskState group = current.group(groupId);
        HardState hardState =
                pickNewerHardState(group.hardState, latestHardStates.getOrDefault(groupId, HardState.INITIAL));
        group.hardState = hardState;
        durable.group(groupId).hardState = hardState;
        latestHardStates.put(groupId, hardState);
        return new RestoredState(
                group.hardState,
                group.start,
                List.copyOf(group.entries),
                rolledBackGroups.contains(groupId),
                replicaId,
                0);
    }

    private static HardState pickNewerHardState(HardState a, HardState b) {
        if (a.currentTerm() != b.currentTerm()) {
            return a.currentTerm() > b.currentTerm() ? a : b;
        }
        return a.votedFor() != HardState.NO_NODE ? a : b;
    }

    @Override
    public void markReplicaRecovered(int groupId) {
        Invariant.check(rolledBackGroups.contains(groupId), "only a recovering replica can finish recovery");
        recoveredButUnsaved.add(groupId);
        listener.onReplicaRecovered(groupId, nodeId);
    }

    @Override
    public void save(List<RaftStateUpdate> changes) {
        Invariant.check(!saveInFlight, "only one save is in flight at a time");
        List<DiskImage.GroupDiskWrite> commit = new ArrayList<>();
        for (RaftStateUpdate save : changes) {
            DiskImage.GroupDiskWrite installed = save.snapshot() == null ? null : installSnapshot(save.snapshot());
            commit.add(new DiskImage.GroupDiskWrite(
                    save.groupId(),
                    save.hardState(),
                    save.logStart(),
                    List.copyOf(save.entries()),
                    installed == null ? null : installed.state(),
                    installed == null ? null : installed.members()));
        }
        for (DiskImage.GroupDiskWrite change : commit) {
            listener.onSaveStarting(change.groupId(), nodeId, change);
        }
        saveInFlight = true;
        current.applyDiskWrites(commit);
        commits.add(commit);
        maybeFailWrite();
    }

    private DiskImage.GroupDiskWrite installSnapshot(StateMachine.SnapshotSink sink) {
        List<DiskImage.GroupDiskWrite> written = new ArrayList<>();
        openTransaction = written;
        sink.install();
        openTransaction = null;
        return written.get(0);
    }

    @Override
    public void applyAtomically(Runnable effects) {
        List<DiskImage.GroupDiskWrite> commit = new ArrayList<>();
        openTransaction = commit;
        effects.run();
        openTransaction = null;
        current.applyDiskWrites(commit);
        commits.add(commit);
        maybeFailWrite();
    }

    /**
     * Adds a state machine update to the current transaction. Must be called from within {@link #applyAtomically} or
     * {@link #save}.
     *
     * @param members the new membership, or null if it is unchanged
     */
    void writeAppliedState(int groupId, SimStateMachine.@Nullable State state, @Nullable Members members) {
        Invariant.check(openTransaction != null, "state changes only inside a transaction");
        openTransaction.add(new DiskImage.GroupDiskWrite(groupId, null, null, List.of(), state, members));
    }

    @Override
    public void saveMembers(int groupId, Members members) {
        writeAppliedState(groupId, null, members);
    }

    @Override
    public @Nullable Members loadMembers(int groupId) {
        return current.group(groupId).members;
    }

    SimStateMachine.State appliedState(int groupId) {
        return current.group(groupId).state;
    }

    @Override
    public void close() {
        // A simulated disk holds no resources, and its contents must remain for the node's next start.
    }

    private void maybeFailWrite() {
        if (writesUntilFailure > 0 && --writesUntilFailure == 0) {
            throw new WriteFailedException(nodeId);
        }
    }

    // --- write completion and crashes ---

    boolean isSaveInFlight() {
        return saveInFlight;
    }

    long nextLatencyUs() {
        return latencyMinUs + Simulation.sampleExponential(random, latencyMeanUs);
    }

    /** Completes the in-flight save, which makes it and all earlier commits durable. */
    void completeSave() {
        Invariant.check(saveInFlight, "a save is in flight");
        saveInFlight = false;
        List<DiskImage.GroupDiskWrite> last = commits.getLast();
        while (durableCommits < commits.size()) {
            durable.applyDiskWrites(commits.get(durableCommits++));
        }
        for (DiskImage.GroupDiskWrite change : last) {
            if (change.hardState() != null) {
                latestHardStates.put(change.groupId(), change.hardState());
            }
            listener.onEntriesDurable(change.groupId(), nodeId, change.entries());
        }
        rolledBackGroups.removeAll(recoveredButUnsaved);
        recoveredButUnsaved.clear();
        while (durableCommits > MAX_ROLLBACK_COMMITS) {
            oldest.applyDiskWrites(commits.remove(0));
            durableCommits--;
        }
    }

    /**
     * Simulates a process crash by deciding which of the written transactions remain on the disk. Returns a description
     * of the outcome for the trace.
     */
    String crash(CrashOutcome outcome) {
        int survivors = durableCommits + random.nextInt(commits.size() - durableCommits + 1);
        String inFlight =
                saveInFlight ? (survivors == commits.size() ? "kept" : random.nextBoolean() ? "lost" : "torn") : "none";
        saveInFlight = false;
        recoveredButUnsaved.clear();
        if (outcome != CrashOutcome.INTACT && durableCommits > 0) {
            int undone = 1 + random.nextInt(durableCommits);
            survivors = durableCommits - undone;
        }
        if (outcome == CrashOutcome.ROLLED_BACK && survivors < durableCommits) {
            rolledBackGroups.addAll(durable.groupIds());
        }
        if (outcome == CrashOutcome.WIPED) {
            wipe();
            return "disk wiped";
        }
        boolean rolledBack = survivors < durableCommits;
        commits.subList(survivors, commits.size()).clear();
        for (int i = durableCommits; i < commits.size(); i++) {
            for (DiskImage.GroupDiskWrite change : commits.get(i)) {
                listener.onEntriesDurable(change.groupId(), nodeId, change.entries());
            }
        }
        durable.copyFrom(oldest);
        commits.forEach(durable::applyDiskWrites);
        durableCommits = commits.size();
        current.copyFrom(durable);
        if (rolledBack && outcome == CrashOutcome.ROLLED_BACK_UNDETECTED) {
            latestHardStates.clear();
        }
        return "write in flight: " + inFlight + (rolledBack ? ", disk rolled back" : "");
    }

    private void wipe() {
        DiskImage empty = new DiskImage();
        List.of(oldest, durable, current).forEach(image -> image.copyFrom(empty));
        commits.clear();
        durableCommits = 0;
        latestHardStates.clear();
        rolledBackGroups.clear();
        replicaId++;
    }
}
