package kvctl.cli.command.backup;

import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import kvctl.cli.core.shell.Connection;
import kvctl.cli.core.shell.Shell;
import kvctl.client.KvException;
import kvctl.protocol.Response;

/**
 * A cursor over one replica's rows of a shard, in key order. It reads a snapshot that the node opens on the first
 * request.
 */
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

    /**
     * Creates a cursor that is positioned before the first row.
     *
     * @param attempts the maximum number of attempts to open the snapshot, which fails while a follower cannot reach
     *     its leader
     */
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

    /** Returns the version of the shard at the time of the snapshot. */
    long version() {
        return version;
    }

    /** Returns the error that made the replica unreadable, or null if there was none. */
    String problem() {
        return problem;
    }

    /** Returns the current row, or null after the last row. */
    Response.Row row() {
        return rows.peek();
    }

    /** Returns the current row if it has the given key, and null otherwise. */
    Response.Row at(byte[] key) {
        Response.Row row = rows.peek();
        return row != null && Arrays.equals(row.key(), key) ? row : null;
    }

    /**
     * Moves the cursor to the next row, or to the first row on the first call. Returns false if the replica cannot be
     * read.
     */
    boolean advance() {
        rows.poll();
        for (int tries = 1; rows.isEmpty() && !ended; tries++) {
            try {
                take((Response.ViewPage) connection
                        .ask(client -> client.viewAsync(shard, nodeId, viewId, next))
                        .response());
            } catch (KvException e) {
                boolean isGone = e.code() == KvException.Code.UNREACHABLE || e.code() == KvException.Code.TIMED_OUT;
                // An unreachable node gets one retry, because the first failure may only be a broken connection.
                boolean isLast = isGone ? tries > 1 : tries >= mostTries;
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
