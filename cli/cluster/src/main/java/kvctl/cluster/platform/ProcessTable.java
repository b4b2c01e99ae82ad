package kvctl.cluster.platform;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Stream;
import kvctl.platform.ProcFileSystem;
import org.jspecify.annotations.Nullable;

/**
 * Lists the processes in Linux's {@code /proc} file system. The grader searches for the processes of its nodes many
 * times per second, so a listing that closely follows another one reads the files of new processes only. Thread-safe.
 */
final class ProcessTable {

    /** The longest interval between two listings in which a pid is assumed not to be freed and used again. */
    private static final long MAX_CACHE_AGE_NS = TimeUnit.SECONDS.toNanos(2);

    /** The highest pid of a parent whose children may be kernel threads, which have no environment. */
    private static final long KERNEL_THREAD_PARENT_PID = 2;

    private final String variablePrefix;
    private Map<Long, Entry> cache = Map.of();
    private long lastListingNs = System.nanoTime();

    /**
     * A process as it was when it was first listed. Its parent may have exited since, and any of its ids may have been
     * reused.
     *
     * @param variable the process's {@code NAME=value} entry for the table's environment variable, which is empty if it
     *     has none, or null if its environment could not be read
     */
    record Entry(
            long pid,
            long parentPid,
            long sessionId,
            @Nullable String variable) {}

    ProcessTable(String variableName) {
        this.variablePrefix = variableName + "=";
    }

    /**
     * Adds the descendants of the given processes to the set. On Linux, this includes all processes in which the table's
     * variable has the given value, so a descendant is found even if its parent has exited.
     */
    void addDescendants(Set<ProcessHandle> members, String value) {
        if (ProcFileSystem.IS_AVAILABLE) {
            addDescendants(members, value, list(), entry -> false);
        } else {
            members.addAll(members.stream().flatMap(ProcessId::listDescendants).toList());
        }
    }

    /** Adds the candidates that descend from a member, have the given value, or satisfy {@code isRelated}. */
    void addDescendants(Set<ProcessHandle> members, String value, List<Entry> candidates, Predicate<Entry> isRelated) {
        Set<Long> pids = new HashSet<>();
        members.forEach(member -> pids.add(member.pid()));
        String variable = variablePrefix + value;
        Predicate<Entry> isMember =
                isRelated.or(entry -> variable.equals(entry.variable()) || pids.contains(entry.parentPid()));
        for (int previousCount = -1; previousCount != pids.size(); ) {
            previousCount = pids.size();
            for (Entry candidate : candidates) {
                if (!pids.contains(candidate.pid()) && isMember.test(candidate)) {
                    // The listing may be outdated, so the decision rests on an entry that is newer than the handle.
                    ProcessHandle.of(candidate.pid())
                            .filter(process ->
                                    Stream.ofNullable(read(process.pid())).anyMatch(isMember))
                            .ifPresent(process -> {
                                pids.add(process.pid());
                                members.add(process);
                            });
                }
            }
        }
    }

    /** Returns whether a process is known to belong to another session than this JVM. */
    boolean isInOtherSession(long pid) {
        Entry own = read(ProcessHandle.current().pid());
        Entry other = read(pid);
        return own != null && other != null && own.sessionId() != other.sessionId();
    }

    synchronized List<Entry> list() {
        Map<Long, Entry> previous = System.nanoTime() - lastListingNs < MAX_CACHE_AGE_NS ? cache : Map.of();
        cache = new HashMap<>();
        lastListingNs = System.nanoTime();
        List<Entry> entries = new ArrayList<>();
        for (long pid : ProcFileSystem.listPids()) {
            Entry entry = previous.containsKey(pid) ? previous.get(pid) : read(pid);
            if (entry != null) {
                entries.add(entry);
            }
            // The environment is briefly unreadable during an exec.
            if (entry != null && (entry.variable() != null || entry.parentPid() <= KERNEL_THREAD_PARENT_PID)) {
                cache.put(pid, entry);
            }
        }
        return entries;
    }

    /** Reads a process's files without the cache, and returns null if the process does not exist. */
    @Nullable
    Entry read(long pid) {
        String stat = ProcFileSystem.read(pid + "/stat");
        // The fields are counted from the end of the command name, which may contain spaces.
        String[] fields = stat.substring(stat.lastIndexOf(')') + 1).split(" ", 6);
        if (fields.length < 6) {
            return null;
        }
        String environment = ProcFileSystem.read(pid + "/environ");
        String variable = Arrays.stream(environment.split("\0", -1))
                .filter(entry -> entry.startsWith(variablePrefix))
                .findFirst()
                .orElse(environment.isEmpty() ? null : "");
        return new Entry(pid, Long.parseLong(fields[2]), Long.parseLong(fields[4]), variable);
    }
}
