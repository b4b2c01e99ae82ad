package kvctl.raft;

import static java.nio.charset.StandardCharsets.UTF_8;
import static kvctl.raft.RaftHarness.createAppendEntries;
import static kvctl.raft.RaftHarness.createEntries;
import static kvctl.raft.RaftHarness.expectOneMessageOfType;
import static kvctl.raft.RaftHarness.messagesOfType;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;
import kvctl.raft.Message.AppendEntries;
import kvctl.raft.Message.AppendEntriesReply;
import kvctl.raft.Message.InstallSnapshot;
import kvctl.raft.Message.PreVoteReply;
import kvctl.raft.Message.RequestVote;
import kvctl.raft.Message.RequestVoteReply;
import kvctl.raft.RaftHarness.RecordingCallback;
import kvctl.raft.RaftHarness.SentMessage;
import org.junit.jupiter.api.Test;

/**
 * Tests log replication against the statements of Raft paper §5.3, §5.4.2 and §5.5 and thesis §10.2, and covers HAZARDS
 * R2 to R9, R16, A1.
 */
class ReplicationPaperTest {

    /** "The leader appends the command to its log as a new entry, then issues AppendEntries RPCs in parallel." (§5.3) */
    @Test
    void proposalIsSentToAllFollowersImmediately() {
        RaftHarness harness = new RaftHarness(3).start().electAsLeader();
        harness.receiveFollowerAck(2, 1);
        harness.receiveFollowerAck(3, 1);
        int before = harness.sent.size();
        harness.propose("a");
        List<AppendEntries> sent =
                messagesOfType(AppendEntries.class, harness.sent.subList(before, harness.sent.size()));
        assertThat(sent).hasSize(2).allSatisfy(append -> {
            assertThat(append.prevLogIndex()).isEqualTo(1);
            assertThat(append.prevLogTerm()).isEqualTo(1);
            assertThat(append.entries())
                    .singleElement()
                    .satisfies(entry -> assertThat(entry.index()).isEqualTo(2));
        });
    }

    /** "A log entry is committed once the leader has replicated it on a majority of the servers." (§5.3) */
    @Test
    void proposalCompletesOnceReplicatedOnMajority() {
        RaftHarness harness = new RaftHarness(5).start().electAsLeader();
        RecordingCallback outcome = harness.propose("a");
        harness.receiveFollowerAck(2, 2);
        assertThat(outcome.callCount).isZero();
        harness.receiveFollowerAck(3, 2);
        assertThat(outcome.reply).isEqualTo("a");
        assertThat(outcome.index).isEqualTo(2);
        assertThat(harness.machine.applied).containsExactly("a");
    }

    /** "The leader includes [the highest committed index] in future AppendEntries RPCs so that the others find out." (§5.3) */
    @Test
    void followersLearnTheCommitIndex() {
        RaftHarness harness = new RaftHarness(3).start();
        harness.receive(2, createAppendEntries(1, 0, 0, createEntries(1, 1, 1), 1));
        assertThat(harness.machine.applied).containsExactly("1:1");
        harness.receive(2, createAppendEntries(1, 2, 1, List.of(), 2));
        assertThat(harness.machine.applied).containsExactly("1:1", "2:1");
    }

    /**
     * In an idle cluster, the leader can announce a new commit index immediately. Otherwise followers would learn it
     * only from the next heartbeat, and would lag until then.
     */
    @Test
    void idleLeaderCanAnnounceCommitBeforeNextHeartbeat() {
        RaftHarness harness = new RaftHarness(3).start().electAsLeader();
        harness.receiveFollowerAck(2, 1);
        harness.receiveFollowerAck(3, 1);
        harness.propose("a");
        assertThat(harness.multiRaft.hasUnannouncedCommits()).isFalse();
        harness.receiveFollowerAck(2, 2);
        assertThat(harness.multiRaft.hasUnannouncedCommits()).isTrue();
        harness.multiRaft.announceCommits(harness.nowMs);
        assertThat(messagesOfType(AppendEntries.class, harness.runEventLoopIteration()))
                .hasSize(2)
                .allSatisfy(append -> assertThat(append.leaderCommit()).isEqualTo(2));
        assertThat(harness.multiRaft.hasUnannouncedCommits()).isFalse();
    }

