package kvctl.cli.command.status;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import java.util.TreeMap;
import kvctl.protocol.Release;
import org.junit.jupiter.api.Test;

/** Tests how {@code doctor} reports the limit of a rollback. */
final class RollbackCheckTest {
    private static String describe(int first, int second) {
        return RollbackCheck.run(new TreeMap<>(Map.of("n1", first, "n2", second)))
                .map(DoctorFinding::text)
                .orElse("");
    }

    @Test
    void namesTheOldestReleaseThatReadsTheNewestData() {
        assertThat(describe(10, 10)).isEqualTo("The data needs release 7 (5ef4c032) or later.");
        assertThat(describe(7, 13)).isEqualTo("The data of n2 needs release 9 (dd0a4565) or later.");
        assertThat(describe(14, 14)).isEqualTo("The data needs release 10 (a79a1d0e) or later.");
        assertThat(describe(99, 99))
                .isEqualTo(
                        "The data needs a later release than " + Release.ALL.size()
                                + " (%s), with protocol version 99.",
                        Release.previous().commit());
    }

    @Test
    void claimsNothingAboutNodesThatReportNoVersion() {
        assertThat(describe(7, 0)).isEqualTo("The data of n1 needs release 4 (34b1ab06) or later. Not checked: n2.");
        assertThat(describe(0, 0)).isEmpty();
    }
}
