package kvctl.raft;

import static kvctl.raft.RaftHarness.createAppendEntries;
import static kvctl.raft.RaftHarness.createEntries;
import static kvctl.raft.RaftHarness.expectOneMessageOfType;
import static kvctl.raft.RaftHarness.messagesOfType;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.Stream;
import kvctl.raft.Message.AppendEntries;
import kvctl.raft.Message.InstallSnapshot;
import kvctl.raft.Message.ReadIndex;
import kvctl.raft.Message.ReadIndexReply;
import kvctl.raft.Message.RequestVote;
import kvctl.raft.RaftHarness.RecordingCallback;
import kvctl.raft.RaftHarness.SentMessage;
import org.junit.jupiter.api.Test;

/**
 * Tests linearizable follower reads, which obtain a read index from the leader (thesis §6.4; HAZARDS C2, C3, C4, C11).
 */
class FollowerReadTest {
    /** Returns a replica that follows node 2 in term 1 and has applied two entries. */
    private static RaftHarness startFollower() {
        RaftHarness harness = new RaftHarness(3).start();
        harness.receive(2, createAppendEntries(1, 0, 0, createEntries(1, 1, 1), 2));
        return harness;
    }

    private static ReadIndex lastReadIndexRequest(RaftHarness harness) {
        List<ReadIndex> requests = messagesOfType(ReadIndex.class, harness.sent);
        return requests.get(requests.size() - 1);
    }

    private static void deliverReadIndexReply(RaftHarness harness, long token, long readIndex) {
        harness.receive(2, new ReadIndexReply(1, token, readIndex));
    }

    @Test
    void C4_followerServesReadOnlyAfterApplyingReadIndex() {
        RaftHarness harness = startFollower();
        RecordingCallback read = harness.readOnAnyReplica();
        assertThat(read.callCount).isZero();
        assertThat(harness.sent.get(harness.sent.size() - 1).to()).isEqualTo(2);
        deliverReadIndexReply(harness, lastReadIndexRequest(harness).token(), 3);
        assertThat(read.callCount).as("only index 2 is applied").isZero();
        assertThat(harness.multiRaft.nextDeadlineMs())
                .as("the next deadline is the read timeout")
                .isGreaterThan(harness.nowMs);
        harness.receive(2, createAppendEntries(1, 2, 1, createEntries(3, 1), 2));
        assertThat(read.callCount)
                .as("entry 3 is replicated but not known to be committed")
                .isZero();
        harness.receive(2, createAppendEntries(1, 3, 1, List.of(), 3));
        assertThat(read.index).isEqualTo(3);
    }

    @Test
    void leaderServesReadWithoutReadIndexRequest() {
        RaftHarness harness = new RaftHarness(3).start().electAsLeader();
        harness.receiveFollowerAck(2, 1);
        RecordingCallback read = harness.readOnAnyReplica();
        harness.receiveFollowerAck(2, 1);
        assertThat(read.hasSucceeded()).isTrue();
        assertThat(messagesOfType(ReadIndex.class, harness.sent)).isEmpty();
    }

    /**
     * Reads that arrive together share one ReadIndex request. A reply covers only the reads that arrived before its
     * request was first sent.
     */
    @Test
    void C2_readIndexReplyCoversOnlyReadsQueuedBeforeRequest() {
        RaftHarness harness = startFollower();
        harness.startInputBatch();
        RecordingCallback one = harness.readOnAnyReplica();
        RecordingCallback two = harness.readOnAnyReplica();
        harness.endInputBatch().runEventLoopIteration();
        long first = lastReadIndexRequest(harness).token();
        RecordingCallback late = harness.readOnAnyReplica();
        long second = lastReadIndexRequest(harness).token();
        assertThat(second).isGreaterThan(first);
        assertThat(messagesOfType(ReadIndex.class, harness.sent)).hasSize(2);
        deliverReadIndexReply(harness, first, 2);
        assertThat(one.hasSucceeded() && two.hasSucceeded()).isTrue();
        assertThat(late.callCount).isZero();
        RecordingCallback latest = harness.readOnAnyReplica();
        deliverReadIndexReply(harness, second, 2);
        assertThat(late.hasSucceeded()).isTrue();
        assertThat(latest.callCount).isZero();
    }

    /** Only the newest ReadIndex request is retransmitted, because its reply also covers all earlier requests. */
    @Test
    void unansweredReadIndexIsRetriedAfterHeartbeatInterval() {
        RaftHarness harness = startFollower();
        RecordingCallback one = harness.readOnAnyReplica();
        RecordingCallback two = harness.readOnAnyReplica();
        ReadIndex request = lastReadIndexRequest(harness);
        assertThat(messagesOfType(ReadIndex.class, harness.runEventLoopIteration()))
                .isEmpty();
        assertThat(harness.multiRaft.nextDeadlineMs()).isEqualTo(harness.nowMs + RaftHarness.HEARTBEAT_MS);
        assertThat(expectOneMessageOfType(ReadIndex.class, harness.advanceTime(RaftHarness.HEARTBEAT_MS)))
                .isEqualTo(request);
        deliverReadIndexReply(harness, request.token(), 2);
        assertThat(one.hasSucceeded() && two.hasSucceeded()).isTrue();
        assertThat(messagesOfType(ReadIndex.class, harness.advanceTime(RaftHarness.HEARTBEAT_MS)))
                .isEmpty();
    }

