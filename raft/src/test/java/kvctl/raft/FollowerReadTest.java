package kvctl.raft;

import static kvctl.raft.Bench.append;
import static kvctl.raft.Bench.entries;
import static kvctl.raft.Bench.one;
import static kvctl.raft.Bench.only;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.Stream;
import kvctl.raft.Bench.Answer;
import kvctl.raft.Bench.Sent;
import kvctl.raft.Message.AppendEntries;
import kvctl.raft.Message.InstallSnapshot;
import kvctl.raft.Message.ReadIndex;
import kvctl.raft.Message.ReadIndexReply;
import kvctl.raft.Message.RequestVote;
import org.junit.jupiter.api.Test;

/**
 * Tests linearizable follower reads, which obtain a read index from the leader (thesis §6.4; HAZARDS C2, C3, C4, C11).
 */
class FollowerReadTest {
    /** Returns a replica that follows node 2 in term 1 and has applied two entries. */
    private static Bench follower() {
        Bench bench = new Bench(3).start();
        bench.receive(2, append(1, 0, 0, entries(1, 1, 1), 2));
        return bench;
    }

    private static ReadIndex question(Bench bench) {
        List<ReadIndex> asked = only(ReadIndex.class, bench.sent);
        return asked.get(asked.size() - 1);
    }

    private static void reply(Bench bench, long token, long readIndex) {
        bench.receive(2, new ReadIndexReply(1, token, readIndex));
    }

    @Test
    void C4_aFollowerServesWhatItHasAppliedUpToTheLeadersReadIndex() {
        Bench bench = follower();
        Answer read = bench.readHere();
        assertThat(read.answers).isZero();
        assertThat(bench.sent.get(bench.sent.size() - 1).to()).isEqualTo(2);
        reply(bench, question(bench).token(), 3);
        assertThat(read.answers).as("it has applied 2").isZero();
        assertThat(bench.turn.nextDeadlineMs()).as("when it gives up").isGreaterThan(bench.nowMs);
        bench.receive(2, append(1, 2, 1, entries(3, 1), 2));
        assertThat(read.answers)
                .as("3 is here, and not committed as far as it knows")
                .isZero();
        bench.receive(2, append(1, 3, 1, List.of(), 3));
        assertThat(read.index).isEqualTo(3);
    }

    @Test
    void aLeaderNeedsNobodyToAsk() {
        Bench bench = new Bench(3).start().lead();
        bench.ack(2, 1);
        Answer read = bench.readHere();
        bench.ack(2, 1);
        assertThat(read.isDone()).isTrue();
        assertThat(only(ReadIndex.class, bench.sent)).isEmpty();
    }

    /**
     * Reads that arrive together share one ReadIndex request. A reply covers only the reads that arrived before its
     * request was first sent.
     */
    @Test
    void C2_anAnswerIsForThoseWhoCameBeforeTheQuestion() {
        Bench bench = follower();
        bench.hold();
        Answer one = bench.readHere();
        Answer two = bench.readHere();
        bench.go().turn();
        long first = question(bench).token();
        Answer late = bench.readHere();
        long second = question(bench).token();
        assertThat(second).isGreaterThan(first);
        assertThat(only(ReadIndex.class, bench.sent)).hasSize(2);
        reply(bench, first, 2);
        assertThat(one.isDone() && two.isDone()).isTrue();
        assertThat(late.answers).isZero();
        Answer latest = bench.readHere();
        reply(bench, second, 2);
        assertThat(late.isDone()).isTrue();
        assertThat(latest.answers).isZero();
    }

    /** Only the newest ReadIndex request is retransmitted, because its reply also covers all earlier requests. */
    @Test
    void aQuestionWithoutAnAnswerIsAskedAgainOnTheBeat() {
        Bench bench = follower();
        Answer one = bench.readHere();
        Answer two = bench.readHere();
        ReadIndex asked = question(bench);
        assertThat(only(ReadIndex.class, bench.turn())).isEmpty();
        assertThat(bench.turn.nextDeadlineMs()).isEqualTo(bench.nowMs + Bench.HEARTBEAT_MS);
        assertThat(one(ReadIndex.class, bench.pass(Bench.HEARTBEAT_MS))).isEqualTo(asked);
        reply(bench, asked.token(), 2);
        assertThat(one.isDone() && two.isDone()).isTrue();
        assertThat(only(ReadIndex.class, bench.pass(Bench.HEARTBEAT_MS))).isEmpty();
    }

