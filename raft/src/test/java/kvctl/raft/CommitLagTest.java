package kvctl.raft;

import static org.assertj.core.api.Assertions.assertThat;

import kvctl.raft.Message.AppendEntries;
import org.junit.jupiter.api.Test;

/** Tests when a follower reports that it has fallen behind its leader. */
final class CommitLagTest {
    private final RaftHarness harness =
            new RaftHarness(3).withLog(1).withHardState(1, 2).start();

    /** Delivers one entry 100 ms later, from a leader that has committed {@code lag} further entries. */
    private boolean isBehindAfterEntry(long lag) {
        harness.advanceTime(100);
        long last = harness.status().lastLogIndex();
        long commit = last + 1 + lag;
        harness.receive(
                2, new AppendEntries(1, 2, last, 1, RaftHarness.createEntries(last + 1, 1), commit, commit, last));
        return harness.status().behind();
    }

    @Test
    void restartedFollowerIsBehindUntilItHasAllCommittedEntries() {
        assertThat(isBehindAfterEntry(2)).isTrue();
        assertThat(isBehindAfterEntry(1)).isTrue();
        assertThat(isBehindAfterEntry(0)).isFalse();
    }

    @Test
    void followerThatAlwaysTrailsBrieflyIsNeverBehind() {
        isBehindAfterEntry(0);
        for (int i = 0; i < 100; i++) {
            assertThat(isBehindAfterEntry(10)).isFalse();
        }
    }

    @Test
    void followerThatTrailsForLongStaysBehind() {
        isBehindAfterEntry(0);
        for (int ms = 0; ms < 10_000; ms += 100) {
            assertThat(isBehindAfterEntry(25)).isEqualTo(ms >= 3 * RaftHarness.ELECTION_MAX_MS);
        }
    }

    @Test
    void followerThatMissedEntriesWhileCutOffIsBehindAtOnce() {
        isBehindAfterEntry(0);
        harness.advanceTime(10_000);
        harness.receive(2, new AppendEntries(1, 2, 9, 1, RaftHarness.createEntries(10, 1), 9, 10, 9));
        assertThat(harness.status().behind()).isTrue();
    }
}
