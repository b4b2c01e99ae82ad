package kvctl.raft;

import static kvctl.raft.Bench.append;
import static kvctl.raft.Bench.entries;
import static kvctl.raft.Bench.one;
import static kvctl.raft.Bench.only;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.Arrays;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.zip.CRC32C;
import kvctl.raft.Bench.Answer;
import kvctl.raft.Bench.Sent;
import kvctl.raft.Message.AppendEntriesReply;
import kvctl.raft.Message.InstallSnapshot;
import kvctl.raft.Message.PreVote;
import kvctl.raft.Message.PreVoteReply;
import kvctl.raft.Message.RequestVote;
import kvctl.raft.Message.RequestVoteReply;
import kvctl.raft.Message.TimeoutNow;
import kvctl.raft.RaftStatus.Role;
import org.junit.jupiter.api.Test;

/** Tests membership changes and joint consensus (Raft paper §6, thesis §4; HAZARDS M1 to M10, D11). */
class MembersPaperTest {
    private static final long REPLICA = 7;

    /** Returns the leader of nodes 1 to 3 in term 1, with its no-op entry committed. */
    private static Bench leader() {
        Bench bench = new Bench(3).start().lead();
        bench.ack(2, 1);
        return bench;
    }

    /**
     * Returns a leader in joint consensus between voters 1,2,3 and 1,4,5. The joint configuration is the last entry in
     * its log.
     */
    private static Bench joint() {
        Bench bench = leader();
        bench.change(now -> now.adding(4, REPLICA).adding(5, REPLICA));
        for (int follower : List.of(2, 4, 5)) {
            bench.ack(follower, 2);
        }
        bench.change(now -> now.promoting(4).promoting(5).removing(2).removing(3));
        assertThat(bench.members()).isEqualTo("1,2,3>1,4,5");
        return bench;
    }

    private static Members joined(Members now, Members next) {
        return now.towards(next);
    }

    // --- one change at a time ---

    @Test
    void M1_aChangeBeginsWhenTheOneBeforeIsCommittedAndAnEntryOfTheLeadersOwnTerm() {
        Bench bench = new Bench(3).log(1, 1).term(1, 0).start().lead();
        Answer early = bench.change(now -> now.adding(4, REPLICA));
        assertThat(early.failure).isEqualTo(CompletionCallback.Failure.TOO_BUSY);
        bench.ack(2, 3);
        Answer first = bench.change(now -> now.adding(4, REPLICA));
        assertThat(bench.change(now -> now.adding(5, REPLICA)).failure).isEqualTo(CompletionCallback.Failure.TOO_BUSY);
        assertThat(first.answers).isZero();
        bench.ack(3, 4);
        assertThat(first.index).isEqualTo(4);
        assertThat(bench.change(now -> now.adding(5, REPLICA)).failure).isNull();
        assertThat(bench.members()).isEqualTo("1,2,3+4,5");
    }

    @Test
    void M1_aChangeOfVotersIsNotOverBeforeItsSecondHalfIsCommitted() {
        Bench bench = joint();
        bench.ack(2, 3);
        bench.hold().ack(4, 3);
        Answer between = bench.change(now -> now.removing(5));
        bench.go().turn();
        assertThat(between.failure).isEqualTo(CompletionCallback.Failure.TOO_BUSY);
        assertThat(bench.members())
                .as("the leader ends the joint state by itself")
                .isEqualTo("1,4,5");
        assertThat(bench.status().lastLogIndex()).isEqualTo(4);
        assertThat(bench.change(now -> now.removing(5)).failure).isEqualTo(CompletionCallback.Failure.TOO_BUSY);
        bench.ack(5, 4);
        assertThat(bench.change(now -> now.removing(5)).failure).isNull();
    }

    /** The previous leader stopped while the group was in joint consensus. */
    @Test
    void M1_theNextLeaderEndsTheJointState() {
        Members first = Members.of(List.of(1, 2, 3));
        Bench bench = new Bench(3).log(1).log(joined(first, first.removing(3))).start();
        bench.lead();
        bench.ack(2, 3);
        assertThat(bench.members()).isEqualTo("1,2");
        bench.ack(2, 4);
        assertThat(bench.status().commitIndex()).isEqualTo(4);
    }

    // --- joint consensus requires both majorities ---

