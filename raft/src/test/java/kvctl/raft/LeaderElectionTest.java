package kvctl.raft;

import static kvctl.raft.RaftHarness.createAppendEntries;
import static kvctl.raft.RaftHarness.createEntries;
import static kvctl.raft.RaftHarness.expectOneMessageOfType;
import static kvctl.raft.RaftHarness.messagesOfType;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import kvctl.raft.Message.AppendEntries;
import kvctl.raft.Message.AppendEntriesReply;
import kvctl.raft.Message.PreVote;
import kvctl.raft.Message.PreVoteReply;
import kvctl.raft.Message.RequestVote;
import kvctl.raft.Message.RequestVoteReply;
import kvctl.raft.Message.TimeoutNow;
import kvctl.raft.RaftHarness.RecordingCallback;
import kvctl.raft.RaftHarness.SentMessage;
import kvctl.raft.RaftStatus.Role;
import org.junit.jupiter.api.Test;

/**
 * Tests leader election against the statements of Raft paper §5.1, §5.2 and §5.4.1 and thesis §3.10, §4.2.3 and §9.6,
 * and covers HAZARDS R1, R10 to R14, R19, M7, D4.
 */
class LeaderElectionTest {
    private static final RequestVote VOTE = new RequestVote(2, 2, 5, 1, false);

    /** "When servers start up, they begin as followers." (§5.2) */
    @Test
    void serversStartAsFollowers() {
        assertThat(new RaftHarness(3).start().status().role()).isEqualTo(Role.FOLLOWER);
    }

    /** "If a server receives a request with a stale term number, it rejects the request." (§5.1) */
    @Test
    void staleRequestsAreRejectedWithTheNewerTerm() {
        RaftHarness harness = new RaftHarness(3).withHardState(5, 0).start();
        AppendEntriesReply append = expectOneMessageOfType(
                AppendEntriesReply.class, harness.receive(2, createAppendEntries(4, 0, 0, createEntries(1, 4), 0)));
        assertThat(append.success()).isFalse();
        assertThat(append.term()).isEqualTo(5);
        assertThat(expectOneMessageOfType(RequestVoteReply.class, harness.receive(2, VOTE)))
                .isEqualTo(new RequestVoteReply(5, false));
    }

    /** "If a candidate or leader discovers that its term is out of date, it immediately reverts to follower state." (§5.1) */
    @Test
    void leaderStepsDownOnSeeingHigherTerm() {
        RaftHarness harness = new RaftHarness(3).start().electAsLeader();
        harness.receive(3, new AppendEntriesReply(9, false, 0, 0, 0, 0, true, 300));
        assertThat(harness.status().role()).isEqualTo(Role.FOLLOWER);
        assertThat(harness.status().currentTerm()).isEqualTo(9);
        assertThat(harness.savedHardState()).isEqualTo(new HardState(9, 0));
    }

    /**
     * "If a follower receives no communication over a period of time called the election timeout", it starts a pre-vote
     * (§5.2, §9.6).
     */
    @Test
    void electionTimeoutStartsPreVoteBeforeElection() {
        RaftHarness harness =
                new RaftHarness(3).withLog(1, 1).withHardState(1, 0).start();
        assertThat(harness.advanceTime(RaftHarness.ELECTION_MIN_MS - 1)).isEmpty();
        List<SentMessage> preVotes = harness.advanceTime(1);
        assertThat(messagesOfType(PreVote.class, preVotes))
                .containsExactly(new PreVote(2, 1, 2, 1), new PreVote(2, 1, 2, 1));
        assertThat(harness.status().currentTerm())
                .as("a pre-vote does not change the term")
                .isEqualTo(1);
        List<SentMessage> voteRequests = harness.receive(3, new PreVoteReply(2, true));
        assertThat(messagesOfType(RequestVote.class, voteRequests)).hasSize(2).allMatch(vote -> vote.term() == 2);
        assertThat(harness.status().votedFor()).isEqualTo(1);
    }

    /** "A candidate wins an election if it receives votes from a majority of the servers in the full cluster." (§5.2) */
    @Test
    void majorityElectsLeaderWhichSendsAppendEntriesImmediately() {
        RaftHarness harness = new RaftHarness(5).start();
        harness.advanceTime(RaftHarness.ELECTION_MIN_MS);
        harness.receive(2, new PreVoteReply(1, true));
        harness.receive(3, new PreVoteReply(1, true));
        harness.receive(2, new RequestVoteReply(1, true));
        assertThat(harness.status().role()).isEqualTo(Role.CANDIDATE);
        harness.receive(2, new RequestVoteReply(1, true));
        assertThat(harness.status().role()).as("a duplicate vote counts once").isEqualTo(Role.CANDIDATE);
        List<SentMessage> sent = harness.receive(3, new RequestVoteReply(1, true));
        assertThat(harness.status().role()).isEqualTo(Role.LEADER);
        assertThat(messagesOfType(AppendEntries.class, sent)).hasSize(4);
    }

