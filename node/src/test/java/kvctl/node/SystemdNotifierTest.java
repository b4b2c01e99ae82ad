package kvctl.node;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Tests when {@link SystemdNotifier} extends the startup timeout. {@code NodeRunIT} covers the delivery of
 * notifications to a systemd socket.
 */
class SystemdNotifierTest {
    private static final String MORE = "EXTEND_TIMEOUT_USEC=90000000 reads";

    private final List<String> told = new ArrayList<>();
    private long work;
    private final SystemdNotifier supervisor =
            new SystemdNotifier((word, status) -> told.add(word + " " + status), () -> work);

    private void lookAfterWork() {
        work++;
        supervisor.look("reads");
    }

    @Test
    void aStartGetsMoreTimeOnlyWhileItMakesProgress() {
        lookAfterWork();
        supervisor.look("hangs");
        lookAfterWork();
        supervisor.ready("listens");
        lookAfterWork();
        assertThat(told).containsExactly(MORE, MORE, "--ready listens");
    }

    @Test
    void aStartThatIsBusyForeverRunsOutOfTime() {
        for (int i = 0; i < 2 * SystemdNotifier.MAX_LOOKS; i++) {
            lookAfterWork();
        }
        assertThat(told).hasSize(SystemdNotifier.MAX_LOOKS);
    }
}
