package kvctl.node.core;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import kvctl.node.control.ControlMessage;
import kvctl.node.memory.MemoryBudget;
import kvctl.node.topology.Topology;
import kvctl.protocol.Hello;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.raft.Message;
import kvctl.raft.RaftStatus;
import kvctl.storage.MemoryDisk;
import kvctl.storage.Storage;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.common.StorageIdentity;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests how a leader combines the puts of one event-loop iteration, on a node that is its group's only replica. */
class PutBatcherTest {
    private static final Topology TOPOLOGY =
            Topology.parse("t", "cluster: test\nshards: 1\nnodes: { n1: }\ngroups: { g1: [n1] }");

    private final MemoryDisk disk = new MemoryDisk();
    private int peerVersion = Hello.VERSION;
    private NodeCore core;
    private long nowMs;
    private long seq;

    @BeforeEach
    void startNodeAndUpgradeItsShard() {
        startNode();
        send(put("first", "1"));
    }

    @Test
    void putsThatArriveTogetherShareAnEntryAndKeepTheirOwnResults() {
        long index = status().lastLogIndex() + 1;
        assertThat(send(put("a", "1"), put("b", "22"), put("a", "333")))
                .containsExactly(
                        new Response.Written(2, 1, 1, index),
                        new Response.Written(3, 2, 1, index),
                        new Response.Written(4, 3, 1, index));
        assertThat(get("a")).isEqualTo("333");
        assertThat(lastEntryTexts(1)).containsExactly("3 puts");
    }

    @Test
    void E1_putIsAppliedOnceWithinABatchAndAcrossBatchesAndCrashes() {
        Request.Put retried = put("a", "old");
        List<Response> first = send(retried, put("a", "new"), retried);
        assertThat(first.get(2)).isEqualTo(first.get(0));
        disk.crash(0);
        startNode();
        assertThat(send(put("b", "1"), retried).get(1)).isEqualTo(first.get(0));
        assertThat(get("a")).isEqualTo("new");
    }

    @Test
    void otherWritesKeepTheirPlaceBetweenPuts() {
        send(
                put("a", "1"),
                put("b", "1"),
                new Request.Append(nextRequestId(), bytes("a"), bytes("2")),
                put("c", "1"),
                new Request.Delete(nextRequestId(), bytes("c")));
        assertThat(lastEntryTexts(4)).containsExactly("2 puts", "a+=2", "c=1", "delete c");
    }

    @Test
    void invalidPutDoesNotAffectTheOthers() {
        Request.Put original = put("a", "1");
        Request.Put reusedId = new Request.Put(original.tag(), bytes("b"), bytes("2"));
        assertThat(send(original, reusedId, put("", "3"), put("c", "4")))
                .extracting(response -> response instanceof Response.Written)
                .containsExactly(true, false, false, true);
    }

    @Test
    void batchEndsAtItsSizeLimit() {
        String large = "x".repeat(PutBatcher.MAX_BATCH_BYTES * 2 / 5);
        send(IntStream.range(0, 4).mapToObj(i -> put("k" + i, large)).toArray(Request[]::new));
        assertThat(lastEntryTexts(2)).containsExactly("2 puts", "2 puts");
    }

    @Test
    void putsAreNotCombinedWhileANodeMayRunAnOlderRelease() {
        peerVersion = Hello.PUT_BATCH_VERSION - 1;
        send(put("a", "1"), put("b", "2"));
        assertThat(lastEntryTexts(2)).containsExactly("a=1", "b=2");
    }

    @Test
    void logCompactionCountsEveryPutOfABatch() {
        long limit = Topology.Settings.DEFAULT.snapshotEntries();
        for (int puts = 0; puts < limit; puts += 100) {
            assertThat(status().firstLogIndex()).isEqualTo(1);
            send(IntStream.range(0, 100).mapToObj(i -> put("k" + i, "")).toArray(Request[]::new));
        }
        assertThat(status().lastLogIndex() - status().firstLogIndex() + 1)
                .as("the entries with the last 2,000 puts")
                .isEqualTo(20);
    }

    private void startNode() {
        NodeCore.PeerTransport transport = new NodeCore.PeerTransport() {
            @Override
            public void send(int groupId, int to, Message message) {}

            @Override
            public void send(int to, ControlMessage message) {}

            @Override
            public boolean allNodesSupportProtocolVersion(int version) {
                return peerVersion >= version;
            }
        };
        Storage storage = Storage.openSimulated(disk, new StorageIdentity("test", "n1", 1), 1, StorageConfig.DEFAULT);
        core = new NodeCore(
                TOPOLOGY,
                1,
                new NodeCore.Dependencies(
                        storage,
                        transport,
                        new SplittableRandom(1),
                        () -> null,
                        new MemoryBudget(MemoryBudget.DEFAULT_HEAP_BYTES)),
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
    private List<Response> send(Request... requests) {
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

    private List<String> lastEntryTexts(int count) {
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

    private RaftStatus status() {
        return core.raftStatus(1);
    }

    private String get(String key) {
        return new String(((Response.Value) send(new Request.Get(bytes(key))).get(0)).value(), UTF_8);
    }

    private Request.Put put(String key, String value) {
        return new Request.Put(nextRequestId(), bytes(key), bytes(value));
    }

    private Request.Tag nextRequestId() {
        return new Request.Tag(1, 1, ++seq, Math.max(1, seq - 200));
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }
}