    @Test
    void singleVoterElectsItself() {
        RaftHarness harness = new RaftHarness(1).start();
        harness.advanceTime(RaftHarness.ELECTION_MIN_MS);
        assertThat(harness.status().role()).isEqualTo(Role.LEADER);
        assertThat(harness.propose("a").hasSucceeded()).isTrue();
    }

    /** "Each server will vote for at most one candidate in a given term, on a first-come-first-served basis." (§5.2) */
    @Test
    void grantsOneVotePerTermEvenAfterRestart() {
        RaftHarness harness = new RaftHarness(5).start();
        assertThat(expectOneMessageOfType(
                                RequestVoteReply.class, harness.receive(2, new RequestVote(1, 2, 0, 0, false)))
                        .voteGranted())
                .isTrue();
        assertThat(expectOneMessageOfType(
                                RequestVoteReply.class, harness.receive(3, new RequestVote(1, 3, 0, 0, false)))
                        .voteGranted())
                .isFalse();
        harness.start();
        assertThat(expectOneMessageOfType(
                                RequestVoteReply.class, harness.receive(3, new RequestVote(1, 3, 0, 0, false)))
                        .voteGranted())
                .isFalse();
        assertThat(expectOneMessageOfType(
                                RequestVoteReply.class, harness.receive(2, new RequestVote(1, 2, 0, 0, false)))
                        .voteGranted())
                .as("the same candidate may ask again")
                .isTrue();
    }

    /** "The voter denies its vote if its own log is more up-to-date than that of the candidate." (§5.4.1) */
    @Test
    void candidateWithOutdatedLogIsDeniedVote() {
        RaftHarness harness =
                new RaftHarness(3).withLog(1, 1, 2).withHardState(2, 0).start();
        assertThat(grantsVote(harness, 3, 3, 1))
                .as("longer log of an older term")
                .isFalse();
        assertThat(grantsVote(harness, 4, 2, 2))
                .as("shorter log of the same term")
                .isFalse();
        assertThat(grantsVote(harness, 5, 3, 2)).as("equal log").isTrue();
        assertThat(grantsVote(harness, 6, 1, 3))
                .as("shorter log of a newer term")
                .isTrue();
    }

    private static boolean grantsVote(RaftHarness harness, long term, long lastLogIndex, long lastLogTerm) {
        return expectOneMessageOfType(
                        RequestVoteReply.class,
                        harness.receive(2, new RequestVote(term, 2, lastLogIndex, lastLogTerm, false)))
                .voteGranted();
    }

    /** "If the leader's term is at least as large as the candidate's current term, then the candidate returns to follower." (§5.2) */
    @Test
    void candidateBecomesFollowerOnHearingFromLeaderOfItsTerm() {
        RaftHarness harness = new RaftHarness(3).start();
        harness.advanceTime(RaftHarness.ELECTION_MIN_MS);
        harness.receive(2, new PreVoteReply(1, true));
        assertThat(harness.status().role()).isEqualTo(Role.CANDIDATE);
        harness.receive(3, createAppendEntries(1, 0, 0, List.of(), 0));
        assertThat(harness.status().role()).isEqualTo(Role.FOLLOWER);
        assertThat(harness.status().leaderId()).isEqualTo(2);
    }

    // --- election safety rules from HAZARDS.md ---

    @Test
    void R1_voteIsPersistedBeforeReplyIsSent() {
        RaftHarness harness = new RaftHarness(3).start();
        harness.receive(2, new RequestVote(1, 2, 0, 0, false));
        assertThat(harness.events).hasSize(2);
        assertThat(harness.events.get(0)).isInstanceOf(RaftStore.RaftStateUpdate.class);
        assertThat(harness.events.get(1)).isEqualTo(new RequestVoteReply(1, true));
        assertThat(harness.savedHardState()).isEqualTo(new HardState(1, 2));
    }

