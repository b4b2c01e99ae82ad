package kvctl.raft;

import static java.nio.charset.StandardCharsets.UTF_8;
import static kvctl.raft.RaftHarness.createAppendEntries;
import static kvctl.raft.RaftHarness.createEntries;
import static kvctl.raft.RaftHarness.expectOneMessageOfType;
import static kvctl.raft.RaftHarness.messagesOfType;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.zip.CRC32C;
import kvctl.raft.Message.AppendEntries;
import kvctl.raft.Message.AppendEntriesReply;
import kvctl.raft.Message.InstallSnapshot;
import kvctl.raft.Message.InstallSnapshotReply;
import kvctl.raft.RaftHarness.SentMessage;
import org.junit.jupiter.api.Test;

/** Tests log compaction and snapshot transfer (Raft paper §7; HAZARDS S3 to S12). */
class SnapshotPaperTest {
    private static final RaftConfig.Limits TINY_LIMITS =
            TestLimits.withChunkBytes(RaftConfig.Limits.DEFAULT.withSnapshotThresholds(3, 1 << 20, 1), 4);

    /**
     * Creates one chunk of a snapshot from leader 2. The whole snapshot has the content "x,y" and ends at
     * {@code index}.
     */
    private static InstallSnapshot snapshotChunk(
            long index, long term, long transferId, String data, int offset, boolean done) {
        byte[] all = "x,y".getBytes(UTF_8);
        CRC32C digest = new CRC32C();
        digest.update(all, 0, all.length);
        return new InstallSnapshot(
                3,
                2,
                index,
                term,
                transferId,
                offset,
                data.getBytes(UTF_8),
                done,
                done ? (int) digest.getValue() : 0,
                1);
    }

    private static InstallSnapshot singleChunkSnapshot(long index, long term) {
        return snapshotChunk(index, term, 1, "x,y", 0, true);
    }

    @Test
    void S12_logIsCompactedWhenEntryLimitIsExceeded() {
        RaftHarness harness = new RaftHarness(1, TINY_LIMITS).start();
        harness.advanceTime(RaftHarness.ELECTION_MIN_MS);
        for (int i = 0; i < 20; i++) {
            harness.propose("c" + i);
        }
        harness.runEventLoopIteration();
        assertThat(harness.savedEntryTerms()).hasSizeLessThanOrEqualTo(4);
        assertThat(harness.savedLogStart().index()).isGreaterThanOrEqualTo(17);
        harness.start();
        assertThat(harness.status().lastApplied())
                .as("the applied state covers the compacted entries")
                .isEqualTo(21);
    }

    /** Compaction needs a limit in bytes as well as in entries, because a few large commands can fill a disk. */
    @Test
    void S12_logIsCompactedWhenByteLimitIsExceeded() {
        int maxLogBytes = 1_000;
        RaftHarness harness = new RaftHarness(
                        1, RaftConfig.Limits.DEFAULT.withSnapshotThresholds(1_000_000, maxLogBytes, 10))
                .start();
        harness.advanceTime(RaftHarness.ELECTION_MIN_MS);
        String command = "x".repeat(300);
        for (int i = 0; i < 20; i++) {
            harness.propose(command);
            harness.runEventLoopIteration();
            assertThat(harness.status().logBytes()).isLessThanOrEqualTo(maxLogBytes);
        }
        assertThat(harness.savedLogStart().index()).isGreaterThanOrEqualTo(18);
    }

    /**
     * Compacted entries exist only in the applied state, so a state that ends before the log start cannot belong to
     * this replica.
     */
    @Test
    void S8_startupFailsOnGapBetweenAppliedStateAndLog() {
        RaftHarness harness = new RaftHarness(1, TINY_LIMITS).start();
        harness.advanceTime(RaftHarness.ELECTION_MIN_MS);
        for (int i = 0; i < 20; i++) {
            harness.propose("c" + i);
        }
        harness.runEventLoopIteration();
        harness.machine.index = harness.savedLogStart().index() - 1;
        assertThatThrownBy(harness::start).hasMessageContaining("applied state covers all compacted entries");
        harness.machine.index++;
        harness.start();
        assertThat(harness.status().lastApplied())
                .isEqualTo(harness.savedLogStart().index());
    }

