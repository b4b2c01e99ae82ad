package kvctl.cluster.process;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.BindException;
import java.net.SocketException;
import org.junit.jupiter.api.Test;

final class ListeningProcessTest {
    @Test
    void portThatWindowsHasReservedCountsAsTaken() {
        assertThat(ListeningProcess.isPortTaken(new SocketException("Permission denied: bind"), 7101))
                .isTrue();
        assertThat(ListeningProcess.isPortTaken(new BindException("Permission denied"), 80))
                .isFalse();
        assertThat(ListeningProcess.isPortTaken(new BindException("Cannot assign requested address"), 7101))
                .isFalse();
    }
}
