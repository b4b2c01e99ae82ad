package kvctl.client;

import java.nio.charset.StandardCharsets;
import java.util.concurrent.CompletableFuture;
import kvctl.protocol.Op;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Utf8;

/**
 * Requests that are supported only by clusters whose nodes run an external, user-supplied program; see
 * {@link kvctl.protocol.ShardMap#isOfPrograms}. All methods are thread-safe, and their futures fail with a
 * {@link KvException}.
 */
public final class Programs {
    private Programs() {}

    /**
     * Performs a compare-and-set by value: writes {@code value} if the key currently holds {@code expected}. See
     * {@link Request.CasValue}.
     */
    public static CompletableFuture<Result> cas(KvClient client, byte[] key, byte[] expected, byte[] value) {
        byte[] keyCopy = client.calls.defensiveCopy(key);
        byte[] expectedCopy = client.calls.defensiveCopy(expected);
        byte[] valueCopy = client.calls.defensiveCopy(value);
        Call.Builder builder =
                new Call.Builder("cas", tag -> new Request.CasValue(tag, keyCopy, expectedCopy, valueCopy));
        return client.calls.startKeyOperation(Op.CAS, builder, keyCopy, valueCopy);
    }

    /**
     * Sends a message to the user's external program that a node runs. The body must be a JSON object, and the future
     * completes with the body of the program's reply.
     */
    public static CompletableFuture<String> send(KvClient client, int nodeId, String body) {
        return client.calls
                .sendToNode("send", nodeId, new Request.Send(Utf8.encode(body, "body")), Long.MAX_VALUE)
                .thenApply(response -> new String(((Response.Value) response).value(), StandardCharsets.UTF_8));
    }
}
