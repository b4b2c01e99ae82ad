package kvctl.raft;

import static kvctl.raft.Bench.append;
import static kvctl.raft.Bench.entries;
import static kvctl.raft.Bench.one;
import static kvctl.raft.Bench.only;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import kvctl.raft.Bench.Answer;
import kvctl.raft.Message.AppendEntriesReply;
import kvctl.raft.Message.PreVote;
import kvctl.raft.Message.PreVoteReply;
import kvctl.raft.Message.ReadIndexReply;
import kvctl.raft.Message.RequestVote;
import kvctl.raft.Message.RequestVoteReply;
import kvctl.raft.Message.TimeoutNow;
import org.junit.jupiter.api.Test;

/**
 * Tests the features that depend on clocks: leader leases (thesis §6.4.1) and staleness bounds (HAZARDS C4, C6, C7,
 * C10, R14). It also covers leader-acknowledged writes.
 */
class LeaseTest {
    /** The lease duration: the 300 ms election timeout minus 10% for clock drift and 2 ms for rounding. */
    private static final long LEASE_MS = 268;

    private static Bench leader() {
        Bench bench = new Bench(3).start().lead();
        bench.ack(2, 1);
        bench.pass(Bench.HEARTBEAT_MS);
        bench.ack(2, 1);
        return bench;
    }

    @Test
    void C6_aLeaseRunsFromWhenTheAnsweredRoundWasBegun() {
        Bench bench = leader();
        assertThat(bench.readsUnderLease()).isTrue();
        bench.pass(Bench.HEARTBEAT_MS);
        long begunMs = bench.nowMs;
        bench.nowMs += 40;
        bench.ack(2, 1);
        bench.nowMs = begunMs + LEASE_MS;
        assertThat(bench.readsUnderLease()).isTrue();
        bench.nowMs++;
        assertThat(bench.readsUnderLease())
                .as("270 ms may be 300 by another clock")
                .isFalse();
    }

    @Test
    void C6_answersOfAMinorityGiveNoLease() {
        Bench bench = new Bench(5).start().lead();
        bench.ack(2, 1);
        bench.ack(3, 1);
        bench.pass(Bench.HEARTBEAT_MS);
        bench.ack(3, 1);
        assertThat(bench.readsUnderLease()).as("of the round before").isTrue();
        bench.nowMs += LEASE_MS;
        bench.ack(3, 1);
        assertThat(bench.readsUnderLease()).isFalse();
    }

    @Test
    void R3_thereIsNoLeaseBeforeTheTermsFirstEntryIsCommitted() {
        Bench bench = new Bench(3).log(1).term(1, 0).start().lead();
        bench.ack(2, 1);
        assertThat(bench.readsUnderLease()).isFalse();
        bench.ack(2, 2);
        assertThat(bench.readsUnderLease()).isTrue();
    }

    /**
     * Nodes may have different election timeouts. The follower that would vote soonest determines the length of the
     * lease.
     */
    @Test
    void C6_aLeaseIsAsLongAsAllWhoAnswerRefuseVotes() {
        Bench bench = leader();
        bench.pass(Bench.HEARTBEAT_MS);
        bench.ack(2, 1);
        bench.receive(3, new AppendEntriesReply(1, true, 1, 0, 0, bench.lastRound(), true, 100));
        bench.nowMs += 80;
        assertThat(bench.readsUnderLease()).isTrue();
        bench.nowMs += 20;
        assertThat(bench.readsUnderLease()).isFalse();
    }

    /** A delayed TimeoutNow can start an election much later, even while followers still hear from this leader (C7). */
    @Test
    void R14_C7_whoHasSentTimeoutNowHasNoLeaseInThatTerm() {
        Bench bench = leader();
        bench.turn.transferLeadership(Bench.GROUP, 2, bench.nowMs);
        assertThat(bench.readsUnderLease()).as("not sent yet").isTrue();
        assertThat(only(TimeoutNow.class, bench.turn())).hasSize(1);
        assertThat(bench.readsUnderLease()).isFalse();
        for (int i = 0; i < 30; i++) {
            bench.pass(Bench.HEARTBEAT_MS);
            bench.ack(2, 1);
            bench.ack(3, 1);
        }
        assertThat(bench.propose("x").failure).as("the transfer was given up").isNull();
        assertThat(bench.readsUnderLease()).isFalse();
        bench.receive(3, new PreVoteReply(7, false));
        bench.lead();
        bench.ack(2, bench.status().lastLogIndex());
        assertThat(bench.readsUnderLease()).as("in another term").isTrue();
    }

