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
import java.util.concurrent.atomic.AtomicInteger;
import kvctl.node.control.ControlMessage;
import kvctl.node.core.NodeCore;
import kvctl.node.fault.FaultRegistry;
import kvctl.node.flow.PendingRequest;
import kvctl.node.memory.MemoryBudget;
import kvctl.node.topology.JvmMemory;
import kvctl.node.topology.Topology;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.raft.Message;
import kvctl.raft.RaftStatus;
import kvctl.storage.MemoryDisk;
import kvctl.storage.Storage;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.common.StorageIdentity;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.Executable;
import org.slf4j.LoggerFactory;

/** Tests the event loop of a single node with in-memory storage. */
@Timeout(600)
class NodeLoopTest {
    private static final byte[] KEY = {'k'};

    private final Inbox inbox = new Inbox(100, 1 << 20, 100, 1 << 20);
    private final CompletableFuture<Throwable> fatal = new CompletableFuture<>();
    private final ListAppender<ILoggingEvent> logged = new ListAppender<>();
    private final AtomicInteger flushCount = new AtomicInteger();
    private volatile long nextFlushMs = Long.MAX_VALUE;
    private Storage storage;
    private NodeCore core;
    private NodeLoop loop;

    private void start() {
        start("nodes: { n1: }\ngroups: { g1: [n1] }\nnode: { snapshot: { entries: 60 } }", new NoPeersTransport());
    }

    /**
     * Starts the loop as if a busy machine had delayed its first iteration, so that the election timeouts have already
     * elapsed.
     */
    private void start(String topologyYaml, NodeCore.PeerTransport transport) {
        createLoop(topologyYaml, transport);
        loop.start("loop");
    }

    private void createLoop(String topologyYaml, NodeCore.PeerTransport transport) {
        Topology topology = Topology.parse("t", "cluster: test\n" + topologyYaml);
        storage =
                Storage.openSimulated(new MemoryDisk(), new StorageIdentity("test", "n1", 1), 1, StorageConfig.DEFAULT);
        NodeCore.Dependencies dependencies = new NodeCore.Dependencies(
                storage,
                transport,
                new SplittableRandom(1),
                this::throwSimulatedBug,
                new MemoryBudget(JvmMemory.DEFAULT_HEAP_BYTES));
        core = new NodeCore(topology, 1, dependencies, MonotonicClock.nowMs() - 1_000);
        loop = new NodeLoop(
                inbox,
                core,
                storage,
                new NodeLoop.OutputSinks(flushCount::incrementAndGet, () -> nextFlushMs, () -> {}, new NodeMetrics()),
                FaultRegistry.createDisabled(),
                fatal::complete);
    }

    private NodeCore.ProcessDetails throwSimulatedBug() {
        throw new IllegalStateException("a bug");
    }

    /** A transport that fails on any send, because the cluster has no other node. */
    private static final class NoPeersTransport implements NodeCore.PeerTransport {
        @Override
        public void send(int groupId, int to, Message message) {
            throw new AssertionError(message);
        }

        @Override
        public void send(int to, ControlMessage message) {
            throw new AssertionError(message);
        }
    }

    /** A transport to followers that immediately grant every vote and acknowledge every entry. */
    private final class AcknowledgingTransport implements NodeCore.PeerTransport {
        /** Completed on the loop's thread when entries are sent. */
        volatile CompletableFuture<Void> entriesSent = new CompletableFuture<>();

        @Override
        public void send(int groupId, int to, Message message) {
            Message reply;
            if (message instanceof Message.AppendEntries append) {
                long matchIndex = append.prevLogIndex() + append.entries().size();
                reply = new Message.AppendEntriesReply(append.term(), true, matchIndex, 0, 0, append.round(), true, 0);
                if (groupId == 1 && !append.entries().isEmpty()) {
                    entriesSent.complete(null);
                }
            } else if (message instanceof Message.PreVote) {
                reply = new Message.PreVoteReply(message.term(), true);
            } else {
                reply = new Message.RequestVoteReply(message.term(), true);
            }
            inbox.offer(List.of(new InboundMessage(to, groupId, reply, null, 10)));
        }

        @Override
        public void send(int to, ControlMessage message) {}
    }

    private CompletableFuture<Response> submit(Request request) {
        return submit(request, new CompletableFuture<>());
    }

    private CompletableFuture<Response> submit(Request request, CompletableFuture<Response> future) {
        PendingRequest.ResponseSink sink = new PendingRequest.ResponseSink() {
            @Override
            public void respond(PendingRequest pending, Response response) {
                assertThat(future.complete(response)).as("answered once").isTrue();
            }

            @Override
            public boolean isFull() {
                return false;
            }
        };
        assertThat(inbox.offer(new PendingRequest(sink, 1, request, Long.MAX_VALUE, 100)))
                .isTrue();
        return future;
    }

    private Response put(long seq) throws Exception {
        Request.WriteId tag = new Request.WriteId(1, 1, seq, 0);
        Response response;
        do {
            response = submit(new Request.Put(tag, KEY, KEY)).get(10, TimeUnit.SECONDS);
        } while (response instanceof Response.Refused refused && refused.code() == Response.Code.NOT_LEADER);
        return response;
    }

    /**
     * Starts a leader and submits two puts. The second reaches the inbox together with the acknowledgements of the first.
     *
     * @param first receives the response to the first put, on the loop's thread
     * @return the response to the second put
     */
    private CompletableFuture<Response> startWithOverlappingPuts(CompletableFuture<Response> first) throws Exception {
        AcknowledgingTransport transport = new AcknowledgingTransport();
        start("shards: 1\nnodes: { n1: , n2: , n3: }\ngroups: { g1: [n1, n2, n3] }", transport);
        assertThat(put(1)).isInstanceOf(Response.Written.class);
        transport.entriesSent = new CompletableFuture<>();
        CompletableFuture<Response> second = transport.entriesSent.thenCompose(
                sent -> submit(new Request.Put(new Request.WriteId(1, 1, 3, 0), KEY, KEY)));
        submit(new Request.Put(new Request.WriteId(1, 1, 2, 0), KEY, KEY), first);
        return second;
    }

