package kvctl.raft;

import static kvctl.raft.RaftHarness.createAppendEntries;
import static kvctl.raft.RaftHarness.createEntries;
import static kvctl.raft.RaftHarness.expectOneMessageOfType;
import static kvctl.raft.RaftHarness.messagesOfType;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.Arrays;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.zip.CRC32C;
import kvctl.raft.Message.AppendEntriesReply;
import kvctl.raft.Message.InstallSnapshot;
import kvctl.raft.Message.PreVote;
import kvctl.raft.Message.PreVoteReply;
import kvctl.raft.Message.RequestVote;
import kvctl.raft.Message.RequestVoteReply;
import kvctl.raft.Message.TimeoutNow;
import kvctl.raft.RaftHarness.RecordingCallback;
import kvctl.raft.RaftHarness.SentMessage;
import kvctl.raft.RaftStatus.Role;
import org.junit.jupiter.api.Test;

/** Tests membership changes and joint consensus (Raft paper §6, thesis §4; HAZARDS M1 to M10, D11). */
class MembershipChangeTest {
    private static final long REPLICA_ID = 7;

    /** Returns the leader of nodes 1 to 3 in term 1, with its no-op entry committed. */
    private static RaftHarness startLeader() {
        RaftHarness harness = new RaftHarness(3).start().electAsLeader();
        harness.receiveFollowerAck(2, 1);
        return harness;
    }

    /**
     * Returns a leader in joint consensus between voters 1,2,3 and 1,4,5. The joint configuration is the last entry in
     * its log.
     */
    private static RaftHarness startLeaderInJointConsensus() {
        RaftHarness harness = startLeader();
        harness.changeMembers(current -> current.withLearner(4, REPLICA_ID).withLearner(5, REPLICA_ID));
        for (int follower : List.of(2, 4, 5)) {
            harness.receiveFollowerAck(follower, 2);
        }
        harness.changeMembers(current -> current.withLearnerPromoted(4)
                .withLearnerPromoted(5)
                .withoutMember(2)
                .withoutMember(3));
        assertThat(harness.members()).isEqualTo("1,2,3>1,4,5");
        return harness;
    }

    private static Members jointConfiguration(Members current, Members next) {
        return current.transitionConfigurationFor(next);
    }

    // --- one change at a time ---

    @Test
    void M1_changeIsRejectedUntilNoopAndPreviousChangeCommit() {
        RaftHarness harness =
                new RaftHarness(3).withLog(1, 1).withHardState(1, 0).start().electAsLeader();
        RecordingCallback early = harness.changeMembers(current -> current.withLearner(4, REPLICA_ID));
        assertThat(early.failure).isEqualTo(CompletionCallback.Failure.TOO_BUSY);
        harness.receiveFollowerAck(2, 3);
        RecordingCallback first = harness.changeMembers(current -> current.withLearner(4, REPLICA_ID));
        assertThat(harness.changeMembers(current -> current.withLearner(5, REPLICA_ID)).failure)
                .isEqualTo(CompletionCallback.Failure.TOO_BUSY);
        assertThat(first.callCount).isZero();
        harness.receiveFollowerAck(3, 4);
        assertThat(first.index).isEqualTo(4);
        assertThat(harness.changeMembers(current -> current.withLearner(5, REPLICA_ID)).failure)
                .isNull();
        assertThat(harness.members()).isEqualTo("1,2,3+4,5");
    }

    @Test
    void changeIsRejectedDuringALeadershipTransferAndOnAFollower() {
        RaftHarness harness = startLeader();
        harness.multiRaft.transferLeadership(RaftHarness.GROUP, 3, harness.nowMs);
        assertThat(harness.changeMembers(current -> current.withoutMember(3)).failure)
                .isEqualTo(CompletionCallback.Failure.TOO_BUSY);
        harness.receive(2, createAppendEntries(2, 1, 1, List.of(), 1));
        assertThat(harness.changeMembers(current -> current.withoutMember(3)).failure)
                .isEqualTo(CompletionCallback.Failure.NOT_LEADER);
    }