    /**
     * A reply to a ReadIndex request that was sent before a restart must be ignored, because its read index may be
     * stale.
     */
    @Test
    void C2_readIndexReplyWithUnknownTokenOrOldTermIsIgnored() {
        RaftHarness harness = startFollower();
        RecordingCallback read = harness.readOnAnyReplica();
        long token = lastReadIndexRequest(harness).token();
        deliverReadIndexReply(harness, token - 1, 2);
        deliverReadIndexReply(harness, token + 1, 2);
        harness.receive(2, new ReadIndexReply(0, token, 2));
        assertThat(read.callCount).isZero();
        deliverReadIndexReply(harness, token, 2);
        assertThat(read.hasSucceeded()).isTrue();
    }

    /**
     * A retransmitted ReadIndex request has the same token, but only a heartbeat round that started after its arrival
     * may confirm it.
     */
    @Test
    void C2_leaderStartsHeartbeatRoundForEachReadIndexRequest() {
        RaftHarness harness = new RaftHarness(3).start().electAsLeader();
        harness.receiveFollowerAck(2, 1);
        long before = harness.lastHeartbeatRound();
        List<SentMessage> round = harness.receive(3, new ReadIndex(1, 77));
        assertThat(messagesOfType(AppendEntries.class, round)).hasSize(2);
        assertThat(messagesOfType(ReadIndexReply.class, harness.receiveFollowerAck(2, 1, before)))
                .isEmpty();
        assertThat(expectOneMessageOfType(ReadIndexReply.class, harness.receiveFollowerAck(2, 1)))
                .isEqualTo(new ReadIndexReply(1, 77, 1));
        long ackedRound = harness.lastHeartbeatRound();
        harness.receive(3, new ReadIndex(1, 77));
        assertThat(messagesOfType(ReadIndexReply.class, harness.receiveFollowerAck(2, 1, ackedRound)))
                .isEmpty();
        assertThat(messagesOfType(ReadIndexReply.class, harness.receiveFollowerAck(2, 1)))
                .hasSize(1);
    }

    @Test
    void C1_newLeaderRepliesToReadIndexOnlyAfterNoopCommits() {
        RaftHarness harness =
                new RaftHarness(3).withLog(1).withHardState(1, 0).start().electAsLeader();
        harness.receive(3, new ReadIndex(2, 77));
        harness.receiveFollowerAck(2, 1);
        harness.advanceTime(RaftHarness.HEARTBEAT_MS);
        assertThat(messagesOfType(ReadIndexReply.class, harness.receiveFollowerAck(2, 1)))
                .isEmpty();
        harness.receiveFollowerAck(2, 2);
        harness.runEventLoopIteration();
        assertThat(expectOneMessageOfType(ReadIndexReply.class, harness.receiveFollowerAck(2, 2))
                        .readIndex())
                .isEqualTo(2);
    }

    @Test
    void onlyLeaderOfRequestTermRepliesToReadIndex() {
        RaftHarness leader = new RaftHarness(3).start().electAsLeader();
        leader.receiveFollowerAck(2, 1);
        assertThat(leader.receive(3, new ReadIndex(0, 77))).isEmpty();
        assertThat(startFollower().receive(3, new ReadIndex(1, 77))).isEmpty();
    }

    @Test
    void C3_followerReadsFailOnTermChangeOrLeaderLoss() {
        RaftHarness newTerm = startFollower();
        RecordingCallback read = newTerm.readOnAnyReplica();
        long token = lastReadIndexRequest(newTerm).token();
        newTerm.receive(3, createAppendEntries(2, 2, 1, List.of(), 2));
        assertThat(read.failure).isEqualTo(CompletionCallback.Failure.TOO_OLD);
        newTerm.receive(2, new ReadIndexReply(1, token, 2));
        assertThat(read.callCount).isEqualTo(1);

        RaftHarness leaderless = startFollower();
        RecordingCallback waiting = leaderless.readOnAnyReplica();
        leaderless.advanceTime(RaftHarness.ELECTION_MIN_MS);
        assertThat(waiting.failure)
                .as("the follower started an election")
                .isEqualTo(CompletionCallback.Failure.TOO_OLD);
        assertThat(leaderless.readOnAnyReplica().failure)
                .as("no leader is known")
                .isEqualTo(CompletionCallback.Failure.TOO_OLD);
    }

