package kvctl.ops.recovery;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Set;
import kvctl.node.OfflineNode;
import kvctl.raft.Members;
import kvctl.raft.Members.Member;
import kvctl.raft.RaftStore.LogStart;
import org.junit.jupiter.api.Test;

/** Tests when the remaining replicas of a group can elect a leader, and when they prove that no write was lost. */
final class SurvivingVotersTest {
    private static final Members THREE = Members.ofInitialVoters(List.of(1, 2, 3));

    private static OfflineNode.Replica createReplica(int nodeId, Members members, long lastIndex) {
        LogStart last = new LogStart(lastIndex, 1);
        return new OfflineNode.Replica(1, new Member(nodeId, 0), members, last, last, false, List.of());
    }

    private static SurvivingVoters of(OfflineNode.Replica... replicas) {
        return new SurvivingVoters(List.of(replicas), 1, Set.of());
    }

    @Test
    void onlyTheNewestLogOfAMajorityIsComplete() {
        OfflineNode.Replica older = createReplica(1, THREE, 5);
        OfflineNode.Replica newer = createReplica(2, THREE, 6);
        assertThat(of(older, newer).isMajority()).isTrue();
        assertThat(of(older, newer).provesComplete(newer)).isTrue();
        assertThat(of(older, newer).provesComplete(older)).isFalse();
        assertThat(of(newer).provesComplete(newer)).isFalse();
        assertThat(of().isMajority()).isFalse();
    }

    @Test
    void halfOfTheVotersHaveEveryCommitButNoMajority() {
        OfflineNode.Replica survivor = createReplica(1, Members.ofInitialVoters(List.of(1, 2)), 5);
        assertThat(of(survivor).isMajority()).isFalse();
        assertThat(of(survivor).provesComplete(survivor)).isTrue();
    }

    @Test
    void replacedAndRecoveringReplicasAreNoVoters() {
        OfflineNode.Replica survivor = createReplica(1, THREE, 5);
        LogStart last = new LogStart(3, 1);
        for (OfflineNode.Replica other : List.of(
                new OfflineNode.Replica(1, new Member(2, 7), THREE, last, last, false, List.of()),
                new OfflineNode.Replica(1, new Member(2, 0), THREE, last, last, true, List.of()))) {
            assertThat(of(survivor, other).isMajority()).isFalse();
            assertThat(of(survivor, other).provesComplete(survivor)).isFalse();
        }
    }

    @Test
    void completeReplicaReachesTheEndOfEveryLog() {
        OfflineNode.Replica stuck = new OfflineNode.Replica(
                1, new Member(2, 0), THREE, new LogStart(3, 1), new LogStart(6, 1), false, List.of());
        OfflineNode.Replica shorter = createReplica(1, THREE, 5);
        OfflineNode.Replica whole = createReplica(1, THREE, 6);
        assertThat(of(shorter, stuck).provesComplete(shorter)).isFalse();
        assertThat(of(shorter, stuck, createReplica(3, THREE, 5)).provesComplete(shorter))
                .isFalse();
        assertThat(of(whole, stuck).provesComplete(whole)).isTrue();
    }

    @Test
    void jointConfigurationAlsoNeedsItsOutgoingVoters() {
        Members joint = new Members(List.of(new Member(1, 0)), THREE.voters(), List.of());
        OfflineNode.Replica survivor = createReplica(1, joint, 5);
        assertThat(of(survivor).isMajority()).isFalse();
        assertThat(of(survivor).provesComplete(survivor)).isFalse();
    }
}