    @Test
    void R1_candidatePersistsTermBeforeRequestingVotes() {
        RaftHarness harness = new RaftHarness(3).start();
        harness.advanceTime(RaftHarness.ELECTION_MIN_MS);
        harness.events.clear();
        harness.receive(2, new PreVoteReply(1, true));
        assertThat(harness.events.get(0)).isInstanceOf(RaftStore.RaftStateUpdate.class);
        assertThat(harness.events.get(1)).isInstanceOf(RequestVote.class);
    }

    @Test
    void R1_noMessageIsSentIfSaveFails() {
        RaftHarness harness = new RaftHarness(3).start();
        harness.failsToSave = true;
        assertThatThrownBy(() -> harness.receive(2, new RequestVote(1, 2, 0, 0, false)))
                .hasMessageContaining("disk failed");
        assertThat(harness.sent).isEmpty();
    }

    @Test
    void R10_followerWithLiveLeaderRefusesToVote() {
        RaftHarness harness = new RaftHarness(3).start();
        harness.receive(2, createAppendEntries(1, 0, 0, List.of(), 0));
        assertThat(messagesOfType(RequestVoteReply.class, harness.receive(3, new RequestVote(7, 3, 9, 6, false))))
                .isEmpty();
        assertThat(harness.status().currentTerm()).isEqualTo(1);
        assertThat(expectOneMessageOfType(PreVoteReply.class, harness.receive(3, new PreVote(2, 3, 9, 6)))
                        .voteGranted())
                .isFalse();
        harness.nowMs += RaftHarness.ELECTION_MIN_MS;
        assertThat(expectOneMessageOfType(PreVoteReply.class, harness.receive(3, new PreVote(2, 3, 9, 6)))
                        .voteGranted())
                .isTrue();
    }

    @Test
    void R10_leaderStepsDownWithoutActiveQuorum() {
        RaftHarness harness = new RaftHarness(5).start().electAsLeader();
        harness.advanceTime(RaftHarness.ELECTION_MAX_MS / 2);
        harness.receiveFollowerAck(2, 1);
        harness.advanceTime(RaftHarness.ELECTION_MAX_MS / 2 + 1);
        assertThat(harness.status().role())
                .as("only the leader and one of four followers are active")
                .isEqualTo(Role.FOLLOWER);
        assertThat(harness.status().currentTerm()).as("the term stays").isEqualTo(1);
    }

    @Test
    void R10_leaderWithActiveQuorumRemainsLeader() {
        RaftHarness harness = new RaftHarness(5).start().electAsLeader();
        for (int i = 0; i < 20; i++) {
            harness.advanceTime(RaftHarness.ELECTION_MAX_MS / 2);
            harness.receiveFollowerAck(2, 1);
            harness.receiveFollowerAck(3, 1);
        }
        assertThat(harness.status().role()).isEqualTo(Role.LEADER);
    }

    /**
     * The "free stuck candidate" case of etcd-io/raft: a member with a higher term rejects the leader's messages, so
     * the leader must adopt that term.
     */
    @Test
    void R11_leaderAdoptsHigherTermOfFollower() {
        RaftHarness harness = new RaftHarness(3).start().electAsLeader();
        harness.receive(3, new AppendEntriesReply(4, false, 0, 0, 0, 0, true, 300));
        assertThat(harness.status().currentTerm()).isEqualTo(4);
        harness.electAsLeader();
        assertThat(harness.status().currentTerm()).isEqualTo(5);
    }

    @Test
    void R11_rejectedPreCandidateAdoptsHigherTermAndRetries() {
        RaftHarness harness = new RaftHarness(3).start();
        harness.advanceTime(RaftHarness.ELECTION_MIN_MS);
        harness.receive(2, new PreVoteReply(6, false));
        assertThat(harness.status().currentTerm()).isEqualTo(6);
        assertThat(harness.status().role()).isEqualTo(Role.FOLLOWER);
        List<SentMessage> again = harness.advanceTime(RaftHarness.ELECTION_MAX_MS);
        assertThat(messagesOfType(PreVote.class, again))
                .allMatch(preVote -> preVote.term() == 7)
                .hasSize(2);
    }

    @Test
    void R13_onlyLeaderContactOrGrantedVoteResetsElectionTimer() {
        RaftHarness harness =
                new RaftHarness(3).withLog(1, 1, 1).withHardState(1, 0).start();
        harness.nowMs += RaftHarness.ELECTION_MIN_MS - 1;
        harness.receive(2, new RequestVote(2, 2, 0, 0, false));
        harness.receive(3, new RequestVote(3, 3, 0, 0, false));
        harness.receive(2, createAppendEntries(1, 3, 1, List.of(), 0));
        assertThat(messagesOfType(PreVote.class, harness.advanceTime(1)))
                .as("denied vote requests do not reset the timer")
                .isNotEmpty();

        RaftHarness granted = new RaftHarness(3).start();
        granted.nowMs += RaftHarness.ELECTION_MIN_MS - 1;
        granted.receive(2, new RequestVote(2, 2, 0, 0, false));
        assertThat(messagesOfType(PreVote.class, granted.advanceTime(1))).isEmpty();
    }

