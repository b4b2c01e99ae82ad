package kvctl.client;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.Consumer;
import java.util.function.Function;
import kvctl.protocol.Ack;
import kvctl.protocol.Change;
import kvctl.protocol.Op;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Txn;
import org.jspecify.annotations.Nullable;

/**
 * The state of one client request across all of its retries. Only the {@link CallDispatcher} and its helpers
 * modify it, on the transport's event loop.
 */
final class Call implements Runnable {
    /** The group id of a call that is not tied to a Raft group, so any node may respond. */
    static final int NO_GROUP = -1;

    /** The group id of a call whose shard has no owner. The call waits until a group owns the shard. */
    static final int NO_OWNER = -2;

    /** Larger writes are subject to the flow control of {@link FlowController#hasCapacityForLargeWrite}. */
    private static final int MAX_SMALL_BYTES = 16 << 10;

    /** The lifecycle state of a call. */
    enum State {
        /** The call is queued in the client and has not started yet, because too many other calls are in flight. */
        QUEUED,
        /** The call is waiting for the client to receive its first shard map. */
        AWAITING_MAP,
        /** The write is waiting because its session's window of sequence numbers is full. */
        AWAITING_WINDOW,
        /** The call is waiting for a connection to open. */
        AWAITING_CONNECTION,
        /** The large write is waiting because its node has not answered enough of the earlier ones. */
        AWAITING_CAPACITY,

        /** The request has been sent at least once, and at least one response may still arrive. */
        SENT,
        /** The call is waiting for its retry delay to pass. */
        BACKOFF,
        /** The call has finished and its future is complete. */
        DONE;

        /** The transition table. A call that has been sent, or waits for capacity, already has its request id. */
        boolean canBecome(State next) {
            return switch (next) {
                case QUEUED -> false;
                case AWAITING_MAP -> this == QUEUED;
                case AWAITING_WINDOW -> this != AWAITING_CAPACITY && this != SENT && this != DONE;
                case AWAITING_CONNECTION, AWAITING_CAPACITY, SENT, BACKOFF, DONE -> this != DONE;
            };
        }
    }

    /**
     * One transmission of a call to a node that has not responded yet. This is not a record because attempts are
     * compared by identity, and a record's generated {@code equals} would slow the startup of short-lived CLI commands.
     */
    static final class Attempt {
        final Call call;
        final NodeLink node;
        final NodeQueue queue;
        final long correlationId;

        /** The Raft group that this attempt was sent to. The call may since have been rerouted to another group. */
        final int groupId;

        final long sentMs;

        Attempt(Call call, NodeQueue queue, long correlationId, long sentMs) {
            this.sentMs = sentMs;
            this.call = call;
            this.node = queue.node;
            this.queue = queue;
            this.correlationId = correlationId;
            this.groupId = call.groupId;
        }
    }

    final String operationName;

    /** The key that is used for routing and in error messages, or null if the request has no key. */
    final byte @Nullable [] key;

    final int pinnedShardId;
    final int pinnedGroupId;

    /** The address of the only node that may respond, or null if the call is not pinned to an address. */
    final @Nullable String pinnedAddress;

    /** The id of the only node that may respond, or 0 if the call is not pinned to a node id. */
    int pinnedNodeId;

    /** The id of the node that gets the first attempt if it is healthy, or 0. */
    final int preferredNodeId;

    final boolean isWrite;

    /** The number of consecutive request ids that a write takes, of which {@link #tag} is the first. */
    final int requestIdCount;

    /** Whether this is a get or a scan of one shard, to which a consistency level applies. */
    final boolean isRead;

    /** Whether this is a copy of a read that only measures a node's latency. Its result is discarded. */
    final boolean isReadProbe;

    /** Whether this stale read may go to any replica, because the node that would normally serve it is slow or unknown. */
    boolean bypassesDefaultReplica;

    /**
     * Whether this call changes the cluster's configuration or its migration settings. Such a call belongs to no
     * deduplication session. Once sent it may take effect, and every retry carries the same id.
     */
    final boolean isConfigChange;

    /** The consistency options of a read that overrides the cluster's default; otherwise null. */
    final @Nullable Reads reads;

    /** Whether the client rotates its reads through all nodes; see {@link Reads#EACH}. */
    final boolean rotatesNodes;

    private final @Nullable Ack ack;
    private final Function<Request.WriteId, Request> requestFactory;
    final ClientFuture<Result> future;
    final long timeoutMs;

    /** The time for which a node may hold the request on purpose, and which therefore does not count as silence. */
    final long holdMs;

    final SharedDeadline sharedDeadline;

    private final Consumer<Call> onSubmit;