    /** "If the follower does not find an entry with the same index and term, then it refuses the new entries." (§5.3) */
    @Test
    void appendWithGapOrTermMismatchIsRejectedWithConflictIndex() {
        RaftHarness harness =
                new RaftHarness(3).withLog(1, 1, 2, 2).withHardState(2, 0).start();
        AppendEntriesReply gap = expectOneMessageOfType(
                AppendEntriesReply.class, harness.receive(2, createAppendEntries(4, 9, 4, createEntries(10, 4), 0)));
        assertThat(gap.success()).isFalse();
        assertThat(gap.conflictIndex()).as("the follower's last index").isEqualTo(4);
        AppendEntriesReply other = expectOneMessageOfType(
                AppendEntriesReply.class, harness.receive(2, createAppendEntries(4, 4, 1, createEntries(5, 4), 0)));
        assertThat(other.success()).isFalse();
        assertThat(other.conflictIndex())
                .as("the last index whose term is at most 1")
                .isEqualTo(2);
        assertThat(harness.savedEntryTerms()).containsExactly(1L, 1L, 2L, 2L);
    }

    /** "Conflicting entries in follower logs will be overwritten with entries from the leader's log." (§5.3) */
    @Test
    void conflictingEntriesAreOverwritten() {
        RaftHarness harness =
                new RaftHarness(3).withLog(1, 2, 2, 2).withHardState(2, 0).start();
        AppendEntriesReply reply = expectOneMessageOfType(
                AppendEntriesReply.class, harness.receive(2, createAppendEntries(3, 1, 1, createEntries(2, 3), 0)));
        assertThat(reply.success()).isTrue();
        assertThat(reply.matchIndex()).isEqualTo(2);
        assertThat(harness.savedEntryTerms()).containsExactly(1L, 3L);
    }

    /** "If the follower or candidate crashes ... Raft RPCs are idempotent, so this causes no harm." (§5.5) */
    @Test
    void R4_lateAndDuplicateAppendsChangeNothing() {
        RaftHarness harness = new RaftHarness(3).start();
        AppendEntries first = createAppendEntries(1, 0, 0, createEntries(1, 1), 0);
        harness.receive(2, first);
        harness.receive(2, createAppendEntries(1, 1, 1, createEntries(2, 1, 1), 0));
        harness.events.clear();
        AppendEntriesReply again = expectOneMessageOfType(AppendEntriesReply.class, harness.receive(2, first));
        assertThat(again.matchIndex()).as("the match index does not decrease").isEqualTo(3);
        assertThat(harness.savedEntryTerms()).hasSize(3);
        assertThat(harness.events).as("nothing to save").noneMatch(RaftStore.RaftStateUpdate.class::isInstance);
    }

    /** Figure 8: "raft never commits log entries from previous terms by counting replicas." (§5.4.2) */
    @Test
    void R2_earlierTermEntryCommitsOnlyWithCurrentTermEntry() {
        RaftHarness harness =
                new RaftHarness(5).withLog(1, 2).withHardState(3, 0).start().electAsLeader();
        assertThat(harness.status().currentTerm()).isEqualTo(4);
        harness.receiveFollowerAck(2, 2);
        harness.receiveFollowerAck(3, 2);
        harness.receiveFollowerAck(4, 2);
        assertThat(harness.status().commitIndex())
                .as("entry 2 of term 2 is on four of five nodes")
                .isZero();
        harness.receiveFollowerAck(2, 3);
        harness.receiveFollowerAck(3, 3);
        assertThat(harness.status().commitIndex()).isEqualTo(3);
    }

    @Test
    void R3_leaderAppendsNoopAtStartOfTerm() {
        RaftHarness harness =
                new RaftHarness(3).withLog(1).withHardState(1, 0).start().electAsLeader();
        assertThat(harness.savedEntryTerms()).containsExactly(1L, 2L);
        harness.receiveFollowerAck(2, 2);
        assertThat(harness.machine.applied)
                .as("committed without a client proposal")
                .containsExactly("1:1");
    }