    /** "If existing log entry has same index and term as snapshot's last included entry, retain log entries following it." (Fig. 13) */
    @Test
    void S3_entriesAfterMatchingSnapshotAreRetained() {
        RaftHarness harness =
                new RaftHarness(3).withLog(1, 1, 2, 2).withHardState(2, 0).start();
        AppendEntriesReply reply =
                expectOneMessageOfType(AppendEntriesReply.class, harness.receive(2, singleChunkSnapshot(2, 1)));
        assertThat(reply.success()).isTrue();
        assertThat(harness.savedEntryTerms()).containsExactly(2L, 2L);
        assertThat(harness.savedLogStart()).isEqualTo(new RaftStore.LogStart(2, 1));
        assertThat(harness.machine.applied).containsExactly("x", "y");
    }

    /** If no log entry matches the snapshot's last included entry, "discard the entire log" (Raft paper, Figure 13). */
    @Test
    void S3_logThatConflictsWithSnapshotIsDiscarded() {
        RaftHarness harness =
                new RaftHarness(3).withLog(1, 1, 1, 1).withHardState(2, 0).start();
        harness.receive(2, singleChunkSnapshot(2, 2));
        assertThat(harness.savedEntryTerms()).isEmpty();
        assertThat(harness.status().lastLogIndex()).isEqualTo(2);
        assertThat(harness.status().commitIndex()).isEqualTo(2);
    }

    @Test
    void S4_staleSnapshotIsIgnoredButAcknowledged() {
        RaftHarness harness = new RaftHarness(3).start();
        harness.receive(2, createAppendEntries(3, 0, 0, createEntries(1, 3, 3, 3), 3));
        assertThat(harness.machine.applied).hasSize(3);
        AppendEntriesReply reply =
                expectOneMessageOfType(AppendEntriesReply.class, harness.receive(2, singleChunkSnapshot(2, 3)));
        assertThat(reply.success()).isTrue();
        assertThat(reply.matchIndex()).isEqualTo(3);
        assertThat(harness.machine.applied).as("the state is not rolled back").hasSize(3);
    }

    @Test
    void S4_duplicateSnapshotIsInstalledOnce() {
        RaftHarness harness = new RaftHarness(3).withHardState(2, 0).start();
        harness.receive(2, singleChunkSnapshot(5, 2));
        harness.receive(2, createAppendEntries(3, 5, 2, createEntries(6, 3), 6));
        AppendEntriesReply reply =
                expectOneMessageOfType(AppendEntriesReply.class, harness.receive(2, singleChunkSnapshot(5, 2)));
        assertThat(reply.matchIndex()).isEqualTo(6);
        assertThat(harness.machine.applied).containsExactly("x", "y", "6:3");
    }

    @Test
    void S5_transferStartsOverAfterFollowerRestart() {
        RaftHarness harness = new RaftHarness(3).withHardState(2, 0).start();
        InstallSnapshotReply half = expectOneMessageOfType(
                InstallSnapshotReply.class, harness.receive(2, snapshotChunk(5, 2, 1, "x,", 0, false)));
        assertThat(half.nextOffset()).isEqualTo(2);
        harness.start();
        InstallSnapshotReply again = expectOneMessageOfType(
                InstallSnapshotReply.class, harness.receive(2, snapshotChunk(5, 2, 1, "y", 2, true)));
        assertThat(again.nextOffset()).isZero();
        assertThat(harness.status().lastLogIndex()).isZero();
        harness.receive(2, singleChunkSnapshot(5, 2));
        assertThat(harness.machine.applied).containsExactly("x", "y");
    }

