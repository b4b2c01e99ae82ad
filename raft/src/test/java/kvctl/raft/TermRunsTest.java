package kvctl.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import kvctl.raft.RaftStatus.TermRun;
import org.junit.jupiter.api.Test;

/** Tests how {@link RaftLog} summarizes its entries as runs of the same term. */
class TermRunsTest {
    private final RaftLog log =
            new RaftLog(new RaftStore.LogStart(10, 2), List.of(), Members.ofInitialVoters(List.of(1)));

    private void appendEntriesWithTerms(long... terms) {
        for (long term : terms) {
            log.append(Entry.noop(log.lastIndex() + 1, term));
        }
    }

    @Test
    void returnsLastTermRunsOldestFirst() {
        assertThat(log.lastTermRuns(5)).isEmpty();
        appendEntriesWithTerms(2, 2, 4, 4, 4, 7);
        assertThat(log.lastTermRuns(5)).containsExactly(new TermRun(11, 2), new TermRun(13, 4), new TermRun(16, 7));
        assertThat(log.lastTermRuns(2)).containsExactly(new TermRun(13, 4), new TermRun(16, 7));
    }
}
