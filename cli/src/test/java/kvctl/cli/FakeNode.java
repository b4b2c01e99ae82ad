package kvctl.cli;

import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import kvctl.cluster.view.ClusterState;
import kvctl.node.kv.KvStateMachine;
import kvctl.node.kv.WatchEventBuffer;
import kvctl.node.kv.command.TxnCommand;
import kvctl.node.kv.command.WriteCommand;
import kvctl.node.memory.CoreLimits;
import kvctl.protocol.Ack;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Frame;
import kvctl.protocol.FrameCodec;
import kvctl.protocol.Freshness;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import kvctl.protocol.Limits;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;
import kvctl.raft.Entry;
import kvctl.raft.RaftStore;
import kvctl.storage.MemoryDisk;
import kvctl.storage.Storage;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.common.StorageIdentity;

/**
 * An in-process, single-node fake cluster for CLI tests. It implements the wire protocol, stores values in the real
 * state machine, and can simulate failures.
 */
public final class FakeNode implements AutoCloseable {
    static final int SHARDS = 4;
    private static final int GROUP = 1;
    private static final long TERM = 3;

    /** How the fake node responds to key-value requests. */
    public enum ResponseMode {
        OK,
        /** Rejects key-value requests because the group has no leader. */
        LEADERLESS,
        /** Receives writes but never applies them or responds. */
        UNRESPONSIVE,
        /** Waits for its disk, and so responds only to the handshake and to requests about faults. */
        STALLED,
        /** Ignores the status requests whose time limit is at most the default for a status poll. */
        SLOW_STATUS
    }

    private final ServerSocket server;
    private final Storage storage =
            Storage.openSimulated(new MemoryDisk(), new StorageIdentity("fake", "solo", 1), 1, StorageConfig.DEFAULT);
    private final KvStateMachine machine;
    private final List<Socket> sockets = new ArrayList<>();
    private final Thread acceptor;
    private volatile ResponseMode mode = ResponseMode.OK;
    private volatile FakeShardedCluster shards;
    private final Set<String> writtenKeys = ConcurrentHashMap.newKeySet();
    private volatile long faultResponseDelayMs;
    private volatile int protocolVersion = Hello.VERSION;
    private final Map<Long, Map<Integer, Long>> versionsByStream = new HashMap<>();
    private long nowMs;
    private long acceptedWriteCount;

    public FakeNode() {
        try {
            server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        storage.loadRaftState(GROUP);
        machine = new KvStateMachine(
                GROUP,
                storage.groupTables(GROUP),
                new TreeSet<>(List.of(0, 1, 2, 3)),
                new WatchEventBuffer(1 << 16),
                () -> nowMs,
                CoreLimits.MAX_SESSIONS_PER_SHARD);
        acceptor = startDaemonThread(this::acceptConnections);
    }

    public String address() {
        return "127.0.0.1:" + server.getLocalPort();
    }

    /** Returns the number of writes that the node has accepted, including those that it did not respond to. */
    synchronized long acceptedWriteCount() {
        return acceptedWriteCount;
    }

    /**
     * Makes this node simulate a cluster with a controller and shard migrations, and returns the object through which
     * the test controls them.
     */
    public FakeShardedCluster enableSharding() {
        shards = new FakeShardedCluster(server.getLocalPort());
        return shards;
    }

    /** Makes this node accept new connections with the given protocol version. */
    public void setProtocolVersion(int version) {
        protocolVersion = version;
    }

    /** Advances the node's manual clock by {@code ms} milliseconds and expires the keys whose TTL has elapsed. */
    public synchronized void advanceClock(long ms) {
        nowMs += ms;
        machine.shardClocks()
                .shardsDueForClockTick()
                .forEach(shard -> commitAndApply(machine.shardClocks().encodeClockTick(shard, Limits.MAX_PAGE_ROWS)));
    }

    public void setResponseMode(ResponseMode newMode) {
        mode = newMode;
    }

    /** Returns the keys of all writes that the node has received, including those that it did not respond to. */
    public Set<String> writtenKeys() {
        return writtenKeys;
    }

    /** Delays each response to a fault request by {@code ms} milliseconds. */
    public void setFaultResponseDelay(long ms) {
        faultResponseDelayMs = ms;
    }

    private static Thread startDaemonThread(Runnable body) {
        Thread thread = new Thread(body, "fake-node");
        thread.setDaemon(true);
        thread.start();
        return thread;
    }

    private void acceptConnections() {
        try {
            while (true) {
                Socket socket = server.accept();
                socket.setTcpNoDelay(true);
                synchronized (sockets) {
                    sockets.add(socket);
                }
                startDaemonThread(() -> serveConnection(socket));
            }
        } catch (IOException closed) {
            // The server socket was closed at the end of the test.
        }
    }

    private void serveConnection(Socket socket) {
        try (socket) {
            DataInputStream in = new DataInputStream(new BufferedInputStream(socket.getInputStream()));
            OutputStream out = socket.getOutputStream();
            while (true) {
                byte[] header = in.readNBytes(FrameCodec.HEADER_BYTES);
                if (header.length < FrameCodec.HEADER_BYTES) {
                    return;
                }
                int length = FrameCodec.readBodyLength(header, 0, Limits.MAX_FRAME_BYTES);
                byte[] frame = Arrays.copyOf(header, FrameCodec.HEADER_BYTES + length);
                in.readFully(frame, FrameCodec.HEADER_BYTES, length);
                Frame received = FrameCodec.read(frame, FrameCodec.HEADER_BYTES, length);
                if (received instanceof Frame.Ask ask && ask.request() instanceof Request.OfFaults) {
                    LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(faultResponseDelayMs));
                }
                if (received instanceof Frame.Ask ask && ask.request() instanceof Request.Write write) {
                    writtenKeys.add(new String(write.key(), StandardCharsets.UTF_8));
                }
                Frame response = handleRequest(received);
                if (response != null) {
                    writeResponseFrame(out, response);
                }
            }
        } catch (IOException | ProtocolException closed) {
            // The client has disconnected.
        }
    }