    @Test
    void R5_followerCommitsOnlyEntriesKnownToMatchLeader() {
        RaftHarness harness =
                new RaftHarness(3).withLog(1, 1, 1).withHardState(1, 0).start();
        harness.receive(2, createAppendEntries(2, 1, 1, List.of(), 3));
        assertThat(harness.status().commitIndex())
                .as("entries 2 and 3 may still be overwritten")
                .isEqualTo(1);
        harness.receive(2, createAppendEntries(2, 1, 1, createEntries(2, 2), 3));
        assertThat(harness.status().commitIndex()).isEqualTo(2);
        assertThat(harness.machine.applied).containsExactly("1:1", "2:2");
    }

    @Test
    void R5_heartbeatDoesNotAdvanceCommitIndexOfEmptyLog() {
        RaftHarness harness = new RaftHarness(3).start();
        harness.receive(2, createAppendEntries(2, 0, 0, List.of(), 7));
        assertThat(harness.status().commitIndex()).isZero();
    }

    @Test
    void R6_entriesAreOnDiskBeforeTheyAreAcknowledged() {
        RaftHarness harness = new RaftHarness(3).start();
        harness.receive(2, createAppendEntries(1, 0, 0, createEntries(1, 1, 1), 0));
        assertThat(harness.events.get(0)).isInstanceOf(RaftStore.RaftStateUpdate.class);
        assertThat(harness.events.get(1)).isInstanceOf(AppendEntriesReply.class);
        harness.failsToSave = true;
        int sent = harness.sent.size();
        assertThatThrownBy(() -> harness.receive(2, createAppendEntries(1, 2, 1, createEntries(3, 1), 0)))
                .hasMessageContaining("disk failed");
        assertThat(harness.sent).hasSize(sent);
    }

    @Test
    void R7_leaderCountsItsOwnEntryOnlyOnceDurable() {
        RaftHarness harness = new RaftHarness(1).start();
        harness.advanceTime(RaftHarness.ELECTION_MIN_MS);
        harness.events.clear();
        RecordingCallback outcome = new RecordingCallback();
        harness.multiRaft.propose(RaftHarness.GROUP, "a".getBytes(UTF_8), outcome);
        harness.multiRaft.tickAndCollectSaves(harness.nowMs);
        assertThat(harness.status().commitIndex())
                .as("the only voter has not saved the entry yet")
                .isEqualTo(1);
        harness.multiRaft.save();
        harness.multiRaft.finishIteration(harness.nowMs);
        assertThat(outcome.hasSucceeded()).isTrue();
    }

    /**
     * The follower saves the entry before the leader does. The two copies would form a majority, but the leader's copy
     * is not durable yet.
     */
    @Test
    void R7_followerAckBeforeLeadersSaveDoesNotCommitEntry() {
        RaftHarness harness = new RaftHarness(3).start().electAsLeader();
        harness.receiveFollowerAck(2, 1);
        RecordingCallback outcome = new RecordingCallback();
        harness.multiRaft.propose(RaftHarness.GROUP, "a".getBytes(UTF_8), outcome);
        harness.multiRaft.tickAndCollectSaves(harness.nowMs);
        harness.multiRaft.receive(
                RaftHarness.GROUP,
                2,
                new AppendEntriesReply(1, true, 2, 0, 0, harness.lastHeartbeatRound(), true, 300),
                harness.nowMs);
        assertThat(harness.status().commitIndex()).isEqualTo(1);
        harness.multiRaft.save();
        harness.multiRaft.finishIteration(harness.nowMs);
        assertThat(harness.status().commitIndex()).isEqualTo(2);
        assertThat(outcome.hasSucceeded()).isTrue();
    }

    /** Thesis §10.2.1: "the leader can write to its disk in parallel with replicating". */
    @Test
    void leaderSendsEntriesBeforeSavingThem() {
        RaftHarness harness = new RaftHarness(3).start().electAsLeader();
        harness.receiveFollowerAck(2, 1);
        harness.receiveFollowerAck(3, 1);
        harness.events.clear();
        harness.propose("a");
        assertThat(harness.events.get(0)).isInstanceOf(AppendEntries.class);
        assertThat(harness.events.get(harness.events.size() - 1)).isInstanceOf(RaftStore.RaftStateUpdate.class);
    }

    @Test
    void newLeadersTermIsDurableBeforeItSendsEntries() {
        RaftHarness harness = new RaftHarness(3).start();
        harness.advanceTime(RaftHarness.ELECTION_MIN_MS);
        harness.startInputBatch();
        harness.receive(2, new PreVoteReply(1, true));
        harness.endInputBatch().runEventLoopIteration();
        harness.events.clear();
        harness.receive(2, new RequestVoteReply(1, true));
        assertThat(harness.events.get(0))
                .as("the term was saved when the election started")
                .isInstanceOf(AppendEntries.class);
        assertThat(harness.savedHardState()).isEqualTo(new HardState(1, 1));
    }