    @Test
    void R14_leadershipTransferWaitsUntilTargetHasCaughtUp() {
        RaftHarness harness = new RaftHarness(3).start().electAsLeader();
        harness.receiveFollowerAck(2, 1);
        harness.propose("a");
        harness.multiRaft.transferLeadership(RaftHarness.GROUP, 2, harness.nowMs);
        assertThat(messagesOfType(TimeoutNow.class, harness.runEventLoopIteration()))
                .isEmpty();
        RecordingCallback paused = harness.propose("b");
        assertThat(paused.failure).isEqualTo(CompletionCallback.Failure.TOO_BUSY);
        assertThat(messagesOfType(TimeoutNow.class, harness.receiveFollowerAck(2, 2)))
                .containsExactly(new TimeoutNow(1, 1, 2));
        assertThat(messagesOfType(TimeoutNow.class, harness.receiveFollowerAck(2, 2)))
                .as("once")
                .isEmpty();
        harness.advanceTime(RaftHarness.ELECTION_MAX_MS / 2);
        harness.receiveFollowerAck(2, 2);
        harness.advanceTime(RaftHarness.ELECTION_MAX_MS / 2);
        harness.receiveFollowerAck(2, 2);
        assertThat(harness.propose("c").failure)
                .as("the transfer is aborted after an election timeout")
                .isNull();
    }

    @Test
    void R14_timeoutNowRequiresMatchingTermAndLastIndex() {
        RaftHarness harness =
                new RaftHarness(3).withLog(1, 1).withHardState(1, 0).start();
        assertThat(harness.receive(2, new TimeoutNow(1, 2, 1)))
                .as("log ends elsewhere")
                .isEmpty();
        harness.receive(2, createAppendEntries(2, 2, 1, List.of(), 0));
        assertThat(harness.receive(3, new TimeoutNow(1, 3, 2)))
                .as("TimeoutNow from an old term")
                .isEmpty();
        List<SentMessage> voteRequests = harness.receive(2, new TimeoutNow(2, 2, 2));
        assertThat(messagesOfType(RequestVote.class, voteRequests)).hasSize(2).allMatch(RequestVote::transfer);
    }

    @Test
    void R14_voteForLeadershipTransferIsGrantedDespiteLiveLeader() {
        RaftHarness harness = new RaftHarness(3).start();
        harness.receive(2, createAppendEntries(1, 0, 0, List.of(), 0));
        assertThat(expectOneMessageOfType(RequestVoteReply.class, harness.receive(3, new RequestVote(2, 3, 0, 0, true)))
                        .voteGranted())
                .isTrue();
    }

    /**
     * Votes and acknowledgements from a non-member do not count. Its vote requests are still answered, because it may
     * be a new member that this replica does not know about yet (thesis §4.1).
     */
    @Test
    void R19_repliesFromNonMembersDoNotCountTowardQuorum() {
        RaftHarness harness = new RaftHarness(3).start();
        assertThat(harness.receive(1, new RequestVote(9, 1, 9, 9, false))).isEmpty();
        harness.advanceTime(RaftHarness.ELECTION_MIN_MS);
        harness.receive(4, new PreVoteReply(1, true));
        assertThat(harness.status().role()).isEqualTo(Role.PRE_CANDIDATE);
        harness.receive(2, new PreVoteReply(1, true));
        harness.receive(4, new RequestVoteReply(1, true));
        assertThat(harness.status().role()).isEqualTo(Role.CANDIDATE);
        harness.receive(2, new RequestVoteReply(1, true));
        RecordingCallback proposal = harness.propose("a");
        harness.receiveFollowerAck(4, 2);
        assertThat(proposal.hasSucceeded()).isFalse();
        assertThat(expectOneMessageOfType(
                                RequestVoteReply.class,
                                new RaftHarness(3).start().receive(4, new RequestVote(9, 4, 9, 9, false)))
                        .voteGranted())
                .isTrue();
    }