    @Test
    void M2_aJointConfigurationElectsWithBothMajorities() {
        Members first = Members.of(List.of(1, 2, 3));
        Members next = new Members(Members.of(List.of(1, 4, 5)).voters(), List.of(), List.of());
        Bench bench = new Bench(3).log(1).log(joined(first, next)).term(1, 0).start();
        List<Sent> asked = bench.pass(Bench.ELECTION_MIN_MS);
        assertThat(asked).extracting(Sent::to).containsExactly(2, 3, 4, 5);
        bench.receive(2, new PreVoteReply(2, true));
        bench.receive(3, new PreVoteReply(2, true));
        assertThat(bench.status().role()).isEqualTo(Role.PRE_CANDIDATE);
        assertThat(bench.receive(5, new PreVoteReply(2, true)))
                .extracting(Sent::to)
                .containsExactly(2, 3, 4, 5);
        bench.receive(4, new RequestVoteReply(2, true));
        bench.receive(5, new RequestVoteReply(2, true));
        assertThat(bench.status().role()).isEqualTo(Role.CANDIDATE);
        bench.receive(3, new RequestVoteReply(2, true));
        assertThat(bench.status().role()).isEqualTo(Role.LEADER);
    }

    @Test
    void M2_aJointConfigurationCommitsAndReadsWithBothMajorities() {
        for (List<Integer> two : List.of(List.of(2, 3), List.of(4, 5))) {
            Bench bench = joint();
            Answer read = bench.read();
            long round = bench.lastRound();
            two.forEach(from -> bench.ack(from, 3, round));
            assertThat(bench.status().commitIndex()).as("with %s", two).isEqualTo(2);
            assertThat(read.answers).isZero();
            bench.ack(two.get(0) == 2 ? 4 : 2, 3, round);
            assertThat(bench.status().commitIndex()).isEqualTo(3);
            assertThat(read.isDone()).isTrue();
        }
    }

    @Test
    void M2_aLeaseAndStayingInOfficeNeedBothMajorities() {
        Bench bench = joint();
        bench.pass(Bench.ELECTION_MIN_MS);
        long round = bench.lastRound();
        bench.ack(2, 2, round);
        bench.ack(3, 2, round);
        assertThat(bench.readsUnderLease()).isFalse();
        bench.ack(4, 2, round);
        assertThat(bench.readsUnderLease()).isTrue();
        bench.pass(Bench.ELECTION_MAX_MS / 2);
        bench.ack(2, 2);
        bench.ack(3, 2);
        assertThat(bench.status().role()).as("4 was heard half a timeout ago").isEqualTo(Role.LEADER);
        bench.pass(Bench.ELECTION_MAX_MS / 2);
        assertThat(bench.status().role()).isEqualTo(Role.FOLLOWER);
    }

    /** A recovering voter counts toward neither the old nor the new majority (HAZARDS D4). */
    @Test
    void M2_aForgetfulVoterIsPartOfNeitherMajority() {
        Bench bench = leader();
        bench.change(now -> now.adding(4, REPLICA));
        bench.ack(2, 2);
        bench.ack(4, 2);
        bench.change(now -> now.promoting(4).removing(3));
        bench.receive(2, new AppendEntriesReply(1, true, 3, 0, 0, bench.lastRound(), false, 300));
        bench.ack(3, 3);
        assertThat(bench.status().commitIndex())
                .as("old: 1 and 3, new: 1 alone")
                .isEqualTo(2);
        bench.ack(4, 3);
        assertThat(bench.status().commitIndex()).isEqualTo(3);
    }

    // --- when a configuration takes effect ---

    @Test
    void M3_membersAreInForceFromTheirEntryOnCommittedOrNot() {
        Bench leader = leader();
        List<Sent> before = List.copyOf(leader.sent);
        leader.change(now -> now.adding(4, REPLICA));
        assertThat(leader.sent.subList(before.size(), leader.sent.size()))
                .extracting(Sent::to)
                .as("the new member is sent something at once")
                .contains(4);

        Members first = Members.of(List.of(1, 2, 3));
        Bench follower = new Bench(3).start();
        Members next = new Members(Members.of(List.of(1, 2, 3, 4)).voters(), List.of(), List.of());
        follower.receive(2, append(1, 0, 0, List.of(Entry.members(1, 1, joined(first, next))), 0));
        assertThat(follower.status().commitIndex()).isZero();
        assertThat(follower.members()).isEqualTo("1,2,3>1,2,3,4");
        assertThat(only(PreVote.class, follower.pass(Bench.ELECTION_MAX_MS))).hasSize(3);
    }