    /** Returns a leader that has committed 20 entries and compacted most of them. Follower 3 has acknowledged none. */
    private static RaftHarness startLeaderWithCompactedLog(RaftConfig.Limits limits) {
        RaftHarness harness = new RaftHarness(3, limits).start().electAsLeader();
        harness.receiveFollowerAck(2, 1);
        for (int i = 2; i <= 20; i++) {
            harness.propose("c" + i);
            harness.receiveFollowerAck(2, i);
        }
        harness.runEventLoopIteration();
        return harness;
    }

    @Test
    void S6_laggingFollowerGetsSnapshotChunksThenRemainingEntries() {
        RaftHarness harness = startLeaderWithCompactedLog(TINY_LIMITS);
        StringBuilder received = new StringBuilder();
        InstallSnapshot last = lastSentChunk(harness);
        while (!last.done()) {
            assertThat(last.offset()).isEqualTo(received.length());
            received.append(new String(last.data(), UTF_8));
            harness.receive(3, new InstallSnapshotReply(1, last.transferId(), received.length(), last.round(), true));
            last = lastSentChunk(harness);
        }
        received.append(new String(last.data(), UTF_8));
        assertThat(received.toString()).startsWith("c2,c3").endsWith("c" + last.lastIncludedIndex());
        harness.propose("more");
        List<SentMessage> rest = harness.receiveFollowerAck(3, last.lastIncludedIndex());
        AppendEntries append = messagesOfType(AppendEntries.class, rest).get(0);
        assertThat(append.prevLogIndex()).isEqualTo(last.lastIncludedIndex());
        assertThat(append.entries()).isNotEmpty();
    }

    /**
     * A follower must catch up with a single snapshot, regardless of its size and of how much is written during the
     * transfer, and the leader's in-memory log must stay short.
     */
    @Test
    void S6_S12_followerCatchesUpAfterOneSnapshotAndLeaderLogStaysSmall() {
        int maxLogBytes = 2_000;
        RaftHarness harness = startLeaderWithCompactedLog(
                TestLimits.withChunkBytes(RaftConfig.Limits.DEFAULT.withSnapshotThresholds(3, maxLogBytes, 1), 1));
        InstallSnapshot last = lastSentChunk(harness);
        long written = 20;
        for (long offset = 1; !last.done(); offset++) {
            for (int i = 0; i < 10; i++) {
                harness.propose("x".repeat(300));
                harness.receiveFollowerAck(2, ++written);
                assertThat(harness.status().logBytes()).isLessThanOrEqualTo(maxLogBytes);
            }
            harness.receive(3, new InstallSnapshotReply(1, last.transferId(), offset, last.round(), true));
            last = lastSentChunk(harness);
        }
        int chunks = messagesOfType(InstallSnapshot.class, harness.sent).size();
        long matchIndex = last.lastIncludedIndex();
        while (matchIndex < written) {
            AppendEntries next = messagesOfType(AppendEntries.class, harness.receiveFollowerAck(3, matchIndex))
                    .get(0);
            assertThat(next.prevLogIndex()).isEqualTo(matchIndex);
            assertThat(next.entries()).isNotEmpty();
            matchIndex += next.entries().size();
        }
        assertThat(messagesOfType(InstallSnapshot.class, harness.sent)).hasSize(chunks);
    }

    /**
     * After a snapshot, each message contains no more entries than the follower applies in one iteration, because the
     * rest would accumulate in its memory.
     */
    @Test
    void A1_entriesAfterSnapshotAreSentNoFasterThanFollowerAppliesThem() {
        int applyBytes = 2 * Entry.noop(1, 1).sizeBytes() + 2;
        RaftHarness harness = startLeaderWithCompactedLog(
                new RaftConfig.Limits(1 << 20, 64, 8 << 20, 1 << 20, 10, applyBytes, 3, 1 << 20, 1, 1 << 20, 1 << 20));
        InstallSnapshot snapshot = lastSentChunk(harness);
        for (int i = 21; i <= 40; i++) {
            harness.propose("x");
            harness.receiveFollowerAck(2, i);
        }
        AppendEntries next = messagesOfType(
                        AppendEntries.class, harness.receiveFollowerAck(3, snapshot.lastIncludedIndex()))
                .get(0);
        assertThat(next.prevLogIndex()).isEqualTo(snapshot.lastIncludedIndex());
        assertThat(next.entries()).hasSizeBetween(1, 2);
    }