    @Test
    void removedLearnerIsSentNothing() {
        RaftHarness harness = startLeader();
        harness.changeMembers(current -> current.withLearner(4, REPLICA_ID));
        harness.receiveFollowerAck(2, 2);
        harness.changeMembers(current -> current.withoutMember(4));
        assertThat(harness.advanceTime(RaftHarness.HEARTBEAT_MS))
                .extracting(SentMessage::to)
                .containsOnly(2, 3);
    }

    @Test
    void M1_nextChangeIsRejectedUntilJointConsensusExitCommits() {
        RaftHarness harness = startLeaderInJointConsensus();
        harness.receiveFollowerAck(2, 3);
        harness.startInputBatch().receiveFollowerAck(4, 3);
        RecordingCallback between = harness.changeMembers(current -> current.withoutMember(5));
        harness.endInputBatch().runEventLoopIteration();
        assertThat(between.failure).isEqualTo(CompletionCallback.Failure.TOO_BUSY);
        assertThat(harness.members())
                .as("the leader leaves joint consensus automatically")
                .isEqualTo("1,4,5");
        assertThat(harness.status().lastLogIndex()).isEqualTo(4);
        assertThat(harness.changeMembers(current -> current.withoutMember(5)).failure)
                .isEqualTo(CompletionCallback.Failure.TOO_BUSY);
        harness.receiveFollowerAck(5, 4);
        assertThat(harness.changeMembers(current -> current.withoutMember(5)).failure)
                .isNull();
    }

    /**
     * The previous leader stopped while the group was in joint consensus, so the new leader must complete the
     * membership change.
     */
    @Test
    void M1_newLeaderCompletesInterruptedJointConsensus() {
        Members first = Members.ofInitialVoters(List.of(1, 2, 3));
        RaftHarness harness = new RaftHarness(3)
                .withLog(1)
                .withMembershipEntry(jointConfiguration(first, first.withoutMember(3)))
                .start();
        harness.electAsLeader();
        harness.receiveFollowerAck(2, 3);
        assertThat(harness.members()).isEqualTo("1,2");
        harness.receiveFollowerAck(2, 4);
        assertThat(harness.status().commitIndex()).isEqualTo(4);
    }

    // --- joint consensus requires both majorities ---

    @Test
    void M2_jointConsensusElectionRequiresBothMajorities() {
        Members first = Members.ofInitialVoters(List.of(1, 2, 3));
        Members next = new Members(Members.ofInitialVoters(List.of(1, 4, 5)).voters(), List.of(), List.of());
        RaftHarness harness = new RaftHarness(3)
                .withLog(1)
                .withMembershipEntry(jointConfiguration(first, next))
                .withHardState(1, 0)
                .start();
        List<SentMessage> preVotes = harness.advanceTime(RaftHarness.ELECTION_MIN_MS);
        assertThat(preVotes).extracting(SentMessage::to).containsExactly(2, 3, 4, 5);
        harness.receive(2, new PreVoteReply(2, true));
        harness.receive(3, new PreVoteReply(2, true));
        assertThat(harness.status().role()).isEqualTo(Role.PRE_CANDIDATE);
        assertThat(harness.receive(5, new PreVoteReply(2, true)))
                .extracting(SentMessage::to)
                .containsExactly(2, 3, 4, 5);
        harness.receive(4, new RequestVoteReply(2, true));
        harness.receive(5, new RequestVoteReply(2, true));
        assertThat(harness.status().role()).isEqualTo(Role.CANDIDATE);
        harness.receive(3, new RequestVoteReply(2, true));
        assertThat(harness.status().role()).isEqualTo(Role.LEADER);
    }

    @Test
    void M2_jointConsensusCommitsAndReadsRequireBothMajorities() {
        for (List<Integer> two : List.of(List.of(2, 3), List.of(4, 5))) {
            RaftHarness harness = startLeaderInJointConsensus();
            RecordingCallback read = harness.read();
            long round = harness.lastHeartbeatRound();
            two.forEach(from -> harness.receiveFollowerAck(from, 3, round));
            assertThat(harness.status().commitIndex()).as("with %s", two).isEqualTo(2);
            assertThat(read.callCount).isZero();
            harness.receiveFollowerAck(two.get(0) == 2 ? 4 : 2, 3, round);
            assertThat(harness.status().commitIndex()).isEqualTo(3);
            assertThat(read.hasSucceeded()).isTrue();
        }
    }