    @Test
    void R9_logBacktrackingTakesOneProbePerTerm() {
        RaftHarness harness = new RaftHarness(3)
                .withLog(1, 1, 1, 4, 4, 5, 5, 6, 6, 6)
                .withHardState(7, 0)
                .start()
                .electAsLeader();
        List<Long> follower = new ArrayList<>(List.of(1L, 1L, 1L, 2L, 2L, 2L, 3L, 3L, 3L, 3L, 3L));
        int probes = 0;
        List<SentMessage> sent = List.copyOf(harness.sent);
        while (true) {
            AppendEntries probe = null;
            for (SentMessage message : sent) {
                if (message.to() == 2 && message.message() instanceof AppendEntries append) {
                    probe = append;
                }
            }
            probes++;
            int prev = (int) probe.prevLogIndex();
            if (prev == 0 || prev <= follower.size() && follower.get(prev - 1) == probe.prevLogTerm()) {
                assertThat(prev + 1).as("the logs are equal up to here").isEqualTo(3);
                break;
            }
            int conflict = Math.min(prev, follower.size());
            while (conflict > 0 && follower.get(conflict - 1) > probe.prevLogTerm()) {
                conflict--;
            }
            long conflictTerm = conflict == 0 ? 0 : follower.get(conflict - 1);
            sent = harness.receive(
                    2,
                    new AppendEntriesReply(
                            8, false, follower.size(), conflictTerm, conflict, probe.round(), true, 300));
        }
        assertThat(probes).isLessThanOrEqualTo(4);
    }

    /**
     * Regression test for a simulator finding: a log match verified with one leader says nothing about the next
     * leader's log.
     */
    @Test
    void R6_formerCandidateAcksOnlyEntriesMatchingNewLeader() {
        RaftHarness harness = new RaftHarness(3).start();
        harness.receive(2, createAppendEntries(1, 0, 0, createEntries(1, 1, 1, 1, 1), 0));
        harness.advanceTime(RaftHarness.ELECTION_MAX_MS);
        harness.receive(3, new PreVoteReply(2, true));
        assertThat(harness.status().role()).isEqualTo(RaftStatus.Role.CANDIDATE);
        AppendEntriesReply reply = expectOneMessageOfType(
                AppendEntriesReply.class, harness.receive(2, createAppendEntries(2, 1, 1, createEntries(2, 2), 0)));
        assertThat(reply.matchIndex()).isEqualTo(2);
    }

    // --- proposal callbacks ---

    @Test
    void R16_overwrittenProposalFailsWithUnknownOutcome() {
        RaftHarness harness = new RaftHarness(3).start().electAsLeader();
        RecordingCallback lost = harness.propose("a");
        harness.receive(2, createAppendEntries(2, 1, 1, createEntries(2, 2), 2));
        assertThat(lost.failure).isEqualTo(CompletionCallback.Failure.LOST_LEADERSHIP);
        assertThat(lost.failure.isDefinitelyNotApplied()).isFalse();
        assertThat(lost.callCount).isEqualTo(1);
        assertThat(harness.machine.applied).containsExactly("2:2");
    }

    /**
     * Regression test for a simulator finding: a paused leader resumes and receives a new leader's snapshot and entries
     * in one batch.
     */
    @Test
    void R16_proposalCoveredBySnapshotFailsWithUnknownOutcome() {
        RaftHarness harness = new RaftHarness(3).start().electAsLeader();
        RecordingCallback lost = harness.propose("a");
        byte[] state = "x,y".getBytes(UTF_8);
        CRC32C digest = new CRC32C();
        digest.update(state, 0, state.length);
        harness.startInputBatch();
        harness.receive(2, new Message.InstallSnapshot(2, 2, 5, 2, 1, 0, state, true, (int) digest.getValue(), 1));
        harness.receive(2, createAppendEntries(2, 5, 2, createEntries(6, 2), 6));
        harness.endInputBatch().runEventLoopIteration();
        assertThat(harness.machine.applied).containsExactly("x", "y", "6:2");
        assertThat(lost.failure).isEqualTo(CompletionCallback.Failure.LOST_LEADERSHIP);
        assertThat(lost.callCount).isEqualTo(1);
    }