    @Test
    void S7_followerThatLosesItsSnapshotGetsAnotherAlthoughItAnswersHeartbeats() {
        RaftHarness harness = startLeaderWithCompactedLog(TINY_LIMITS);
        InstallSnapshot first = lastSentChunk(harness);
        for (int i = 21; i <= 40; i++) {
            harness.propose("x");
            harness.receiveFollowerAck(2, i);
        }
        harness.receiveFollowerAck(3, first.lastIncludedIndex());
        long round = messagesOfType(AppendEntries.class, harness.advanceTime(RaftHarness.HEARTBEAT_MS))
                .get(0)
                .round();

        harness.receive(3, new Message.AppendEntriesReply(1, true, 0, 0, 0, round, false, 0));
        harness.receive(3, new Message.AppendEntriesReply(1, false, 0, 0, 0, round, false, 0));

        assertThat(lastSentChunk(harness).lastIncludedIndex()).isGreaterThan(first.lastIncludedIndex());
    }

    /**
     * The follower has installed the snapshot and answers heartbeats, but its disk is full. Retaining entries for it
     * must not fill the leader's disk as well.
     */
    @Test
    void A1_leaderStopsRetainingEntriesForStuckFollower() {
        RaftHarness harness = startLeaderWithCompactedLog(TINY_LIMITS);
        InstallSnapshot first = lastSentChunk(harness);
        for (int i = 21; i < 21 + 100 * RaftHarness.ELECTION_MAX_MS / RaftHarness.HEARTBEAT_MS; i++) {
            harness.propose("later");
            harness.receiveFollowerAck(2, i);
            harness.receiveFollowerAck(3, first.lastIncludedIndex());
            harness.advanceTime(RaftHarness.HEARTBEAT_MS);
        }
        assertThat(lastSentChunk(harness).lastIncludedIndex())
                .as("a newer snapshot instead")
                .isGreaterThan(first.lastIncludedIndex());
    }

    /**
     * The log entries that the leader retains for a follower during a snapshot transfer are limited to a multiple of
     * the log's size limit. Beyond that, the follower is sent a new snapshot, which is expected to be smaller than the
     * entries that follow the first one.
     */
    @Test
    void A1_entriesRetainedForFollowerHaveByteLimit() {
        RaftHarness harness = startLeaderWithCompactedLog(RaftConfig.Limits.DEFAULT.withSnapshotThresholds(3, 100, 1));
        InstallSnapshot first = lastSentChunk(harness);
        for (int i = 21; i <= 100; i++) {
            harness.propose("x".repeat(1_000));
            harness.receiveFollowerAck(2, i);
        }
        harness.receiveFollowerAck(3, first.lastIncludedIndex());
        assertThat(lastSentChunk(harness).lastIncludedIndex()).isGreaterThan(first.lastIncludedIndex());
    }

