package kvctl.node.migration;

import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import kvctl.protocol.Response;
import kvctl.raft.CompletionCallback;
import kvctl.raft.MultiRaft;
import org.jspecify.annotations.Nullable;

/**
 * Proposes the entries that delete a shard's rows, one at a time in each group. Unlike the other steps, such an entry is
 * not repeated while it is in flight, because each duplicate would delete more rows in the same iteration of the event
 * loop.
 */
final class DeletionPacer {
    /** The minimum interval between the entries of a large shard, which leaves time to serve clients. */
    private static final long INTERVAL_MS = 50;

    private final MultiRaft raft;
    private final MigrationProposalTracker proposals;

    /** The earliest time of the next entry, by group id. It is {@link Long#MAX_VALUE} while one is in flight. */
    private final Map<Integer, Long> nextMs = new TreeMap<>();

    DeletionPacer(MultiRaft raft, MigrationProposalTracker proposals) {
        this.raft = raft;
        this.proposals = proposals;
    }

    void proposeIfDue(int groupId, byte[] command) {
        long dueMs = nextMs.getOrDefault(groupId, Long.MIN_VALUE);
        if (dueMs > proposals.nowMs()) {
            proposals.scheduleWakeUp(dueMs);
            return;
        }
        nextMs.put(groupId, Long.MAX_VALUE);
        raft.propose(groupId, command, new CompletionCallback() {
            @Override
            public void onSuccess(long index, @Nullable Object reply) {
                scheduleNext(groupId, reply instanceof Response.Ok ? 0 : INTERVAL_MS);
            }

            @Override
            public void onFailure(Failure failure) {
                scheduleNext(groupId, MigrationProposalTracker.RETRY_DELAY_MS);
            }
        });
    }

    private void scheduleNext(int groupId, long delayMs) {
        nextMs.put(groupId, proposals.nowMs() + delayMs);
        proposals.scheduleWakeUp(proposals.nowMs() + delayMs);
    }

    void retainGroups(Set<Integer> ledGroupIds) {
        nextMs.keySet().retainAll(ledGroupIds);
    }
}
