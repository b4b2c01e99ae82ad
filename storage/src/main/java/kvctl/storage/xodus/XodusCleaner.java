package kvctl.storage.xodus;

import static kvctl.storage.xodus.XodusLogFiles.FILE_BYTES;

import java.util.Arrays;
import java.util.Map;
import java.util.TreeMap;
import jetbrains.exodus.env.StoreConfig;
import jetbrains.exodus.env.TreeRootEnvironment;
import jetbrains.exodus.io.RemoveBlockType;
import jetbrains.exodus.log.Log;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.engine.StorageEngine;
import org.jspecify.annotations.Nullable;

/**
 * The garbage collector of the Xodus log (HAZARDS D22). It replaces Xodus's own cleaner, which counts padding and many
 * deleted nodes as live data, and can rewrite the same nodes forever. The caller must hold the engine's write lock.
 *
 * <p>A pass starts when the files are too large for their live data (see {@link Policy}). It selects files
 * ({@link CleaningPlan}), moves their live nodes ({@link CleaningPass}), waits until no reader can need the files,
 * syncs the copies, and deletes the files.
 *
 * <p>Without new writes, the cleaner terminates. A pass either frees at least half of the space that it expected to,
 * which can happen only finitely often, or it is the last one until the data changes. If the files then still exceed
 * 2.5 times the live data, one more pass rewrites all of them. That leaves little but padding, which is always smaller
 * than the node after it.
 */
final class XodusCleaner {
    /** When free disk space falls below this value, the cleaner reclaims space aggressively. */
    static final long LOW_SPACE_THRESHOLD_BYTES = SizeScale.scale(StorageConfig.LOW_SPACE_THRESHOLD_BYTES);

    /** The free disk space that a pass does not use. */
    private static final long RESERVED_BYTES = SizeScale.scale(1 << 20);

    private static final int FILES_PER_PLANNING_STEP = 8;

    /** When a pass starts and how much it frees, in order of increasing effort. */
    private enum Policy {
        /** Under load, the cleaner competes with the writer, and disk space is cheaper than latency. */
        BUSY(300, SizeScale.scale(64 << 20), 200),
        IDLE(140, SizeScale.scale(12 << 20), 120),
        LOW_SPACE(115, FILE_BYTES / 2, 105);

        /** A pass starts when the full files exceed this percentage of their live footprint, plus the slack. */
        final int triggerPercent;

        final long slackBytes;

        /** A pass aims to reduce the full files to this percentage of their live footprint. */
        final int targetPercent;

        Policy(int triggerPercent, long slackBytes, int targetPercent) {
            this.triggerPercent = triggerPercent;
            this.slackBytes = slackBytes;
            this.targetPercent = targetPercent;
        }

        long limitBytes(long footprintBytes) {
            return footprintBytes * triggerPercent / 100 + slackBytes;
        }
    }

    /**
     * The end of the log, the live bytes and the free space that a pass with too little gain had to work with. No pass
     * starts until one of them has changed significantly. Writes during that pass count as changes.
     */
    private record Stall(Policy policy, long logEnd, long liveBytes, long freeBytes) {}

    /** The state of the current pass. */
    private final class Pass {
        final Policy policy;
        final boolean rewritesAllFiles;
        final CleaningPlan plan;
        final long initialFreeBytes;
        final long initialLogEnd = log.getHighAddress();
        final long initialLiveBytes = utilization.liveBytes();

        @Nullable
        CleaningPass mover;

        long appendedBytes;
        boolean isAwaitingReaders;
        volatile boolean areReadersDone;

        Pass(Policy policy, boolean rewritesAllFiles, CleaningPlan plan, long initialFreeBytes) {
            this.policy = policy;
            this.rewritesAllFiles = rewritesAllFiles;
            this.plan = plan;
            this.initialFreeBytes = initialFreeBytes;
        }

        Stall toStall(long freeBytes) {
            return new Stall(policy, initialLogEnd + appendedBytes, initialLiveBytes, freeBytes);
        }
    }

    private final TreeRootEnvironment env;
    private final Log log;
    private final XodusLogFiles files;
    private final XodusLogAppender appender;
    private final FileUtilization utilization;
    private final Runnable onReadersDone;
    private @Nullable Pass pass;
    private @Nullable Stall stall;
    private boolean mustRewriteAllFiles;

    /** True if the last pass was abandoned because the disk filled up. */
    private boolean hasRunOutOfSpace;

    /** The end of the log when the utilization was last known. */
    private long countedLogEnd;