    /**
     * The snapshot is a fixed view at one index and is read one chunk per iteration, while heartbeats and applying
     * entries continue.
     */
    @Test
    void S11_transferDoesNotBlockHeartbeatsOrApplyingEntries() {
        RaftHarness harness = startLeaderWithCompactedLog(TestLimits.withChunkBytes(TINY_LIMITS, 1));
        InstallSnapshot last = lastSentChunk(harness);
        long index = last.lastIncludedIndex();
        String state = String.join(",", harness.machine.applied.subList(0, (int) index - 1));
        StringBuilder received = new StringBuilder();
        int iterations = 0;
        while (!last.done()) {
            received.append(new String(last.data(), UTF_8));
            int before = harness.sent.size();
            harness.propose("later" + iterations);
            harness.receiveFollowerAck(2, 21 + iterations);
            iterations++;
            assertThat(harness.machine.applied).hasSize(19 + iterations);
            harness.receive(3, new InstallSnapshotReply(1, last.transferId(), received.length(), last.round(), true));
            List<SentMessage> heartbeats = harness.advanceTime(RaftHarness.HEARTBEAT_MS);
            assertThat(messagesOfType(AppendEntries.class, heartbeats))
                    .as("to both followers")
                    .hasSize(2);
            List<SentMessage> since = harness.sent.subList(before, harness.sent.size());
            assertThat(messagesOfType(InstallSnapshot.class, since))
                    .as("chunks sent per iteration")
                    .hasSize(1);
            last = lastSentChunk(harness);
            assertThat(last.lastIncludedIndex()).as("one view").isEqualTo(index);
        }
        received.append(new String(last.data(), UTF_8));
        assertThat(iterations).isGreaterThan(5);
        assertThat(received).hasToString(state);
    }

    @Test
    void S6_lostChunkIsResentFromFollowersOffset() {
        RaftHarness harness = startLeaderWithCompactedLog(TINY_LIMITS);
        harness.receive(3, new AppendEntriesReply(1, false, 0, 0, 0, harness.lastHeartbeatRound(), true, 300));
        InstallSnapshot first = lastSentChunk(harness);
        InstallSnapshot second = messagesOfType(
                        InstallSnapshot.class,
                        harness.receive(3, new InstallSnapshotReply(1, first.transferId(), 4, first.round(), true)))
                .get(0);
        for (int i = 0; i < 2 * RaftHarness.ELECTION_MAX_MS / RaftHarness.HEARTBEAT_MS; i++) {
            harness.advanceTime(RaftHarness.HEARTBEAT_MS);
            harness.receiveFollowerAck(2, 20);
        }
        InstallSnapshot again = lastSentChunk(harness);
        assertThat(again.transferId()).isEqualTo(first.transferId());
        assertThat(again.offset()).isEqualTo(second.offset());
        assertThat(again.data()).isEqualTo(second.data());
    }

    /**
     * A follower may be unresponsive because its disk is busy with received snapshot chunks. That must not restart the
     * transfer, which could resend gigabytes.
     */
    @Test
    void S6_transferResumesAfterFollowerIsBrieflyUnresponsive() {
        RaftHarness harness = startLeaderWithCompactedLog(TINY_LIMITS);
        harness.receive(3, new AppendEntriesReply(1, false, 0, 0, 0, harness.lastHeartbeatRound(), true, 300));
        InstallSnapshot first = lastSentChunk(harness);
        for (int i = 0; i < 5 * RaftHarness.ELECTION_MAX_MS / RaftHarness.HEARTBEAT_MS; i++) {
            harness.advanceTime(RaftHarness.HEARTBEAT_MS);
            harness.propose("later" + i);
            harness.receiveFollowerAck(2, 21 + i);
        }
        harness.receive(3, new InstallSnapshotReply(1, first.transferId(), 4, first.round(), true));
        assertThat(lastSentChunk(harness).transferId()).isEqualTo(first.transferId());
        assertThat(lastSentChunk(harness).offset()).isEqualTo(4);
    }

    /** Each open snapshot pins memory, so when many followers need one, some of them must wait. */
    @Test
    void A1_concurrentSnapshotTransfersAreLimited() {
        RaftHarness harness = new RaftHarness(11, TINY_LIMITS).start().electAsLeader();
        for (int i = 1; i <= 20; i++) {
            harness.propose("c" + i);
            for (int follower = 2; follower <= 6; follower++) {
                harness.receiveFollowerAck(follower, i + 1);
            }
        }
        assertThat(runHeartbeatsAndGetSnapshotRecipients(harness, 6)).containsExactly(7, 8, 9, 10);
        assertThat(runHeartbeatsAndGetSnapshotRecipients(harness, 7))
                .as("the waiting follower gets the free slot")
                .containsExactly(7, 8, 9, 10, 11);
    }

