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
    private static final String EXTEND_TIMEOUT = "EXTEND_TIMEOUT_USEC=90000000 reads";

    private final List<String> notifications = new ArrayList<>();
    private long progress;
    private final SystemdNotifier notifier =
            new SystemdNotifier((argument, status) -> notifications.add(argument + " " + status), () -> progress);

    private void advanceProgressAndExtendTimeout() {
        progress++;
        notifier.extendTimeoutIfProgressing("reads");
    }

    @Test
    void startupTimeoutIsExtendedOnlyWhileMakingProgress() {
        advanceProgressAndExtendTimeout();
        notifier.extendTimeoutIfProgressing("hangs");
        advanceProgressAndExtendTimeout();
        notifier.notifyReady("listens");
        advanceProgressAndExtendTimeout();
        assertThat(notifications).containsExactly(EXTEND_TIMEOUT, EXTEND_TIMEOUT, "--ready listens");
    }

    @Test
    void numberOfStartupTimeoutExtensionsIsLimited() {
        for (int i = 0; i < 2 * SystemdNotifier.MAX_PROGRESS_CHECKS; i++) {
            advanceProgressAndExtendTimeout();
        }
        assertThat(notifications).hasSize(SystemdNotifier.MAX_PROGRESS_CHECKS);
    }
}