    /** The timer clock excludes process pauses, but the lease must include them. */
    @Test
    void C7_timeThatWasNotCountedEndsALease() {
        Bench bench = leader();
        bench.turn.skip(LEASE_MS + 1);
        assertThat(bench.readsUnderLease()).isFalse();
        bench.pass(Bench.HEARTBEAT_MS);
        bench.ack(2, 1);
        assertThat(bench.readsUnderLease()).as("after a new round").isTrue();
    }

    @Test
    void C3_aLeaseEndsWithTheTerm() {
        Bench bench = leader();
        bench.receive(3, new PreVoteReply(7, false));
        assertThat(bench.readsUnderLease()).isFalse();
    }

    // --- the basis of the lease: a replica that recently heard from the leader does not vote ---

    /** A restarted replica cannot know whether it heard from a leader just before the restart. */
    @Test
    void C6_aRestartedReplicaRefusesVotesForAShortestElectionTimeout() {
        for (long term : new long[] {0, 1}) {
            Bench bench = new Bench(3).term(term, 0).started();
            PreVoteReply reply = one(PreVoteReply.class, bench.receive(3, new PreVote(term + 1, 3, 0, 0)));
            assertThat(reply.voteGranted())
                    .as("in term 0 it has answered no leader")
                    .isEqualTo(term == 0);
            List<Bench.Sent> vote = bench.receive(3, new RequestVote(term + 1, 3, 0, 0, false));
            assertThat(only(RequestVoteReply.class, vote)).hasSize(term == 0 ? 1 : 0);
            assertThat(bench.status().currentTerm()).isEqualTo(1);
        }
        Bench later = new Bench(3).term(1, 0).started();
        later.nowMs += Bench.ELECTION_MIN_MS - 1;
        assertThat(only(RequestVoteReply.class, later.receive(3, new RequestVote(2, 3, 0, 0, false))))
                .isEmpty();
        later.nowMs++;
        later.hold();
        later.receive(3, new RequestVote(2, 3, 0, 0, false));
        assertThat(one(RequestVoteReply.class, later.go().turn()).voteGranted()).isTrue();
    }

    /**
     * A higher term from another node clears the known leader, but does not end the period in which the replica refuses
     * to vote.
     */
    @Test
    void C6_whoHeardALeaderRefusesVotesInNewerTermsToo() {
        Bench bench = new Bench(3).start();
        bench.receive(2, append(1, 0, 0, entries(1, 1), 1));
        bench.receive(3, new AppendEntriesReply(5, false, 0, 0, 0, 0, true, 300));
        assertThat(bench.status().currentTerm()).isEqualTo(5);
        assertThat(bench.receive(3, new RequestVote(6, 3, 1, 1, false))).isEmpty();
        bench.nowMs += Bench.ELECTION_MIN_MS - 1;
        assertThat(bench.receive(3, new RequestVote(6, 3, 1, 1, false))).isEmpty();
    }

    // --- staleness bounds ---

