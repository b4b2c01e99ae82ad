package kvctl.protocol;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

/** Tests the check that prevents an access token from being sent to a local port that another user owns. */
class ListeningSocketOwnerTest {
    private static final byte[] LOOPBACK = {127, 0, 0, 1};
    private static final String LOOPBACK_IPV4_HEX = "0100007F";
    private static final String LOOPBACK_IPV4_MAPPED_HEX = "0000000000000000FFFF00000100007F";
    private static final String WILDCARD_HEX = "00000000000000000000000000000000";

    private static boolean isLoopbackPortTrusted(ListeningSocket... listeners) {
        return ListeningSocket.isOwnedByUserOrRoot(1000, List.of(listeners), LOOPBACK);
    }

    private static ListeningSocket createListeningSocket(String address, int userId) {
        return new ListeningSocket(address, userId, "1");
    }

    @Test
    void portOwnedByAnotherUserIsNotTrusted() {
        assertThat(isLoopbackPortTrusted(createListeningSocket(LOOPBACK_IPV4_HEX, 1000)))
                .isTrue();
        assertThat(isLoopbackPortTrusted(createListeningSocket(LOOPBACK_IPV4_MAPPED_HEX, 0)))
                .isTrue();
        assertThat(isLoopbackPortTrusted(createListeningSocket(LOOPBACK_IPV4_MAPPED_HEX, 1001)))
                .isFalse();
        assertThat(isLoopbackPortTrusted()).isFalse();
    }

    @Test
    void exactAddressListenerTakesPrecedenceOverWildcard() {
        assertThat(isLoopbackPortTrusted(
                        createListeningSocket(WILDCARD_HEX, 1001),
                        createListeningSocket(LOOPBACK_IPV4_MAPPED_HEX, 1000)))
                .isTrue();
        assertThat(isLoopbackPortTrusted(
                        createListeningSocket(WILDCARD_HEX, 1000), createListeningSocket(LOOPBACK_IPV4_HEX, 1001)))
                .isFalse();
        assertThat(isLoopbackPortTrusted(createListeningSocket(WILDCARD_HEX, 1001)))
                .isFalse();
        assertThat(ListeningSocket.isOwnedByUserOrRoot(
                        5,
                        List.of(createListeningSocket("00000000000000000000000001000000", 5)),
                        new byte[] {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1}))
                .isTrue();
    }

    @Test
    void hostThatCannotBeResolvedIsNotTrusted() {
        assertThat(ListeningSocket.isTrustedEndpoint("[not an address", 7101)).isFalse();
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    void loopbackPortIsTrustedOnlyWhileOwnSocketListens() throws IOException {
        int port;
        try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
            port = socket.getLocalPort();
            assertThat(ListeningSocket.isTrustedEndpoint("localhost", port)).isTrue();
            assertThat(ListeningSocket.isTrustedEndpoint("127.0.0.2", port))
                    .as("another address")
                    .isFalse();
            assertThat(ListeningSocket.findListeners(port)).hasSize(1);
        }
        assertThat(ListeningSocket.isTrustedEndpoint("127.0.0.1", port)).isFalse();
        assertThat(ListeningSocket.isTrustedEndpoint("192.0.2.1", port)).isTrue();
        try (ServerSocket wildcardSocket = new ServerSocket(0)) {
            assertThat(ListeningSocket.isTrustedEndpoint("127.0.0.1", wildcardSocket.getLocalPort()))
                    .isTrue();
        }
    }
}
