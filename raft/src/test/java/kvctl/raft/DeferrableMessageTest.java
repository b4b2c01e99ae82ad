package kvctl.raft;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** Tests that a leader lets only those messages wait that the quorum does not need. */
class DeferrableMessageTest {
    private static RaftHarness leaderWithAcksFrom(int voters, int... followers) {
        RaftHarness harness = new RaftHarness(voters).start().electAsLeader();
        for (int follower : followers) {
            harness.receiveFollowerAck(follower, 1);
        }
        harness.deferredTo.clear();
        return harness;
    }

    @Test
    void entriesAndReadRoundsAreDeferrableOnlyOutsideTheFastestQuorum() {
        RaftHarness harness = leaderWithAcksFrom(5, 4, 2, 5, 3);

        harness.propose("a");
        harness.read();

        assertThat(harness.deferredTo).containsExactly(3, 5, 3, 5);
    }

    @Test
    void followerThatRepliesFirstReplacesTheSlowerOne() {
        RaftHarness harness = leaderWithAcksFrom(3, 2, 3);
        harness.read();
        harness.receiveFollowerAck(3, 1);
        harness.deferredTo.clear();

        harness.propose("a");
        assertThat(harness.deferredTo).as("while follower 2 is silent").isEmpty();

        harness.receiveFollowerAck(3, 2);
        harness.receiveFollowerAck(2, 2);
        harness.propose("b");
        assertThat(harness.deferredTo).containsExactly(2);
    }

    @Test
    void nothingIsDeferrableDuringLeadershipTransfer() {
        RaftHarness harness = leaderWithAcksFrom(3, 2, 3);

        harness.multiRaft.transferLeadership(RaftHarness.GROUP, 3, harness.nowMs);
        harness.read();

        assertThat(harness.deferredTo).isEmpty();
    }
}