    @Test
    void R16_followerRejectsProposalWithDefiniteFailure() {
        RaftHarness harness = new RaftHarness(3).start();
        RecordingCallback refused = harness.propose("a");
        assertThat(refused.failure).isEqualTo(CompletionCallback.Failure.NOT_LEADER);
        assertThat(refused.failure.isDefinitelyNotApplied()).isTrue();
    }

    @Test
    void A9_stopFailsEachPendingCallbackExactlyOnce() {
        RaftHarness harness = new RaftHarness(3).start().electAsLeader();
        RecordingCallback proposal = harness.propose("a");
        RecordingCallback read = harness.read();
        harness.multiRaft.stop();
        harness.multiRaft.stop();
        assertThat(proposal.failure).isEqualTo(CompletionCallback.Failure.STOPPED);
        assertThat(proposal.callCount).isEqualTo(1);
        assertThat(read.failure).isEqualTo(CompletionCallback.Failure.STOPPED);
        assertThat(read.callCount).isEqualTo(1);
    }

    // --- resource limits ---

    @Test
    void A1_uncommittedBytesLimitAppliesAcrossTerms() {
        RaftConfig.Limits limits = new RaftConfig.Limits(
                1 << 20, 64, 8 << 20, 100, 10, 8 << 20, 10_000, 16 << 20, 1_000, 256 << 10, 256 << 10);
        RaftHarness harness = new RaftHarness(3, limits).start().electAsLeader();
        assertThat(harness.propose("a").failure).isNull();
        assertThat(harness.propose("b").failure).isNull();
        assertThat(harness.propose("c").failure).isEqualTo(CompletionCallback.Failure.TOO_BUSY);
        harness.advanceTime(2 * RaftHarness.ELECTION_MAX_MS);
        harness.electAsLeader();
        assertThat(harness.propose("d").failure)
                .as("uncommitted entries of the earlier term still count")
                .isEqualTo(CompletionCallback.Failure.TOO_BUSY);
        harness.receiveFollowerAck(2, harness.status().lastLogIndex());
        assertThat(harness.propose("e").failure).isNull();
    }

    @Test
    void A1_inflightWindowIsBoundedAndAdvancesOnAck() {
        RaftConfig.Limits limits = new RaftConfig.Limits(
                1, 2, 8 << 20, 1 << 20, 10, 8 << 20, 10_000, 16 << 20, 1_000, 256 << 10, 256 << 10);
        RaftHarness harness = new RaftHarness(3, limits).start().electAsLeader();
        harness.receiveFollowerAck(2, 1);
        int before = harness.sent.size();
        for (String command : List.of("a", "b", "c", "d")) {
            harness.propose(command);
        }
        assertThat(entryIndexesSentTo(harness, 2, before)).containsExactly(2L, 3L);
        before = harness.sent.size();
        harness.receiveFollowerAck(2, 2);
        assertThat(entryIndexesSentTo(harness, 2, before)).containsExactly(4L);
    }

    private static List<Long> entryIndexesSentTo(RaftHarness harness, int to, int from) {
        return harness.sent.subList(from, harness.sent.size()).stream()
                .filter(sent -> sent.to() == to && sent.message() instanceof AppendEntries)
                .flatMap(sent -> ((AppendEntries) sent.message()).entries().stream())
                .map(Entry::index)
                .toList();
    }

    /**
     * Regression test for a simulator finding: a full in-flight window of lost messages must not stop the leader from
     * noticing that the follower's next entries have been compacted.
     */
    @Test
    void S6_followerWithFullInflightWindowGetsSnapshotAfterCompaction() {
        RaftConfig.Limits limits =
                new RaftConfig.Limits(1, 1, 8 << 20, 1 << 20, 10, 8 << 20, 2, 16 << 20, 0, 256 << 10, 256 << 10);
        RaftHarness harness = new RaftHarness(3, limits).start().electAsLeader();
        harness.receiveFollowerAck(2, 1);
        harness.receiveFollowerAck(3, 1);
        for (int i = 2; i < 10; i++) {
            harness.propose("c" + i);
            harness.receiveFollowerAck(3, i);
        }
        // The leader keeps the entries until the follower has fallen behind for several election timeouts.
        for (int heartbeats = 0; heartbeats < 50; heartbeats++) {
            harness.advanceTime(RaftHarness.HEARTBEAT_MS);
            harness.receiveFollowerAck(2, 1);
            harness.receiveFollowerAck(3, 9);
        }
        assertThat(harness.sent).anyMatch(sent -> sent.to() == 2 && sent.message() instanceof Message.InstallSnapshot);
    }

