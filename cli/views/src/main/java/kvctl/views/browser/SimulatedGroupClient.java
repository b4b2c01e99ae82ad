package kvctl.views.browser;

import static kvctl.views.browser.CommandArguments.usageError;
import static kvctl.views.browser.SimulatedCommandRunner.SUCCESS;
import static kvctl.views.browser.SimulatedCommandRunner.errorResult;
import static kvctl.views.browser.SimulatedRaftGroup.GROUP_ID;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import kvctl.node.kv.command.EntryOutcome;
import kvctl.node.kv.command.LogCommandFormatter;
import kvctl.node.kv.command.WriteCommand;
import kvctl.protocol.Fault;
import kvctl.protocol.Op;
import kvctl.protocol.Request;
import kvctl.raft.CompletionCallback;
import kvctl.raft.Entry;
import kvctl.sim.SimNode;
import kvctl.text.Bytes;
import kvctl.text.ExitCode;
import kvctl.views.browser.SimulatedCommandRunner.PendingCommand;
import kvctl.views.lesson.LessonCluster.CommandResult;
import org.jspecify.annotations.Nullable;

/**
 * A key-value client for a {@link SimulatedRaftGroup}. Each log entry that it writes holds a unique number, by which
 * the simulator's invariant checks identify the entry, followed by the same {@link WriteCommand} that real nodes use.
 * There are no client sessions, so a write with an unknown outcome is retried only by a command that repeats its request
 * id. A replica finds the ids that it has applied in its log, and in the compacted entries that this class keeps.
 */
final class SimulatedGroupClient {
    /** The random part of the request ids that this client chooses. */
    private static final long SESSION_RANDOM = 0x51a7_0000_0000_0000L;

    private static final int MAX_REQUEST_ID_LENGTH = 64;

    private final SimulatedRaftGroup group;
    private long writeCount;

    /** The committed entries from index 1 on, which stand for the data in a snapshot. */
    private final List<Entry> compacted = new ArrayList<>();

    /** The writes whose request id a command has given, by that id. */
    private final Map<Request.WriteId, byte[]> writesByRequestId = new HashMap<>();

    /** The numbers that stand for the words that commands have given as request ids. */
    private final Map<String, Long> wordIds = new HashMap<>();

    SimulatedGroupClient(SimulatedRaftGroup group) {
        this.group = group;
    }

    static String describeLogEntry(Entry entry) {
        return entry.kind() == Entry.EntryKind.COMMAND ? LogCommandFormatter.summarize(decodeWrite(entry)) : "no-op";
    }

    /** Returns the summary that a node reports for an entry of its log. */
    String describeLogEntry(SimNode node, Entry entry) {
        boolean isSkipped = entry.index() <= node.status(GROUP_ID).lastApplied() && isDuplicate(node, entry);
        if (!isSkipped) {
            return describeLogEntry(entry);
        }
        boolean isAppend = decodeWrite(entry).op() == Op.APPEND;
        return describeLogEntry(entry) + (isAppend ? EntryOutcome.DUPLICATE_APPEND : EntryOutcome.DUPLICATE).mark();
    }

    /** Keeps the entries that a node has applied, before it compacts its log or sends a snapshot. */
    void retainAppliedEntries(SimNode node) {
        long applied = node.status(GROUP_ID).lastApplied();
        for (Entry entry : historyOf(node)) {
            if (entry.index() == compacted.size() + 1 && entry.index() <= applied) {
                compacted.add(entry);
            }
        }
    }

    /** Returns a node's entries from index 1 on, including the compacted ones. */
    List<Entry> historyOf(SimNode node) {
        List<Entry> entries =
                new ArrayList<>(compacted.subList(0, (int) node.status(GROUP_ID).firstLogIndex() - 1));
        entries.addAll(node.replicas().logTail(GROUP_ID, Integer.MAX_VALUE));
        return entries;
    }

    /** Returns whether an earlier entry of the node's log has the same request id. */
    private boolean isDuplicate(SimNode node, Entry entry) {
        Request.WriteId id =
                entry.kind() == Entry.EntryKind.COMMAND ? decodeWrite(entry).tag() : null;
        // The log is searched only for ids that a command has given, because this client never repeats one by itself.
        return id != null
                && writesByRequestId.containsKey(id)
                && historyOf(node).stream()
                        .filter(each -> each.index() < entry.index() && each.kind() == Entry.EntryKind.COMMAND)
                        .anyMatch(each -> decodeWrite(each).tag().equals(id));
    }

    /** Parses a request id. {@code RequestId.parse} needs a method that the browser's class library does not have. */
    private Request.WriteId parseRequestId(String text) {
        if (!text.matches("[1-9a-f][0-9a-f]{0,14}-[0-9a-f]{1,16}-[1-9a-f][0-9a-f]{0,14}")) {
            if (text.isEmpty() || text.length() > MAX_REQUEST_ID_LENGTH || text.contains(" ")) {
                throw usageError("A request id must be one word of 1 to " + MAX_REQUEST_ID_LENGTH + " characters.");
            }
            wordIds.putIfAbsent(text, wordIds.size() + 1L);
            return Request.WriteId.named(wordIds.get(text), 0, 1);
        }
        long[] parts = new long[3];
        for (int i = 0, part = 0; i < text.length(); i++) {
            if (text.charAt(i) == '-') {
                part++;
            } else {
                parts[part] = (parts[part] << 4) | Character.digit(text.charAt(i), 16);
            }
        }
        return new Request.WriteId(parts[0], parts[1], parts[2], 1);
    }

