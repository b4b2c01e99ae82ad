package kvctl.client;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import kvctl.protocol.EntryText;
import kvctl.protocol.Request;
import kvctl.protocol.Response;

/**
 * Requests to the Raft replicas of one node, used to demonstrate how Raft works. They fail immediately if the node's
 * release does not support them.
 */
public final class Replicas {
    private Replicas() {}

    /**
     * Fetches the contents of the last {@code count} entries in each of a node's Raft logs; see
     * {@link Request.GetEntryTexts}.
     */
    public static CompletableFuture<List<EntryText>> entryTexts(
            KvClient client, int nodeId, int count, long timeoutMs) {
        return client.sendToNode("entries", nodeId, new Request.GetEntryTexts(count), timeoutMs)
                .thenApply(response -> ((Response.EntryTextsReply) response).entries());
    }

    /** Makes a node start an election in a group, and completes once it has done so; see {@link Request.Campaign}. */
    public static CompletableFuture<Response> campaign(KvClient client, int nodeId, int groupId, long timeoutMs) {
        return client.sendToNode("campaign", nodeId, new Request.Campaign(groupId), timeoutMs);
    }
}
