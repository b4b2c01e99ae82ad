package kvctl.storage.xodus;

import static kvctl.storage.engine.StorageEngine.META_TABLE;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import jetbrains.exodus.ArrayByteIterable;
import jetbrains.exodus.ByteIterable;
import jetbrains.exodus.env.Cursor;
import jetbrains.exodus.env.EnvironmentConfig;
import jetbrains.exodus.env.EnvironmentImpl;
import jetbrains.exodus.env.Environments;
import jetbrains.exodus.env.Store;
import jetbrains.exodus.env.StoreConfig;
import jetbrains.exodus.env.Transaction;
import jetbrains.exodus.env.TreeRootEnvironment;
import jetbrains.exodus.io.Block;
import jetbrains.exodus.log.LogConfig;

/** Opens the files of an engine with Xodus's own trees and cleaner, as earlier releases do. */
final class PlainXodus {
    private PlainXodus() {}

    /** Runs an action on files whose log end has been recovered, and closes them. */
    static void run(XodusLogFiles files, Consumer<EnvironmentImpl> action) {
        EnvironmentConfig settings = XodusEngine.createSettings();
        try (EnvironmentImpl env = new TreeRootEnvironment(
                Environments.newLogInstance(LogConfig.create(files, files), settings), settings)) {
            action.accept(env);
        } finally {
            files.closeReaders();
        }
    }

    /**
     * Creates a database with an empty metadata table, whose log continues at a file's start address as if the files
     * before it had been cleaned. A commit record is valid at any address, so that file begins with a copy of the log.
     */
    static void createLogAt(long address, Supplier<XodusLogFiles> openFiles) {
        run(
                openFiles.get(),
                env -> env.executeInExclusiveTransaction(
                        txn -> env.openStore(META_TABLE, XodusTransaction.storeConfigFor(META_TABLE), txn)));
        XodusLogFiles files = openFiles.get();
        Block first = files.getBlocks().iterator().next();
        byte[] records = new byte[(int) first.length()];
        first.read(records, 0, 0, records.length);
        files.closeReaders();
        byte[] padding = new byte[XodusLogFiles.FILE_BYTES - records.length];
        Arrays.fill(padding, (byte) (XodusLogReader.PADDING_TYPE ^ XodusLogReader.HIGH_BIT));
        append(files, 0, records.length, padding);
        append(files, address, 0, records);
        files.syncDirectory();
    }

    private static void append(XodusLogFiles files, long fileAddress, int fileLength, byte[] bytes) {
        files.openOrCreateBlock(fileAddress, fileLength);
        files.write(bytes, 0, bytes.length);
        files.sync();
        files.close();
    }

    /** Reads all rows with cursors, and checks that lookups and the stored row counts agree with them. */
    static TableContents readAll(EnvironmentImpl env) {
        Map<String, NavigableMap<String, ByteBuffer>> tables = new TreeMap<>();
        env.executeInReadonlyTransaction(txn -> env.getAllStoreNames(txn)
                .forEach(name -> tables.put(name, readRows(txn, env.openStore(name, StoreConfig.USE_EXISTING, txn)))));
        return new TableContents(tables);
    }

    private static NavigableMap<String, ByteBuffer> readRows(Transaction txn, Store store) {
        NavigableMap<String, ByteBuffer> rows = new TreeMap<>();
        try (Cursor cursor = store.openCursor(txn)) {
            while (cursor.getNext()) {
                byte[] key = toBytes(cursor.getKey());
                rows.put(TableContents.decodeKey(key), ByteBuffer.wrap(toBytes(cursor.getValue())));
                if (store.get(txn, new ArrayByteIterable(key)) == null) {
                    throw new AssertionError("plain Xodus cannot look up a row of " + store.getName());
                }
            }
        }
        assertThat(store.count(txn)).as("the row count of %s", store.getName()).isEqualTo(rows.size());
        return rows;
    }

    private static byte[] toBytes(ByteIterable bytes) {
        return Arrays.copyOf(bytes.getBytesUnsafe(), bytes.getLength());
    }
}
