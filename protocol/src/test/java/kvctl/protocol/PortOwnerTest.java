package kvctl.protocol;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

/** Tests the check that prevents a token from being sent to a local port that another user owns. */
class PortOwnerTest {
    private static final byte[] LOOPBACK = {127, 0, 0, 1};
    private static final String EXACT = "0100007F";
    private static final String MAPPED = "0000000000000000FFFF00000100007F";
    private static final String ALL = "00000000000000000000000000000000";

    private static boolean isOurs(PortOwner... listeners) {
        return PortOwner.isHeldBy(1000, List.of(listeners), LOOPBACK);
    }

    private static PortOwner of(String address, int userId) {
        return new PortOwner(address, userId, "1");
    }

    @Test
    void thePortOfAnotherUserIsNotOurs() {
        assertThat(isOurs(of(EXACT, 1000))).isTrue();
        assertThat(isOurs(of(MAPPED, 0))).isTrue();
        assertThat(isOurs(of(MAPPED, 1001))).isFalse();
        assertThat(isOurs()).isFalse();
    }

    @Test
    void whoListensOnTheVeryAddressCountsBeforeWhoListensOnAll() {
        assertThat(isOurs(of(ALL, 1001), of(MAPPED, 1000))).isTrue();
        assertThat(isOurs(of(ALL, 1000), of(EXACT, 1001))).isFalse();
        assertThat(isOurs(of(ALL, 1001))).isFalse();
        assertThat(PortOwner.isHeldBy(5, List.of(of("00000000000000000000000001000000", 5)), new byte[] {
                    0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1
                }))
                .isTrue();
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    void aPortIsFoundWhileSomebodyListens() throws IOException {
        int port;
        try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
            port = socket.getLocalPort();
            assertThat(PortOwner.isOurs("localhost", port)).isTrue();
            assertThat(PortOwner.isOurs("127.0.0.2", port))
                    .as("another address")
                    .isFalse();
            assertThat(PortOwner.listeners(port)).hasSize(1);
        }
        assertThat(PortOwner.isOurs("127.0.0.1", port)).isFalse();
        assertThat(PortOwner.isOurs("192.0.2.1", port)).isTrue();
        try (ServerSocket all = new ServerSocket(0)) {
            assertThat(PortOwner.isOurs("127.0.0.1", all.getLocalPort())).isTrue();
        }
    }
}