    /**
     * Verifies that a message for an unknown group creates no replica. Such a replica would take its membership from
     * the message, which could produce two disjoint majorities.
     */
    @Test
    void M7_messageForUnknownGroupDoesNotCreateReplica() {
        RaftHarness harness = new RaftHarness(3).start();
        int unknownGroup = RaftHarness.GROUP + 1;
        for (Message message : List.of(
                new RequestVote(9, 2, 9, 9, false),
                new PreVote(9, 2, 9, 9),
                createAppendEntries(9, 0, 0, createEntries(1, 9), 1),
                new Message.InstallSnapshot(9, 2, 5, 9, 1, 0, new byte[] {1}, true, 0, 1),
                new TimeoutNow(9, 2, 0))) {
            harness.multiRaft.receive(unknownGroup, 2, message, harness.nowMs);
            assertThat(harness.runEventLoopIteration()).isEmpty();
        }
        assertThat(harness.multiRaft.groupIds()).containsExactly(RaftHarness.GROUP);
        assertThat(harness.events).as("nothing saved").isEmpty();
        RecordingCallback refused = new RecordingCallback();
        harness.multiRaft.propose(unknownGroup, new byte[1], refused);
        assertThat(refused.failure).isEqualTo(CompletionCallback.Failure.NOT_LEADER);
    }

    // --- a recovering replica, whose disk has lost acknowledged data ---

    @Test
    void D4_recoveringReplicaDoesNotVoteCampaignOrCountInQuorum() {
        RaftHarness harness =
                new RaftHarness(3).withHardState(3, 2).withRecoveringState().start();
        assertThat(messagesOfType(PreVote.class, harness.advanceTime(10 * RaftHarness.ELECTION_MAX_MS)))
                .isEmpty();
        assertThat(grantsVote(harness, 9, 99, 8)).isFalse();
        assertThat(expectOneMessageOfType(PreVoteReply.class, harness.receive(2, new PreVote(10, 2, 99, 8)))
                        .voteGranted())
                .isFalse();
        AppendEntriesReply reply = expectOneMessageOfType(
                AppendEntriesReply.class, harness.receive(2, createAppendEntries(9, 0, 0, createEntries(1, 9), 0)));
        assertThat(reply.success()).isTrue();
        assertThat(reply.countsInQuorum()).isFalse();
    }

    @Test
    void D4_recoveryEndsAfterCatchingUpWithLeaderOfLaterTerm() {
        RaftHarness harness = new RaftHarness(3)
                .withLog(1)
                .withHardState(3, 2)
                .withRecoveringState()
                .start();
        harness.receive(2, new AppendEntries(5, 2, 1, 1, createEntries(2, 1), 0, 3, 1));
        assertThat(harness.recovered).as("only 2 of 3 entries are replicated").isFalse();
        harness.receive(2, new AppendEntries(5, 2, 2, 1, createEntries(3, 5), 0, 3, 1));
        assertThat(harness.recovered).isTrue();
        AppendEntriesReply reply = expectOneMessageOfType(
                AppendEntriesReply.class, harness.receive(2, createAppendEntries(5, 3, 5, List.of(), 0)));
        assertThat(reply.countsInQuorum())
                .as("the end of recovery is not durable yet")
                .isFalse();
        reply = expectOneMessageOfType(
                AppendEntriesReply.class, harness.receive(2, createAppendEntries(5, 3, 5, List.of(), 0)));
        assertThat(reply.countsInQuorum()).isTrue();
    }

    /**
     * Regression test for a schedule found by the simulator: a delayed message from the leader of the replica's old
     * term reports a log that was still short, and must not end recovery.
     */
    @Test
    void D4_delayedMessageFromOldTermDoesNotEndRecovery() {
        RaftHarness harness = new RaftHarness(3)
                .withLog(3)
                .withHardState(3, 2)
                .withRecoveringState()
                .start();
        harness.receive(2, new AppendEntries(3, 2, 1, 3, List.of(), 0, 1, 1));
        assertThat(harness.recovered).isFalse();
    }

    @Test
    void D4_ackFromRecoveringReplicaDoesNotCommitEntry() {
        RaftHarness harness = new RaftHarness(3).start().electAsLeader();
        RecordingCallback proposal = harness.propose("a");
        long round = harness.lastHeartbeatRound();
        harness.receive(2, new AppendEntriesReply(1, true, 2, 0, 0, round, false, 300));
        assertThat(proposal.hasSucceeded()).isFalse();
        harness.receiveFollowerAck(3, 2);
        assertThat(proposal.hasSucceeded()).isTrue();
    }
}
