package kvctl.storage.wal;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import kvctl.raft.Entry;
import kvctl.raft.RaftStore.LogStart;
import org.junit.jupiter.api.Test;

/** Tests the index of a group's log. */
final class GroupLogIndexTest {
    private final GroupLogIndex log = new GroupLogIndex();

    @Test
    void termsAgreeWithAListUnderAppendsOverwritesAndSnapshots() {
        Random random = new Random(1);
        List<Long> terms = new ArrayList<>(List.of(0L));
        int start = 0;
        for (int step = 0; step < 2_000; step++) {
            int index = random.nextInt(start, terms.size());
            int choice = random.nextInt(20);
            if (choice == 0) {
                terms.subList(index + 1, terms.size()).clear();
                log.resetTo(new LogStart(index, terms.get(index)));
                start = index;
            } else if (choice == 1) {
                int applied = random.nextInt(start - 1, terms.size() + 1);
                log.dropAppliedEntries(applied);
                start = applied < terms.size() ? Math.max(start, applied) : start;
            } else {
                terms.subList(choice == 2 ? index + 1 : terms.size(), terms.size())
                        .clear();
                terms.add(1L + step / 3);
                log.append(Entry.noop(terms.size() - 1, 1 + step / 3), step / 7);
            }
            for (int i = Math.max(0, start - 1); i <= terms.size(); i++) {
                assertThat(log.termAt(i)).isEqualTo(i < start || i == terms.size() ? -1 : terms.get(i));
                assertThat(log.conflictsWith(new LogStart(i, Long.MAX_VALUE))).isEqualTo(i >= start);
            }
        }
    }

    @Test
    void partialCopyOfOldEntriesDoesNotTruncateTheLog() {
        for (long index : new long[] {1, 2, 3, 2}) {
            log.replayEntry(index == 1 ? 0 : 1, Entry.noop(index, 1), 1, 0);
        }
        assertThat(log.replayedEntries()).extracting(Entry::index).containsExactly(1L, 2L, 3L);
    }

    @Test
    void replayLimitsItsMemoryByDroppingOnlyAppliedEntries() {
        byte[] command = new byte[3 << 20];
        for (long index = 1; index <= 5; index++) {
            log.replayEntry(index == 1 ? 0 : 1, Entry.ofCommand(index, 1, command), 1, 3);
        }
        assertThat(log.replayedEntries()).extracting(Entry::index).containsExactly(3L, 4L, 5L);
        assertThat(log.logStart()).isEqualTo(new LogStart(2, 1));
    }
}
