package kvctl.raft;

import static kvctl.raft.RaftHarness.createAppendEntries;
import static kvctl.raft.RaftHarness.expectOneMessageOfType;
import static kvctl.raft.RaftHarness.messagesOfType;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import kvctl.raft.Message.AppendEntries;
import kvctl.raft.Message.AppendEntriesReply;
import kvctl.raft.RaftHarness.RecordingCallback;
import org.junit.jupiter.api.Test;

/** Tests linearizable reads on the leader (Raft paper §8, thesis §6.4; HAZARDS R3, C1-C4). */
class ReadPaperTest {

    /** "A leader must check whether it has been deposed before processing a read-only request." (§8) */
    @Test
    void readWaitsForQuorumToAcknowledgeLaterHeartbeat() {
        RaftHarness harness = new RaftHarness(5).start().electAsLeader();
        harness.receiveFollowerAck(2, 1);
        harness.receiveFollowerAck(3, 1);
        RecordingCallback read = harness.read();
        assertThat(read.callCount).isZero();
        harness.receiveFollowerAck(2, 1);
        assertThat(read.callCount).isZero();
        harness.receiveFollowerAck(3, 1);
        assertThat(read.hasSucceeded()).isTrue();
    }

    /**
     * A leader has all committed entries, but at the start of its term it may not know which entries those are (paper
     * §8).
     */
    @Test
    void C1_R3_readWaitsUntilLeadersNoopCommits() {
        RaftHarness harness =
                new RaftHarness(3).withLog(1).withHardState(1, 0).start().electAsLeader();
        RecordingCallback read = harness.read();
        harness.receiveFollowerAck(2, 1);
        harness.advanceTime(RaftHarness.HEARTBEAT_MS);
        assertThat(read.callCount).as("commit index 0 may be stale").isZero();
        harness.receiveFollowerAck(2, 2);
        harness.runEventLoopIteration();
        harness.receiveFollowerAck(2, 2);
        assertThat(read.hasSucceeded()).isTrue();
        assertThat(read.index).isEqualTo(2);
    }

    @Test
    void C2_delayedAcksOfEarlierHeartbeatDoNotConfirmRead() {
        RaftHarness harness = new RaftHarness(3).start().electAsLeader();
        harness.receiveFollowerAck(2, 1);
        long before = harness.lastHeartbeatRound();
        RecordingCallback read = harness.read();
        harness.receiveFollowerAck(2, 1, before);
        harness.receiveFollowerAck(3, 1, before);
        assertThat(read.callCount).isZero();
        harness.receiveFollowerAck(3, 1);
        assertThat(read.hasSucceeded()).isTrue();
    }

    @Test
    void C2_ackFromOlderTermDoesNotConfirmRead() {
        RaftHarness harness = new RaftHarness(3).start().electAsLeader();
        harness.receiveFollowerAck(2, 1);
        RecordingCallback read = harness.read();
        harness.receive(2, new Message.AppendEntriesReply(0, true, 1, 0, 0, harness.lastHeartbeatRound(), true, 300));
        assertThat(read.callCount).isZero();
    }

    /**
     * Regression test for a bug that the simulator found. A server leads term 4 and then term 5. A follower in term 5
     * rejects a delayed term 4 message that has a high heartbeat round. If the rejection counted as an acknowledgement
     * of that round, it would keep confirming reads even after the leader was deposed.
     */
    @Test
    void C2_rejectionOfOldTermMessageDoesNotConfirmRead() {
        RaftHarness follower = new RaftHarness(3).withHardState(5, 0).start();
        AppendEntries late = new AppendEntries(4, 2, 0, 0, List.of(), 0, 0, 93);
        AppendEntriesReply rejection = expectOneMessageOfType(AppendEntriesReply.class, follower.receive(2, late));
        assertThat(rejection.term()).isEqualTo(5);
        assertThat(rejection.round()).isZero();

        RaftHarness leader = new RaftHarness(3).start().electAsLeader();
        leader.receiveFollowerAck(2, 1);
        leader.receive(3, new AppendEntriesReply(1, false, 0, 0, 0, 0, true, 300));
        RecordingCallback read = leader.read();
        assertThat(read.callCount).isZero();
        leader.receiveFollowerAck(3, 1);
        assertThat(read.hasSucceeded()).isTrue();
    }

    @Test
    void C3_readsFailWhenLeadershipIsLost() {
        RaftHarness harness = new RaftHarness(3).start().electAsLeader();
        harness.receiveFollowerAck(2, 1);
        RecordingCallback read = harness.read();
        harness.receive(2, createAppendEntries(2, 0, 0, List.of(), 0));
        assertThat(read.failure).isEqualTo(CompletionCallback.Failure.NOT_LEADER);
        assertThat(read.callCount).isEqualTo(1);
    }

    @Test
    void C4_readIsServedOnlyAfterReadIndexIsApplied() {
        RaftConfig.Limits oneByOne = new RaftConfig.Limits(
                1 << 20, 64, 8 << 20, 1 << 20, 10, 1, 10_000, 16 << 20, 1_000, 256 << 10, 256 << 10);
        RaftHarness harness = new RaftHarness(3, oneByOne).start().electAsLeader();
        harness.receiveFollowerAck(2, 1);
        harness.startInputBatch();
        harness.propose("a");
        harness.propose("b");
        harness.propose("c");
        harness.endInputBatch().runEventLoopIteration();
        harness.receiveFollowerAck(2, 4);
        RecordingCallback read = harness.read();
        harness.receiveFollowerAck(2, 4);
        for (int i = 0; i < 10 && !read.hasSucceeded(); i++) {
            harness.runEventLoopIteration();
        }
        assertThat(read.hasSucceeded()).isTrue();
        assertThat(harness.machine.applied).containsExactly("a", "b", "c");
    }

    @Test
    void batchedReadsShareOneHeartbeatRound() {
        RaftHarness harness = new RaftHarness(3).start().electAsLeader();
        harness.receiveFollowerAck(2, 1);
        harness.receiveFollowerAck(3, 1);
        int before = harness.sent.size();
        harness.startInputBatch();
        List<RecordingCallback> reads = List.of(harness.read(), harness.read(), harness.read());
        harness.endInputBatch().runEventLoopIteration();
        assertThat(messagesOfType(AppendEntries.class, harness.sent.subList(before, harness.sent.size())))
                .hasSize(2);
        harness.receiveFollowerAck(2, 1);
        assertThat(reads).allMatch(RecordingCallback::hasSucceeded);
    }

    @Test
    void A1_pendingReadsAreBounded() {
        RaftConfig.Limits limits = new RaftConfig.Limits(
                1 << 20, 64, 8 << 20, 1 << 20, 2, 8 << 20, 10_000, 16 << 20, 1_000, 256 << 10, 256 << 10);
        RaftHarness harness = new RaftHarness(3, limits).start().electAsLeader();
        harness.read();
        harness.read();
        assertThat(harness.read().failure).isEqualTo(CompletionCallback.Failure.TOO_BUSY);
    }

    @Test
    void leaderOnlyReadFailsOnFollowerAndSucceedsOnSoleVoter() {
        assertThat(new RaftHarness(3).start().read().failure).isEqualTo(CompletionCallback.Failure.NOT_LEADER);
        RaftHarness alone = new RaftHarness(1).start();
        alone.advanceTime(RaftHarness.ELECTION_MIN_MS);
        assertThat(alone.read().hasSucceeded()).isTrue();
    }
}