    @Test
    void M2_leaseAndCheckQuorumRequireBothMajorities() {
        RaftHarness harness = startLeaderInJointConsensus();
        harness.advanceTime(RaftHarness.ELECTION_MIN_MS);
        long round = harness.lastHeartbeatRound();
        harness.receiveFollowerAck(2, 2, round);
        harness.receiveFollowerAck(3, 2, round);
        assertThat(harness.tryLeaseRead()).isFalse();
        harness.receiveFollowerAck(4, 2, round);
        assertThat(harness.tryLeaseRead()).isTrue();
        harness.advanceTime(RaftHarness.ELECTION_MAX_MS / 2);
        harness.receiveFollowerAck(2, 2);
        harness.receiveFollowerAck(3, 2);
        assertThat(harness.status().role())
                .as("node 4 replied half an election timeout ago")
                .isEqualTo(Role.LEADER);
        harness.advanceTime(RaftHarness.ELECTION_MAX_MS / 2);
        assertThat(harness.status().role()).isEqualTo(Role.FOLLOWER);
    }

    /** A recovering voter counts toward neither the old nor the new majority (HAZARDS D4). */
    @Test
    void M2_recoveringVoterCountsTowardNeitherMajority() {
        RaftHarness harness = startLeader();
        harness.changeMembers(current -> current.withLearner(4, REPLICA_ID));
        harness.receiveFollowerAck(2, 2);
        harness.receiveFollowerAck(4, 2);
        harness.changeMembers(current -> current.withLearnerPromoted(4).withoutMember(3));
        harness.receive(2, new AppendEntriesReply(1, true, 3, 0, 0, harness.lastHeartbeatRound(), false, 300));
        harness.receiveFollowerAck(3, 3);
        assertThat(harness.status().commitIndex())
                .as("acknowledged by 1 and 3 of the old voters, but only 1 of the new")
                .isEqualTo(2);
        harness.receiveFollowerAck(4, 3);
        assertThat(harness.status().commitIndex()).isEqualTo(3);
    }

    // --- when a configuration takes effect ---

    @Test
    void M3_configurationTakesEffectWhenAppendedBeforeCommit() {
        RaftHarness leader = startLeader();
        List<SentMessage> before = List.copyOf(leader.sent);
        leader.changeMembers(current -> current.withLearner(4, REPLICA_ID));
        assertThat(leader.sent.subList(before.size(), leader.sent.size()))
                .extracting(SentMessage::to)
                .as("the leader contacts the new member immediately")
                .contains(4);

        Members first = Members.ofInitialVoters(List.of(1, 2, 3));
        RaftHarness follower = new RaftHarness(3).start();
        Members next = new Members(Members.ofInitialVoters(List.of(1, 2, 3, 4)).voters(), List.of(), List.of());
        follower.receive(
                2, createAppendEntries(1, 0, 0, List.of(Entry.ofMembership(1, 1, jointConfiguration(first, next))), 0));
        assertThat(follower.status().commitIndex()).isZero();
        assertThat(follower.members()).isEqualTo("1,2,3>1,2,3,4");
        assertThat(messagesOfType(PreVote.class, follower.advanceTime(RaftHarness.ELECTION_MAX_MS)))
                .hasSize(3);
    }

    // --- learners ---

    @Test
    void M4_singleVoterMakesProgressWithoutItsLearners() {
        RaftHarness harness = new RaftHarness(1).start();
        harness.advanceTime(RaftHarness.ELECTION_MIN_MS);
        harness.changeMembers(current ->
                current.withLearner(2, 1).withLearner(3, 1).withLearner(4, 1).withLearner(5, 1));
        assertThat(harness.members()).isEqualTo("1+2,3,4,5");
        assertThat(harness.propose("a").hasSucceeded()).isTrue();
        assertThat(harness.read().hasSucceeded()).isTrue();
        harness.advanceTime(3 * RaftHarness.ELECTION_MAX_MS);
        assertThat(harness.status().role()).as("though no learner answers").isEqualTo(Role.LEADER);
    }

