package kvctl.storage.xodus;

import static kvctl.storage.xodus.XodusLogFiles.FILE_BYTES;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import jetbrains.exodus.log.Log;

/**
 * Selects the files that one pass of the {@link XodusCleaner} deletes, emptiest first, and the address ranges whose
 * live nodes it must move.
 *
 * <p>The ranges also cover every segment (see {@link PatriciaNode}) that is partly in a selected file. Xodus's own
 * cleaner, which earlier releases use, assumes that a segment is dead if any of its files is missing, and would delete
 * the rest without moving it.
 */
final class CleaningPlan {
    private final Log log;
    private final XodusLogReader reader;
    private final FileUtilization utilization;
    private final Deque<Long> candidates;
    private final long wantedGainBytes;
    private final long maxMovedBytes;
    private final List<Long> files = new ArrayList<>();

    /** The disjoint ranges to move, as a map from start (inclusive) to end (exclusive). */
    private final NavigableMap<Long, Long> ranges = new TreeMap<>();

    /** The segments that were found to span several files, as a map from start to end. */
    private final NavigableMap<Long, Long> knownSegments = new TreeMap<>();

    /** An upper bound on the bytes that move out of each file, apart from the ancestors of moved nodes. */
    private final Map<Long, Long> movedBytesByFile = new HashMap<>();

    private long movedBytes;
    private long expectedGainBytes;

    /**
     * Starts a plan.
     *
     * @param candidates the files that may be selected
     * @param wantedGainBytes once the plan frees this much, only files without live data are added
     * @param maxMovedBytes the disk space that is available for copies
     */
    CleaningPlan(Log log, FileUtilization utilization, long[] candidates, long wantedGainBytes, long maxMovedBytes) {
        this.log = log;
        this.reader = new XodusLogReader(log);
        this.utilization = utilization;
        this.candidates = new ArrayDeque<>(Arrays.stream(candidates)
                .boxed()
                .sorted(Comparator.comparingLong(utilization::footprintBytes))
                .toList());
        this.wantedGainBytes = wantedGainBytes;
        this.maxMovedBytes = maxMovedBytes;
    }

    boolean isComplete() {
        return candidates.isEmpty();
    }

    /** Decides on the next candidates. This reads the segments at both ends of each file. */
    void examineCandidates(int maxFiles) {
        for (int i = 0; i < maxFiles && !isComplete(); i++) {
            long file = candidates.remove();
            long footprint = utilization.footprintBytes(file);
            if (footprint > maxMovedBytes || footprint > 0 && expectedGainBytes >= wantedGainBytes) {
                candidates.clear();
            } else if (tryAddRange(segmentAcross(file)[0], segmentAcross(file + FILE_BYTES)[1])) {
                files.add(file);
                expectedGainBytes += FILE_BYTES - footprint;
            }
        }
    }

    long[] files() {
        return files.stream().mapToLong(Long::longValue).toArray();
    }

    long expectedGainBytes() {
        return expectedGainBytes;
    }

    /** Returns the lowest address that must be moved. The plan must have at least one file. */
    long minAddress() {
        return ranges.firstKey();
    }

    boolean mustMove(long address) {
        Map.Entry<Long, Long> range = ranges.floorEntry(address);
        return range != null && address < range.getValue();
    }

    /** Adds a range, unless there is not enough disk space to move its nodes. */
    private boolean tryAddRange(long start, long end) {
        Map<Long, Long> added = new HashMap<>();
        long total = movedBytes;
        for (long file = XodusLogFiles.fileStartOf(start); file < end; file += FILE_BYTES) {
            long overlap = Math.min(end, file + FILE_BYTES) - Math.max(start, file);
            long unmoved = utilization.footprintBytes(file) - movedBytesByFile.getOrDefault(file, 0L);
            added.put(file, Math.max(0, Math.min(overlap, unmoved)));
            total += added.get(file);
        }
        if (total > maxMovedBytes) {
            return false;
        }
        movedBytes = total;
        added.forEach((file, bytes) -> movedBytesByFile.merge(file, bytes, Long::sum));
        long mergedStart = mustMove(start) ? ranges.floorKey(start) : start;
        long mergedEnd = mustMove(end) ? ranges.floorEntry(end).getValue() : end;
        ranges.subMap(mergedStart, mergedEnd).clear();
        ranges.put(mergedStart, mergedEnd);
        return true;
    }

    /** Returns the start and end of the segment that spans a file boundary, or the boundary twice if none does. */
    private long[] segmentAcross(long boundary) {
        Map.Entry<Long, Long> known = knownSegments.lowerEntry(boundary);
        if (known != null && known.getValue() > boundary) {
            return new long[] {known.getKey(), known.getValue()};
        }
        long root = log.hasAddress(boundary - FILE_BYTES) ? findNextRoot(boundary) : PatriciaNode.NO_ADDRESS;
        long start = root == PatriciaNode.NO_ADDRESS ? boundary : PatriciaNode.readSegmentStart(reader, root);
        if (start >= boundary) {
            return new long[] {boundary, boundary};
        }
        knownSegments.put(start, root + 1);
        return new long[] {start, root + 1};
    }

    /** Returns the root of the segment at the start of a file, or no address if there is no complete segment. */
    private long findNextRoot(long firstFile) {
        for (long file = firstFile; log.hasAddress(file); file += FILE_BYTES) {
            long end = Math.min(file + FILE_BYTES, log.getHighAddress());
            for (long address = file; address < end; address = reader.recordEnd()) {
                int type = reader.openRecord(address);
                if (type == XodusLogReader.PADDING_TYPE) {
                    break;
                } else if (!PatriciaNode.isNodeType(type)) {
                    return PatriciaNode.NO_ADDRESS;
                } else if (PatriciaNode.isRootType(type)) {
                    return address;
                }
            }
        }
        return PatriciaNode.NO_ADDRESS;
    }
}