    // --- learners ---

    @Test
    void M4_oneVoterAndFourLearnersAreAGroupOfOne() {
        Bench bench = new Bench(1).start();
        bench.pass(Bench.ELECTION_MIN_MS);
        bench.change(now -> now.adding(2, 1).adding(3, 1).adding(4, 1).adding(5, 1));
        assertThat(bench.members()).isEqualTo("1+2,3,4,5");
        assertThat(bench.propose("a").isDone()).isTrue();
        assertThat(bench.read().isDone()).isTrue();
        bench.pass(3 * Bench.ELECTION_MAX_MS);
        assertThat(bench.status().role()).as("though no learner answers").isEqualTo(Role.LEADER);
    }

    @Test
    void M4_learnersCountInNoMajority() {
        Bench bench = leader();
        bench.change(now -> now.adding(4, REPLICA).adding(5, REPLICA));
        Answer read = bench.read();
        Answer write = bench.propose("a");
        bench.ack(4, 3);
        bench.ack(5, 3);
        assertThat(read.answers + write.answers).isZero();
        bench.pass(Bench.ELECTION_MAX_MS / 2);
        bench.ack(4, 3);
        bench.ack(5, 3);
        bench.pass(Bench.ELECTION_MAX_MS / 2);
        assertThat(bench.status().role()).isEqualTo(Role.FOLLOWER);
        List<Sent> asked = bench.pass(Bench.ELECTION_MAX_MS);
        assertThat(asked).extracting(Sent::to).containsExactly(2, 3);
        bench.receive(4, new PreVoteReply(2, true));
        assertThat(bench.status().role()).isEqualTo(Role.PRE_CANDIDATE);
    }

    /**
     * A learner still grants votes, because the candidate may know that the learner has been promoted and may need its
     * vote.
     */
    @Test
    void M4_aLearnerDoesNotStandForElection() {
        Members members = new Members(
                Members.of(List.of(2, 3)).voters(),
                List.of(),
                Members.of(List.of(1)).voters());
        Bench bench = new Bench(3).log(1).log(members).term(1, 0).start();
        bench.receive(2, append(1, 2, 1, List.of(), 2));
        assertThat(bench.pass(10 * Bench.ELECTION_MAX_MS)).isEmpty();
        assertThat(bench.receive(2, new TimeoutNow(1, 2, 2))).isEmpty();
        assertThat(one(RequestVoteReply.class, bench.receive(2, new RequestVote(2, 2, 2, 1, false)))
                        .voteGranted())
                .isTrue();
    }

    @Test
    void M4_leadershipIsNotHandedToALearner() {
        Bench bench = leader();
        bench.change(now -> now.adding(4, REPLICA));
        bench.ack(2, 2);
        bench.ack(4, 2);
        bench.turn.transferLeadership(Bench.GROUP, 4, bench.nowMs);
        assertThat(bench.propose("a").failure).as("nothing is handed over").isNull();
        assertThat(only(TimeoutNow.class, bench.sent)).isEmpty();
    }

    /**
     * Regression test for a simulator finding: the leader and an empty replica were both voters, and neither could
     * elect the other.
     */
    @Test
    void M5_noReplicaVotesThatHasNotHeardThatItIsAMember() {
        Bench bench = leader();
        bench.change(now -> now.adding(4, REPLICA));
        bench.ack(2, 2);
        assertThat(bench.change(now -> now.promoting(4)).failure).isEqualTo(CompletionCallback.Failure.TOO_BUSY);
        bench.ack(4, 1);
        assertThat(bench.change(now -> now.promoting(4)).failure).isEqualTo(CompletionCallback.Failure.TOO_BUSY);
        bench.ack(4, 2);
        assertThat(bench.change(now -> now.promoting(4)).failure).isNull();
    }

    // --- removing the leader ---