    private static Request.Write decodeWrite(Entry entry) {
        return WriteCommand.decode(Arrays.copyOfRange(entry.command(), Long.BYTES, entry.command().length))
                .write();
    }

    /**
     * Starts a put, append or delete.
     *
     * @param leaderAckOnly whether the write is acknowledged as soon as the leader has it, without waiting for a
     *     majority
     * @param requestId the request id, or null for a new one
     */
    PendingCommand startWrite(
            Op op, String key, String value, boolean leaderAckOnly, @Nullable String requestId, long timeoutMs) {
        Request.WriteId id = requestId == null
                ? new Request.WriteId(1, SESSION_RANDOM, writeCount + 1, 1)
                : parseRequestId(requestId);
        byte[] write = WriteCommand.encode(Request.Write.of(op, id, Bytes.fromText(key), 0, Bytes.fromText(value)), 0);
        if (requestId != null && !Arrays.equals(write, writesByRequestId.computeIfAbsent(id, unused -> write))) {
            throw usageError("This request id was already used for another write. Use a new id, or none.");
        }
        byte[] command = ByteBuffer.allocate(Long.BYTES + write.length)
                .putLong(++writeCount)
                .put(write)
                .array();
        return new RetryingRequest(op.word() + " '" + key + "'", 0, timeoutMs, node -> SUCCESS) {
            @Override
            void send(SimNode node, CompletionCallback callback) {
                mayHaveTakenEffect = true;
                node.submitClientRequest(raft -> {
                    if (leaderAckOnly) {
                        raft.proposeWithLeaderOnlyAck(GROUP_ID, command, callback);
                    } else {
                        raft.propose(GROUP_ID, command, callback);
                    }
                });
            }
        };
    }

    /**
     * Starts a linearizable read.
     *
     * @param targetNodeId the node that serves the read, or 0 for the leader
     */
    PendingCommand startLinearizableRead(String key, int targetNodeId, long timeoutMs) {
        return new RetryingRequest("get '" + key + "'", targetNodeId, timeoutMs, node -> readLocalValue(node, key)) {
            @Override
            void send(SimNode node, CompletionCallback callback) {
                node.submitClientRequest(raft -> raft.readLinearizableOnAnyReplica(GROUP_ID, callback));
            }
        };
    }

    /** Reads the value of a key from the log entries that a node has applied, without contacting other nodes. */
    CommandResult readLocalValue(SimNode node, String key) {
        if (!node.isUpAndNotPaused()) {
            return errorResult(ExitCode.UNREACHABLE, "n" + node.nodeId() + " does not respond.");
        }
        String value = null;
        long applied = node.status(GROUP_ID).lastApplied();
        for (Entry entry : historyOf(node)) {
            Request.Write write =
                    entry.kind() == Entry.EntryKind.COMMAND && entry.index() <= applied ? decodeWrite(entry) : null;
            if (write != null && Arrays.equals(write.key(), Bytes.fromText(key)) && !isDuplicate(node, entry)) {
                if (write.op() != Op.PUT && write.op() != Op.APPEND && write.op() != Op.DELETE) {
                    throw new IllegalArgumentException(write.op() + " is not simulated");
                }
                String before = write.op() == Op.APPEND && value != null ? value : "";
                value = write.op() == Op.DELETE ? null : before + Bytes.toText(write.value());
            }
        }
        return value == null
                ? errorResult(ExitCode.NOT_FOUND, "Key '" + key + "' not found.")
                : new CommandResult(0, value, null);
    }

    /** A single request. It is retried on each new leader until it succeeds, times out or may have taken effect. */
    private abstract class RetryingRequest implements PendingCommand {
        private final String description;
        private final int targetNodeId;
        private final long deadlineMs;
        private final Function<SimNode, CommandResult> onSuccess;
        private int contactedNodeId;
        private @Nullable CommandResult result;

        /** True if the write may have been appended to a Raft log, in which case it must not be retried. */
        boolean mayHaveTakenEffect;

        RetryingRequest(
                String description, int targetNodeId, long timeoutMs, Function<SimNode, CommandResult> onSuccess) {
            this.description = description;
            this.targetNodeId = targetNodeId;
            this.deadlineMs = group.nowMs() + timeoutMs;
            this.onSuccess = onSuccess;
        }

        abstract void send(SimNode node, CompletionCallback callback);

        @Override
        public CommandResult poll() {
            if (result == null && group.nowMs() >= deadlineMs) {
                result = mayHaveTakenEffect
                        ? errorResult(
                                ExitCode.UNKNOWN_OUTCOME, description + " got no response; it may still be applied.")
                        : errorResult(ExitCode.NO_QUORUM, description + " found no leader with a majority.");
            }
            int nodeId = targetNodeId == 0 ? group.cluster().leader() : targetNodeId;
            if (result == null && !mayHaveTakenEffect && nodeId != 0 && nodeId != contactedNodeId) {
                attemptOn(group.cluster().node(nodeId));
            }
            return result;
        }

        private void attemptOn(SimNode node) {
            contactedNodeId = node.nodeId();
            send(node, new CompletionCallback() {
                @Override
                public void onSuccess(long index, @Nullable Object reply) {
                    if (result == null && !group.isActive(new Fault.DropReplies(node.nodeId()))) {
                        result = onSuccess.apply(node);
                    }
                }

                @Override
                public void onFailure(Failure failure) {
                    mayHaveTakenEffect &= !failure.isDefinitelyNotApplied();
                    contactedNodeId = 0;
                }
            });
        }
    }
}
