package kvctl.raft;

import static kvctl.raft.RaftHarness.createAppendEntries;
import static kvctl.raft.RaftHarness.createEntries;
import static kvctl.raft.RaftHarness.expectOneMessageOfType;
import static kvctl.raft.RaftHarness.messagesOfType;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import kvctl.raft.Message.AppendEntriesReply;
import kvctl.raft.Message.PreVote;
import kvctl.raft.Message.PreVoteReply;
import kvctl.raft.Message.ReadIndexReply;
import kvctl.raft.Message.RequestVote;
import kvctl.raft.Message.RequestVoteReply;
import kvctl.raft.Message.TimeoutNow;
import kvctl.raft.RaftHarness.RecordingCallback;
import org.junit.jupiter.api.Test;

/**
 * Tests the features that depend on clocks: leader leases (thesis §6.4.1) and staleness bounds (HAZARDS C4, C6, C7,
 * C10, R14). It also covers leader-acknowledged writes.
 */
class LeaseTest {
    private static final Message REJECTION_IN_LATER_TERM = new AppendEntriesReply(7, false, 0, 0, 0, 0, true, 0);

    /** The lease duration: the 300 ms election timeout minus 10% for clock drift and 2 ms for rounding. */
    private static final long LEASE_MS = 268;

    private static RaftHarness startLeader() {
        RaftHarness harness = new RaftHarness(3).start().electAsLeader();
        harness.receiveFollowerAck(2, 1);
        harness.advanceTime(RaftHarness.HEARTBEAT_MS);
        harness.receiveFollowerAck(2, 1);
        return harness;
    }

    @Test
    void C6_leaseIsMeasuredFromStartOfAcknowledgedHeartbeat() {
        RaftHarness harness = startLeader();
        assertThat(harness.tryLeaseRead()).isTrue();
        harness.advanceTime(RaftHarness.HEARTBEAT_MS);
        long roundStartMs = harness.nowMs;
        harness.nowMs += 40;
        harness.receiveFollowerAck(2, 1);
        harness.nowMs = roundStartMs + LEASE_MS;
        assertThat(harness.tryLeaseRead()).isTrue();
        harness.nowMs++;
        assertThat(harness.tryLeaseRead())
                .as("270 ms may be 300 ms on another clock")
                .isFalse();
    }

    @Test
    void C6_minorityAcksDoNotRenewLease() {
        RaftHarness harness = new RaftHarness(5).start().electAsLeader();
        harness.receiveFollowerAck(2, 1);
        harness.receiveFollowerAck(3, 1);
        harness.advanceTime(RaftHarness.HEARTBEAT_MS);
        harness.receiveFollowerAck(3, 1);
        assertThat(harness.tryLeaseRead())
                .as("the lease of the previous round is still valid")
                .isTrue();
        harness.nowMs += LEASE_MS;
        harness.receiveFollowerAck(3, 1);
        assertThat(harness.tryLeaseRead()).isFalse();
    }

    @Test
    void R3_leaderHasNoLeaseUntilNoopCommits() {
        RaftHarness harness =
                new RaftHarness(3).withLog(1).withHardState(1, 0).start().electAsLeader();
        harness.receiveFollowerAck(2, 1);
        assertThat(harness.tryLeaseRead()).isFalse();
        harness.receiveFollowerAck(2, 2);
        assertThat(harness.tryLeaseRead()).isTrue();
    }

    /**
     * Nodes may have different election timeouts. The follower that would vote soonest determines the length of the
     * lease.
     */
    @Test
    void C6_leaseIsLimitedByShortestFollowerElectionTimeout() {
        RaftHarness harness = startLeader();
        harness.advanceTime(RaftHarness.HEARTBEAT_MS);
        harness.receiveFollowerAck(2, 1);
        harness.receive(3, new AppendEntriesReply(1, true, 1, 0, 0, harness.lastHeartbeatRound(), true, 100));
        harness.nowMs += 80;
        assertThat(harness.tryLeaseRead()).isTrue();
        harness.nowMs += 20;
        assertThat(harness.tryLeaseRead()).isFalse();
    }

    /**
     * Verifies that a leader gives up its lease once it sends TimeoutNow. If delayed, that message can start an
     * election much later, even while followers still hear from this leader (HAZARDS C7).
     */
    @Test
    void R14_C7_sendingTimeoutNowRevokesLeaseForRestOfTerm() {
        RaftHarness harness = startLeader();
        harness.multiRaft.transferLeadership(RaftHarness.GROUP, 2, harness.nowMs);
        assertThat(harness.tryLeaseRead()).as("not sent yet").isTrue();
        assertThat(messagesOfType(TimeoutNow.class, harness.runEventLoopIteration()))
                .hasSize(1);
        assertThat(harness.tryLeaseRead()).isFalse();
        for (int i = 0; i < 30; i++) {
            harness.advanceTime(RaftHarness.HEARTBEAT_MS);
            harness.receiveFollowerAck(2, 1);
            harness.receiveFollowerAck(3, 1);
        }
        assertThat(harness.propose("x").failure).as("the transfer was aborted").isNull();
        assertThat(harness.tryLeaseRead()).isFalse();
        harness.receive(3, REJECTION_IN_LATER_TERM);
        harness.electAsLeader();
        harness.receiveFollowerAck(2, harness.status().lastLogIndex());
        assertThat(harness.tryLeaseRead()).as("in another term").isTrue();
    }

