package kvctl.cli.command.backup;

import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import kvctl.cli.core.shell.Connection;
import kvctl.cli.core.shell.Shell;
import kvctl.client.KvException;
import kvctl.protocol.Response;

/** One node's rows of a shard, as they were when it was first asked, in key order. */
final class Replica {
    private static final long AGAIN_MS = 500;

    private final Shell shell;
    private final Connection connection;
    private final int shard;
    private final int nodeId;
    private final int mostTries;
    private final Deque<Response.Row> rows = new ArrayDeque<>();
    private long viewId;
    private long version;
    private byte[] next = new byte[0];
    private boolean ended;
    private String problem;

    /** @param tries to begin with it: a follower may not hear its leader just then */
    Replica(Shell shell, Connection connection, int shard, int nodeId, int tries) {
        this.shell = shell;
        this.connection = connection;
        this.shard = shard;
        this.nodeId = nodeId;
        this.mostTries = tries;
    }

    int nodeId() {
        return nodeId;
    }

    /** Of the shard, at the moment that is read. */
    long version() {
        return version;
    }

    /** Why it can't be read any more; null if it can. */
    String problem() {
        return problem;
    }

    /** Null behind the last one. */
    Response.Row row() {
        return rows.peek();
    }

    /** The row if it is of this key, else null. */
    Response.Row at(byte[] key) {
        Response.Row row = rows.peek();
        return row != null && Arrays.equals(row.key(), key) ? row : null;
    }

    /** Goes to the next row, or the first; false if the node can't be read. */
    boolean advance() {
        rows.poll();
        for (int tries = 1; rows.isEmpty() && !ended; tries++) {
            try {
                take((Response.ViewPage) connection
                        .ask(client -> client.viewAsync(shard, nodeId, viewId, next))
                        .response());
            } catch (KvException e) {
                boolean isGone = e.code() == KvException.Code.UNREACHABLE || e.code() == KvException.Code.TIMED_OUT;
                boolean isLast = isGone ? tries > 1 : tries >= mostTries; // At first the connection alone may be gone.
                if (viewId != 0 || !e.code().retryable() || isLast) {
                    problem = e.getMessage();
                    return false;
                }
                if (!isGone) {
                    shell.pause(AGAIN_MS);
                }
            }
        }
        return true;
    }

    private void take(Response.ViewPage page) {
        viewId = page.viewId();
        version = page.page().shardVersion();
        rows.addAll(page.page().rows());
        ended = !page.page().more();
        if (!ended) {
            byte[] last = rows.peekLast().key();
            next = Arrays.copyOf(last, last.length + 1);
        }
    }
}