    /**
     * Verifies that a follower read times out if the follower's ReadIndex requests are lost, even though the leader's
     * heartbeats still arrive.
     */
    @Test
    void C11_unansweredFollowerReadFailsAfterElectionTimeout() {
        RaftHarness harness = startFollower();
        RecordingCallback read = harness.readOnAnyReplica();
        long endMs = harness.nowMs + RaftHarness.ELECTION_MAX_MS;
        while (harness.nowMs < endMs) {
            assertThat(read.callCount).isZero();
            harness.advanceTime(RaftHarness.HEARTBEAT_MS);
            harness.receive(2, createAppendEntries(1, 2, 1, List.of(), 2));
        }
        assertThat(read.failure).isEqualTo(CompletionCallback.Failure.TOO_OLD);
    }

    @Test
    void C11_followerRejectsReadsWhileReceivingSnapshot() {
        RaftHarness harness = startFollower();
        harness.receive(2, new InstallSnapshot(1, 2, 9, 1, 1, 0, new byte[] {'x'}, false, 0, 5));
        assertThat(harness.readOnAnyReplica().failure).isEqualTo(CompletionCallback.Failure.TOO_OLD);
    }

    @Test
    void C11_obsoleteSnapshotTransferDoesNotBlockReads() {
        RaftHarness harness = startFollower();
        harness.receive(2, new InstallSnapshot(1, 2, 3, 1, 1, 0, new byte[] {'x'}, false, 0, 5));
        harness.receive(2, createAppendEntries(1, 2, 1, createEntries(3, 1), 3));
        assertThat(harness.readOnAnyReplica().callCount)
                .as("the read waits for a read index")
                .isZero();
    }

    @Test
    void C11_pendingReadsAreBoundedOnFollowerAndLeader() {
        RaftConfig.Limits d = RaftConfig.Limits.DEFAULT;
        RaftConfig.Limits two = new RaftConfig.Limits(
                d.maxMessageBytes(),
                d.maxInflightMessages(),
                d.maxInflightBytes(),
                d.maxUncommittedBytes(),
                2,
                d.maxApplyBytes(),
                d.snapshotEntries(),
                d.snapshotBytes(),
                d.retainedEntries(),
                d.chunkBytes(),
                d.maxChunkBytes());
        RaftHarness follower = new RaftHarness(3, two).start();
        follower.receive(2, createAppendEntries(1, 0, 0, createEntries(1, 1, 1), 2));
        RecordingCallback first = follower.readOnAnyReplica();
        follower.readOnAnyReplica();
        assertThat(follower.readOnAnyReplica().failure).isEqualTo(CompletionCallback.Failure.TOO_BUSY);
        deliverReadIndexReply(follower, lastReadIndexRequest(follower).token(), 2);
        assertThat(first.hasSucceeded()).isTrue();
        assertThat(follower.readOnAnyReplica().callCount).isZero();

        RaftHarness leader = new RaftHarness(3, two).start().electAsLeader();
        leader.receiveFollowerAck(2, 1);
        for (int token = 1; token <= 5; token++) {
            leader.receive(3, new ReadIndex(1, token));
        }
        assertThat(messagesOfType(ReadIndexReply.class, leader.receiveFollowerAck(2, 1)))
                .hasSize(2);
        assertThat(Stream.generate(RecordingCallback::new)
                        .limit(5)
                        .filter(read -> leader.multiRaft.readUnderLease(RaftHarness.GROUP, read, leader.nowMs)))
                .as("lease reads in one iteration")
                .hasSize(2);
    }

    @Test
    void A9_stoppingNodeFailsPendingFollowerReads() {
        RaftHarness harness = startFollower();
        RecordingCallback read = harness.readOnAnyReplica();
        harness.multiRaft.stop();
        assertThat(read.failure).isEqualTo(CompletionCallback.Failure.TOO_OLD);
        assertThat(read.callCount).isEqualTo(1);
    }

    /** A ReadIndex request carries the current term, so that term must be durable before the request is sent. */
    @Test
    void R1_readIndexRequestIsSentAfterNewTermIsPersisted() {
        RaftHarness harness = new RaftHarness(3).start();
        harness.startInputBatch();
        harness.receive(2, createAppendEntries(4, 0, 0, createEntries(1, 4), 1));
        RecordingCallback read = harness.readOnAnyReplica();
        harness.endInputBatch().runEventLoopIteration();
        assertThat(read.callCount).isZero();
        assertThat(harness.events)
                .filteredOn(event -> !(event instanceof Message.AppendEntriesReply))
                .hasSize(2)
                .element(1)
                .isInstanceOf(ReadIndex.class);
    }

    /** Granting a vote moves the follower to a new term that has no leader yet, so its pending reads fail. */
    @Test
    void C3_votingInNewTermFailsPendingFollowerReads() {
        RaftHarness harness = startFollower();
        RecordingCallback read = harness.readOnAnyReplica();
        harness.receive(3, new RequestVote(2, 3, 2, 1, true));
        assertThat(read.failure).isEqualTo(CompletionCallback.Failure.TOO_OLD);
    }
}
