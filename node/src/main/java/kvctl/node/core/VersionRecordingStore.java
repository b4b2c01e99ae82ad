package kvctl.node.core;

import java.util.List;
import kvctl.node.controller.Controller;
import kvctl.node.kv.command.CommandVersions;
import kvctl.protocol.ShardMap;
import kvctl.raft.Entry;
import kvctl.raft.Members;
import kvctl.raft.RaftStore;
import org.jspecify.annotations.Nullable;

/**
 * A decorator of the node's Raft store that raises the {@link DataVersion} before it saves a log entry. It also inspects
 * the logs and tables that it loads, because the release that wrote them may have kept no record.
 */
final class VersionRecordingStore implements RaftStore {
    private final RaftStore store;
    private final DataVersion dataVersion;
    private boolean hasUninspectedTables;

    VersionRecordingStore(RaftStore store, DataVersion dataVersion) {
        this.store = store;
        this.dataVersion = dataVersion;
    }

    @Override
    public RestoredState loadRaftState(int groupId) {
        RestoredState state = store.loadRaftState(groupId);
        recordEntries(groupId, state.entries());
        hasUninspectedTables = true;
        return state;
    }

    @Override
    public void save(List<RaftStateUpdate> saves) {
        for (RaftStateUpdate save : saves) {
            recordEntries(save.groupId(), save.entries());
            hasUninspectedTables |= save.snapshot() != null;
        }
        store.save(saves);
    }

    private void recordEntries(int groupId, List<Entry> entries) {
        for (Entry entry : entries) {
            if (entry.kind() == Entry.EntryKind.COMMAND) {
                dataVersion.raiseTo(
                        groupId == ShardMap.CONTROLLER
                                ? Controller.minVersion(entry.command())
                                : CommandVersions.minVersion(entry.command()));
            }
        }
    }

    /** Records what the state machines need, if a replica has started or installed a snapshot since the last call. */
    void recordLoadedTables(ReplicaManager replicas) {
        if (hasUninspectedTables) {
            hasUninspectedTables = false;
            replicas.stateMachinesByGroup().values().forEach(machine -> dataVersion.raiseTo(machine.minVersion()));
            Controller controller = replicas.controllerStateMachine();
            if (controller != null) {
                dataVersion.raiseTo(controller.desiredMembership().minVersion());
            }
        }
    }

    @Override
    public void applyAtomically(Runnable effects) {
        store.applyAtomically(effects);
    }

    @Override
    public boolean isTransactionFull() {
        return store.isTransactionFull();
    }

    @Override
    public WritePressure writePressure() {
        return store.writePressure();
    }

    @Override
    public void saveMembers(int groupId, Members members) {
        store.saveMembers(groupId, members);
    }

    @Override
    public @Nullable Members loadMembers(int groupId) {
        return store.loadMembers(groupId);
    }

    @Override
    public void markReplicaRecovered(int groupId) {
        store.markReplicaRecovered(groupId);
    }

    @Override
    public void close() {
        store.close();
    }
}