    /**
     * A majority restarted from outdated disks and continued, so this replica has committed entries that the new leader
     * does not have (paper §5.4.3).
     */
    @Test
    void D20_replicaIgnoresLeaderThatConflictsWithCommittedEntries() {
        for (AppendEntries other : List.of(
                createAppendEntries(
                        3, 2, 2, List.of(), 2), // the previous log entry's term conflicts with a committed entry
                createAppendEntries(
                        3, 1, 1, createEntries(2, 3), 2), // the appended entry's term conflicts with a committed entry
                createAppendEntries(
                        3,
                        1,
                        1,
                        List.of(Entry.ofCommand(2, 1, "other".getBytes(UTF_8))),
                        2))) { // the appended entry has the index and term of a committed entry, but different content
            RaftHarness harness = new RaftHarness(3).start();
            harness.receive(2, createAppendEntries(1, 0, 0, createEntries(1, 1, 1), 2));
            assertThat(harness.receive(2, other)).as("%s", other).isEmpty();
            assertThat(harness.status().leaderId()).isZero();
            assertThat(harness.status().divergentLeaderId()).isEqualTo(2);
            assertThat(harness.receive(2, createAppendEntries(3, 2, 3, createEntries(3, 3), 3)))
                    .isEmpty();
            assertThat(harness.receive(3, new InstallSnapshot(3, 3, 9, 3, 1, 0, new byte[1], false, 0, 1)))
                    .as("the last copy is not replaced")
                    .isEmpty();
            assertThat(harness.machine.applied).containsExactly("1:1", "2:1");
            assertThat(harness.receive(2, new RequestVote(4, 2, 9, 4, true)))
                    .extracting(SentMessage::message)
                    .containsExactly(new Message.RequestVoteReply(4, false));

            harness.receive(3, new AppendEntries(4, 3, 2, 1, createEntries(3, 4), 3, 3, 1));
            assertThat(harness.machine.applied).as("another leader agrees").containsExactly("1:1", "2:1", "3:4");
            assertThat(harness.status().divergentLeaderId()).isZero();
        }
    }

    /**
     * The state machine may lag behind the log, and the commit index on disk lets the replica catch up without a
     * leader.
     */
    @Test
    void D20_committedEntriesAreAppliedAtStartupAndNeverOverwritten() {
        RaftHarness harness =
                new RaftHarness(3).withLog(1, 1, 1).withCommitIndex(2).start();
        harness.advanceTime(0);
        assertThat(harness.machine.applied).containsExactly("1:1", "2:1");
        assertThat(harness.receive(2, createAppendEntries(2, 1, 1, createEntries(2, 2), 2)))
                .isEmpty();
        assertThat(harness.savedEntryTerms()).containsExactly(1L, 1L, 1L);
    }

    /**
     * Two diverged logs can have the same terms, so the leader's probe (the AppendEntries that looks for the last
     * matching entry) resends an entry to let the follower compare its content.
     */
    @Test
    void D20_probeResendsEntrySoThatFollowerCanDetectDivergence() {
        RaftHarness harness = new RaftHarness(3).withLog(1, 1, 1).start().electAsLeader();
        assertThat(harness.sent)
                .extracting(SentMessage::message)
                .filteredOn(AppendEntries.class::isInstance)
                .hasSize(2)
                .allSatisfy(message -> {
                    AppendEntries append = (AppendEntries) message;
                    assertThat(append.prevLogIndex()).isEqualTo(2);
                    assertThat(append.entries()).extracting(Entry::index).containsExactly(3L, 4L);
                });
        assertThat(harness.advanceTime(RaftHarness.HEARTBEAT_MS))
                .as("heartbeats verify no entries until the probe is answered")
                .extracting(message -> ((AppendEntries) message.message()).prevLogIndex())
                .containsOnly(0L);
    }
}
