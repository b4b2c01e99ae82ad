package kvctl.node.core;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import kvctl.node.kv.KvMachine;
import kvctl.protocol.Request;
import kvctl.protocol.Response;

/**
 * Holds long-polling watch requests until their first event arrives. A request that sees no event gets an empty
 * response when its wait time is over.
 */
final class Watches {
    /** The maximum number of pending watch requests. The next constant limits how long each one waits (HAZARDS A1). */
    private static final int MOST = 2048;

    private static final long LONGEST_WAIT_MS = 5000;

    private final ReplicaManager groups;
    private final List<Open> open = new ArrayList<>();
    private long nextMs = Long.MAX_VALUE;

    /** A watch request that is waiting for its first event. */
    private static final class Open {
        final PendingRequest pending;
        final Request.Watch watch;
        final int groupId;
        final long untilMs;

        /** The shard version up to which no event has matched this watch. */
        long afterVersion;

        Open(PendingRequest pending, Request.Watch watch, int groupId, long untilMs) {
            this.pending = pending;
            this.watch = watch;
            this.groupId = groupId;
            this.untilMs = untilMs;
            this.afterVersion = watch.afterVersion();
        }
    }

    Watches(ReplicaManager groups) {
        this.groups = groups;
    }

    /** Registers a watch request after this node has confirmed that it leads the request's group. */
    void add(PendingRequest pending, Request.Watch watch, int groupId, long nowMs) {
        long waitMs = watch.afterVersion() == Request.Watch.NOW ? 0 : Math.min(watch.waitMs(), LONGEST_WAIT_MS);
        if (open.size() < MOST) {
            open.add(new Open(pending, watch, groupId, nowMs + waitMs));
        } else {
            String message = "%s already has %d watches of shards."
                    .formatted(groups.self().name(), MOST);
            pending.answer(new Response.Refused(Response.Code.BUSY, message, 0));
        }
    }

    /** Responds to the watches that have events or have timed out. Called at the end of each event-loop iteration. */
    void tick(long nowMs) {
        nextMs = Long.MAX_VALUE;
        if (!open.isEmpty()) {
            open.removeIf(each -> answer(each, nowMs));
        }
    }

    /** Responds to the watch if it has events, has timed out or must be rejected. Returns false if it keeps waiting. */
    private boolean answer(Open each, long nowMs) {
        Response answer = each.pending.isDoorFull() ? PendingRequest.DOOR_FULL : events(each);
        if (answer instanceof Response.Events found && found.events().isEmpty() && nowMs < each.untilMs) {
            each.afterVersion = found.shardVersion();
            nextMs = Math.min(nextMs, each.untilMs);
            return false;
        }
        // Report the watch's progress before any refusal: the events since its original position may be gone when it
        // retries.
        boolean hasAdvanced = answer instanceof Response.Refused && each.afterVersion != each.watch.afterVersion();
        Response told = hasAdvanced ? new Response.Events(List.of(), each.afterVersion, each.groupId, 0) : answer;
        each.pending.answer(told);
        return true;
    }

    private Response events(Open each) {
        KvMachine machine = groups.machines().get(each.groupId);
        return machine == null
                ? new Response.Refused(Response.Code.WRONG_GROUP, "The replica that was watched is gone.", 0)
                : machine.events(each.watch, each.afterVersion);
    }

    long nextDeadlineMs() {
        return nextMs;
    }

    void stop(Consumer<PendingRequest> refuse) {
        open.forEach(each -> refuse.accept(each.pending));
        open.clear();
    }
}