    @Test
    void M5_aRemovedLeaderLeadsUntilThatIsCommittedAndDoesNotCountItself() {
        Bench bench = leader();
        Answer answer = bench.change(now -> now.removing(1));
        assertThat(bench.members()).isEqualTo("1,2,3>2,3");
        bench.ack(2, 2);
        assertThat(answer.answers).as("of 2 and 3 one is not enough").isZero();
        bench.ack(3, 2);
        assertThat(answer.isDone()).isTrue();
        assertThat(bench.members()).isEqualTo("2,3");
        bench.ack(2, 3);
        assertThat(bench.status().role()).isEqualTo(Role.LEADER);
        assertThat(bench.status().commitIndex()).isEqualTo(2);
        assertThat(only(TimeoutNow.class, bench.sent)).isEmpty();
        bench.ack(3, 3);
        assertThat(bench.status().commitIndex()).isEqualTo(3);
        bench.turn();
        assertThat(only(TimeoutNow.class, bench.sent)).containsExactly(new TimeoutNow(1, 1, 3));
        bench.turn();
        assertThat(bench.status().role()).isEqualTo(Role.FOLLOWER);
        int sent = bench.sent.size();
        bench.pass(10 * Bench.ELECTION_MAX_MS);
        assertThat(bench.sent).as("it disturbs nobody").hasSize(sent);
    }

    /** A voter whose removal is uncommitted may be the only one that has all entries (thesis §4.2.2). */
    @Test
    void M5_whoIsRemovedByAnEntryThatIsNotCommittedMayStillBeElected() {
        Members first = Members.of(List.of(1, 2, 3));
        Members half = joined(first, first.removing(1));
        Bench bench =
                new Bench(3).log(1).log(half).log(half.settled()).term(1, 0).start();
        bench.pass(Bench.ELECTION_MIN_MS);
        bench.receive(2, new PreVoteReply(2, true));
        assertThat(bench.status().role()).as("itself and one of two others").isEqualTo(Role.PRE_CANDIDATE);
        bench.receive(3, new PreVoteReply(2, true));
        bench.receive(2, new RequestVoteReply(2, true));
        bench.receive(3, new RequestVoteReply(2, true));
        assertThat(bench.status().role()).isEqualTo(Role.LEADER);
        bench.ack(2, 4);
        bench.ack(3, 4);
        bench.turn();
        bench.turn();
        assertThat(bench.status().role()).isEqualTo(Role.FOLLOWER);
    }

    // --- replica identity ---

    /** Node 1 was wiped, so it has lost its votes and may have fewer entries than it had acknowledged. */
    @Test
    void D11_M6_anotherReplicaOfANodeCountsOnlyWhenTheMembersNameIt() {
        Bench bench = new Bench(3).joining(REPLICA).start();
        AppendEntriesReply reply = one(AppendEntriesReply.class, bench.receive(2, append(4, 0, 0, entries(1, 4), 1)));
        assertThat(reply.success()).isTrue();
        assertThat(reply.counts()).isFalse();
        Members first = Members.of(List.of(1, 2, 3));
        bench.receive(2, append(4, 1, 4, List.of(Entry.members(2, 4, first)), 2));
        bench.nowMs += Bench.ELECTION_MAX_MS;
        assertThat(one(PreVoteReply.class, bench.receive(3, new PreVote(5, 3, 9, 4)))
                        .voteGranted())
                .as("they mean the replica that is gone")
                .isFalse();
        assertThat(one(RequestVoteReply.class, bench.receive(3, new RequestVote(5, 3, 9, 4, false)))
                        .voteGranted())
                .isFalse();
        assertThat(only(PreVote.class, bench.pass(10 * Bench.ELECTION_MAX_MS))).isEmpty();
        assertThat(bench.recency().isWhole()).isFalse();

        Members without = joined(first, first.removing(1));
        List<Entry> again = List.of(
                Entry.members(3, 5, without),
                Entry.members(4, 5, without.settled()),
                Entry.members(5, 5, without.settled().adding(1, REPLICA)));
        reply = one(AppendEntriesReply.class, bench.receive(2, append(5, 2, 4, again, 5)));
        assertThat(reply.counts()).isTrue();
        assertThat(bench.recency().isWhole()).isTrue();
        bench.nowMs += Bench.ELECTION_MAX_MS;
        assertThat(one(RequestVoteReply.class, bench.receive(3, new RequestVote(6, 3, 9, 5, false)))
                        .voteGranted())
                .isTrue();
    }

