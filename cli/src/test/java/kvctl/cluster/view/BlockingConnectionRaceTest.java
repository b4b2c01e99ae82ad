package kvctl.cluster.view;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import kvctl.net.HostResolver;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests how status probes choose among the addresses of a host. No socket is connected. */
@Timeout(120)
class BlockingConnectionRaceTest {
    @Test
    void refusingAndSilentAddressesAreSkipped() throws IOException {
        InetAddress refusing = InetAddress.getByName("127.0.0.3");
        InetAddress silent = InetAddress.getByName("127.0.0.2");
        HostResolver resolver =
                new HostResolver(host -> List.of(refusing, silent, InetAddress.getByName("127.0.0.1")), () -> 0);
        CompletableFuture<Socket> silentSocket = new CompletableFuture<>();
        CompletableFuture<String> silentAnswer = new CompletableFuture<>();
        String winner = BlockingConnectionRace.run(resolver, "kv.test", 60_000, (socket, address) -> {
            if (address.equals(refusing)) {
                throw new IOException("refused");
            } else if (address.equals(silent)) {
                silentSocket.complete(socket);
                return silentAnswer.join();
            }
            return address.getHostAddress();
        });
        assertThat(winner).isEqualTo("127.0.0.1");
        assertThat(silentSocket.join().isClosed()).isTrue();
        silentAnswer.complete("too late");
    }

    @Test
    void hangingLookupTimesOut() {
        CompletableFuture<List<InetAddress>> answer = new CompletableFuture<>();
        HostResolver resolver = new HostResolver(host -> answer.join(), () -> 0);
        assertThatThrownBy(() -> BlockingConnectionRace.run(resolver, "kv.test", 1, (socket, address) -> "connected"))
                .hasMessage("The host name 'kv.test' was not resolved in time.");
        answer.complete(List.of());
    }
}
