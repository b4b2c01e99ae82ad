package jetbrains.exodus.env;

import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import jetbrains.exodus.ByteIterable;
import jetbrains.exodus.log.Log;
import jetbrains.exodus.log.LogTip;
import jetbrains.exodus.log.RandomAccessLoggable;
import jetbrains.exodus.tree.ITree;
import jetbrains.exodus.tree.ITreeMutable;
import jetbrains.exodus.tree.TreeMetaInfo;
import jetbrains.exodus.tree.patricia.ModifiedNodeCounter;
import jetbrains.exodus.tree.patricia.PatriciaTree;

/**
 * A Xodus environment whose write transactions need a bounded amount of memory (HAZARDS D21). This class is part of kvctl. It is
 * in a package of Xodus because it needs package-private methods.
 *
 * <p>Xodus keeps every modified tree node in memory until the commit. A node whose old key or value has 16 bytes or more also
 * retains the whole page that it was read from, even after the page cache has evicted that page. A transaction that touches
 * scattered rows, whether it is a memtable flush or the cleaner's, would therefore need a page per row. Splitting a flush into
 * several commits is not an option: Xodus syncs whenever a file is full, so a crash could leave half of the flush, and applying the
 * Raft log to that state would repeat increments and appends.
 *
 * <p>Instead, transactions <em>spill</em>: they append the modified nodes of their Patricia trees to the Xodus log and continue
 * from the saved trees. No database root refers to these trees until the commit, so readers do not see them, and recovery
 * truncates them like any incomplete commit. The format of the files does not change.
 *
 * <p>All write transactions must be exclusive, so that only one of them runs at a time.
 */
public final class DiskSpillingEnvironment extends EnvironmentImpl {
    /**
     * The number of modified rows, or of inner tree nodes that keep a page in memory, after which a transaction spills
     * (writes its modified nodes to disk): a few MiB of pages. It also bounds each step of Xodus's log cleaner, which
     * moves the live nodes of one saved tree and cannot spill while doing so.
     */
    private static final int SPILL_THRESHOLD = 512;

    /**
     * The Xodus stores that the running transaction has modified since it last spilled (wrote its modified tree nodes
     * to disk), by structure id.
     */
    private final Map<Integer, StoreImpl> modified = new LinkedHashMap<>();

    private int changesSinceCheck;

    public DiskSpillingEnvironment(Log log, EnvironmentConfig config) {
        super(log, config);
    }

    @Override
    protected StoreImpl createStore(String name, TreeMetaInfo metaInfo) {
        // Only Patricia trees need to write modified nodes before the commit. The B+trees hold just a few rows per
        // group and per file.
        return metaInfo.isKeyPrefixing() ? new DiskSpillingStore(name, metaInfo) : super.createStore(name, metaInfo);
    }

    @Override
    protected void finishTransaction(TransactionBase txn) {
        if (txn.isExclusive()) {
            modified.clear();
            changesSinceCheck = 0;
        }
        super.finishTransaction(txn);
    }

    /**
     * Counts changes to a Xodus store, and returns true each time {@link #SPILL_THRESHOLD} changes have accumulated.
     */
    private boolean countChangesAndCheckThreshold(StoreImpl store, int count) {
        modified.put(store.getStructureId(), store);
        changesSinceCheck += count;
        if (changesSinceCheck < SPILL_THRESHOLD) {
            return false;
        }
        changesSinceCheck = 0;
        return true;
    }

    private int countNodesRetainingPages(ReadWriteTransaction txn) {
        return modified.values().stream()
                .mapToInt(store -> ModifiedNodeCounter.countInnerNodesRetainingPages(txn.getMutableTree(store)))
                .sum();
    }

    private void spillModifiedNodes(ReadWriteTransaction txn) {
        for (StoreImpl store : modified.values()) {
            ITree saved = saveTreeToLog(txn.getMutableTree(store));
            txn.removeTreeMutable(store);
            txn.clearImmutableTrees();
            // Xodus opens the transaction's new mutable tree through the store passed here, so pass a store that
            // returns the tree just saved.
            txn.getMutableTree(new StoreImpl(this, store.getName(), store.getMetaInfo()) {
                @Override
                ITree openImmutableTree(MetaTreeImpl metaTree) {
                    return saved;
                }
            });
        }
        modified.clear();
    }

    private ITree saveTreeToLog(ITreeMutable tree) {
        Log log = getLog();
        long rootAddress;
        synchronized (commitLock) { // Xodus's log cleaner syncs and deletes files outside of transactions.
            LogTip before = log.beginWrite();
            try {
                rootAddress = tree.save();
                log.flush(false);
            } catch (RuntimeException e) {
                log.revertWrite(before);
                throw e;
            }
            log.endWrite();
        }
        getGC().fetchExpiredLoggables(tree.getExpiredLoggables());
        return new PatriciaTree(log, rootAddress, tree.getStructureId());
    }

    private final class DiskSpillingStore extends StoreImpl {
        DiskSpillingStore(String name, TreeMetaInfo metaInfo) {
            super(DiskSpillingEnvironment.this, name, metaInfo);
        }

        @Override
        public boolean put(Transaction txn, ByteIterable key, ByteIterable value) {
            boolean changed = super.put(txn, key, value);
            spillIfNeeded(txn);
            return changed;
        }

        @Override
        public boolean delete(Transaction txn, ByteIterable key) {
            boolean changed = super.delete(txn, key);
            spillIfNeeded(txn);
            return changed;
        }

        /**
         * Counts one modified row and, at the threshold, spills the modified tree nodes to disk. A memtable flush
         * writes rows in key order, so a spill costs only one more copy of the tree path to the current row.
         */
        private void spillIfNeeded(Transaction txn) {
            if (countChangesAndCheckThreshold(this, 1)) {
                spillModifiedNodes((ReadWriteTransaction) txn);
            }
        }

        /**
         * Moves the live nodes of one saved tree out of the file that Xodus's log cleaner is reclaiming. The cleaner
         * visits nodes out of key order, so writing modified nodes before the commit (spilling) would write their
         * ancestors repeatedly and waste space. Its transaction therefore spills only if it really keeps pages of other
         * files in memory.
         */
        @Override
        public void reclaim(Transaction transaction, RandomAccessLoggable first, Iterator<RandomAccessLoggable> rest) {
            ReadWriteTransaction txn = (ReadWriteTransaction) transaction;
            int before = countReplacedTreeNodes(txn);
            super.reclaim(txn, first, rest);
            int replaced = countReplacedTreeNodes(txn) - before;
            if (replaced > 0
                    && countChangesAndCheckThreshold(this, replaced)
                    && countNodesRetainingPages(txn) >= SPILL_THRESHOLD) {
                spillModifiedNodes(txn);
            }
        }

        private int countReplacedTreeNodes(ReadWriteTransaction txn) {
            return txn.hasTreeMutable(this)
                    ? txn.getMutableTree(this).getExpiredLoggables().getSize()
                    : 0;
        }
    }
}
