package kvctl.swarm;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import kvctl.protocol.Limits;
import org.jspecify.annotations.Nullable;

/**
 * The model of one key with concurrent writers, as a regular register with appends. A read must return a put or delete
 * that was not overwritten before the read began, followed by every later append that was acknowledged by then. This
 * class is thread-safe.
 */
final class KeyHistory {
    /** The writes that a read beginning now may return. */
    private final List<Write> current = new ArrayList<>(2);

    /** The overwritten and refused writes, in the order of {@link Write#retiredNs}. */
    private final List<Write> retired = new ArrayList<>(0);

    private int estimatedLength = -1;

    KeyHistory(String key) {
        Write initialAbsence = new Write(0, key, Write.Kind.DELETE, 0, 0);
        initialAbsence.endNs = initialAbsence.startNs - 1;
        current.add(initialAbsence);
    }

    /** Returns the length of the value if all writes take effect in the order of their start, or -1 if it is absent. */
    synchronized int estimatedLength() {
        return estimatedLength;
    }

    synchronized void begin(Write write) {
        current.add(write);
        estimatedLength = switch (write.kind) {
            case PUT -> write.length;
            case APPEND -> Math.min(Limits.MAX_VALUE_BYTES, Math.max(0, estimatedLength) + write.length);
            case DELETE -> -1;
        };
    }

    synchronized void acknowledge(Write write) {
        write.endNs = System.nanoTime();
        if (write.kind != Write.Kind.APPEND) {
            current.stream().filter(other -> other.endNs < write.startNs).forEach(this::retire);
            current.removeIf(other -> other.retiredNs != Long.MAX_VALUE);
        }
    }

    /** Records that a write had no effect. Returns false if a read has already returned the write. */
    synchronized boolean refuse(Write write) {
        write.isRefused = true;
        current.remove(write);
        retire(write);
        return !write.wasRead;
    }

    private void retire(Write write) {
        write.retiredNs = System.nanoTime();
        retired.add(write);
    }

    /**
     * Checks the result of a read. Returns null if the result is possible, and otherwise a description of it.
     *
     * @param ids the writes that make up the value, or null if the key was absent
     */
    synchronized @Nullable String checkRead(long startNs, int @Nullable [] ids) {
        List<Write> candidates = candidatesSince(startNs);
        if (isExplainedBy(candidates, startNs, ids)) {
            return null;
        }
        Set<Integer> returned = toSet(ids);
        List<Write> writes = Stream.concat(current.stream(), retired.stream())
                .filter(write -> returned.contains(write.id))
                .limit(4)
                .toList();
        return "returned " + (ids == null ? "no value" : ids.length + " writes " + writes) + ", but "
                + candidates.size() + " writes were current " + candidates.subList(0, Math.min(4, candidates.size()));
    }

    /** Returns whether the key may have been absent when the write was executed. */
    synchronized boolean mayHaveBeenAbsent(Write write) {
        return isExplainedBy(candidatesSince(write.startNs), write.startNs, null);
    }

    /** Returns whether the key may have existed when the write was executed. */
    synchronized boolean mayHaveBeenPresent(Write write) {
        return candidatesSince(write.startNs).stream()
                .anyMatch(other -> other != write && other.kind != Write.Kind.DELETE);
    }

    /** Returns an upper bound on the length of the value that the write found when it was executed. */
    synchronized long maxLengthFoundBy(Write write) {
        long longestPut = 0;
        long appended = 0;
        for (Write other : candidatesSince(write.startNs)) {
            if (other != write && other.kind == Write.Kind.APPEND) {
                appended += other.length;
            } else if (other != write) {
                longestPut = Math.max(longestPut, other.length);
            }
        }
        return Math.min(Limits.MAX_VALUE_BYTES, longestPut + appended);
    }

    /** Returns the writes that may have been part of the value at some time since {@code startNs}. */
    private List<Write> candidatesSince(long startNs) {
        List<Write> candidates = new ArrayList<>(current);
        for (int i = retired.size() - 1; i >= 0 && retired.get(i).retiredNs >= startNs; i--) {
            if (!retired.get(i).isRefused) {
                candidates.add(retired.get(i));
            }
        }
        return candidates;
    }

    private static boolean isExplainedBy(List<Write> candidates, long readStartNs, int @Nullable [] ids) {
        Set<Integer> returned = toSet(ids);
        long lastMissingAppendStartNs = Long.MIN_VALUE;
        long firstReturnedAppendEndNs = Long.MAX_VALUE;
        int found = 0;
        Write returnedPut = null;
        for (Write write : candidates) {
            if (returned.contains(write.id)) {
                found++;
                write.wasRead = true;
                if (write.kind == Write.Kind.APPEND) {
                    firstReturnedAppendEndNs = Math.min(firstReturnedAppendEndNs, write.endNs);
                } else if (write.id == ids[0]) {
                    returnedPut = write;
                } else {
                    return false;
                }
            } else if (write.kind == Write.Kind.APPEND && write.endNs < readStartNs) {
                lastMissingAppendStartNs = Math.max(lastMissingAppendStartNs, write.startNs);
            }
        }
        if (ids != null && found != ids.length) {
            return false;
        }
        boolean isEmptyValue = ids != null && ids.length == 0;
        for (Write base : returnedPut == null ? candidates : List.of(returnedPut)) {
            boolean matchesValue = returnedPut != null
                    || (base.kind == Write.Kind.DELETE && !isEmptyValue)
                    || (base.kind == Write.Kind.PUT && base.length == 0 && ids != null);
            boolean matchesAppends = base.endNs >= lastMissingAppendStartNs && base.startNs <= firstReturnedAppendEndNs;
            if ((matchesValue && matchesAppends) || (returnedPut == null && !isEmptyValue && base.mayHaveExpired())) {
                return true;
            }
        }
        return false;
    }

    private static Set<Integer> toSet(int @Nullable [] ids) {
        return ids == null ? Set.of() : IntStream.of(ids).boxed().collect(Collectors.toSet());
    }
}