    /** Keeps the client reachable, so that its cleaner cannot close it while this call is pending. */
    final @Nullable Object submitter;

    State state = State.QUEUED;
    long startedMs;
    long firstSentMs;
    long deadlineMs;

    /** Whether the deadline has been moved beyond the one that earlier attempts have told their nodes. */
    boolean isExtended;

    /** The time at which the dispatcher next processes this call, unless a response or another event arrives first. */
    long nextCheckMs;

    /** The index of this call in the dispatcher's list of active calls, or -1 if it has not been started. */
    int activeIndex = -1;

    int shardId = -1;
    int groupId = NO_GROUP;

    @Nullable
    DeduplicationSession session;

    Request.@Nullable WriteId tag;

    @Nullable
    Request request;

    /** The size of the request if it is a large write, and otherwise 0. It is known once the request has been built. */
    int largeBytes;

    /**
     * The newest state of the shard that the client had seen when this call was first sent. A read must not return
     * older data.
     */
    SessionWatermark watermark;

    /**
     * Whether the cluster's nodes run a user's external program instead of kvctl's store. Such a program cannot be
     * queried for the outcome of an earlier write.
     */
    boolean targetsExternalProgram;

    /** Whether the client issued this call itself, for example to refresh the shard map. Such calls are invisible to the user. */
    final boolean internal;

    /** Whether this call keeps or releases a lock, and therefore never waits behind the application's calls. */
    final boolean isUrgent;

    final OutcomeTracker outcome;

    int attempts;
    int backoffs;
    int immediateRetries;
    int roundRobinIndex;

    /** The number of WRONG_GROUP rejections that this call has received since its shard last changed owner. */
    int wrongGroupCount;

    /** Whether the call is routed to the target group of a shard migration instead of the shard's current owner. */
    boolean useMigrationTarget;

    /** Whether the write is no longer retried, and fails as soon as its pending attempts have been rejected. */
    boolean hasGivenUp;

    /** The queue in which the call waits for a connection or for capacity, and otherwise null. */
    @Nullable
    NodeQueue awaitedQueue;

    final List<Attempt> pendingAttempts = new ArrayList<>(1);

    /**
     * The number of replicas whose data was too stale for this read. It is reset when the read backs off to start a new
     * round.
     */
    int staleReplicaCount;

    /** The text of the latest rejection, for the error message if the call times out; null if there has been none. */
    @Nullable
    String lastRejection;

    Response.@Nullable Code lastRejectionCode;

    /** The node of the latest rejection, if its data is older than what the session has seen. */
    @Nullable
    String nodeBehindSession;

    Call(Builder builder, ClientFuture<Result> future, Consumer<Call> onSubmit) {
        this.onSubmit = onSubmit;
        this.future = future;
        this.internal = builder.internal;
        this.submitter = builder.submitter;
        this.operationName = builder.operationName;
        this.key = builder.key;
        this.pinnedShardId = builder.shardId;
        this.pinnedGroupId = builder.groupId;
        this.pinnedNodeId = builder.nodeId;
        this.pinnedAddress = builder.address;
        this.preferredNodeId = builder.preferredNodeId;
        this.isWrite = builder.isWrite;
        this.requestIdCount = builder.requestIdCount;
        this.isRead = builder.isRead;
        this.isReadProbe = builder.isReadProbe;
        this.isConfigChange = builder.isConfigChange;
        this.isUrgent = builder.isUrgent;
        this.reads = builder.reads;
        this.rotatesNodes = builder.rotatesNodes;
        this.ack = builder.ack;
        this.requestFactory = builder.requestFactory;
        this.timeoutMs = builder.timeoutMs;
        this.holdMs = builder.holdMs;
        this.sharedDeadline = builder.sharedDeadline;
        this.outcome = new OutcomeTracker(isWrite || isConfigChange, builder.requestId != null);
        if (builder.requestId != null) {
            this.tag = builder.requestId.toProtocolTag();
        }
        future.requestId = isWrite ? new RequestIdHolder(tag) : null;
    }

    /**
     * Returns the operation name of a transaction for error messages: the action of its write, such as "put", if it has
     * exactly one, otherwise "txn".
     */
    static String operationName(Txn txn) {
        return txn.writes().size() == 1 ? txn.writes().get(0).action().name().toLowerCase(Locale.ROOT) : "txn";
    }

    static String operationName(Change change) {
        if (change instanceof Change.Place || change instanceof Change.Spread) {
            return "replica change";
        } else if (change instanceof Change.AddNode || change instanceof Change.RemoveNode) {
            return "node change";
        }
        return change instanceof Change.Join ? "join" : change instanceof Change.Leave ? "leave" : "move";
    }

