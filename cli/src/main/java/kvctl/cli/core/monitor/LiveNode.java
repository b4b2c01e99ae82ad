package kvctl.cli.core.monitor;

import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import kvctl.client.KvClient;
import kvctl.protocol.EntryText;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.NodeSight;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.ShardStatus;

/**
 * Polls one node and caches its latest responses. A new poll starts only after the previous one has completed. Polls
 * are started on the polling thread, and responses arrive on the client's thread.
 */
final class LiveNode {
    private static final long ASK_MS = 1_000;

    /** The number of log entries to fetch, which is as many as the web UI can display. */
    private static final int ENTRIES = 10;

    /**
     * How long to wait before requesting diagnostics again from a node of an older release. Such a node closes the
     * connection when it receives the request.
     */
    private static final long ASK_OLDER_AGAIN_MS = 10_000;

    private final KvClient client;
    private final int nodeId;
    private final AtomicBoolean asked = new AtomicBoolean();
    private volatile NodePollResult look;
    private volatile NodeSight sight;
    private volatile List<FaultStatus> faults = List.of();
    private volatile List<ShardStatus> shards = List.of();
    private volatile List<EntryText> entries = List.of();
    private volatile long answeredMs = nowMs();
    private volatile long known;
    private volatile boolean faultsChanged = true;
    private long olderSinceMs;

    LiveNode(KvClient client, int nodeId) {
        this.client = client;
        this.nodeId = nodeId;
    }

    private static long nowMs() {
        return System.nanoTime() / 1_000_000;
    }

    /**
     * Requests the node's diagnostics, and also its active faults if they may have changed.
     *
     * @param refreshFaults whether to request the active faults even if no change was reported
     * @param fetchShards whether to request the progress of the node's shard migrations
     * @param fetchEntries whether to request the contents of the node's last log entries
     * @param eventConsumer receives the node's new events
     */
    void ask(boolean thoroughly, boolean moving, boolean withEntries, Consumer<List<NodeSight.Event>> news) {
        if (!asked.compareAndSet(false, true)) {
            return;
        }
        boolean older = look != null && look.older() && nowMs() - olderSinceMs < ASK_OLDER_AGAIN_MS;
        if (withEntries && !older) {
            // Request the entries first, so that they are available when the diagnostics arrive.
            EntryTexts.ask(client, nodeId, ENTRIES).thenAccept(told -> entries = told.isEmpty() ? entries : told);
        }
        (older ? NodePollResult.askOlder(client, nodeId, ASK_MS) : NodePollResult.ask(client, nodeId, known, ASK_MS))
                .whenComplete((answer, bug) -> {
                    take(answer, news);
                    asked.set(false);
                });
        olderSinceMs = older ? olderSinceMs : nowMs();
        if (faultsChanged || thoroughly) {
            faultsChanged = false;
            client.faultsAsync(nodeId, new Request.ListFaults(), ASK_MS).thenAccept(reply -> {
                faults = reply instanceof Response.FaultsReply listed ? listed.faults() : List.of();
            });
        }
        if (moving) {
            client.shardsAsync(nodeId, ASK_MS).thenAccept(listed -> shards = listed);
        }
    }

    private void take(NodePollResult answer, Consumer<List<NodeSight.Event>> news) {
        if (answer == null) {
            return;
        }
        look = answer;
        if (answer.sight() == null) {
            faults = answer.isSilent() ? faults : List.of(); // Faults do not survive the node's process.
            return;
        }
        sight = answer.sight();
        answeredMs = nowMs();
        List<NodeSight.Event> events = answer.sight().events();
        if (!events.isEmpty()) {
            known = events.get(events.size() - 1).number();
            faultsChanged |= events.stream().anyMatch(EventText::isOfFault);
            news.accept(events);
        }
    }

    /** Returns the result of the last poll, or null if no poll has completed yet. */
    NodePollResult look() {
        return look;
    }

    /** Returns the time in milliseconds since the node last responded. */
    long silentMs() {
        return nowMs() - answeredMs;
    }

    ClusterSnapshot.Seen seen(String state) {
        return new ClusterSnapshot.Seen(state, sight, faults, shards, entries);
    }
}
