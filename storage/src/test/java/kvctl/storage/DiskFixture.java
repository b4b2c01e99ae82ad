package kvctl.storage;

import static kvctl.storage.StorageContract.DELHI_IDENTITY;
import static kvctl.storage.StorageContract.bytes;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import jetbrains.exodus.log.LogUtil;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.wal.RecordCodec;
import kvctl.storage.xodus.ChecksumTrailer;
import kvctl.storage.xodus.XodusLogFiles;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/**
 * The base class for tests of storage in real directories. It records and fails I/O operations, and simulates crashes
 * and corruption.
 */
public abstract class DiskFixture {
    public static final StorageConfig CONFIG = new StorageConfig(8 << 20, 0, 1_000, 6 << 20);

    @TempDir
    Path temp;

    final List<Storage> opened = new ArrayList<>();
    /** The names of the I/O operations performed by the storage's main and background threads. */
    final List<String> ioCalls = Collections.synchronizedList(new ArrayList<>());

    public Path dir;

    int copyCount;

    /** The index of the I/O operation that fails, counted from 0 since the last reset, or -1 for none. */
    int failingCall = -1;

    @BeforeEach
    void initDataDirectoryPath() {
        dir = temp.resolve("data");
    }

    @AfterEach
    void closeOpenedStorages() {
        opened.forEach(Storage::close);
    }

    Storage openStorage(Path dataDir) {
        XodusLogFiles files = new XodusLogFiles(dataDir.resolve("env"));
        files.setFaultHook(call -> {
            ioCalls.add(call);
            if (ioCalls.size() - 1 == failingCall) {
                throw new IOException("injected EIO");
            }
        });
        Storage storage = Storage.open(dataDir, DELHI_IDENTITY, CONFIG, files);
        opened.add(storage);
        return storage;
    }

    void resetIoCallsAndFailAt(int failing) {
        ioCalls.clear();
        failingCall = failing;
    }

    static Map<Path, Long> xodusFileSizes(Path dataDir) throws IOException {
        Map<Path, Long> lengths = new TreeMap<>();
        try (Stream<Path> files = Files.list(dataDir.resolve("env"))) {
            for (Path file : files.toList()) {
                lengths.put(dataDir.relativize(file), Files.size(file));
            }
        }
        return lengths;
    }

    /**
     * Returns a copy of the data directory as a killed process would leave it, with every write that reached the
     * operating system.
     */
    Path copyAsIfKilled() throws IOException {
        return copyDirectory(dir);
    }

    /**
     * Returns a copy of the data directory after a worst-case power failure, in which the tables lose all unsynced
     * data.
     */
    public Path copyAsIfPowerFailed() throws IOException {
        Path cut = copyDirectory(dir);
        Path last = lastXodusFile(cut);
        zeroXodusLogFromOffset(last, syncedXodusFileLength(last));
        return cut;
    }

    /** Flushes the storage until all applied changes are in the tables on disk. */
    static void flushTables(Storage storage) {
        for (int i = 0; i < 3; i++) {
            storage.runMaintenance(0);
            storage.flushTables();
        }
    }

    /**
     * Returns the offset after the last nonzero byte of a WAL segment. A batch that contains entries never ends with a
     * zero byte.
     */
    static int findWalEnd(Path file) throws IOException {
        byte[] bytes = Files.readAllBytes(file);
        int end = bytes.length;
        while (end > 0 && bytes[end - 1] == 0) {
            end--;
        }
        return end;
    }

    Path copyDirectory(Path from) throws IOException {
        Path to = temp.resolve("copy" + copyCount++);
        for (Path each : listRecursively(from)) {
            Files.copy(each, to.resolve(from.relativize(each).toString()));
        }
        return to;
    }

    private static List<Path> listRecursively(Path from) throws IOException {
        while (true) {
            try (Stream<Path> all = Files.walk(from)) {
                return all.filter(path -> !path.toString().endsWith(".new")).toList();
            } catch (UncheckedIOException e) {
                // The storage renamed a file during the listing, so retry.
            }
        }
    }

    static Path lastXodusFile(Path dataDir) throws IOException {
        Path last = null;
        for (Path file : xodusFileSizes(dataDir).keySet()) {
            if (file.toString().endsWith(".xd")) {
                last = dataDir.resolve(file);
            }
        }
        return last;
    }

    /** Returns the offset at which the Xodus log ends in its last file, as of the last sync. */
    static int syncedXodusFileLength(Path lastFile) throws IOException {
        long address = LogUtil.getAddress(lastFile.getFileName().toString());
        return ChecksumTrailer.read(lastFile, address).get(0).syncedLength();
    }

    /** Zeroes the log data of a Xodus file from the given offset on, leaving the checksum trailer intact. */
    static void zeroXodusLogFromOffset(Path file, long length) throws IOException {
        try (RandomAccessFile each = new RandomAccessFile(file.toFile(), "rw")) {
            int from = (int) Math.max(0, length);
            each.seek(from);
            each.write(new byte[XodusLogFiles.FILE_BYTES - from]);
        }
    }

    static void flipBit(Path file, long offset) throws IOException {
        try (RandomAccessFile each = new RandomAccessFile(file.toFile(), "rw")) {
            each.seek(offset);
            int old = each.read();
            each.seek(offset);
            each.write(old ^ 0x10);
        }
    }

    static void applyUpTo(Storage storage, int group, long index, long term) {
        storage.applyAtomically(() -> {
            storage.groupTables(group).table("rows").put(bytes("last"), RecordCodec.encodeLogIndexKey(index));
            storage.groupTables(group).setLastApplied(index, term);
        });
    }

    long walSyncCount() {
        return ioCallsExceptPreallocation().stream()
                .filter("syncJournal"::equals)
                .count();
    }

    /**
     * Returns the recorded I/O operations, excluding the preallocation of WAL segments, which the background thread
     * performs at unpredictable times.
     */
    List<String> ioCallsExceptPreallocation() {
        synchronized (ioCalls) {
            return ioCalls.stream()
                    .filter(call -> !call.equals("allocateJournal"))
                    .toList();
        }
    }
}