    @Test
    void M4_learnersDoNotCountTowardQuorum() {
        RaftHarness harness = startLeader();
        harness.changeMembers(current -> current.withLearner(4, REPLICA_ID).withLearner(5, REPLICA_ID));
        RecordingCallback read = harness.read();
        RecordingCallback write = harness.propose("a");
        harness.receiveFollowerAck(4, 3);
        harness.receiveFollowerAck(5, 3);
        assertThat(read.callCount + write.callCount).isZero();
        harness.advanceTime(RaftHarness.ELECTION_MAX_MS / 2);
        harness.receiveFollowerAck(4, 3);
        harness.receiveFollowerAck(5, 3);
        harness.advanceTime(RaftHarness.ELECTION_MAX_MS / 2);
        assertThat(harness.status().role()).isEqualTo(Role.FOLLOWER);
        List<SentMessage> preVotes = harness.advanceTime(RaftHarness.ELECTION_MAX_MS);
        assertThat(preVotes).extracting(SentMessage::to).containsExactly(2, 3);
        harness.receive(4, new PreVoteReply(2, true));
        assertThat(harness.status().role()).isEqualTo(Role.PRE_CANDIDATE);
    }

    /**
     * Verifies that a learner never starts an election. It still grants votes, because the candidate may know that the
     * learner has been promoted and may need its vote.
     */
    @Test
    void M4_learnerDoesNotStartElection() {
        Members members = new Members(
                Members.ofInitialVoters(List.of(2, 3)).voters(),
                List.of(),
                Members.ofInitialVoters(List.of(1)).voters());
        RaftHarness harness = new RaftHarness(3)
                .withLog(1)
                .withMembershipEntry(members)
                .withHardState(1, 0)
                .start();
        harness.receive(2, createAppendEntries(1, 2, 1, List.of(), 2));
        assertThat(harness.advanceTime(10 * RaftHarness.ELECTION_MAX_MS)).isEmpty();
        assertThat(harness.receive(2, new TimeoutNow(1, 2, 2))).isEmpty();
        assertThat(expectOneMessageOfType(
                                RequestVoteReply.class, harness.receive(2, new RequestVote(2, 2, 2, 1, false)))
                        .voteGranted())
                .isTrue();
    }

    @Test
    void M4_leadershipIsNotTransferredToLearner() {
        RaftHarness harness = startLeader();
        harness.changeMembers(current -> current.withLearner(4, REPLICA_ID));
        harness.receiveFollowerAck(2, 2);
        harness.receiveFollowerAck(4, 2);
        harness.multiRaft.transferLeadership(RaftHarness.GROUP, 4, harness.nowMs);
        assertThat(harness.propose("a").failure)
                .as("no leadership transfer is in progress")
                .isNull();
        assertThat(messagesOfType(TimeoutNow.class, harness.sent)).isEmpty();
    }

    /**
     * Regression test for a deadlock found by the simulator: a replica with an empty log was promoted to voter before
     * it knew that it was a member, and neither it nor the leader could win the other's vote.
     */
    @Test
    void M5_learnerIsNotPromotedUntilItKnowsItIsAMember() {
        RaftHarness harness = startLeader();
        harness.changeMembers(current -> current.withLearner(4, REPLICA_ID));
        harness.receiveFollowerAck(2, 2);
        assertThat(harness.changeMembers(current -> current.withLearnerPromoted(4)).failure)
                .isEqualTo(CompletionCallback.Failure.TOO_BUSY);
        harness.receiveFollowerAck(4, 1);
        assertThat(harness.changeMembers(current -> current.withLearnerPromoted(4)).failure)
                .isEqualTo(CompletionCallback.Failure.TOO_BUSY);
        harness.receiveFollowerAck(4, 2);
        assertThat(harness.changeMembers(current -> current.withLearnerPromoted(4)).failure)
                .isNull();
    }

