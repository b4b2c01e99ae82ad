package kvctl.raft;

import static kvctl.raft.RaftHarness.ELECTION_MAX_MS;
import static kvctl.raft.RaftHarness.ELECTION_MIN_MS;
import static kvctl.raft.RaftHarness.GROUP;
import static kvctl.raft.RaftHarness.HEARTBEAT_MS;
import static kvctl.raft.RaftHarness.createAppendEntries;
import static kvctl.raft.RaftHarness.createEntries;
import static kvctl.raft.RaftHarness.expectOneMessageOfType;
import static kvctl.raft.RaftHarness.messagesOfType;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import kvctl.raft.Message.AppendEntries;
import kvctl.raft.Message.AppendEntriesReply;
import kvctl.raft.Message.InstallSnapshot;
import kvctl.raft.Message.InstallSnapshotReply;
import kvctl.raft.Message.PreVote;
import kvctl.raft.Message.PreVoteReply;
import kvctl.raft.Message.ReadIndex;
import kvctl.raft.Message.ReadIndexReply;
import kvctl.raft.Message.RequestVote;
import kvctl.raft.Message.RequestVoteReply;
import kvctl.raft.Message.TimeoutNow;
import kvctl.raft.RaftHarness.RecordingCallback;
import kvctl.raft.RaftStatus.Role;
import org.junit.jupiter.api.Test;

/** Tests that a replica draws no conclusion from a message that is late, repeated, or from a node that does not count. */
final class StaleMessageTest {
    private static final long TERM = 5;

    private static RaftHarness startFollower() {
        return new RaftHarness(3).withLog(1, 1).withHardState(TERM, 0).start();
    }

    /** Returns a candidate in the term after {@link #TERM}. */
    private static RaftHarness startCandidate() {
        RaftHarness harness = startFollower();
        harness.advanceTime(ELECTION_MIN_MS);
        harness.receive(2, new PreVoteReply(TERM + 1, true));
        return harness;
    }

    private static InstallSnapshot firstChunk(long term, long lastIncludedTerm) {
        return new InstallSnapshot(term, 2, 9, lastIncludedTerm, 1, 0, new byte[1], false, 0, 1);
    }

    @Test
    void voteOfAnEarlierTermIsNotCounted() {
        RaftHarness harness = startCandidate();
        harness.receive(2, new RequestVoteReply(TERM, true));
        assertThat(harness.status().role()).isEqualTo(Role.CANDIDATE);
        harness.receive(2, new RequestVoteReply(TERM + 1, true));
        harness.receive(3, new RequestVoteReply(TERM + 1, true));
        assertThat(harness.status().role()).isEqualTo(Role.LEADER);
        assertThat(harness.savedEntryTerms()).containsExactly(1L, 1L, TERM + 1);
    }

    @Test
    void voteIsNotCountedAsAPreVoteOfTheNextCampaign() {
        RaftHarness harness = startCandidate();
        harness.advanceTime(ELECTION_MAX_MS);
        harness.receive(2, new RequestVoteReply(TERM + 1, true));
        harness.receive(3, new PreVoteReply(TERM + 1, true));
        harness.receive(2, new PreVoteReply(TERM, false));
        harness.receive(3, new PreVoteReply(TERM, false));
        assertThat(harness.status().role()).isEqualTo(Role.PRE_CANDIDATE);
        harness.receive(2, new PreVoteReply(TERM + 1, false));
        harness.receive(3, new PreVoteReply(TERM + 1, false));
        assertThat(harness.status().role()).isEqualTo(Role.FOLLOWER);
    }

    @Test
    void candidateThatLosesKeepsItsVoteAndCountsEachVoterOnce() {
        RaftHarness harness = startCandidate();
        harness.receive(2, new RequestVoteReply(TERM + 1, false));
        harness.receive(2, new RequestVoteReply(TERM + 1, true));
        assertThat(harness.status().role()).isEqualTo(Role.CANDIDATE);
        harness.receive(3, new RequestVoteReply(TERM + 1, false));
        assertThat(harness.status().role()).isEqualTo(Role.FOLLOWER);
        assertThat(harness.savedHardState()).isEqualTo(new HardState(TERM + 1, 1));
    }

