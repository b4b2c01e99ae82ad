package kvctl.client;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import kvctl.protocol.EntryText;
import kvctl.protocol.Request;
import kvctl.protocol.Response;

/** Requests to the replicas of one node, for showing Raft at work. They fail at once if the node's release is too old for them. */
public final class Replicas {
    private Replicas() {}

    /** The contents of the last entries of each log; see {@link Request.GetEntryTexts}. */
    public static CompletableFuture<List<EntryText>> entryTexts(KvClient client, int nodeId, int count, long limitMs) {
        return client.askNode("entries", nodeId, new Request.GetEntryTexts(count), limitMs)
                .thenApply(answer -> ((Response.EntryTextsReply) answer).entries());
    }

    /** Completes when the node stands for election; see {@link Request.Campaign}. */
    public static CompletableFuture<Response> campaign(KvClient client, int nodeId, int groupId, long limitMs) {
        return client.askNode("campaign", nodeId, new Request.Campaign(groupId), limitMs);
    }
}
