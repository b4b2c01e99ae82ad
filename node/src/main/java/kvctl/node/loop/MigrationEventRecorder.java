package kvctl.node.loop;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import kvctl.node.core.NodeCore;
import kvctl.node.kv.KvStateMachine;
import kvctl.node.kv.ShardState;
import kvctl.protocol.ShardMap;

/** Records the freezes and the cancelled moves of the shards whose group a node leads. It runs on the node's event loop. */
public final class MigrationEventRecorder {
    private record ServedShards(long changeCount, List<Integer> shardIds) {}

    private final NodeCore core;
    private final NodeEventLog eventLog;
    private final Map<Integer, ServedShards> servedByGroup = new HashMap<>();
    private ShardMap lastMap;

    public MigrationEventRecorder(NodeCore core, NodeEventLog eventLog) {
        this.core = core;
        this.eventLog = eventLog;
        this.lastMap = core.shardMap();
    }

    /** Records the changes since the last call. */
    public void poll() {
        servedByGroup.keySet().retainAll(core.localGroupIds());
        core.localGroupIds().forEach(this::recordFreezes);
        ShardMap map = core.shardMap();
        for (int shard = 0; map.revision() != lastMap.revision() && shard < map.shardGroups().length; shard++) {
            int ownerId = map.shardGroups()[shard];
            boolean isCancelled =
                    lastMap.taker(shard) != null && map.taker(shard) == null && lastMap.shardGroups()[shard] == ownerId;
            if (isCancelled && core.isLeader(ownerId)) {
                eventLog.add("keeps", ownerId, 0, 0, shard, "shard " + shard + ": its move was cancelled");
            }
        }
        lastMap = map;
    }

    private void recordFreezes(int groupId) {
        KvStateMachine machine = core.stateMachine(groupId);
        ServedShards before = servedByGroup.get(groupId);
        if (machine == null || before != null && before.changeCount() == machine.shardStatusChangeCount()) {
            return;
        }
        servedByGroup.put(
                groupId,
                new ServedShards(
                        machine.shardStatusChangeCount(),
                        machine.shardStates().stream()
                                .map(ShardState::shardId)
                                .filter(machine::servesShard)
                                .toList()));
        if (before != null && core.isLeader(groupId)) {
            before.shardIds().stream()
                    .filter(shard -> !machine.servesShard(shard))
                    .forEach(shard ->
                            eventLog.add("freezes", groupId, 0, 0, shard, "shard " + shard + " to hand it over"));
        }
    }
}