    @Test
    void preVoteNeedsALaterTermAndACompleteLogAndIsNotRepeatedAtOnce() {
        RaftHarness harness = startFollower();
        for (PreVote refused : List.of(new PreVote(TERM, 2, 2, 1), new PreVote(TERM + 1, 2, 1, 1))) {
            assertThat(expectOneMessageOfType(PreVoteReply.class, harness.receive(2, refused)))
                    .isEqualTo(new PreVoteReply(TERM, false));
        }
        harness.receive(2, new RequestVote(TERM, 2, 2, 1, false));
        PreVote next = new PreVote(TERM + 1, 2, 2, 1);
        assertThat(expectOneMessageOfType(PreVoteReply.class, harness.receive(2, next))
                        .voteGranted())
                .isFalse();
        harness.advanceTime(ELECTION_MAX_MS);
        assertThat(expectOneMessageOfType(PreVoteReply.class, harness.receive(2, next)))
                .isEqualTo(new PreVoteReply(TERM + 1, true));
    }

    @Test
    void lateRepliesWithAHigherTermDoNotTakeAFollowerFromItsLeader() {
        RaftHarness harness = startFollower();
        harness.receive(2, createAppendEntries(TERM, 2, 1, List.of(), 0));
        harness.receive(3, new RequestVoteReply(9, false));
        harness.receive(3, new PreVoteReply(9, false));
        harness.receive(3, new AppendEntriesReply(9, false, 0, 0, 0, 0, false, 300));
        harness.receive(3, new InstallSnapshotReply(TERM, 1, 1, 1, true));
        assertThat(harness.status().currentTerm()).isEqualTo(TERM);
        assertThat(harness.status().leaderId()).isEqualTo(2);
    }

    @Test
    void snapshotOfADeposedLeaderIsRejected() {
        RaftHarness harness = startFollower();
        AppendEntriesReply reply =
                expectOneMessageOfType(AppendEntriesReply.class, harness.receive(2, firstChunk(TERM - 1, 1)));
        assertThat(reply.success()).isFalse();
        assertThat(reply.term()).isEqualTo(TERM);
        assertThat(harness.status().leaderId()).isZero();
        harness.receive(2, firstChunk(TERM, 1));
        assertThat(harness.status().leaderId()).isEqualTo(2);
    }

    @Test
    void snapshotThatContradictsCommittedEntriesIsRejected() {
        RaftHarness harness = new RaftHarness(3)
                .withLog(1, 3)
                .withCommitIndex(2)
                .withHardState(TERM, 0)
                .start();
        assertThat(harness.receive(2, firstChunk(TERM, 2))).isEmpty();
        assertThat(harness.status().leaderId()).isZero();
    }

    @Test
    void acknowledgementForANewTermDoesNotInheritTheRoundOfTheOldOne() {
        RaftHarness harness = startFollower().startInputBatch();
        harness.receive(2, new AppendEntries(TERM, 2, 2, 1, List.of(), 0, 2, 98));
        harness.receive(2, new AppendEntries(TERM, 2, 2, 1, List.of(), 0, 2, 99));
        harness.receive(2, new AppendEntries(TERM + 1, 2, 7, 1, List.of(), 0, 7, 1));
        harness.receive(2, new AppendEntries(TERM + 1, 2, 2, 1, List.of(), 0, 7, 2));
        harness.receive(2, new AppendEntries(TERM + 2, 2, 2, 1, List.of(), 0, 7, 1));
        assertThat(messagesOfType(
                        AppendEntriesReply.class, harness.endInputBatch().runEventLoopIteration()))
                .extracting(AppendEntriesReply::round)
                .containsExactly(99L, 1L, 2L, 1L);
    }

    @Test
    void recoveringReplicaMustCatchUpWithTheLeaderOfTheCurrentTerm() {
        RaftHarness harness = new RaftHarness(3).withRecoveringState().start();
        harness.receive(2, new AppendEntries(TERM, 2, 0, 0, List.of(), 0, 1, 1));
        harness.receive(3, new AppendEntries(TERM + 1, 3, 0, 0, createEntries(1, 1), 0, 2, 1));
        harness.runEventLoopIteration();
        assertThat(harness.status().recovering()).isTrue();
        harness.receive(3, new AppendEntries(TERM + 1, 3, 1, 1, createEntries(2, 1), 0, 9, 2));
        harness.runEventLoopIteration();
        assertThat(harness.status().recovering()).isFalse();
    }

    @Test
    void recoveringFollowerConfirmsNoReadAndIsGivenNoLeadership() {
        RaftHarness harness = new RaftHarness(3).start().electAsLeader();
        harness.receiveFollowerAck(2, 1);
        RecordingCallback read = harness.read();
        harness.receive(3, new AppendEntriesReply(1, true, 1, 0, 0, harness.lastHeartbeatRound(), false, 300));
        harness.multiRaft.transferLeadership(GROUP, 3, harness.nowMs);
        assertThat(messagesOfType(TimeoutNow.class, harness.runEventLoopIteration()))
                .isEmpty();
        assertThat(read.callCount).isZero();
        harness.receiveFollowerAck(2, 1);
        harness.runEventLoopIteration();
        assertThat(read.hasSucceeded()).isTrue();
        assertThat(read.callCount).isOne();
    }

