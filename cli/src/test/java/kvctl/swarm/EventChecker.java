package kvctl.swarm;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.util.ArrayList;
import java.util.List;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Shards;
import org.jspecify.annotations.Nullable;

/**
 * Checks that one watch or subscription receives each matching event exactly once, and in order within its shard. This
 * class is thread-safe.
 */
final class EventChecker {
    private final List<Event> log;
    private final int shards;
    private final KeyEvent.Scope scope;
    private final byte[] watched;

    /** The matching events before {@link #logIndex} that have not been received. */
    private final List<Event> pending = new ArrayList<>(0);

    private int logIndex;

    /**
     * Creates a checker that expects the events that are added to the log from now on.
     *
     * @param log a thread-safe list to which each event is added before its write is sent
     */
    EventChecker(List<Event> log, int shards, KeyEvent.Scope scope, String watched) {
        this.log = log;
        this.shards = shards;
        this.scope = scope;
        this.watched = watched.getBytes(US_ASCII);
        this.logIndex = log.size();
    }

    /** Records a received event. Returns null if it is the next one of its shard, and otherwise the problem. */
    synchronized @Nullable String receive(Event event) {
        readLog();
        int shard = shardOf(event);
        for (int i = 0; i < pending.size(); i++) {
            if (shardOf(pending.get(i)) == shard) {
                Event expected = pending.remove(i);
                return expected.equals(event) ? null : "received " + event + " instead of " + expected;
            }
        }
        return "received " + event + " although no event was due";
    }

    /** Returns the oldest event that has not been received, or null if there is none. */
    synchronized @Nullable Event firstMissing() {
        readLog();
        return pending.isEmpty() ? null : pending.get(0);
    }

    private void readLog() {
        while (logIndex < log.size()) {
            Event event = log.get(logIndex++);
            if (scope.covers(watched, event.kind(), event.key().getBytes(US_ASCII), 0)) {
                pending.add(event);
            }
        }
    }

    private int shardOf(Event event) {
        return Shards.forKey(event.key().getBytes(US_ASCII), shards);
    }
}
