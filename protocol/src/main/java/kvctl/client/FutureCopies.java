package kvctl.client;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.CompletableFuture;

/**
 * Creates independent copies of a future that may stay incomplete for years, so that callers can cancel them or set
 * timeouts. With {@link CompletableFuture#copy}, the source would retain every copy until it completes, and an
 * application that polls would run out of memory. Here, an older copy on which nothing depends is kept only as long as
 * its caller refers to it. This class is thread-safe.
 */
final class FutureCopies<T> {
    /**
     * The number of new copies that are kept in any case. That gives a caller time to pass its copy to a method such as
     * {@link CompletableFuture#anyOf}, which does not notify the copy.
     */
    private static final int MAX_RECENT_COPIES = 32;

    private final Transport transport;
    private final CompletableFuture<T> source;
    private final ArrayDeque<Copy> recent = new ArrayDeque<>(2);
    private final Set<Copy> retained = new LinkedHashSet<>(2);
    private final Map<Copy, Boolean> unused = new WeakHashMap<>(2);

    /** A copy that is retained once a stage has been derived from it. */
    private final class Copy extends ClientFuture<T> {
        private boolean isHandedOut;

        Copy() {
            super(transport);
        }

        @Override
        public <U> CompletableFuture<U> newIncompleteFuture() {
            retain(this);
            return super.newIncompleteFuture();
        }
    }

    FutureCopies(Transport transport, CompletableFuture<T> source) {
        this.transport = transport;
        this.source = source;
        source.whenComplete((value, failure) -> pendingCopies().forEach(this::completeLikeSource));
    }

    synchronized CompletableFuture<T> get() {
        Copy copy = new Copy();
        if (source.isDone()) {
            completeLikeSource(copy);
            return copy;
        }
        copy.whenComplete((value, failure) -> release(copy));
        copy.isHandedOut = true;
        recent.add(copy);
        if (recent.size() > MAX_RECENT_COPIES) {
            Copy oldest = recent.remove();
            unused.put(oldest, true);
            // The only dependent of an unused copy is the callback that releases it.
            if (oldest.getNumberOfDependents() > 1) {
                retain(oldest);
            }
        }
        return copy;
    }

    private synchronized void retain(Copy copy) {
        if (copy.isHandedOut && !copy.isDone()) {
            retained.add(copy);
        }
    }

    private synchronized void release(Copy copy) {
        retained.remove(copy);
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

    private synchronized List<Copy> pendingCopies() {
        List<Copy> all = new ArrayList<>(retained);
        all.addAll(recent);
        all.addAll(unused.keySet());
        return all;
    }
}
