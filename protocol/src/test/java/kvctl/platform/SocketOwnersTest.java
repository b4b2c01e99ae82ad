package kvctl.platform;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@EnabledOnOs(OS.LINUX)
final class SocketOwnersTest {
    @ParameterizedTest
    @ValueSource(strings = {"127.0.0.1", "127.0.0.2", "::1"})
    void connectionHasAnOwnerOnlyWhileItIsOpen(String host) throws IOException {
        try (SocketOwners owners = SocketOwners.open();
                ServerSocket listener = new ServerSocket(0, 1, InetAddress.getByName(host))) {
            InetSocketAddress server = (InetSocketAddress) listener.getLocalSocketAddress();
            InetSocketAddress client;
            try (Socket socket = new Socket(server.getAddress(), server.getPort())) {
                client = (InetSocketAddress) socket.getLocalSocketAddress();
                assertThat(owners.isCurrentUserOrRoot(client, server)).isTrue();
                socket.shutdownOutput();
                assertThat(owners.isCurrentUserOrRoot(client, server)).isTrue();
            }
            assertThat(owners.isCurrentUserOrRoot(client, server)).isFalse();
        }
    }

    @Test
    void listenerOnTheClientsPortIsNotTakenForTheClient() throws IOException {
        try (SocketOwners owners = SocketOwners.open();
                ServerSocket listener = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            InetSocketAddress address = (InetSocketAddress) listener.getLocalSocketAddress();
            assertThat(owners.isCurrentUserOrRoot(address, new InetSocketAddress(address.getAddress(), 1)))
                    .isFalse();
        }
    }
}