    /** A reply to a ReadIndex request from before a restart says nothing about the current state. */
    @Test
    void C2_anAnswerToAnotherProcessesQuestionConfirmsNothing() {
        Bench bench = follower();
        Answer read = bench.readHere();
        long token = question(bench).token();
        reply(bench, token - 1, 2);
        reply(bench, token + 1, 2);
        bench.receive(2, new ReadIndexReply(0, token, 2));
        assertThat(read.answers).isZero();
        reply(bench, token, 2);
        assertThat(read.isDone()).isTrue();
    }

    /**
     * A retransmitted ReadIndex request has the same token, but only a heartbeat round that started after its arrival
     * may confirm it.
     */
    @Test
    void C2_theLeaderBeginsARoundForEachQuestion() {
        Bench bench = new Bench(3).start().lead();
        bench.ack(2, 1);
        long before = bench.lastRound();
        List<Sent> round = bench.receive(3, new ReadIndex(1, 77));
        assertThat(only(AppendEntries.class, round)).hasSize(2);
        assertThat(only(ReadIndexReply.class, bench.ack(2, 1, before))).isEmpty();
        assertThat(one(ReadIndexReply.class, bench.ack(2, 1))).isEqualTo(new ReadIndexReply(1, 77, 1));
        long answered = bench.lastRound();
        bench.receive(3, new ReadIndex(1, 77));
        assertThat(only(ReadIndexReply.class, bench.ack(2, 1, answered))).isEmpty();
        assertThat(only(ReadIndexReply.class, bench.ack(2, 1))).hasSize(1);
    }

    @Test
    void C1_aNewLeaderAnswersOnlyWhenItsFirstEntryIsCommitted() {
        Bench bench = new Bench(3).log(1).term(1, 0).start().lead();
        bench.receive(3, new ReadIndex(2, 77));
        bench.ack(2, 1);
        bench.pass(Bench.HEARTBEAT_MS);
        assertThat(only(ReadIndexReply.class, bench.ack(2, 1))).isEmpty();
        bench.ack(2, 2);
        bench.turn();
        assertThat(one(ReadIndexReply.class, bench.ack(2, 2)).readIndex()).isEqualTo(2);
    }

    @Test
    void onlyTheLeaderOfTheTermAnswers() {
        Bench leader = new Bench(3).start().lead();
        leader.ack(2, 1);
        assertThat(leader.receive(3, new ReadIndex(0, 77))).isEmpty();
        assertThat(follower().receive(3, new ReadIndex(1, 77))).isEmpty();
    }

    @Test
    void C3_readsEndWithTheTermAndWithTheLeader() {
        Bench term = follower();
        Answer asked = term.readHere();
        long token = question(term).token();
        term.receive(3, append(2, 2, 1, List.of(), 2));
        assertThat(asked.failure).isEqualTo(CompletionCallback.Failure.TOO_OLD);
        term.receive(2, new ReadIndexReply(1, token, 2));
        assertThat(asked.answers).isEqualTo(1);

        Bench silence = follower();
        Answer waiting = silence.readHere();
        silence.pass(Bench.ELECTION_MIN_MS);
        assertThat(waiting.failure).as("it stands for election").isEqualTo(CompletionCallback.Failure.TOO_OLD);
        assertThat(silence.readHere().failure).as("no leader is known").isEqualTo(CompletionCallback.Failure.TOO_OLD);
    }

