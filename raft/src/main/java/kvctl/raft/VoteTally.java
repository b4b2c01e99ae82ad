package kvctl.raft;

import java.util.TreeSet;

/**
 * Counts the votes granted and refused in one election or pre-vote. It exists only while the replica is a candidate or
 * pre-candidate.
 */
final class VoteTally {
    private final TreeSet<Integer> granted = new TreeSet<>();
    private final TreeSet<Integer> refused = new TreeSet<>();

    /** Records a voter's reply. Only the first reply from each voter counts. */
    void recordVote(int nodeId, boolean voteGranted) {
        if (!granted.contains(nodeId) && !refused.contains(nodeId)) {
            (voteGranted ? granted : refused).add(nodeId);
        }
    }

    boolean hasWon(Quorum quorum) {
        return quorum.isReached(granted::contains);
    }

    boolean hasLost(Quorum quorum) {
        return quorum.isUnattainable(refused::contains);
    }
}
