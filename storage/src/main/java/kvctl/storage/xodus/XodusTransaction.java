package kvctl.storage.xodus;

import jetbrains.exodus.ArrayByteIterable;
import jetbrains.exodus.ByteIterable;
import jetbrains.exodus.env.Store;
import jetbrains.exodus.env.StoreConfig;
import jetbrains.exodus.env.Transaction;
import jetbrains.exodus.env.TreeRootEnvironment;
import kvctl.storage.engine.StorageEngine;
import kvctl.storage.engine.Tombstone;
import org.jspecify.annotations.Nullable;

/**
 * An exclusive Xodus write transaction, in which {@link PatriciaTreeWriter} writes the Patricia trees and Xodus writes
 * the B+trees and the commit record. Opening a table ends the use of the previous one, because the nodes of different
 * trees must not be interleaved in the log.
 */
final class XodusTransaction implements AutoCloseable {
    private final TreeRootEnvironment env;
    private final XodusLogAppender appender;
    private final FileUtilization utilization;
    private final Transaction txn;
    private @Nullable Store openStore;
    private @Nullable PatriciaTreeWriter openTree;
    private boolean hasNewRoots;

    XodusTransaction(TreeRootEnvironment env, XodusLogAppender appender, FileUtilization utilization) {
        this.env = env;
        this.appender = appender;
        this.utilization = utilization;
        this.txn = env.beginExclusiveTransaction();
    }

    /**
     * Returns whether a table is a Patricia tree, which finds random keys several times faster than a B+tree. The
     * tables of state machines are; the metadata and the logs of old formats are not.
     */
    static boolean isPatriciaTree(String table) {
        return table.startsWith(StorageEngine.STATE_TABLE_PREFIX);
    }

    static StoreConfig storeConfigFor(String table) {
        return isPatriciaTree(table) ? StoreConfig.WITHOUT_DUPLICATES_WITH_PREFIXING : StoreConfig.WITHOUT_DUPLICATES;
    }

    boolean hasTable(String table) {
        return env.storeExists(table, txn);
    }

    /** Opens a table for writing, and creates it if necessary. */
    StorageEngine.TableWriter openTable(String table) {
        return isPatriciaTree(table) ? openTree(table) : new BTreeWriter(openStore(table), txn);
    }

    /** Opens a table that is a Patricia tree for writing, and creates it if necessary. */
    PatriciaTreeWriter openTree(String table) {
        finishOpenTree();
        openStore = openStore(table);
        openTree = new PatriciaTreeWriter(
                env.getLog(),
                appender,
                utilization,
                TreeRootEnvironment.structureId(openStore),
                TreeRootEnvironment.rootAddress(txn, openStore));
        return openTree;
    }

    /** Removes a table and its rows, if it exists. This transaction must not have opened the table. */
    void dropTable(String table) {
        if (hasTable(table)) {
            Store store = openStore(table);
            if (isPatriciaTree(table)) {
                utilization.removeTree(TreeRootEnvironment.rootAddress(txn, store));
            }
            TreeRootEnvironment.unlinkStore(txn, store);
            hasNewRoots = true;
        }
    }

    /** Writes a new copy of every B+tree. */
    void rewriteBTrees() {
        env.rewriteBTrees(txn);
    }

    void commit() {
        finishOpenTree();
        if (hasNewRoots) {
            // Xodus commits only if it has modified a tree itself.
            TreeRootEnvironment.rewriteRoot(txn, openStore(StorageEngine.META_TABLE));
        }
        if (!txn.commit()) {
            throw new IllegalStateException("unexpected commit conflict with a single writer");
        }
    }

    /** Abandons the transaction unless it has committed. The engine must not write again after an abandoned one. */
    @Override
    public void close() {
        if (!txn.isFinished()) {
            env.getLog().abortWrite();
            txn.abort();
        }
    }

    private Store openStore(String table) {
        return env.openStore(table, storeConfigFor(table), txn);
    }

    private void finishOpenTree() {
        if (openTree != null) {
            long rootAddress = openTree.finish();
            if (rootAddress != TreeRootEnvironment.rootAddress(txn, openStore)) {
                TreeRootEnvironment.setRootAddress(txn, openStore, rootAddress);
                hasNewRoots = true;
            }
            openTree = null;
        }
    }

    private record BTreeWriter(Store store, Transaction txn) implements StorageEngine.TableWriter {
        @Override
        public int valueLength(byte[] key) {
            ByteIterable value = store.get(txn, new ArrayByteIterable(key));
            return value == null ? -1 : value.getLength();
        }

        @Override
        public void write(byte[] key, byte[] value) {
            if (value == Tombstone.VALUE) {
                store.delete(txn, new ArrayByteIterable(key));
            } else {
                store.put(txn, new ArrayByteIterable(key), new ArrayByteIterable(value));
            }
        }
    }
}
