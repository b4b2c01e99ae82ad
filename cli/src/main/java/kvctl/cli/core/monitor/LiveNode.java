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
 * What one node said last. It is asked again and again, but never before it has answered. Answers come on the client's
 * thread, questions from another one.
 */
final class LiveNode {
    private static final long ASK_MS = 1_000;

    /** As many as a page has room for. */
    private static final int ENTRIES = 10;

    /** An older node ends the connection when it is asked what it sees. */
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
     * Asks what it sees, and which faults are in force if that may have changed.
     *
     * @param thoroughly which faults are in force in any case
     * @param moving and how its shards move
     * @param withEntries and what its last entries hold
     * @param news gets what has happened there
     */
    void ask(boolean thoroughly, boolean moving, boolean withEntries, Consumer<List<NodeSight.Event>> news) {
        if (!asked.compareAndSet(false, true)) {
            return;
        }
        boolean older = look != null && look.older() && nowMs() - olderSinceMs < ASK_OLDER_AGAIN_MS;
        if (withEntries && !older) { // First, so that they are there when the sight is.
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
            faults = answer.isSilent() ? faults : List.of(); // They end with the process.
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

    /** Null: nothing yet. */
    NodePollResult look() {
        return look;
    }

    /** Since it last said something. */
    long silentMs() {
        return nowMs() - answeredMs;
    }

    ClusterSnapshot.Seen seen(String state) {
        return new ClusterSnapshot.Seen(state, sight, faults, shards, entries);
    }
}
