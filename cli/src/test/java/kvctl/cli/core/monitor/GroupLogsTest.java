package kvctl.cli.core.monitor;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import kvctl.protocol.NodeSight.Replica;
import kvctl.protocol.NodeSight.Stretch;
import org.junit.jupiter.api.Test;

/** Tests how {@link GroupLogs} determines which log entries are committed and which will be overwritten. */
class GroupLogsTest {
    /** Creates a replica whose log entries have the given terms, starting at index 1. */
    private static Replica replica(String role, long term, long commitIndex, int... terms) {
        List<Stretch> stretches = new ArrayList<>();
        for (int i = 0; i < terms.length; i++) {
            if (i == 0 || terms[i] != terms[i - 1]) {
                stretches.add(new Stretch(i + 1, terms[i]));
            }
        }
        return new Replica(
                1, role, term, 0, 0, 0, 0, commitIndex, commitIndex, 1, terms.length, stretches, 0, 0, List.of());
    }

    @Test
    void entriesOfALeaderInTheMinorityWillBeOverwritten() {
        Replica old = replica("leader", 6, 4, 5, 5, 6, 6, 6, 6, 6);
        Replica next = replica("leader", 7, 6, 5, 5, 6, 6, 7, 7, 7);
        Replica follower = replica("follower", 7, 5, 5, 5, 6, 6, 7, 7);
        GroupLogs logs = GroupLogs.of(List.of(old, next, follower), List.of());
        assertThat(logs.leader()).isSameAs(next);
        assertThat(logs.committed()).isEqualTo(6);
        assertThat(logs.committed(old)).isEqualTo(4);
        assertThat(logs.lostFrom(old)).isEqualTo(5);
        assertThat(logs.committed(next)).isEqualTo(6);
        assertThat(logs.lostFrom(next)).isZero();
        assertThat(logs.committed(follower)).as("more than it knows").isEqualTo(6);
        assertThat(logs.lostFrom(follower)).isZero();
    }

    @Test
    void whatNobodyHasDecidedStaysOpen() {
        Replica old = replica("follower", 6, 2, 5, 5, 6, 6);
        Replica other = replica("follower", 6, 2, 5, 5);
        GroupLogs logs = GroupLogs.of(List.of(old, other), List.of());
        assertThat(logs.leader()).isNull();
        assertThat(logs.committed(old)).isEqualTo(2);
        assertThat(logs.lostFrom(old)).isZero();
    }

    @Test
    void whatACommittedEntryStandsInPlaceOfIsLostWithoutALeader() {
        Replica old = replica("pre-candidate", 6, 2, 5, 5, 6, 6);
        Replica gone = replica("leader", 7, 3, 5, 5, 7);
        GroupLogs logs = GroupLogs.of(List.of(old), List.of(gone));
        assertThat(logs.leader()).as("it does not answer").isNull();
        assertThat(logs.lostFrom(old)).isEqualTo(3);
    }

    @Test
    void aNodeThatTellsNoTermsIsTakenToBeAsTheOthers() {
        Replica older = new Replica(1, "follower", 7, 0, 0, 0, 0, 3, 3, 1, 3, List.of(), 0, 0, List.of());
        GroupLogs logs = GroupLogs.of(List.of(older, replica("leader", 7, 3, 5, 5, 7, 7)), List.of());
        assertThat(logs.committed(older)).isEqualTo(3);
        assertThat(logs.lostFrom(older)).isZero();
    }
}
