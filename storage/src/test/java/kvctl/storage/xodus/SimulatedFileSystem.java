package kvctl.storage.xodus;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * A file system that injects faults and simulates power failures. The real files stand for the page cache and are never
 * synced; what is durable is tracked in memory. Not thread-safe.
 *
 * <p>A power failure keeps or loses each unsynced sector, file length, creation and deletion independently. A sync that
 * fails with an I/O error marks the sectors as clean without writing all of them, as Linux does, so a later sync does
 * not make them durable unless they are written again.
 */
final class SimulatedFileSystem extends LogFileSystem {
    private static final int SECTOR_BYTES = 512;
    private static final int DATA_SECTORS = XodusLogFiles.FILE_BYTES / SECTOR_BYTES;
    private static final int FILE_LENGTH = XodusLogFiles.FILE_BYTES + ChecksumTrailer.BYTES;

    enum Operation {
        CREATE,
        SET_LENGTH,
        WRITE,
        /** A sync of a file whose checksum trailer has been written. */
        SYNC,
        /** A sync of data only. */
        WRITE_BACK,
        SYNC_DIRECTORY,
        DELETE
    }

    enum FaultKind {
        IO_ERROR,
        PROCESS_DEATH,
        POWER_FAILURE
    }

    /** A fault that interrupts an operation after {@code skippedCalls} calls of that operation have succeeded. */
    record Fault(FaultKind kind, Operation operation, int skippedCalls) {}

    private final SplittableRandom random;
    private final Map<Path, Inode> entries = new TreeMap<>();
    private final Map<Path, Inode> durableEntries = new TreeMap<>();
    private final List<RandomAccessFile> openFiles = new ArrayList<>();
    private @Nullable Fault scheduledFault;
    private @Nullable Fault injectedFault;
    private int remainingCalls;
    private final Map<Path, Integer> deletionAttempts = new HashMap<>();
    private int callsAfterFault;
    private long writtenBytes;

    /** The cached and the durable content of a file. */
    private final class Inode {
        final byte[] cached = new byte[FILE_LENGTH];
        final byte[] durable = new byte[FILE_LENGTH];
        final BitSet dirtySectors = new BitSet();
        int length;
        int durableLength;

        /** Makes some dirty sectors durable. The trailer often overtakes its data, which is the hardest case. */
        void writeBackPartly() {
            writeBack(new double[] {0, 1, 0.95, random.nextDouble()}[random.nextInt(4)], 0.7);
        }

        /** Makes the given shares of the dirty sectors durable, and marks all of them as clean. */
        void writeBack(double dataShare, double trailerShare) {
            dirtySectors.stream()
                    .filter(sector -> random.nextDouble() < (sector < DATA_SECTORS ? dataShare : trailerShare))
                    .map(sector -> sector * SECTOR_BYTES)
                    .forEach(start -> System.arraycopy(cached, start, durable, start, SECTOR_BYTES));
            dirtySectors.clear();
        }
    }

    private final class TrackedFile extends RandomAccessFile {
        final Inode inode;

        TrackedFile(Path file, Inode inode) throws IOException {
            super(file.toFile(), "rw");
            this.inode = inode;
        }

        @Override
        public void write(byte[] bytes) throws IOException {
            write(bytes, 0, bytes.length);
        }

        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
            boolean fails = injectsFault(Operation.WRITE);
            int count = fails ? random.nextInt(length + 1) : length;
            if (count > 0) {
                int start = (int) getFilePointer();
                super.write(bytes, offset, count);
                System.arraycopy(bytes, offset, inode.cached, start, count);
                inode.dirtySectors.set(start / SECTOR_BYTES, (start + count - 1) / SECTOR_BYTES + 1);
                inode.length = Math.max(inode.length, start + count);
                writtenBytes += count;
            }
            throwIf(fails);
        }

