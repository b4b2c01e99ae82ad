package kvctl.raft;

import static java.nio.charset.StandardCharsets.UTF_8;
import static kvctl.raft.Bench.append;
import static kvctl.raft.Bench.entries;
import static kvctl.raft.Bench.one;
import static kvctl.raft.Bench.only;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.zip.CRC32C;
import kvctl.raft.Bench.Sent;
import kvctl.raft.Message.AppendEntries;
import kvctl.raft.Message.AppendEntriesReply;
import kvctl.raft.Message.InstallSnapshot;
import kvctl.raft.Message.InstallSnapshotReply;
import org.junit.jupiter.api.Test;

/** Tests log compaction and snapshot transfer (Raft paper §7; HAZARDS S3 to S12). */
class SnapshotPaperTest {
    private static final RaftConfig.Limits TINY =
            RaftConfig.Limits.DEFAULT.withSnapshots(3, 1 << 20, 1).withChunkBytes(4);

    /**
     * Creates one chunk of a snapshot from leader 2. The whole snapshot has the content "x,y" and ends at
     * {@code index}.
     */
    private static InstallSnapshot chunk(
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

    private static InstallSnapshot whole(long index, long term) {
        return chunk(index, term, 1, "x,y", 0, true);
    }

    @Test
    void S12_theLogsPrefixIsDroppedWhenItHasGrownInEntries() {
        Bench bench = new Bench(1, TINY).start();
        bench.pass(Bench.ELECTION_MIN_MS);
        for (int i = 0; i < 20; i++) {
            bench.propose("c" + i);
        }
        bench.turn();
        assertThat(bench.savedTerms()).hasSizeLessThanOrEqualTo(4);
        assertThat(bench.savedStart().index()).isGreaterThanOrEqualTo(17);
        bench.start();
        assertThat(bench.status().lastApplied())
                .as("the state holds what the log has dropped")
                .isEqualTo(21);
    }

    /** The log also needs a limit in bytes, because a few large commands can fill a disk. */
    @Test
    void S12_theLogsPrefixIsDroppedWhenItHasGrownInBytes() {
        int most = 1_000;
        Bench bench = new Bench(1, RaftConfig.Limits.DEFAULT.withSnapshots(1_000_000, most, 10)).start();
        bench.pass(Bench.ELECTION_MIN_MS);
        String command = "x".repeat(300);
        for (int i = 0; i < 20; i++) {
            bench.propose(command);
            bench.turn();
            assertThat(bench.status().logBytes()).isLessThanOrEqualTo(most);
        }
        assertThat(bench.savedStart().index()).isGreaterThanOrEqualTo(18);
    }

    /**
     * Compacted entries exist only in the applied state, so a state that ends before the log start cannot belong to
     * this replica.
     */
    @Test
    void S8_aLogThatBeginsBehindTheStateIsRefusedAtTheStart() {
        Bench bench = new Bench(1, TINY).start();
        bench.pass(Bench.ELECTION_MIN_MS);
        for (int i = 0; i < 20; i++) {
            bench.propose("c" + i);
        }
        bench.turn();
        bench.machine.index = bench.savedStart().index() - 1;
        assertThatThrownBy(bench::start).hasMessageContaining("state covers the dropped log");
        bench.machine.index++;
        bench.start();
        assertThat(bench.status().lastApplied()).isEqualTo(bench.savedStart().index());
    }

    /** "If existing log entry has same index and term as snapshot's last included entry, retain log entries following it." (Fig. 13) */
    @Test
    void S3_aMatchingSuffixIsKept() {
        Bench bench = new Bench(3).log(1, 1, 2, 2).term(2, 0).start();
        AppendEntriesReply reply = one(AppendEntriesReply.class, bench.receive(2, whole(2, 1)));
        assertThat(reply.success()).isTrue();
        assertThat(bench.savedTerms()).containsExactly(2L, 2L);
        assertThat(bench.savedStart()).isEqualTo(new Store.LogStart(2, 1));
        assertThat(bench.machine.applied).containsExactly("x", "y");
    }

    /** If no log entry matches the snapshot's last included entry, "discard the entire log" (Raft paper, Figure 13). */
    @Test
    void S3_anotherLogIsDropped() {
        Bench bench = new Bench(3).log(1, 1, 1, 1).term(2, 0).start();
        bench.receive(2, whole(2, 2));
        assertThat(bench.savedTerms()).isEmpty();
        assertThat(bench.status().lastLogIndex()).isEqualTo(2);
        assertThat(bench.status().commitIndex()).isEqualTo(2);
    }

    @Test
    void S4_anOldSnapshotIsIgnoredAndAnsweredAsSuccess() {
        Bench bench = new Bench(3).start();
        bench.receive(2, append(3, 0, 0, entries(1, 3, 3, 3), 3));
        assertThat(bench.machine.applied).hasSize(3);
        AppendEntriesReply reply = one(AppendEntriesReply.class, bench.receive(2, whole(2, 3)));
        assertThat(reply.success()).isTrue();
        assertThat(reply.matchIndex()).isEqualTo(3);
        assertThat(bench.machine.applied).as("no way back in time").hasSize(3);
    }

    @Test
    void S4_theSameSnapshotTwiceIsInstalledOnce() {
        Bench bench = new Bench(3).term(2, 0).start();
        bench.receive(2, whole(5, 2));
        bench.receive(2, append(3, 5, 2, entries(6, 3), 6));
        AppendEntriesReply reply = one(AppendEntriesReply.class, bench.receive(2, whole(5, 2)));
        assertThat(reply.matchIndex()).isEqualTo(6);
        assertThat(bench.machine.applied).containsExactly("x", "y", "6:3");
    }

    @Test
    void S5_aRestartInTheMiddleOfATransferBeginsItAgain() {
        Bench bench = new Bench(3).term(2, 0).start();
        InstallSnapshotReply half = one(InstallSnapshotReply.class, bench.receive(2, chunk(5, 2, 1, "x,", 0, false)));
        assertThat(half.nextOffset()).isEqualTo(2);
        bench.start();
        InstallSnapshotReply again = one(InstallSnapshotReply.class, bench.receive(2, chunk(5, 2, 1, "y", 2, true)));
        assertThat(again.nextOffset()).isZero();
        assertThat(bench.status().lastLogIndex()).isZero();
        bench.receive(2, whole(5, 2));
        assertThat(bench.machine.applied).containsExactly("x", "y");
    }

    /** Returns a leader that has committed 20 entries and compacted most of them. Follower 3 has acknowledged none. */
    private static Bench compactedLeader(RaftConfig.Limits limits) {
        Bench bench = new Bench(3, limits).start().lead();
        bench.ack(2, 1);
        for (int i = 2; i <= 20; i++) {
            bench.propose("c" + i);
            bench.ack(2, i);
        }
        bench.turn();
        return bench;
    }

    @Test
    void S6_aFollowerBehindTheLogGetsTheSnapshotInChunksAndThenTheRest() {
        Bench bench = compactedLeader(TINY);
        StringBuilder received = new StringBuilder();
        InstallSnapshot last = lastChunk(bench);
        while (!last.done()) {
            assertThat(last.offset()).isEqualTo(received.length());
            received.append(new String(last.data(), UTF_8));
            bench.receive(3, new InstallSnapshotReply(1, last.transferId(), received.length(), last.round(), true));
            last = lastChunk(bench);
        }
        received.append(new String(last.data(), UTF_8));
        assertThat(received.toString()).startsWith("c2,c3").endsWith("c" + last.lastIncludedIndex());
        bench.propose("more");
        List<Sent> rest = bench.ack(3, last.lastIncludedIndex());
        AppendEntries append = only(AppendEntries.class, rest).get(0);
        assertThat(append.prevLogIndex()).isEqualTo(last.lastIncludedIndex());
        assertThat(append.entries()).isNotEmpty();
    }

    /**
     * A single snapshot must suffice, however large it is and however much is written during the transfer, and the
     * in-memory log must stay short.
     */
    @Test
    void S6_S12_whatIsWrittenWhileASnapshotIsSentFollowsItAndIsNotInMemory() {
        int most = 2_000;
        Bench bench = compactedLeader(
                RaftConfig.Limits.DEFAULT.withSnapshots(3, most, 1).withChunkBytes(1));
        InstallSnapshot last = lastChunk(bench);
        long written = 20;
        for (long offset = 1; !last.done(); offset++) {
            for (int i = 0; i < 10; i++) {
                bench.propose("x".repeat(300));
                bench.ack(2, ++written);
                assertThat(bench.status().logBytes()).isLessThanOrEqualTo(most);
            }
            bench.receive(3, new InstallSnapshotReply(1, last.transferId(), offset, last.round(), true));
            last = lastChunk(bench);
        }
        int chunks = only(InstallSnapshot.class, bench.sent).size();
        long has = last.lastIncludedIndex();
        while (has < written) {
            AppendEntries next = only(AppendEntries.class, bench.ack(3, has)).get(0);
            assertThat(next.prevLogIndex()).isEqualTo(has);
            assertThat(next.entries()).isNotEmpty();
            has += next.entries().size();
        }
        assertThat(only(InstallSnapshot.class, bench.sent)).hasSize(chunks);
    }

    /**
     * After a snapshot, each message contains no more entries than the follower applies in one iteration, because the
     * rest would accumulate in its memory.
     */
    @Test
    void A1_aFollowerIsSentWhatFollowsItsSnapshotNoFasterThanItAppliesIt() {
        int applyBytes = 2 * Entry.noop(1, 1).sizeBytes() + 2;
        Bench bench = compactedLeader(
                new RaftConfig.Limits(1 << 20, 64, 8 << 20, 1 << 20, 10, applyBytes, 3, 1 << 20, 1, 1 << 20));
        InstallSnapshot whole = lastChunk(bench);
        for (int i = 21; i <= 40; i++) {
            bench.propose("x");
            bench.ack(2, i);
        }
        AppendEntries next = only(AppendEntries.class, bench.ack(3, whole.lastIncludedIndex()))
                .get(0);
        assertThat(next.prevLogIndex()).isEqualTo(whole.lastIncludedIndex());
        assertThat(next.entries()).hasSizeBetween(1, 2);
    }

    /**
     * The follower has installed the snapshot and answers heartbeats, but its disk is full. Retaining entries for it
     * must not fill the leader's disk as well.
     */
    @Test
    void A1_nothingMoreIsKeptForAFollowerThatTakesNoneOfIt() {
        Bench bench = compactedLeader(TINY);
        InstallSnapshot first = lastChunk(bench);
        for (int i = 21; i < 21 + 100 * Bench.ELECTION_MAX_MS / Bench.HEARTBEAT_MS; i++) {
            bench.propose("later");
            bench.ack(2, i);
            bench.ack(3, first.lastIncludedIndex());
            bench.pass(Bench.HEARTBEAT_MS);
        }
        assertThat(lastChunk(bench).lastIncludedIndex())
                .as("a newer snapshot instead")
                .isGreaterThan(first.lastIncludedIndex());
    }

    /**
     * Retained entries are limited to a multiple of the log's size limit. Beyond that, the follower is sent a new
     * snapshot instead.
     */
    @Test
    void A1_whatIsKeptForAFollowerHasALimitInBytes() {
        Bench bench = compactedLeader(RaftConfig.Limits.DEFAULT.withSnapshots(3, 100, 1));
        InstallSnapshot first = lastChunk(bench);
        for (int i = 21; i <= 100; i++) {
            bench.propose("x".repeat(1_000));
            bench.ack(2, i);
        }
        bench.ack(3, first.lastIncludedIndex());
        assertThat(lastChunk(bench).lastIncludedIndex()).isGreaterThan(first.lastIncludedIndex());
    }

    /**
     * The snapshot is a fixed view at one index and is read one chunk per iteration, while heartbeats and applying
     * entries continue.
     */
    @Test
    void S11_aTransferHoldsUpNeitherHeartbeatsNorApplies() {
        Bench bench = compactedLeader(TINY.withChunkBytes(1));
        InstallSnapshot last = lastChunk(bench);
        long index = last.lastIncludedIndex();
        String state = String.join(",", bench.machine.applied.subList(0, (int) index - 1));
        StringBuilder received = new StringBuilder();
        int turns = 0;
        while (!last.done()) {
            received.append(new String(last.data(), UTF_8));
            int before = bench.sent.size();
            bench.propose("later" + turns);
            bench.ack(2, 21 + turns);
            turns++;
            assertThat(bench.machine.applied).hasSize(19 + turns);
            bench.receive(3, new InstallSnapshotReply(1, last.transferId(), received.length(), last.round(), true));
            List<Sent> beat = bench.pass(Bench.HEARTBEAT_MS);
            assertThat(only(AppendEntries.class, beat)).as("to both followers").hasSize(2);
            List<Sent> since = bench.sent.subList(before, bench.sent.size());
            assertThat(only(InstallSnapshot.class, since))
                    .as("chunks in a turn")
                    .hasSize(1);
            last = lastChunk(bench);
            assertThat(last.lastIncludedIndex()).as("one view").isEqualTo(index);
        }
        received.append(new String(last.data(), UTF_8));
        assertThat(turns).isGreaterThan(5);
        assertThat(received).hasToString(state);
    }

    @Test
    void S6_aLostChunkIsSentAgainFromWhereTheFollowerIs() {
        Bench bench = compactedLeader(TINY);
        bench.receive(3, new AppendEntriesReply(1, false, 0, 0, 0, bench.lastRound(), true, 300));
        InstallSnapshot first = lastChunk(bench);
        InstallSnapshot second = only(
                        InstallSnapshot.class,
                        bench.receive(3, new InstallSnapshotReply(1, first.transferId(), 4, first.round(), true)))
                .get(0);
        for (int i = 0; i < 2 * Bench.ELECTION_MAX_MS / Bench.HEARTBEAT_MS; i++) {
            bench.pass(Bench.HEARTBEAT_MS);
            bench.ack(2, 20);
        }
        InstallSnapshot again = lastChunk(bench);
        assertThat(again.transferId()).isEqualTo(first.transferId());
        assertThat(again.offset()).isEqualTo(second.offset());
        assertThat(again.data()).isEqualTo(second.data());
    }

    /**
     * A follower may be unresponsive because its disk is busy with received chunks. That must not cause gigabytes to be
     * sent again.
     */
    @Test
    void S6_aFollowerThatWasSilentForAWhileGoesOnWhereItWas() {
        Bench bench = compactedLeader(TINY);
        bench.receive(3, new AppendEntriesReply(1, false, 0, 0, 0, bench.lastRound(), true, 300));
        InstallSnapshot first = lastChunk(bench);
        for (int i = 0; i < 5 * Bench.ELECTION_MAX_MS / Bench.HEARTBEAT_MS; i++) {
            bench.pass(Bench.HEARTBEAT_MS);
            bench.propose("later" + i);
            bench.ack(2, 21 + i);
        }
        bench.receive(3, new InstallSnapshotReply(1, first.transferId(), 4, first.round(), true));
        assertThat(lastChunk(bench).transferId()).isEqualTo(first.transferId());
        assertThat(lastChunk(bench).offset()).isEqualTo(4);
    }

    /** Each open snapshot pins memory, so when many followers need one, some of them must wait. */
    @Test
    void A1_fewSnapshotsAreSentAtATime() {
        Bench bench = new Bench(11, TINY).start().lead();
        for (int i = 1; i <= 20; i++) {
            bench.propose("c" + i);
            for (int follower = 2; follower <= 6; follower++) {
                bench.ack(follower, i + 1);
            }
        }
        assertThat(receiversOfSnapshots(bench, 6)).containsExactly(7, 8, 9, 10);
        assertThat(receiversOfSnapshots(bench, 7)).as("the next one's turn").containsExactly(7, 8, 9, 10, 11);
    }

    /**
     * Runs several heartbeats in which followers 2 to {@code lastCaughtUp} acknowledge the whole log, and returns the
     * followers that have been sent snapshot chunks.
     */
    private static Set<Integer> receiversOfSnapshots(Bench bench, int whole) {
        for (int i = 0; i < 20; i++) {
            for (int follower = 2; follower <= 11; follower++) {
                bench.ack(follower, follower <= whole ? 21 : 0);
            }
            bench.pass(Bench.HEARTBEAT_MS);
        }
        return bench.sent.stream()
                .filter(sent -> sent.message() instanceof InstallSnapshot)
                .map(Sent::to)
                .collect(Collectors.toCollection(TreeSet::new));
    }

    /**
     * The follower has received the first chunk, but its acknowledgement was lost. When it responds again, the leader
     * has a newer snapshot.
     */
    @Test
    void S10_aTransferThatWasGivenUpIsGoneOnWithUnderAnotherNumber() {
        Bench bench = compactedLeader(TINY);
        bench.receive(3, new AppendEntriesReply(1, false, 0, 0, 0, bench.lastRound(), true, 300));
        InstallSnapshot first = lastChunk(bench);
        for (int i = 0; i < 11 * Bench.ELECTION_MAX_MS / Bench.HEARTBEAT_MS; i++) {
            bench.pass(Bench.HEARTBEAT_MS);
            bench.propose("later" + i);
            bench.ack(2, 21 + i);
        }
        bench.receive(3, new AppendEntriesReply(1, false, 0, 0, 0, bench.lastRound(), true, 300));
        InstallSnapshot again = lastChunk(bench);
        assertThat(again.lastIncludedIndex()).isGreaterThan(first.lastIncludedIndex());
        assertThat(again.transferId()).isGreaterThan(first.transferId());
        assertThat(again.offset()).isZero();
    }

    private static InstallSnapshot lastChunk(Bench bench) {
        List<InstallSnapshot> chunks = only(InstallSnapshot.class, bench.sent);
        return chunks.get(chunks.size() - 1);
    }

    @Test
    void S7_aFollowerThatReportsLessThanItAcknowledgedIsNotCountedForIt() {
        Bench bench = new Bench(3).start().lead();
        bench.ack(2, 1);
        bench.propose("a");
        bench.ack(2, 2);
        assertThat(bench.status().commitIndex()).isEqualTo(2);
        bench.pass(Bench.HEARTBEAT_MS);
        bench.receive(2, new AppendEntriesReply(1, false, 0, 0, 0, bench.lastRound(), true, 300));
        RaftStatus.Peer peer = bench.status().peers().get(0);
        assertThat(peer.matchIndex()).isZero();
        bench.propose("b");
        bench.ack(2, 1);
        assertThat(bench.status().commitIndex()).as("3 is on the leader alone").isEqualTo(2);
    }

    @Test
    void S9_theTermAtTheSnapshotsIndexIsKnownAndOverlappingAppendsAreTrimmed() {
        Bench bench = new Bench(3).term(2, 0).start();
        bench.receive(2, whole(5, 2));
        for (long prev = 3; prev <= 6; prev++) {
            long prevTerm = prev <= 5 ? 2 : 3;
            AppendEntriesReply reply = one(
                    AppendEntriesReply.class, bench.receive(2, append(3, prev, prevTerm, entriesFrom(prev + 1, 7), 5)));
            assertThat(reply.success()).as("entries behind %d", prev).isTrue();
            assertThat(reply.matchIndex()).isEqualTo(7);
        }
        assertThat(bench.savedTerms()).containsExactly(3L, 3L);
    }

    private static List<Entry> entriesFrom(long first, long last) {
        long[] terms = new long[(int) (last - first + 1)];
        for (int i = 0; i < terms.length; i++) {
            terms[i] = first + i <= 5 ? 2 : 3;
        }
        return entries(first, terms);
    }

    @Test
    void S10_chunksOfAnotherTransferAreNotMixedIn() {
        Bench bench = new Bench(3).term(2, 0).start();
        bench.receive(2, chunk(5, 2, 1, "x,", 0, false));
        InstallSnapshotReply stray = one(InstallSnapshotReply.class, bench.receive(2, chunk(9, 2, 2, "z", 2, true)));
        assertThat(stray.nextOffset()).isZero();
        assertThat(bench.status().lastLogIndex()).isZero();
        bench.receive(2, chunk(5, 2, 1, "y", 2, true));
        assertThat(bench.machine.applied).containsExactly("x", "y");
    }

    @Test
    void D12_aTransferThatIsGivenUpHalfwayBeginsAgain() {
        Bench bench = new Bench(3).term(2, 0).start();
        bench.receive(2, chunk(5, 2, 1, "x,", 0, false));
        bench.turn.dropReceived();
        InstallSnapshotReply rest = one(InstallSnapshotReply.class, bench.receive(2, chunk(5, 2, 1, "y", 2, true)));
        assertThat(rest.nextOffset()).isZero();
        bench.receive(2, whole(5, 2));
        assertThat(bench.machine.applied).containsExactly("x", "y");
    }

    @Test
    void S10_aWrongDigestIsNotInstalled() {
        Bench bench = new Bench(3).term(2, 0).start();
        InstallSnapshot wrong = new InstallSnapshot(3, 2, 5, 2, 1, 0, "x,z".getBytes(UTF_8), true, 4711, 1);
        assertThat(one(InstallSnapshotReply.class, bench.receive(2, wrong)).nextOffset())
                .isZero();
        assertThat(bench.status().lastLogIndex()).isZero();
        bench.receive(2, whole(5, 2));
        assertThat(bench.machine.applied).containsExactly("x", "y");
    }

    @Test
    void aSnapshotIsOnDiskBeforeItIsAcknowledged() {
        Bench bench = new Bench(3).term(3, 0).start();
        bench.receive(2, whole(5, 2));
        assertThat(bench.order.get(0)).isInstanceOf(Store.Save.class);
        assertThat(bench.order.get(1)).isInstanceOf(AppendEntriesReply.class);
    }

    /**
     * If entries and a snapshot that covers some of them arrive in one batch, the follower acknowledges only what is in
     * its log afterwards.
     */
    @Test
    void S3_aSnapshotInTheSameBatchAsEntriesDoesNotOverstateTheMatch() {
        Bench bench = new Bench(3).term(3, 0).start();
        bench.hold();
        bench.receive(2, append(3, 0, 0, entries(1, 2, 2, 2, 2, 2, 3, 3), 0));
        bench.receive(2, whole(5, 2));
        bench.go();
        List<AppendEntriesReply> replies = only(AppendEntriesReply.class, bench.turn());
        assertThat(replies)
                .allMatch(reply -> reply.matchIndex() <= bench.status().lastLogIndex());
    }
}
