package kvctl.node.auth;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import kvctl.node.topology.Topology;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests on which addresses a node may listen. No socket is opened. */
final class BindSafetyCheckTest {
    private static Topology parse(String host, String more) {
        return Topology.parse(
                "c.yaml",
                "nodes: {n1: {host: " + host + ", port: 7101}, n2: {host: " + host + ", port: 7102}}\n" + more);
    }

    @ParameterizedTest
    @CsvSource({
        "127.0.0.1, '', '', '', true",
        "198.51.100.1, 'tls: certs', admin, data, true",
        "198.51.100.1, '', admin, data, false",
        "198.51.100.1, 'tls: certs', '', data, false",
        "198.51.100.1, 'tls: certs', admin, '', false"
    })
    void publicAddressNeedsTlsAndBothTokens(String host, String tls, String admin, String data, boolean isSafe)
            throws IOException {
        Topology topology = parse(host, tls);
        String problem = BindSafetyCheck.findSecurityProblem(
                topology, topology.node(1), AccessPolicy.fromTokens(admin, data, ""));
        assertThat(problem == null).isEqualTo(isSafe);
    }

    @ParameterizedTest
    @CsvSource({"127.0.1.1, 127.0.0.2, true", "127.0.1.1, 198.51.100.2, false", "198.51.100.1, 198.51.100.2, true"})
    void loopbackAddressNeedsLocalPeers(String own, String peer, boolean isReachable) {
        Topology topology = parse(peer, "");
        Topology.Node node =
                new Topology.Node(1, "n1", own, 7101, topology.node(1).settings());
        assertThat(BindSafetyCheck.findReachabilityProblem(topology, node) == null)
                .isEqualTo(isReachable);
    }
}