    /**
     * The age of the data is measured from when the ReadIndex request was sent, not from the reply, and assumes the
     * fastest permitted clock.
     */
    @Test
    void C10_aFollowerKnowsHowOldItsDataIsAsOfItsLastQuestion() {
        Bench bench = new Bench(3).start();
        assertThat(bench.recency()).isEqualTo(new ReadFreshness(-1, Long.MAX_VALUE, true));
        bench.receive(2, append(1, 0, 0, entries(1, 1, 1), 2));
        bench.nowMs += 7;
        assertThat(bench.recency())
                .as("hearing the leader is no proof that it leads")
                .isEqualTo(new ReadFreshness(7, Long.MAX_VALUE, true));
        Answer read = bench.readHere();
        long askedMs = bench.nowMs;
        bench.nowMs += 20;
        Message.ReadIndex question = only(Message.ReadIndex.class, bench.sent).get(0);
        bench.receive(2, new ReadIndexReply(1, question.token(), 3));
        assertThat(bench.recency().ageMs()).as("3 is not applied").isEqualTo(Long.MAX_VALUE);
        bench.receive(2, append(1, 2, 1, entries(3, 1), 3));
        assertThat(read.isDone()).isTrue();
        bench.nowMs = askedMs + 90;
        assertThat(bench.recency().ageMs()).isEqualTo(102);
        bench.turn.skip(900);
        assertThat(bench.recency()).isEqualTo(new ReadFreshness(970, 1102, true));
    }

    @Test
    void C10_aLeaderKnowsHowOldItsDataIsAsOfItsLastAnsweredRound() {
        Bench bench = leader();
        bench.nowMs += 90;
        assertThat(bench.recency()).isEqualTo(new ReadFreshness(90, 102, true));
    }

    /** After a restart, previously applied entries are still in the log but may be missing from the state machine. */
    @Test
    void C4_aRestartedReplicaSaysThatItMayLackWhatItHad() {
        Bench bench = new Bench(3).log(1, 1, 1).term(1, 0).start();
        assertThat(bench.recency().isWhole()).isFalse();
        bench.receive(2, append(1, 2, 1, List.of(), 2));
        assertThat(bench.recency().isWhole()).isFalse();
        bench.receive(2, append(1, 3, 1, List.of(), 3));
        assertThat(bench.recency().isWhole()).isTrue();

        Bench overwritten = new Bench(3).log(1, 1, 1).term(1, 0).start();
        overwritten.receive(2, append(2, 2, 1, entries(3, 2, 2), 2));
        assertThat(overwritten.recency().isWhole())
                .as("the third was not committed, so it was not applied")
                .isTrue();

        Bench forgetful = new Bench(3).term(3, 2).forgetful().start();
        assertThat(forgetful.recency().isWhole()).isFalse();
    }

    // --- writes acknowledged by the leader alone ---

    @Test
    void anAcceptedCommandIsOnTheLeadersDiskAndGoesOnLikeOthers() {
        Bench bench = leader();
        Answer accepted = bench.accept("x");
        assertThat(accepted.index).isEqualTo(2);
        assertThat(accepted.reply).as("the term").isEqualTo(1L);
        assertThat(bench.savedTerms()).containsExactly(1L, 1L);
        Answer proposed = bench.propose("y");
        assertThat(bench.machine.applied).isEmpty();
        bench.ack(2, 3);
        assertThat(bench.machine.applied).containsExactly("x", "y");
        assertThat(proposed.reply).isEqualTo("y");
        assertThat(accepted.answers).isEqualTo(1);
    }

    /**
     * A new leader must first apply the entries of earlier terms, because a previous leader may have migrated the shard
     * to another group.
     */
    @Test
    void aNewLeaderAcceptsNothingAloneUntilItKnowsWhatWasDecided() {
        Bench bench = new Bench(3).start().lead();
        Answer early = bench.accept("x");
        assertThat(early.answers).isZero();
        bench.ack(2, 2);
        assertThat(early.reply).isEqualTo("x");
    }

    @Test
    void R16_whoLosesTheLeadershipInThatTurnDoesNotSayAccepted() {
        Bench bench = leader();
        bench.hold();
        Answer accepted = bench.accept("x");
        bench.go().receive(3, new PreVoteReply(7, false));
        assertThat(accepted.failure).isEqualTo(CompletionCallback.Failure.LOST_LEADERSHIP);
        assertThat(bench.accept("y").failure).isEqualTo(CompletionCallback.Failure.NOT_LEADER);
        Bench stopping = leader();
        stopping.hold();
        Answer waiting = stopping.accept("x");
        stopping.turn.stop();
        assertThat(waiting.failure).isEqualTo(CompletionCallback.Failure.STOPPED);
    }
}