    @Test
    void M6_aNodeHasOneReplicaAtATime() {
        Members first = Members.of(List.of(1, 2, 3));
        assertThatThrownBy(() -> first.adding(3, REPLICA)).hasMessage("node 3 is a member already");
        assertThatThrownBy(() -> first.towards(first.removing(3).adding(3, REPLICA)))
                .hasMessage("node 3 has to be removed first, and added when that is done");
        assertThat(first.towards(first.removing(3).adding(3, 0)))
                .as("the same one may become a learner")
                .hasToString("1,2,3>1,2+3");
        assertThatThrownBy(() -> first.promoting(3)).hasMessage("node 3 is no learner");
        assertThatThrownBy(() -> first.removing(4)).hasMessage("node 4 is no member");
        assertThatThrownBy(() -> Members.of(List.of(1)).removing(1)).hasMessage("node 1 is the last voter");
    }

    /** A delayed reply from the node's previous replica must not make its replacement count toward the quorum. */
    @Test
    void D11_aLateAnswerOfALostReplicaDoesNotMakeTheNewOneCount() {
        Bench bench = leader();
        bench.pass(Bench.HEARTBEAT_MS);
        long early = bench.lastRound();
        bench.pass(Bench.HEARTBEAT_MS);
        Answer answer = bench.propose("a");
        bench.receive(2, new AppendEntriesReply(1, true, 2, 0, 0, bench.lastRound(), false, 300));
        bench.ack(2, 1, early);
        assertThat(answer.answers).isZero();
        bench.ack(3, 2);
        assertThat(answer.isDone()).isTrue();
    }

    // --- membership in the log and in the applied state ---

    @Test
    void M8_aChangeThatIsCutOffWithTheLogsEndNeverWas() {
        Bench bench = new Bench(3).start();
        Members first = Members.of(List.of(1, 2, 3));
        Members half = joined(first, first.removing(1));
        bench.receive(2, append(1, 0, 0, List.of(Entry.members(1, 1, half), Entry.members(2, 1, half.settled())), 0));
        assertThat(bench.members()).isEqualTo("2,3");
        bench.receive(2, append(2, 1, 1, entries(2, 2), 0));
        assertThat(bench.members()).isEqualTo("1,2,3>2,3");
        bench.receive(2, append(3, 0, 0, entries(1, 3), 0));
        assertThat(bench.members()).isEqualTo("1,2,3");
    }

    @Test
    void M8_membersOutliveTheLogThatNamesThem() {
        Bench bench = new Bench(1, RaftConfig.Limits.DEFAULT.withSnapshots(3, 1 << 20, 1)).start();
        bench.pass(Bench.ELECTION_MIN_MS);
        bench.change(now -> now.adding(2, REPLICA));
        for (int i = 0; i < 10; i++) {
            bench.propose("c" + i);
        }
        bench.turn();
        assertThat(bench.savedStart().index()).isGreaterThan(2);
        bench.start();
        assertThat(bench.members()).isEqualTo("1+2");
        assertThat(bench.status().members().learners()).containsExactly(new Members.Member(2, REPLICA));
    }

    @Test
    void M8_aSnapshotBringsTheMembers() {
        Bench bench = new Bench(3)
                .log(1, 1)
                .log(Members.of(List.of(1, 2)).adding(9, 1))
                .term(1, 0)
                .start();
        assertThat(bench.members()).isEqualTo("1,2+9");
        bench.inSnapshot = Members.of(List.of(1, 2, 3, 4));
        assertThat(one(AppendEntriesReply.class, bench.receive(2, snapshot())).success())
                .isTrue();
        assertThat(bench.members()).isEqualTo("1,2,3,4");
        bench.start();
        assertThat(bench.members()).isEqualTo("1,2,3,4");
    }

    /** Returns a single-chunk snapshot whose last included entry has index 8 and term 2. */
    private static InstallSnapshot snapshot() {
        CRC32C digest = new CRC32C();
        digest.update('x');
        return new InstallSnapshot(3, 2, 8, 2, 1, 0, new byte[] {'x'}, true, (int) digest.getValue(), 1);
    }

