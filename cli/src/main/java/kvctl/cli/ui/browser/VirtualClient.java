package kvctl.cli.ui.browser;

import static kvctl.cli.ui.browser.VirtualGroup.GROUP;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.function.Function;
import kvctl.cli.ui.lesson.LessonCluster.Ran;
import kvctl.node.kv.command.CommandText;
import kvctl.node.kv.command.WriteCommand;
import kvctl.protocol.Op;
import kvctl.protocol.Request;
import kvctl.raft.CompletionCallback;
import kvctl.raft.Entry;
import kvctl.sim.SimNode;
import kvctl.text.Bytes;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * A key-value client for a {@link VirtualGroup}. Each log entry that it writes holds a unique number, by which the
 * simulator's invariant checks identify the entry, followed by the same {@link WriteCommand} that real nodes use. There
 * are no client sessions, so a write with an unknown outcome is not retried.
 */
final class VirtualClient {
    static final Ran DONE = new Ran(0, "", null);

    private static final Request.Tag TAG = new Request.Tag(1, 1, 1, 1);

    private final VirtualGroup group;
    private long writes;

    /** A command that may take several ticks to complete. */
    interface Pending {
        /**
         * Advances the command. Called once per tick.
         *
         * @return the result, or null if the command has not completed yet
         */
        Ran poll();
    }

    VirtualClient(VirtualGroup group) {
        this.group = group;
    }

    static Ran failed(ExitCode code, String message) {
        return new Ran(code.code(), "", new UserException(code, message, null));
    }

    static String text(Entry entry) {
        return entry.kind() == Entry.Kind.COMMAND ? CommandText.summarize(write(entry)) : "no-op";
    }

    private static Request.Write write(Entry entry) {
        return WriteCommand.decode(Arrays.copyOfRange(entry.command(), Long.BYTES, entry.command().length))
                .write();
    }

    /**
     * Starts a put, append or delete.
     *
     * @param leaderAckOnly whether the write is acknowledged as soon as the leader has it, without waiting for a
     *     majority
     */
    Pending write(Op op, String key, String value, boolean byLeader, long limitMs) {
        byte[] write = WriteCommand.encode(Request.Write.of(op, TAG, Bytes.of(key), 0, Bytes.of(value)), 0);
        byte[] command = ByteBuffer.allocate(Long.BYTES + write.length)
                .putLong(++writes)
                .put(write)
                .array();
        return new Call(op.word() + " '" + key + "'", 0, limitMs, node -> DONE) {
            @Override
            void send(SimNode node, CompletionCallback waiter) {
                isExposed = true;
                node.execute(turn -> {
                    if (byLeader) {
                        turn.proposeWithLeaderAck(GROUP, command, waiter);
                    } else {
                        turn.propose(GROUP, command, waiter);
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
    Pending get(String key, int fromId, long limitMs) {
        return new Call("get '" + key + "'", fromId, limitMs, node -> value(node, key)) {
            @Override
            void send(SimNode node, CompletionCallback waiter) {
                node.execute(turn -> turn.readOnAnyReplica(GROUP, waiter));
            }
        };
    }

    /** Reads the value of a key from the log entries that a node has applied, without contacting other nodes. */
    Ran value(SimNode node, String key) {
        if (!node.isRunning()) {
            return failed(ExitCode.UNREACHABLE, "n" + node.nodeId() + " does not respond.");
        }
        String value = null;
        long applied = node.status(GROUP).lastApplied();
        for (Entry entry : node.replicas().lastEntries(GROUP, Integer.MAX_VALUE)) {
            Request.Write write = entry.kind() == Entry.Kind.COMMAND && entry.index() <= applied ? write(entry) : null;
            if (write != null && Arrays.equals(write.key(), Bytes.of(key))) {
                String before = write.op() == Op.APPEND && value != null ? value : "";
                value = write.op() == Op.DELETE ? null : before + Bytes.toText(write.value());
            }
        }
        return value == null ? failed(ExitCode.NOT_FOUND, "Key '" + key + "' not found.") : new Ran(0, value, null);
    }

    /** A single request. It is retried on each new leader until it succeeds, times out or may have taken effect. */
    private abstract class Call implements Pending {
        private final String what;
        private final int fromId;
        private final long untilMs;
        private final Function<SimNode, Ran> answer;
        private int askedId;
        private Ran ended;

        /** True if the write may have reached a log, in which case it must not be retried. */
        boolean isExposed;

        Call(String what, int fromId, long limitMs, Function<SimNode, Ran> answer) {
            this.what = what;
            this.fromId = fromId;
            this.untilMs = group.nowMs() + limitMs;
            this.answer = answer;
        }

        abstract void send(SimNode node, CompletionCallback waiter);

        @Override
        public Ran poll() {
            if (ended == null && group.nowMs() >= untilMs) {
                ended = isExposed
                        ? failed(ExitCode.UNKNOWN_OUTCOME, what + " got no answer; it may still be applied.")
                        : failed(ExitCode.NO_QUORUM, what + " found no leader with a majority.");
            }
            int nodeId = fromId == 0 ? group.cluster().leader() : fromId;
            if (ended == null && !isExposed && nodeId != 0 && nodeId != askedId) {
                ask(group.cluster().node(nodeId));
            }
            return ended;
        }

        private void ask(SimNode node) {
            askedId = node.nodeId();
            send(node, new CompletionCallback() {
                @Override
                public void onSuccess(long index, Object reply) {
                    ended = ended == null ? answer.apply(node) : ended;
                }

                @Override
                public void onFailure(Failure why) {
                    isExposed &= !why.isDefinite();
                    askedId = 0;
                }
            });
        }
    }
}
