package kvctl.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import kvctl.raft.RaftStore.LogStart;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests a log whose start is moved by a snapshot. */
final class RaftLogTest {
    private static final Members INITIAL = Members.ofInitialVoters(List.of(1, 2, 3));
    private static final Members CHANGED = INITIAL.withLearner(4, 7);

    private final RaftLog log =
            new RaftLog(new LogStart(4, 2), List.of(Entry.noop(5, 2), Entry.ofMembership(6, 2, CHANGED)), INITIAL);

    @ParameterizedTest
    @CsvSource({"2, true", "3, false"})
    void laterEntriesAndTheirMembersSurviveOnlyAMatchingSnapshot(long snapshotTerm, boolean matches) {
        log.moveStartTo(new LogStart(5, snapshotTerm));
        Entry next = Entry.noop(matches ? 7 : 6, 3);
        log.append(next);

        assertThat(log.members()).isEqualTo(matches ? CHANGED : INITIAL);
        assertThat(log.unsavedEntries()).containsExactly(next);
    }

    @ParameterizedTest
    @CsvSource({"3, 2, false", "3, 3, true", "5, 2, false", "5, 3, true", "6, 3, false"})
    void D20_leaderDivergesOnlyIfItContradictsACommittedEntry(long index, long term, boolean diverges) {
        assertThat(log.divergesFrom(RaftHarness.createAppendEntries(3, index, term, List.of(), 0), 5))
                .isEqualTo(diverges);
    }
}
