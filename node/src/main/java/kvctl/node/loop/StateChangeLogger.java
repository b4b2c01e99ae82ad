package kvctl.node.loop;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import kvctl.node.control.DiskSpaceTracker;
import kvctl.node.core.NodeCore;
import kvctl.node.health.GroupEventFormatter;
import kvctl.protocol.NodeDiagnostics;
import kvctl.protocol.ShardMap;
import kvctl.raft.RaftStatus;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects changes in roles, terms, leaders, shard ownership, faults and disk space by polling, and writes them to the
 * node's text log and to the {@link NodeEventLog}. It never logs individual requests, so a busy node logs no more than
 * an idle one. Only the node's event loop thread uses this class.
 */
final class StateChangeLogger {
    private static final Logger LOG = LoggerFactory.getLogger(StateChangeLogger.class);

    private final NodeCore core;
    private final String storageMedium;
    private final Supplier<Collection<String>> faults;
    private final NodeMetrics metrics;
    private final NodeEventLog eventLog;
    private final Map<Integer, RaftStatus> lastStatuses = new TreeMap<>();
    private DiskSpaceTracker.Level lastDiskLevel = DiskSpaceTracker.Level.ENOUGH;
    private List<String> lastFaults = List.of();
    private ShardMap lastMap;
    private final MigrationEventRecorder migrationEvents;

    /** The names of the local groups. The shard map no longer has a group when its replica is deleted. */
    private final Map<Integer, String> groupNames = new TreeMap<>();

    /**
     * Creates a logger that observes the given node core.
     *
     * @param storageMedium the word for the storage in log lines: disk or memory
     * @param faults supplies the active faults, each as its id, a space and its specification
     * @param metrics counts the changes
     * @param eventLog retains the changes for diagnostics clients
     */
    StateChangeLogger(
            NodeCore core,
            String storageMedium,
            Supplier<Collection<String>> faults,
            NodeMetrics metrics,
            NodeEventLog eventLog) {
        this.eventLog = eventLog;
        this.core = core;
        this.storageMedium = storageMedium;
        this.faults = faults;
        this.metrics = metrics;
        this.lastMap = core.shardMap();
        this.migrationEvents = new MigrationEventRecorder(core, eventLog);
        eventLog.setListener(this::logEvent);
    }

    private void logEvent(NodeDiagnostics.Event event) {
        if (event.kind().equals("installs")) {
            metrics.recordEvent(NodeMetrics.CountedEvent.SNAPSHOT_RECEIVED);
        }
        // Every node logs the faults and the shards' owners in more detail.
        if (!List.of("fault", "healed", "shards").contains(event.kind())) {
            LOG.info(
                    "{}: {}{}",
                    groupNames.getOrDefault(event.groupId(), core.groupName(event.groupId())),
                    GroupEventFormatter.format(event, core.nodeName(event.peerId())),
                    event.kind().equals("follows") ? " in term " + event.term() : "");
        }
    }

    /**
     * Logs the changes since the last call.
     *
     * @param nowMs the current time on the replica clock
     */
    void logChanges(long nowMs) {
        for (int groupId : core.localGroupIds()) {
            RaftStatus current = core.raftStatus(groupId);
            RaftStatus before = lastStatuses.put(groupId, current);
            if (before != null) {
                logReplicaChanges(core.groupName(groupId), before, current);
                eventLog.recordChanges(before, current, nowMs);
            } else {
                groupNames.put(groupId, core.groupName(groupId));
                logReplicaStart(core.groupName(groupId), current);
            }
        }
        for (int groupId : List.copyOf(lastStatuses.keySet())) {
            if (!core.localGroupIds().contains(groupId)) {
                lastStatuses.remove(groupId);
                eventLog.forgetGroup(groupId);
                LOG.info("{}: the replica on this node was deleted", groupNames.remove(groupId));
            }
        }
        migrationEvents.poll();
        logShardChanges(lastMap, core.shardMap());
        lastMap = core.shardMap();
        logDiskAndFaultChanges();
    }

    private void logReplicaStart(String group, RaftStatus current) {
        LOG.info(
                "{}: replica starts, term {}, log {}..{}, applied {}{}",
                group,
                current.currentTerm(),
                current.firstLogIndex(),
                current.lastLogIndex(),
                current.lastApplied(),
                current.recovering() ? ", must recover its data before it votes" : "");
        if (current.leaderId() != 0) {
            boolean isLeader = current.leaderId() == current.nodeId();
            eventLog.add(
                    isLeader ? "leads" : "follows",
                    current.groupId(),
                    current.currentTerm(),
                    isLeader ? 0 : current.leaderId(),
                    0,
                    "");
        }
    }

    private void logReplicaChanges(String group, RaftStatus before, RaftStatus current) {
        if (before.recovering() && !current.recovering()) {
            LOG.info("{}: has caught up and votes again", group);
        }
        if (current.divergentLeaderId() != 0 && before.divergentLeaderId() == 0) {
            LOG.warn(
                    "{}: the log of leader {} conflicts with entries committed here, so this node does"
                            + " not follow it: one of the two was restored from an older disk",
                    group,
                    core.nodeName(current.divergentLeaderId()));
        }
        if (current.firstLogIndex() > before.firstLogIndex()) {
            metrics.recordEvent(NodeMetrics.CountedEvent.LOG_COMPACTED);
        }
        if (current.leaderId() != before.leaderId()) {
            metrics.recordEvent(NodeMetrics.CountedEvent.LEADER_CHANGED);
        }
    }

    private void logShardChanges(ShardMap before, ShardMap current) {
        if (before.revision() == current.revision()) {
            return;
        }
        if (before.number() != current.number()) {
            LOG.info("configuration {}: {} shards to move", current.number(), current.moves());
        }
        for (ShardMap.Group group : current.dataGroups()) {
            List<Integer> arrived = new ArrayList<>();
            for (int shard = 0; shard < current.shardGroups().length; shard++) {
                if (current.shardGroups()[shard] == group.groupId() && before.shardGroups()[shard] != group.groupId()) {
                    arrived.add(shard);
                }
            }
            if (!arrived.isEmpty()) {
                LOG.info("{}: has taken over shards {}, {} left to move", group.name(), arrived, current.moves());
                if (core.isLeader(group.groupId())) {
                    String numbers = arrived.stream().map(String::valueOf).collect(Collectors.joining(" "));
                    eventLog.add("shards", group.groupId(), 0, 0, arrived.size(), numbers);
                }
            }
        }
    }

    private void logDiskAndFaultChanges() {
        DiskSpaceTracker.Level diskLevel = core.freeSpaceLevel();
        if (diskLevel != lastDiskLevel) {
            lastDiskLevel = diskLevel;
            LOG.warn(
                    "{}: {}",
                    storageMedium,
                    switch (diskLevel) {
                        case ENOUGH -> "has space again and accepts writes";
                        case LITTLE -> "nearly full, accepts only deletes";
                        case NONE -> "full, accepts no writes";
                    });
        }
        List<String> activeFaults = List.copyOf(faults.get());
        if (!activeFaults.equals(lastFaults)) {
            eventLog.recordFaultChanges(lastFaults, activeFaults);
            lastFaults = activeFaults;
            LOG.warn("active faults: {}", activeFaults.isEmpty() ? "none" : String.join(", ", activeFaults));
        }
    }
}