    private static void writeResponseFrame(OutputStream out, Frame response) throws IOException {
        BytesWriter writer = new BytesWriter();
        FrameCodec.write(writer, response);
        out.write(writer.array(), 0, writer.size());
    }

    private Frame handleRequest(Frame frame) {
        if (frame instanceof Hello) {
            return new HelloReply.Accepted(protocolVersion, "fake", 1, "solo", 1, shardMap(), 0);
        }
        Frame.Ask ask = (Frame.Ask) frame;
        if (mode == ResponseMode.STALLED && !(ask.request() instanceof Request.OfFaults)) {
            return null;
        }
        if (mode == ResponseMode.SLOW_STATUS
                && ask.request() instanceof Request.GetStatus
                && ask.timeLeftMs() <= ClusterState.NODE_TIMEOUT_MS) {
            return null;
        }
        Response response = handleRequest(ask.request());
        return response == null ? null : new Frame.Answer(ask.correlationId(), response);
    }

    private synchronized Response handleRequest(Request request) {
        if (request instanceof Request.GetMap) {
            return new Response.MapReply(shardMap());
        }
        if (request instanceof Request.GetStatus) {
            return new Response.StatusReply(shards == null ? status() : shards.status());
        }
        if (request instanceof Request.GetDiagnostics) {
            return new Response.DiagnosticsReply(FakeDiagnostics.of(shards == null ? status() : shards.status()));
        }
        if (request instanceof Request.GetVersion) {
            return new Response.VersionReply("0.2.0");
        }
        if (request instanceof Request.OfFaults) {
            return new Response.FaultsReply(List.of());
        }
        Response shardsResponse = shards == null ? null : shards.handleRequest(request);
        if (shardsResponse != null) {
            return shardsResponse == FakeShardedCluster.NO_RESPONSE ? null : shardsResponse;
        }
        if (mode == ResponseMode.LEADERLESS) {
            return new Response.Refused(Response.Code.NOT_LEADER, "no leader", 0);
        }
        if (request instanceof Request.ReadAs readAs) {
            Request read = readAs.read();
            Response response = handleRequest(read);
            boolean isLinearizable = readAs.freshness().level() == Freshness.Level.LINEARIZABLE;
            return isLinearizable || response instanceof Response.Refused
                    ? response
                    : new Response.WeakRead(
                            readAs.freshness().level(), response, TERM, 84, machine.shardVersion(shardOf(read)));
        }
        if (request instanceof Request.AckBy ackBy) {
            Response response = handleRequest(ackBy.write());
            return ackBy.ack() == Ack.QUORUM ? response : new Response.Accepted(TERM, GROUP, response.index());
        }
        return serveData(request);
    }