    /**
     * A committed configuration entry that follows the snapshot arrives in the same event-loop iteration as the
     * snapshot.
     */
    @Test
    void M8_aSnapshotDoesNotHideTheMembersBehindIt() {
        Bench bench = new Bench(3).start();
        bench.inSnapshot = Members.of(List.of(1, 2, 3));
        Members next = bench.inSnapshot.adding(4, REPLICA);
        bench.hold().receive(2, snapshot());
        bench.receive(2, append(3, 8, 2, List.of(Entry.members(9, 3, next)), 9));
        bench.go().turn();
        assertThat(bench.members()).isEqualTo("1,2,3+4");
        assertThat(bench.kept).isEqualTo(next);
    }

    /**
     * The node restarts with different configured voters, because it has learned of a membership change that is not in
     * this replica's log yet. The stored membership takes precedence.
     */
    @Test
    void M8_whoBeganTheGroupIsAskedOfTheNodeOnlyOnce() {
        Bench bench = new Bench(3).start();
        bench.receive(2, append(1, 0, 0, entries(1, 1), 1));
        assertThat(bench.kept).isEqualTo(Members.of(List.of(1, 2, 3)));
        bench.voters(5).start();
        assertThat(bench.members()).isEqualTo("1,2,3");
    }

    @Test
    void M9_whatAnIsolatedLeaderIsAskedNeverTakesEffect() {
        Bench bench = leader();
        Answer answer = bench.change(now -> now.removing(2).removing(3));
        assertThat(bench.members()).isEqualTo("1,2,3>1");
        bench.pass(Bench.ELECTION_MAX_MS);
        assertThat(bench.status().role()).isEqualTo(Role.FOLLOWER);
        assertThat(answer.failure).isEqualTo(CompletionCallback.Failure.LOST_LEADERSHIP);
        bench.pass(10 * Bench.ELECTION_MAX_MS);
        assertThat(bench.status().currentTerm())
                .as("alone it is no majority of the old ones")
                .isEqualTo(1);
        bench.receive(2, append(2, 1, 1, entries(2, 2), 2));
        assertThat(bench.members()).isEqualTo("1,2,3");
    }

    @Test
    void M10_theCoreSaysWhatAChangePutsAtRisk() {
        Bench bench = leader();
        assertThat(risks(bench, now -> now.removing(3))).containsExactly(MembershipRisk.FEW);
        bench.change(now -> now.adding(4, 1).adding(5, 1).adding(6, 1));
        bench.ack(2, 2);
        assertThat(risks(bench, now -> now.promoting(4))).containsExactly(MembershipRisk.BEHIND);
        for (int learner = 4; learner <= 6; learner++) {
            bench.ack(learner, 2);
        }
        assertThat(risks(bench, now -> now.promoting(4))).isEmpty();
        assertThat(risks(
                        bench,
                        now -> now.promoting(4)
                                .promoting(5)
                                .promoting(6)
                                .removing(1)
                                .removing(2)
                                .removing(3)))
                .containsExactly(MembershipRisk.ALL_NEW);
        bench.pass(Bench.ELECTION_MAX_MS / 2);
        bench.ack(2, 2);
        bench.pass(Bench.ELECTION_MAX_MS / 2);
        assertThat(risks(bench, now -> now.promoting(4).promoting(5).removing(2).removing(3)))
                .as("4 and 5 are silent")
                .containsExactly(MembershipRisk.SILENT);
        assertThat(new Bench(3).start().turn.risks(Bench.GROUP, now -> now.removing(3), 0))
                .isEmpty();
    }

    private static Iterable<MembershipRisk> risks(Bench bench, UnaryOperator<Members> change) {
        return bench.turn.risks(Bench.GROUP, change, bench.nowMs);
    }

    @Test
    void membersAreTheSameAfterTheirWayThroughBytes() {
        Members members = new Members(
                List.of(new Members.Member(3, -1), new Members.Member(1, 0)),
                Members.of(List.of(1, 2)).voters(),
                List.of(new Members.Member(9, Long.MAX_VALUE)));
        assertThat(Members.of(members.toBytes())).isEqualTo(members).hasToString("1,2>1,3+9");
        assertThat(Members.of(Members.UNKNOWN.toBytes())).isEqualTo(Members.UNKNOWN);
        byte[] bytes = members.toBytes();
        for (int length = 0; length < bytes.length; length++) {
            byte[] cut = Arrays.copyOf(bytes, length);
            assertThatThrownBy(() -> Members.of(cut)).isInstanceOf(IllegalArgumentException.class);
        }
    }
}
