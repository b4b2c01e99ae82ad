package kvctl.storage.xodus;

import static kvctl.storage.xodus.XodusLogFiles.FILE_BYTES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.stream.Stream;
import kvctl.storage.common.DiskFaultHook;
import kvctl.storage.engine.StorageEngine;
import kvctl.storage.xodus.SimulatedFileSystem.Fault;
import kvctl.storage.xodus.SimulatedFileSystem.FaultKind;
import kvctl.storage.xodus.SimulatedFileSystem.Operation;
import org.jspecify.annotations.Nullable;

/**
 * A deterministic simulation of crashes of the real {@link XodusEngine}. A seed runs the engine several times on the
 * same files, and ends most runs with a fault at a random file operation, which may be part of the recovery. It checks
 * these properties:
 *
 * <ul>
 *   <li>Every read returns the rows of the model, and a view returns those that existed when it was opened.
 *   <li>Recovery succeeds without reporting corruption. It restores the state after a complete write, which is no older
 *       than the last sync or the previous recovery (HAZARDS D9, D10).
 *   <li>After a failed file operation, the engine rejects writes and changes no file (HAZARDS D8).
 *   <li>Plain Xodus reads the same rows, also after its own cleaner has run.
 *   <li>The cleaner of an idle engine stops, and leaves the files within the documented size (HAZARDS D22).
 *   <li>Even on a full disk, the files of dropped tables are deleted (HAZARDS D12).
 *   <li>A flipped bit is reported or harmless, and the engine opens again once the bit is restored (HAZARDS D5).
 * </ul>
 */
final class CrashSimulation {
    private static final int RUNS = 3;
    private static final int MAX_STEPS_PER_RUN = 30;

    /** A run ends early once it has written this many files, which bounds the time that a seed takes. */
    private static final int MAX_FILES_PER_RUN = 6;

    private static final int CONSECUTIVE_FAILED_SYNCS = 3;
    private static final long AMPLE_BYTES = 1L << 40;

    private final Path dir;
    private final SplittableRandom random;
    private final SimulatedFileSystem disk;
    private final CrashWorkload workload;
    private final List<String> trace = new ArrayList<>();

    /** The states that a crash may leave, from the last durable one to the current one. */
    private final List<TableContents> history = new ArrayList<>(List.of(TableContents.EMPTY));

    /** The free space that the engine sees, which selects the policy of its cleaner. */
    private long freeBytes = AMPLE_BYTES;

    /** The end of the log after plain Xodus last wrote to it. */
    private long plainXodusLogEnd;

    private XodusLogFiles files;
    private @Nullable EngineProcess process;

    private CrashSimulation(long seed, Path dir) {
        this.dir = dir;
        random = new SplittableRandom(seed);
        disk = new SimulatedFileSystem(random.split());
        workload = new CrashWorkload(random.split());
    }

