package kvctl.storage;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.Collectors;
import kvctl.raft.Entry;
import kvctl.raft.RaftStore.LogStart;
import kvctl.storage.wal.SalvagedLogs.LinkedEntry;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests which entries form a group's log. A disk is written as the terms of its entries from index 1 on. An entry that is
 * followed by {@code ?} is unreadable, and one that is followed by {@code !} is unreadable but has been applied.
 */
final class MergedLogTest {
    private final MergedLog log = new MergedLog();

    private void addDisk(String terms) {
        long index = 0;
        long previousTerm = 0;
        for (String item : terms.split(" ", -1)) {
            long term = Long.parseLong(item.substring(0, 1));
            index++;
            if (item.length() == 1) {
                log.add(new LinkedEntry(previousTerm, Entry.noop(index, term)), true);
            } else if (item.endsWith("!")) {
                log.addCommitted(new LogStart(index, term));
            }
            previousTerm = term;
        }
    }

    private static String format(List<Entry> entries) {
        return entries.stream().map(entry -> entry.index() + "@" + entry.term()).collect(Collectors.joining(" "));
    }

    @ParameterizedTest(name = "{0}")
    @CsvSource(delimiter = '|', textBlock = """
            each disk fills the gaps of the others  | 1 1? 2 2?  | 1? 1 2? 2  | 1@1 2@1 3@2 4@2 | 4
            a later term replaces a longer log      | 1 1 1 1    | 1 2        | 1@1 2@2         | 2
            a replaced entry fills no gap           | 1 1 1      | 1 2? 2     | 1@1 3@2         | 1
            the same term is found before a gap     | 1 1 1 1    | 1 2 2? 2? 2 | 1@1 2@2 5@2    | 2
            an applied entry replaces a logged one  | 1 1 1      | 1 2!       | 1@1             | 1
            no committed entry is skipped           | 1 2        | 1 1 1! 3? 3 | 1@1 2@1 5@3    | 2
            """)
    void logsAreMergedInAnyOrder(String name, String first, String second, String expected, int applicable) {
        for (List<String> disks : List.of(List.of(first, second), List.of(second, first))) {
            MergedLogTest test = new MergedLogTest();
            disks.forEach(test::addDisk);

            assertThat(format(test.log.entries())).isEqualTo(expected);
            assertThat(test.log.entriesAfter(LogStart.INITIAL)).hasSize(applicable);
        }
    }

    @Test
    void stateAfterAGapContinuesOnlyWithItsOwnSuccessors() {
        addDisk("1 2? 2 2");

        assertThat(format(log.entriesAfter(new LogStart(2, 2)))).isEqualTo("3@2 4@2");
        assertThat(log.entriesAfter(new LogStart(2, 1))).isEmpty();
    }

    @Test
    void verifiedEntryIsPreferredToACorrectedOne() {
        log.add(new LinkedEntry(0, Entry.ofCommand(1, 1, new byte[] {1})), false);
        log.add(new LinkedEntry(0, Entry.ofCommand(1, 1, new byte[] {2})), true);
        log.add(new LinkedEntry(0, Entry.ofCommand(1, 1, new byte[] {3})), false);
        log.add(new LinkedEntry(1, Entry.noop(2, 1)), false);

        assertThat(log.entries().getFirst().command()).containsExactly(2);
        assertThat(log.entries()).extracting(log::isVerified).containsExactly(true, false);
    }
}
