package kvctl.raft;

import static java.nio.charset.StandardCharsets.UTF_8;
import static kvctl.raft.RaftHarness.GROUP;
import static kvctl.raft.RaftHarness.HEARTBEAT_MS;
import static kvctl.raft.RaftHarness.createAppendEntries;
import static kvctl.raft.RaftHarness.expectOneMessageOfType;
import static kvctl.raft.RaftHarness.messagesOfType;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.zip.CRC32C;
import kvctl.raft.Message.AppendEntriesReply;
import kvctl.raft.Message.InstallSnapshot;
import kvctl.raft.Message.InstallSnapshotReply;
import kvctl.raft.Message.TimeoutNow;
import org.junit.jupiter.api.Test;

/** Tests snapshot transfers whose chunks are repeated or late, and transfers that never finish. */
final class InterruptedSnapshotTest {
    private static final long TERM = 3;
    private static final String CONTENT = "a,b";

    private final RaftHarness follower = new RaftHarness(3).start();

    /** Returns the character at an offset of the snapshot, as a chunk. */
    private static InstallSnapshot chunk(long term, long transferId, int offset) {
        return chunk(term, transferId, 9, offset, offset + 1);
    }

    private static InstallSnapshot chunk(long term, long transferId, long lastIndex, int start, int end) {
        CRC32C digest = new CRC32C();
        digest.update(CONTENT.getBytes(UTF_8));
        byte[] data = CONTENT.substring(start, end).getBytes(UTF_8);
        boolean isLast = end == CONTENT.length();
        return new InstallSnapshot(term, 2, lastIndex, 1, transferId, start, data, isLast, (int) digest.getValue(), 1);
    }

    /** Delivers a chunk, and returns the offset for which the follower asks next. */
    private long deliver(InstallSnapshot chunk) {
        return expectOneMessageOfType(InstallSnapshotReply.class, follower.receive(2, chunk))
                .nextOffset();
    }

    @Test
    void repeatedOrEarlyChunkIsNotStored() {
        assertThat(List.of(0, 0, 2, 1, 1).stream().map(offset -> deliver(chunk(TERM, 1, offset))))
                .containsExactly(1L, 1L, 1L, 2L, 2L);
        follower.receive(2, chunk(TERM, 1, 2));
        assertThat(follower.machine.applied).containsExactly("a", "b");
    }

    @Test
    void lateChunkOfAnAbandonedTransferDoesNotRestartItsSuccessor() {
        deliver(chunk(TERM, 2, 0));
        assertThat(follower.receive(2, chunk(TERM, 1, 0))).isEmpty();
        assertThat(deliver(chunk(TERM, 2, 1))).isEqualTo(2);
    }

    @Test
    void transferOfANewTermStartsOverWhateverItsId() {
        deliver(chunk(TERM, 2, 0));
        assertThat(deliver(chunk(TERM + 1, 2, 1))).isZero();
        assertThat(deliver(chunk(TERM + 1, 1, 0))).isOne();
        assertThat(follower.machine.openSnapshots).isOne();

        follower.multiRaft.removeGroup(GROUP);
        assertThat(follower.machine.openSnapshots).isZero();
    }

    @Test
    void followerStartsNoElectionAndNoOtherSnapshotBeforeItHasSavedOne() {
        follower.startInputBatch();
        follower.receive(2, chunk(TERM, 1, 9, 0, CONTENT.length()));
        follower.receive(2, chunk(TERM, 2, 12, 0, CONTENT.length()));
        follower.receive(2, new TimeoutNow(TERM, 2, 9));
        follower.endInputBatch().runEventLoopIteration();

        assertThat(follower.savedLogStart().index()).isEqualTo(9);
        assertThat(follower.savedHardState().currentTerm()).isEqualTo(TERM);
        assertThat(follower.machine.openSnapshots).isZero();
    }

