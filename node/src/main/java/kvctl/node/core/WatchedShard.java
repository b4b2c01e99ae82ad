package kvctl.node.core;

import kvctl.node.kv.KvStateMachine;
import kvctl.node.kv.WatchEventBuffer.ShardEventBuffer;
import kvctl.protocol.KeyEvent;

/**
 * Listens to the event history of one shard, and marks the watchers that an event matches. A watcher that is not marked
 * therefore has nothing to read, and its position is the end of the history. Only the node's event loop thread uses this
 * class.
 */
final class WatchedShard implements ShardEventBuffer.Listener {
    final int id;
    private final GroupWatchers group;
    private final KvStateMachine machine;
    private ShardEventBuffer history;
    private boolean isServed;

    WatchedShard(int id, GroupWatchers group, KvStateMachine machine) {
        this.id = id;
        this.group = group;
        this.machine = machine;
        this.history = machine.reader().eventHistory(id);
        this.isServed = machine.servesShard(id);
        history.setListener(this);
    }

    /** Returns the history as of the last {@link #refresh}. */
    ShardEventBuffer history() {
        return history;
    }

    boolean isServed() {
        return isServed;
    }

    @Override
    public void onEvent(KeyEvent.Kind kind, byte[] key, long version) {
        group.markMatchingWatchers(id, kind, key, version - 1);
    }

    /**
     * Marks all watchers of the shard if it has been frozen or its history has been replaced, as by a restore. They then
     * read on from the end of the old history, and so notice what they would miss (HAZARDS T5).
     */
    void refresh() {
        ShardEventBuffer current = machine.reader().eventHistory(id);
        boolean wasServed = isServed;
        isServed = machine.servesShard(id);
        if (current != history || isServed != wasServed) {
            // The watchers of a shard that was not served have been marked already.
            if (wasServed) {
                group.markAllWatchers(id, history.lastVersion());
            }
            stopListening();
            history = current;
            history.setListener(this);
        }
    }

    void stopListening() {
        history.setListener(null);
    }
}
