package kvctl.node.loop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import kvctl.node.control.ControlMessage;
import kvctl.node.core.Core;
import kvctl.node.core.PendingRequest;
import kvctl.node.fault.Faults;
import kvctl.node.topology.Topology;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.raft.Message;
import kvctl.storage.MemoryDisk;
import kvctl.storage.Storage;
import kvctl.storage.StorageConfig;
import kvctl.storage.StorageIdentity;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.slf4j.LoggerFactory;

/** Tests the event loop with a single-node cluster and in-memory storage. */
@Timeout(600)
class NodeLoopTest {
    private static final byte[] KEY = {'k'};

    private final Inbox inbox = new Inbox(100, 1 << 20, 100, 1 << 20);
    private final CompletableFuture<Throwable> fatal = new CompletableFuture<>();
    private Storage storage;
    private NodeLoop loop;

    /**
     * Starts the loop as if a busy machine had delayed its first iteration, so that the election timeouts have already
     * elapsed.
     */
    private void start() {
        Topology topology = Topology.parse(
                "t", "cluster: test\nnodes: { n1: }\ngroups: { g1: [n1] }\nnode: { snapshot: { entries: 60 } }");
        storage =
                Storage.openSimulated(new MemoryDisk(), new StorageIdentity("test", "n1", 1), 1, StorageConfig.DEFAULT);
        Core.Ports ports = new Core.Ports(storage, new NoLinks(), new SplittableRandom(1), this::facts);
        Core core = new Core(topology, 1, ports, RealClock.nowMs() - 1_000);
        loop = new NodeLoop(
                inbox,
                core,
                storage,
                new NodeLoop.Links(() -> {}, () -> {}, new Metrics()),
                Faults.off(),
                fatal::complete);
        loop.start("loop");
    }

    private Core.Facts facts() {
        throw new IllegalStateException("a bug");
    }

    /** A transport that fails on any send, because the cluster has no other node. */
    private static final class NoLinks implements Core.Links {
        @Override
        public void send(int groupId, int to, Message message) {
            throw new AssertionError(message);
        }

        @Override
        public void send(int to, ControlMessage note) {
            throw new AssertionError(note);
        }
    }

    private CompletableFuture<Response> ask(Request request) {
        CompletableFuture<Response> answer = new CompletableFuture<>();
        PendingRequest.ResponseSink door = new PendingRequest.ResponseSink() {
            @Override
            public void answer(PendingRequest pending, Response response) {
                assertThat(answer.complete(response)).as("answered once").isTrue();
            }

            @Override
            public boolean isFull() {
                return false;
            }
        };
        assertThat(inbox.offer(new PendingRequest(door, 1, request, Long.MAX_VALUE, 100)))
                .isTrue();
        return answer;
    }

    private Response put(long seq) throws Exception {
        Request.Tag tag = new Request.Tag(1, 1, seq, 0);
        Response answer;
        do {
            answer = ask(new Request.Put(tag, KEY, KEY)).get(10, TimeUnit.SECONDS);
        } while (answer instanceof Response.Refused refused && refused.code() == Response.Code.NOT_LEADER);
        return answer;
    }

    @Test
    void aGroupOfOneAnswers() throws Exception {
        start();
        assertThat(put(1)).isInstanceOf(Response.Written.class);
        assertThat(ask(new Request.Get(KEY)).get(10, TimeUnit.SECONDS)).isInstanceOf(Response.Value.class);
        loop.stop();
        assertThat(loop.awaitEnd(10_000)).isTrue();
    }

    /** Requests must not produce log lines, even under enough load to compact the group's Raft log several times. */
    @Test
    void logsWhatChangesAndNotWhatIsAskedFor() throws Exception {
        Logger logger = (Logger) LoggerFactory.getLogger(Transitions.class);
        ListAppender<ILoggingEvent> lines = new ListAppender<>();
        lines.start();
        logger.addAppender(lines);
        logger.setLevel(Level.INFO);
        try {
            start();
            await().atMost(10, TimeUnit.SECONDS).until(() -> lines.list.size() >= 4);
            for (int seq = 1; seq <= 200; seq++) {
                put(seq);
            }
            loop.stop();
            assertThat(loop.awaitEnd(10_000)).isTrue();
        } finally {
            logger.detachAppender(lines);
            logger.setLevel(null);
        }
        assertThat(lines.list)
                .extracting(ILoggingEvent::getFormattedMessage)
                .containsExactlyInAnyOrder(
                        "controller: replica starts, term 0, log 1..0, applied 0",
                        "g1: replica starts, term 0, log 1..0, applied 0",
                        "controller: LEADER in term 1, leader n1",
                        "g1: LEADER in term 1, leader n1");
    }

    @Test
    void R18_aBugEndsTheLoopAndNothingIsAnsweredAfterwards() throws Exception {
        start();
        put(1);
        CompletableFuture<Response> never = ask(new Request.GetStatus());
        assertThat(fatal.get(10, TimeUnit.SECONDS)).hasMessage("a bug");
        assertThat(loop.awaitEnd(10_000)).isTrue();
        assertThat(never).isNotDone();
    }

    @Test
    void A9_theStopAnswersEveryoneAndClosesTheStorage() throws Exception {
        start();
        put(1);
        List<CompletableFuture<Response>> waiting = new ArrayList<>();
        for (int i = 2; i < 50; i++) {
            waiting.add(ask(new Request.Put(new Request.Tag(1, 1, i, 0), KEY, KEY)));
        }
        loop.stop();
        assertThat(loop.awaitEnd(10_000)).isTrue();
        assertThat(waiting).allSatisfy(answer -> assertThat(answer).isDone());
        assertThat(fatal).isNotDone();
        assertThatThrownBy(() -> storage.restore(1)).hasMessageContaining("closed");
    }
}
