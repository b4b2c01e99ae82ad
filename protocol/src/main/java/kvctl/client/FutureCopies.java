package kvctl.client;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Creates copies of a future that may stay incomplete for years, so that callers can cancel them or set timeouts. With
 * {@link CompletableFuture#copy}, the source would retain every copy until it completes. Here, a copy is released when
 * it is cancelled or times out, and an application that polls gets the same copy again. This class is thread-safe.
 */
final class FutureCopies<T> {
    /** The number of incomplete copies from which on the latest one is reused, if nothing depends on it. */
    private static final int REUSE_THRESHOLD = 32;

    private final Transport transport;
    private final CompletableFuture<T> source;
    private final Set<CompletableFuture<T>> pending = new LinkedHashSet<>(2);
    private @Nullable CompletableFuture<T> latest;

    FutureCopies(Transport transport, CompletableFuture<T> source) {
        this.transport = transport;
        this.source = source;
        source.whenComplete((value, failure) -> pendingCopies().forEach(this::completeLikeSource));
    }

    synchronized CompletableFuture<T> get() {
        CompletableFuture<T> copy = new ClientFuture<>(transport);
        if (source.isDone()) {
            completeLikeSource(copy);
            return copy;
        }
        // The only dependent of an unused copy is the callback that releases it.
        if (pending.size() < REUSE_THRESHOLD || latest == null || latest.getNumberOfDependents() != 1) {
            pending.add(copy);
            copy.whenComplete((value, failure) -> release(copy));
            latest = copy;
        }
        return latest;
    }

    private void completeLikeSource(CompletableFuture<T> copy) {
        source.whenComplete((value, failure) -> {
            if (failure == null) {
                copy.complete(value);
            } else {
                copy.completeExceptionally(failure);
            }
        });
    }

    private synchronized List<CompletableFuture<T>> pendingCopies() {
        return List.copyOf(pending);
    }

    private synchronized void release(CompletableFuture<T> copy) {
        pending.remove(copy);
        latest = copy.equals(latest) ? null : latest;
    }
}