    @Test
    void S11_followerKeepsRespondingAndAcknowledgesSnapshotOnceItIsDurable() {
        follower.machine.isFlushPending = true;
        InstallSnapshot whole = chunk(TERM, 1, 9, 0, CONTENT.length());
        assertThat(follower.receive(2, whole)).isEmpty();
        assertThat(follower.receive(2, whole))
                .as("a repetition restarts nothing")
                .isEmpty();
        Message heartbeat = new Message.AppendEntries(TERM, 2, 0, 0, List.of(), 0, 9, 2);
        assertThat(follower.receive(2, heartbeat)).hasSize(1);
        assertThat(follower.machine.applied).isEmpty();

        follower.machine.isFlushPending = false;
        expectOneMessageOfType(AppendEntriesReply.class, follower.runEventLoopIteration());
        assertThat(follower.machine.applied).containsExactly("a", "b");
        assertThat(follower.savedLogStart().index()).isEqualTo(9);
    }

    @Test
    void snapshotThatIsNotDurableYetIsDiscardedInANewTerm() {
        follower.machine.isFlushPending = true;
        follower.receive(2, chunk(TERM, 1, 9, 0, CONTENT.length()));
        follower.receive(3, new Message.AppendEntries(TERM + 1, 3, 0, 0, List.of(), 0, 9, 1));
        assertThat(follower.machine.openSnapshots).isZero();
        assertThat(follower.machine.applied).isEmpty();
    }

    /** Returns a leader that has sent node 3 the first of several chunks. */
    private static RaftHarness startSendingLeader() {
        RaftHarness leader = new RaftHarness(3, TestLimits.withChunkBytes(RaftConfig.Limits.DEFAULT, 2))
                .start()
                .electAsLeader();
        leader.propose("0123456789");
        leader.receiveFollowerAck(2, 2);
        leader.multiRaft.compactLog(GROUP);
        leader.advanceTime(HEARTBEAT_MS);
        leader.receive(3, new AppendEntriesReply(1, false, 0, 0, 0, leader.lastHeartbeatRound(), true, 300));
        assertThat(leader.machine.openSnapshots).isOne();
        return leader;
    }

    private static List<Long> acknowledge(RaftHarness leader, long transferId, long nextOffset) {
        Message reply = new InstallSnapshotReply(1, transferId, nextOffset, leader.lastHeartbeatRound(), true);
        return messagesOfType(InstallSnapshot.class, leader.receive(3, reply)).stream()
                .map(InstallSnapshot::offset)
                .toList();
    }

    private static long lastTransferId(RaftHarness leader) {
        List<InstallSnapshot> chunks = messagesOfType(InstallSnapshot.class, leader.sent);
        return chunks.get(chunks.size() - 1).transferId();
    }

    @Test
    void leaderStartsOverForAFollowerThatHasLostItsChunks() {
        RaftHarness leader = startSendingLeader();
        long firstId = lastTransferId(leader);
        assertThat(acknowledge(leader, firstId, 2)).containsExactly(2L);
        assertThat(acknowledge(leader, firstId, 0)).containsExactly(0L);
        assertThat(acknowledge(leader, firstId, 2))
                .as("a late reply to the first transfer")
                .isEmpty();
        assertThat(acknowledge(leader, lastTransferId(leader), 2)).containsExactly(2L);
        assertThat(leader.machine.openSnapshots).isOne();
    }

    @Test
    void deposedLeaderReleasesItsSnapshot() {
        RaftHarness leader = startSendingLeader();
        leader.receive(2, createAppendEntries(TERM, 2, 1, List.of(), 2));
        leader.runEventLoopIteration();
        assertThat(leader.machine.openSnapshots).isZero();
    }

    @Test
    void removedReplicaReleasesItsSnapshot() {
        RaftHarness leader = startSendingLeader();
        leader.multiRaft.removeGroup(GROUP);
        assertThat(leader.machine.openSnapshots).isZero();
    }
}
