package kvctl;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * JUnit extension that prints the CPU time and elapsed time of each test class, so that slow classes are visible in the build log.
 *
 * <p>The CPU time includes child processes that have exited. It is less sensitive to a busy machine than the elapsed time.
 */
public final class CpuTimeReport implements BeforeAllCallback, AfterAllCallback {
    private static final Path PROC_STAT = Path.of("/proc/self/stat");

    /**
     * Index in {@code /proc/self/stat}, counted after the process name, of the first of four fields: the user and
     * system time of this process, then those of its children.
     */
    private static final int FIRST_TIME_FIELD = 11;

    private static final int TICKS_PER_S = 100;

    private double startCpuSeconds;
    private long startNs;

    @Override
    public void beforeAll(ExtensionContext context) throws IOException {
        if (isTopLevelClass(context)) {
            startCpuSeconds = readCpuSeconds();
            startNs = System.nanoTime();
        }
    }

    @Override
    public void afterAll(ExtensionContext context) throws IOException {
        if (isTopLevelClass(context)) {
            Class<?> test = context.getRequiredTestClass();
            double spent = readCpuSeconds() - startCpuSeconds;
            System.out.printf(
                    "%s: %.1f s of CPU time in %.1f s%n",
                    test.getSimpleName(), spent, (System.nanoTime() - startNs) / 1e9);
        }
    }

    /** Returns false for a nested class, whose time is included in that of its enclosing class. */
    private static boolean isTopLevelClass(ExtensionContext context) {
        return context.getRequiredTestClass().getEnclosingClass() == null;
    }

    /** Returns the CPU seconds used so far, or zero on systems without {@code /proc}. */
    private static double readCpuSeconds() throws IOException {
        if (!Files.exists(PROC_STAT)) {
            return 0;
        }
        String stat = Files.readString(PROC_STAT);
        // Skip past the process name, which may contain spaces.
        String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
        long ticks = 0;
        for (int i = 0; i < 4; i++) {
            ticks += Long.parseLong(fields[FIRST_TIME_FIELD + i]);
        }
        return (double) ticks / TICKS_PER_S;
    }
}