    // --- removing the leader ---

    @Test
    void M5_removedLeaderLeadsUntilRemovalCommitsWithoutCountingItself() {
        RaftHarness harness = startLeader();
        RecordingCallback outcome = harness.changeMembers(current -> current.withoutMember(1));
        assertThat(harness.members()).isEqualTo("1,2,3>2,3");
        harness.receiveFollowerAck(2, 2);
        assertThat(outcome.callCount).as("both new voters must acknowledge").isZero();
        harness.receiveFollowerAck(3, 2);
        assertThat(outcome.hasSucceeded()).isTrue();
        assertThat(harness.members()).isEqualTo("2,3");
        harness.receiveFollowerAck(2, 3);
        assertThat(harness.status().role()).isEqualTo(Role.LEADER);
        assertThat(harness.status().commitIndex()).isEqualTo(2);
        assertThat(messagesOfType(TimeoutNow.class, harness.sent)).isEmpty();
        harness.receiveFollowerAck(3, 3);
        assertThat(harness.status().commitIndex()).isEqualTo(3);
        harness.runEventLoopIteration();
        assertThat(messagesOfType(TimeoutNow.class, harness.sent)).containsExactly(new TimeoutNow(1, 1, 3));
        harness.runEventLoopIteration();
        assertThat(harness.status().role()).isEqualTo(Role.FOLLOWER);
        int sent = harness.sent.size();
        harness.advanceTime(10 * RaftHarness.ELECTION_MAX_MS);
        assertThat(harness.sent).as("it disturbs nobody").hasSize(sent);
    }

    /**
     * Verifies that a voter whose removal is uncommitted can still be elected, because it may be the only one that has
     * all entries (thesis §4.2.2).
     */
    @Test
    void M5_removedNodeCanStillWinElectionUntilRemovalCommits() {
        Members first = Members.ofInitialVoters(List.of(1, 2, 3));
        Members jointMembers = jointConfiguration(first, first.withoutMember(1));
        RaftHarness harness = new RaftHarness(3)
                .withLog(1)
                .withMembershipEntry(jointMembers)
                .withMembershipEntry(jointMembers.leaveJointConsensus())
                .withHardState(1, 0)
                .start();
        harness.advanceTime(RaftHarness.ELECTION_MIN_MS);
        harness.receive(2, new PreVoteReply(2, true));
        assertThat(harness.status().role())
                .as("its own vote does not count, so one of two is not enough")
                .isEqualTo(Role.PRE_CANDIDATE);
        harness.receive(3, new PreVoteReply(2, true));
        harness.receive(2, new RequestVoteReply(2, true));
        harness.receive(3, new RequestVoteReply(2, true));
        assertThat(harness.status().role()).isEqualTo(Role.LEADER);
        harness.receiveFollowerAck(2, 4);
        harness.receiveFollowerAck(3, 4);
        harness.runEventLoopIteration();
        harness.runEventLoopIteration();
        assertThat(harness.status().role()).isEqualTo(Role.FOLLOWER);
    }

    // --- replica identity ---