    /**
     * Runs a seed in a temporary directory, and returns its trace.
     *
     * @throws AssertionError if a property is violated or the engine fails without an injected fault
     */
    static List<String> run(long seed) {
        try {
            Path temp = Files.createTempDirectory("kvctl-crash");
            try {
                Files.createFile(temp.resolve("reserve")); // Saves the time to write the ballast file.
                return new CrashSimulation(seed, Files.createDirectory(temp.resolve("env"))).runAndTrace(seed);
            } finally {
                deleteRecursively(temp);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static void deleteRecursively(Path root) throws IOException {
        try (Stream<Path> paths = Files.walk(root)) {
            for (Path path : paths.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(path);
            }
        }
    }

    private List<String> runAndTrace(long seed) throws IOException {
        try {
            if (random.nextInt(4) == 0) {
                // Child addresses grow by a byte within the next files.
                long address = XodusLogFiles.fileStartOf(1L << 8 * random.nextInt(4, 6)) - FILE_BYTES;
                PlainXodus.createLogAt(address, this::openFiles);
                history.set(0, TableContents.EMPTY.withTable(StorageEngine.META_TABLE, new TreeMap<>()));
            }
            recover();
            for (int run = 0; run < RUNS; run++) {
                runUntilCrash();
                recover();
                if (random.nextInt(4) == 0) {
                    failConsecutiveSyncs();
                }
            }
            checkDiskSpaceBound();
            stop();
            checkWithPlainXodus();
            recover();
            if (random.nextBoolean()) {
                checkCorruptionIsDetected();
            } else {
                checkSpaceReturnsOnFullDisk();
            }
            kill();
            return trace;
        } catch (RuntimeException | AssertionError e) {
            Throwable closeFailure = catchThrowable(this::kill);
            if (closeFailure != null) {
                e.addSuppressed(closeFailure);
            }
            String problem = String.valueOf(e).strip().replaceAll("\\s+", " ");
            throw new AssertionError("crash seed %d: %s%n%s".formatted(seed, problem, String.join("\n", trace)), e);
        }
    }

    private TableContents current() {
        return history.get(history.size() - 1);
    }

    // ---- recovery

    /** Starts the engine until a start is not interrupted, and checks the recovered rows. */
    private void recover() throws IOException {
        while (process == null) {
            disk.schedule(random.nextInt(5) < 2 ? chooseFault(2, 3) : null);
            perform("recovery", () -> process = new EngineProcess(openFiles(), random, workload, history));
        }
        disk.schedule(null);
        TableContents recovered = process.scanAll();
        if (!history.contains(recovered)) {
            history.get(0).assertMatches("the recovered state is none of the possible ones, and", recovered);
        }
        trace.add(recovered.equals(current()) ? "recovered all writes" : "lost unsynced writes");
        history.clear();
        history.add(recovered);
    }

    private XodusLogFiles openFiles() {
        DiskFaultHook freeSpace = new DiskFaultHook() {
            @Override
            public void beforeIo(String operation) {}

            @Override
            public long reportedFreeBytes(long actualBytes) {
                return freeBytes;
            }
        };
        files = new XodusLogFiles(dir, freeSpace, disk);
        try {
            files.recoverLogEnd();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        assertThat(files.hasCorruptTail()).as("recovery reports corruption").isFalse();
        return files;
    }

    // ---- running and crashing

    private void runUntilCrash() throws IOException {
        long lowBytes = XodusCleaner.LOW_SPACE_THRESHOLD_BYTES - 1;
        freeBytes = new long[] {AMPLE_BYTES, lowBytes, lowBytes, random.nextLong(4L * FILE_BYTES)}[random.nextInt(4)];
        long maxWrittenBytes = disk.writtenBytes() + (long) MAX_FILES_PER_RUN * FILE_BYTES;
        int steps = 1 + random.nextInt(MAX_STEPS_PER_RUN);
        int faultStep = random.nextInt(steps);
        for (int step = 0; step < steps && process != null && disk.writtenBytes() < maxWrittenBytes; step++) {
            if (step == faultStep) {
                disk.schedule(chooseFault(3, 100));
            }
            performRandomStep(process);
        }
        if (process == null) {
            return;
        }
        if (random.nextBoolean()) {
            FaultKind kind = random.nextBoolean() ? FaultKind.POWER_FAILURE : FaultKind.PROCESS_DEATH;
            trace.add(kind + " between operations");
            crash(kind);
        } else if (stop() && random.nextBoolean()) {
            checkWithPlainXodus();
        }
    }

    /** Fails the first sync of several runs in a row, so that each builds on the recovery from a torn one. */
    private void failConsecutiveSyncs() throws IOException {
        FaultKind kind = chooseFaultKind();
        for (int i = 0; i < CONSECUTIVE_FAILED_SYNCS; i++) {
            disk.schedule(new Fault(kind, Operation.SYNC, 0));
            if (perform("flush", process::flush)) {
                perform("sync", process::sync);
            }
            recover();
        }
    }

    private FaultKind chooseFaultKind() {
        return random.nextBoolean()
                ? FaultKind.POWER_FAILURE
                : random.nextBoolean() ? FaultKind.IO_ERROR : FaultKind.PROCESS_DEATH;
    }

    private Fault chooseFault(int maxSkippedCalls, int maxSkippedWrites) {
        Operation operation =
                random.nextInt(4) == 0 ? Operation.SYNC : Operation.values()[random.nextInt(Operation.values().length)];
        boolean isFrequent = operation == Operation.WRITE || operation == Operation.WRITE_BACK;
        int bound = isFrequent && random.nextBoolean() ? maxSkippedWrites : maxSkippedCalls;
        return new Fault(chooseFaultKind(), operation, random.nextInt(bound));
    }

    private void performRandomStep(EngineProcess running) throws IOException {
        switch (random.nextInt(16)) {
            case 0, 1 -> perform("sync", running::sync);
            case 2 -> perform("read", running::readSomeKeys);
            case 3 -> perform("read", running::readAllLengths);
            case 4 -> perform("view", running::openOrCloseView);
            case 5, 6, 7 -> perform("cleaning", running::runSomeTasks);
            case 8 -> perform("cleaning", random.nextBoolean() ? running::idle : running::cleanWithOpenView);
            default -> perform("flush", running::flush);
        }
    }

    /** Performs a step. If a fault interrupts it, the engine crashes and the method returns false. */
    private boolean perform(String step, Runnable action) throws IOException {
        trace.add(step + " after " + disk.writtenBytes() + " written bytes");
        long deletedBytes = process == null ? Long.MAX_VALUE : files.deletedFileBytes();
        try {
            action.run();
            if (disk.injectedFault() == null) {
                files.checkNotFailed(); // Background tasks only record their failures.
                if (files.deletedFileBytes() > deletedBytes) {
                    trace.add("the cleaner deleted files");
                }
                return true;
            }
        } catch (RuntimeException e) {
            if (disk.injectedFault() == null) {
                throw e;
            }
        }
        Fault fault = disk.injectedFault();
        trace.add(fault.kind() + " at " + fault.operation() + " during " + step);
        if (process != null) {
            assertThat(catchThrowable(process::sync))
                    .as("the error of a sync after a fault")
                    .isNotNull();
            assertThat(catchThrowable(process::flush))
                    .as("the error of a write after a fault")
                    .isNotNull();
        }
        assertThat(disk.callsAfterFault()).as("file operations after a fault").isZero();
        crash(fault.kind());
        return false;
    }

    private void crash(FaultKind kind) throws IOException {
        kill();
        if (kind == FaultKind.POWER_FAILURE || random.nextInt(4) == 0) {
            trace.add("the page cache is lost");
            disk.losePower();
        }
    }

    /** Frees the engine's resources without letting it write. */
    private void kill() {
        EngineProcess killed = process;
        process = null;
        try {
            if (killed != null) {
                killed.engine().disableWrites();
                killed.engine().close();
            }
        } finally {
            disk.endProcess();
        }
    }

    /** Closes the engine, which makes all writes durable. Returns false if a fault interrupts that. */
    private boolean stop() throws IOException {
        EngineProcess stopped = process;
        stopped.closeViews();
        process = null;
        if (!perform("close", stopped.engine()::close)) {
            return false;
        }
        history.subList(0, history.size() - 1).clear();
        crash(FaultKind.PROCESS_DEATH);
        return true;
    }

    // ---- checks without faults

    private void checkDiskSpaceBound() {
        freeBytes = AMPLE_BYTES;
        trace.add("idle");
        process.idle();
        assertThat(disk.usedBytes())
                .as("the size of the idle files")
                .isLessThanOrEqualTo(3 * current().liveBytes() + SizeScale.scale(32_000_000));
        long writtenBytes = disk.writtenBytes();
        process.idle();
        assertThat(disk.writtenBytes()).as("the bytes written while idle").isEqualTo(writtenBytes);
        process.readSomeKeys();
        process.readAllLengths();
    }

    private void checkSpaceReturnsOnFullDisk() {
        freeBytes = random.nextInt(3) == 0 ? 0 : random.nextLong(XodusCleaner.LOW_SPACE_THRESHOLD_BYTES);
        trace.add("all tables are dropped on a nearly full disk");
        process.flush();
        process.cleanWithOpenView();
        process.idle();
        boolean isSignificant = current().valueBytes() > FILE_BYTES / 2; // A stalled cleaner ignores small changes.
        process.dropStateTables();
        process.idle();
        if (isSignificant) {
            assertThat(XodusLogFiles.listFileStartAddresses(dir))
                    .as("the files that remain without tables")
                    .hasSizeLessThanOrEqualTo(2);
        }
        current().assertMatches("a scan", process.scanAll());
    }

    private void checkCorruptionIsDetected() throws IOException {
        for (int i = random.nextInt(3); i >= 0; i--) {
            process.flush();
            process.sync();
        }
        kill();
        List<Long> addresses = XodusLogFiles.listFileStartAddresses(dir);
        // The last file is corrupted last, because recovery may then truncate it.
        for (int age : new int[] {random.nextInt(1, 4), 1, 0}) {
            if (age < addresses.size()) {
                checkFlippedBit(addresses.get(addresses.size() - 1 - age), age == 0);
            }
        }
    }

    private void checkFlippedBit(long address, boolean isLastFile) throws IOException {
        Path file = XodusLogFiles.pathOf(dir, address);
        List<ChecksumTrailer> trailers = ChecksumTrailer.read(file, address);
        // Corruption of what only the last sync wrote cannot be distinguished from a power failure during that sync.
        int length = !isLastFile
                ? FILE_BYTES
                : trailers.size() < 2
                        ? 0
                        : Math.min(
                                trailers.get(0).syncedLength(), trailers.get(1).syncedLength());
        if (length == 0) {
            return;
        }
        int position = random.nextInt(length);
        trace.add("a bit flips after " + position + " bytes of the file at " + address);
        disk.flipBit(file, position);
        if (isLastFile && new DurableLogEnd(dir).hasCorruptTail()) {
            return;
        }
        try {
            process = new EngineProcess(openFiles(), random, workload, history);
            current().assertMatches("a scan with a flipped bit", process.scanAll());
        } catch (RuntimeException e) {
            assertThat(e).hasMessageContaining(file + " is corrupt near byte");
            trace.add("corruption is reported");
        }
        kill();
        disk.flipBit(file, position);
        process = new EngineProcess(openFiles(), random, workload, history);
        kill();
    }

    private void checkWithPlainXodus() {
        boolean cleans = random.nextInt(3) == 0;
        trace.add(cleans ? "plain Xodus cleans and reads" : "plain Xodus reads");
        PlainXodus.run(openFiles(), env -> {
            SegmentChecker.check(env.getLog(), plainXodusLogEnd);
            List<Long> addresses = XodusLogFiles.listFileStartAddresses(dir);
            for (long address : addresses.subList(0, addresses.size() - 1)) {
                if (cleans && random.nextBoolean()) {
                    env.getGC().doCleanFile(address);
                    env.getGC().testDeletePendingFiles();
                }
            }
            current().assertMatches("plain Xodus", PlainXodus.readAll(env));
            plainXodusLogEnd = env.getLog().getHighAddress();
        });
        disk.endProcess();
    }
}
