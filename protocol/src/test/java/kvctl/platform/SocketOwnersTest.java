package kvctl.platform;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import kvctl.platform.SocketOwners.Owner;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

@EnabledOnOs(OS.LINUX)
final class SocketOwnersTest {
    @ParameterizedTest
    @ValueSource(strings = {"127.0.0.1", "127.0.0.2", "::1"})
    void connectionHasNoOwnerOnceBothEndsAreClosed(String host) throws IOException {
        try (SocketOwners owners = SocketOwners.open();
                ServerSocket listener = new ServerSocket(0, 1, InetAddress.getByName(host))) {
            InetSocketAddress server = (InetSocketAddress) listener.getLocalSocketAddress();
            InetSocketAddress client;
            try (Socket socket = new Socket(server.getAddress(), server.getPort())) {
                client = (InetSocketAddress) socket.getLocalSocketAddress();
                assertThat(owners.findOwner(client, server)).isEqualTo(Owner.CURRENT_USER_OR_ROOT);
                socket.shutdownOutput();
                assertThat(owners.findOwner(client, server)).isEqualTo(Owner.CURRENT_USER_OR_ROOT);
            }
            listener.accept().close();
            await().until(() -> owners.findOwner(client, server) == Owner.UNKNOWN);
        }
    }

    @ParameterizedTest
    @CsvSource({"6.17.0-5-generic, true", "7.0, true", "6.6.87.2-microsoft, false", "5.19, false", "'', false"})
    void closedConnectionHasAnOwnerOnlyOnRecentKernels(String release, boolean isRecent) throws IOException {
        assertThat(SocketOwners.namesOwnerAfterClose(release)).isEqualTo(isRecent);
        boolean canName = isRecent && SocketOwners.namesOwnerAfterClose(System.getProperty("os.version"));
        try (SocketOwners owners = canName ? SocketOwners.open() : SocketOwners.open("6.16");
                ServerSocket listener = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            InetSocketAddress server = (InetSocketAddress) listener.getLocalSocketAddress();
            InetSocketAddress client;
            try (SocketChannel socket = SocketChannel.open(server)) {
                client = (InetSocketAddress) socket.getLocalAddress();
                // The FIN waits behind the bytes that nobody reads, so it is never acknowledged.
                socket.configureBlocking(false);
                await().until(() -> socket.write(ByteBuffer.allocate(8 << 20)) == 0);
            }
            assertThat(owners.findOwner(client, server))
                    .isEqualTo(canName ? Owner.CURRENT_USER_OR_ROOT : Owner.UNKNOWN);
        }
    }

    @Test
    void onlyTheOverflowUserOfANamespaceLooksLikeOtherUsers() {
        assertThat(SocketOwners.isAmbiguous(65534, "65534\n", "     65534       1000          1\n"))
                .isTrue();
        assertThat(SocketOwners.isAmbiguous(65534, "", "")).isTrue();
        assertThat(SocketOwners.isAmbiguous(99, "99\n", "")).isTrue();
        assertThat(SocketOwners.isAmbiguous(65534, "65534\n", "         0          0 4294967295\n"))
                .isFalse();
        assertThat(SocketOwners.isAmbiguous(0, "65534\n", "         0       1000          1\n"))
                .isFalse();
    }

    @Test
    void listenerOnTheClientsPortIsNotTakenForTheClient() throws IOException {
        try (SocketOwners owners = SocketOwners.open();
                ServerSocket listener = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            InetSocketAddress address = (InetSocketAddress) listener.getLocalSocketAddress();
            assertThat(owners.findOwner(address, new InetSocketAddress(address.getAddress(), 1)))
                    .isEqualTo(Owner.UNKNOWN);
        }
    }
}