    /** The follower's ReadIndex requests are lost, while the leader's heartbeats still arrive. */
    @Test
    void C11_aReadWithoutAnAnswerFailsAfterAnElectionTimeout() {
        Bench bench = follower();
        Answer read = bench.readHere();
        long endMs = bench.nowMs + Bench.ELECTION_MAX_MS;
        while (bench.nowMs < endMs) {
            assertThat(read.answers).isZero();
            bench.pass(Bench.HEARTBEAT_MS);
            bench.receive(2, append(1, 2, 1, List.of(), 2));
        }
        assertThat(read.failure).isEqualTo(CompletionCallback.Failure.TOO_OLD);
    }

    @Test
    void C11_whoReceivesASnapshotSendsReadersElsewhere() {
        Bench bench = follower();
        bench.receive(2, new InstallSnapshot(1, 2, 9, 1, 1, 0, new byte[] {'x'}, false, 0, 5));
        assertThat(bench.readHere().failure).isEqualTo(CompletionCallback.Failure.TOO_OLD);
    }

    @Test
    void C11_aSnapshotThatIsNotNeededAnyMoreKeepsNoReadersAway() {
        Bench bench = follower();
        bench.receive(2, new InstallSnapshot(1, 2, 3, 1, 1, 0, new byte[] {'x'}, false, 0, 5));
        bench.receive(2, append(1, 2, 1, entries(3, 1), 3));
        assertThat(bench.readHere().answers).as("it asks the leader").isZero();
    }

    @Test
    void C11_waitingReadsAreBoundedHereAndAtTheLeader() {
        RaftConfig.Limits d = RaftConfig.Limits.DEFAULT;
        RaftConfig.Limits two = new RaftConfig.Limits(
                d.messageBytes(),
                d.inflightMessages(),
                d.inflightBytes(),
                d.uncommittedBytes(),
                2,
                d.applyBytes(),
                d.snapshotEntries(),
                d.snapshotBytes(),
                d.keptEntries(),
                d.chunkBytes());
        Bench follower = new Bench(3, two).start();
        follower.receive(2, append(1, 0, 0, entries(1, 1, 1), 2));
        Answer first = follower.readHere();
        follower.readHere();
        assertThat(follower.readHere().failure).isEqualTo(CompletionCallback.Failure.TOO_BUSY);
        reply(follower, question(follower).token(), 2);
        assertThat(first.isDone()).isTrue();
        assertThat(follower.readHere().answers).isZero();

        Bench leader = new Bench(3, two).start().lead();
        leader.ack(2, 1);
        for (int token = 1; token <= 5; token++) {
            leader.receive(3, new ReadIndex(1, token));
        }
        assertThat(only(ReadIndexReply.class, leader.ack(2, 1))).hasSize(2);
        assertThat(Stream.generate(Answer::new)
                        .limit(5)
                        .filter(read -> leader.turn.readUnderLease(Bench.GROUP, read, leader.nowMs)))
                .as("under the lease, in one turn")
                .hasSize(2);
    }

    @Test
    void A9_aStoppingNodeAnswersItsReaders() {
        Bench bench = follower();
        Answer read = bench.readHere();
        bench.turn.stop();
        assertThat(read.failure).isEqualTo(CompletionCallback.Failure.TOO_OLD);
        assertThat(read.answers).isEqualTo(1);
    }

    /** A ReadIndex request carries the current term, so that term must be durable before the request is sent. */
    @Test
    void R1_aQuestionInANewTermWaitsForTheDisk() {
        Bench bench = new Bench(3).start();
        bench.hold();
        bench.receive(2, append(4, 0, 0, entries(1, 4), 1));
        Answer read = bench.readHere();
        bench.go().turn();
        assertThat(read.answers).isZero();
        assertThat(bench.order)
                .filteredOn(done -> !(done instanceof Message.AppendEntriesReply))
                .hasSize(2)
                .element(1)
                .isInstanceOf(ReadIndex.class);
    }

    /** Granting a vote moves the follower to a new term that has no leader yet, so its pending reads fail. */
    @Test
    void C3_aVoteEndsWhatWasAskedOfTheLeaderBefore() {
        Bench bench = follower();
        Answer read = bench.readHere();
        bench.receive(3, new RequestVote(2, 3, 2, 1, true));
        assertThat(read.failure).isEqualTo(CompletionCallback.Failure.TOO_OLD);
    }
}
