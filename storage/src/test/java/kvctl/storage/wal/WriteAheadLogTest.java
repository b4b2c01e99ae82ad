package kvctl.storage.wal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import kvctl.raft.Entry;
import kvctl.raft.RaftStore.LogStart;
import kvctl.storage.common.StorageException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests how the write-ahead log tells the loss of durable records from a torn write and from recycled files. */
final class WriteAheadLogTest implements WriteAheadLog.ReplayListener {
    private static final int SEGMENT_BYTES = 4 << 10;
    private static final int GROUP = 1;
    private static final long SALT = 7;
    private static final String CORRUPTION = "corruption";

    private final MemoryWalSegments files = new MemoryWalSegments(() -> {}, () -> {});
    private final WriteAheadLog wal = new WriteAheadLog(files, SALT, Runnable::run);
    private final List<Object> replayed = new ArrayList<>();

    WriteAheadLogTest() {
        files.setSegmentBytes(SEGMENT_BYTES);
        wal.recover(this, 0);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void D10_unreadableLastBatchIsCorruptionOnlyIfAMarkerFollowsIt(boolean hasMarker) {
        write(1);
        write(2);
        files.corruptRecentWrite(0);
        if (hasMarker) {
            wal.appendDurabilityMarker();
        }

        assertThat(recover(SALT)).isEqualTo(!hasMarker);
        assertThat(replayed).isEqualTo(hasMarker ? List.of(1L, CORRUPTION) : List.of(1L));
    }

    @Test
    void D10_flipOfAnyBitInADurableBatchIsReported() {
        write(1);
        int length = (int) (wal.durablePosition() % SEGMENT_BYTES);
        write(2);
        byte[] intact = new byte[SEGMENT_BYTES];
        files.read(0, intact);
        for (int bit = 0; bit < 8 * length; bit++) {
            byte[] flipped = intact.clone();
            flipped[bit / 8] ^= (byte) (1 << bit % 8);
            files.write(0, 0, flipped, length);

            assertThat(recover(SALT)).isFalse();
            assertThat(replayed).containsExactly(CORRUPTION, 2L);
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void corruptionAfterStartupIsNotTakenForTheEndOfTheLog(int fromLast) {
        write(1);
        write(2);
        files.corruptRecentWrite(fromLast);

        assertThatThrownBy(() -> wal.readEntries(GROUP, 1)).isInstanceOf(StorageException.class);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void lossOfASegmentMattersUntilItsEntriesAreApplied(boolean isApplied) {
        write(1);
        wal.rollSegment();
        wal.releaseSegmentsBefore(isApplied ? wal.currentSegment() : 0, 1);
        write(2);
        erase(0);

        assertThat(recover(SALT)).isEqualTo(isApplied);
    }

    @Test
    void filesOfAnotherLogAreNotReplayed() {
        write(1);
        recover(SALT + 1);
        assertThat(replayed).isEmpty();
    }

    @Test
    void preambleIsWrittenInEachSegmentAndBeforeOneIsReleased() {
        wal.setSegmentPreambleWriter(() -> wal.appendLogStart(GROUP, new LogStart(wal.currentSegment(), 1)));
        write(1);
        wal.rollSegment();
        wal.releaseSegmentsBefore(2, 1);
        wal.rollSegment();
        wal.releaseSegmentsBefore(3, 1);
        wal.flush();
        erase(0);

        assertThat(recover(SALT)).isTrue();
        assertThat(replayed).containsExactly(new LogStart(2, 1), new LogStart(3, 1), new LogStart(3, 1));
    }

    /** Only the next batch records that a segment was released, and a crash may tear that batch. */
    @Test
    void releasedFileIsNotReusedBeforeTheReleaseIsDurable() {
        for (long index = 1; index <= 3; index++) {
            write(index);
            wal.rollSegment();
        }
        // The spare file takes the next segment, so that only released files could take the one after it.
        wal.releaseSegmentsBefore(wal.currentSegment(), 1);
        wal.rollSegment();
        wal.rollSegment();
        write(4);
        files.corruptRecentWrite(0);

        assertThat(recover(SALT)).isTrue();
        assertThat(replayed).containsExactly(1L, 2L, 3L);
    }

    @Test
    void oldBatchesInARecycledFileAreNotReplayed() {
        write(1);
        write(2);
        write(3);
        for (long index = 4; index <= 8; index++) {
            wal.rollSegment();
            write(index);
            wal.releaseSegmentsBefore(wal.currentSegment(), 1);
        }
        assertThat(files.fileCount()).as("files for six segments").isLessThan(6);

        assertThat(recover(SALT)).isTrue();
        assertThat(replayed).doesNotContain(1L, 2L, 3L).endsWith(7L, 8L);
    }

    @Test
    void appliedSegmentIsRetainedForLaggingFollowers() {
        write(1);
        wal.rollSegment();
        write(2);
        wal.releaseSegmentsBefore(wal.currentSegment(), 1);

        assertThat(wal.readEntries(GROUP, 1)).extracting(Entry::index).containsExactly(1L, 2L);
    }

    @Test
    void emptyLogStartsAfterThePositionThatTheTablesHaveSeen() {
        WriteAheadLog reopened = new WriteAheadLog(files, SALT, Runnable::run);
        reopened.recover(this, 10L * SEGMENT_BYTES + 5);

        assertThat(reopened.durablePosition()).isGreaterThan(10L * SEGMENT_BYTES + 5);
    }

    @Test
    void idleLogWritesNothing() {
        write(1);
        wal.appendDurabilityMarker();
        long position = wal.durablePosition();
        wal.flush();
        wal.appendDurabilityMarker();
        assertThat(wal.durablePosition()).isEqualTo(position);
    }

    @Test
    void markerIsOmittedAtTheEndOfASegment() {
        wal.appendEntry(GROUP, 1, Entry.ofCommand(1, 1, new byte[SEGMENT_BYTES - 80]));
        wal.flush();
        wal.appendDurabilityMarker();
        write(2);

        assertThat(recover(SALT)).isTrue();
        assertThat(replayed).containsExactly(1L, 2L);
    }

    @Test
    void bufferOfALargeBatchShrinksWhenTheLogIsIdle() {
        MemoryWalSegments largeFiles = new MemoryWalSegments(() -> {}, () -> {});
        largeFiles.setSegmentBytes(8 << 20);
        List<Integer> bufferSizes = new ArrayList<>();
        WalSegments recording = (WalSegments) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {WalSegments.class}, (proxy, method, args) -> {
                    if (method.getName().equals("write")) {
                        bufferSizes.add(((byte[]) args[2]).length);
                    }
                    return method.invoke(largeFiles, args);
                });
        WriteAheadLog log = new WriteAheadLog(recording, SALT, Runnable::run);
        log.recover(this, 0);

        log.appendEntry(GROUP, 1, Entry.ofCommand(1, 1, new byte[3 << 20]));
        log.flush();
        assertThat(bufferSizes.get(bufferSizes.size() - 1)).isGreaterThan(3 << 20);
        log.appendDurabilityMarker();
        log.appendEntry(GROUP, 1, Entry.noop(2, 1));
        log.flush();

        assertThat(bufferSizes.get(bufferSizes.size() - 1)).isLessThanOrEqualTo(1 << 20);
    }

    private void write(long index) {
        wal.appendEntry(GROUP, 1, Entry.noop(index, 1));
        wal.flush();
    }

    private void erase(int file) {
        files.write(file, 0, new byte[SEGMENT_BYTES], SEGMENT_BYTES);
    }

    private boolean recover(long salt) {
        replayed.clear();
        return new WriteAheadLog(files, salt, Runnable::run).recover(this, 0);
    }

    @Override
    public void onEntry(int groupId, long prevLogTerm, Entry entry, long segment) {
        replayed.add(entry.index());
    }

    @Override
    public void onLogStart(int groupId, LogStart start) {
        replayed.add(start);
    }

    @Override
    public void onCorruption() {
        replayed.add(CORRUPTION);
    }
}