    /**
     * The clock that drives Raft's timers excludes process pauses, but a pause must still count toward lease expiry.
     */
    @Test
    void C7_processPauseExpiresLease() {
        RaftHarness harness = startLeader();
        harness.multiRaft.addPauseTimeToLeaseClock(LEASE_MS + 1);
        assertThat(harness.tryLeaseRead()).isFalse();
        harness.advanceTime(RaftHarness.HEARTBEAT_MS);
        harness.receiveFollowerAck(2, 1);
        assertThat(harness.tryLeaseRead()).as("after a new round").isTrue();
    }

    @Test
    void C3_leaseIsLostOnTermChange() {
        RaftHarness harness = startLeader();
        harness.receive(3, REJECTION_IN_LATER_TERM);
        assertThat(harness.tryLeaseRead()).isFalse();
    }

    // --- the basis of the lease: a replica that recently heard from the leader does not vote ---

    /**
     * Verifies that a restarted replica refuses to vote at first, because it cannot know whether it heard from a leader
     * just before the restart.
     */
    @Test
    void C6_restartedReplicaRefusesToVoteForMinElectionTimeout() {
        for (long term : new long[] {0, 1}) {
            RaftHarness harness = new RaftHarness(3).withHardState(term, 0).startInVoteRefusalPeriod();
            PreVoteReply reply =
                    expectOneMessageOfType(PreVoteReply.class, harness.receive(3, new PreVote(term + 1, 3, 0, 0)));
            assertThat(reply.voteGranted())
                    .as("in term 0 it cannot have acknowledged a leader")
                    .isEqualTo(term == 0);
            List<RaftHarness.SentMessage> vote = harness.receive(3, new RequestVote(term + 1, 3, 0, 0, false));
            assertThat(messagesOfType(RequestVoteReply.class, vote)).hasSize(term == 0 ? 1 : 0);
            assertThat(harness.status().currentTerm()).isEqualTo(1);
        }
        RaftHarness later = new RaftHarness(3).withHardState(1, 0).startInVoteRefusalPeriod();
        later.nowMs += RaftHarness.ELECTION_MIN_MS - 1;
        assertThat(messagesOfType(RequestVoteReply.class, later.receive(3, new RequestVote(2, 3, 0, 0, false))))
                .isEmpty();
        later.nowMs++;
        later.startInputBatch();
        later.receive(3, new RequestVote(2, 3, 0, 0, false));
        assertThat(expectOneMessageOfType(
                                RequestVoteReply.class, later.endInputBatch().runEventLoopIteration())
                        .voteGranted())
                .isTrue();
    }

    /**
     * A higher term from another node clears the known leader, but does not end the period in which the replica refuses
     * to vote.
     */
    @Test
    void C6_recentLeaderContactBlocksVotesEvenInHigherTerm() {
        RaftHarness harness = new RaftHarness(3).start();
        harness.receive(2, createAppendEntries(1, 0, 0, createEntries(1, 1), 1));
        harness.receive(3, new AppendEntriesReply(5, false, 0, 0, 0, 0, true, 300));
        assertThat(harness.status().currentTerm()).isEqualTo(5);
        assertThat(harness.receive(3, new RequestVote(6, 3, 1, 1, false))).isEmpty();
        harness.nowMs += RaftHarness.ELECTION_MIN_MS - 1;
        assertThat(harness.receive(3, new RequestVote(6, 3, 1, 1, false))).isEmpty();
    }

    // --- staleness bounds ---

