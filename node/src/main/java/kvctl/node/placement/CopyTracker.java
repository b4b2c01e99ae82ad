package kvctl.node.placement;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import kvctl.node.control.ControlMessage.LearnerProgress;
import kvctl.node.controller.DesiredMembership;
import kvctl.node.placement.NodeReports.Leader;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/**
 * Measures the progress of the replicas that are being copied, for a repair or for a user. Progress is a higher
 * snapshot offset, or a higher match index with a smaller lag, than the copy has had before. A copy that keeps starting
 * over, or that never gains on the leader, therefore makes none. The lag is ignored for the entries that existed when
 * the copy began, because it counts entries, and the old ones may be much larger than the new ones.
 */
final class CopyTracker {
    /** A copy is stalled after this many poll intervals without progress. */
    private static final int STALL_INTERVALS = 5;

    /** A repair is undone after this many poll intervals without progress. Each further attempt has twice as many. */
    private static final int DEADLINE_INTERVALS = 30;

    private static final int MAX_DOUBLINGS = 5;

    /** The number of times that a snapshot may start over, as it does after an election or a restart of its target. */
    private static final int MAX_RESTARTS = 3;

    /** A replica that its group should have, and that does not vote yet. */
    final class Copy {
        final int groupId;
        final int targetId;
        private final long startMs = nowMs;
        private long progressMs = nowMs;
        private long queuedMs = nowMs;
        private long pendingMs = nowMs;
        private boolean isPending;
        private Leader leader;
        private long matchIndex;
        /** The leader's commit index when the copy was first measured. */
        private long backlogEndIndex;

        private long minLag = Long.MAX_VALUE;
        private long snapshotOffset;
        private int restartCount;

        private Copy(Leader leader, int targetId) {
            this.groupId = leader.group().groupId();
            this.targetId = targetId;
            this.leader = leader;
        }

        long ageMs() {
            return nowMs - startMs;
        }

        long idleMs() {
            return nowMs - Math.max(progressMs, queuedMs);
        }

        boolean isStalled() {
            return idleMs() >= STALL_INTERVALS * intervalMs;
        }

        /** Returns whether the group's previous copy was undone, and this one has transferred nothing yet. */
        boolean isUnprovenRetry() {
            return undoneCounts.containsKey(groupId) && progressMs == startMs;
        }

        long deadlineMs() {
            return (DEADLINE_INTERVALS * intervalMs) << Math.min(MAX_DOUBLINGS, undoneCounts.getOrDefault(groupId, 0));
        }

        private void record(Leader newLeader, NodeReports reports) {
            leader = newLeader;
            pendingMs = nowMs;
            LearnerProgress progress = reports.progressOf(leader, targetId);
            // A learner that has caught up needs only its promotion, which it does not get with a full disk.
            isPending = progress == null || progress.lag() > 0 || reports.spareBytes(targetId) == 0;
            if (progress != null && (recordProgress(progress) || !isPending)) {
                progressMs = nowMs;
            }
        }

        private boolean recordProgress(LearnerProgress progress) {
            if (backlogEndIndex == 0) {
                backlogEndIndex = progress.matchIndex() + progress.lag();
            }
            boolean hasGained =
                    progress.matchIndex() > matchIndex && (matchIndex < backlogEndIndex || progress.lag() < minLag);
            boolean hasNewChunks = progress.snapshotOffset() > snapshotOffset;
            if (hasGained) {
                matchIndex = progress.matchIndex();
                minLag = progress.lag();
            }
            if (hasGained
                    || hasNewChunks
                    || progress.snapshotOffset() < snapshotOffset && restartCount++ < MAX_RESTARTS) {
                snapshotOffset = progress.snapshotOffset();
            }
            return hasGained || hasNewChunks;
        }
    }

    private final long intervalMs;
    private final List<Copy> copies = new ArrayList<>();

    /** The number of copies that were undone since a group last had all its voters, by group id. */
    private final Map<Integer, Integer> undoneCounts = new TreeMap<>();

    private long nowMs;

    CopyTracker(long intervalMs) {
        this.intervalMs = intervalMs;
    }

    void update(ShardMap map, DesiredMembership membership, NodeReports reports, long newNowMs) {
        nowMs = newNowMs;
        copies.forEach(copy -> copy.isPending = false);
        Map<Integer, Leader> leaders = reports.leaders(map);
        for (ShardMap.Group group : map.groups()) {
            Leader leader = leaders.get(group.groupId());
            if (leader != null && !membership.assignmentOf(group).isComplete()) {
                group.nodeIds().stream()
                        .filter(id -> !leader.group().voterIds().contains(id))
                        .forEach(id -> track(leader, id).record(leader, reports));
            }
        }
        // A finished copy keeps its reservation until the target's reports include the space that it has taken.
        copies.removeIf(copy -> nowMs - copy.pendingMs > STALL_INTERVALS * intervalMs);
        copies.stream().filter(copy -> isQueued(copy, reports)).forEach(copy -> copy.queuedMs = nowMs);
        undoneCounts
                .keySet()
                .removeIf(groupId -> map.group(groupId) == null
                        || membership.assignmentOf(map.group(groupId)).isComplete()
                                && map.group(groupId).nodeIds().stream().noneMatch(reports::isSilent));
    }

    /** Returns whether a copy may be waiting for its turn, because a node sends only a few snapshots at a time. */
    private boolean isQueued(Copy copy, NodeReports reports) {
        return copy.leader.group().responsiveIds().contains(copy.targetId)
                && reports.spareBytes(copy.targetId) > 0
                && copies.stream()
                        .anyMatch(other -> other.isPending
                                && other.progressMs == nowMs
                                && other.leader.nodeId() == copy.leader.nodeId());
    }

    /** Returns the copy of a group to a node. A new one reserves its space at once. */
    Copy track(Leader leader, int targetId) {
        for (Copy copy : copies) {
            if (copy.groupId == leader.group().groupId() && copy.targetId == targetId) {
                return copy;
            }
        }
        copies.add(new Copy(leader, targetId));
        return copies.getLast();
    }

    void recordUndo(int groupId) {
        undoneCounts.merge(groupId, 1, Integer::sum);
    }

    /** Returns the group's copy that has been idle for longest, or null if it has none. */
    @Nullable
    Copy findSlowest(int groupId) {
        return copies.stream()
                .filter(copy -> copy.isPending && copy.groupId == groupId)
                .max(Comparator.comparingLong(Copy::idleMs))
                .orElse(null);
    }

    /** Returns the nodes that are receiving a copy. A stalled copy does not count, so that it delays nothing else. */
    List<Integer> busyTargetIds() {
        return copies.stream()
                .filter(copy -> copy.isPending && !copy.isStalled())
                .map(copy -> copy.targetId)
                .toList();
    }

    /** Returns the size of the other groups that are being copied to a node. */
    long reservedBytes(int nodeId, int exceptGroupId) {
        return copies.stream()
                .filter(copy -> copy.targetId == nodeId && copy.groupId != exceptGroupId)
                .mapToLong(copy -> copy.leader.group().bytes())
                .sum();
    }
}
