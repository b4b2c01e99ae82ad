package kvctl.node.fault;

import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import kvctl.protocol.Fault;
import kvctl.storage.DiskFaults;

/**
 * Injects faults into a node's disk operations. With a slow-disk fault, the writing thread blocks here as it would on a
 * slow disk, but no longer than the fault is active. An interrupt does not shorten the wait, and the interrupt status
 * is preserved (HAZARDS D3). This class is thread-safe.
 */
final class DiskFaultInjector implements DiskFaults {
    private static final Set<String> SYNCS = Set.of("syncJournal", "sync", "syncPromises");

    /** The active fault rules. They are read without locking, so a disk without faults incurs no overhead. */
    private volatile List<ActiveFault> rules = List.of();

    synchronized void obey(List<ActiveFault> inForce) {
        rules = List.copyOf(inForce);
        notifyAll();
    }

    @Override
    public void beforeIo(String call) throws IOException {
        for (ActiveFault rule : rules) {
            if (rule.fault() instanceof Fault.FailingDisk && SYNCS.contains(call)) {
                rule.hit();
                throw new IOException("Input/output error (injected fault)");
            } else if (rule.fault() instanceof Fault.SlowDisk slow && SYNCS.contains(call)) {
                rule.hit();
                waitFor(rule, slow.syncMs());
            }
        }
    }

    /**
     * Simulates a full disk by reporting no free space while that fault is active. The few writes that a node cannot
     * avoid still use its reserved space (D12).
     */
    @Override
    public long freeBytes(long bytes) {
        for (ActiveFault rule : rules) {
            if (rule.fault() instanceof Fault.FullDisk) {
                rule.hit();
                return 0;
            }
        }
        return bytes;
    }

    /** Returns how long {@link #beforeIo} would delay a sync. The simulator uses this because it cannot block. */
    long syncMs() {
        return rules.stream()
                .mapToLong(rule -> rule.fault() instanceof Fault.SlowDisk slow ? slow.syncMs() : 0)
                .sum();
    }

    boolean isFailing() {
        return rules.stream().anyMatch(rule -> rule.fault() instanceof Fault.FailingDisk);
    }

    private synchronized void waitFor(ActiveFault rule, long ms) {
        long endNanos = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(ms);
        boolean interrupted = false;
        for (long left = endNanos - System.nanoTime();
                left > 0 && rules.contains(rule);
                left = endNanos - System.nanoTime()) {
            try {
                wait(TimeUnit.NANOSECONDS.toMillis(left) + 1);
            } catch (InterruptedException e) {
                interrupted = true;
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
