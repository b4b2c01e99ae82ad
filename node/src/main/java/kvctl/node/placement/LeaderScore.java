package kvctl.node.placement;

import java.util.Arrays;
import java.util.List;
import java.util.function.IntPredicate;
import java.util.function.IntUnaryOperator;
import kvctl.raft.Members;
import kvctl.raft.RaftStatus;

/**
 * How well a candidate would lead a group, relative to its present leader: first by the members that it reaches, and
 * then by its time to commit. Takeovers and balancing both decide by this score (HAZARDS M17, M18).
 *
 * @param gainedIds the members that the candidate reaches much faster. Learners count, because a membership change
 *     waits for them.
 * @param leaderMs the shortest of the leader's round trips to those members
 * @param isBetter whether the candidate should take over
 * @param isWorse whether balancing must avoid the candidate
 * @param isMeasured whether the candidate's time to commit is known
 * @param hasFasterMajority whether a majority without the leader would commit much faster
 */
public record LeaderScore(
        List<Integer> gainedIds,
        int leaderMs,
        boolean isBetter,
        boolean isWorse,
        boolean isMeasured,
        boolean hasFasterMajority) {
    /** The smallest difference in the time to commit that counts against a candidate. */
    static final int MIN_DISTANCE_MS = 15;

    /**
     * Compares a candidate with a leader.
     *
     * @param isSlow tests whether a node is slow for all its peers
     * @param electionTimeoutMs the minimum election timeout
     */
    public static LeaderScore of(
            LatencyComparison links,
            RaftStatus group,
            int leaderId,
            int candidateId,
            IntPredicate isSlow,
            int electionTimeoutMs) {
        Members members = group.members();
        List<Integer> otherIds = members.nodeIds().stream()
                .filter(id -> id != leaderId && id != candidateId)
                .toList();
        // Any link seems faster than a broken one, even that of a candidate whose recent outages would cause elections.
        List<Integer> gainedIds = otherIds.stream()
                .filter(id -> links.isSlowerFor(id, leaderId, candidateId))
                .filter(id -> links.lowMs(id, leaderId) < Integer.MAX_VALUE
                        || links.highMs(id, candidateId) < electionTimeoutMs)
                .toList();
        int leaderMs = gainedIds.stream()
                .mapToInt(id -> links.lowMs(id, leaderId))
                .min()
                .orElse(0);
        // A member's own copy can hide that the candidate is farther from it, which outweighs a gain in distance.
        boolean isMinorGain = leaderMs > 0 && leaderMs < LatencyComparison.MIN_SLOW_BUSY_MS && !isSlow.test(leaderId);
        long lost = otherIds.stream()
                .filter(id -> links.isSlowerFor(id, candidateId, leaderId)
                        || isMinorGain && links.hasFullLink(id) && !gainedIds.contains(id))
                .count();

        long presentMs = commitMs(members, id -> links.lowMs(id, leaderId));
        boolean isSlower = commitMs(members, id -> links.lowMs(id, candidateId))
                >= Math.max(presentMs * 3 / 2, presentMs + MIN_DISTANCE_MS);
        boolean isMeasured = commitMs(members, id -> links.highMs(id, candidateId)) < Integer.MAX_VALUE;
        boolean hasFasterMajority = members.isQuorum(id -> id == candidateId
                || gainedIds.contains(id)
                        && links.canVote(id, group.groupId())
                        && links.isSlowerFor(candidateId, leaderId, id));

        // Only a member that the leader cannot reach at all justifies slower commits.
        boolean isAcceptable = !isSlow.test(candidateId) && isMeasured && (!isSlower || leaderMs == Integer.MAX_VALUE);
        boolean isBetter = isAcceptable && gainedIds.size() + (isSlow.test(leaderId) ? 1 : 0) > lost;
        return new LeaderScore(
                gainedIds,
                leaderMs,
                isBetter,
                isSlow.test(candidateId) || lost > 0 || isSlower,
                isMeasured,
                hasFasterMajority);
    }

    /** Returns the time within which a majority has replied. */
    private static long commitMs(Members members, IntUnaryOperator roundTripMs) {
        int[] times = members.voterNodeIds().stream()
                .mapToInt(roundTripMs::applyAsInt)
                .toArray();
        Arrays.sort(times);
        return times.length == 0 ? Integer.MAX_VALUE : times[times.length / 2];
    }
}