    private boolean isIdle;
    private boolean hasOpenViews;
    private volatile int livePercent = 100;

    /**
     * Creates a cleaner.
     *
     * @param onReadersDone called on any thread when a pass that was waiting for readers can continue
     */
    XodusCleaner(TreeRootEnvironment env, XodusLogFiles files, Runnable onReadersDone) {
        this.env = env;
        this.log = env.getLog();
        this.files = files;
        this.appender = new XodusLogAppender(log);
        this.utilization = new FileUtilization(log);
        this.onReadersDone = onReadersDone;
        currentRoots().values().forEach(utilization::addTree);
        countedLogEnd = log.getHighAddress();
    }

    /** Begins a write transaction whose changes the cleaner accounts for. All writes must use this method. */
    XodusTransaction beginTransaction() {
        return new XodusTransaction(env, appender, utilization);
    }

    /** Returns the share of the full files that cleaning cannot free. Any thread may call this method. */
    int livePercent() {
        return livePercent;
    }

    void setLoad(boolean idle, boolean openViews) {
        isIdle = idle;
        hasOpenViews = openViews;
    }

    /** Returns true if garbage accumulates faster than steps in the background remove it. */
    boolean isFallingBehind() {
        long[] fullFiles = listFullFiles();
        if (!utilization.isComplete()) {
            // No file can be deleted until the trees have been counted, so the count must not take arbitrarily long.
            return log.getHighAddress() - countedLogEnd > Policy.BUSY.slackBytes + totalBytes(fullFiles) / 4;
        }
        countedLogEnd = log.getHighAddress();
        return totalBytes(fullFiles) > Policy.BUSY.limitBytes(footprintBytes(fullFiles)) * 5 / 4;
    }

    /**
     * Does a bounded amount of work. Returns that amount as a number of moved bytes, or 0 if there is nothing to do.
     */
    long runStep() {
        if (log.getNumberOfFiles() < 2) {
            return 0;
        }
        if (!utilization.isComplete()) {
            utilization.countTrees(CleaningPass.STEP_BYTES / CleaningPass.NODE_VISIT_BYTES);
            return CleaningPass.STEP_BYTES;
        }
        if (pass == null) {
            pass = startPassIfNeeded();
        }
        if (pass == null) {
            return 0;
        } else if (pass.mover == null) {
            return continuePlanning(pass) ? CleaningPass.STEP_BYTES : 0;
        } else if (!pass.isAwaitingReaders) {
            return Math.max(1, moveNodes(pass));
        } else if (pass.areReadersDone) {
            deleteFiles(pass);
            return 1;
        }
        return 0;
    }

    private @Nullable Pass startPassIfNeeded() {
        long[] fullFiles = listFullFiles();
        long totalBytes = totalBytes(fullFiles);
        long footprintBytes = footprintBytes(fullFiles);
        livePercent = (int) (100 * footprintBytes / totalBytes);
        long freeBytes = files.freeBytes();
        Policy policy = freeBytes < LOW_SPACE_THRESHOLD_BYTES
                ? Policy.LOW_SPACE
                : isIdle || freeBytes < totalBytes - footprintBytes ? Policy.IDLE : Policy.BUSY;
        // An open view keeps all files, so a pass would only fill the disk with copies.
        if (policy == Policy.LOW_SPACE && hasOpenViews || isStalled(policy, freeBytes)) {
            return null;
        }
        boolean all = mustRewriteAllFiles;
        mustRewriteAllFiles = false;
        if (!all && totalBytes <= policy.limitBytes(footprintBytes) || hasLegacyLogTables()) {
            return null;
        }
        long[] candidates = Arrays.stream(fullFiles)
                .filter(file -> all || utilization.footprintBytes(file) * policy.targetPercent < 100L * FILE_BYTES)
                .toArray();
        long wantedGainBytes = all ? Long.MAX_VALUE : totalBytes - footprintBytes * policy.targetPercent / 100;
        long maxMovedBytes = Math.max(0, freeBytes - 2 * RESERVED_BYTES) / 2;
        return new Pass(
                policy, all, new CleaningPlan(log, utilization, candidates, wantedGainBytes, maxMovedBytes), freeBytes);
    }

    private boolean isStalled(Policy policy, long freeBytes) {
        if (stall == null) {
            return false;
        }
        long changedBytes =
                log.getHighAddress() - stall.logEnd() + Math.max(0, stall.liveBytes() - utilization.liveBytes());
        long significantBytes = SizeScale.scale(1 << 20) + (policy == Policy.LOW_SPACE ? 0 : stall.liveBytes() / 16);
        return changedBytes < significantBytes
                && policy.compareTo(stall.policy()) <= 0
                && freeBytes / 2 <= stall.freeBytes();
    }

