package kvctl.node.sim;

import java.util.random.RandomGenerator;
import kvctl.node.loop.Inbox;
import kvctl.node.memory.CoreLimits;
import kvctl.node.memory.MemoryBudget;
import kvctl.node.migration.MigrationLimits;
import kvctl.node.topology.JvmMemory;
import kvctl.sim.RandomConfigPicker;
import kvctl.storage.common.DiskWaitTimer;
import kvctl.storage.common.StorageConfig;

/**
 * The thresholds of a simulated node. A simulation stores only a few kilobytes, so it would never reach the production
 * values. Each seed therefore replaces a random subset of them with small ones, as FoundationDB's simulator does.
 *
 * @param inboxCount the number of control messages, and of requests, that the inbox holds
 * @param inboxLogBytes the size of the entries and snapshot chunks that the inbox holds
 * @param flushStepMs the mean time that the storage's background thread takes for one step of a flush
 */
record SimLimits(
        MigrationLimits migration,
        CoreLimits core,
        StorageConfig storage,
        int inboxCount,
        long inboxLogBytes,
        int flushStepMs) {
    /** Log segments are small, so that long runs roll over many of them. */
    private static final int SEGMENT_BYTES = 256 << 10;

    /** The production limits of migrations, except that chunks stop growing while they still fit in such a segment. */
    static final MigrationLimits DEFAULT_MIGRATION = MigrationLimits.DEFAULT.withMaxChunkBytes(SEGMENT_BYTES / 2);

    private static final int MAX_FLUSH_STEP_MS = 20;
    private static final int INBOX_COUNT = 4096;
    private static final int INBOX_LOG_BYTES = 16 << 20;

    /** Returns the limits of a node with the default heap. */
    static SimLimits production(MigrationLimits migration) {
        StorageConfig defaults = StorageConfig.DEFAULT;
        return new SimLimits(
                migration,
                new MemoryBudget(JvmMemory.DEFAULT_HEAP_BYTES).coreLimits(),
                new StorageConfig(
                        defaults.cacheBytes(),
                        defaults.lockWaitMs(),
                        defaults.snapshotIdleTimeoutMs(),
                        segmentBytes(migration)),
                INBOX_COUNT,
                INBOX_LOG_BYTES,
                1);
    }

    private static int segmentBytes(MigrationLimits migration) {
        return Math.max(SEGMENT_BYTES, 2 * migration.maxChunkBytes());
    }

    /**
     * Chooses the limits of a seed.
     *
     * @param ageRandom chooses the limits that a real node reaches only after long use
     */
    static SimLimits generate(RandomGenerator random, RandomGenerator ageRandom, MigrationLimits migration) {
        RandomConfigPicker agePicker = new RandomConfigPicker(ageRandom, 0);
        boolean isAged = ageRandom.nextBoolean();
        SimLimits usual = production(migration);
        RandomConfigPicker picker = new RandomConfigPicker(random, 0);
        CoreLimits core = new CoreLimits(
                pick(picker, usual.core.fullLogBytes(), 800, 8_000),
                pick(picker, usual.core.writeWindowBytes(), 1, 200),
                pick(picker, usual.core.smallWriteBytes(), 8, 100),
                usual.core.maxWaitingSmallWriteBytes(),
                pick(picker, usual.core.smallValueBytes(), 1, 40),
                pick(picker, usual.core.iterationReadBytes(), 1, 500),
                pick(picker, usual.core.maxWaitingReadBytes(), 2_000),
                pick(picker, usual.core.groupCacheBytes(), 1, 4_000),
                (int) pick(picker, usual.core.lookupsPerReport(), 1),
                isAged
                        ? pick(agePicker, usual.core.watchHistoryBytes(), 4_000, 16_000)
                        : usual.core.watchHistoryBytes(),
                isAged ? agePicker.pickOneOf(2, 8, 8, 32) : usual.core.sessionsPerShard(),
                isAged ? pick(agePicker, usual.core.maxSessionBytes(), 8_000, 24_000) : usual.core.maxSessionBytes());
        long entryBytes = pick(picker, usual.storage.entryBytes(), 1_000, 6_000);
        StorageConfig storage = new StorageConfig(
                pick(picker, usual.storage.cacheBytes(), 1, 8_000),
                entryBytes * picker.pickOneOf(3, 6),
                entryBytes,
                usual.storage.lockWaitMs(),
                usual.storage.snapshotIdleTimeoutMs(),
                segmentBytes(migration));
        return new SimLimits(
                migration,
                core,
                storage,
                (int) pick(picker, INBOX_COUNT, 32),
                pick(picker, INBOX_LOG_BYTES, 4_000),
                picker.pickOneOf(1, 5, MAX_FLUSH_STEP_MS));
    }

    /** Returns the usual value in half of the seeds, and otherwise one of the small values. */
    private static long pick(RandomConfigPicker picker, long usual, int... smallValues) {
        int small = picker.pickZeroOrOneOf(smallValues);
        return small == 0 ? usual : small;
    }

    /** Returns whether the session tables are small enough for a run to fill them. */
    boolean hasSmallSessionTables() {
        return core.sessionsPerShard() < CoreLimits.MAX_SESSIONS_PER_SHARD;
    }

    /** Returns the time for reading a row. The disks with the slowest flushes also read slowly. */
    long readLatencyNs() {
        return flushStepMs == MAX_FLUSH_STEP_MS ? DiskWaitTimer.MAX_WAIT_NS / 4 : 0;
    }

    Inbox createInbox() {
        return new Inbox(inboxCount, inboxLogBytes, inboxCount, Long.MAX_VALUE);
    }
}
