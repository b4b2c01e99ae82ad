package kvctl.node.fault;

import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import kvctl.protocol.Fault;
import kvctl.storage.common.DiskFaultHook;

/**
 * Injects faults into a node's disk operations. With a slow-disk fault, the calling thread blocks here as it would on a
 * slow disk, but no longer than the fault is active. An interrupt does not shorten the wait, and the interrupt status
 * is preserved (HAZARDS D3). This class is thread-safe.
 */
final class DiskFaultInjector implements DiskFaultHook {
    private static final Set<String> SYNC_OPERATIONS = Set.of("syncJournal", "sync", "syncPromises");

    /** The active fault rules. They are read without locking, so a disk without faults incurs no overhead. */
    private volatile List<ActiveFault> rules = List.of();

    synchronized void setActiveRules(List<ActiveFault> activeRules) {
        rules = List.copyOf(activeRules);
        notifyAll();
    }

    @Override
    public void beforeIo(String call) throws IOException {
        for (ActiveFault rule : rules) {
            if (rule.fault() instanceof Fault.FailingDisk && SYNC_OPERATIONS.contains(call)) {
                rule.recordHit();
                throw new IOException("Input/output error (injected fault)");
            } else if (rule.fault() instanceof Fault.SlowDisk slow && SYNC_OPERATIONS.contains(call)) {
                rule.recordHit();
                sleepWhileActive(rule, slow.syncMs());
            }
        }
    }

    @Override
    public void beforeRead() {
        for (ActiveFault rule : rules) {
            if (rule.fault() instanceof Fault.SlowReads slow) {
                rule.recordHit();
                sleepWhileActive(rule, slow.readMs());
            }
        }
    }

    /**
     * Simulates a full disk by reporting no free space while that fault is active. The few writes that a node cannot
     * avoid still use its reserved space (HAZARDS D12).
     */
    @Override
    public long reportedFreeBytes(long bytes) {
        for (ActiveFault rule : rules) {
            if (rule.fault() instanceof Fault.FullDisk) {
                rule.recordHit();
                return 0;
            }
        }
        return bytes;
    }

    /** Returns how long {@link #beforeIo} would delay a sync. The simulator uses this because it cannot block. */
    long syncDelayMs() {
        return rules.stream()
                .mapToLong(rule -> rule.fault() instanceof Fault.SlowDisk slow ? slow.syncMs() : 0)
                .sum();
    }

    /** Returns how long {@link #beforeRead} would delay a read. */
    long readDelayMs() {
        return rules.stream()
                .mapToLong(rule -> rule.fault() instanceof Fault.SlowReads slow ? slow.readMs() : 0)
                .sum();
    }

    boolean hasFailingDiskFault() {
        return rules.stream().anyMatch(rule -> rule.fault() instanceof Fault.FailingDisk);
    }

    private synchronized void sleepWhileActive(ActiveFault rule, long delayMs) {
        long deadlineNanos = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(delayMs);
        boolean interrupted = false;
        for (long remainingNanos = deadlineNanos - System.nanoTime();
                remainingNanos > 0 && rules.contains(rule);
                remainingNanos = deadlineNanos - System.nanoTime()) {
            try {
                wait(TimeUnit.NANOSECONDS.toMillis(remainingNanos) + 1);
            } catch (InterruptedException e) {
                interrupted = true;
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
