package kvctl.client;

import java.util.concurrent.CompletableFuture;
import kvctl.protocol.Internal;
import org.jspecify.annotations.Nullable;

/** Provides the request id of an asynchronous write whose caller stops waiting for it. This class is thread-safe. */
@Internal
public final class AbandonedWrites {
    private AbandonedWrites() {}

    /**
     * Returns the id of a write, and keeps that id valid for a retry. If the future is done after this call, its result
     * must be used instead, because the id may already have been released.
     *
     * @return the id, or null if the future is not the one that a write method returned
     */
    public static @Nullable RequestId pinRequestId(CompletableFuture<?> write) {
        return write instanceof ClientFuture<?> own ? own.pinRequestId() : null;
    }
}