    @Test
    void S7_followerThatHasLostEntriesConfirmsNoReadUntilItHasThemAgain() {
        RaftHarness harness = new RaftHarness(3).start().electAsLeader();
        harness.propose("a");
        harness.receiveFollowerAck(2, 2);
        RecordingCallback read = harness.read();
        harness.receive(2, new AppendEntriesReply(1, false, 0, 0, 0, harness.lastHeartbeatRound(), true, 300));
        harness.receiveFollowerAck(2, 1);
        assertThat(read.callCount).isZero();
        harness.receiveFollowerAck(2, 2);
        assertThat(read.hasSucceeded()).isTrue();
    }

    @Test
    void leaderThatIsDeposedBeforeItsSaveAcknowledgesNothing() {
        RaftHarness harness = new RaftHarness(3).start().electAsLeader();
        harness.receiveFollowerAck(2, 1);
        RecordingCallback write = harness.startInputBatch().proposeWithLeaderOnlyAck("a");
        harness.receive(2, createAppendEntries(2, 1, 1, createEntries(2, 2), 0));
        harness.endInputBatch().runEventLoopIteration();
        assertThat(write.failure).isEqualTo(CompletionCallback.Failure.LOST_LEADERSHIP);
    }

    @Test
    void readIndexOfAnEarlierTermServesNoRead() {
        RaftHarness harness = startFollower();
        harness.receive(2, createAppendEntries(TERM, 2, 1, List.of(), 2));
        RecordingCallback read = harness.readOnAnyReplica();
        long token = expectOneMessageOfType(ReadIndex.class, harness.sent).token();
        harness.receive(2, new ReadIndexReply(TERM - 1, token, 1));
        assertThat(read.callCount).isZero();
        harness.receive(2, new ReadIndexReply(TERM, token, 2));
        assertThat(read.index).isEqualTo(2);
    }

    @Test
    void readIndexIsRequestedOnlyInADurableTerm() {
        RaftHarness harness = startFollower().startInputBatch();
        harness.receive(2, createAppendEntries(TERM + 1, 2, 1, List.of(), 2));
        harness.readOnAnyReplica();
        harness.endInputBatch().runEventLoopIteration();
        assertThat(harness.events.get(0)).isInstanceOf(RaftStore.RaftStateUpdate.class);
        assertThat(messagesOfType(ReadIndex.class, harness.sent)).hasSize(1);
    }

    @Test
    void rejectionOfAMessageFromAnEarlierTermResendsNothing() {
        RaftHarness harness = new RaftHarness(3).start().electAsLeader();
        harness.receiveFollowerAck(2, 1);
        harness.propose("a");
        assertThat(harness.receive(2, new AppendEntriesReply(1, false, 1, 0, 0, 0, true, 300)))
                .isEmpty();
    }

    @Test
    void repliesToOneOldRoundDoNotKeepALeader() {
        RaftHarness harness = new RaftHarness(3).start().electAsLeader();
        for (int ms = 0; ms < 11 * ELECTION_MAX_MS; ms += HEARTBEAT_MS) {
            harness.advanceTime(HEARTBEAT_MS);
            harness.receiveFollowerAck(2, 1, 1);
        }
        assertThat(harness.status().role()).isNotEqualTo(Role.LEADER);
    }

    @Test
    void S4_snapshotOfCommittedEntriesIsAcknowledgedWithoutBeingInstalled() {
        RaftHarness harness = new RaftHarness(3)
                .withLog(1, 1, 1)
                .withCommitIndex(3)
                .withHardState(TERM, 0)
                .start();
        InstallSnapshot late = new InstallSnapshot(TERM, 2, 2, 1, 1, 0, new byte[1], false, 0, 1);

        assertThat(expectOneMessageOfType(AppendEntriesReply.class, harness.receive(2, late))
                        .matchIndex())
                .isEqualTo(2);
        assertThat(harness.savedEntryTerms()).hasSize(3);
    }

    @Test
    void transferToTheLeaderItselfOrToANonMemberIsIgnored() {
        RaftHarness harness = new RaftHarness(3).start().electAsLeader();
        for (int nodeId : List.of(1, 9)) {
            harness.multiRaft.transferLeadership(GROUP, nodeId, harness.nowMs);
            assertThat(harness.propose("a").failure).isNull();
        }
    }

    @Test
    void followerIgnoresALateRequestToTransferLeadership() {
        RaftHarness harness = startFollower();
        harness.multiRaft.transferLeadership(GROUP, 2, harness.nowMs);
        assertThat(harness.runEventLoopIteration()).isEmpty();
    }
}
