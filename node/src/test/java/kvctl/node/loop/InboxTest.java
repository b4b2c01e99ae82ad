package kvctl.node.loop;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.stream.IntStream;
import kvctl.node.core.PendingRequest;
import kvctl.protocol.Request;
import kvctl.raft.Message;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests the ordering, limits and wake-up behavior of the {@link Inbox}. */
class InboxTest {
    private final Inbox inbox = new Inbox(3, 100, 2, 1000);
    private final List<InboundMessage> mails = new ArrayList<>();
    private final List<PendingRequest> requests = new ArrayList<>();

    private static InboundMessage vote(long term) {
        return new InboundMessage(2, 1, new Message.RequestVoteReply(term, true), null, 5);
    }

    private static InboundMessage append(long term, int bytes) {
        return new InboundMessage(2, 1, new Message.AppendEntries(term, 2, 0, 0, List.of(), 0, 0, 0), null, bytes);
    }

    private static PendingRequest request(int bytes) {
        return new PendingRequest(null, 1, new Request.GetMap(), Long.MAX_VALUE, bytes);
    }

    private List<Long> drainedTerms(int maxCount, long maxBytes) {
        mails.clear();
        requests.clear();
        inbox.drain(mails, requests, maxCount, maxBytes);
        return mails.stream().map(mail -> mail.message().term()).toList();
    }

    @Test
    void A3_votesAndAnswersOvertakeEntries() {
        inbox.offer(List.of(append(1, 10), append(2, 10), vote(3)));
        assertThat(drainedTerms(10, 1000)).containsExactly(3L, 1L, 2L);
    }

    @Test
    void aHeartbeatNeverOvertakesTheEntriesBeforeIt() {
        inbox.offer(List.of(append(1, 90), append(2, 5)));
        assertThat(drainedTerms(10, 1000)).containsExactly(1L, 2L);
    }

    @Test
    void aDrainTakesAboutAsManyBytesAsItIsAllowed() {
        inbox.offer(List.of(append(1, 30), append(2, 30), append(3, 30)));
        assertThat(drainedTerms(10, 40)).containsExactly(1L, 2L);
        assertThat(drainedTerms(10, 40)).containsExactly(3L);
    }

    @Test
    void A10_whatWaitsOfANodeThatWasCutOffIsForgottenAndItsRoomIsFree() {
        InboundMessage other = new InboundMessage(3, 1, new Message.RequestVoteReply(9, true), null, 5);
        inbox.offer(List.of(append(1, 90), append(2, 20), vote(3), other));
        inbox.forget(nodeId -> nodeId == 2);
        inbox.offer(List.of(append(4, 90), append(5, 20)));
        assertThat(drainedTerms(10, 1000)).containsExactly(9L, 4L, 5L);
    }

    @Test
    void A1_everyLaneIsBounded() {
        IntStream.range(0, 10).forEach(i -> inbox.offer(List.of(vote(i), append(i, 60))));
        assertThat(drainedTerms(10, Long.MAX_VALUE)).containsExactly(0L, 1L, 2L, 0L, 1L);
        assertThat(inbox.offer(request(10))).isTrue();
        assertThat(inbox.offer(request(10))).isTrue();
        assertThat(inbox.offer(request(10))).isFalse();
        drainedTerms(10, Long.MAX_VALUE);
        assertThat(requests).hasSize(2);
        assertThat(inbox.offer(request(5000))).as("one big one still fits").isTrue();
        assertThat(inbox.offer(request(1))).isFalse();
    }

    @Test
    void roomComesBackWhenCallsAreTaken() {
        assertThat(inbox.offer(request(900))).isTrue();
        assertThat(inbox.offer(request(900))).isTrue();
        drainedTerms(1, Long.MAX_VALUE);
        assertThat(requests).hasSize(1);
        assertThat(inbox.offer(request(50))).isTrue();
    }

    @Test
    void D3_anInterruptEndsTheWaitAndIsForgotten() {
        Thread.currentThread().interrupt();
        inbox.await(60_000);
        assertThat(Thread.interrupted()).isFalse();
    }

    @Test
    @Timeout(60)
    void theLoopIsWokenOnceForAllThatComesTogether() throws Exception {
        Queue<Runnable> atLast = new ArrayDeque<>();
        inbox.wokenBy(atLast::add);
        Thread loop = new Thread(() -> inbox.await(60_000));
        loop.start();
        while (loop.getState() != Thread.State.TIMED_WAITING) {
            Thread.onSpinWait();
        }
        inbox.offer(List.of(vote(1)));
        inbox.offer(request(10));
        assertThat(loop.getState()).isEqualTo(Thread.State.TIMED_WAITING);
        assertThat(atLast).hasSize(1);
        atLast.remove().run();
        loop.join();
        inbox.offer(request(10));
        assertThat(atLast).as("nobody waits").isEmpty();
    }

    /**
     * Several producer threads add input while the event loop drains it. Each item must arrive exactly once, and in the
     * order in which its producer added it.
     */
    @Test
    @Timeout(600)
    void R17_whatManyThreadsHandOverComesOnceAndInTheirOrder() throws Exception {
        int threads = 4;
        int each = 3_000;
        Inbox wide = new Inbox(Integer.MAX_VALUE, Long.MAX_VALUE, 200, 100_000);
        List<Thread> producers = new ArrayList<>();
        for (int i = 0; i < threads; i++) {
            int from = i;
            producers.add(new Thread(() -> {
                for (int n = 0; n < each; n++) {
                    InboundMessage mail = new InboundMessage(from, 1, new Message.RequestVoteReply(n, true), null, 5);
                    wide.offer(List.of(mail, append(from * 1_000_000L + n, 10)));
                    while (!wide.offer(new PendingRequest(null, from * 1_000_000L + n, new Request.GetMap(), 0, 10))) {
                        Thread.yield();
                    }
                }
            }));
        }
        producers.forEach(Thread::start);
        long[] nextMail = new long[threads];
        long[] nextEntry = new long[threads];
        long[] nextRequest = new long[threads];
        long left = 3L * threads * each;
        while (left > 0) {
            wide.await(10_000);
            mails.clear();
            requests.clear();
            wide.drain(mails, requests, 64, 2_000);
            left -= mails.size() + requests.size();
            for (InboundMessage mail : mails) {
                long term = mail.message().term();
                if (mail.isBulk()) {
                    assertThat(term % 1_000_000).isEqualTo(nextEntry[(int) (term / 1_000_000)]++);
                } else {
                    assertThat(term).isEqualTo(nextMail[mail.from()]++);
                }
            }
            for (PendingRequest pending : requests) {
                assertThat(pending.correlationId() % 1_000_000)
                        .isEqualTo(nextRequest[(int) (pending.correlationId() / 1_000_000)]++);
            }
        }
        for (Thread producer : producers) {
            producer.join();
        }
        assertThat(left).isZero();
        assertThat(nextMail).containsOnly(each);
        assertThat(nextEntry).containsOnly(each);
        assertThat(nextRequest).containsOnly(each);
        assertThat(wide.offer(request(100_000))).as("all room is free again").isTrue();
    }

    @Test
    void aWakeBeforeTheWaitIsNotLost() {
        inbox.wake();
        inbox.await(60_000);
        inbox.offer(List.of(vote(1)));
        inbox.await(60_000);
        assertThat(drainedTerms(10, 100)).containsExactly(1L);
    }
}