    /**
     * Runs several heartbeats in which followers 2 to {@code lastCaughtUp} acknowledge the whole log, and returns the
     * followers that have been sent snapshot chunks.
     */
    private static Set<Integer> runHeartbeatsAndGetSnapshotRecipients(RaftHarness harness, int lastCaughtUp) {
        for (int i = 0; i < 20; i++) {
            for (int follower = 2; follower <= 11; follower++) {
                harness.receiveFollowerAck(follower, follower <= lastCaughtUp ? 21 : 0);
            }
            harness.advanceTime(RaftHarness.HEARTBEAT_MS);
        }
        return harness.sent.stream()
                .filter(sent -> sent.message() instanceof InstallSnapshot)
                .map(SentMessage::to)
                .collect(Collectors.toCollection(TreeSet::new));
    }

    /**
     * The follower has received the first snapshot chunk, but its acknowledgement was lost. When it responds again, the
     * leader has a newer snapshot and must use a new transfer id.
     */
    @Test
    void S10_abortedTransferRestartsWithNewTransferId() {
        RaftHarness harness = startLeaderWithCompactedLog(TINY_LIMITS);
        harness.receive(3, new AppendEntriesReply(1, false, 0, 0, 0, harness.lastHeartbeatRound(), true, 300));
        InstallSnapshot first = lastSentChunk(harness);
        for (int i = 0; i < 11 * RaftHarness.ELECTION_MAX_MS / RaftHarness.HEARTBEAT_MS; i++) {
            harness.advanceTime(RaftHarness.HEARTBEAT_MS);
            harness.propose("later" + i);
            harness.receiveFollowerAck(2, 21 + i);
        }
        harness.receive(3, new AppendEntriesReply(1, false, 0, 0, 0, harness.lastHeartbeatRound(), true, 300));
        InstallSnapshot again = lastSentChunk(harness);
        assertThat(again.lastIncludedIndex()).isGreaterThan(first.lastIncludedIndex());
        assertThat(again.transferId()).isGreaterThan(first.transferId());
        assertThat(again.offset()).isZero();
    }

    private static InstallSnapshot lastSentChunk(RaftHarness harness) {
        List<InstallSnapshot> chunks = messagesOfType(InstallSnapshot.class, harness.sent);
        return chunks.get(chunks.size() - 1);
    }

    @Test
    void S7_matchIndexIsResetWhenFollowerLosesAckedEntries() {
        RaftHarness harness = new RaftHarness(3).start().electAsLeader();
        harness.receiveFollowerAck(2, 1);
        harness.propose("a");
        harness.receiveFollowerAck(2, 2);
        assertThat(harness.status().commitIndex()).isEqualTo(2);
        harness.advanceTime(RaftHarness.HEARTBEAT_MS);
        harness.receive(2, new AppendEntriesReply(1, false, 0, 0, 0, harness.lastHeartbeatRound(), true, 300));
        RaftStatus.FollowerStatus peer = harness.status().peers().get(0);
        assertThat(peer.matchIndex()).isZero();
        harness.propose("b");
        harness.receiveFollowerAck(2, 1);
        assertThat(harness.status().commitIndex())
                .as("entry 3 is only on the leader")
                .isEqualTo(2);
    }

    @Test
    void S9_appendsThatOverlapSnapshotAreAcceptedAndTrimmed() {
        RaftHarness harness = new RaftHarness(3).withHardState(2, 0).start();
        harness.receive(2, singleChunkSnapshot(5, 2));
        for (long prev = 3; prev <= 6; prev++) {
            long prevTerm = prev <= 5 ? 2 : 3;
            AppendEntriesReply reply = expectOneMessageOfType(
                    AppendEntriesReply.class,
                    harness.receive(2, createAppendEntries(3, prev, prevTerm, entriesInRange(prev + 1, 7), 5)));
            assertThat(reply.success()).as("entries behind %d", prev).isTrue();
            assertThat(reply.matchIndex()).isEqualTo(7);
        }
        assertThat(harness.savedEntryTerms()).containsExactly(3L, 3L);
    }

