package kvctl.client;

import java.util.concurrent.CompletableFuture;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Vitals;

/**
 * Host-level requests: fetching a node's host health metrics and recording a completed backup. A request fails if the
 * node's release does not support it, or if the node cannot be reached within {@code timeoutMs}.
 */
public final class Machines {
    private Machines() {}

    public static CompletableFuture<Vitals> vitals(KvClient client, int nodeId, long timeoutMs) {
        return client.sendToNode("vitals", nodeId, new Request.GetVitals(), timeoutMs)
                .thenApply(response -> ((Response.VitalsReply) response).vitals());
    }

    /** Notifies a node that a backup of its cluster has completed. */
    public static CompletableFuture<Response> noteBackup(KvClient client, int nodeId, long timeoutMs) {
        return client.sendToNode("backup", nodeId, new Request.NoteBackup(), timeoutMs);
    }
}