    /**
     * Verifies that the replacement for a wiped replica votes only once it is added to the configuration. The wiped
     * node has lost its votes and may have fewer entries than it had acknowledged.
     */
    @Test
    void D11_M6_replacementReplicaVotesOnlyOnceAddedToConfiguration() {
        RaftHarness harness =
                new RaftHarness(3).withJoiningReplicaId(REPLICA_ID).start();
        AppendEntriesReply reply = expectOneMessageOfType(
                AppendEntriesReply.class, harness.receive(2, createAppendEntries(4, 0, 0, createEntries(1, 4), 1)));
        assertThat(reply.success()).isTrue();
        assertThat(reply.countsInQuorum()).isFalse();
        Members first = Members.ofInitialVoters(List.of(1, 2, 3));
        harness.receive(2, createAppendEntries(4, 1, 4, List.of(Entry.ofMembership(2, 4, first)), 2));
        harness.nowMs += RaftHarness.ELECTION_MAX_MS;
        assertThat(expectOneMessageOfType(PreVoteReply.class, harness.receive(3, new PreVote(5, 3, 9, 4)))
                        .voteGranted())
                .as("the configuration refers to the lost replica")
                .isFalse();
        assertThat(expectOneMessageOfType(
                                RequestVoteReply.class, harness.receive(3, new RequestVote(5, 3, 9, 4, false)))
                        .voteGranted())
                .isFalse();
        assertThat(messagesOfType(PreVote.class, harness.advanceTime(10 * RaftHarness.ELECTION_MAX_MS)))
                .isEmpty();
        assertThat(harness.replicaFreshness().isFullyRestored()).isFalse();

        Members without = jointConfiguration(first, first.withoutMember(1));
        List<Entry> again = List.of(
                Entry.ofMembership(3, 5, without),
                Entry.ofMembership(4, 5, without.leaveJointConsensus()),
                Entry.ofMembership(5, 5, without.leaveJointConsensus().withLearner(1, REPLICA_ID)));
        reply = expectOneMessageOfType(
                AppendEntriesReply.class, harness.receive(2, createAppendEntries(5, 2, 4, again, 5)));
        assertThat(reply.countsInQuorum()).isTrue();
        assertThat(harness.replicaFreshness().isFullyRestored()).isTrue();
        harness.nowMs += RaftHarness.ELECTION_MAX_MS;
        assertThat(expectOneMessageOfType(
                                RequestVoteReply.class, harness.receive(3, new RequestVote(6, 3, 9, 5, false)))
                        .voteGranted())
                .isTrue();
    }

    @Test
    void M6_nodeCannotHaveTwoReplicasInOneGroup() {
        Members first = Members.ofInitialVoters(List.of(1, 2, 3));
        assertThatThrownBy(() -> first.withLearner(3, REPLICA_ID)).hasMessage("node 3 is already a member");
        assertThatThrownBy(() ->
                        first.transitionConfigurationFor(first.withoutMember(3).withLearner(3, REPLICA_ID)))
                .hasMessage("node 3 must be removed before it can be added again");
        assertThat(first.transitionConfigurationFor(first.withoutMember(3).withLearner(3, 0)))
                .as("a voter may be demoted to learner")
                .hasToString("1,2,3>1,2+3");
        assertThatThrownBy(() -> first.withLearnerPromoted(3)).hasMessage("node 3 is not a learner");
        assertThatThrownBy(() -> first.withoutMember(4)).hasMessage("node 4 is not a member");
        assertThatThrownBy(() -> Members.ofInitialVoters(List.of(1)).withoutMember(1))
                .hasMessage("node 1 is the last voter");
    }

    /** A delayed reply from the node's previous replica must not make its replacement count toward the quorum. */
    @Test
    void D11_delayedAckFromLostReplicaDoesNotCountForItsReplacement() {
        RaftHarness harness = startLeader();
        harness.advanceTime(RaftHarness.HEARTBEAT_MS);
        long early = harness.lastHeartbeatRound();
        harness.advanceTime(RaftHarness.HEARTBEAT_MS);
        RecordingCallback outcome = harness.propose("a");
        harness.receive(2, new AppendEntriesReply(1, true, 2, 0, 0, harness.lastHeartbeatRound(), false, 300));
        harness.receiveFollowerAck(2, 1, early);
        assertThat(outcome.callCount).isZero();
        harness.receiveFollowerAck(3, 2);
        assertThat(outcome.hasSucceeded()).isTrue();
    }

    // --- membership in the log and in the applied state ---