    private static List<Entry> entriesInRange(long first, long last) {
        long[] terms = new long[(int) (last - first + 1)];
        for (int i = 0; i < terms.length; i++) {
            terms[i] = first + i <= 5 ? 2 : 3;
        }
        return createEntries(first, terms);
    }

    @Test
    void S10_chunksOfDifferentTransfersAreNotMixed() {
        RaftHarness harness = new RaftHarness(3).withHardState(2, 0).start();
        harness.receive(2, snapshotChunk(5, 2, 1, "x,", 0, false));
        InstallSnapshotReply stray = expectOneMessageOfType(
                InstallSnapshotReply.class, harness.receive(2, snapshotChunk(9, 2, 2, "z", 2, true)));
        assertThat(stray.nextOffset()).isZero();
        assertThat(harness.status().lastLogIndex()).isZero();
        harness.receive(2, snapshotChunk(5, 2, 1, "y", 2, true));
        assertThat(harness.machine.applied).containsExactly("x", "y");
    }

    @Test
    void D12_transferRestartsAtOffsetZeroAfterFollowerAbortsIt() {
        RaftHarness harness = new RaftHarness(3).withHardState(2, 0).start();
        harness.receive(2, snapshotChunk(5, 2, 1, "x,", 0, false));
        harness.multiRaft.abortIncomingSnapshots();
        InstallSnapshotReply rest = expectOneMessageOfType(
                InstallSnapshotReply.class, harness.receive(2, snapshotChunk(5, 2, 1, "y", 2, true)));
        assertThat(rest.nextOffset()).isZero();
        harness.receive(2, singleChunkSnapshot(5, 2));
        assertThat(harness.machine.applied).containsExactly("x", "y");
    }

    @Test
    void S10_snapshotWithWrongChecksumIsNotInstalled() {
        RaftHarness harness = new RaftHarness(3).withHardState(2, 0).start();
        InstallSnapshot wrong = new InstallSnapshot(3, 2, 5, 2, 1, 0, "x,z".getBytes(UTF_8), true, 4711, 1);
        assertThat(expectOneMessageOfType(InstallSnapshotReply.class, harness.receive(2, wrong))
                        .nextOffset())
                .isZero();
        assertThat(harness.status().lastLogIndex()).isZero();
        harness.receive(2, singleChunkSnapshot(5, 2));
        assertThat(harness.machine.applied).containsExactly("x", "y");
    }

    @Test
    void snapshotIsPersistedBeforeItIsAcknowledged() {
        RaftHarness harness = new RaftHarness(3).withHardState(3, 0).start();
        harness.receive(2, singleChunkSnapshot(5, 2));
        assertThat(harness.events.get(0)).isInstanceOf(RaftStore.RaftStateUpdate.class);
        assertThat(harness.events.get(1)).isInstanceOf(AppendEntriesReply.class);
    }

    /**
     * If entries and a snapshot that covers some of them arrive in one batch, the follower acknowledges only what is in
     * its log afterwards.
     */
    @Test
    void S3_snapshotBatchedWithEntriesDoesNotOverstateMatchIndex() {
        RaftHarness harness = new RaftHarness(3).withHardState(3, 0).start();
        harness.startInputBatch();
        harness.receive(2, createAppendEntries(3, 0, 0, createEntries(1, 2, 2, 2, 2, 2, 3, 3), 0));
        harness.receive(2, singleChunkSnapshot(5, 2));
        harness.endInputBatch();
        List<AppendEntriesReply> replies = messagesOfType(AppendEntriesReply.class, harness.runEventLoopIteration());
        assertThat(replies)
                .allMatch(reply -> reply.matchIndex() <= harness.status().lastLogIndex());
    }
}
