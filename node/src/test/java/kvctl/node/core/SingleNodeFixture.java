package kvctl.node.core;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.UnaryOperator;
import kvctl.node.control.ControlMessage;
import kvctl.node.flow.PendingRequest;
import kvctl.node.memory.CoreLimits;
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

/** A test fixture that runs the core of a node, which has the only replica of group 1, on an in-memory disk. */
final class SingleNodeFixture {
    private final MemoryDisk disk = new MemoryDisk();
    private final Topology topology;
    private final UnaryOperator<CoreLimits> limits;
    private Storage storage;
    private NodeCore core;
    private long nowMs;

    /** Starts the node with the limits that {@code limits} derives from the default ones. */
    SingleNodeFixture(int shards, UnaryOperator<CoreLimits> limits) {
        this.topology =
                Topology.parse("t", "cluster: test\nshards: " + shards + "\nnodes: { n1: }\ngroups: { g1: [n1] }");
        this.limits = limits;
        startNode();
    }

    /** Returns a function that replaces the limits on sessions. */
    static UnaryOperator<CoreLimits> sessionLimits(int sessionsPerShard, long maxSessionBytes) {
        return usual -> new CoreLimits(
                usual.fullLogBytes(),
                usual.writeWindowBytes(),
                usual.smallWriteBytes(),
                usual.maxWaitingSmallWriteBytes(),
                usual.smallValueBytes(),
                usual.iterationReadBytes(),
                usual.maxWaitingReadBytes(),
                usual.groupCacheBytes(),
                usual.lookupsPerReport(),
                usual.watchHistoryBytes(),
                sessionsPerShard,
                maxSessionBytes);
    }

    NodeCore core() {
        return core;
    }

    Storage storage() {
        return storage;
    }

    MemoryDisk disk() {
        return disk;
    }

    void crashAndRestart() {
        disk.crash(0);
        startNode();
    }

    private void startNode() {
        NodeCore.PeerTransport transport = new NodeCore.PeerTransport() {
            @Override
            public void send(int groupId, int to, Message message) {}

            @Override
            public void send(int to, ControlMessage message) {}
        };
        MemoryBudget memory = new MemoryBudget(JvmMemory.DEFAULT_HEAP_BYTES);
        storage = Storage.openSimulated(disk, new StorageIdentity("test", "n1", 1), 1, StorageConfig.DEFAULT);
        core = new NodeCore(
                topology,
                1,
                new NodeCore.Dependencies(
                        storage,
                        transport,
                        new SplittableRandom(1),
                        () -> null,
                        memory,
                        limits.apply(memory.coreLimits())),
                nowMs);
        runIterations();
    }

    private void runIterations() {
        for (int i = 0; i < 20; i++) {
            nowMs += 100;
            core.beginIteration(nowMs);
            core.persistState();
            core.finishIteration(nowMs);
        }
    }

    /** Passes the requests to the node in one iteration, and returns their responses in the same order. */
    List<Response> send(Request... requests) {
        Response[] responses = new Response[requests.length];
        PendingRequest.ResponseSink sink = new PendingRequest.ResponseSink() {
            @Override
            public void respond(PendingRequest pending, Response response) {
                responses[(int) pending.correlationId()] = response;
            }

            @Override
            public boolean isFull() {
                return false;
            }
        };
        for (int i = 0; i < requests.length; i++) {
            core.handleRequest(new PendingRequest(sink, i, requests[i], Long.MAX_VALUE, 0), 0, nowMs);
        }
        runIterations();
        return List.of(responses);
    }

    List<String> lastEntryTexts(int count) {
        List<String> texts = new ArrayList<>();
        for (var entry : ((Response.EntryTextsReply)
                        send(new Request.GetEntryTexts(count)).get(0))
                .entries()) {
            if (entry.groupId() == 1) {
                texts.add(entry.text());
            }
        }
        return texts;
    }

    RaftStatus status() {
        return core.raftStatus(1);
    }

    String get(String key) {
        return new String(
                ((Response.Value) send(new Request.Get(key.getBytes(UTF_8))).get(0)).value(), UTF_8);
    }
}
