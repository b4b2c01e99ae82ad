package kvctl.node.loop;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import kvctl.node.control.DiskWatermarks;
import kvctl.node.core.Core;
import kvctl.protocol.ShardMap;
import kvctl.raft.RaftStatus;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects changes in roles, terms, leaders, shard ownership, faults and disk space by polling, and writes them to the
 * node's text log and to the {@link NodeEventLog}. It never logs individual requests, so a busy node logs no more than
 * an idle one. Only the node's event loop thread uses this class.
 */
final class Transitions {
    private static final Logger LOG = LoggerFactory.getLogger(Transitions.class);

    private final Core core;
    private final String storage;
    private final Supplier<Collection<String>> faults;
    private final Metrics metrics;
    private final NodeEventLog diary;
    private final Map<Integer, RaftStatus> seen = new TreeMap<>();
    private DiskWatermarks.Level seenRoom = DiskWatermarks.Level.ENOUGH;
    private List<String> seenFaults = List.of();
    private ShardMap seenMap;

    /**
     * Creates a logger that observes the given node core.
     *
     * @param storageMedium the word for the storage in log lines: disk or memory
     * @param faults supplies the active faults, each as its id, a space and its specification
     * @param metrics counts the changes
     * @param eventLog retains the changes for diagnostics clients
     */
    Transitions(Core core, String storage, Supplier<Collection<String>> faults, Metrics metrics, NodeEventLog diary) {
        this.diary = diary;
        this.core = core;
        this.storage = storage;
        this.faults = faults;
        this.metrics = metrics;
        this.seenMap = core.map();
    }

    /**
     * Logs the changes since the last call. Returns true if a role, term or leader has changed, in which case the
     * leader hints for clients may need a refresh.
     *
     * @param nowMs the current time on the replica clock
     */
    boolean look(long nowMs) {
        boolean leadersChanged = false;
        for (int groupId : core.groups()) {
            RaftStatus now = core.status(groupId);
            RaftStatus before = seen.put(groupId, now);
            if (before != null) {
                leadersChanged |= changed(core.name(groupId), before, now);
                diary.changed(before, now, nowMs);
            } else {
                began(core.name(groupId), now);
            }
        }
        for (int groupId : List.copyOf(seen.keySet())) {
            if (!core.groups().contains(groupId)) {
                seen.remove(groupId);
                LOG.info("group {} was removed, and its replica was deleted", groupId);
            }
        }
        shards(seenMap, core.map());
        seenMap = core.map();
        surroundings();
        return leadersChanged;
    }

    private static void began(String group, RaftStatus now) {
        LOG.info(
                "{}: replica starts, term {}, log {}..{}, applied {}{}",
                group,
                now.currentTerm(),
                now.firstLogIndex(),
                now.lastLogIndex(),
                now.lastApplied(),
                now.recovering() ? ", copies its data again before it votes" : "");
    }

    private boolean changed(String group, RaftStatus before, RaftStatus now) {
        if (before.recovering() && !now.recovering()) {
            LOG.info("{}: has caught up and votes again", group);
        }
        if (now.divergentLeaderId() != 0 && before.divergentLeaderId() == 0) {
            LOG.warn(
                    "{}: the leader {} has other entries than those committed here, so this node does not follow it: "
                            + "one of the two was restored from an older disk",
                    group,
                    core.nodeName(now.divergentLeaderId()));
        }
        if (now.firstLogIndex() > before.firstLogIndex()) {
            metrics.happened(Metrics.Event.LOG_CUT);
        }
        if (now.leaderId() != before.leaderId()) {
            metrics.happened(Metrics.Event.LEADER_CHANGED);
        }
        boolean another = before.role() != now.role()
                || before.currentTerm() != now.currentTerm()
                || before.leaderId() != now.leaderId();
        if (another) {
            LOG.info(
                    "{}: {} in term {}, leader {}",
                    group,
                    now.role(),
                    now.currentTerm(),
                    core.nodeName(now.leaderId()));
        }
        return another;
    }

    private void shards(ShardMap before, ShardMap now) {
        if (before.revision() == now.revision()) {
            return;
        }
        if (before.number() != now.number()) {
            LOG.info("configuration {}: {} shards to move", now.number(), now.moves());
        }
        for (ShardMap.Group group : now.dataGroups()) {
            List<Integer> arrived = new ArrayList<>();
            for (int shard = 0; shard < now.shardGroups().length; shard++) {
                if (now.shardGroups()[shard] == group.groupId() && before.shardGroups()[shard] != group.groupId()) {
                    arrived.add(shard);
                }
            }
            if (!arrived.isEmpty()) {
                LOG.info("{}: has taken over shards {}, {} left to move", group.name(), arrived, now.moves());
                if (core.leads(group.groupId())) {
                    String numbers = arrived.stream().map(String::valueOf).collect(Collectors.joining(" "));
                    diary.add("shards", group.groupId(), 0, 0, arrived.size(), numbers);
                }
            }
        }
    }

    private void surroundings() {
        DiskWatermarks.Level room = core.room();
        if (room != seenRoom) {
            seenRoom = room;
            LOG.warn(
                    "{}: {}",
                    storage,
                    switch (room) {
                        case ENOUGH -> "has space again and accepts writes";
                        case LITTLE -> "nearly full, accepts only deletes";
                        case NONE -> "full, accepts no writes";
                    });
        }
        List<String> broken = List.copyOf(faults.get());
        if (!broken.equals(seenFaults)) {
            diary.faults(seenFaults, broken);
            seenFaults = broken;
            LOG.warn("active faults: {}", broken.isEmpty() ? "none" : String.join(", ", broken));
        }
    }
}