    /** Returns false if the plan turns out to be empty, because there is too little free space to clean any file. */
    private boolean continuePlanning(Pass current) {
        current.plan.examineCandidates(FILES_PER_PLANNING_STEP);
        if (current.plan.isComplete()) {
            if (current.plan.files().length == 0) {
                pass = null;
                return false;
            }
            current.mover = new CleaningPass(log, current.plan, currentRoots());
        }
        return true;
    }

    private long moveNodes(Pass current) {
        long start = log.getHighAddress();
        long workBytes = 0;
        try (XodusTransaction txn = beginTransaction()) {
            if (current.mover.isComplete()) {
                txn.rewriteBTrees();
                current.isAwaitingReaders = true;
                // The task runs once every transaction that began before this commit has ended.
                env.executeTransactionSafeTask(() -> {
                    current.areReadersDone = true;
                    onReadersDone.run();
                });
            } else {
                // The measured free space can be out of date, so it may not include the latest steps.
                long freeBytes = Math.min(files.freeBytes(), current.initialFreeBytes - current.appendedBytes);
                workBytes = current.mover.moveNodes(txn, freeBytes - RESERVED_BYTES);
            }
            txn.commit();
        }
        current.appendedBytes += log.getHighAddress() - start;
        if (current.mover.isOutOfSpace()) {
            pass = null;
            // Another node may have taken the space. The pass has emptied files, which a new plan can delete first.
            if (hasRunOutOfSpace) {
                stall = current.toStall(files.freeBytes());
            }
            hasRunOutOfSpace = true;
        }
        return workBytes;
    }

    private void deleteFiles(Pass current) {
        long[] cleaned = current.plan.files();
        Arrays.stream(cleaned).forEach(utilization::removeFile);
        env.flushAndSync(); // The copies must be durable before the originals are deleted.
        env.removeFiles(cleaned, RemoveBlockType.Delete);
        env.getGC().clear(); // Xodus's own cleaner keeps statistics on every file, even while it is disabled.
        pass = null;
        stall = null;
        hasRunOutOfSpace = false;
        long gainBytes = totalBytes(cleaned) - current.appendedBytes;
        if (current.rewritesAllFiles) {
            stallAfter(current);
        } else if (gainBytes < current.plan.expectedGainBytes() / 2 || gainBytes <= 0) {
            // Moving a node also rewrites its ancestors, which can leave as much garbage as the pass has removed.
            mustRewriteAllFiles = current.policy != Policy.BUSY
                    && totalBytes(listFullFiles()) > utilization.liveBytes() * 5 / 2 + Policy.IDLE.slackBytes;
            if (!mustRewriteAllFiles) {
                stallAfter(current);
            }
        }
    }

    private void stallAfter(Pass last) {
        stall = last.toStall(Math.max(last.initialFreeBytes, files.freeBytes()));
    }

    /** Returns true until the logs of an old format are dropped. They are B+trees, and too large to rewrite. */
    private boolean hasLegacyLogTables() {
        return env.computeInReadonlyTransaction(env::getAllStoreNames).stream()
                .anyMatch(table -> !XodusTransaction.isPatriciaTree(table) && !table.equals(StorageEngine.META_TABLE));
    }

    /** Returns the root addresses of all Patricia trees, by table name. */
    private Map<String, Long> currentRoots() {
        Map<String, Long> roots = new TreeMap<>();
        env.executeInReadonlyTransaction(txn -> env.getAllStoreNames(txn).stream()
                .filter(XodusTransaction::isPatriciaTree)
                .forEach(table -> roots.put(
                        table,
                        TreeRootEnvironment.rootAddress(txn, env.openStore(table, StoreConfig.USE_EXISTING, txn)))));
        return roots;
    }

    /** Returns the start addresses of all files except the last one, which is still being written. */
    private long[] listFullFiles() {
        long[] newestFirst = log.getAllFileAddresses();
        return Arrays.copyOfRange(newestFirst, 1, newestFirst.length);
    }

    private static long totalBytes(long[] fullFiles) {
        return (long) fullFiles.length * FILE_BYTES;
    }

    private long footprintBytes(long[] fullFiles) {
        return Arrays.stream(fullFiles).map(utilization::footprintBytes).sum();
    }
}
