package kvctl.client;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import kvctl.protocol.EntryText;
import kvctl.protocol.Response;

/**
 * Requests to the Raft replicas of a node. All methods are thread-safe.
 *
 * @deprecated Use {@link KvClient#admin}.
 */
@Deprecated
public final class Replicas {
    private Replicas() {}

    /**
     * Fetches summaries of the last entries in a node's Raft logs.
     *
     * @deprecated Use {@link AdminClient#logEntriesAsync(int, int, Duration)}.
     */
    @Deprecated
    public static CompletableFuture<List<EntryText>> entryTexts(
            KvClient client, int nodeId, int count, long timeoutMs) {
        return client.admin().logEntriesAsync(nodeId, count, Duration.ofMillis(timeoutMs));
    }

    /**
     * Makes a node start an election in a group.
     *
     * @deprecated Use {@link AdminClient#startElectionAsync(int, int, Duration)}.
     */
    @Deprecated
    public static CompletableFuture<Response> campaign(KvClient client, int nodeId, int groupId, long timeoutMs) {
        return client.admin().startElectionAsync(nodeId, groupId, Duration.ofMillis(timeoutMs));
    }
}