        @Override
        public void setLength(long length) throws IOException {
            throwIf(injectsFault(Operation.SET_LENGTH));
            super.setLength(length);
            inode.length = (int) length;
        }
    }

    SimulatedFileSystem(SplittableRandom random) {
        this.random = random;
    }

    // ---- the engine's operations

    @Override
    RandomAccessFile open(Path file) throws IOException {
        if (!entries.containsKey(file)) {
            throwIf(injectsFault(Operation.CREATE));
            entries.put(file, new Inode());
        }
        TrackedFile opened = new TrackedFile(file, entries.get(file));
        openFiles.add(opened);
        return opened;
    }

    @Override
    void sync(RandomAccessFile file, Path path) throws IOException {
        Inode inode = ((TrackedFile) file).inode;
        boolean hasNewTrailer = inode.dirtySectors.length() > DATA_SECTORS;
        boolean fails = injectsFault(hasNewTrailer ? Operation.SYNC : Operation.WRITE_BACK);
        if (!fails) {
            inode.writeBack(1, 1);
            inode.durableLength = inode.length;
        } else if (injectedFault.kind() == FaultKind.IO_ERROR) {
            inode.writeBackPartly();
        }
        throwIf(fails);
    }

    @Override
    void syncDirectory(Path dir) throws IOException {
        throwIf(injectsFault(Operation.SYNC_DIRECTORY));
        durableEntries.clear();
        durableEntries.putAll(entries);
    }

    @Override
    void deleteIfExists(Path file) throws IOException {
        throwIf(injectsFault(Operation.DELETE));
        entries.remove(file);
        super.deleteIfExists(file);
    }

    /** Refuses some deletions, as Windows does while a virus scanner has the file open. */
    @Override
    boolean tryDelete(Path file) throws IOException {
        if (deletionAttempts.merge(file, 1, Integer::sum) == 1 && deletionAttempts.size() % 3 != 0) {
            return false;
        }
        deleteIfExists(file);
        return true;
    }

    private boolean injectsFault(Operation operation) throws IOException {
        if (injectedFault != null) {
            callsAfterFault++;
            throw new IOException("an earlier operation has failed");
        }
        if (scheduledFault != null && scheduledFault.operation() == operation && remainingCalls-- == 0) {
            injectedFault = scheduledFault;
        }
        return injectedFault != null;
    }

    private static void throwIf(boolean fails) throws IOException {
        if (fails) {
            throw new IOException("injected fault");
        }
    }

    // ---- the simulation's operations

    /** Replaces the scheduled fault, or cancels it if {@code fault} is null. */
    void schedule(@Nullable Fault fault) {
        scheduledFault = fault;
        remainingCalls = fault == null ? 0 : fault.skippedCalls();
    }

    /** Returns the fault that has been injected since the last {@link #endProcess}, if any. */
    @Nullable
    Fault injectedFault() {
        return injectedFault;
    }

    /** Returns the number of operations that the engine has attempted after the injected fault. */
    int callsAfterFault() {
        return callsAfterFault;
    }

    long writtenBytes() {
        return writtenBytes;
    }

    long usedBytes() {
        return (long) entries.size() * FILE_LENGTH;
    }

    /** Corrupts a byte both in the page cache and on the disk. A second call restores it. */
    void flipBit(Path file, int position) throws IOException {
        Inode inode = entries.get(file);
        inode.cached[position] ^= 1;
        inode.durable[position] ^= 1;
        try (RandomAccessFile real = super.open(file)) {
            real.seek(position);
            real.write(inode.cached[position]);
        }
    }

    /** Closes all files and clears the faults. The page cache survives. */
    void endProcess() {
        openFiles.forEach(XodusLogFiles::closeQuietly);
        openFiles.clear();
        scheduledFault = null;
        injectedFault = null;
        callsAfterFault = 0;
    }

    /** Replaces the files with one of the states in which a power failure could leave them. */
    void losePower() throws IOException {
        TreeSet<Path> names = new TreeSet<>(entries.keySet());
        names.addAll(durableEntries.keySet());
        for (Path name : names) {
            Inode current = entries.get(name);
            Inode survivor = random.nextBoolean() ? current : durableEntries.get(name);
            if (survivor == null) {
                entries.remove(name);
                Files.deleteIfExists(name);
                continue;
            }
            entries.put(name, survivor);
            survivor.writeBackPartly();
            int length = random.nextBoolean() ? survivor.length : survivor.durableLength;
            Arrays.fill(survivor.durable, length, FILE_LENGTH, (byte) 0);
            if (survivor != current || length != survivor.length || !Arrays.equals(survivor.cached, survivor.durable)) {
                System.arraycopy(survivor.durable, 0, survivor.cached, 0, FILE_LENGTH);
                Files.deleteIfExists(name); // Overwriting a file would make ext4 write it to the real disk.
                Files.write(name, Arrays.copyOf(survivor.durable, length));
            }
            survivor.length = length;
            survivor.durableLength = length;
        }
        durableEntries.clear();
        durableEntries.putAll(entries);
    }
}