    @Test
    void M8_logTruncationRollsBackMembershipChange() {
        RaftHarness harness = new RaftHarness(3).start();
        Members first = Members.ofInitialVoters(List.of(1, 2, 3));
        Members jointMembers = jointConfiguration(first, first.withoutMember(1));
        harness.receive(
                2,
                createAppendEntries(
                        1,
                        0,
                        0,
                        List.of(
                                Entry.ofMembership(1, 1, jointMembers),
                                Entry.ofMembership(2, 1, jointMembers.leaveJointConsensus())),
                        0));
        assertThat(harness.members()).isEqualTo("2,3");
        harness.receive(2, createAppendEntries(2, 1, 1, createEntries(2, 2), 0));
        assertThat(harness.members()).isEqualTo("1,2,3>2,3");
        harness.receive(2, createAppendEntries(3, 0, 0, createEntries(1, 3), 0));
        assertThat(harness.members()).isEqualTo("1,2,3");
    }

    @Test
    void M8_membershipSurvivesLogCompactionAndRestart() {
        RaftHarness harness =
                new RaftHarness(1, RaftConfig.Limits.DEFAULT.withSnapshotThresholds(3, 1 << 20, 1)).start();
        harness.advanceTime(RaftHarness.ELECTION_MIN_MS);
        harness.changeMembers(current -> current.withLearner(2, REPLICA_ID));
        for (int i = 0; i < 10; i++) {
            harness.propose("c" + i);
        }
        harness.runEventLoopIteration();
        assertThat(harness.savedLogStart().index()).isGreaterThan(2);
        harness.start();
        assertThat(harness.members()).isEqualTo("1+2");
        assertThat(harness.status().members().learners()).containsExactly(new Members.Member(2, REPLICA_ID));
    }

    @Test
    void M8_installedSnapshotReplacesMembership() {
        RaftHarness harness = new RaftHarness(3)
                .withLog(1, 1)
                .withMembershipEntry(Members.ofInitialVoters(List.of(1, 2)).withLearner(9, 1))
                .withHardState(1, 0)
                .start();
        assertThat(harness.members()).isEqualTo("1,2+9");
        harness.snapshotMembers = Members.ofInitialVoters(List.of(1, 2, 3, 4));
        assertThat(expectOneMessageOfType(AppendEntriesReply.class, harness.receive(2, singleChunkSnapshot()))
                        .success())
                .isTrue();
        assertThat(harness.members()).isEqualTo("1,2,3,4");
        harness.start();
        assertThat(harness.members()).isEqualTo("1,2,3,4");
    }

    /** Returns a single-chunk snapshot whose last included entry has index 8 and term 2. */
    private static InstallSnapshot singleChunkSnapshot() {
        CRC32C digest = new CRC32C();
        digest.update('x');
        return new InstallSnapshot(3, 2, 8, 2, 1, 0, new byte[] {'x'}, true, (int) digest.getValue(), 1);
    }

    /**
     * Verifies that installing a snapshot does not override a later, committed configuration entry that arrives in the
     * same event-loop iteration.
     */
    @Test
    void M8_snapshotDoesNotOverrideLaterConfigurationEntry() {
        RaftHarness harness = new RaftHarness(3).start();
        harness.snapshotMembers = Members.ofInitialVoters(List.of(1, 2, 3));
        Members next = harness.snapshotMembers.withLearner(4, REPLICA_ID);
        harness.startInputBatch().receive(2, singleChunkSnapshot());
        harness.receive(2, createAppendEntries(3, 8, 2, List.of(Entry.ofMembership(9, 3, next)), 9));
        harness.endInputBatch().runEventLoopIteration();
        assertThat(harness.members()).isEqualTo("1,2,3+4");
        assertThat(harness.storedMembers).isEqualTo(next);
    }

    /**
     * The node restarts with different configured voters, because it has learned of a membership change that is not in
     * this replica's log yet. The stored membership takes precedence.
     */
    @Test
    void M8_storedMembershipOverridesConfiguredVotersOnRestart() {
        RaftHarness harness = new RaftHarness(3).start();
        harness.receive(2, createAppendEntries(1, 0, 0, createEntries(1, 1), 1));
        assertThat(harness.storedMembers).isEqualTo(Members.ofInitialVoters(List.of(1, 2, 3)));
        harness.withVoterCount(5).start();
        assertThat(harness.members()).isEqualTo("1,2,3");
    }