    /** The loop's own timers would take minutes for this many iterations. */
    @Test
    void loopDoesNotSleepWhileDeferredMessagesAreDue() {
        nextFlushMs = MonotonicClock.nowMs();

        start();

        await().until(() -> flushCount.get() > 10_000);
    }

    @Test
    void singleNodeGroupServesWritesAndReads() throws Exception {
        start();
        assertThat(put(1)).isInstanceOf(Response.Written.class);
        assertThat(submit(new Request.Get(KEY)).get(10, TimeUnit.SECONDS)).isInstanceOf(Response.Value.class);
        loop.stop();
        assertThat(loop.awaitTermination(10_000)).isTrue();
    }

    @Test
    void committedWriteIsAnsweredBeforeTheNextWriteIsSaved() throws Exception {
        CompletableFuture<Response> first = new CompletableFuture<>();
        CompletableFuture<RaftStatus> statusAtFirstResponse = first.thenApply(response -> core.raftStatus(1));
        CompletableFuture<Response> second = startWithOverlappingPuts(first);

        RaftStatus status = statusAtFirstResponse.get(10, TimeUnit.SECONDS);
        assertThat(status.lastLogIndex()).isEqualTo(status.lastApplied());
        assertThat(List.of(first.get(), second.get(10, TimeUnit.SECONDS)))
                .hasOnlyElementsOfType(Response.Written.class);
        loop.stop();
        assertThat(loop.awaitTermination(10_000)).isTrue();
    }

    /** The loop is stopped while it answers the first put, in the iteration that has deferred the second. */
    @Test
    void deferredRequestIsAnsweredOnShutdown() throws Exception {
        CompletableFuture<Response> first = new CompletableFuture<>();
        CompletableFuture<Void> stopped = first.thenAccept(response -> loop.stop());
        CompletableFuture<Response> second = startWithOverlappingPuts(first);

        stopped.get(10, TimeUnit.SECONDS);
        assertThat(loop.awaitTermination(10_000)).isTrue();
        assertThat(second).isCompleted();
        assertThat(fatal).isNotDone();
    }

    /** Requests must not produce log lines, even under enough load to compact the group's Raft log several times. */
    @Test
    void logsStateChangesButNotRequests() throws Throwable {
        List<String> lines = recordLogUntilStop(() -> {
            start();
            await().atMost(10, TimeUnit.SECONDS).until(() -> logged.list.size() >= 6);
            for (int seq = 1; seq <= 200; seq++) {
                put(seq);
            }
        });
        assertThat(lines).filteredOn(line -> line.contains("compacts its log")).hasSizeLessThan(2);
        assertThat(lines)
                .filteredOn(line -> !line.contains("compacts its log"))
                .containsExactlyInAnyOrder(
                        "controller: replica starts, term 0, log 1..0, applied 0",
                        "g1: replica starts, term 0, log 1..0, applied 0",
                        "controller: starts an election in term 1",
                        "g1: starts an election in term 1",
                        "controller: is leader in term 1",
                        "g1: is leader in term 1");
    }

    /** The leader's first message often reaches an added replica before the loop polls that replica's state. */
    @Test
    void logsLeaderThatReplicaFollowsFromItsStart() throws Throwable {
        createLoop("nodes: { n1: , n2: , n3: }\ngroups: { g1: [n1, n2, n3] }", new AcknowledgingTransport());
        core.receive(1, 2, new Message.AppendEntries(4, 2, 0, 0, List.of(), 0, 0, 1), MonotonicClock.nowMs());
        assertThat(recordLogUntilStop(() -> loop.start("loop"))).contains("g1: follows n2 in term 4");
    }

    /** Runs an action that starts the loop, stops the loop, and returns the state changes that it has logged. */
    private List<String> recordLogUntilStop(Executable action) throws Throwable {
        Logger logger = (Logger) LoggerFactory.getLogger(StateChangeLogger.class);
        logged.start();
        logger.addAppender(logged);
        logger.setLevel(Level.INFO);
        try {
            action.execute();
            loop.stop();
            assertThat(loop.awaitTermination(10_000)).isTrue();
        } finally {
            logger.detachAppender(logged);
            logger.setLevel(null);
        }
        return logged.list.stream().map(ILoggingEvent::getFormattedMessage).toList();
    }

    @Test
    void R18_unexpectedExceptionStopsLoopWithoutFurtherResponses() throws Exception {
        start();
        put(1);
        CompletableFuture<Response> unanswered = submit(new Request.GetStatus());
        assertThat(fatal.get(10, TimeUnit.SECONDS)).hasMessage("a bug");
        assertThat(loop.awaitTermination(10_000)).isTrue();
        assertThat(unanswered).isNotDone();
    }

    @Test
    void A9_stopCompletesAllRequestsAndClosesStorage() throws Exception {
        start();
        put(1);
        List<CompletableFuture<Response>> pending = new ArrayList<>();
        for (int i = 2; i < 50; i++) {
            pending.add(submit(new Request.Put(new Request.WriteId(1, 1, i, 0), KEY, KEY)));
        }
        loop.stop();
        assertThat(loop.awaitTermination(10_000)).isTrue();
        assertThat(pending).allSatisfy(future -> assertThat(future).isDone());
        assertThat(fatal).isNotDone();
        assertThatThrownBy(() -> storage.loadRaftState(1)).hasMessageContaining("closed");
    }
}