    private Response serveData(Request request) {
        if (request instanceof Request.Get get) {
            return machine.reader().get(shardOf(get), get);
        }
        if (request instanceof Request.GetMany get) {
            return machine.reader().getMany(shardOf(get), get);
        }
        if (request instanceof Request.Scan scan) {
            return scan.limit() == Request.Scan.COUNT
                    ? machine.reader().countKeys(scan)
                    : machine.reader().scan(scan);
        }
        if (request instanceof Request.MergedScan scan) {
            return machine.reader().scan(scan);
        }
        if (request instanceof Request.PollStream poll) {
            return pollStream(poll);
        }
        if (request instanceof Request.InterruptPoll) {
            return new Response.Ok();
        }
        if (request instanceof Request.Watch watch) {
            return machine.reader().readWatchEvents(watch, watch.afterVersion());
        }
        if (!(request instanceof Request.Write || request instanceof Request.Transact)) {
            return new Response.Refused(Response.Code.BAD_REQUEST, "The fake node does not serve this request.", 0);
        }
        acceptedWriteCount++;
        if (request instanceof Request.Transact transact) {
            int shard = shardOf(transact);
            return commitAndApply(
                    new TxnCommand(shard, transact.tag(), machine.shardClocks().issueTimestamp(shard), transact.txn())
                            .encode());
        }
        return mode == ResponseMode.UNRESPONSIVE ? null : applyWrite((Request.Write) request);
    }

    /** Returns all new events of the stream's shards, of which the client selects those that it watches. */
    private Response pollStream(Request.PollStream poll) {
        // The fake node does not hold a poll, so the client polls again at once. The pause avoids a busy loop.
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(2));
        if (poll.token() == Request.PollStream.NO_TOKEN) {
            versionsByStream.put(poll.streamId(), new TreeMap<>());
        }
        Map<Integer, Long> versions = versionsByStream.get(poll.streamId());
        poll.addedShards().forEach(shard -> versions.put(shard.shardId(), shard.afterVersion()));
        List<Response.StreamUpdate.Range> ranges = new ArrayList<>();
        versions.replaceAll((shard, sent) -> {
            WatchEventBuffer.ShardEventBuffer history = machine.reader().eventHistory(shard);
            long current = history.lastVersion();
            long after = sent != Request.Watch.NOW && history.covers(sent) ? sent : current;
            var page = history.read(after, Limits.TARGET_PAGE_BYTES, (kind, key) -> true);
            ranges.add(new Response.StreamUpdate.Range(shard, after, page.upToVersion(), current, page.events()));
            return page.upToVersion();
        });
        return new Response.StreamUpdate(poll.token() + 1, ranges, List.of(), 0, "");
    }

    private static int shardOf(Request request) {
        return switch (request) {
            case Request.Scan scan -> scan.shardId();
            case Request.MergedScan scan -> scan.shardIds().getFirst();
            default -> Shards.forKey(request.key(), SHARDS);
        };
    }

    private Response applyWrite(Request.Write write) {
        return commitAndApply(WriteCommand.encode(write, shardOf(write)));
    }

    private Response commitAndApply(byte[] command) {
        List<Entry> entries = List.of(Entry.ofCommand(machine.lastApplied() + 1, TERM, command));
        storage.save(List.of(new RaftStore.RaftStateUpdate(GROUP, null, null, entries, null)));
        List<Object> replies = new ArrayList<>();
        storage.applyAtomically(() -> replies.addAll(machine.apply(entries)));
        return (Response) replies.get(0);
    }

    private ShardMap shardMap() {
        if (shards != null) {
            return shards.shardMap();
        }
        return new ShardMap(
                1,
                1,
                "fake",
                new int[] {1, 1, 1, 1},
                new int[4],
                List.of(new ShardMap.Group(1, "g1", List.of(1), mode == ResponseMode.LEADERLESS ? 0 : 1)),
                List.of(new ShardMap.Node(1, "solo", "127.0.0.1", server.getLocalPort())),
                ShardMap.MigrationSettings.FREE);
    }

    public static final NodeStatus.Store STORE_STATUS = new NodeStatus.Store(true, 2048, 61, 0, 1L << 40, 1 << 20);

    private NodeStatus status() {
        boolean isLeader = mode != ResponseMode.LEADERLESS;
        NodeStatus.Replica replica = new NodeStatus.Replica(
                1,
                "g1",
                isLeader ? "leader" : "candidate",
                3,
                isLeader ? 1 : 0,
                10,
                10,
                10,
                1,
                500,
                machine.keyCount(),
                List.of());
        return new NodeStatus(
                1,
                "solo",
                4711,
                60_000,
                1,
                4096,
                1 << 20,
                STORE_STATUS,
                List.of(replica),
                List.of(),
                false,
                List.of(),
                List.of(),
                List.of(),
                List.of());
    }

    @Override
    public void close() throws IOException {
        server.close();
        try {
            acceptor.join(); // The kernel may still accept connections until the acceptor thread has exited.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        synchronized (sockets) {
            for (Socket socket : sockets) {
                socket.close();
            }
        }
    }
}
