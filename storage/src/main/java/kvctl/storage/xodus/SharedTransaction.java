package kvctl.storage.xodus;

import java.util.concurrent.atomic.AtomicInteger;
import jetbrains.exodus.env.Transaction;

/**
 * A reference-counted read-only transaction. A prefetch holds a reference, so that the cleaner deletes none of its files
 * after the event loop has moved on to a later transaction.
 */
final class SharedTransaction {
    private final Transaction txn;
    private final AtomicInteger references = new AtomicInteger(1);

    SharedTransaction(Transaction txn) {
        this.txn = txn;
    }

    Transaction get() {
        return txn;
    }

    void retain() {
        references.incrementAndGet();
    }

    void release() {
        if (references.decrementAndGet() == 0) {
            txn.abort();
        }
    }
}
