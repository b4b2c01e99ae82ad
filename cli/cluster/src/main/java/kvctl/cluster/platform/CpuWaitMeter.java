package kvctl.cluster.platform;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import kvctl.platform.ProcFileSystem;

/**
 * Measures how long threads were ready to run, but had to wait for a CPU. A thread that is idle, suspended or blocked on
 * I/O does not wait in this sense. Only Linux reports the time, so it is 0 on other systems. Not thread-safe.
 */
public final class CpuWaitMeter {
    /** A shorter wait is not worth reading the thread's name. */
    private static final long MIN_WAIT_NS = 5_000_000;

    private final Supplier<List<String>> threadDirs;
    private Map<String, Long> totalsNs = Map.of();

    private CpuWaitMeter(Supplier<List<String>> threadDirs) {
        this.threadDirs = threadDirs;
    }

    public static CpuWaitMeter ofProcess(long pid) {
        return new CpuWaitMeter(() -> ProcFileSystem.listNumbers(pid + "/task").stream()
                .map(thread -> pid + "/task/" + thread)
                .toList());
    }

    /** Returns a meter for the thread that calls {@link #pollWaitNs}, which must always be the same one. */
    public static CpuWaitMeter ofCallingThread() {
        return new CpuWaitMeter(() -> List.of("thread-self"));
    }

    /**
     * Returns the sum of the threads' waits since the previous call, or since their start. It leaves out the JIT
     * compiler's threads, for which no request waits.
     */
    public long pollWaitNs() {
        Map<String, Long> previous = totalsNs;
        totalsNs = new HashMap<>();
        long sumNs = 0;
        for (String dir : threadDirs.get()) {
            String[] fields = ProcFileSystem.read(dir + "/schedstat").split(" ", -1);
            long totalNs = fields.length < 2 ? 0 : Long.parseLong(fields[1]);
            totalsNs.put(dir, totalNs);
            long waitNs = totalNs - previous.getOrDefault(dir, 0L);
            if (waitNs >= MIN_WAIT_NS && !ProcFileSystem.read(dir + "/comm").contains("CompilerThre")) {
                sumNs += waitNs;
            }
        }
        return sumNs;
    }
}
