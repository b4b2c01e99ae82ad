package kvctl.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests a client whose token changes, or cannot be supplied, over real sockets. */
class TokenSupplierTest {
    private final AtomicReference<Supplier<String>> supplier = new AtomicReference<>();
    private FakeSocketNode node;
    private KvClient client;

    @BeforeEach
    void startNodeAndClient() throws IOException {
        FakeCluster cluster = new FakeCluster(4, 1);
        node = new FakeSocketNode(cluster, 1, 0);
        cluster.ports.put(1, node.port());
        client = KvClient.builder()
                .endpoints("127.0.0.1:" + node.port())
                .tokenSupplier(() -> supplier.get().get())
                .credentials(new Credentials("replaced", null))
                .requestTimeout(Duration.ofMinutes(1))
                .build();
    }

    @AfterEach
    void stopNodeAndClient() throws IOException {
        client.close();
        node.close();
    }

    @Test
    void newConnectionSendsCurrentToken() throws IOException {
        supplier.set(() -> "old");
        client.get("k");
        assertThat(node.receivedToken).isEqualTo("old");

        supplier.set(() -> "new\nold\n");
        node.closeConnections();
        client.get("k");
        assertThat(node.receivedToken).isEqualTo("new");
    }

    @Test
    void supplierFailureIsReportedAndClientRecovers() {
        supplier.set(() -> {
            throw new IllegalStateException("the vault is sealed");
        });
        assertForbidden("The token supplier threw java.lang.IllegalStateException: the vault is sealed.");
        supplier.set(() -> null);
        assertForbidden("The token supplier returned null.");

        supplier.set(() -> "valid");
        assertThat(client.put("k", "1").done()).isTrue();
    }

    private void assertForbidden(String reason) {
        KvException error = catchThrowableOfType(KvException.class, () -> client.put("k", "1"));
        assertThat(error).hasMessage("127.0.0.1:" + node.port() + " could not be sent a token. " + reason);
        assertThat(error.code()).isEqualTo(KvException.Code.FORBIDDEN);
        assertThat(error.outcome()).isEqualTo(KvException.Outcome.NOT_APPLIED);
    }
}