    /**
     * A follower's staleness is measured from when it sent the ReadIndex request, not from the reply, and assumes the
     * maximum permitted clock drift.
     */
    @Test
    void C10_followerStalenessIsMeasuredFromLastReadIndexRequest() {
        RaftHarness harness = new RaftHarness(3).start();
        assertThat(harness.replicaFreshness()).isEqualTo(new ReadFreshness(-1, Long.MAX_VALUE, true));
        harness.receive(2, createAppendEntries(1, 0, 0, createEntries(1, 1, 1), 2));
        harness.nowMs += 7;
        assertThat(harness.replicaFreshness())
                .as("the sender of a heartbeat may have been deposed")
                .isEqualTo(new ReadFreshness(7, Long.MAX_VALUE, true));
        RecordingCallback read = harness.readOnAnyReplica();
        long requestedMs = harness.nowMs;
        harness.nowMs += 20;
        Message.ReadIndex request =
                messagesOfType(Message.ReadIndex.class, harness.sent).get(0);
        harness.receive(2, new ReadIndexReply(1, request.token(), 3));
        assertThat(harness.replicaFreshness().ageMs()).as("3 is not applied").isEqualTo(Long.MAX_VALUE);
        harness.receive(2, createAppendEntries(1, 2, 1, createEntries(3, 1), 3));
        assertThat(read.hasSucceeded()).isTrue();
        harness.nowMs = requestedMs + 90;
        assertThat(harness.replicaFreshness().ageMs()).isEqualTo(102);
        harness.multiRaft.addPauseTimeToLeaseClock(900);
        assertThat(harness.replicaFreshness()).isEqualTo(new ReadFreshness(970, 1102, true));
    }

    @Test
    void C10_leaderStalenessIsMeasuredFromLastAckedHeartbeat() {
        RaftHarness harness = startLeader();
        harness.nowMs += 90;
        assertThat(harness.replicaFreshness()).isEqualTo(new ReadFreshness(90, 102, true));
    }

    /**
     * Verifies that a restarted replica reports its state as incomplete until it has reapplied its log, because
     * previously applied entries may be missing from the state machine.
     */
    @Test
    void C4_restartedReplicaReportsIncompleteStateUntilLogIsReapplied() {
        RaftHarness harness =
                new RaftHarness(3).withLog(1, 1, 1).withHardState(1, 0).start();
        assertThat(harness.replicaFreshness().isFullyRestored()).isFalse();
        harness.receive(2, createAppendEntries(1, 2, 1, List.of(), 2));
        assertThat(harness.replicaFreshness().isFullyRestored()).isFalse();
        harness.receive(2, createAppendEntries(1, 3, 1, List.of(), 3));
        assertThat(harness.replicaFreshness().isFullyRestored()).isTrue();

        RaftHarness overwritten =
                new RaftHarness(3).withLog(1, 1, 1).withHardState(1, 0).start();
        overwritten.receive(2, createAppendEntries(2, 2, 1, createEntries(3, 2, 2), 2));
        assertThat(overwritten.replicaFreshness().isFullyRestored())
                .as("entry 3 was never committed, so it was never applied")
                .isTrue();

        RaftHarness recovering =
                new RaftHarness(3).withHardState(3, 2).withRecoveringState().start();
        assertThat(recovering.replicaFreshness().isFullyRestored()).isFalse();
    }

    // --- writes acknowledged by the leader alone ---

    @Test
    void leaderAckedWriteIsDurableOnLeaderAndReplicatedNormally() {
        RaftHarness harness = startLeader();
        RecordingCallback accepted = harness.proposeWithLeaderOnlyAck("x");
        assertThat(accepted.index).isEqualTo(2);
        assertThat(accepted.reply).as("the term").isEqualTo(1L);
        assertThat(harness.savedEntryTerms()).containsExactly(1L, 1L);
        RecordingCallback proposed = harness.propose("y");
        assertThat(harness.machine.applied).isEmpty();
        harness.receiveFollowerAck(2, 3);
        assertThat(harness.machine.applied).containsExactly("x", "y");
        assertThat(proposed.reply).isEqualTo("y");
        assertThat(accepted.callCount).isEqualTo(1);
    }

    /**
     * Verifies that a new leader does not acknowledge writes without a quorum until it has applied the entries of
     * earlier terms, because a previous leader may have migrated the shard to another group.
     */
    @Test
    void leaderOnlyAckFallsBackToQuorumUntilNoopIsApplied() {
        RaftHarness harness = new RaftHarness(3).start().electAsLeader();
        RecordingCallback early = harness.proposeWithLeaderOnlyAck("x");
        assertThat(early.callCount).isZero();
        harness.receiveFollowerAck(2, 2);
        assertThat(early.reply).isEqualTo("x");
    }

    @Test
    void R16_leaderOnlyAckWriteFailsIfLeadershipIsLostBeforeSave() {
        RaftHarness harness = startLeader();
        harness.startInputBatch();
        RecordingCallback accepted = harness.proposeWithLeaderOnlyAck("x");
        harness.endInputBatch().receive(3, REJECTION_IN_LATER_TERM);
        assertThat(accepted.failure).isEqualTo(CompletionCallback.Failure.LOST_LEADERSHIP);
        assertThat(harness.proposeWithLeaderOnlyAck("y").failure).isEqualTo(CompletionCallback.Failure.NOT_LEADER);
        RaftHarness stopping = startLeader();
        stopping.startInputBatch();
        RecordingCallback waiting = stopping.proposeWithLeaderOnlyAck("x");
        stopping.multiRaft.stop();
        assertThat(waiting.failure).isEqualTo(CompletionCallback.Failure.STOPPED);
    }
}
