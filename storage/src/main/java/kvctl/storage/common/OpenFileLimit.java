package kvctl.storage.common;

import com.sun.management.UnixOperatingSystemMXBean;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import kvctl.platform.ProcFileSystem;

/** The process's limit on open files, and the part of it that table files may use (HAZARDS D23). */
public final class OpenFileLimit {
    /**
     * The limit on open table files, and on the files whose page checksums the engine keeps in memory. Opening one of
     * the others costs little next to verifying a full page of it.
     */
    public static final int MAX_TABLE_FILES = 1024;

    private static final String PROC_LIMITS_LABEL = "Max open files";

    private OpenFileLimit() {}

    private static final class Holder {
        static final long LIMIT = readLimit();
    }

    /** Returns the limit of this process, which is read once, or {@link Long#MAX_VALUE} if there is none. */
    public static long ofProcess() {
        return Holder.LIMIT;
    }

    /** Returns the number of table files that stay open under the given limit. */
    public static int maxTableFiles(long openFileLimit) {
        return (int) Math.min(openFileLimit / 4, MAX_TABLE_FILES);
    }

    /** Prefers Linux's file to JMX, whose classes would slow down the start of a node and enlarge an idle one. */
    private static long readLimit() {
        try {
            for (String line : Files.readAllLines(ProcFileSystem.resolve("self/limits"))) {
                if (line.startsWith(PROC_LIMITS_LABEL)) {
                    return Long.parseLong(
                            line.substring(PROC_LIMITS_LABEL.length()).strip().split(" ", 2)[0]);
                }
            }
        } catch (IOException | NumberFormatException e) {
            // This is not Linux, or the limit is not a number.
        }
        return ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean unix
                        && unix.getMaxFileDescriptorCount() > 0
                ? unix.getMaxFileDescriptorCount()
                : Long.MAX_VALUE;
    }
}