    /** Submits this call to the dispatcher. Runs on the transport's event loop. */
    @Override
    public void run() {
        onSubmit.accept(this);
    }

    /**
     * Builds the protocol request and records the newest state of the shard that the client has seen so far. A write
     * must already have its request id.
     */
    void buildProtocolRequest(SessionWatermark currentWatermark) {
        watermark = currentWatermark;
        request = requestFactory.apply(tag);
        int bytes = isWrite && !targetsExternalProgram ? request.payloadBytes() : 0;
        largeBytes = bytes > MAX_SMALL_BYTES ? bytes : 0;
        if (reads != null) {
            request = new Request.ReadAs(request, reads.toProtocolReadOptions(watermark.version()));
        } else if (ack != null && request.op() != Op.CAS && request instanceof Request.Write plain) {
            request = new Request.AckBy(plain, ack);
        }
    }

    /** Changes the state, and removes this call from the queue of the connection that it was waiting for, if any. */
    void transitionTo(State next) {
        if (!state.canBecome(next)) {
            throw new IllegalStateException("a call cannot go from " + state + " to " + next);
        }
        if (awaitedQueue != null) {
            awaitedQueue.callsIn(state).remove(this);
            awaitedQueue = null;
        }
        state = next;
    }

    /** Sets a new deadline, within the shared one. A call that was waiting until the old one waits until the new one. */
    void moveDeadline(long newDeadlineMs) {
        boolean waitsUntilDeadline = nextCheckMs == deadlineMs;
        deadlineMs = Math.min(newDeadlineMs, sharedDeadline.deadlineMs());
        nextCheckMs = waitsUntilDeadline ? deadlineMs : Math.min(nextCheckMs, deadlineMs);
    }

    Result toResult(Response response, NodeLink node) {
        // Check the common response types first, because each class that is loaded slows a short-lived CLI command.
        boolean isCommonResponse = isWrite || response instanceof Response.Value;
        Response.WeakRead relaxed = !isCommonResponse && response instanceof Response.WeakRead weaker ? weaker : null;
        if (isWrite && !(response instanceof Response.Written) && response instanceof Response.Duplicate duplicate) {
            return new Result(duplicate.first(), null, shardId, node.nodeId, node.name, attempts, tag, true);
        }
        Response answer = relaxed == null ? response : relaxed.answer();
        return new Result(answer, relaxed, shardId, node.nodeId, node.name, attempts, tag, false);
    }

    /** Returns whether any replica, not only the leader, may serve this read. */
    boolean allowsAnyReplica() {
        return bypassesDefaultReplica || reads != null && reads.allowsFollowerReads();
    }

    /** Returns a builder for a copy of this read that measures the latency of a node. */
    Builder toReadProbe(int nodeId) {
        Builder probe = new Builder(operationName, requestFactory);
        probe.isRead = true;
        probe.isReadProbe = true;
        probe.reads = reads;
        probe.shardId = shardId;
        probe.nodeId = nodeId;
        probe.timeoutMs = timeoutMs;
        return probe;
    }

    boolean isPinnedToNode() {
        return pinnedNodeId != 0 || pinnedAddress != null;
    }

    /**
     * Returns whether this call is awaiting a response from the node for the group that the call is currently routed
     * to.
     */
    boolean hasPendingAttemptOnNode(NodeLink node) {
        for (int i = 0; i < pendingAttempts.size(); i++) {
            if (pendingAttempts.get(i).node == node && pendingAttempts.get(i).groupId == groupId) {
                return true;
            }
        }
        return false;
    }

    /** Collects the request, destination and options of a new call. Fields that are not set keep their defaults. */
    static final class Builder {
        final String operationName;
        final Function<Request.WriteId, Request> requestFactory;
        byte[] key;
        int shardId = -1;
        int groupId = NO_GROUP;
        int nodeId;
        int preferredNodeId;
        String address;
        boolean isWrite;
        int requestIdCount = 1;
        boolean isRead;
        boolean isReadProbe;
        boolean isConfigChange;
        boolean isUrgent;
        boolean internal;
        Reads reads;
        boolean rotatesNodes;
        Ack ack;

        @Nullable
        RequestId requestId;

        /** An upper bound on this call's timeout. The client's request timeout applies if it is shorter. */
        long timeoutMs = Long.MAX_VALUE;

        long holdMs;
        SharedDeadline sharedDeadline = SharedDeadline.NONE;

        @Nullable
        Object submitter;

        Builder(String operationName, Function<Request.WriteId, Request> requestFactory) {
            this.operationName = operationName;
            this.requestFactory = requestFactory;
        }
    }
}
