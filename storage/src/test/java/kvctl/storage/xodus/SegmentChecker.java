package kvctl.storage.xodus;

import static kvctl.storage.xodus.PatriciaNode.NO_ADDRESS;
import static kvctl.storage.xodus.XodusLogFiles.FILE_BYTES;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import jetbrains.exodus.log.Log;

/**
 * Checks that each root in the log refers back to the start of its segment, if that is in an earlier file (see
 * {@link PatriciaNode}). Reads ignore these references, but both cleaners rely on them.
 */
final class SegmentChecker {
    private final Log log;
    private final XodusLogReader reader;
    private final long minAddress;
    private long segmentStart = NO_ADDRESS;

    /** False if the current segment may have begun in a deleted file. */
    private boolean isStartKnown;

    private SegmentChecker(Log log, long minAddress) {
        this.log = log;
        this.reader = new XodusLogReader(log);
        this.minAddress = minAddress;
    }

    /** Checks the segments that start at or after {@code minAddress}. */
    static void check(Log log, long minAddress) {
        Arrays.stream(log.getAllFileAddresses()).sorted().forEach(new SegmentChecker(log, minAddress)::checkFile);
    }

    private void checkFile(long file) {
        isStartKnown &= log.hasAddress(file - FILE_BYTES);
        long end = Math.min(file + FILE_BYTES, log.getHighAddress());
        for (long address = file; address < end; ) {
            int type = reader.openRecord(address);
            long next = reader.recordEnd();
            if (type == XodusLogReader.PADDING_TYPE) {
                return;
            }
            segmentStart = segmentStart == NO_ADDRESS ? address : segmentStart;
            if (PatriciaNode.isRootType(type) && isStartKnown && segmentStart >= minAddress) {
                assertThat(PatriciaNode.readSegmentStart(reader, address))
                        .as("the segment start that the root at %d refers to", address)
                        .isEqualTo(segmentStart < file ? segmentStart : address);
            }
            if (PatriciaNode.isRootType(type) || !PatriciaNode.isNodeType(type)) {
                segmentStart = NO_ADDRESS;
                isStartKnown = true;
            }
            address = next;
        }
    }
}