    @Test
    void M9_changeProposedToIsolatedLeaderIsRolledBack() {
        RaftHarness harness = startLeader();
        RecordingCallback outcome =
                harness.changeMembers(current -> current.withoutMember(2).withoutMember(3));
        assertThat(harness.members()).isEqualTo("1,2,3>1");
        harness.advanceTime(RaftHarness.ELECTION_MAX_MS);
        assertThat(harness.status().role()).isEqualTo(Role.FOLLOWER);
        assertThat(outcome.failure).isEqualTo(CompletionCallback.Failure.LOST_LEADERSHIP);
        harness.advanceTime(10 * RaftHarness.ELECTION_MAX_MS);
        assertThat(harness.status().currentTerm())
                .as("it is not a majority of the old voters on its own")
                .isEqualTo(1);
        harness.receive(2, createAppendEntries(2, 1, 1, createEntries(2, 2), 2));
        assertThat(harness.members()).isEqualTo("1,2,3");
    }

    @Test
    void M10_leaderReportsRisksOfMembershipChange() {
        RaftHarness harness = startLeader();
        assertThat(assessMembershipRisks(harness, current -> current.withoutMember(3)))
                .containsExactly(MembershipRisk.TOO_FEW_VOTERS);
        harness.changeMembers(
                current -> current.withLearner(4, 1).withLearner(5, 1).withLearner(6, 1));
        harness.receiveFollowerAck(2, 2);
        assertThat(assessMembershipRisks(harness, current -> current.withLearnerPromoted(4)))
                .containsExactly(MembershipRisk.NEW_VOTER_LAGGING);
        for (int learner = 4; learner <= 6; learner++) {
            harness.receiveFollowerAck(learner, 2);
        }
        assertThat(assessMembershipRisks(harness, current -> current.withLearnerPromoted(4)))
                .isEmpty();
        assertThat(assessMembershipRisks(
                        harness,
                        current -> current.withLearnerPromoted(4)
                                .withLearnerPromoted(5)
                                .withLearnerPromoted(6)
                                .withoutMember(1)
                                .withoutMember(2)
                                .withoutMember(3)))
                .containsExactly(MembershipRisk.ALL_VOTERS_REPLACED);
        harness.advanceTime(RaftHarness.ELECTION_MAX_MS / 2);
        harness.receiveFollowerAck(2, 2);
        harness.advanceTime(RaftHarness.ELECTION_MAX_MS / 2);
        assertThat(assessMembershipRisks(
                        harness,
                        current -> current.withLearnerPromoted(4)
                                .withLearnerPromoted(5)
                                .withoutMember(2)
                                .withoutMember(3)))
                .as("nodes 4 and 5 are unresponsive")
                .containsExactly(MembershipRisk.QUORUM_UNRESPONSIVE);
        assertThat(new RaftHarness(3)
                        .start()
                        .multiRaft
                        .assessMembershipRisks(RaftHarness.GROUP, current -> current.withoutMember(3), 0))
                .isEmpty();
    }

    private static Iterable<MembershipRisk> assessMembershipRisks(RaftHarness harness, UnaryOperator<Members> change) {
        return harness.multiRaft.assessMembershipRisks(RaftHarness.GROUP, change, harness.nowMs);
    }

    @Test
    void membersSurviveSerializationRoundTrip() {
        Members members = new Members(
                List.of(new Members.Member(3, -1), new Members.Member(1, 0)),
                Members.ofInitialVoters(List.of(1, 2)).voters(),
                List.of(new Members.Member(9, Long.MAX_VALUE)));
        assertThat(Members.fromBytes(members.toBytes())).isEqualTo(members).hasToString("1,2>1,3+9");
        assertThat(Members.fromBytes(Members.UNKNOWN.toBytes())).isEqualTo(Members.UNKNOWN);
        byte[] bytes = members.toBytes();
        for (int length = 0; length < bytes.length; length++) {
            byte[] truncated = Arrays.copyOf(bytes, length);
            assertThatThrownBy(() -> Members.fromBytes(truncated)).isInstanceOf(IllegalArgumentException.class);
        }
    }
}
